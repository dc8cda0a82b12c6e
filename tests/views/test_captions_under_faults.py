"""Captions stay true when a reader leaves a lab's story, and say so when the lab is stuck."""

import re
from contextlib import ExitStack
from itertools import product
from random import Random

import pytest

from redislab import ClusterLab, ReplicationLab, SentinelLab, StackLab
from redislab.views import ManualFailoverView, ManualFailoverWatch
from redislab.views.core.fallback import fallback_html
from redislab.views.lessons.failover_demo import RESTART_BUTTON_LABEL, FailoverView
from redislab.views.resume import resume_recording
from tests.tiers import sweep
from tests.views.caption_claims import false_claims
from tests.views.client_claims import false_clients
from tests.views.core.test_javascript_parity import run

pytestmark = pytest.mark.node

STUCK = re.compile(
    "is stuck|stays down|stay unserved|doesn't run for election|No (Sentinel|server) answers"
)


class Reader:
    """Acts on a view, and checks the caption after every step."""

    def __init__(self, view, captions):
        self.view, self.watch, self.lab, self.captions = view, view.watch, view.watch.lab, captions
        self.done, self.verdict = [], ""

    def caption(self):
        self.watch.sample()
        caption, self.verdict = self.captions.read(self.view)
        problems = false_clients(self.view, self.captions.shown)  # first: it takes no lab time
        problems += false_claims(self.view, caption, self.verdict)
        assert not problems, f"{problems} in: {caption}\nafter {self.done}"
        return caption

    def do(self, *steps):
        """Perform steps such as "kill redis-1", or wait for a number of seconds."""
        for step in steps:
            self.done.append(step)
            if isinstance(step, str):
                action, *hosts = step.split()
                getattr(self.watch, action)(*hosts)
            else:
                for _ in range(4):
                    self.watch.step(step / 4)
                    self.caption()
        return self.caption()


@pytest.fixture
def open_lab(captions):
    """Return a function that opens a lab with a writing client, and returns its `Reader`."""
    with ExitStack() as stack:

        def make(kind, seed=7, **options):
            if kind == "cluster":
                lab = ClusterLab(seed=seed, node_timeout_ms=1000, **options)
            elif kind == "stack":
                lab = StackLab(seed=seed, shards=1, down_after_ms=1000, **options)
            else:
                lab = SentinelLab(seed=seed, down_after_ms=2000, **options)
            stack.enter_context(lab)
            if options.get("ready", True):
                lab.writer(rate=5)
            view = FailoverView.of(lab) if kind == "welcome" else lab.view()
            stack.callback(view.close)
            return Reader(view, captions)

        yield make


@pytest.mark.end_to_end
@pytest.mark.parametrize("downtime", [0, 1])
def test_quick_restart_is_named_as_the_cause(open_lab, downtime):
    reader = open_lab("welcome")
    caption = reader.do(2, "kill redis-1", downtime, "restart redis-1", 8)
    lost = len(reader.lab.writers[0].missing())
    assert lost >= 10
    assert f"{lost} acknowledged writes were lost. They vanished" in caption
    assert "vanished when the master, redis-1, restarted" in caption


@pytest.mark.end_to_end
@pytest.mark.parametrize("kind", ["welcome", "sentinel"])
def test_cut_replicas_do_not_count_and_their_failover_gets_a_verdict(open_lab, kind):
    reader = open_lab(kind)
    caption = reader.do(1, "cut redis-1 redis-2", "cut redis-1 redis-3", 2)
    assert "no replica copies" in caption or "with 0 replicas" in caption
    caption = reader.do("kill redis-1", 10)
    assert f"hadn't reached {reader.lab.master.name}" in caption
    assert reader.verdict == "bad"


@pytest.mark.end_to_end
def test_deleted_keys_are_not_blamed_on_a_failover(open_lab):
    reader = open_lab("welcome")
    reader.do(2)
    reader.lab.cli("FLUSHALL")
    assert "FLUSHALL was typed on redis-1" in reader.do(0.5)
    assert "No further write was lost" in reader.do("kill redis-1", 8)
    spans = reader.view.recording.meta["writes"]
    assert {each["detail"] for each in spans if each["outcome"] == "lost"} == {"deleted"}


