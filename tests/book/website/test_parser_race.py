"""The build survives two threads that parse Python at once."""

import ast
import gc
import threading
from unittest.mock import Mock

import pytest

from book.tools.lessons import lessons
from book.tools.website import site as site_module
from book.tools.website.parser_race import ATTEMPTS, retry_on_parser_race
from tests.book.minimal_book import notebook, write_book


def parse_in_two_threads():
    """Let another thread parse during a garbage collection inside `ast.parse`."""

    def switch_threads(*_):
        other = threading.Thread(target=ast.parse, args=("1",))
        other.start()
        other.join()

    thresholds = gc.get_threshold()
    gc.set_threshold(500)
    gc.callbacks.append(switch_threads)
    try:
        ast.parse("x = [1]\n" * 1000)
    finally:
        gc.callbacks.remove(switch_threads)
        gc.set_threshold(*thresholds)


@pytest.fixture
def race_error():
    try:
        parse_in_two_threads()
    except SystemError as error:
        return error
    pytest.skip("this Python's parser is thread-safe")


@pytest.fixture
def builder(tmp_path):
    write_book(tmp_path, {"lesson": notebook("print(1)")})
    builder = site_module.Site(tmp_path, lessons(tmp_path), {"lesson": "sim"})
    yield builder
    builder.close()


@pytest.mark.end_to_end
@pytest.mark.notebook
def test_pages_are_published_after_the_race(builder, race_error, monkeypatch):
    monkeypatch.setattr(site_module, "status_page", Mock(side_effect=[race_error, "# Status\n"]))
    assert builder.update({}) == []
    assert (builder.html / "lesson.html").exists()


@pytest.mark.end_to_end
def test_labs_are_published_after_the_race(builder, race_error, monkeypatch, tmp_path):
    runtime = tmp_path / "book" / "alive"
    runtime.mkdir(parents=True)
    (runtime / "worker.js").touch()
    monkeypatch.setattr(site_module.alive, "build_runtime", Mock(side_effect=[race_error, runtime]))
    assert builder.add_labs() == ""
    assert (builder.html / site_module.alive.FOLDER / "worker.js").exists()


def test_retries_are_limited(race_error):
    step = Mock(side_effect=race_error)
    with pytest.raises(SystemError, match="depth mismatch"):
        retry_on_parser_race(step)()
    assert step.call_count == ATTEMPTS


def test_other_errors_are_not_retried():
    step = Mock(side_effect=SystemError("something else"))
    with pytest.raises(SystemError, match="something else"):
        retry_on_parser_race(step)()
    assert step.call_count == 1
