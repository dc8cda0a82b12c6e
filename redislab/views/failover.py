"""A master that is killed and replaced, in a few seconds and few words: the book's first picture.

`record_failover` runs a small lab in the simulated world and records it. The picture shows three
Sentinels, three servers and one client that writes. A reader who takes the lab over has a button
that kills the master, and presses on any server to kill or to start it. Lesson 3.2 shows the same
with everything that the programs tell (`SentinelView`).
"""

from __future__ import annotations

import html
from typing import Any

from redislab.labs.numbered import Write
from redislab.labs.refusals import refusal
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.sentinel import SentinelLab
from redislab.labs.writer import Writer
from redislab.views.controls import Control
from redislab.views.fallback import cell_text, fallback_for, table_html
from redislab.views.labview import LabView
from redislab.views.recording import Frame, Json, Recorder, Recording
from redislab.views.scenarios import ScenarioWatch

DOWN_AFTER_SECONDS = 2
WRITE_RATE = 20  # writes a second
BEFORE_SECONDS, AFTER_SECONDS, STEP_SECONDS = 2.0, 6.5, 0.1

TITLE = "Three servers, three Sentinels, and a client that writes"
KILL = "kill the master"
REPLICAS = 2
# By how many servers are down.
_COPIES = {0: "two replicas copy every write", 1: "one replica copies every write"}


def record_failover(seed: int = 7) -> Recording:
    """Kill a master under a writing client, and record what its Sentinels do.

    A page opens it at the moment before. The same seed gives the same recording.
    """
    patience = DOWN_AFTER_SECONDS * 1000
    with SentinelLab(seed=seed, replicas=REPLICAS, down_after_ms=patience) as lab:
        lab.writer(rate=WRITE_RATE)
        view = FailoverView(FailoverWatch(lab))
        watch = view.watch
        watch.run_for(BEFORE_SECONDS)
        view.open_at(lab.now)
        watch.kill(watch.master)
        watch.run_for(AFTER_SECONDS)
        return view.recording


class FailoverWatch(ScenarioWatch[SentinelLab]):
    """Watches a lab with Sentinels for somebody who has never seen one."""

    def __init__(self, lab: SentinelLab) -> None:
        super().__init__(lab)
        self.recorder = Recorder(
            "failover",
            TITLE,
            now=lambda: lab.now,
            sample=dict,
            meta={"world": lab.world},
            late_meta=self.run_to_take_along,
        )

    @property
    def master(self) -> str:
        """The name of the server that the Sentinels take for the master."""
        return self.lab.snapshot().named

    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            self.recorder.add(Frame(self.lab.now, _state(self.lab)))

    def go_to(
        self, scenario: Scenario, until: float | None = None, seen: Recording | None = None
    ) -> None:
        """Bring the lab to a moment, but not to one before its client, which every frame shows."""
        started = next((each.at for each in scenario.actions if each.do == "write"), 0.0)
        super().go_to(scenario, None if until is None else max(until, started + 0.001), seen)

    def kill(self, node: str) -> None:
        """`kill -9` a node. Of all that happens, this is what the recording marks."""
        self.recorder.note(node, "kill")
        super().kill(node)

    def run_for(self, seconds: float) -> None:
        """Let time pass, in steps as short as those that a reader sees go by."""
        for _ in range(round(seconds / STEP_SECONDS)):
            self.step(STEP_SECONDS)
            self.sample()


