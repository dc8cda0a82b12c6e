"""Serve the built website locally, and print its address.

    python -m book.tools.serve [--port 8000] [--folder _build/html]

The server listens only on the loopback interface. If the port is taken, it uses a free one instead.
Ctrl-C stops it. Like most static hosts, it compresses text.

The build also uses this module to serve the partial site while lessons are running. The server then
injects `building.js` into each page, which polls `BuildProgress` as JSON. The files on disk are not
modified.
"""

import argparse
import errno
import gzip
import io
import json
import re
import sys
from collections.abc import Sequence
from functools import lru_cache, partial
from http import HTTPStatus
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from os import PathLike
from pathlib import Path
from typing import BinaryIO
from urllib.parse import parse_qs, urlsplit

from book.tools.terminal import interrupt_once
from redislab import paths

HOST = "127.0.0.1"

PROGRESS_PATH = "/building.json"
CONTENT_TYPES = {
    ".html": "text/html",
    ".css": "text/css",
    **dict.fromkeys((".js", ".mjs"), "text/javascript"),
    **dict.fromkeys((".json", ".map"), "application/json"),
    ".wasm": "application/wasm",
    ".ipynb": "application/x-ipynb+json",
    ".pdf": "application/pdf",
    ".txt": "text/plain",
    ".md": "text/markdown",
    ".csv": "text/csv",
    ".svg": "image/svg+xml",
    ".ico": "image/vnd.microsoft.icon",
    ".jpg": "image/jpeg",
    **{f".{kind}": f"image/{kind}" for kind in ("png", "jpeg", "gif", "webp")},
    **{f".{kind}": f"font/{kind}" for kind in ("woff", "woff2", "ttf")},
}
"""The type of each file that a browser interprets. Any other file is sent as plain bytes."""

_TEXT_SUFFIXES = (".html", ".css", ".js", ".json", ".svg")
_ACCEPTS_GZIP = re.compile(r"\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))")
_LABS_INDEX_PATH = "/alive/alive.json"
_PROGRESS_ASSETS = ("/building.js", "/building.css")
# The HTML tags that load the build's progress display into a page.
_PROGRESS_TAGS = b"""\
<link rel="stylesheet" href="/building.css">
<script type="module" src="/building.js"></script>
"""
_NOSCRIPT_REFRESH = b'<noscript><meta http-equiv="refresh" content="10"></noscript>\n'
"""A tag that reloads a pending lesson's page in browsers without JavaScript."""


class BuildProgress:
    """The progress of the build, for pages that are opened while it runs.

    Attributes:
        news: The progress report: the pending "lessons" by name with their state, the "total"
            number of lessons, and the "seconds" left. The build's thread replaces it as a whole,
            and the server's threads read it.
        pages_ready: Whether the pages have replaced their placeholders.
        labs_ready: Whether the build of the browser labs has ended, successfully or not.
        finished: Whether all lessons have run.
        opened: The pending lessons that readers have opened, most recent last.
    """

    def __init__(self, *, pages_ready: bool = True, labs_ready: bool = True) -> None:
        self.news: dict[str, object] = {"lessons": {}, "total": 0, "seconds": 0}
        self.pages_ready = pages_ready
        self.labs_ready = labs_ready
        self.finished = False
        self.opened: list[str] = []

    def poll(self, page: str) -> bytes:
        """Return the progress as JSON, and record that a reader has this page open."""
        lessons = self.news["lessons"]
        assert isinstance(lessons, dict)
        if page in lessons:
            self.opened = [*(name for name in self.opened if name != page), page]
        stages = {"pages": self.pages_ready, "labs": self.labs_ready, "finished": self.finished}
        return json.dumps(self.news | stages).encode()


