"""Guards that make a SQL database or an object on S3 refuse a holder that has lost its lock.

A guard keeps the highest token that a resource has seen, its mark, next to the data, and refuses lower tokens. The
marks have the format of docs/reference/marks.md, so programs in Python and in Go can share a resource.
FENCING.md is the manual.
"""

from ._errors import Conflict, Exists, NoMark, Stale, StoreError, Unconditional, UnknownOutcome
from ._marks import Column
from ._objects import S3Guard, S3Object
from ._seat import seat_key
from ._sql import SQLGuard
from ._transaction import raise_mark

__all__ = [
    "Column",
    "Conflict",
    "Exists",
    "NoMark",
    "S3Guard",
    "S3Object",
    "SQLGuard",
    "Stale",
    "StoreError",
    "Unconditional",
    "UnknownOutcome",
    "raise_mark",
    "seat_key",
]