class FailoverView(LabView):
    """The picture, with a button for what it is about."""

    watch: FailoverWatch
    watched_by = FailoverWatch

    def __init__(self, watch: FailoverWatch) -> None:
        super().__init__(watch, watch.recorder)

    def rows(self) -> list[list[Control]]:
        """Kill the master, start what was killed, and time."""
        return [
            [
                self.button(KILL, self._kill, "kill -9: its process is gone at once"),
                self.button("start what was killed", self._start, "start it at the same address"),
                *self.time_controls(),
            ]
        ]

    def _kill(self) -> None:
        master = self.watch.master
        if self.watch.lab.place.state(master) != "running":
            raise refusal(ValueError(f"{master} is already down, and has no successor yet."))
        self.watch.kill(master)

    def _start(self) -> None:
        down = [node.name for node in self.watch.lab.snapshot().nodes if not node.up]
        if not down:
            raise refusal(ValueError("All servers are running."))
        for name in down:
            self.watch.restart(name)

    def _toggle(self, name: str) -> None:
        up = {each.name: each.up for each in self.watch.lab.snapshot().nodes}
        if name in up:
            (self.watch.kill if up[name] else self.watch.restart)(name)

    def receive(self, message: dict[str, Any]) -> None:
        """A server that is pressed is killed, or started again; else a step of time."""
        if message.get("type") != "pick":
            super().receive(message)
            return
        target = str(message.get("target"))
        self.act(target, lambda: self._toggle(target))


def _state(lab: SentinelLab) -> dict[str, Json]:
    now = lab.snapshot()
    writer = lab.writer_of("write-1")
    follows = {each.name: each.master for each in now.followers}
    ended = [write for write in writer.writes if write.ended is not None]
    down = {each.name for each in now.nodes if not each.up}
    return {
        "master": now.named,
        "nodes": [
            {"name": each.name, "up": each.up, "follows": follows.get(each.name, "")}
            for each in now.nodes
        ],
        "sentinels": [
            {
                "name": each.name,
                "does": "leads" if each.failover else "suspects" if each.s_down else "watches",
            }
            for each in now.sentinels
        ],
        "writes": bool(ended) and ended[-1].acknowledged,
        "acknowledged": sum(write.acknowledged for write in ended),
        "failed": sum(not write.acknowledged for write in ended),
        "words": _words(now.named, down, [each.s_down for each in now.sentinels], writer),
    }


def _words(master: str, down: set[str], suspicions: list[bool], writer: Writer) -> str:
    """One sentence or two about this moment."""
    if master not in down:
        ended = [write for write in writer.writes if write.ended is not None]
        if ended and not ended[-1].acknowledged:
            return f"{master} is the new master. The client is looking for it."
        gap = _last_gap(ended)
        if down and gap is not None:
            return f"{master} is the new master. The client writes again, after {gap:.1f} seconds."
        copies = _COPIES.get(len(down), "no replica copies the writes")
        return f"{master} is the master. A client writes to it, and {copies}."
    if len(down) > REPLICAS:
        return "All servers are killed. Nobody can take over until you start one."
    if not any(suspicions):
        return f"{master} is killed. Writes fail. The Sentinels wait: it may only be slow."
    return (
        f"{DOWN_AFTER_SECONDS} seconds of silence. The Sentinels agree that the master is down,"
        " and elect a leader to replace it."
    )


def _last_gap(ended: list[Write]) -> float | None:
    """Return the seconds between the last two acknowledged writes with failed ones between them."""
    gap = before = None
    failed = False
    for write in ended:
        if not write.acknowledged:
            failed = True
            continue
        assert write.ended is not None
        if failed and before is not None:
            gap = write.ended - before
        before, failed = write.ended, False
    return gap


@fallback_for("failover")
def _failover_fallback(recording: Recording) -> str:
    """What happened, in order; then the counts."""
    told: dict[str, float] = {}
    for frame in recording.frames:
        told.setdefault(str(frame.state["words"]), frame.time - recording.frames[0].time)
    last = recording.frames[-1].state
    rows = [[f"{seconds:.1f} s", words] for words, seconds in told.items()]
    return table_html(("time", "what happens"), rows) + (
        f"<p>Writes: {html.escape(cell_text(last['acknowledged']))} acknowledged,"
        f" {html.escape(cell_text(last['failed']))} failed.</p>"
    )
