"""The replication backlog: the tail of the stream, kept for replicas that lose their link.

A reconnecting replica asks for the byte after the last one it has. If that byte is still in the
backlog, it gets a partial resync; otherwise it needs a full one. The backlog size divided by the
write rate is therefore the longest disconnection that is cheap to recover from. Follows
`createReplicationBacklog` and `addReplyReplicationBacklog` in `src/replication.c` of Redis 7.0.
Redis uses linked blocks instead of one buffer, but both keep the last `repl-backlog-size` bytes,
plus any that a replica has not read yet.
"""

BACKLOG_SIZE_MIN = 16 * 1024  # the minimum of `repl-backlog-size`


class Backlog:
    """A buffer with the most recent bytes of the replication stream.

    Args:
        size: The number of bytes to keep.
        first: The offset of the first byte that will be added.

    Attributes:
        first: The offset of the oldest byte in the buffer.
    """

    __slots__ = ("_data", "first", "size")

    def __init__(self, size: int, first: int) -> None:
        self.size = size
        self.first = first
        self._data = bytearray()

    def __len__(self) -> int:
        """Return the number of bytes in the backlog (`repl_backlog_histlen`)."""
        return len(self._data)

    @property
    def end(self) -> int:
        """The offset of the next byte to be added."""
        return self.first + len(self._data)

    def add(self, data: bytes) -> None:
        """Append bytes; `trim` drops the excess."""
        self._data += data

    def resize(self, size: int) -> None:
        """Apply a new `repl-backlog-size`; the next `trim` drops any excess."""
        self.size = size

    def trim(self, unread: int = 0) -> None:
        """Drop the oldest bytes beyond the size limit, except those a replica has not read.

        Args:
            unread: The number of trailing bytes that some replica has not read. They are buffered
                anyway, so they may as well serve other replicas.
        """
        excess = len(self._data) - max(self.size, unread)
        if excess > 0:
            del self._data[:excess]
            self.first += excess

    def has(self, offset: int) -> bool:
        """Return whether a partial resync can start at this offset, which may equal `end`."""
        return self.first <= offset <= self.end

    def since(self, offset: int) -> bytes:
        """Return the bytes from an offset to the end.

        Raises:
            ValueError: The offset is not in the backlog.
        """
        if not self.has(offset):
            raise ValueError(f"offset {offset} is not in {self.first}..{self.end}")
        return bytes(memoryview(self._data)[offset - self.first :])

    def latest(self, size: int) -> bytes:
        """Return up to `size` of the most recent bytes."""
        return bytes(memoryview(self._data)[-size:])
