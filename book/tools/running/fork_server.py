"""Fork Jupyter kernels from a process that has already imported what the lessons use.

    python -P book/tools/running/fork_server.py

A new kernel spends about two seconds on importing IPython, plotly and redislab, and a forked one
none. Each line of input is a JSON request for a kernel: its "arguments", "folder", "niceness" and
environment "variables". The reply is a line with its process ID. At the end of input, the server
kills its kernels and exits. `kernels.py` has the client.
"""

import contextlib
import gc
import importlib
import json
import os
import pkgutil
import signal
import sys
from typing import Any, NoReturn

PRELOADED_MODULES = ("ipykernel.kernelapp", "ipykernel.debugger", "anywidget", "numpy")
PRELOADED_PACKAGES = ("redislab.labs", "redislab.experiments", "redislab.views")
"""Packages that are imported with all of their modules."""

GC_THRESHOLD = 20_000
"""Allocations between garbage collections. Simulations spend 5% of their time on the default."""


def main() -> None:
    """Fork a kernel for each request."""
    replies = os.fdopen(os.dup(sys.stdout.fileno()), "w", encoding="utf-8")
    # Redirect whatever modules and kernels print, so that it cannot corrupt the replies.
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    gc.set_threshold(GC_THRESHOLD)
    _preload()
    kernels: set[int] = set()

    def reap(*_: object) -> None:
        with contextlib.suppress(ChildProcessError):
            while pid := os.waitpid(-1, os.WNOHANG)[0]:
                kernels.discard(pid)

    signal.signal(signal.SIGCHLD, reap)
    server = os.getpid()
    with contextlib.suppress(BrokenPipeError):
        for line in sys.stdin:
            pid = os.fork()
            if not pid:
                replies.close()
                _run_kernel(json.loads(line), server)
            kernels.add(pid)
            print(pid, file=replies, flush=True)
    for pid in list(kernels):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    os._exit(0)


def _preload() -> None:
    """Import the modules. One that fails is skipped, so that the lesson reports the error."""
    names = list(PRELOADED_MODULES)
    for package in PRELOADED_PACKAGES:
        with contextlib.suppress(Exception):
            path = importlib.import_module(package).__path__
            names += [module.name for module in pkgutil.walk_packages(path, f"{package}.")]
    for name in names:
        with contextlib.suppress(Exception):
            importlib.import_module(name)
    with contextlib.suppress(Exception):
        from redislab.views.diagrams.figures import styled_figure

        # plotly loads its classes and validators on first use.
        styled_figure("", alt="", x="", y="").add_scatter().add_bar().to_json()
    gc.collect()


def _run_kernel(request: dict[str, Any], server: int) -> NoReturn:
    """Turn this forked process into a kernel, and exit when the kernel is shut down."""
    try:
        # Jupyter signals a kernel's whole process group. A new session would do too, but Linux
        # may share the CPU equally between sessions, whatever their niceness.
        os.setpgid(0, 0)
        os.nice(request["niceness"])
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        with open(os.devnull, encoding="utf-8") as nothing:  # noqa: PTH123
            os.dup2(nothing.fileno(), sys.stdin.fileno())
        os.chdir(request["folder"])
        os.environ.clear()
        os.environ.update(request["variables"])
        sys.argv[1:] = [*request["arguments"], f"--IPKernelApp.parent_handle={server}"]

        from ipykernel.kernelapp import IPKernelApp

        IPKernelApp.launch_instance()
    except Exception:
        sys.excepthook(*sys.exc_info())
    sys.exit()


if __name__ == "__main__":
    main()
