"""The settings for libraries, which are in a JSON file beside the YAML file that LOCKD_CONFIG names."""

from __future__ import annotations

import json
import os
import re
import stat
from typing import Any, NamedTuple

from ._system import decode_text

MAX_SIZE = 1024 * 1024

_SECRET = re.compile(
    r"""-----BEGIN | PRIVATE[ ]KEY                  # PEM
    | \b(M[A-I]|LS0t)[A-Za-z0-9+/]{60}              # DER or PEM in base64
    | \beyJ[\w-]{8,}\.                              # a JWT
    | ^[\w+=-]*[A-Z0-9][A-Za-z0-9]{23}[\w+=-]*\s*$  # a random word
    | ^[A-Za-z0-9+/]{42,}=+\s*$                     # random bytes in base64
    | ^[^/\\]*(:([^\\][\s\S]*)?@|@.*:\d) | \?       # a user, a password or a query
    """,
    re.VERBOSE | re.ASCII,
)


class Config(NamedTuple):
    """Paths are absolute, or empty."""

    path: str = ""
    urls: str = ""
    tls: bool = False
    ca: str = ""
    cert: str = ""
    key: str = ""
    credential_file: str = ""


def refuse_secret(setting: str, value: str) -> str:
    """Returns a path or a list of addresses, unless it seems to contain a secret, which later errors would quote."""
    if _SECRET.search(value) and not os.path.lexists(value):
        raise ValueError(
            f"{setting}: the value is not shown, because it seems to be a secret; give a key or a token as the path of "
            "its file, and an address without a user, a password or a query"
        )
    return value


def read_config(yaml_path: str) -> Config:
    refuse_secret("LOCKD_CONFIG", yaml_path)
    if os.path.isdir(yaml_path):
        raise ValueError(f"LOCKD_CONFIG names a directory: set it to {os.path.join(yaml_path, 'lockd.yaml')}")
    path = absolute(re.sub(r"\.ya?ml\Z", "", yaml_path) + ".json")
    try:
        return _parse(path, _load(path))
    except FileNotFoundError:
        why = (
            "it does not exist: check that the variable names a lockd.yaml, and "
            "run `lockd access export` with the same LOCKD_CONFIG to write it, or set LOCKD_URLS"
        )
    except (OSError, ValueError) as error:
        why = str(error)
    raise ValueError(f"LOCKD_CONFIG is set, but {path} can't be used: {why}")


def absolute(path: str) -> str:
    """Resolves no symbolic link, because a rotation replaces them, and so must keep each "..", unlike abspath."""
    return path if os.path.isabs(path) else os.path.join(os.getcwd(), path)


def _load(path: str) -> dict[str, Any]:
    info = os.stat(path)
    if not stat.S_ISREG(info.st_mode):  # opening a pipe would block
        raise ValueError("it is not a regular file")
    if info.st_size > MAX_SIZE:
        raise ValueError("it is larger than 1 MiB")
    try:
        with open(path, "rb") as file:
            fields = json.loads(decode_text(file.read()))
        return {key: value for key, value in fields.items() if value is not None}
    except (ValueError, RecursionError) as error:
        raise ValueError(f"it is not JSON in UTF-8: {error}") from None
    except AttributeError:
        raise ValueError("it is not a JSON object") from None


def _parse(path: str, fields: dict[str, Any]) -> Config:
    def locate(key: str) -> str:
        given = fields.get(key, "")
        _require(isinstance(given, str), key, "a path")
        return os.path.join(os.path.dirname(path), given) if given else ""

    version, urls, tls = fields.get("version"), fields.get("urls", []), fields.get("tls", False)
    _require(version == 1 and version is not True, "version", "1 for this client")
    is_list = isinstance(urls, list) and all(isinstance(url, str) and url.strip() for url in urls)
    _require(is_list and bool(urls), "urls", "a list of the members' HTTP addresses, unless LOCKD_URLS is set")
    _require(isinstance(tls, bool), "tls", "true or false")
    return Config(path, ",".join(urls), tls, *map(locate, ["tls-ca", "tls-cert", "tls-key", "credential-file"]))


def _require(is_valid: bool, key: str, expected: str) -> None:
    if not is_valid:
        raise ValueError(f'"{key}" must be {expected}')
