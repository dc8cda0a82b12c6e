"""The event log is shown in the reader's language, and recorded in English."""

import ast
import copy
import pickle

import pytest

from redislab import ReplicationLab
from redislab.i18n import UNTRANSLATED_MARK, use_language
from redislab.i18n.records import shown, tr_record
from redislab.views.core.event_texts import event_cells, kind_labels
from redislab.views.core.fallback import fallback_html
from redislab.views.core.recording import Recorder, Recording
from tests.conventions.source_files import ROOT

# The functions that record an event, with the position of its kind among their arguments.
RECORDERS = {
    "Event": 2,
    "_record_exit": 2,
    "event": 1,
    "note": 1,
    "_record_action": 1,
    "mark": 0,
    "_note": 0,
    "_step": 0,
}


def test_every_kind_that_is_recorded_by_name_has_a_label():
    kinds = set()
    for package in ("worlds", "labs", "attached", "caching", "views"):
        for file in (ROOT / "redislab" / package).rglob("*.py"):
            for call in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
                if isinstance(call, ast.Call):
                    at = RECORDERS.get(getattr(call.func, "attr", getattr(call.func, "id", "")))
                    given = [] if at is None else call.args[at : at + 1]
                    kinds |= {each.value for each in given if isinstance(each, ast.Constant)}
    assert len(kinds) > 40
    assert kinds - kind_labels().keys() == {"keepalived"}


def run(language):
    with use_language(language), ReplicationLab(replicas=1) as lab:
        view = lab.view()
        lab.delay("redis-6379", "redis-6380", 0.1)
        view.watch.sample()
        return lab.journal.to_json(), view.recording


@pytest.mark.translated
def test_stored_recording_has_english_events_and_shows_their_translation():
    (journal, english), (same_journal, chinese) = run("en"), run("zh")
    stored = Recording.from_json(chinese.to_json())
    assert (same_journal, stored.events) == (journal, english.events)
    assert "<td>延迟</td><td>redis-6379 - redis-6380：单程 0.1 秒</td>" in fallback_html(stored)


@pytest.mark.translated
def test_fork_keeps_the_translations_and_typed_text_stays_as_it_is():
    first, fork = (Recorder("server", "", now=lambda: 0, sample=dict) for _ in range(2))
    with use_language("zh"):
        first.note("", "scan")
        fork.prefill(Recording.from_json(first.recording.to_json()), until=1)
        fork.note("", "command", "scan")
    lines = [event_cells(fork.meta, event) for event in fork.events]
    assert lines == [["", "扫描", ""], ["", "命令", "scan"]]


def test_untranslated_record_is_marked_only_when_shown_and_can_be_copied():
    with use_language("zh"):
        text = tr_record("{node} ran out of ink", node="a")
    for each in (text, copy.deepcopy(text), pickle.loads(pickle.dumps(text))):
        assert (each, shown(each)) == ("a ran out of ink", f"{UNTRANSLATED_MARK}a ran out of ink")
