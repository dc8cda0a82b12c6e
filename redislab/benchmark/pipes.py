"""The benchmark's pipe reader that can be selected together with sockets.

On Unix that works natively. On Windows `select` accepts only sockets, so a thread reads the pipe
and forwards the data through a socket pair.
"""

import os
import socket
import threading
from contextlib import suppress

_CHUNK_BYTES = 1 << 16


class SelectablePipe:
    """The read end of a pipe, usable with `select` on every platform.

    Args:
        descriptor: The pipe's file descriptor.
    """

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._socket: socket.socket | None = None
        if os.name == "nt":
            self._socket, far = socket.socketpair()
            # Use a duplicate, since the pipe's owner may close it while the thread is reading.
            threading.Thread(
                target=_copy_to_socket, args=(os.dup(descriptor), far), daemon=True
            ).start()

    def fileno(self) -> int:
        """Return the file descriptor to wait on."""
        return self._descriptor if self._socket is None else self._socket.fileno()

    def read(self, size: int) -> bytes:
        """Read up to `size` bytes, or b"" at EOF. Block only if no data is available."""
        if self._socket is None:
            return os.read(self._descriptor, size)
        return self._socket.recv(size)


def _copy_to_socket(descriptor: int, far: socket.socket) -> None:
    with far, suppress(OSError):  # the reader has closed its end
        while piece := os.read(descriptor, _CHUNK_BYTES):
            far.sendall(piece)
    os.close(descriptor)
