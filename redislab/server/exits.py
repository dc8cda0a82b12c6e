"""The exception that makes a Redis server node exit."""


class ExitError(Exception):
    """Raised to terminate a node, like a process calling `exit`. The log has the reason.

    Attributes:
        code: The exit code; 0 for a requested shutdown.
    """

    def __init__(self, code: int) -> None:
        super().__init__(f"exit code {code}")
        self.code = code
