"""Distributed locks with fencing tokens.

with lockd.lock("video/17") as lock:  # or: async with
    encode(lock.token)
"""

from ._client import Client
from ._errors import Busy, Error, Lost, Unavailable
from ._lock import Lock, current_lock
from ._queries import Holder

__all__ = ["Busy", "Client", "Error", "Holder", "Lock", "Lost", "Unavailable", "current_lock", "lock"]

lock = Lock
