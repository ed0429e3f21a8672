"""The fixture that pytest finds through the entry point `pytest11`."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from .testing import DevCluster, dev_cluster


@pytest.fixture(scope="session")
def lockd_cluster() -> Iterator[DevCluster]:
    """Runs `lockd dev` on free ports until the tests end, and points the LOCKD_ variables at it."""
    with dev_cluster() as cluster, pytest.MonkeyPatch.context() as patch:
        patch.setenv("LOCKD_URLS", ",".join(cluster.urls))
        patch.setenv("LOCKD_ENDPOINTS", ",".join(cluster.endpoints))
        for name in "CONFIG", "TLS", "TLS_CA", "TLS_CERT", "TLS_KEY", "CREDENTIAL_FILE":
            patch.delenv(f"LOCKD_{name}", raising=False)
        yield cluster
