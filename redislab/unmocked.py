"""Do without `asyncio.sleep`, `time.sleep` and redis-py's `Redis`, which tests often mock.

`mock.patch("app.asyncio.sleep")` replaces the function for the whole process. The mock would count
the lab's calls, and turn its timers into busy loops. Importing the name isn't enough, because the
lab's modules load on first use, which may be under the mock. `subprocess` polls with `time.sleep`
when it has a timeout, so its waits are here too.
"""

import subprocess
import time
from asyncio.tasks import sleep as asyncio_sleep
from collections.abc import Sequence
from functools import cache
from importlib import import_module
from importlib.util import module_from_spec
from pathlib import Path
from tempfile import TemporaryFile
from threading import Event
from typing import Any

__all__ = ["asyncio_sleep", "redis_class", "run", "time_sleep", "wait"]

_POLL_SECONDS = 0.002


def time_sleep(seconds: float) -> None:
    """Block this thread for some seconds of real time."""
    Event().wait(seconds)


@cache
def redis_class(module: str) -> Any:
    """Return the class `Redis` of a second copy of "redis.client" or "redis.asyncio.client".

    No patch of the application's `Redis` or `Pipeline` reaches it, even one that is active now.
    Pools, connections and exceptions are shared, and `isinstance` takes it for the original.
    """
    original: Any = import_module(module)
    copy = module_from_spec(original.__spec__)
    original.__spec__.loader.exec_module(copy)
    return original.Redis.register(copy.Redis)


def wait(process: subprocess.Popen[bytes], timeout: float) -> int:
    """Return a process's exit code once it has ended, or raise `subprocess.TimeoutExpired`."""
    deadline = time.monotonic() + timeout
    while (code := process.poll()) is None:
        if time.monotonic() > deadline:
            raise subprocess.TimeoutExpired(process.args, timeout)
        time_sleep(_POLL_SECONDS)
    return code


def run(command: Sequence[str], timeout: float, cwd: Path | None = None) -> tuple[int, str]:
    """Return a command's exit code and all its output, or kill it and raise as `wait` does."""
    with (
        TemporaryFile() as log,
        subprocess.Popen(command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as job,
    ):
        try:
            code = wait(job, timeout)
        finally:
            job.kill()
        log.seek(0)
        return code, log.read().decode(errors="replace").strip()
