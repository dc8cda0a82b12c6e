"""Start the lessons' kernels through `fork_server.py`, which saves each of them its imports."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

FORK_IS_SAFE = sys.platform == "linux"
"""Windows cannot fork, and the system libraries of macOS may crash in a forked process."""


class ForkServer:
    """A handle to the fork server, which runs from the first `fork` until `close`."""

    def __init__(self) -> None:
        self._inputs: Mapping[str, str] | None = None
        self._process: subprocess.Popen[str] | None = None
        self._lock = threading.Lock()

    def is_current(self, inputs: Mapping[str, str]) -> bool:
        """Return whether these `run_inputs` equal the first ones, with which the server started."""
        self._inputs = self._inputs or inputs
        return inputs == self._inputs

    def fork(
        self, arguments: Sequence[str], folder: str, variables: Mapping[str, str], niceness: int
    ) -> ForkedKernel | None:
        """Start a kernel with ipykernel's arguments. Return None if the server has died."""
        request = {
            "arguments": list(arguments),
            "folder": folder,
            "niceness": niceness,
            "variables": dict(variables),
        }
        with self._lock:
            self._process = self._process or _start_server(variables)
            assert self._process.stdin is not None
            assert self._process.stdout is not None
            try:
                print(json.dumps(request), file=self._process.stdin, flush=True)
                return ForkedKernel(int(self._process.stdout.readline()))
            except OSError, ValueError:
                return None

    def close(self) -> None:
        """Stop the server, and the kernels that are still running."""
        if self._process:
            import psutil

            with contextlib.suppress(psutil.NoSuchProcess):
                for kernel in psutil.Process(self._process.pid).children():
                    ForkedKernel(kernel.pid).kill()
            self._process.kill()
            with self._lock:
                self._process.communicate()


class ForkedKernel:
    """The part of `subprocess.Popen` that Jupyter uses, for a child of the fork server."""

    stdin = stdout = stderr = None

    def __init__(self, pid: int) -> None:
        self.pid = pid

    def poll(self) -> int | None:
        """Return None while the kernel runs, and then 0: only its parent gets the exit code."""
        import psutil

        with contextlib.suppress(psutil.NoSuchProcess):
            if psutil.Process(self.pid).status() != psutil.STATUS_ZOMBIE:
                return None
        return 0

    def wait(self) -> int:
        """Return 0. Jupyter calls this only after `poll` has reported the exit."""
        return 0

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the kernel has exited."""
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, number)

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)


def _start_server(variables: Mapping[str, str]) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-P", str(Path(__file__).with_name("fork_server.py"))],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env={
            **variables,
            "OPENBLAS_NUM_THREADS": "1",  # a process that forks must have no threads
            "PYDEVD_DISABLE_FILE_VALIDATION": "1",  # or importing the debugger prints a warning
        },
        text=True,
        encoding="utf-8",
        process_group=0,  # Ctrl-C is for the build, which then calls `close`
    )
