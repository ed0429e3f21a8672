"""Addresses, TLS and the credential's file, from arguments, the environment and the file of LOCKD_CONFIG."""

from __future__ import annotations

import functools
import os
import re
import ssl
import urllib.parse
from collections.abc import Callable, Iterable
from typing import NamedTuple

from ._config import Config, absolute, read_config, refuse_secret
from ._log import logger

DEV_URLS = "127.0.0.1:7402,127.0.0.1:7412,127.0.0.1:7422"
NO_CONFIG = Config()


class Address(NamedTuple):
    secure: bool
    host: str
    port: int
    prefix: str

    @property
    def authority(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        return f"{'https' if self.secure else 'http'}://{self.authority}{self.prefix}"


class TLSFiles(NamedTuple):
    """Each path may be empty."""

    ca: str = ""
    cert: str = ""
    key: str = ""


class CredentialFile(NamedTuple):
    path: str
    setting: str  # the argument, variable or key that has named it


class Settings(NamedTuple):
    urls: str
    tls: ssl.SSLContext | TLSFiles | None
    credential_file: CredentialFile | None = None


def read_settings(
    urls: Iterable[str] | None,
    tls: ssl.SSLContext | None,
    credential_file: str | os.PathLike[str] | None,
    read: Callable[[str], Config] = read_config,
) -> Settings:
    if tls and not isinstance(tls, ssl.SSLContext) and not hasattr(tls, "wrap_bio"):  # gevent replaces the class
        raise TypeError(f"tls must be an ssl.SSLContext, not {type(tls).__name__}")
    given = join_urls(urls) or os.environ.get("LOCKD_URLS", "").strip()
    config = read(path) if not given and (path := os.environ.get("LOCKD_CONFIG")) else NO_CONFIG
    if not given and os.environ.get("LOCKD_ENDPOINTS"):
        if not config.urls:  # a lock on localhost would not exclude the clients of the cluster that was meant
            raise ValueError(
                "LOCKD_ENDPOINTS has gRPC addresses, which this client can't use: set LOCKD_CONFIG or LOCKD_URLS"
            )
        _warn_of_endpoints(config.path)
    return Settings(
        given or config.urls or DEV_URLS,
        tls or _find_tls(config),
        _find_credential_file(credential_file, config),
    )


def parse_addresses(settings: Settings) -> list[Address]:
    urls = refuse_secret("urls", settings.urls).replace(",", " ").split()
    if not urls:
        raise ValueError(f"there is no address in {settings.urls!r}")
    scheme = "https://" if settings.tls else "http://"
    return list(dict.fromkeys(_parse_address(url if "://" in url else scheme + url) for url in urls))


def _parse_address(url: str) -> Address:
    if "@" in url:  # not quoted, because it may have a password
        raise ValueError("an address of lockd must not have a user name or a password")
    try:
        parts = urllib.parse.urlsplit(url)
        host, port = (parts.hostname or "").encode("idna").decode(), parts.port
    except ValueError as error:
        raise ValueError(f"the address {url!r} is malformed: {error}") from None
    well_formed = re.fullmatch(r"[\w.:%-]+", host) and re.fullmatch("[!-~]*", parts.path) and port != 0
    if not well_formed or parts.scheme not in ("http", "https") or parts.query or parts.fragment:
        raise ValueError(f"the address {url!r} is malformed: write [http[s]://]HOST[:PORT][/PREFIX]")
    secure = parts.scheme == "https"
    return Address(secure, host, port or (443 if secure else 80), parts.path.rstrip("/"))


def join_urls(urls: Iterable[str] | None) -> str:
    if urls is None or isinstance(urls, str):
        return urls or ""
    try:
        return ",".join(urls)
    except TypeError:
        raise TypeError("urls must be a str or a list of str") from None


@functools.cache  # once in a process
def _warn_of_endpoints(config_path: str) -> None:
    logger.warning(
        "using the addresses in %s although LOCKD_ENDPOINTS is set: that variable has gRPC addresses, and this "
        "client needs the HTTP addresses in LOCKD_URLS",
        config_path,
    )


def _find_credential_file(given: str | os.PathLike[str] | None, config: Config) -> CredentialFile | None:
    if given is not None and not isinstance(given, (str, os.PathLike)):
        raise TypeError(f"credential_file must be a path, not {type(given).__name__}")
    if not (path := given or os.environ.get("LOCKD_CREDENTIAL_FILE")):
        path = config.credential_file
        return CredentialFile(path, f"credential-file in {config.path}") if path else None
    # The program may change its directory.
    return CredentialFile(absolute(os.fspath(path)), "credential_file" if given else "LOCKD_CREDENTIAL_FILE")


def _find_tls(config: Config) -> TLSFiles | None:
    files = TLSFiles(
        os.environ.get("LOCKD_TLS_CA") or config.ca,
        os.environ.get("LOCKD_TLS_CERT") or config.cert,
        os.environ.get("LOCKD_TLS_KEY") or config.key,
    )
    for field, path in files._asdict().items():
        refuse_secret(_name_tls_file(field, path), path)
    if bool(files.cert) != bool(files.key):
        keys = f", or tls-cert and tls-key in {config.path}," if config.path else ""
        raise ValueError(f"LOCKD_TLS_CERT and LOCKD_TLS_KEY{keys} must be set together")
    switch = refuse_secret("LOCKD_TLS", os.getenv("LOCKD_TLS", "")).lower()
    if switch not in ("", "0", "f", "false", "1", "t", "true"):
        raise ValueError(f"LOCKD_TLS must be true or false, not {switch!r}")
    return files if any(files) or switch in ("1", "t", "true") or (config.tls and not switch) else None


def _name_tls_file(field: str, path: str) -> str:
    variable = f"LOCKD_TLS_{field.upper()}"
    return variable if os.getenv(variable) == path else f"tls-{field}"


class TLS:
    """Gives each new connection its context, and reloads files that have changed."""

    def __init__(self, source: ssl.SSLContext | TLSFiles) -> None:
        self._files = source if isinstance(source, TLSFiles) else TLSFiles()
        try:
            self._versions = self._read_versions()
            self.context = self._load() if isinstance(source, TLSFiles) else source
        except OSError as error:
            files = self._files._asdict()
            names = ", ".join(f"{_name_tls_file(key, path)}={path}" for key, path in files.items() if path)
            raise ValueError(f"can't load {names}: {error}") from error

    def reload(self) -> None:
        try:
            if (versions := self._read_versions()) != self._versions:
                self.context, self._versions = self._load(), versions
        except OSError as error:  # a rotation may be half done
            logger.warning("keeping the previous TLS certificates, because the new ones can't be loaded: %s", error)

    def _read_versions(self) -> list[tuple[int, int, int]]:
        return [(file.st_ino, file.st_mtime_ns, file.st_size) for file in map(os.stat, filter(None, self._files))]

    def _load(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self._files.ca or None)
        if self._files.cert:
            context.load_cert_chain(self._files.cert, self._files.key, password="")  # never prompt for one
        return context
