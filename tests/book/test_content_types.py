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
# The browser only saves these, or hands their bytes to a script.
PLAIN_BYTES = {"", ".bin", ".inv", ".mo", ".po"}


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


@pytest.mark.site
def test_every_file_of_the_website_has_a_type_unless_it_is_a_download(site):
    files = (path.relative_to(site) for path in site.rglob("*") if path.is_file())
    suffixes = {file.suffix for file in files if "_downloads" not in file.parts}
    assert ".js" in suffixes
    assert suffixes - CONTENT_TYPES.keys() <= PLAIN_BYTES
