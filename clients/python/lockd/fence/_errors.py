"""The errors of the guards. UnknownOutcome is the only one after which a change may have taken effect."""

from __future__ import annotations

from .. import Error


class Stale(Error):
    """A later holder has used the resource. Nothing was changed, and the holder of this token must stop."""

    def __init__(self, resource: object, token: int, mark: int) -> None:
        super().__init__(
            f"the token {token} is stale: {resource!r} has seen the token {mark} "
            "(the lock was lost, or the higher token is from another cluster)"
        )
        self.resource = resource
        self.token = token
        self.mark = mark

    def __reduce__(self) -> tuple[type[Stale], tuple[object, int, int]]:
        # Process pools and task queues pickle the errors of their workers.
        return type(self), (self.resource, self.token, self.mark)


class UnknownOutcome(Error):
    """The answer to a write or a COMMIT was lost. To find out whether it took effect, read again under a token."""


class Conflict(Error):
    """Another user of the same token, or a writer without a guard, has changed the object. Nothing was written."""


class Exists(Error):
    """S3Guard.create found another document, and left it unchanged."""


class NoMark(Error):
    """The object was not written by a guard. S3Guard.adopt starts guarding it."""


class Unconditional(Error):
    """The store ignores the conditions of writes, so nothing on it can be guarded."""


class StoreError(Error):
    """The store has rejected a request, or can't be reached. The document was not changed."""
