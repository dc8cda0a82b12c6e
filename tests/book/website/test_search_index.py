"""Which parts of a page go into the search's index."""

import gzip
import json

import pytest

from book.tools.website import search_index as module
from book.tools.website.search_index import page_sections, search_index


def page(body):
    return (
        '<nav>Menu</nav><article><section id="top"><h1>Title<a class="headerlink">#</a></h1>'
        f"{body}</section></article><footer>Footer</footer>"
    )


def outline(body):
    return [
        (each["anchor"], each["title"], each["text"]) for each in page_sections(page(body), "a")
    ]


def test_a_section_has_its_own_text_bold_terms_and_code():
    body = """<p>Lead</p><section id="one"><h2>One <code>x</code></h2>
        <p>A <strong>split
        brain</strong>s &amp; more.</p><pre>GET a</pre><section id="two"><h3>Two</h3>
        <table><tr><td><p>a</p></td><td><p>b</p></td></tr></table></section><p>End</p></section>"""
    assert outline(body) == [
        ("", "Title", "Lead"),
        ("one", "One x", "A split brains & more.\nEnd"),
        ("two", "Two", "a · b"),
    ]
    one = page_sections(page(body), "a")[1]
    assert (one["pageTitle"], one["terms"], one["code"]) == ("Title", "split brain", "GET a")


def test_terms_api_names_and_folded_questions_are_sections():
    body = """<dl><dt id="term-a">a</dt><dd>First</dd><dt id="term-b">b</dt><dd>Second</dd></dl>
        <dl><dt class="sig" id="redislab.Lab.kill">kill(<dl><dd>node</dd></dl>)</dt>
        <dd>Kill.</dd></dl>
        <section id="ask"><h2>Ask</h2>
        <details><summary>Why?</summary><p>So.</p></details></section>"""
    assert outline(body)[1:] == [
        ("term-a", "a", "First"),
        ("term-b", "b", "Second"),
        ("redislab.Lab.kill", "Lab.kill", "Kill."),
        ("ask", "Why?", "So."),
    ]


@pytest.mark.parametrize(
    "answer",
    [
        '<details class="lab-solution"><summary>Solution</summary><p>secret</p></details>',
        '<div class="cell"><div class="cell_output"><div><br></div><pre>secret</pre></div></div>',
        '<div class="cell lab-hidden-code"><pre>secret</pre></div>',
        '<div class="cell tag_asks"></div><details><summary>Later</summary>secret</details>',
        '<div class="lab-review-predictions"><p>secret</p></div>',
        '<div class="incident-game">secret</div><script>secret</script>',
        '<div class="admonition"><p>secret</p></div>',
    ],
)
def test_answers_stay_out(answer):
    sections = page_sections(page(f"{answer}<p>After</p>"), "book/exercise-sheets")
    assert "secret" not in json.dumps(sections)
    assert sections[0]["text"] == "After"


def test_only_a_changed_page_is_read_again(tmp_path, monkeypatch):
    read = []

    def recording(html, name):
        read.append(name)
        return page_sections(html, name)

    monkeypatch.setattr(module, "page_sections", recording)
    names = ["a", "b", "not-built-yet"]
    for name in "ab":
        (tmp_path / f"{name}.html").write_text(page("<p>old</p>"), encoding="utf-8")
    assert search_index(tmp_path, names, "en") == search_index(tmp_path, names, "en")
    (tmp_path / "b.html").write_text(page("<p>new</p>"), encoding="utf-8")
    data = json.loads(gzip.decompress(search_index(tmp_path, names, "fr")))
    assert [each["text"] for each in data["sections"]] == ["old", "new"]
    assert read == ["a", "b", "b"]
