"""An instructor who follows `book/make-it-your-course.md` as written gets a working website."""

import os
import re
import shutil
import subprocess
import sys
import threading
from urllib.parse import quote, urldefrag, urljoin
from urllib.request import urlopen
from zipfile import ZipFile

import nbformat
import pytest
from bs4 import BeautifulSoup
from markdown_it import MarkdownIt
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.lessons import pages
from book.tools.serve import open_server
from tests.book.conftest import ROOT, Reader
from tests.book.minimal_book import png_picture
from tests.prerequisites import skip_or_fail
from tests.website.lesson_page import RUN_SECONDS, LessonPage

pytestmark = [pytest.mark.browser, pytest.mark.timeout(1800)]

GUIDE = ROOT / "book" / "make-it-your-course.md"
FOLDER = "notebooks/my-course"
ENGLISH_LESSON, CHINESE_LESSON = f"{FOLDER}/stock", f"{FOLDER}/库存 练习"
PICTURE = png_picture()
REPOSITORY = "https://github.example.org/you/redis-course"
WEBSITE = "https://example.org/redis"
RUN_BUTTON = "document.querySelector('.lab-cell-bar .lab-run')"
# What a build needs from the caches of an earlier one, which saves a minute here.
CACHES = ("alive/node_modules", "alive/python-*", "*-*.json", "editions/*/_build/*-*.json")


class Instructor:
    """Follows the guide in a clone of the project. `home` stands for the home folder."""

    def __init__(self, home):
        self.home, self.fork, self.output = home, home / "redislab", ""

    def clone(self):
        subprocess.run(["git", "clone", "--quiet", "--shared", ROOT, self.fork], check=True)
        # Bring uncommitted changes along, and the bytecode.
        skipped = shutil.ignore_patterns("node_modules")
        for name in ("book", "notebooks", "redislab"):
            shutil.copytree(ROOT / name, self.fork / name, ignore=skipped, dirs_exist_ok=True)
        for name in ("Makefile", "_config.yml"):
            shutil.copy(ROOT / name, self.fork)
        for path in (path for pattern in CACHES for path in (ROOT / "_build").glob(pattern)):
            target = self.fork / path.relative_to(ROOT)
            target.parent.mkdir(parents=True, exist_ok=True)
            (shutil.copytree if path.is_dir() else shutil.copy)(path, target)

    def run(self, command):
        # `make` takes the tests' environment for its own, instead of installing another.
        command = re.sub(r"^make ", f"make --old-file=venv PY={sys.executable} ", command)
        done = subprocess.run(
            ["sh", "-c", command.replace(" ~/", f" {self.home}/")],
            cwd=self.fork,
            env=os.environ | {"PYTHONPATH": str(self.fork), "MAKEFLAGS": ""},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{command}\n{done.stdout}\n{done.stderr}"
        self.output += done.stdout

    def follow(self, heading):
        """Do what a section's blocks say, with the names and tags that its prose gives."""
        text = GUIDE.read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]
        tags = []
        for token in MarkdownIt().parse(text):
            if token.type == "inline":
                tags = re.findall(r"the tag `(.+?)`", token.content)
                if found := re.search(r"reate the notebook `(.+?)`", token.content):
                    self.notebook = self.fork / FOLDER / found[1]
                    nbformat.write(new_notebook(), self.notebook)
            elif token.info == "console":
                for line in token.content.splitlines():
                    self.run(line.removeprefix("$ "))
            elif token.info == "yaml":
                (self.fork / "_toc.yml").write_text(token.content, encoding="utf-8")
            elif token.type == "fence":
                new_cell = {"python": new_code_cell, "markdown": new_markdown_cell}[token.info]
                notebook = nbformat.read(self.notebook, as_version=4)
                notebook.cells.append(new_cell(token.content.strip(), metadata={"tags": tags}))
                nbformat.write(notebook, self.notebook)


@pytest.fixture
def instructor(tmp_path):
    if not (ROOT / ".git").exists():
        skip_or_fail("this is not a Git checkout")
    yield Instructor(tmp_path)
    shutil.rmtree(tmp_path)  # pytest would keep the clone and both copies of the website


