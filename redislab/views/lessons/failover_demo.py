"""The book's first lab: does a failover keep every write?

It has three Sentinels, three servers and one writing client, and two acts. In `record_failover`
the master is killed: some writes are refused, but none is lost. In `record_partition` the master
and the client are cut off together, and acknowledged writes are lost. Each act ends by looking for
every acknowledged write on the new master. Lesson 3.2 shows the same picture with Sentinel's own
terms and log events (`SentinelView`).
"""

import html
from collections.abc import Callable, Mapping, Sequence

from redislab.i18n import join_sentences, tr, tr_label, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.views.core.controls import Control
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.watch import LabWatch
from redislab.views.core.writers import write_totals
from redislab.views.lessons.failover_captions import INTRODUCTION, Moment, caption
from redislab.views.topologies.placements import sentinel_placement
from redislab.views.topologies.sentinel import (
    FRAMES_MAX,
    KILL_MASTER_HINT,
    KILL_MASTER_LABEL,
    SentinelWatch,
)
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT

DOWN_AFTER_SECONDS = 2
WRITE_RATE = 20  # writes a second
BEFORE_KILL_SECONDS, AFTER_KILL_SECONDS, STEP_SECONDS = 2.0, 10.0, 0.1
INTRODUCTION_STEP_SECONDS = 3.0  # enough to read one sentence
ELECTION_STEP_SECONDS = 0.025  # an election takes only a tenth of a second
QUIET_STEP_SECONDS = 0.25  # while the old master waits to be demoted
DEMOTION_HASTE = 4  # how much faster a live lab plays that wait
SPLIT_BRAIN_SECONDS = 3.0  # from the promotion until the network heals
PARTITION_SECONDS_MAX = 40.0

TITLE = tr_noop("Three servers, three Sentinels, and a client that writes")
KILL_BUTTON_LABEL = KILL_MASTER_LABEL
CUT_BUTTON_LABEL = tr_noop("cut the network instead")
RESTART_BUTTON_LABEL = tr_noop("start what was killed")
REPLICAS = 2


def record_failover(seed: int = 7) -> Recording:
    """Kill a master while a client writes, and record how its Sentinels respond.

    A page introduces the nodes one kind at a time (`meta["introduction"]`), and stops just before
    the kill. The reader's own kill then plays the rest (`meta["first_action"]`). The same seed
    gives the same recording.
    """

    def crash(watch: FailoverWatch) -> None:
        master = watch.master
        watch.kill(master)
        kill_frame = len(watch.recorder.recording.frames) - 1
        watch.run_to_verdict(AFTER_KILL_SECONDS, STEP_SECONDS)
        frames = watch.recorder.recording.frames
        watch.recorder.set_meta(
            introduction=_introduction(master, frames[0].time),
            first_action=_recorded_kill(master, frames, kill_frame),
        )

    return _record(seed, crash, len(INTRODUCTION) * INTRODUCTION_STEP_SECONDS)


def record_partition(seed: int = 7) -> Recording:
    """Cut the master and its client off, heal the network, and record which writes are lost."""

    def partition(watch: FailoverWatch) -> None:
        watch.cut_network()
        watch.run_to_verdict(PARTITION_SECONDS_MAX, QUIET_STEP_SECONDS)
        watch.recorder.set_meta(speed=2, open=0)  # half of this act is the wait for the demotion

    return _record(seed, partition, BEFORE_KILL_SECONDS)


def _introduction(master: str, start: float) -> Json:
    """Return the steps of the introduction, as `static/failover-introduction.js` reads them."""
    return [
        {
            "since": start + number * INTRODUCTION_STEP_SECONDS,
            "roles": list(step.roles),
            "name": tr(step.name),
            "words": tr(step.words, master=master),
        }
        for number, step in enumerate(INTRODUCTION)
    ]


def _recorded_kill(master: str, frames: Sequence[Frame], kill_frame: int) -> Json:
    """Return the commands that the recording answers, as `book/static/alive.js` reads them."""
    replaced = (at for at, frame in enumerate(frames) if frame.state["master"] != master)
    return {
        "label": tr_label(KILL_BUTTON_LABEL).capitalize(),
        "commands": [
            {"type": "press", "control": KILL_BUTTON_LABEL},
            {"type": "act", "target": master, "action": "kill"},
        ],
        "frame": kill_frame,
        "repeatable_from": next(replaced, len(frames)),
        "refusal": tr("{master} has already been killed.", master=master),
    }


