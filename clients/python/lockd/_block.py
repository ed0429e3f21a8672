"""Notices the end of a `with` block whose exit method never ran.

A signal handler that raises just after `__enter__` has returned, or at the first instruction of `__exit__`, skips all
cleanup code. But a `with` statement looks up the exit method before it calls `__enter__`, and drops it when the block
is over, however that happens. A weak reference to the bound method therefore lives exactly as long as the block.
"""

from __future__ import annotations

import functools
import weakref
from collections.abc import Callable
from typing import Any, TypeVar, cast

from ._system import thread_id

F = TypeVar("F", bound=Callable[..., Any])

_LOOKUP = "_exit_lookup"


class _ExitMethod:
    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function

    def __get__(self, instance: object, owner: object = None) -> Callable[..., Any]:
        if instance is None:
            return self._function
        # The interpreter would take a real bound method apart, and drop it before the call.
        bound = functools.partial(self._function, instance)
        setattr(instance, _LOOKUP, (thread_id(), weakref.ref(bound)))
        return bound


def exit_method(function: F) -> F:
    """Decorates `__exit__` or `__aexit__` for `watch_block`."""
    return cast(F, _ExitMethod(function))


def watch_block(manager: object, on_end: Callable[[object], None]) -> Callable[[], object] | None:
    """Returns a weak reference that dies with the block that is being entered, or None without a `with` statement."""
    lookup = getattr(manager, _LOOKUP, None)
    bound = lookup[1]() if lookup and lookup[0] == thread_id() else None
    return weakref.ref(bound, on_end) if bound else None