def test_the_guide_leads_to_a_published_course(instructor, chromium):
    instructor.clone()
    *sections, last = re.findall(r"(?m)^## (.+)", GUIDE.read_text(encoding="utf-8"))
    for heading in sections:
        instructor.follow(heading)
    (instructor.fork / FOLDER / "shelf.png").write_bytes(PICTURE)
    (instructor.fork / FOLDER / "marks.csv").write_text("Ada,12\n", encoding="utf-8")
    shutil.rmtree(instructor.fork / "notebooks" / "03-sentinel")
    config = instructor.fork / "_config.yml"
    text = config.read_text(encoding="utf-8").replace("\nhtml:", f"\nhtml:\n  baseurl: {WEBSITE}")
    config.write_text(text, encoding="utf-8")
    instructor.follow(last)

    assert "Links to these pages are plain text" in instructor.output
    for page in ("notebooks/03-sentinel/manual-failover", "book/how-to-run"):
        assert f"\n    {page}\n" in instructor.output
    assert "These old addresses have no redirect" in instructor.output
    assert instructor.output.count("Notice:") == 2
    check_files(instructor)
    with open_server(instructor.home / "public_html", 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            address = f"http://127.0.0.1:{server.server_port}/redis"
            check_links(address, pages(instructor.fork))
            check_lessons(address)
            check_downloads(address)
            check_in_browser(Reader(chromium, address))
        finally:
            server.shutdown()


def check_files(instructor):
    site, listed = instructor.home / "public_html" / "redis", pages(instructor.fork)
    for edition in (site, site / "zh"):
        built = {
            path.relative_to(edition).with_suffix("").as_posix()
            for folder in ("book", "notebooks")
            for path in (edition / folder).rglob("*.html")
            if path.name != "index.html"
        }
        assert built == set(listed)
        assert [path.name for path in edition.glob("_downloads/*/*")] == ["stock.csv"]
        assert [path.name for path in edition.glob("_images/*")] == ["shelf.png"]
    with ZipFile(instructor.fork / "_build" / "alive" / "redislab.zip") as runtime:
        data = [name for name in runtime.namelist() if name.startswith("notebooks/")]
    assert data == [f"{FOLDER}/shelf.png", f"{FOLDER}/stock.csv"]


def fetch(url):
    with urlopen(quote(url, safe="%/:?=&")) as response:
        return response.read()


def open_page(url):
    return BeautifulSoup(fetch(url), "html.parser")


def check_links(address, listed):
    """Fetch everything on this server that a page refers to. A missing file raises HTTPError."""
    targets = set()
    for url in (f"{address}/{zh}{page}.html" for zh in ("", "zh/") for page in [*listed, "index"]):
        for tag in open_page(url).select("a[href], link[href], [src]"):
            targets.add(urldefrag(urljoin(url, tag.get("href") or tag["src"])).url)
    own = {each for each in targets if each.startswith(address.removesuffix("redis"))}
    assert len(own) > 50
    for target in own:
        assert target.startswith(f"{address}/")
        fetch(target)
    assert REPOSITORY in targets
    for lesson in (ENGLISH_LESSON, CHINESE_LESSON):
        for folder in ("", "translations/zh/"):
            assert any(
                each.endswith(f"urlpath=lab/tree/{folder}{lesson}.ipynb") for each in targets
            )


def check_lessons(address):
    for edition in (address, f"{address}/zh"):
        english, chinese = (
            open_page(f"{edition}/{lesson}.html") for lesson in (ENGLISH_LESSON, CHINESE_LESSON)
        )
        assert "GET returns a string" in english.select_one("article .admonition.warning").text
        assert "2 items in stock" in english.select_one(".cell_output").text
        assert "One pen is sold." in english.select_one(".lab-solution .lab-feedback").text
        assert "def check_sale" not in english.article.text
        assert "这一课使用上一课" in chinese.select_one("article .admonition.note").text
        assert chinese.select_one(".cell_output").text.split()[-1] == "2"
        assert chinese.select_one(".lab-translation") is None
        assert bool(english.select_one(".lab-translation")) == edition.endswith("zh")
        for url, page in ((ENGLISH_LESSON, english), (CHINESE_LESSON, chinese)):
            image, data = page.select_one("article img"), page.select_one("article a.download")
            assert fetch(urljoin(f"{edition}/{url}", image["src"])) == PICTURE
            assert fetch(urljoin(f"{edition}/{url}", data["href"])).startswith(b"item,count\n")
            assert "[EN]" not in page.text


def check_downloads(address):
    for edition in ("", "zh/"):
        content = fetch(f"{address}/{edition}_sources/{ENGLISH_LESSON}.ipynb").decode()
        first, _, _, files, *_ = nbformat.reads(content, as_version=4).cells
        assert len(first.attachments) == 1
        assert (
            f"({WEBSITE}/{edition}notebooks/04-cluster/slots-and-redirection.html)" in first.source
        )
        assert "'stock.csv': b'item,count" in files.source
        page = f"{edition}{ENGLISH_LESSON}.html"
        canonical = open_page(f"{address}/{page}").select_one("link[rel=canonical]")
        assert canonical["href"] == f"{WEBSITE}/{page}"


def check_in_browser(reader):
    reader.open(quote(f"zh/{CHINESE_LESSON}.html"))
    page = LessonPage(reader.browser)
    number, label = page.find("stock.csv"), reader.run(f"return {RUN_BUTTON}.textContent")
    published = page.cells()[number]
    page.press(number, label)
    page.wait(f"return {RUN_BUTTON}.textContent === arguments[0]", label, seconds=RUN_SECONDS)
    cell = page.cells()[number]
    assert (cell["text"], cell["error"], cell["status"]) == (published["text"], "", "")
    assert cell["html"] != published["html"]
    # The planner and the incidents make their links like this.
    reader.run(
        "document.querySelector('article').insertAdjacentHTML('beforeend', arguments[0])",
        '<p id="made"><a href="../04-cluster/maintenance.html#summary">dropped</a>'
        '<a href="../04-cluster/slots-and-redirection.html">kept</a></p>',
    )
    made = BeautifulSoup(reader.run("return made.innerHTML"), "html.parser")
    assert (made.text, [link.text for link in made("a")]) == ("droppedkept", ["kept"])
    assert reader.browser_errors() == []
