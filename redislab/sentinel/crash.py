"""The exception for a crash that SENTINEL SIMULATE-FAILURE triggers during a failover."""


class CrashError(Exception):
    """Raised after a simulated crash, to unwind the stack without doing any more work."""
