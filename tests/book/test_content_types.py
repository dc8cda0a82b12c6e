"""The book's server sends the same content types on every machine, whatever the system says."""

import mimetypes
import threading
from urllib.request import Request, urlopen

import pytest

from book.tools.published import WEB_FILES
from book.tools.serve import CONTENT_TYPES, address, open_server

# Browsers refuse these under any other type.
STRICT_TYPES = {
    ".html": "text/html",
    ".js": "text/javascript",
    ".mjs": "text/javascript",
    ".css": "text/css",
    ".svg": "image/svg+xml",
    ".wasm": "application/wasm",
}


@pytest.mark.parametrize("encoding", ["identity", "gzip"])
def test_a_wrong_type_in_the_registry_changes_nothing(tmp_path, monkeypatch, encoding):
    expected = CONTENT_TYPES | STRICT_TYPES | {".bin": "application/octet-stream"}
    expected[".PNG"] = "image/png"
    mimetypes.init()
    for suffix in expected:
        # An imitation: on Windows, Python copies the registry into this table.
        monkeypatch.setitem(mimetypes.types_map, suffix.lower(), "text/wrong")
        (tmp_path / f"file{suffix}").touch()
    assert mimetypes.guess_type("file.js")[0] == "text/wrong"

    sent = {}
    with open_server(tmp_path, 0) as server:
        for suffix in expected:
            thread = threading.Thread(target=server.handle_request, daemon=True)
            thread.start()
            url = f"{address(server)}file{suffix}"
            with urlopen(Request(url, headers={"Accept-Encoding": encoding}), timeout=30) as reply:
                sent[suffix] = reply.headers["Content-Type"]
                reply.read()
            thread.join()
    assert sent == expected


def test_every_kind_of_script_style_image_and_font_that_we_publish_has_a_type():
    assert {pattern.removeprefix("*") for pattern in WEB_FILES} <= CONTENT_TYPES.keys()
