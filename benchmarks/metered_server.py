"""Serve the website over a connection of limited speed, and count the bytes of the responses.

Both happen in the server, because a page's own throttling and timings miss its workers' requests.
"""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any

from book.tools.serve import HOST, QuietHandler, address

CHUNK_BYTES = 16_384
# A thread that wakes up late may catch up by this much, so that the rate is reached.
BURST_SECONDS = 0.01


class Meter:
    """The bandwidth that all responses share. `sent` counts the bytes of their bodies."""

    def __init__(self, mbit_per_second: float) -> None:
        self.sent = 0
        self._bytes_per_second = mbit_per_second * 1e6 / 8
        self._free_at = 0.0
        self._lock = threading.Lock()

    def transmit(self, size: int) -> None:
        """Wait until this many more bytes have passed."""
        with self._lock:
            self.sent += size
            begins = max(self._free_at, time.monotonic() - BURST_SECONDS)
            ends = self._free_at = begins + size / self._bytes_per_second
        time.sleep(max(0, ends - time.monotonic()))


@contextmanager
def metered_site(site: Path, meter: Meter) -> Iterator[str]:
    """Serve a website as `make serve` does, but through the meter, and yield its URL."""

    class Handler(QuietHandler):
        def copyfile(self, source: Any, outputfile: Any) -> None:
            with suppress(ConnectionError):  # the browser has left the page
                while chunk := source.read(CHUNK_BYTES):
                    meter.transmit(len(chunk))
                    outputfile.write(chunk)

    with ThreadingHTTPServer((HOST, 0), partial(Handler, directory=str(site))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield address(server)
        finally:
            server.shutdown()
