"""Browser tests of saved reading progress: answers, finished lessons, and starting over."""

import json
import shutil
import threading
from contextlib import contextmanager

import nbformat
import pytest
from selenium.webdriver.support.expected_conditions import alert_is_present
from selenium.webdriver.support.ui import WebDriverWait

from book.tools.notebooks.questions import RELEASED_QUESTIONS, add_rewordings
from book.tools.serve import address, open_server
from redislab.views import check, predict
from redislab.views.core.recording import Frame, Recording
from redislab.views.core.static_html import recording_html
from tests.book.conftest import PHONE_SIZE, ROOT, Reader
from tests.waiting import until

pytestmark = pytest.mark.browser

PAGE_TEMPLATE = """<!doctype html>
<html lang="en" data-content_root="{root}" data-theme="light"><head><meta charset="utf-8">
<title>{title}</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,"><link rel="stylesheet" href="{root}_static/book.css">
<script src="{root}_static/edition.js"></script>
<script src="{root}_static/redislab/i18n.js"></script>
<script src="{root}_static/book.js"></script><script src="{root}_static/moves.js"></script>
<script src="{root}_static/storage.js"></script>
<script src="{root}_static/saved-games.js"></script>
<script src="{root}_static/progress.js"></script>
<script src="{root}_static/progress-file.js"></script>
<script src="{root}_static/unsaved-notice.js"></script>
</head><body><nav class="bd-links">
<a class="internal" href="{root}book/welcome.html">Welcome</a>
<a class="internal" href="{root}notebooks/one.html">The First</a>
<a class="internal" href="{root}notebooks/two.html">The Second</a></nav>
<article class="bd-article"><h1>{title}</h1>{content}</article></body></html>
"""
TABLE_HTML = (
    '<table class="table"><thead><tr><th>it says</th><th>so it is</th></tr></thead><tbody><tr>'
    f"<td><code>{'a' * 60}</code></td><td>Something that matters</td></tr></tbody></table>"
)
START_LINK_HTML = (
    '<p class="lab-start"><a href="../notebooks/one.html">Start with lesson 1</a></p>' + TABLE_HTML
)


def frame_state(caption):
    nodes = [{"name": "redis-1", "up": True, "follows": ""}]
    counts = {"writes": True, "acknowledged": 1, "failed": 0}
    return {"master": "redis-1", "nodes": nodes, "sentinels": [], "words": caption, **counts}


FAILOVER_FRAMES = (Frame(0.0, frame_state("before")), Frame(1.5, frame_state("after")))
FAILOVER_RECORDING = Recording(
    "failover", "A master is replaced", FAILOVER_FRAMES, meta={"plays": True}
)
COLOR_QUESTION = predict("Which color?", ["red", "blue"])
SIZE_QUESTION = predict("How many bytes?", unit="bytes")


def cell_html(tag, content):
    return f'<div class="cell {tag}"><div class="cell_output">{content}</div></div>'


def lesson():
    """Return the content of a page with two questions, an outcome for each, and their checks."""
    parts = []
    for number, (question, answer) in enumerate([(COLOR_QUESTION, "red"), (SIZE_QUESTION, 14)]):
        verdict = check(question, answer, "Because of the rule.")
        parts += [
            cell_html("tag_asks", recording_html(question.recorder.recording, inline=False)),
            cell_html("tag_waits", f"<p id='outcome-{number}'>The outcome</p>"),
            recording_html(verdict.recording, inline=False),
        ]
    return "".join(parts) + '<p style="height: 3000px">More words.</p>'


def copy_scripts(folder, edition):
    static = shutil.copytree(ROOT / "book" / "static", folder / "_static")
    shutil.copytree(ROOT / "redislab" / "views" / "static", static / "redislab")
    script = f"window.redislabEdition = {json.dumps(edition)};"
    (static / "edition.js").write_text(script, encoding="utf-8")


