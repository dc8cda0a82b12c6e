"""A watchdog process that cleans up after a lab whose own process has died.

`workspace.py` starts this program. It reads commands from stdin, and on EOF or when its parent
exits, it kills the registered processes and removes the registered directories. So a notebook
kernel that gets SIGKILL leaves no redis-server or temporary directory behind. EOF alone is not
enough, because a forked child of the kernel may hold the pipe open. Windows has no fork and cannot
select on a pipe, so it relies on EOF only.

    + 1234        register a process to kill
    - 1234        unregister a process that has exited
    d /tmp/x      register a directory to remove
"""

import contextlib
import os
import select
import shutil
import signal
import sys

# The interval between checks of whether the parent process has exited.
POLL_SECONDS = 0.5
_CAN_FORK = hasattr(os, "fork")
# Windows has no SIGKILL, but SIGTERM terminates a process immediately there.
_KILL_SIGNAL = getattr(signal, "SIGKILL", signal.SIGTERM)


def main() -> None:
    """Read commands until EOF or the parent's exit, then clean up."""
    parent = int(sys.argv[1])
    pids: dict[int, None] = {}
    directories: dict[str, None] = {}
    pending = b""
    while True:
        # Drain the pipe first, because the parent may have exited before this process started.
        if _CAN_FORK and not select.select([0], [], [], POLL_SECONDS)[0]:
            if os.getppid() != parent:
                break
            continue
        data = os.read(0, 4096)
        if not data:
            break
        *lines, pending = (pending + data).split(b"\n")
        for line in lines:
            sign, _, value = os.fsdecode(line).partition(" ")
            if sign == "+":
                pids[int(value)] = None
            elif sign == "-":
                pids.pop(int(value), None)
            elif sign == "d":
                directories[value] = None
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, _KILL_SIGNAL)
    for directory in directories:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
