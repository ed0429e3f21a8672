"""A heap of due times."""

from __future__ import annotations

import heapq
import itertools
import math
from typing import Generic, TypeVar

K = TypeVar("K")


class Timers(Generic[K]):
    """Keeps at most one time for each key."""

    def __init__(self) -> None:
        self.earliest = math.inf  # no key is due before this; it is exact after `pop` has returned None
        # A cancelled entry stays in the heap, without its key, until it surfaces or most of the heap is cancelled.
        self._heap: list[tuple[float, int]] = []
        self._keys: dict[int, K] = {}
        self._serials: dict[K, int] = {}
        self._counter = itertools.count()

    def __contains__(self, key: K) -> bool:
        return key in self._serials

    def set(self, key: K, at: float) -> None:
        if key in self._serials:
            del self._keys[self._serials[key]]
        serial = self._serials[key] = next(self._counter)
        self._keys[serial] = key
        heapq.heappush(self._heap, (at, serial))
        self.earliest = min(self.earliest, at)
        if len(self._heap) > 2 * len(self._keys) + 64:
            self._heap = sorted(entry for entry in self._heap if entry[1] in self._keys)

    def cancel(self, key: K) -> None:
        if key in self._serials:
            del self._keys[self._serials.pop(key)]

    def pop(self, now: float) -> K | None:
        """Removes and returns the earliest key, if it is due."""
        while self._heap and self._heap[0][1] not in self._keys:
            heapq.heappop(self._heap)
        self.earliest = self._heap[0][0] if self._heap else math.inf
        if self.earliest > now:
            return None
        key = self._keys.pop(heapq.heappop(self._heap)[1])
        del self._serials[key]
        return key