def publish_lesson(reader, project, page, predictions):
    """Write a page as the build does, from predictions by the names of their variables."""
    cells = [
        nbformat.v4.new_code_cell(
            f"{name} = predict(question)",
            outputs=[nbformat.v4.new_output("display_data", {"text/html": prediction.html})],
        )
        for name, prediction in predictions.items()
    ]
    add_rewordings(project, "notebooks/one", nbformat.v4.new_notebook(cells=cells))
    content = "".join(cell.outputs[0].data["text/html"] for cell in cells)
    for prediction in predictions.values():
        verdict = check(prediction, next(iter(prediction.question.choices), 14))
        content += recording_html(verdict.recording, inline=False)
    file = project / "courses" / "redis" / f"{page}.html"
    file.parent.mkdir(exist_ok=True)
    file.write_text(PAGE_TEMPLATE.format(root="../", title=page, content=content), encoding="utf-8")
    reader.browser.execute_cdp_cmd("Network.clearBrowserCache", {})  # it may hold the old page


def locked_answers(reader):
    fields = "document.querySelectorAll('.rl-locked :is(input:checked, input[type=text])')"
    return reader.run(f"return [...{fields}].map((field) => field.value)")


@pytest.fixture
def reader(tmp_path, chromium):
    """Return a reader of a small book in a subfolder of a file server."""
    book = tmp_path / "courses" / "redis"
    copy_scripts(book, {"language": "en", "root": "./"})
    pages = {
        "book/welcome": recording_html(FAILOVER_RECORDING, inline=False) + START_LINK_HTML,
        "notebooks/one": lesson(),
        "notebooks/two": lesson(),
    }
    for name, content in pages.items():
        (book / name).parent.mkdir(exist_ok=True)
        page = PAGE_TEMPLATE.format(root="../", title=name, content=content)
        (book / f"{name}.html").write_text(page, encoding="utf-8")
    with open_server(tmp_path, 0) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield Reader(chromium, f"{address(server)}courses/redis")
        server.shutdown()
        thread.join()


def visit(reader, page):
    reader.browser.get(f"{reader.address}/{page}.html")
    reader.wait(
        "return [...document.querySelectorAll('.redislab-view')]"
        ".every((view) => view.querySelector('.rl-stage > *'))"
    )


@contextmanager
def another_tab(reader):
    first = reader.browser.current_window_handle
    reader.browser.switch_to.new_window("tab")
    try:
        yield
    finally:
        reader.browser.close()
        reader.browser.switch_to.window(first)


def press(reader, label):
    reader.browser.find_element("xpath", f"//button[.='{label}']").click()


def confirm(reader):
    WebDriverWait(reader.browser, 20).until(alert_is_present()).accept()


def answer_both_questions(reader):
    reader.run(
        "const [color, size] = document.querySelectorAll('.rl-kind-predict .rl-stage form');"
        "color.querySelectorAll('input')[1].checked = true; color.requestSubmit();"
        "size.querySelector('input').value = 14; size.requestSubmit()"
    )


def shown_verdicts(reader):
    return reader.run(
        "return [...document.querySelectorAll('.rl-verdict')].map((one) => one.textContent)"
    )


def count_hidden_outcomes(reader):
    return reader.run("return document.querySelectorAll('.lab-cover').length")


def navigation_labels(reader):
    return reader.run(
        "return [...document.querySelectorAll('.bd-links a')].map((one) => one.textContent)"
    )


def test_a_stored_answer_follows_its_question_when_the_lesson_rewords_it(reader, tmp_path):
    visit(reader, "notebooks/one")
    answer_both_questions(reader)
    released = {"color": {"question": "Which color?", "choices": ["red", "blue"]}}
    (tmp_path / "book").mkdir()
    (tmp_path / RELEASED_QUESTIONS).write_text(json.dumps({"notebooks/one": released}))
    reworded = predict("What color is </script>?", ["It's red", "It's blue"])
    publish_lesson(reader, tmp_path, "notebooks/one", {"color": reworded})

    visit(reader, "notebooks/one")
    reader.wait("return document.querySelector('.rl-verdict').textContent.includes(\"It's blue\")")
    assert reader.run("return document.querySelector('input:checked').value") == "It's blue"


