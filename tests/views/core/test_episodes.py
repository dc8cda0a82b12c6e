"""When an audit counts lost writes, and the verdict that it gives on each episode."""

import pytest

from redislab import ReplicationLab
from redislab.labs.core.lost_writes import LostWrite, MasterTerm
from redislab.labs.core.writer import Write
from redislab.views.core.audit import Placement, WriteAudit, has_numbered_keys
from redislab.views.core.deletions import Deletion, blame_deletion, last_deletion, typed_deletions
from redislab.views.core.prompt import send_command
from redislab.views.core.write_results import (
    Outage,
    WriteResult,
    losses,
    outage_of,
    requested_check,
    verdict,
)

MASTER, REPLICA = "redis-6379", "redis-6380"
NOTHING_NOTICED = "The client noticed nothing: no write failed or was lost."


def explain(_writer, writes):
    return [LostWrite(each.key, each.ended, MASTER, "unexplained") for each in writes]


class Audited:
    """A lab with a writing client, whose audit gets a frame whenever the test says so."""

    def __init__(self, lab):
        self.lab, self.audit = lab, WriteAudit(lab)
        self.writer = lab.writer(rate=5, socket_timeout=30)

    def after(self, seconds, *, has_master=True, **options):
        """Let time pass, and return the result of a frame."""
        self.lab.run_for(seconds)
        keys = {MASTER: self.lab.client(MASTER, at="bystander").dbsize()}
        placement = Placement(keys, lambda _: MASTER, explain, detection_seconds=3, **options)
        return WriteResult(**self.audit.update(placement if has_master else None)["result"])

    def delete(self, number):
        self.lab.client(MASTER).delete(f"{self.writer.name}:{number}")


@pytest.fixture
def run():
    with ReplicationLab(replicas=1) as lab:
        audited = Audited(lab)
        assert audited.after(1.1) == WriteResult(lost=0)
        yield audited


@pytest.mark.parametrize(
    ("faults", "seconds"),
    [
        ([("kill", REPLICA)], 2),
        ([("pause", REPLICA)], 2),
        ([("cut", MASTER, REPLICA)], 5),
        ([("pause", REPLICA), ("cut", MASTER, REPLICA)], 5),
    ],
)
def test_the_verdict_waits_for_detection_only_if_a_fault_is_not_evident(run, faults, seconds):
    for name, *hosts in faults:
        getattr(run.lab, name)(*hosts)
    early = run.after(seconds - 0.1)
    assert (early.lost, early.text, early.is_open) == (None, "", True)
    final = run.after(0.2)
    assert (final.lost, final.text, final.tone, final.is_open) == (
        0,
        NOTHING_NOTICED,
        "good",
        False,
    )
    assert run.after(1) == final


def test_only_an_episode_that_loses_a_write_of_its_own_is_bad(run):
    run.delete(1)
    first = run.after(0)
    assert (first.lost, first.tone) == (1, "bad")
    assert run.after(1) == first
    run.lab.run_for(0.1)
    run.lab.pause(REPLICA)
    assert run.after(0.1).tone == ""
    second = run.after(2)
    assert (second.text, second.tone) == ("No write failed. No further write was lost.", "")
    run.delete(2)
    third = run.after(0)
    assert (third.lost, third.lost_before, third.tone, third.since) == (2, 1, "bad", second.until)
    assert "Another acknowledged write was lost, which makes 2." in third.text


def test_the_count_is_unknown_until_the_masters_have_been_the_same_for_a_while(run):
    assert run.after(0, has_master=False).lost is None
    assert [run.after(seconds).lost for seconds in (3, 1.9, 0.2)] == [None, None, 0]
    assert [run.after(seconds, layout="new").lost for seconds in (1, 1.9, 0.2)] == [None, None, 0]


def test_there_is_no_verdict_while_writes_fail(run):
    run.lab.client(MASTER).config_set("maxmemory", 1)
    run.after(1)
    failing = run.after(2)
    assert failing.text.startswith("Some of the latest writes failed. Every acknowledged write")
    run.lab.client(MASTER).config_set("maxmemory", 0)
    assert run.after(0.5).is_open
    final = run.after(1)
    assert (final.text[:21], final.tone) == ("Writes failed for 2.8", "good")


def test_a_write_that_stalls_for_a_second_opens_an_episode(run):
    run.lab.client(MASTER).client_pause(3000, all=False)
    assert not run.after(0.9).is_open
    assert run.after(0.5).text.startswith("A write is still waiting for its reply.")
    assert run.after(2).text.startswith("No write failed, but one waited")


def test_neither_a_failed_write_nor_a_pending_one_is_lost(run):
    master = run.lab.client(MASTER)
    master.config_set("maxmemory", 1)
    run.after(0.5)
    master.config_set("maxmemory", 0)
    master.client_pause(9000, all=False)
    run.lab.pause(REPLICA)
    assert run.after(2.1).lost == 0


def test_the_count_is_unknown_while_the_master_does_not_answer(run):
    run.lab.kill(MASTER)
    run.lab.run_for(3)
    placement = Placement({MASTER: 0}, lambda _: MASTER, explain)
    assert run.audit.update(placement)["result"]["lost"] is None


def test_a_client_that_reuses_keys_turns_the_automatic_check_off(run):
    run.lab.writer(rate=5)
    run.lab.run_for(0.5)
    run.writer.writes[0].key = "reused"
    assert run.after(0) == WriteResult(is_automatic=False)


def test_a_stopped_client_is_in_no_trouble(run):
    run.lab.client(MASTER).config_set("maxmemory", 1)
    run.after(1)
    run.writer.stop()
    assert run.after(0.1).tone == "good"