STUCK_LABS = [
    ("welcome", {}, "kill sentinel-1,kill sentinel-2,kill redis-1", "It takes 2 Sentinels"),
    ("cluster", {}, "kill redis-1,kill redis-2", "Only 1 of the 3 masters"),
    ("sentinel", {"quorum": 1}, "kill sentinel-1,pause sentinel-2,kill redis-1", "votes"),
    ("sentinel", {}, "kill redis-2,kill redis-3,kill redis-1", "No server answers"),
    ("sentinel", {"config": {"replica-priority": 0}}, "kill redis-1", "fit for promotion"),
    ("cluster", {}, "kill redis-4,kill redis-1", "has no working replica"),
    ("cluster", {}, "kill redis-1,restart redis-4", "hasn't synced since its start"),
    ("cluster", {}, "cut redis-4 redis-2,kill redis-1", "no replica of it can reach"),
    ("stack", {}, "kill sentinel-1,kill sentinel-2,kill redis-1", "the votes of 2"),
    ("stack", {"quorum": 3}, "kill sentinel-1,kill redis-1", "the votes of 3"),
]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("kind", "options", "steps", "reason"), sweep(STUCK_LABS, always=STUCK_LABS[:2])
)
def test_stuck_lab_says_why(open_lab, kind, options, steps, reason):
    reader = open_lab(kind, **options)
    caption = reader.do(1, *steps.split(","), 10)
    assert STUCK.search(caption)
    assert reason in caption
    assert not reader.lab.snapshot().settled
    assert not [each for each in reader.lab.events if each.kind in {"+switch-master", "elected"}]


@pytest.mark.end_to_end
def test_client_is_not_shown_as_writing_while_it_waits_and_fails(open_lab):
    reader = open_lab("cluster")
    reader.do(1, "pause redis-1", "kill redis-2", 4, 4)
    assert re.match("waits|writes fail", reader.captions.shown["clients"]["client"])
    reader.lab.writers[0].stop()
    reader.caption()
    assert reader.captions.shown["clients"] == {"client": "stopped"}


@pytest.mark.end_to_end
def test_three_kills_are_three_outages_and_no_fault_of_the_network(open_lab):
    reader = open_lab("welcome")
    for _ in range(3):
        reader.do(1, "kill_master", 3.5)
    reader.view.take({"type": "press", "control": RESTART_BUTTON_LABEL})
    assert "There is no working replica" in reader.do(0.1)
    assert re.match(r"Writes failed 3 times, for \S+ s, \S+ s and \S+ s\.", reader.do(1, 22))


@pytest.mark.end_to_end
def test_restart_button_frees_a_lab_without_a_quorum(open_lab):
    reader = open_lab("welcome")
    assert "is stuck" in reader.do(1, "kill sentinel-1", "kill sentinel-2", "kill redis-1", 4)
    reader.view.take({"type": "press", "control": RESTART_BUTTON_LABEL})
    assert "acknowledged writes were lost" in reader.do(8)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("kind", "seed"),
    sweep(product(["welcome", "sentinel", "cluster", "stack"], range(6)), always=[("sentinel", 0)]),
)
def test_after_random_faults_a_lab_recovers_or_says_that_it_is_stuck(open_lab, kind, seed):
    reader, random = open_lab(kind, seed), Random(f"{kind} {seed}")
    lab = reader.lab
    hosts = [name for name in lab.nodes if not name.startswith("proxy")]
    first_master = hosts[0]
    for _ in range(5):
        a, b = random.sample(hosts, 2)
        a = random.choice([a, first_master if b != first_master else a])
        faults = {"running": ["kill", "kill", "pause", "cut"], "paused": ["resume", "kill"]}
        action = random.choice(faults.get(lab.backend.state(a), ["restart"]))
        reader.do(
            f"cut {a} {b}" if action == "cut" else f"{action} {a}", random.choice([0.4, 2, 5])
        )
    caption = reader.do(20)
    now = lab.snapshot()
    if kind == "cluster":
        is_down = sum(last - first + 1 for first, last, _ in now.slot_ranges()) < 16384
    else:
        is_down = not (now.shards[0] if kind == "stack" else now).master.up
    assert not is_down or STUCK.search(caption), f"{caption}\nafter {reader.done}"
    assert is_down or "is stuck" not in caption


