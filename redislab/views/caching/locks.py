"""The opening lab of the lesson on locks: workers, the lock in Redis, and the protected row.

The lock is built in, because a recording carries no code. It always runs in a simulation. A task in
the lab polls the servers, so recording a frame changes nothing and a replay is exact.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

import redis

from redislab.caching.locks.faults import promote_replica, rejoin, restart_in_role
from redislab.caching.locks.report import overlapping
from redislab.caching.locks.resource import Resource, Row
from redislab.caching.locks.strategy import LockStrategy
from redislab.caching.locks.workers import WORKER_NAMES, Worker, Workers
from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.i18n.records import tr_record
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.replication.lab import ReplicationLab
from redislab.views.core.controls import Control
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.core.traffic import Traffic
from redislab.views.core.watch import SAMPLES_MAX
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import OBSERVER, Event

TTL_MS = 2000
FREEZE_SECONDS = 3.5
FRAME_SECONDS = 0.1
FRAMES_MAX = 300
HOLDS_SHOWN = 60
EVENTS_SHOWN = 300
_SUGGESTIONS = ("GET lock", "PTTL lock", "DEL lock")
_POLL_SECONDS = 0.05
_HOLDER_WAIT_SECONDS = 3.0
# For each action on a worker, the states in which it applies.
_WORKER_ACTIONS = {
    "kill": {"running", "paused"},
    "pause": {"running"},
    "resume": {"paused"},
    "restart": {"running", "paused", "killed"},
}


class LockWatch(ScriptedLabWatch):
    """Runs workers against a simulated master and replica, and records their frames.

    Args:
        seed: The seed for all random choices.
        workers: The number of workers, 2 or 3.

    Attributes:
        workers: The workers and their row.
        is_fenced: Whether the database refuses outdated fencing tokens.
        recorder: The recorder of the view's frames.
    """

    lab: ReplicationLab

    def __init__(self, seed: int = 0, *, workers: int = 3) -> None:
        if workers not in {2, 3}:
            raise ValueError(f"workers must be 2 or 3, not {workers!r}")
        super().__init__(ReplicationLab("sim", replicas=1, seed=seed, config={"save": '""'}))
        self.script = Script(lambda: self.lab.now, {"seed": seed, "workers": workers})
        self.is_fenced = False
        strategy = LockStrategy(_acquire, _release, on_read=self._fence, on_write=self._fence)
        self.workers = Workers(self.lab, strategy, list(self.lab.nodes)[:1], WORKER_NAMES[:workers])
        self.recorder = Recorder(
            "locks",
            tr("Workers, one lock, and the counter that it protects"),
            now=lambda: self.lab.now,
            sample=dict,
            meta={"ttl": TTL_MS / 1000},
            late_meta=lambda: {"scenario": self.script.to_json()},
            frames_max=FRAMES_MAX,
        )
        self._traffic = Traffic(self.lab)
        self._seen: dict[str, dict[str, Json]] = {name: {} for name in self.lab.nodes}
        self._pollers: list[asyncio.Task[None]] = []
        self._expiries: list[Json] = []  # [time, worker] for each lock that ran out of time
        self._failover: dict[str, Json] = {}  # what the latest one did to the lock
        self.lab.run(self._start_polling())
        self.lab.run_for(_POLL_SECONDS)
        self.workers.start()
        self.sample()

    @scripted
    def freeze_holder(self) -> None:
        """Freeze the worker that holds the lock, or the next one, for longer than the TTL.

        Raises:
            ValueError: No worker gets the lock.
        """
        deadline = self.lab.now + _HOLDER_WAIT_SECONDS
        while (worker := self._running_holder()) is None and self.lab.now < deadline:
            self.advance_time(FRAME_SECONDS)
        if worker is None:
            raise translated_refusal(
                ValueError, tr_noop("No running worker gets the lock, so there's none to freeze.")
            )
        self.do(worker.pause)
        self.lab.after(FREEZE_SECONDS, _resume_if_paused, worker)

    @scripted
    def fail_over(self) -> None:
        """Kill the master, promote the replica, and bring the old master back as its replica.

        Raises:
            ValueError: The replica is not running.
        """
        (old,) = self.workers.servers
        new = next(name for name in self.lab.nodes if name != old)
        if self.lab.backend.state(new) != "running":
            raise translated_refusal(
                ValueError, tr_noop("{node} is not running, so it can't take over."), node=new
            )
        self.do(lambda: self._promote(old, new))
        self.do(lambda: rejoin(self.lab, old, new))

    def _promote(self, old: str, new: str) -> None:
        """Promote the replica, and note whether it has the latest holder's key."""
        read = Internals(self.lab).observer.stored_keys
        holds = [each.hold for each in self.workers.holders if each.hold]
        holder = max(holds, key=lambda hold: hold.start).worker if holds else ""
        (original,), (before,) = read(old, ["lock"]), read(new, ["lock"])
        promote_replica(self.workers, self.lab)
        copies = {each.value for each in (before, *read(new, ["lock"])) if each and each.value}
        own = {each for each in copies if each.startswith(f"{holder}:")}
        has_copy = bool(own) and (original is None or original.value in own)
        self._failover = {"holder": holder, "has_copy": has_copy}

    @scripted
    def set_fencing(self, setting: str) -> None:
        """Turn the database's check of fencing tokens "on" or "off"."""
        self.is_fenced = setting == "on"
        self.do(lambda: self.workers.note(tr_record("database"), "fencing", tr_label(setting)))

    @scripted
    def signal(self, name: str, action: str) -> None:
        """Apply "kill", "pause", "resume" or "restart" to a worker.

        Raises:
            ValueError: There is no such worker, or the action does not apply in its state.
        """
        worker = self.workers.members.get(name)
        if worker is None or worker.state not in _WORKER_ACTIONS.get(action, ()):
            state = "not a worker" if worker is None else worker.state
            error = ValueError(f"Can't {action} {name}: it is {state}.")
            raise refusal(error, _state_refusal(name, action, state))
        if action == "restart" and worker.state != "killed":
            self.do(worker.kill)
        self.do(worker.start if action == "restart" else getattr(worker, action))

    @scripted
    def restart(self, node: str) -> None:
        """Restart a server without its data, in the role that it had."""
        self.do(lambda: restart_in_role(self.lab, node, self.workers.servers[0]))

    heal = scripted(ScriptedLabWatch.heal)

    def advance_time(self, seconds: float) -> None:
        """Advance the lab's clock, recording ten frames a second."""
        self.advance_to(self.lab.now + seconds)

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to exactly this time."""
        step = max(FRAME_SECONDS, (moment - self.lab.now) / SAMPLES_MAX)
        while self.lab.now < moment:
            self.lab.run_until(min(self.lab.now + step, moment))
            self.sample()

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        self.workers.raise_error()
        self._traffic.record(self.recorder)
        holds = self.workers.holds[-HOLDS_SHOWN:]
        shared = {hold for pair in overlapping(holds) for hold in pair}
        self.recorder.set_meta(
            holds=[
                [each.worker, round(each.start, 3), each.end and round(each.end, 3), each in shared]
                for each in holds
            ],
            losses=[[round(at, 3), count] for at, count in self.workers.losses[-EVENTS_SHOWN:]],
            expiries=self._expiries[-HOLDS_SHOWN:],
        )
        self.add(self.recorder, Frame(round(self.lab.now, 6), self._frame_state()))

    def _frame_state(self) -> dict[str, Json]:
        outcomes = [each.outcome for each in self.workers.holds]
        written = (each for each in self.workers.holds if each.outcome == "written")
        writes = sorted(written, key=lambda hold: hold.end or 0)[-2:]
        can_freeze = self.lab.backend.state(self.workers.servers[0]) == "running" and any(
            each.state == "running" for each in self.workers.members.values()
        )
        (replica,) = (name for name in self.lab.nodes if name != self.workers.servers[0])
        can_press = {
            "freeze the holder": can_freeze,
            "fail over": self.lab.backend.state(replica) == "running",
        }
        return {
            "workers": [_worker_state(each) for each in self.workers.members.values()],
            "servers": [
                {"name": name, "state": self.lab.backend.state(name), **seen}
                for name, seen in self._seen.items()
            ],
            "master": self.workers.servers[0],
            "value": self.workers.row.value,
            "writes": [[each.worker, each.read] for each in writes],
            "token": self.workers.row.token if self.is_fenced else None,
            "acknowledged": outcomes.count("written"),
            "refused": outcomes.count("refused"),
            "cuts": [list(pair) for pair in self.lab.cuts],
            "delays": [list(delay) for delay in self.lab.delays],
            "control_values": {"fencing tokens": "on" if self.is_fenced else "off"},
            "unavailable": [name for name, can in can_press.items() if not can],
            **({"failover": self._failover} if self._failover else {}),
        }

    def _events(self) -> list[Event]:
        return self.workers.events[-EVENTS_SHOWN:]

    def _running_holder(self) -> Worker | None:
        """Return a holder that has read the row, so that its value can become stale."""
        running = (each for each in self.workers.holders if each.state == "running")
        return next((each for each in running if each.hold and each.hold.read is not None), None)

    def _fence(self, row: Row, token: int) -> bool:
        row.token = max(row.token, token)
        return token == row.token or not self.is_fenced

    async def _start_polling(self) -> None:
        self._pollers = [asyncio.create_task(self._poll(name)) for name in self.lab.nodes]

    async def _poll(self, name: str) -> None:
        """Keep reading a server's role and its copy of the lock."""
        client: Any = self.lab.async_client(name, at=OBSERVER, socket_timeout=1)
        expired_keys = 0
        while True:
            with suppress(redis.RedisError):
                before, expired_before = self._seen[name], expired_keys
                pipeline = client.pipeline(transaction=False).mget("lock").pttl("lock").role()
                (owner,), ttl_ms, role = await pipeline.execute()
                self._seen[name] = {
                    "is_master": role[0] == b"master",
                    "owner": owner and owner[:40].decode(errors="replace"),
                    "expires": round(self.lab.now + ttl_ms / 1000, 2) if ttl_ms >= 0 else None,
                }
                # From the node's memory, because one more query would change recorded runs.
                world: Any = self.lab.backend
                expired_keys = node.engine.expired_keys if (node := world.running(name)) else 0
                if expired_keys > expired_before and name == self.workers.servers[0]:
                    self._note_expiry(before, self._seen[name])
            await asyncio.sleep(_POLL_SECONDS)

    def _note_expiry(self, before: Mapping[str, Any], after: Mapping[str, Any]) -> None:
        """Record a worker's lock if it is the key that has expired between two polls."""
        worker = (before.get("owner") or "").partition(":")[0]
        if worker in self.workers.members and before["owner"] != after["owner"]:
            time = min(before["expires"] or self.lab.now, self.lab.now)
            self._expiries.append([round(time, 3), worker])