class QuietHandler(SimpleHTTPRequestHandler):
    """Serves files that browsers must revalidate, and logs only failed requests."""

    def __init__(
        self, *arguments: object, building: BuildProgress | None = None, directory: str
    ) -> None:
        self.building = building
        super().__init__(*arguments, directory=directory)  # type: ignore[arg-type]

    def send_head(self) -> io.BytesIO | BinaryIO | None:
        """Send the response headers, and return the body, or None if there is none."""
        if self.building is None:
            return self._send_file()
        address = urlsplit(self.path)
        if address.path == PROGRESS_PATH:
            page_name = parse_qs(address.query).get("at", [""])[0]
            return self._send("application/json", self.building.poll(page_name))
        if address.path == _LABS_INDEX_PATH and not self.building.labs_ready:
            # `alive.js` asks again until the status is 200.
            return self._send("application/json", b"{}", HTTPStatus.ACCEPTED)
        if address.path in _PROGRESS_ASSETS:
            file = Path(__file__).parent / address.path[1:]
            return self._send(self.guess_type(file), file.read_bytes())
        page = Path(self.translate_path(self.path))
        if self.building.finished or page.suffix != ".html" or not page.is_file():
            return self._send_file()
        content = page.read_bytes()
        tags = _PROGRESS_TAGS + (_NOSCRIPT_REFRESH if b"lab-waiting" in content else b"")
        return self._send("text/html", content.replace(b"</head>", tags + b"</head>", 1))

    def _send_file(self) -> io.BytesIO | BinaryIO | None:
        """Send a file's headers, and return its content, compressed if it is text."""
        path = self.translate_path(self.path)
        accepts_gzip = _ACCEPTS_GZIP.search(self.headers.get("Accept-Encoding", ""))
        if not (accepts_gzip and path.endswith(_TEXT_SUFFIXES)):
            return super().send_head()
        try:
            modified = self.date_time_string(Path(path).stat().st_mtime)
            content = _compressed(Path(path).read_bytes())
        except OSError:
            return super().send_head()
        if self.headers.get("If-Modified-Since") == modified:
            return super().send_head()  # 304 Not Modified
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", self.guess_type(path))
        self.send_header("Content-Encoding", "gzip")
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Last-Modified", modified)
        self.end_headers()
        return io.BytesIO(content)

    def _send(
        self, content_type: str, content: bytes, status: HTTPStatus = HTTPStatus.OK
    ) -> io.BytesIO:
        """Send the headers of a response, and return its body as a file."""
        self.send_response(status)
        self.send_header("Content-Type", f"{content_type}; charset=utf-8")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        return io.BytesIO(content)

    def guess_type(self, path: str | PathLike[str]) -> str:
        """Return a file's content type, without asking the system.

        The Windows registry can map `.js` to `text/plain`, and browsers refuse such a module.
        """
        return CONTENT_TYPES.get(Path(path).suffix.lower(), "application/octet-stream")

    def end_headers(self) -> None:
        """Make the browser revalidate every file, because the next build may change it."""
        self.send_header("Cache-Control", "no-cache")
        super().end_headers()

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Suppress the log line for a served request."""

    def log_error(self, format: str, *args: object) -> None:  # noqa: A002 the base class's name
        """Log the path and the status of a failed request."""
        path = getattr(self, "path", "(malformed request)")
        print(f"  {path}: {args[0] if args else format}", file=sys.stderr)


def open_server(
    folder: Path, port: int, building: BuildProgress | None = None
) -> ThreadingHTTPServer:
    """Return a listening server for `folder`, on `port` or, if that is taken, on a free port."""
    handler = partial(QuietHandler, directory=str(folder), building=building)
    try:
        return ThreadingHTTPServer((HOST, port), handler)
    except OSError as problem:
        if problem.errno not in {errno.EADDRINUSE, errno.EACCES}:
            raise
        print(f"Port {port} is taken; using a free one.", flush=True)
        return ThreadingHTTPServer((HOST, 0), handler)


def main(arguments: Sequence[str] | None = None) -> int:
    """Serve until interrupted and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m book.tools.serve", description=__doc__)
    parser.add_argument("--port", type=int, default=8000)
    parser.add_argument("--folder", type=paths.expand, default=Path("_build/html"))
    options = parser.parse_args(arguments)
    if not (options.folder / "index.html").exists():
        print(f"There is no website in {options.folder}. Build it: make site", file=sys.stderr)
        return 1
    interrupt_once()
    with open_server(options.folder, options.port) as server:
        print(f"\nThe book is at {address(server)}", flush=True)
        print("Ctrl-C stops it.", flush=True)
        try:
            server.serve_forever()
        except KeyboardInterrupt:
            print("\nStopped.", flush=True)
    return 0


def address(server: ThreadingHTTPServer) -> str:
    """Return the URL of the served website."""
    return f"http://{HOST}:{server.server_port}/"


@lru_cache(maxsize=256)
def _compressed(content: bytes) -> bytes:
    return gzip.compress(content, 6, mtime=0)


if __name__ == "__main__":
    sys.exit(main())
