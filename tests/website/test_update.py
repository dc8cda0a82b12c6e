"""An update of the site reaches returning visitors, although nginx sends no Cache-Control."""

import hashlib
import json
import re
import shutil
import socket
from pathlib import Path

import pytest

from tests.book.conftest import INSECURE_HOST, SECURE_HOST
from tests.website.visitor import DOWNLOAD_COMPLETE_TEXT, HOW_TO_RUN_PAGE, WELCOME_PAGE, Visitor

pytestmark = [pytest.mark.site, pytest.mark.browser]

OTHER_PAGE = "book/about.html"
VIEW_SCRIPT = "_static/redislab/redislab-view.js"  # its address has no checksum
NEW_EDITION_TEXT = "Second edition"

FIRST_SERVICE_WORKER = Path(__file__).parent / "released" / "offline.js.txt"
"""The first service worker that was published. Visitors' browsers still have it."""

FIRST_OFFLINE_SAVE_SCRIPT = """
return (async () => {
  const root = new URL("../", location.href);
  await navigator.serviceWorker.register(new URL("offline.js", root));
  const { active } = await navigator.serviceWorker.ready;
  const { port1, port2 } = new MessageChannel();
  active.postMessage({ keep: arguments[0].map((name) => new URL(name, root).href) }, [port2]);
  await new Promise((resolve) => {
    port1.onmessage = ({ data }) => data.done === data.total && resolve();
  });
})();
"""
"""The script that "Keep the book" ran on the pages that shipped with that worker."""


@pytest.fixture
def nginx(nginx):
    nginx.shorten(WELCOME_PAGE, HOW_TO_RUN_PAGE, OTHER_PAGE)
    return nginx


def update(nginx):
    """Publish new pages, a new script and a new file of the labs. Returns that file's path."""
    for page in (WELCOME_PAGE, OTHER_PAGE):
        nginx.edit(
            page, lambda html: html.replace("</article>", f"<p>{NEW_EDITION_TEXT}</p></article>")
        )
    nginx.edit(VIEW_SCRIPT, lambda script: f"{script}\nwindow.newViewScript = true;")
    labs = nginx.folder / "alive"
    old = json.loads((labs / "alive.json").read_text(encoding="utf-8"))["page"]
    content = (labs / old).read_bytes() + b"\nwindow.newLabScript = true;"
    new = f"page.{hashlib.sha256(content).hexdigest()[:12]}.js"
    (labs / old).unlink()
    (labs / new).write_bytes(content)
    nginx.edit("alive/alive.json", lambda listing: listing.replace(old, new))
    nginx.publish()
    return f"alive/{new}"


def read_two_pages(visitor):
    visitor.go(WELCOME_PAGE)
    visitor.button("Kill the master")
    visitor.go(OTHER_PAGE)


def check_new_edition(visitor):
    visitor.go(WELCOME_PAGE)
    visitor.wait_for_text(NEW_EDITION_TEXT, seconds=20)
    visitor.wait("return window.newViewScript")
    visitor.go(OTHER_PAGE)
    visitor.wait_for_text(NEW_EDITION_TEXT, seconds=20)


def disconnect(visitor, nginx):
    """Go offline: leave the page, stop nginx, and clear the HTTP cache."""
    visitor.browser.get("about:blank")
    nginx.stop()
    visitor.clear_http_cache()


@pytest.mark.parametrize("host", [SECURE_HOST, INSECURE_HOST], ids=["worker", "plain-http"])
def test_navigation_shows_new_pages_and_scripts(nginx, chromium, labs, host):
    visitor = Visitor(chromium, nginx.address(host))
    read_two_pages(visitor)
    if host == SECURE_HOST:
        visitor.wait_for_service_worker()
    read_two_pages(visitor)
    assert nginx.downloads().count(OTHER_PAGE) == 1  # the second visit came from the HTTP cache
    update(nginx)
    check_new_edition(visitor)


def test_saved_book_stays_consistent_until_its_update_is_complete(nginx, chromium, labs):
    visitor = Visitor(chromium, nginx.address())
    visitor.save_for_offline()
    new_file = nginx.folder / update(nginx)
    withheld = new_file.rename(new_file.with_name("withheld"))
    check_new_edition(visitor)
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.wait_for_text(f"{new_file.name} (HTTP 404)", ".lab-keep")
    assert "earlier version" in visitor.text(".lab-keep")
    assert DOWNLOAD_COMPLETE_TEXT not in visitor.text(".lab-keep")

    disconnect(visitor, nginx)
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    assert NEW_EDITION_TEXT not in visitor.text()
    assert not visitor.run("return window.newViewScript || window.newLabScript")

    # Any page completes the update, with only the files that have changed.
    withheld.rename(new_file)
    nginx.start()
    visitor.go(OTHER_PAGE)
    version = nginx.manifest()["version"]
    cache_names_js = (
        "(await caches.keys()).filter((name) => name.startsWith('redislab-kept')).join()"
    )
    visitor.wait(f"return (async () => /^[^,]*{version}$/.test({cache_names_js}))()")
    assert nginx.downloads().count(f"alive/{labs['files']['wasm']}") == 1

    disconnect(visitor, nginx)
    check_new_edition(visitor)
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    assert visitor.run("return window.newLabScript")


def test_with_data_saver_an_update_waits_for_the_reader(nginx, chromium, labs):
    visitor = Visitor(chromium, nginx.address(), saveData=True)
    visitor.save_for_offline()
    new_file = update(nginx)
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.button("Keep the book up to date (1 MB)")
    assert "earlier version" in visitor.text(".lab-keep")
    assert new_file not in nginx.downloads()
    visitor.press("Keep the book up to date")
    visitor.wait_for_text(DOWNLOAD_COMPLETE_TEXT, ".lab-keep")

    # A hanging connection counts as offline: this port accepts connections but never responds.
    disconnect(visitor, nginx)
    with socket.create_server(("127.0.0.1", nginx.port)):
        visitor.go(OTHER_PAGE)
        assert NEW_EDITION_TEXT in visitor.text()


def test_visitor_with_the_first_service_worker_gets_the_update_and_a_complete_book(
    site, nginx, chromium, labs
):
    shutil.copyfile(FIRST_SERVICE_WORKER, nginx.folder / "offline.js")
    new_scripts = re.compile(r'<script src="[^"]*/(keep|revalidate)\.js[^>]*></script>')
    for page in (WELCOME_PAGE, OTHER_PAGE):
        nginx.edit(page, lambda html: new_scripts.sub("", html))
    nginx.age()
    visitor = Visitor(chromium, nginx.address())
    read_two_pages(visitor)
    visitor.run(FIRST_OFFLINE_SAVE_SCRIPT, [WELCOME_PAGE, OTHER_PAGE, VIEW_SCRIPT, "objects.inv"])
    assert visitor.run("return caches.keys()") == ["redislab-book"]

    for name in ("offline.js", WELCOME_PAGE, OTHER_PAGE):
        shutil.copyfile(site / name, nginx.folder / name)
    update(nginx)
    check_new_edition(visitor)
    visitor.go(HOW_TO_RUN_PAGE)
    visitor.wait_for_text(DOWNLOAD_COMPLETE_TEXT, ".lab-keep")
    assert "redislab-book" not in visitor.run("return caches.keys()")