class LockView(LabView[Lab]):
    """Workers that share a lock with a two-second TTL, on a simulated master and replica.

    Args:
        seed: The seed for all random choices.
        workers: The number of workers, 2 or 3.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: LockWatch
    featured = ("freeze the holder", "fail over", "fencing tokens")
    hint = tr_noop("Click a worker or a server to freeze or kill it, or a link to cut it.")

    def __init__(self, seed: int = 0, *, workers: int = 3) -> None:
        watch = LockWatch(seed, workers=workers)
        super().__init__(watch)
        self._prompt.keep_suggesting(
            lambda frame: [(str(frame.state["master"]), line) for line in _SUGGESTIONS]
        )

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> LockView:
        """Return the view that results from replaying a script up to a time of the lab's clock."""
        made = script_data["made"]
        view = cls(made["seed"], workers=made.get("workers", 3))
        try:
            replay_script(view.watch, script_data, time)
        except BaseException:
            view.close()
            raise
        return view

    def rows(self) -> list[list[Control]]:
        """Return the faults, the fencing switch and the time controls."""
        watch = self.watch

        def switch_fencing() -> None:
            if (fencing.value == "on") != watch.is_fenced:
                self.run_action("fencing tokens", lambda: watch.set_fencing(fencing.value))

        setting = "on" if watch.is_fenced else "off"
        fencing = Control(
            "toggle",
            tr_noop("fencing tokens"),
            switch_fencing,
            options=(tr_noop("off"), tr_noop("on")),
            value=setting,
        )
        freeze_hint = tr(
            "A pause of {seconds:g} s, which is longer than the TTL", seconds=FREEZE_SECONDS
        )
        return [
            [
                self.button(tr_noop("freeze the holder"), watch.freeze_holder, freeze_hint),
                self.button(
                    tr_noop("fail over"),
                    watch.fail_over,
                    tr("Kill the master, promote the replica"),
                ),
                fencing,
            ],
            [
                self.button(
                    tr_noop("heal all"),
                    watch.heal,
                    tr("Undo every cut"),
                    caption=tr("Heal all links"),
                ),
                *self.time_controls(),
                *self.run_buttons(),
            ],
        ]

    def refresh(self) -> None:
        """Sample a frame and update the switch after a cell, which may have changed the lab."""
        super().refresh()
        self.panel["fencing tokens"].value = "on" if self.watch.is_fenced else "off"

    def close(self) -> None:
        """Stop updating the output, and close the lab."""
        super().close()
        self.watch.lab.close()

    def _act(self, target: str, action: str) -> None:
        if target in self.watch.workers.members:
            self.watch.signal(target, action)
        elif target.endswith(" - database"):
            raise translated_refusal(
                ValueError, tr_noop("In this lab, the database and its links never fail.")
            )
        else:
            super()._act(target, action)


