"""The fixtures of the tests. `cluster` needs the binary of lockd in the variable LOCKD, or on the PATH."""

pytest_plugins = ["test_support"]
