"""The range of tokens."""

_MAXIMUM = 2**63 - 1


def check_token(token: object) -> None:
    if not isinstance(token, int) or isinstance(token, bool):
        raise TypeError(f"a token is an int, such as lock.token, not {type(token).__name__}")
    if not 1 <= token <= _MAXIMUM:
        raise ValueError(f"a token is from 1 to 2^63-1, not {token}: was the lock granted?")
