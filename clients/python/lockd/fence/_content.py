"""The bytes of a guarded object: one line with the mark, its head, and then the document."""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass, field

_HEAD = re.compile(rb"fence ([1-9][0-9]{0,19}) ([^ \n]+) ([^ \n]+) (?:(present)\n|absent\n\Z)")
_MAXIMUM_MARK = 2**64 - 1  # the Go guard accepts tokens up to this one


def nonce() -> bytes:
    return secrets.token_hex(16).encode()


@dataclass(frozen=True)
class Content:
    """What an object holds. The nonces are new unless they are given."""

    mark: int  # 0 if the object is missing or has no head
    document: bytes | None  # None if it was deleted, or never written
    document_nonce: bytes = field(default_factory=nonce)  # stays when only the mark is raised
    mark_nonce: bytes = field(default_factory=nonce)  # differs in each version, so that an ETag never comes back

    @property
    def headless(self) -> bool:
        """Whether the object exists, and was written without a guard."""
        return self.mark == 0 and self.document is not None

    def marked(self, token: int) -> Content:
        """Returns the same document with token as its mark, and a new mark nonce."""
        return Content(token, self.document, self.document_nonce)

    def encode(self) -> bytes:
        state = b"absent" if self.document is None else b"present"
        return b"fence %d %b %b %b\n%b" % (self.mark, self.mark_nonce, self.document_nonce, state, self.document or b"")


def decode(body: bytes | None) -> Content:
    """Returns the content of an object. If it has no head, all of it is the document. None is a missing object."""
    if body is None:
        return Content(0, None)
    head = _HEAD.match(body)
    if head is None or int(head[1]) > _MAXIMUM_MARK:
        return Content(0, body)
    document = body[head.end() :] if head[4] else None
    return Content(int(head[1]), document, document_nonce=head[3], mark_nonce=head[2])
