"""Bash blocks link to the functions' source, which is all on one page."""

import re

from bs4 import BeautifulSoup
from sphinx.highlighting import PygmentsBridge

from book.extensions.shell_blocks import with_links
from book.tools.generated.function_sources import FUNCTIONS_PAGE, anchor, functions_page
from book.tools.shell_functions import source_code
from book.tools.website.search_index import page_sections

NAMES = re.findall(r"(?m)^(\w+)\(\)", source_code())
LINKS = {name: f"#{name}" for name in NAMES}
BLOCK = """\
# On the master, after check_sentinel
wait_until is_master "$(master)" && echo 'then check_sentinel' <(nodes master)
admin.sh slots <<EOF
sentinel monitor mymaster
EOF
CLI_LIMIT=5 cli "$is_master" PING
is_master[a]=1
"""


def linked(html: str) -> list[str]:
    return re.findall(r'<a class="lab-function" href="#(\w+)">\1</a>', html)


def test_a_block_links_its_calls_and_keeps_its_text() -> None:
    code = PygmentsBridge().highlight_block(BLOCK, "bash")
    html = with_links(f'<div class="highlight-bash notranslate">{code}</div>', LINKS, in_prose=True)
    assert linked(html) == ["wait_until", "is_master", "master", "nodes", "cli"]
    soup = BeautifulSoup(html, "html.parser")
    assert [pre.get_text() for pre in soup.select("pre")] == [BLOCK]


def test_inline_code_is_linked_only_where_it_names_a_function() -> None:
    html = """<code>triage</code> <code>master</code> <code>sentinel monitor</code>
        <code>sentinel &quot;$S&quot; PING</code> <a href="a.html"><code>back_up</code></a>"""
    assert linked(with_links(html, LINKS, in_prose=True)) == ["triage", "sentinel"]
    assert with_links(html, LINKS, in_prose=False) == html


def test_the_page_has_all_source_code_and_an_anchor_for_each_function() -> None:
    page = functions_page()
    assert re.findall(r"(?m)^\((.+)\)=\n### ", page) == [anchor(name) for name in NAMES]
    library = re.split(r"(?m)^# ---- .+ ----$", source_code())[1:]
    blocks = re.findall(r"(?ms)^```bash\n(.*?)^```", page)
    assert "".join(blocks).split() == "".join(library).split()


def test_the_search_has_only_the_introduction_of_the_page() -> None:
    html = "<article><section><h1>A</h1><section><h2>B</h2>c</section></section></article>"
    assert len(page_sections(html, "book/routine-tasks")) == 2
    assert len(page_sections(html, FUNCTIONS_PAGE)) == 1