@pytest.mark.parametrize(("missing", "tone"), [(0, ""), (1, "bad")])
def test_a_requested_check_stands_in_for_an_unknown_count_until_the_next_event(run, missing, tone):
    run.lab.pause(REPLICA)
    run.after(0.1)
    run.audit.record_request(run.writer.name, explain(None, run.writer.writes[:missing]))
    asked_at = run.lab.now
    result = run.after(0.1)
    assert (result.lost, result.tone, result.as_of) == (missing, tone, pytest.approx(asked_at))
    run.lab.resume(REPLICA)
    assert run.after(0.1).lost is None


def test_an_overwritten_value_is_found_after_the_next_change(run):
    run.lab.client(MASTER).set(f"{run.writer.name}:1", "other")
    run.lab.pause(REPLICA)
    assert run.after(2.1).lost == 1


def test_a_fork_keeps_the_time_at_which_its_recording_found_a_loss(run):
    run.delete(1)
    result, checked_at = run.after(0), run.audit.lost.checked_at
    run.audit = WriteAudit(run.lab)
    run.audit.restore({"result": vars(result), "client": {"checked": checked_at}})
    assert run.after(1) == result
    assert run.audit.lost.checked_at == checked_at


@pytest.mark.parametrize(("keys", "expected"), [([], True), (["w:0"], True), (["key:0"], False)])
def test_a_client_numbers_its_keys_if_the_first_has_its_name(keys, expected):
    assert has_numbered_keys("w", [Write(key, 0, 0) for key in keys]) is expected


@pytest.mark.parametrize(("sent", "ended"), [(1, 3), (3, 5)])
def test_a_success_that_only_touches_an_end_of_an_outage_leaves_it_total(sent, ended):
    failed = [Write("k", 0, 1, 2, error="x"), Write("k", 0, 4, 5, error="x")]
    assert outage_of([*failed, Write("k", 0, sent, ended)], since=0).periods == (4,)


def test_the_wording_at_the_limits():
    assert verdict(Outage(0, 0, 0, (), 1), 0, 0, "") == NOTHING_NOTICED
    assert verdict(Outage(1, 1, 0.01, (0.01,), 0), 0, 0, "").startswith("Writes failed for 0.1 s.")
    assert losses(1, 0, "Why.") == "1 acknowledged write was lost. Why."
    assert requested_check(0, "Why.") == "The last check found every acknowledged write."
    assert requested_check(2, "Why.").endswith("2 acknowledged writes were missing. Why.")


UNEXPLAINED = LostWrite("k", 5, "old", "unexplained")
IN_FAILOVER = LostWrite("k", 5, "old", "asynchronous replication", "new", 8)
IN_SPLIT_BRAIN = LostWrite("k", 5, "old", "split brain", "new", 8)
TERMS = [MasterTerm(0, "old"), MasterTerm(8, "new"), MasterTerm(12, "newest")]


@pytest.mark.parametrize(
    ("lost", "typed", "terms", "reason"),
    [
        (UNEXPLAINED, (5, "old", "DEL k"), TERMS, "deleted"),
        (UNEXPLAINED, (4, "old", "DEL k"), TERMS, "unexplained"),
        (UNEXPLAINED, (6, "old", "DEL other"), TERMS, "unexplained"),
        (UNEXPLAINED, (6, "new", "DEL k"), TERMS, "unexplained"),
        (UNEXPLAINED, (8, "new", "FLUSHALL"), TERMS, "deleted"),
        (UNEXPLAINED, (6, "other", "DEL k"), [], "deleted"),  # which a redirect may have taken on
        (UNEXPLAINED, (6, "other", "FLUSHALL"), [], "unexplained"),
        (UNEXPLAINED, (6, "old", "FLUSHALL"), [], "deleted"),
        (IN_SPLIT_BRAIN, (8, "old", "FLUSHALL"), [], "deleted"),
        (IN_SPLIT_BRAIN, (9, "new", "FLUSHALL"), TERMS, "split brain"),
        (IN_FAILOVER, (9, "new", "FLUSHALL"), [], "deleted"),
        (IN_FAILOVER, (6, "other", "FLUSHALL"), [], "asynchronous replication"),
        (IN_FAILOVER, (9, "other", "FLUSHALL"), [], "unexplained"),
        (IN_FAILOVER, (9, "other", "FLUSHALL"), TERMS, "asynchronous replication"),
        (IN_FAILOVER, (13, "newest", "FLUSHALL"), TERMS, "deleted"),
    ],
)
def test_a_deletion_is_blamed_only_if_it_reached_the_write(lost, typed, terms, reason):
    at, node, line = typed
    command, *arguments = line.split()
    deletion = Deletion(at, node, command, tuple(arguments))
    assert blame_deletion(lost, [deletion], terms).reason == reason


def test_typed_deletions_are_those_that_succeeded_and_could_destroy_a_clients_write(run):
    lab, key = run.lab, f"{run.writer.name}:1"
    assert last_deletion(lab) == 0
    for line in ("DEL a", "SET a 1", f"GET {key}", f"SET {key} x"):
        send_command(lab, MASTER, line)
    send_command(lab, REPLICA, "FLUSHALL")
    lab.cli("UNLINK b", MASTER)
    found = typed_deletions(lab)
    assert [(each.command, *each.arguments) for each in found] == [
        ("DEL", "a"),
        ("SET", key, "x"),
        ("UNLINK", "b"),
    ]
    assert last_deletion(lab) == found[-1].at > found[0].at