def _record(seed: int, act: Callable[[FailoverWatch], None], calm_seconds: float) -> Recording:
    down_after_ms = DOWN_AFTER_SECONDS * 1000
    with SentinelLab(seed=seed, replicas=REPLICAS, down_after_ms=down_after_ms) as lab:
        lab.writer(rate=WRITE_RATE)
        view = FailoverView(FailoverWatch(lab))
        view.watch.run_for(calm_seconds)
        view.open_at(lab.now)
        act(view.watch)
        return view.recording


class FailoverWatch(SentinelWatch):
    """Records a Sentinel lab with captions for newcomers.

    Attributes:
        has_verdict: Whether the last frame says how many writes were lost.
    """

    menu_actions = LabWatch.menu_actions  # the captions don't cover a server's other faults

    def __init__(self, lab: SentinelLab) -> None:
        super().__init__(lab)
        self.has_verdict = False
        self._moment: Moment | None = None
        self._is_healing_planned = False

    def _new_recorder(self) -> Recorder:
        return self._make_recorder("failover", tr(TITLE), FRAMES_MAX, writes=[], speed=1)

    @property
    def master(self) -> str:
        """The name of the server that the Sentinels consider the master."""
        return self.lab.snapshot().master_name

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.snapshot()
            result = self._audit.update(sentinel_placement(self.lab, snapshot))
            self.recorder.add(Frame(self.lab.now, self._frame_state(snapshot) | result))

    def _frame_state(self, snapshot: SentinelSnapshot) -> dict[str, Json]:
        state = super()._frame_state(snapshot)
        spans = self._spans.get("write-1", ([], 0))[0]
        result = self._audit.result
        moment = self._moment = Moment(
            snapshot,
            spans,
            result.since if result.is_open else None,
            Internals(self.lab).arguments["down_after_ms"] / 1000,
            events=self.lab.events,
            obstacle=str(state["obstacle"]),
            refusal=str(state["refusal"]),
        )
        self.has_verdict = bool(result.text) and not result.is_open
        lost = moment.count("lost")
        words = caption(moment)
        if self.has_verdict:
            # If the client felt nothing, the reader still has to see what has changed.
            was_felt = any(x.outcome != "acknowledged" and x.until > result.since for x in spans)
            words = join_sentences(["" if was_felt and not moment.obstacle else words, result.text])
        return state | {
            "acknowledged": moment.count("acknowledged") + lost,
            "failed": moment.count("failed"),
            "lost": lost,
            "words": words,
            "verdict": self.has_verdict,
            "is_mid_story": self._is_healing_planned or result.is_open,
            "haste": self.haste,
        }

    @property
    def haste(self) -> int:
        """How much faster than usual to play, because nothing happens until a demotion."""
        if self._moment is None:
            return 1
        now, written = self._moment.snapshot, self._moment.writes_to
        is_waiting = not now.cuts and len({written, now.master_name} & {*now.masters}) == 2
        return DEMOTION_HASTE if is_waiting else 1

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the last known states, unless the frame is a stored one without `timers`."""
        if "timers" in state:
            super().restore_state(state)

    def replay_until(
        self, scenario: Scenario, until: float | None = None, seen: Recording | None = None
    ) -> None:
        """Replay a scenario, at least until its client has started, since every frame shows it."""
        started = next((each.at for each in scenario.actions if each.do == "write"), 0.0)
        super().replay_until(scenario, None if until is None else max(until, started + 0.001), seen)

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action. A partition that is under way still heals by itself."""
        if action.do in {"partition", "heal"}:
            self._is_healing_planned = action.do == "partition"
        # A link has no recording to take the marks from.
        is_marked = any(
            each.time > action.at - STEP_SECONDS
            for each in self.recorder.events
            if (each.node, each.kind) == (action.a, action.do)
        )
        if action.do in {"kill", "partition", "heal"} and not (is_marked or action.b):
            self.recorder.note(action.a, action.do)
        super().replay_action(action)

    def kill(self, node: str) -> None:
        """Kill a node with `kill -9`, and mark that in the recording."""
        self.recorder.note(node, "kill")
        super().kill(node)

    def cut_network(self) -> None:
        """Cut the master and the client off from the rest, until shortly after the failover."""
        master = self.lab.master.name
        sides = tr("{master}, {client} | the others", master=master, client=CLIENT)
        self.recorder.note("", "partition", sides)
        self.do(lambda: self.lab.partition([master, CLIENT]))
        self._is_healing_planned = True
        self.sample()

    def heal(self) -> None:
        """Undo every cut and delay, and mark that in the recording."""
        self._is_healing_planned = False
        self.recorder.note("", "heal")
        super().heal()

    def run_for(self, seconds: float) -> None:
        """Advance time, recording a frame after each step."""
        for _ in range(round(seconds / STEP_SECONDS)):
            self.step(STEP_SECONDS)
            self.sample()

    def run_to_verdict(self, seconds_max: float, step_seconds: float) -> None:
        """Advance time until the writes have been checked, or for at most `seconds_max`."""
        deadline = self.lab.now + seconds_max
        while not self.has_verdict and self.lab.now < deadline:
            self.step(step_seconds)
            self.sample()

    def step(self, seconds: float) -> None:
        """Advance time, with extra frames during an election, and continue the story."""
        if self._is_election_near(seconds):
            parts = max(1, round(seconds / ELECTION_STEP_SECONDS))
            for _ in range(parts - 1):
                super().step(seconds / parts)
                self.sample()
            seconds /= parts
        super().step(seconds)
        if self._is_healing_planned and self._seconds_since_promotion() >= SPLIT_BRAIN_SECONDS:
            self.heal()

    def _seconds_since_promotion(self) -> float:
        if self._moment is None or len(self._moment.snapshot.masters) < 2:
            return 0.0
        return self.lab.now - self.lab.master_history()[-1].since


