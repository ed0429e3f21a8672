"""The proof that a store refuses a write whose condition does not hold. Several guards may run it at the same time."""

from __future__ import annotations

from ._bucket import Bucket
from ._content import nonce
from ._errors import StoreError, Unconditional
from ._failure import Failure, Kind
from ._retries import Retries

_KEY = "fence-probe"


def probe(bucket: Bucket) -> None:
    for header, etag in (("If-Match", _replaced_etag(bucket)), ("If-None-Match", None)):
        if _accepts(bucket, etag):
            raise Unconditional(f"the store ignores {header}, so nothing on it can be guarded")


def _replaced_etag(bucket: Bucket) -> str:
    """Returns an ETag that the object has had, and has no more."""
    retries = Retries()
    etag = _current_etag(bucket)
    while True:
        if _accepts(bucket, etag) and etag is not None:
            return etag
        # A refusal does not prove that the ETag is gone: S3 also refuses a write while another one is under way.
        now = _current_etag(bucket)
        if etag is not None and now != etag:
            return etag
        if now == etag and not retries.wait(Failure("", Kind.REFUSED)):
            raise StoreError(
                f"the store refuses writes to {_KEY!r} whose condition holds, or its reads don't show them: "
                "does it need unquoted_etags=True?"
            )
        etag = now


def _current_etag(bucket: Bucket) -> str | None:
    return Retries().repeat(lambda: bucket.get(_KEY)[1])


def _accepts(bucket: Bucket, etag: str | None) -> bool:
    """Repeats a write until the store has accepted or refused it."""
    retries = Retries()
    while True:
        try:
            bucket.put(_KEY, nonce(), etag)
        except Failure as failure:
            if failure.kind is Kind.REFUSED:
                return False
            retries.wait_or_raise(failure)
        else:
            return True
