"""The Sentinel and manual failover views name what a typed command or a second fault has caused."""

import pytest

from redislab import ReplicationLab, SentinelLab
from redislab.labs.prompt.sessions import CliSessions
from redislab.views import ManualFailoverView, ManualFailoverWatch, PartitionView
from tests.tiers import sweep
from tests.views.test_captions_under_faults import Reader, open_lab  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.node


def play(reader, steps):
    """Perform steps such as "kill redis-1", "redis-1> PING" or "2" (seconds)."""
    for step in steps.split(","):
        node, _, line = step.partition("> ")
        if line:
            CliSessions.of(reader.lab).send(node, line)
            CliSessions.of(reader.lab).wait(node, 1)
        elif step.isdigit():
            for _ in range(2 * int(step)):
                reader.watch.step(0.5)
                reader.watch.sample()
        else:
            reader.do(step)
    return reader.caption()


REMOVE = "pause sentinel-1,pause sentinel-2,sentinel-3> SENTINEL REMOVE mymaster,1"
NO_PRIORITY = "redis-2> CONFIG SET replica-priority 0,redis-3> CONFIG SET replica-priority 0"
OOM = "redis-1> CONFIG SET maxmemory 1,1"
CASES = [
    ("sentinel", REMOVE, "sentinel-3 answers, but no longer monitors"),
    ("welcome", OOM, "refused with “OOM command not allowed"),
    ("welcome", "1,redis-1> FLUSHALL,4", "vanished when FLUSHALL was typed on redis-1."),
    ("welcome", REMOVE, "sentinel-3 answers, but no longer monitors"),
    ("sentinel", OOM, "refused with “OOM command not allowed"),
    ("welcome", "redis-1> CONFIG SET min-replicas-to-write 3,1", "“NOREPLICAS"),
    ("welcome", "redis-1> CLIENT PAUSE 60000 WRITE,3", "Its last write timed out."),
    ("welcome", "1,redis-1> DEL write-1:1,4", "lost. It vanished when DEL was typed on redis-1."),
    ("welcome", "1,redis-1> SET write-1:1 x,4", "lost. It vanished when SET was typed on redis-1."),
    (
        "welcome",
        "cut redis-1 redis-2,cut redis-1 redis-3,2,redis-2> FLUSHALL,kill redis-1,9",
        "hadn't reached",
    ),
    (
        "welcome",
        f"{NO_PRIORITY},kill redis-1,6",
        "redis-2 and redis-3: replica-priority is 0. Waiting won't help.",
    ),
    (
        "welcome",
        "kill redis-3,kill redis-2,kill redis-1,6,restart redis-2,2",
        "would accept redis-2 now, but attempts are 360 seconds",
    ),
    (
        "welcome",
        "kill sentinel-1,kill sentinel-2,kill redis-1,25,restart sentinel-1,restart sentinel-2,8",
        "replication had stopped over 20 seconds before",
    ),
]


@pytest.mark.parametrize(("kind", "steps", "expected"), sweep(CASES, always=CASES[:3]))
def test_caption_names_the_cause(open_lab, kind, steps, expected):
    assert expected in play(open_lab(kind), steps)


def test_sentinel_without_the_master_is_not_shown_as_silent(open_lab):
    reader = open_lab("sentinel")
    assert "Only 2 of the 3" in play(reader, "sentinel-3> SENTINEL REMOVE mymaster")
    assert reader.view.recording.frames[-1].state["sentinels"][2]["state"] == "unmonitored"


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("FLUSHALL", "FLUSHALL was typed on {}."),
        ("CONFIG SET min-replicas-to-write 2", "NOREPLICAS"),
    ],
)
def test_command_on_the_new_master_is_named(open_lab, line, expected):
    reader = open_lab("welcome")
    play(reader, "1,kill redis-1,9")
    master = reader.lab.master.name
    assert expected.format(master) in play(reader, f"{master}> {line},4")


@pytest.mark.end_to_end
@pytest.mark.parametrize(("priority", "is_replaced"), [(0, False), (1, True)])
def test_waiting_helps_only_if_the_caption_says_so(open_lab, priority, is_replaced):
    reader = open_lab("welcome", failover_timeout_ms=5000, config={"replica-priority": 0})
    caption = play(reader, f"kill redis-1,5,redis-2> CONFIG SET replica-priority {priority}")
    assert ("Waiting won't help" in caption) != is_replaced
    reader.lab.run_for(25)
    assert (reader.lab.master.name == "redis-2") == is_replaced


@pytest.mark.end_to_end
@pytest.mark.parametrize("count", sweep([2, 3], always=[3]))
def test_manual_failover_that_ends_with_several_masters_is_lost(captions, count):
    with ReplicationLab(seed=1, config={"appendonly": "yes"}) as lab:
        watch = ManualFailoverWatch(lab, rate=10, boot_seconds=0)
        reader = Reader(ManualFailoverView(watch), captions)
        old, *others = lab.nodes
        watch.begin(behind_seconds=0.5)
        last = f"promote {others[1]}" if count == 3 else f"follow {others[1]} {others[0]}"
        reader.do(f"promote {others[0]}", last, f"restart {old}")
        watch.think(1)
        assert all(name in reader.caption() for name in others[: count - 1])
        caption = reader.do("finish")
        assert f"ended with {count} masters" in caption
        assert f"{old} with {lab.snapshot().node(old).keys} keys" in caption
        assert reader.verdict == "bad"


PARTITIONS = [
    (
        "sentinel-2> SENTINEL SET mymaster quorum 3,sentinel-3> SENTINEL SET mymaster quorum 3",
        "short of the quorum of 3",
    ),
    ("kill redis-1", "redis-1 doesn't answer on either side"),
    (NO_PRIORITY, "replica-priority is 0"),
    ("kill redis-1,kill redis-2,kill redis-3", "No server answers"),
    ("kill sentinel-1,kill sentinel-2,kill sentinel-3", "No Sentinel answers"),
]


@pytest.mark.end_to_end
@pytest.mark.parametrize(("steps", "expected"), sweep(PARTITIONS, always=PARTITIONS[:2]))
def test_partition_caption_follows_a_second_change(captions, steps, expected):
    with SentinelLab(seed=1, down_after_ms=1000) as lab:
        reader = Reader(PartitionView(lab), captions)
        lab.run_for(1)
        assert expected in play(reader, f"start_split,{steps},5")
