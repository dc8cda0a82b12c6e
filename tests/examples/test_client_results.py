"""Calls become results, and "Your client in a failover" says what the stored results say."""

import re
import runpy

import nbformat
import pytest

from benchmarks.clients import programs, trial
from benchmarks.clients.__main__ import updated
from benchmarks.clients.outcome import Call, brief, has_leaked, is_healthy, problems, summarize
from benchmarks.clients.schedules import (
    BATCH_CASES,
    BATCHES,
    CASES,
    DEPLOYMENTS,
    Schedule,
    published_schedules,
    random_schedule,
)
from book.tools.generated import client_results
from redislab.deployment.control import COMMANDS
from tests.conventions.source_files import ROOT

PAGE = (ROOT / "book" / "your-client.md").read_text(encoding="utf-8")


def runs(settings, case=None):
    """Return each client's stored runs of one case, or of all."""
    stored = client_results.report()["clients"]
    cases = [case] if case else CASES
    return {
        client: [run for each in cases for run in stored[f"{client}/{settings}"][each]]
        for client in programs.CLIENTS
    }


def clients_where(condition, settings, case=None):
    return {client for client, each in runs(settings, case).items() if any(map(condition, each))}


def tab_of(client):
    return PAGE.partition(f"{{tab-item}} {client}\n")[2].partition("\n:::\n")[0]


def is_stuck(run):
    return run["recovery"] is None


def test_recovery_is_the_first_kept_write_after_the_last_bad_call():
    calls = [
        Call("lost", 9.9, 10.1, "1"),
        Call("lucky", 10.15, 10.15, "1"),
        Call("refused", 10.3, 10.3, "Refused: 127.0.0.1:6379"),
        Call("refused again", 10.4, 10.4, "Refused: 127.0.0.1:6380"),
        Call("slow", 10.6, 12.1, "2"),
        Call("quick", 12.2, 12.2, "1"),
    ]
    assert summarize(calls, [0, 1, 0, 0, 2, 1], [(9, 11), (11, 13)], ready=10) == {
        "recovery": 2.1,
        "subscriber": 3,
        "applied_twice": True,
        "lost": 1,
        "errors": {"Refused: HOST": 2},
        "timeline": [[0.25, "error"], [0.5, "waiting"], [2.25, "ok"]],
    }


def test_a_call_that_never_returns_is_no_recovery_although_others_succeed():
    calls = [Call("k", 0, 32, None), Call("other", 32, 32, "1")]
    result = summarize(calls, [0, 1], [], ready=2)
    assert (result["recovery"], result["errors"]) == (None, {})
    assert result["timeline"] == [[-2, "waiting"]]
    assert problems(result | {"leak": False}) == ["recovery", "subscriber"]
    assert not is_healthy(calls, since=2, now=32)
    assert is_healthy(calls[1:], since=2, now=32)


def test_a_repeated_write_counts_although_the_master_has_lost_it():
    assert summarize([Call("k", 0, 1, "2")], [0], [], ready=0)["applied_twice"]


def test_a_leak_is_more_than_a_pool_that_has_grown():
    before = {"threads": 30, "connections": 21}
    assert not has_leaked(before, {"threads": 34, "connections": 24})
    assert has_leaked(before, {"threads": 1051, "connections": 21})
    assert has_leaked(before, {"threads": 30, "connections": 42})


def test_every_random_schedule_has_two_or_three_faults_that_end():
    schedules = [random_schedule(seed) for seed in range(300)]
    for each in schedules:
        faults = [x for x in each.steps if isinstance(x, str) and x not in {"HEAL", "NO-FAILOVER"}]
        assert len(faults) in {2, 3}
        assert {x.split()[0] for x in faults} <= COMMANDS.keys()
        assert each.heals
        assert Schedule.parse(str(each)) == each
    assert {each.deployment for each in schedules[:3]} == set(DEPLOYMENTS)


def test_a_schedule_may_be_typed_loosely_and_a_wrong_one_is_explained():
    assert str(Schedule.parse(" Cluster : freeze;1.6 ; heal;")) == "cluster: FREEZE; 1.6; HEAL"
    for text in ("FREEZE; HEAL", "cluster:", "ring: FREEZE"):
        with pytest.raises(ValueError, match="expected a schedule such as"):
            Schedule.parse(text)


def test_an_update_replaces_only_its_runs_and_keeps_both_commands():
    stored = {"command": "all", "clients": {"a": {"x": [1], "y": [2]}, "b": {"x": [3]}}}
    new = {"command": "one", "clients": {"a": {"x": [4]}, "c": {"x": [5]}}}
    assert updated(stored, new) == {
        "command": "all; one",
        "clients": {"a": {"x": [4], "y": [2]}, "b": {"x": [3]}, "c": {"x": [5]}},
    }


def test_an_error_is_cut_after_its_first_sentence():
    assert brief("java.net.X: localhost/127.0.0.1:7 is down. Retry") == "java.net.X: HOST is down"
    assert brief("Boom: a replica.. channel: [id: 0x1f]") == "Boom: a replica"
    assert brief("Command # 1 (INCRBY {3}104:246 1) failed") == "Command # 1 (INCRBY KEY 1) failed"