def test_an_answer_is_found_under_an_earlier_wording_of_its_choices(reader, tmp_path):
    visit(reader, "notebooks/one")
    answer_both_questions(reader)
    earlier = {"question": "Which color?", "choices": ["red", "blue"]}
    latest = {"question": "Which color?", "choices": ["crimson", "navy"]}
    released = {"color": latest | {"earlier": [earlier]}}
    (tmp_path / "book").mkdir()
    (tmp_path / RELEASED_QUESTIONS).write_text(json.dumps({"notebooks/one": released}))
    publish_lesson(reader, tmp_path, "notebooks/one", {"color": predict(**latest)})
    visit(reader, "notebooks/one")
    assert locked_answers(reader) == ["navy"]


@pytest.mark.parametrize("first", ["en", "zh"])
def test_answers_carry_over_between_editions(reader, tmp_path, first):
    copy_scripts(tmp_path / "courses" / "redis" / "zh", {"language": "zh", "root": "../"})
    pages = {"en": "notebooks/one", "zh": "zh/notebooks/one"}
    english = {"color": COLOR_QUESTION, "size": SIZE_QUESTION}
    chinese = {"color": predict("哪种颜色", ["红色", "蓝色"]), "size": predict("多少字节")}
    publish_lesson(reader, tmp_path, pages["en"], english)
    publish_lesson(reader, tmp_path, pages["zh"], chinese)
    colors = {"en": "blue", "zh": "蓝色"}
    (second,) = set(pages) - {first}
    visit(reader, pages[second])
    with another_tab(reader):
        visit(reader, pages[first])
        answer_both_questions(reader)
    reader.wait("return document.querySelectorAll('.rl-locked').length === 2")
    assert locked_answers(reader) == [colors[second], "14"]
    for language, color in colors.items():
        visit(reader, pages[language])
        assert locked_answers(reader) == [color, "14"]
        assert "The First" in reader.run(
            "return document.querySelector('.lab-mark').parentElement.textContent"
        )


def test_a_number_may_be_typed_in_full_width_but_must_be_a_number(reader):
    submit = (
        "const form = document.querySelectorAll('.rl-kind-predict .rl-stage form')[1];"
        "form.querySelector('input').value = arguments[0]; form.requestSubmit();"
        "return form.querySelector('[role=status]').textContent"
    )
    numbers = {"\uff11\uff14\u3002\uff15": "14.5", "1,024": "1024", "0,125": "0.125"}
    for typed, number in numbers.items():
        visit(reader, "notebooks/one")
        for wrong in ("14 bytes", " ", "1.2.3", "0x10", "1e999"):
            assert reader.run(submit, wrong).startswith("Enter a number")
        reader.run(submit, typed)
        assert locked_answers(reader) == [number]
        reader.run("localStorage.clear()")


def test_answers_and_uncovered_outputs_survive_a_reload(reader):
    visit(reader, "notebooks/one")
    assert count_hidden_outcomes(reader) == 2
    answer_both_questions(reader)
    reader.wait("return document.querySelectorAll('.lab-cover').length === 0")
    verdict_texts = shown_verdicts(reader)
    assert [text.partition(".")[0] for text in verdict_texts] == [
        "You said blue: not quite",
        "You said 14 bytes: right",
    ]
    visit(reader, "notebooks/one")
    assert (shown_verdicts(reader), count_hidden_outcomes(reader)) == (verdict_texts, 0)
    assert reader.run("return document.querySelectorAll('.rl-locked').length") == 2
    # Answers are stored per page, even for identical questions.
    visit(reader, "notebooks/two")
    assert count_hidden_outcomes(reader) == 2


def test_revealed_answer_stays_visible_after_a_reload(reader):
    visit(reader, "notebooks/one")
    reader.run("document.querySelector('.rl-verdict button').click()")
    reader.run("document.querySelector('.lab-cover button').click()")
    assert count_hidden_outcomes(reader) == 0
    visit(reader, "notebooks/one")
    assert count_hidden_outcomes(reader) == 0
    assert ["The answer" in text for text in shown_verdicts(reader)] == [True, False]
    reader.run(
        "const form = document.querySelectorAll('.rl-kind-predict .rl-stage form')[1];"
        "form.querySelector('input').value = 1; form.requestSubmit()"
    )
    assert shown_verdicts(reader)[1].startswith("You said 1 byte: not quite")


