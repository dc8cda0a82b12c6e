"""Log the files, modules and programs that a lesson's kernel and its Python subprocesses use.

The build puts this folder on the kernel's PYTHONPATH. Python imports `sitecustomize` at startup, so
the hooks are installed before the kernel imports, opens or starts anything. Each process writes its
own log into the folder that LESSON_NOTES names, unbuffered because the process may be killed. Each
line has a keyword and a value:

    read       a file under LESSON_ROOT (the project) that was opened for reading
    wrote      a project file that was opened for writing
    import     a top-level module that was looked up, whether it was found or not
    program    a program that was started, or looked up on the PATH

`book/tools/dependencies.py` reads the logs.
"""

import os
import shutil
import sys
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import module_from_spec
from pathlib import Path
from typing import Any

RECORDER_FOLDER = str(Path(__file__).resolve().parent)


def install_hooks(folder: str, root: str) -> None:
    """Start logging the files, modules and programs that this process uses."""
    log_fd = os.open(
        f"{folder}/{os.getpid()}-{os.urandom(4).hex()}",
        os.O_WRONLY | os.O_CREAT | os.O_APPEND | getattr(os, "O_CLOEXEC", 0),
    )
    root_prefix = root + os.sep
    seen = set()

    def log(kind: str, value: str) -> None:
        line = f"{kind} {value}\n"
        if line not in seen:
            seen.add(line)
            os.write(log_fd, line.encode("utf-8", "surrogateescape"))

    def log_file(path: Any, kind: str) -> None:
        path = os.path.abspath(os.fsdecode(path))  # noqa: PTH100 a Path costs ten times as much
        if path.startswith(root_prefix):
            log(kind, path)

    def audit_hook(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            path, mode, flags = arguments
            # No mode means `os.open`, whose relative paths may refer to any folder (`dir_fd`).
            if not isinstance(path, int) and (mode or os.path.isabs(path)):  # noqa: PTH117
                writes = flags & (os.O_WRONLY | os.O_RDWR)
                log_file(path, "wrote" if writes else "read")
        elif event == "subprocess.Popen":
            program, argv = arguments[:2]
            log("program", os.fsdecode(program))
            for argument in [argv] if isinstance(argv, str | bytes) else argv or ():
                if os.path.isfile(argument):  # noqa: PTH113 as above
                    log_file(argument, "read")

    class ImportLogger:
        """A meta path finder that logs each top-level import and never finds a module."""

        @staticmethod
        def find_spec(name: str, *_: Any) -> ModuleSpec | None:
            if "." not in name:
                log("import", name)
            return None

    which = shutil.which

    def logging_which(cmd: Any, mode: int = os.F_OK | os.X_OK, path: Any = None) -> Any:
        for directory in [""] if path is None else os.fsdecode(path).split(os.pathsep):
            log("program", os.path.join(directory, os.fsdecode(cmd)))  # noqa: PTH118 as above
        return which(cmd, mode, path)

    shutil.which = logging_which
    sys.meta_path.insert(0, ImportLogger)
    sys.addaudithook(audit_hook)


def import_shadowed_sitecustomize() -> None:
    """Import the system's own `sitecustomize`, which this module shadows."""
    sys.path[:] = [folder for folder in sys.path if folder != RECORDER_FOLDER]
    spec = PathFinder.find_spec("sitecustomize", sys.path)
    if spec and spec.loader:
        spec.loader.exec_module(module_from_spec(spec))


import_shadowed_sitecustomize()
if "LESSON_NOTES" in os.environ:
    install_hooks(os.environ["LESSON_NOTES"], os.environ["LESSON_ROOT"])
