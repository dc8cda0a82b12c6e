"""Calls become results, and "Your client in a failover" says what the stored results say."""

import re
import runpy

import pytest

from benchmarks.clients import programs, trial
from benchmarks.clients.outcome import Call, brief, summarize
from book.tools.generated import client_results
from tests.conventions.source_files import ROOT
from tests.conventions.test_quotes import BLOCKS

PAGE = (ROOT / "book" / "your-client.md").read_text(encoding="utf-8")


def runs(settings, case=None):
    """Return each client's stored runs of one case, or of all."""
    stored = client_results.report()["clients"]
    cases = [case] if case else trial.CASES
    return {
        client: [run for each in cases for run in stored[f"{client}/{settings}"][each]]
        for client in programs.CLIENTS
    }


def clients_where(condition, settings, case=None):
    return {client for client, each in runs(settings, case).items() if any(map(condition, each))}


def is_stuck(run):
    return run["recovery"] is None


def test_recovery_is_the_first_write_that_the_new_master_has():
    calls = [
        Call("lost", 9.9, 10.1, "1"),
        Call("refused", 10.2, 10.2, "Refused: 127.0.0.1:6379"),
        Call("refused again", 10.3, 10.3, "Refused: 127.0.0.1:6380"),
        Call("slow", 10.4, 12.0, "2"),
        Call("quick", 12.1, 12.1, "1"),
    ]
    assert summarize(calls, [0, 0, 0, 2, 1], fault=8, ready=10) == {
        "fault": -2,
        "recovery": 2,
        "applied_twice": True,
        "errors": {"Refused: HOST": 2},
        "timeline": [[0.1, "ok"], [0.2, "error"], [0.4, "waiting"], [2, "ok"]],
    }


def test_a_call_that_never_returns_is_no_recovery_and_no_error():
    result = summarize([Call("k", 0, 92, None)], [0], fault=0, ready=2)
    assert (result["recovery"], result["errors"]) == (None, {})
    assert result["timeline"] == [[-2, "waiting"]]


def test_an_error_is_cut_after_its_first_sentence():
    assert brief("java.net.X: localhost/127.0.0.1:7 is down. Retry") == "java.net.X: HOST is down"
    assert brief("Boom: a replica.. channel: [id: 0x1f]") == "Boom: a replica"


@pytest.mark.parametrize(
    ("results", "expected"),
    [
        ([(1.04, False), (0.96, False)], "1.0 s"),
        ([(0.2, True), (3, True)], "0.2\N{EN DASH}3.0 s, applied twice"),
        ([(None, False), (None, False)], "not within 90 s"),
        ([(None, False), (5, True)], "5.0 s, not within 90 s (1/2), applied twice (1/2)"),
    ],
)
def test_a_verdict_hides_no_run(results, expected):
    given = [{"recovery": seconds, "applied_twice": twice} for seconds, twice in results]
    assert client_results.verdict(given) == expected


def test_the_results_are_complete_and_from_the_pinned_versions():
    stored = client_results.report()
    pinned = programs.versions()
    del pinned["redis-py"]  # the tests also run with other versions of it
    assert pinned.items() <= stored["versions"].items()
    for settings in trial.SETTINGS:
        assert {len(each) for each in runs(settings).values()} == {3 * len(trial.CASES)}


@pytest.mark.parametrize("client", programs.CLIENTS)
def test_the_page_has_every_run_of_every_client(client):
    assert f"{{tab-item}} {client}\n\n<!-- insert: client-{client} -->" in PAGE
    assert client_results.timelines(client).count("<div>") == 3 * 2 * len(trial.CASES)


def test_the_pages_findings_hold():
    everyone = set(programs.CLIENTS)
    assert clients_where(is_stuck, "default", "sentinel-hang") == {"ioredis", "Lettuce"}
    assert clients_where(is_stuck, "default", "cluster-hang") == {
        "ioredis",
        "node-redis",
        "Lettuce",
    }
    both = clients_where(is_stuck, "default", "sentinel-hang-both")
    assert both == {"ioredis", "node-redis", "Lettuce"}
    assert all(
        50 < run["recovery"] < 70 for run in runs("default", "sentinel-hang-both")["redis-py"]
    )
    assert clients_where(is_stuck, "default", "url-switchover") == everyone - {"go-redis"}
    twice = clients_where(lambda run: run["applied_twice"], "default", "url-lost-reply")
    assert twice == {"ioredis", "go-redis"}
    assert not clients_where(lambda run: is_stuck(run) or run["applied_twice"], "recommended")
    assert not clients_where(lambda run: run["recovery"] > 10, "recommended")


def test_the_sentinel_lessons_snippet_has_the_recommended_settings():
    [snippet] = [
        code for _, _, _, code in BLOCKS if "sentinel = Sentinel(" in code and "10.0.0.1" in code
    ]
    program = programs.SOURCES / "python" / "counter.py"
    recommended = runpy.run_path(str(program))["RECOMMENDED"]
    namespace = {}
    exec(re.sub(r"(?m)^master\b.*", "", snippet), namespace)
    assert recommended.items() <= namespace["sentinel"].connection_kwargs.items()
    assert recommended.items() <= namespace["sentinel"].sentinel_kwargs.items()