def test_navigation_marks_read_lessons_and_first_page_links_to_the_next_one(reader):
    visit(reader, "notebooks/one")
    assert navigation_labels(reader) == ["Welcome", "The First", "The Second"]
    answer_both_questions(reader)
    reader.wait("return document.querySelector('.bd-links').textContent.includes('begun')")
    reader.run("document.querySelector('.lab-end').scrollIntoView({behavior: 'instant'})")
    reader.wait("return document.querySelector('.bd-links').textContent.includes('read')")
    visit(reader, "book/welcome")
    assert navigation_labels(reader) == ["Welcome", "The First✓, read", "The Second"]
    assert reader.run("return document.querySelector('.lab-start').textContent") == (
        "Continue with “The Second”"
    )


def test_a_lesson_or_the_book_can_be_started_over_and_loaded_from_a_file(reader, tmp_path):
    for page in ("notebooks/one", "notebooks/two"):
        visit(reader, page)
        answer_both_questions(reader)
    downloads = {"behavior": "allow", "downloadPath": str(tmp_path)}
    reader.browser.execute_cdp_cmd("Browser.setDownloadBehavior", downloads)
    press(reader, "Save progress")
    file = tmp_path / "redislab-progress.json"
    until(lambda: file.exists() and file.stat().st_size, "the saved file")
    press(reader, "Start this lesson over")
    confirm(reader)
    reader.wait("return document.querySelectorAll('.lab-cover').length === 2")
    assert navigation_labels(reader) == ["Welcome", "The First◐, begun", "The Second"]
    reader.run("localStorage.setItem('somebody', 'else')")
    press(reader, "Start the book over")
    confirm(reader)
    reader.wait("return !document.querySelector('.bd-links').textContent.includes('begun')")
    assert reader.run("return localStorage.getItem('somebody')") == "else"
    visit(reader, "notebooks/one")
    assert count_hidden_outcomes(reader) == 2
    reader.browser.find_element("css selector", "input[type=file]").send_keys(str(file))
    reader.wait("return document.querySelector('.lab-progress').textContent.includes('was added')")
    assert (locked_answers(reader), count_hidden_outcomes(reader)) == (["blue", "14"], 0)
    assert navigation_labels(reader) == ["Welcome", "The First◐, begun", "The Second◐, begun"]


@pytest.mark.parametrize("motion", ["no-preference", "reduce"])
def test_first_recording_autoplays_once_unless_reduced_motion_is_preferred(reader, motion):
    feature = {"name": "prefers-reduced-motion", "value": motion}
    reader.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [feature]})
    visit(reader, "book/welcome")
    if motion == "no-preference":
        reader.wait("return document.querySelector('.rl-play').ariaLabel.startsWith('Pause')")
    reader.wait("return document.querySelector('.rl-play').ariaLabel.startsWith('Play')")
    assert reader.run("return document.querySelector('.rl-caption').textContent") == "after"
    assert reader.run("return document.querySelector('.rl-slider').value") == "1.5"


def test_wide_table_is_stacked_on_a_phone(reader):
    reader.browser.execute_cdp_cmd(
        "Emulation.setDeviceMetricsOverride",
        {"width": PHONE_SIZE[0], "height": PHONE_SIZE[1], "deviceScaleFactor": 1, "mobile": True},
    )
    visit(reader, "book/welcome")
    assert reader.run("return document.querySelector('table').className") == "table lab-stacked"
    cell = reader.run("return document.querySelector('td + td').getBoundingClientRect().toJSON()")
    assert 0 <= cell["left"] < cell["right"] <= PHONE_SIZE[0]
    before = "return getComputedStyle(document.querySelector('td + td'), '::before').content"
    assert reader.run(before) == '"so it is: "'


def test_pages_work_when_local_storage_is_blocked(reader):
    block_storage = (
        "Object.defineProperty(window, 'localStorage',"
        " { get() { throw new DOMException('refused', 'SecurityError'); } })"
    )
    reader.browser.execute_cdp_cmd(
        "Page.addScriptToEvaluateOnNewDocument", {"source": block_storage}
    )
    visit(reader, "notebooks/one")
    answer_both_questions(reader)
    reader.wait("return document.querySelectorAll('.lab-cover').length === 0")
    assert "blocks site storage" in reader.run(
        "return document.querySelector('.lab-unsaved').textContent"
    )
    assert reader.browser_errors() == []