async def _acquire(cache: Any, db: Resource, owner: str) -> int | None:
    with suppress(redis.RedisError):  # a command at the prompt can break the server in many ways
        if await cache.set("lock", owner, nx=True, px=TTL_MS):
            return await db.next_token()
    return None


async def _release(cache: Any, _db: Resource, owner: str) -> None:
    # A transaction instead of a script, so that a page needs no Lua interpreter for this lab.
    with suppress(redis.RedisError, UnicodeDecodeError):
        async with cache.pipeline() as transaction:
            await transaction.watch("lock")
            if await transaction.get("lock") == owner:
                transaction.multi()
                await transaction.delete("lock").execute()


def _state_refusal(worker: str, action: str, state: str) -> str:
    """Say that a worker's state rules out an action. Other names come only from a program."""
    actions = {
        "kill": trc("worker action", "kill"),
        "pause": trc("worker action", "pause"),
        "resume": trc("worker action", "resume"),
    }
    states = {
        "running": trc("worker state", "running"),
        "paused": trc("worker state", "paused"),
        "killed": trc("worker state", "killed"),
    }
    names = {"action": actions.get(action, action), "state": states.get(state, state)}
    return tr("Can't {action} {worker}: it is {state}.", worker=worker, **names)


def _resume_if_paused(worker: Worker) -> None:
    if worker.state == "paused":  # the reader may have resumed or killed it
        worker.resume()


def _worker_state(worker: Worker) -> dict[str, Json]:
    hold = worker.hold
    job: dict[str, Json] = {}
    if hold is not None:
        job = {"since": round(hold.start, 3), "token": hold.token, "read": hold.read}
    return {"name": worker.name, "state": worker.state, "holds": hold is not None, **job}


@fallback_for("locks")
def _locks_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state = recording.frames[-1].state
    counts = [(cell_text(state["acknowledged"]), cell_text(state["value"]))]
    events = [(f"{each.time:.1f}", each.node, each.detail) for each in recording.events[-20:]]
    totals = table_html((tr("increments acknowledged"), tr("counter")), counts)
    headings = (trc("heading", "seconds"), trc("heading", "who"), trc("heading", "what"))
    return totals + table_html(headings, events, numbers=(0,))
