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


def test_a_tab_is_a_section():
    tabs = "".join(f'<input><label class="sd-tab-label">{x}</label><div>{x}!</div>' for x in "ab")
    body = f'<section id="pick"><h2>Pick</h2><div>{tabs}</div><p>End</p></section>'
    assert outline(body)[1:] == [("pick", "Pick", "End"), ("pick", "a", "a!"), ("pick", "b", "b!")]


@pytest.mark.parametrize(
    ("name", "summary", "is_answer"),
    [("book/review-a", "Explain.", True), ("a", "Why?", True), ("a", "More", False)],
)
def test_the_answer_to_a_folded_question_is_marked(name, summary, is_answer):
    body = f"<p>Lead</p><details><summary>{summary}</summary><p>So.</p></details>"
    marks = [each.get("isAnswer", False) for each in page_sections(page(body), name)]
    assert marks == [False, is_answer]


@pytest.mark.parametrize(
    ("mathml", "text"),
    [
        ("<msup><mi>e</mi><mrow><mo>-</mo><mi>t</mi></mrow></msup>", "e^(-t)"),
        ("<mfrac><mn>10</mn><msqrt><mi>v</mi></msqrt></mfrac>", "10/(√v)"),
        ("<msub><mi>t</mi><mn>0</mn></msub><mspace/><mo>&lt;</mo><mi>&beta;</mi>", "t_0 <β"),
    ],
)
def test_a_formula_stays_in_its_sentence(mathml, text):
    formula = f'<math xmlns="http://www.w3.org/1998/Math/MathML">\n  {mathml}\n</math>'
    assert outline(f"<p>It is {formula}.</p>") == [("", "Title", f"It is {text}.")]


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
