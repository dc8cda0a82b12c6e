"""A file system for Windows that emulates renaming and unlinking open files.

Like any Unix program, a node renames files that it is writing and removes files that it is reading.
Windows refuses both while the file is open. So open files are tracked here: a renamed file is
closed and reopened, and a removed file is replaced by an anonymous copy.
"""

# The os functions are used on purpose, because they match the system call names.
# ruff: noqa: PTH100, PTH105, PTH108, PTH123

import os
import shutil
import tempfile
from collections.abc import Callable
from weakref import WeakSet

from redislab.server.environment import OpenMode
from redislab.server.files import OPEN_FLAGS, File, FileSystem, open_file


class WindowsFile(File):
    """An open file that can be renamed or unlinked.

    Attributes:
        path: The absolute path; empty once the file is unlinked.
    """

    def __init__(self, descriptor: int, path: str, mode: OpenMode, disk: FileSystem) -> None:
        super().__init__(descriptor, disk)
        self.path = os.path.abspath(path)
        self._flags = OPEN_FLAGS["read" if mode == "read" else "append"]
        self._position = 0

    async def sync(self) -> None:
        """Fsync on the calling thread, so that no duplicate descriptor keeps the file open."""
        os.fsync(self._checked_descriptor())

    def close_temporarily(self) -> None:
        """Close the file and remember its position for `reopen`."""
        self._position = os.lseek(self._descriptor, 0, os.SEEK_CUR)
        self.close()

    def reopen(self, path: str) -> None:
        """Reopen the file under a new path, at the saved position."""
        self.path = os.path.abspath(path)
        self._descriptor = os.open(path, self._flags)
        os.lseek(self._descriptor, self._position, os.SEEK_SET)

    def switch_to_anonymous_copy(self) -> None:
        """Continue with a private copy that is deleted when it is closed."""
        self.close_temporarily()
        with open(self.path, "rb") as source, tempfile.TemporaryFile() as copy:
            shutil.copyfileobj(source, copy)
            copy.flush()
            self._descriptor = os.dup(copy.fileno())
        os.lseek(self._descriptor, self._position, os.SEEK_SET)
        self.path = ""


class WindowsFileSystem(FileSystem):
    """A local file system for platforms that cannot rename or unlink open files."""

    def __init__(self, prepare: Callable[[], object] | None = None) -> None:
        super().__init__(prepare)
        self._files: WeakSet[WindowsFile] = WeakSet()

    def _open(self, path: str, mode: OpenMode) -> File:
        file = WindowsFile(open_file(path, mode), path, mode, self)
        self._files.add(file)
        return file

    def rename(self, source: str, target: str) -> None:
        """Rename a file, replacing any existing target."""
        self._about_to_write()
        self._release_path(target)
        open_files = self._open_files_at(source)
        for file in open_files:
            file.close_temporarily()
        current_path = source
        try:
            os.replace(source, target)
            current_path = target
        finally:
            for file in open_files:
                file.reopen(current_path)

    def unlink(self, path: str) -> None:
        """Remove a file's directory entry."""
        self._about_to_write()
        self._release_path(path)
        os.unlink(path)

    def detach(self) -> None:
        """Close all open files, so that others can remove them."""
        super().detach()
        for file in list(self._files):
            file.close()

    def _open_files_at(self, path: str) -> list[WindowsFile]:
        absolute_path = os.path.abspath(path)
        return [file for file in self._files if file.path == absolute_path and file.is_open]

    def _release_path(self, path: str) -> None:
        """Move the files open at a path to anonymous copies, so that the path can be removed."""
        for file in self._open_files_at(path):
            file.switch_to_anonymous_copy()