@pytest.mark.parametrize(
    ("results", "expected"),
    [
        ([(1.04, False), (0.96, False)], "1.0 s"),
        ([(0.2, True), (3, True)], "0.2\N{EN DASH}3.0 s, applied twice"),
        ([(None, False), (None, False)], "not within 30 s"),
        ([(None, False), (5, True)], "5.0 s, not within 30 s (1/2), applied twice (1/2)"),
    ],
)
def test_a_verdict_hides_no_run(results, expected):
    quiet = {"subscriber": 0, "lost": 0}
    given = [quiet | {"recovery": seconds, "applied_twice": twice} for seconds, twice in results]
    assert client_results.verdict(given) == expected
    given[0] |= {"subscriber": None, "lost": 7}
    assert client_results.verdict(given) == f"{expected}, subscriber silent (1/2), up to 7 lost"


def test_the_results_are_complete_and_from_the_pinned_versions():
    stored = client_results.report()
    pinned = programs.versions()
    constraints = (ROOT / "constraints.txt").read_text(encoding="utf-8")
    [pinned["redis-py"]] = re.findall(r"(?m)^redis==(\S+)", constraints)  # tests run on others too
    assert pinned.items() <= stored["versions"].items()
    for settings, count in zip(trial.SETTINGS, (1, 3), strict=True):
        assert {len(each) for each in runs(settings).values()} == {count * len(CASES)}
    for client in programs.CLIENTS:
        assert stored["clients"][f"{client}/recommended"].keys() == {*CASES, *published_schedules()}


@pytest.mark.parametrize("client", programs.CLIENTS)
def test_the_page_has_every_run_of_every_client(client):
    tab = tab_of(client)
    assert tab.endswith(f"<!-- insert: client-{client} -->\n")
    assert "<!-- quote:" in tab
    assert client_results.timelines(client).count("<div>") == (3 + 1) * len(CASES)


def test_the_pages_findings_hold():
    everyone = set(programs.CLIENTS)
    assert clients_where(is_stuck, "default", "sentinel-hang") == {"ioredis", "Lettuce"}
    silent = clients_where(lambda run: run["subscriber"] is None, "default", "sentinel-hang")
    assert len(silent) > len(everyone) / 2
    for case in ("cluster-stall", "url-lost-reply"):
        assert clients_where(lambda run: run["applied_twice"], "default", case) - {"Lettuce"}
    assert "Lettuce" in clients_where(lambda run: run["errors"], "default", "url-lost-reply")
    assert clients_where(is_stuck, "default", "url-switchover") == everyone - {"go-redis"}
    lost = {client: run["lost"] for client, [run] in runs("default", "sentinel-forced").items()}
    deaf = [lost.pop(client) for client in ("redis-py", "ioredis", "Lettuce")]
    assert 0 < 3 * min(lost.values()) <= 3 * max(lost.values()) < min(deaf)


@pytest.mark.parametrize("client", programs.CLIENTS)
def test_every_client_keeps_the_pages_promise(client):
    schedules = client_results.schedule_runs(client)
    assert f"from {len(schedules)} schedules" in PAGE
    found = {name for run in schedules + runs("recommended")[client] for name in problems(run)}
    assert found == set()


@pytest.mark.parametrize("client", programs.CLIENTS)
def test_a_tab_warns_of_every_batch_that_its_settings_fail(client):
    warnings = {("pipelines", "applied_twice"): "A cluster pipeline is resent after a timeout"}
    for batches in BATCHES:
        for case in BATCH_CASES:
            [run] = runs(f"recommended/{batches}", case)[client]
            for problem in problems(run):
                assert warnings[batches, problem] in tab_of(client)


def test_the_table_of_batches_has_every_run():
    rows = client_results.batches().splitlines()[3:]
    assert len(rows) == len(BATCHES) * len(BATCH_CASES) * len(trial.SETTINGS)
    assert {row.count("|") for row in rows} == {len(programs.CLIENTS) + 2}
    twice = clients_where(
        lambda run: run["applied_twice"], "recommended/pipelines", "cluster-stall"
    )
    assert twice == {"redis-py"}
    assert rows[1].startswith("| Pipelines, brief stalls: recommended | **✗\N{NO-BREAK SPACE}twice")


def test_the_sentinel_lessons_snippet_has_the_recommended_settings():
    lesson = nbformat.read(ROOT / "notebooks/03-sentinel/clients-and-passwords.ipynb", as_version=4)
    [cell] = [cell.source for cell in lesson.cells if "sentinel = Sentinel(" in cell.source]
    imports, _lab, settings, _use = cell.split("\n\n")
    program = programs.SOURCES / "python" / "counter.py"
    recommended = runpy.run_path(str(program))["RECOMMENDED"]
    namespace = {"addresses": []}
    exec(f"{imports}\n{settings}", namespace)
    assert recommended.items() <= namespace["sentinel"].connection_kwargs.items()
    assert recommended.items() <= namespace["sentinel"].sentinel_kwargs.items()
