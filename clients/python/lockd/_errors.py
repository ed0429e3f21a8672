"""The exceptions. Their module is given as `lockd`, which is how tracebacks and pickles should name them."""


class Error(Exception):
    """The request was refused. Also the base of the other errors."""

    __module__ = "lockd"


class Busy(Error):
    """The lock was not granted within the wait."""

    __module__ = "lockd"


class Lost(Error):
    """The lock was lost before it was released."""

    __module__ = "lockd"


class Unavailable(Error):
    """No server answered, or the service has reached a limit."""

    __module__ = "lockd"


class InvalidText(Error, ValueError):
    """A name, owner or value that the servers would refuse. Callers may expect either base class for that."""
