"""A lab's temporary directory in the `live` and `redis` worlds, removed even after a crash.

If this process dies, a watchdog process (`watchdog.py`) kills the registered node processes and
removes the directory. The directory and the watchdog are created lazily, for the first node's
configuration file. The path is chosen earlier, because a node's `dir` setting depends on it.
"""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from secrets import token_hex
from threading import Lock

from redislab import unmocked
from redislab.worlds.real import watchdog

EXIT_TIMEOUT_SECONDS = 5.0
# On Windows: no console window, and a new process group that does not receive the parent's Ctrl-C.
_CREATION_FLAGS: int = getattr(subprocess, "CREATE_NO_WINDOW", 0) | getattr(
    subprocess, "CREATE_NEW_PROCESS_GROUP", 0
)


class Workspace:
    """A temporary directory with one subdirectory per node.

    Attributes:
        path: Its path, which may not exist yet.
    """

    def __init__(self) -> None:
        self.path = Path(tempfile.gettempdir()).resolve() / f"redislab-{token_hex(8)}"
        self._watchdog: subprocess.Popen[bytes] | None = None
        self._lock = Lock()
        self._is_closed = False

    def ensure_directory(self, name: str) -> Path:
        """Return a node's directory, creating it if needed."""
        with self._lock:
            if self._is_closed:
                raise RuntimeError("the lab is closed")
            if self._watchdog is None:
                self._watchdog = _start_watchdog(self.path)  # first, so a failure leaves nothing
                self.path.mkdir(mode=0o700)
        directory = self.path / name
        directory.mkdir(exist_ok=True)
        return directory

    def register_process(self, pid: int) -> None:
        """Register a process that the watchdog must kill if this process dies."""
        self._send(f"+ {pid}")

    def unregister_process(self, pid: int) -> None:
        """Unregister a process that has exited."""
        self._send(f"- {pid}")

    def close(self) -> None:
        """Remove the directory and stop the watchdog. Idempotent."""
        with self._lock:
            self._is_closed = True
            process, self._watchdog = self._watchdog, None
        if process is None:
            return
        shutil.rmtree(self.path, ignore_errors=True)
        assert process.stdin is not None, "the watchdog's stdin is a pipe"
        process.stdin.close()
        unmocked.wait(process, EXIT_TIMEOUT_SECONDS)

    def _send(self, line: str) -> None:
        """Write a command to the watchdog's stdin, ignoring errors."""
        process = self._watchdog
        if process is not None and process.stdin is not None:
            with contextlib.suppress(OSError, ValueError):
                process.stdin.write(f"{line}\n".encode())
                process.stdin.flush()


def _start_watchdog(directory: Path) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(
        [sys.executable, "-I", "-S", watchdog.__file__, str(os.getpid())],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
        creationflags=_CREATION_FLAGS,
    )
    assert process.stdin is not None, "the watchdog's stdin is a pipe"
    process.stdin.write(os.fsencode(f"d {directory}\n"))
    process.stdin.flush()
    return process