@pytest.mark.end_to_end
@pytest.mark.parametrize(("masters", "verdict"), [("111", ""), ("123", "good")])
def test_new_cluster_is_a_success_only_if_every_master_has_a_replica(open_lab, masters, verdict):
    reader = open_lab("cluster", ready=False)
    lab = reader.lab
    reader.caption()
    first, *others = lab.nodes.values()
    for node in others:
        lab.cli(f"CLUSTER MEET {first.host} {first.port}", node)
    for number, slots in enumerate(["0 5460", "5461 10922", "10923 16383"], 1):
        lab.cli(f"CLUSTER ADDSLOTSRANGE {slots}", f"redis-{number}")
    lab.wait_until(lambda now: now.fully_meshed and now.ok, timeout=30)
    for number, master in enumerate(masters, 4):
        lab.cli(f"CLUSTER REPLICATE {lab.id_of(f'redis-{master}')}", f"redis-{number}")
    caption = reader.do(3)
    assert reader.verdict == verdict
    assert ("redis-2 and redis-3 have no replica" in caption) == (not verdict)


def test_taking_over_at_the_first_frame_keeps_the_client():
    with ClusterLab(seed=1, replicas=0) as lab:
        view = lab.view()
        lab.writer(rate=5)
        view.watch.run_for(0.5)
        recording = view.recording
    resumed = resume_recording(recording, recording.frames[0].time)
    with resumed.watch.lab as lab:
        assert [each.is_running for each in lab.writers] == [True]


@pytest.mark.end_to_end
def test_manual_failover_says_whether_the_run_was_won(captions):
    with ReplicationLab(seed=1, config={"appendonly": "yes"}) as lab:
        reader = Reader(ManualFailoverView(ManualFailoverWatch(lab, rate=10)), captions)
        watch = reader.watch

        def play(seconds, *, picks_lagging=False, promotes=True):
            master = watch.incident.writer.address if watch.incident else lab.master.name
            lagging, current = (name for name in lab.nodes if name != master)
            watch.begin(behind=lagging, behind_seconds=0.5)
            watch.think(seconds)
            heir = lagging if picks_lagging else current
            reader.do(*([f"promote {heir}"] if promotes else []), f"point {heir}")
            watch.think(0.5)
            return reader.do("finish"), reader.verdict

        outcomes = [play(1), play(0.2), play(2), play(0.2, picks_lagging=True)]
        acknowledged = len(watch.incident.writer.acknowledged)  # the lost writes too
        assert f"Writes: {acknowledged} acknowledged" in fallback_html(reader.view.recording)
        outcomes.append(play(0.2, promotes=False))
    expected = ["That's a win", "You win", "run 1 took only", "without losses", "still couldn't"]
    assert all(part in caption for part, (caption, _) in zip(expected, outcomes, strict=True))
    assert [verdict for _, verdict in outcomes] == ["good", "good", "", "bad", "bad"]


@pytest.mark.parametrize("width", [360, 900])
@pytest.mark.parametrize("start", [1, 5, 9.5])
def test_timeline_labels_keep_their_order_and_stay_at_their_times(width, start):
    delays = {"+sdown": 0, "+odown": 0.05, "+try-failover": 0.05, "+elected-leader": 0.1}
    marks = [{"label": label, "time": start + delay} for label, delay in delays.items()]
    script = "say(kind.placeLabels(data.marks, (time) => time * data.width / 10, data.width, 4))"
    labels = run("", script, {"marks": marks, "width": width}, "timeline.js")
    assert [each["mark"]["label"] for each in labels] == list(delays)
    assert all(each["from"] - 24 <= each["x"] <= each["to"] + 24 for each in labels)


@pytest.mark.end_to_end
def test_false_and_unknown_claims_are_detected(open_lab):
    reader = open_lab("welcome")
    reader.do("cut redis-1 redis-2", 0.5)
    caption = "redis-1 is the master, and two replicas copy every write. redis-3 is asleep."
    assert false_claims(reader.view, caption, "") == [
        "false: two replicas copy",
        "no check for: redis-3 is asleep.",
    ]