class FailoverView(LabView[SentinelLab]):
    """The failover demo, with buttons that kill the master and cut the network."""

    watch: FailoverWatch
    watch_class = FailoverWatch
    featured = (KILL_BUTTON_LABEL, RESTART_BUTTON_LABEL)  # the verdict offers the second act
    _may_repair = False

    def rows(self) -> list[list[Control]]:
        """Return the controls that break and repair the lab, and run time."""
        cut_hint = tr("Start over, and cut the master and the client off from the rest")
        return [
            [
                self.button(KILL_BUTTON_LABEL, self._kill_master, tr(KILL_MASTER_HINT)),
                self.button(CUT_BUTTON_LABEL, self._cut_network, cut_hint),
                self.button(
                    RESTART_BUTTON_LABEL,
                    self._restart_down_servers,
                    tr("Start every killed server and Sentinel again"),
                    caption=tr("Restart dead servers"),
                ),
                *self.time_controls(),
            ]
        ]

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step, which is longer during the wait for a demotion."""
        super().pass_time(seconds * self.watch.haste if seconds <= STEP_SECONDS else seconds)

    def _kill_master(self) -> None:
        self.watch.kill_master()

    def _cut_network(self) -> None:
        """Play the second act, in a lab without the faults of the first."""
        if self._steps_time:
            self._cut_before_first_fault()
            self.play()
        else:
            self.watch.cut_network()

    def _cut_before_first_fault(self) -> None:
        scenario = self.watch.lab.scenario()
        faults = [each.at for each in scenario.actions if each.do not in {"write", "look", "ask"}]
        if not faults:
            self.watch.cut_network()
            return
        previous, forks = self.lab, self._require_forks()
        until = faults[0] - STEP_SECONDS
        forks.replay(scenario, until, self.recording, FailoverWatch.cut_network)
        if previous is not forks.original_lab:
            previous.close()

    def _restart_down_servers(self) -> None:
        lab = self.watch.lab
        down = [name for name in lab.nodes if lab.backend.state(name) not in {"running", "paused"}]
        if not down:
            raise translated_refusal(ValueError, tr_noop("No server or Sentinel is dead."))
        for name in down:
            self.watch.restart(name)


@fallback_for("failover")
def _failover_fallback(recording: Recording) -> str:
    """Return a table of the captions in order, followed by the write counts."""
    first_shown: dict[str, float] = {}
    for frame in recording.frames:
        first_shown.setdefault(str(frame.state["words"]), frame.time - recording.frames[0].time)
    last = recording.frames[-1].state
    rows = [[f"{seconds:.1f} s", words] for words, seconds in first_shown.items()]
    summary = write_totals(last, last)
    return table_html((tr("time"), tr("what happens")), rows) + f"<p>{html.escape(summary)}</p>"
