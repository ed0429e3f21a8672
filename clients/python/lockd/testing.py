"""Starts a real cluster for tests. With pytest, use the fixture `lockd_cluster`."""

from __future__ import annotations

import contextlib
import json
import os
import random
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass

__all__ = ["DevCluster", "dev_cluster"]

_ATTEMPTS = 20
_BASE_PORTS = range(10000, 32000, 25)  # below the ports that the system gives to connections


@dataclass(frozen=True)
class DevCluster:
    """The addresses of a running `lockd dev`."""

    urls: tuple[str, ...]
    """The HTTP addresses, for `lockd.Client`."""
    endpoints: tuple[str, ...]
    """The gRPC addresses, for the command line."""


@contextlib.contextmanager
def dev_cluster(binary: str | os.PathLike[str] | None = None) -> Iterator[DevCluster]:
    """Runs `lockd dev` on free ports, with temporary data, for the length of a `with` block.

    The default for `binary` is the variable LOCKD, or else `lockd` on the PATH.
    """
    name = os.fspath(binary or os.getenv("LOCKD") or "lockd")
    if not (path := shutil.which(name)):
        raise FileNotFoundError(f"there is no program {name!r}: put lockd on the PATH, or name it in LOCKD")
    for _ in range(_ATTEMPTS):
        with tempfile.TemporaryFile("w+") as log:
            with _run(path, log.fileno()) as announcement:
                if announcement:
                    about = json.loads(announcement)
                    yield DevCluster(tuple(about["http"]), tuple(about["endpoints"]))
                    return
            log.seek(0)
            problem = log.read().strip()
        if "--base-port" not in problem:  # which lockd suggests if a port is taken
            break
    raise RuntimeError(f"{path} dev did not start: {problem}")


@contextlib.contextmanager
def _run(path: str, log: int) -> Iterator[bytes]:
    """Yields the line that says that the cluster is ready. It is empty if lockd has exited, as it does after 30 s."""
    port = random.SystemRandom().choice(_BASE_PORTS)  # parallel test runs may have seeded `random` alike
    command = [path, "dev", "--base-port", str(port), "--output", "json"]
    # The developer's settings, such as LOCKD_DATA, are not meant for this cluster.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("LOCKD_")}
    with subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log
    ) as process:
        try:
            assert process.stdout
            yield process.stdout.readline()
        finally:
            process.terminate()
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()
