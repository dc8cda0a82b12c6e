"""The simulated page cache: changes that have not yet reached the storage medium.

A file's data and the directory tree are modeled the same way: the state that programs see, the
state on the medium, and the ordered list of changes between them. Changes reach the medium through
a sync, or through the kernel's writeback of old data. After a power failure, only the medium
remains, plus some prefix of the pending changes.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable

# Every five seconds, Linux writes back data that has been dirty for thirty
# (dirty_writeback_centisecs, dirty_expire_centisecs).
WRITE_BACK_STEP_SECONDS = 5.0
WRITE_BACK_STEPS = 6


class WriteBackBuffer[ChangeT](ABC):
    """An object with pending changes that have not reached the medium.

    Attributes:
        pending: The pending changes, in order.
        synced: The total number of changes that have reached the medium.
    """

    def __init__(self) -> None:
        self.pending: list[ChangeT] = []
        self.synced = 0
        # The total number of changes at each of the recent writeback checks.
        self._writeback_marks: deque[int] = deque()
        self._writeback_scheduled = False

    @abstractmethod
    def apply(self, change: ChangeT) -> None:
        """Write a change to the medium."""

    @abstractmethod
    def step_count(self, change: ChangeT) -> int:
        """Return the number of atomic steps in which a change reaches the medium."""

    @abstractmethod
    def apply_part(self, change: ChangeT, steps: int) -> None:
        """Write the first steps of a change to the medium."""

    @abstractmethod
    def revert(self) -> None:
        """Reset the visible state to the state on the medium."""

    @property
    def change_count(self) -> int:
        """The total number of changes ever made."""
        return self.synced + len(self.pending)

    def flush(self, until: int) -> None:
        """Write changes to the medium, until a total of `until` have been written."""
        count = until - self.synced
        if count > 0:
            for change in self.pending[:count]:
                self.apply(change)
            del self.pending[:count]
            self.synced = until

    def lose_power(self, keep: Callable[[int], int]) -> None:
        """Simulate a power failure; `keep` returns how many of the pending steps survive."""
        left = keep(sum(self.step_count(change) for change in self.pending))
        for change in self.pending:
            if left <= 0:
                break
            weight = self.step_count(change)
            if weight <= left:
                self.apply(change)
            else:
                self.apply_part(change, left)
            left -= weight
        self.synced += len(self.pending)
        self.pending.clear()
        self.revert()

    def schedule_writeback(self, call_later: Callable[[float, Callable[[], None]], object]) -> None:
        """Schedule periodic writeback checks until no changes are pending."""

        def write_back_step() -> None:
            self._writeback_marks.append(self.change_count)
            if len(self._writeback_marks) > WRITE_BACK_STEPS:
                self.flush(self._writeback_marks.popleft())
            self._writeback_scheduled = bool(self.pending)
            if self._writeback_scheduled:
                call_later(WRITE_BACK_STEP_SECONDS, write_back_step)
            else:
                self._writeback_marks.clear()

        if not self._writeback_scheduled:
            self._writeback_scheduled = True
            call_later(WRITE_BACK_STEP_SECONDS, write_back_step)


class Inode(WriteBackBuffer["bytes | int"]):
    """A file. Each change is either appended data or a size that it was truncated to.

    Attributes:
        content: Its data as programs see it.
    """

    def __init__(self, content: bytes = b"") -> None:
        super().__init__()
        self.content = bytearray(content)
        self._durable = bytearray(content)

    @property
    def durable(self) -> bytes:
        """The file's data on the medium."""
        return bytes(self._durable)

    def write(self, data: bytes) -> None:
        """Append data."""
        self.content += data
        self.pending.append(data)

    def truncate(self, size: int) -> None:
        """Truncate the file to `size` bytes."""
        del self.content[size:]
        self.pending.append(size)

    def poison(self, until: int) -> None:
        """Zero the unsynced data of the first `until` changes, after a failed sync."""
        for at in range(max(0, until - self.synced)):
            change = self.pending[at]
            if not isinstance(change, int):
                self.pending[at] = bytes(len(change))

    def apply(self, change: bytes | int) -> None:
        """Write a change to the medium."""
        if isinstance(change, int):
            del self._durable[change:]
        else:
            self._durable += change

    def step_count(self, change: bytes | int) -> int:
        """Return one step per byte for a write, and one for a truncation."""
        return 1 if isinstance(change, int) else len(change)

    def apply_part(self, change: bytes | int, steps: int) -> None:
        """Write the first bytes of a write to the medium."""
        if not isinstance(change, int):
            self._durable += change[:steps]

    def revert(self) -> None:
        """Reset the contents to those on the medium."""
        self.content = bytearray(self._durable)


# A directory operation: (target, source) renames, (path, inode) creates a file, (path, None)
# deletes one, and (path, DIRECTORY_MARKER) creates a directory.
DirectoryChange = tuple[str, "str | Inode | None"]
DIRECTORY_MARKER = "/"


class Namespace:
    """A flat representation of a directory tree: files by path, and the set of directories."""

    __slots__ = ("directories", "files")

    def __init__(self) -> None:
        self.files: dict[str, Inode] = {}
        self.directories: dict[str, None] = {}

    def apply(self, change: DirectoryChange) -> None:
        """Apply a directory operation."""
        path, operand = change
        if operand is None:
            self.files.pop(path, None)
        elif operand == DIRECTORY_MARKER:
            self.directories[path] = None
        elif isinstance(operand, str):
            self.files[path] = self.files.pop(operand)
        else:
            self.files[path] = operand


class Tree(WriteBackBuffer[DirectoryChange]):
    """A file system's directory tree, whose changes are directory operations.

    Args:
        directories: The directories that exist initially.

    Attributes:
        visible: The entries as programs see them.
        durable: The entries on the medium.
    """

    def __init__(self, *directories: str) -> None:
        super().__init__()
        self.visible = Namespace()
        self.durable = Namespace()
        self.visible.directories = dict.fromkeys(directories)
        self.durable.directories = dict.fromkeys(directories)

    def record_change(self, change: DirectoryChange) -> None:
        """Apply a directory operation to the visible tree, and queue it for the medium."""
        self.visible.apply(change)
        self.pending.append(change)

    def apply(self, change: DirectoryChange) -> None:
        """Write a directory operation to the medium."""
        self.durable.apply(change)

    def step_count(self, change: DirectoryChange) -> int:
        """Return 1, since directory operations are atomic."""
        return 1

    def apply_part(self, change: DirectoryChange, steps: int) -> None:
        """Do nothing, since directory operations are atomic."""

    def revert(self) -> None:
        """Reset the visible entries to those on the medium."""
        self.visible.files = dict(self.durable.files)
        self.visible.directories = dict(self.durable.directories)
