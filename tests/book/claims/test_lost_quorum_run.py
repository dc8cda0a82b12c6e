"""The shared run of "Lost quorum" and lesson 3.3 loses writes, for the reason that the page gives.

To change the run, edit `Link.parse(address).run`, and put the new `fragment()` into both places.
"""

import json
import re

import pytest

from book.tools.lessons import read_lesson
from book.tools.notebooks.downloads import downloaded_notebook
from book.tools.translation.sources import page_catalog
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.links import Link
from tests.book.conftest import ROOT
from tests.conventions.test_quotes import markdown
from tests.views.link_samples import opened

PAGE = "book/what-can-go-wrong"
LESSON = "notebooks/03-sentinel/how-sentinels-agree"
SOURCES = [f"{PAGE}.md", f"{LESSON}.ipynb"]
WRITES = 200


def fragment_in(source):
    [fragment] = re.findall(r"run\.md#([\w.-]+)\)", markdown(ROOT / source))
    return fragment


def after_the_outage(seconds):
    """Return the run's lab at the moment when the stale host boots, after another outage."""
    run = Scenario.from_json(json.dumps(Link.parse(fragment_in(SOURCES[0])).run))
    master_fails = max(each.at for each in run.actions if each.do == "kill")
    lab = run.until(master_fails).play()
    lab.run_for(seconds)
    lab.restart("redis-3")
    lab.restart("sentinel-3")
    return lab


def leaders(lab):
    return [event.node for event in lab.log_events() if event.kind == "+elected-leader"]


def test_page_and_lesson_link_to_the_same_run():
    assert fragment_in(SOURCES[0]) == fragment_in(SOURCES[1])


@pytest.mark.translated
@pytest.mark.parametrize("page", [PAGE, LESSON])
def test_chinese_edition_links_to_the_same_run(page):
    lines = page_catalog(ROOT, "zh", page).read_text(encoding="utf-8").splitlines()
    link = f"run.md#{fragment_in(SOURCES[0])})"
    assert any(line.startswith("msgstr") and link in line for line in lines)


def test_downloaded_lesson_links_to_the_run_on_the_website():
    notebook = downloaded_notebook(read_lesson(ROOT, LESSON), None, "https://example.org/")
    assert f"(https://example.org/book/run.html#{fragment_in(SOURCES[1])})" in notebook.decode()


@pytest.mark.end_to_end
@pytest.mark.parametrize("source", SOURCES)
def test_stale_replica_wins_and_erases_the_survivors_writes(source):
    with opened(fragment_in(source)) as view:
        lab = view.lab
        assert (leaders(lab), lab.master.name) == (["sentinel-3"], "redis-3")
        assert view.recording.frames[-1].state["writes"]["lost"] == WRITES
        assert len(lab.writers[0].acknowledged) == WRITES
        assert lab.client("redis-2").dbsize() == 0


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("seconds", "winner", "keys"), [(40, "redis-2", WRITES), (50, "redis-3", 0)]
)
def test_booted_sentinel_skips_the_survivor_after_ten_times_down_after(seconds, winner, keys):
    with after_the_outage(seconds) as lab:
        assert lab.client("redis-2").dbsize() == WRITES
        assert lab.client("redis-3").info("replication")["master_link_down_since_seconds"] == -1
        lab.run_for(15)
        assert (leaders(lab), lab.master.name) == (["sentinel-3"], winner)
        assert lab.client("redis-2").dbsize() == keys


@pytest.mark.end_to_end
def test_surviving_sentinel_promotes_the_survivor_after_the_same_two_minutes():
    with after_the_outage(120) as lab:
        lab.run_for(3)  # it sees redis-3 again, and sentinel-3 doesn't miss the master yet
        lab.failover("sentinel-2")
        lab.run_for(15)
        assert (leaders(lab), lab.master.name) == (["sentinel-2"], "redis-2")
        assert lab.client("redis-3").dbsize() == WRITES
