"""`ApplicationWatch`: the steps that a reader or a lesson can take, and the frames they lead to."""

import json
import math
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from typing import Any, ClassVar, Self

import redis

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.guard import ApplicationError
from redislab.caching.strategies import DEFAULT_TTL, strategy
from redislab.caching.workload import Workload
from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.i18n.records import tr_record
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import CliEntry, CliSessions
from redislab.labs.scenarios.validation import require, require_duration
from redislab.views.caching.captions import (
    Caption,
    after_action,
    describe_change,
    describe_command,
    describe_outage,
    describe_second_master,
    is_calm,
    narrate,
    newest_master,
    running_masters,
    short_command,
    with_result,
)
from redislab.views.caching.followed_row import FollowedRow
from redislab.views.caching.impacts import (
    Impact,
    summarize_command,
    summarize_expiry,
    summarize_fault,
    summarize_flush,
)
from redislab.views.caching.meter import WINDOW_SECONDS, Meter, Reading
from redislab.views.caching.nodes import CacheBox, NodeMonitor, SlowLogTail, running_command
from redislab.views.core.prompt import only_reads, owns_its_servers
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, lab_of, scripted
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.core.typed_key import typed_key
from redislab.views.core.watch import SAMPLE_SECONDS, LabWatch
from redislab.wire.requests import split_words
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT, Event

DATABASE_SETTINGS = ("workers", "latency", "queue_limit", "replica_lag")
COMMAND_TIMEOUT_SECONDS = 1.0
DOTS_PER_SECOND = 12  # roughly, between the users and the application
_ACTION_SECONDS = 1.93  # for which the caption names a step; this ends between two frames
_STALE_SECONDS = 10.0  # the caption bridges the gaps between stale reads of an unpopular key
_FRAMES_PER_RUN_MAX = 240


class ApplicationWatch(ScriptedLabWatch):
    """Starts an application's traffic, records its frames, and performs steps on it.

    Each method that is marked `@scripted` is a step, which a recording can repeat.

    Args:
        app: The application.

    Attributes:
        title: The title above the picture.
        kind: The kind of the recording, which selects the drawing.
        app: The application.
        recorder: The frames so far.
        strategies: The names of the strategies to offer; empty if the application runs other code.
        strategy: The name of the deployed strategy, or "".
        view_settings: What the view stores in the script: its name and its buttons.
    """

    title: ClassVar[str] = tr_noop("An application and its cache")
    kind: ClassVar[str] = "application"
    _may_be_attached = True

    def __init__(self, app: Application) -> None:
        super().__init__(app.lab)  # an attached lab refuses the faults itself
        self.app = app
        self.strategies: tuple[str, ...] = ()
        self.strategy = ""
        self.script = Script(lambda: self.lab.now, {})
        self.recorder = Recorder(
            self.kind,
            tr_label(self.title),
            now=lambda: self.lab.now,
            sample=dict,
            meta={"speed": 1, "requests_per_dot": _requests_per_dot(app.workload.rate)},
            late_meta=self._script_meta,
        )
        self.view_settings: dict[str, Any] = {}
        self._ttl = DEFAULT_TTL
        self._lab_scenario: Json = None  # without one, the run cannot be replayed
        self._marks: list[Event] = []
        self._said, self._said_until = Caption(""), -math.inf
        self._action, self._action_until = "", -math.inf
        self._announcements: list[Caption] = []  # the captions so far that name that action
        self._impact: Impact | None = None
        self._is_calm = True  # in the latest frame
        self._disturbed_until = -math.inf  # before then, a step's effect may be yet to show
        self._cuts_end: dict[str, float] = {}  # for each node, when `cut_for` heals its link
        self._problem, self._problem_since = "", -math.inf
        self._stale_until = -math.inf
        self._row: FollowedRow | None = None
        self._shows_tests = False
        self._meter = Meter(app)
        with app._guarded():
            self._nodes = NodeMonitor(app.lab) if self.owns_cache else CacheBox(self._meter)
        self._began = self.lab.now
        app.start()

    @classmethod
    def start(
        cls,
        lab: Lab,
        *strategies: str,
        workload: Workload | None = None,
        database: Database | None = None,
        ttl: float = DEFAULT_TTL,
        warm: bool = True,
    ) -> Self:
        """Start an application that runs named strategies, so that its run can be replayed.

        `ApplicationView.start` describes the arguments.
        """
        names = strategies or ("cache-aside",)
        first, *_ = [strategy(name, ttl) for name in names]
        scenario = None
        if Internals(lab).is_recorded:
            with suppress(ValueError):  # the lab's arguments or traffic don't fit into JSON
                scenario = json.loads(lab.scenario().to_json())
        # Rows that the caller has added are not part of a script.
        has_own_rows = database is not None and bool(database.keys())
        app = Application(lab, first.get, first.update, workload=workload, database=database)
        if warm:
            app.warm()
        watch = cls(app)
        watch.strategies, watch.strategy, watch._ttl = names, names[0], ttl
        watch._lab_scenario = None if has_own_rows else scenario
        watch.script.init_args = {
            "strategies": list(names),
            "workload": asdict(app.workload),
            "database": {name: getattr(app.database, name) for name in DATABASE_SETTINGS},
            "ttl": ttl,
            "warm": warm,
        }
        return watch

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any]) -> Self:
        """Return the watch as it was before the first step of a script, in a new simulation."""
        made = script_data["made"]
        return cls.start(
            lab_of(script_data),
            *made["strategies"],
            workload=Workload(**made["workload"]),
            database=Database(**made["database"]),
            ttl=made["ttl"],
            warm=made["warm"],
        )

    @property
    def owns_cache(self) -> bool:
        """Whether the lab started the servers. Otherwise, they may hold other people's data."""
        return owns_its_servers(self.lab)

    @any_thread()
    def close(self) -> None:
        """Stop polling the nodes. The application keeps running."""
        self._nodes.close()

    # -- steps -----------------------------------------------------------------------------------

    heal = scripted(LabWatch.heal)
    drop = scripted(LabWatch.drop)

    @scripted
    def flush(self) -> None:
        """Delete every key of the cache, with FLUSHALL on each running master.

        Raises:
            ValueError: No master is running, or the servers are attached.
        """
        if not self.owns_cache:
            raise translated_refusal(ValueError, tr_noop("Attached servers are never flushed."))
        masters = running_masters(self._node_states())
        if not masters:
            raise translated_refusal(ValueError, tr_noop("The cache was down at that moment."))
        impact = Impact("flush", self.lab.now, summarize_flush, overlaps=self._is_disturbed)
        self.mark("flush")
        for name in masters:
            with self.app._guarded():
                super().cli(name, "FLUSHALL")
        news = tr("The cache was just flushed and has to refill.")
        self._announce(news, impact, disturbs=True)

    @scripted
    def expire(self, key: str = "") -> None:
        """Make a key expire now. The default is the most popular one."""
        key = key or f"{self.app.workload.prefix}1"
        began, impact, overlaps = self.lab.now, self._impact, self._is_disturbed
        if impact and (impact.key != key or impact.result):
            impact = None
        was_cached = self._execute(["PEXPIRE", key, "1"])
        self.mark("expire", key)
        # A stampede that is under way goes on, so its result covers both expiries.
        if was_cached and not (impact and self._is_loading(key, impact.began)):
            summarize = partial(summarize_expiry, key, self.strategy)
            impact = Impact("expiry", began, summarize, key=key, overlaps=overlaps)
        elif was_cached and impact:
            impact.overlaps = True
        news = tr_noop("The key {key} has just expired.")
        if not was_cached:
            news = tr_noop("The key {key} wasn't cached, so it couldn't expire.")
        self._announce(tr(news, key=key), impact, disturbs=bool(was_cached))

    @scripted
    def kill_master(self) -> None:
        """Kill the master, whichever node that is now.

        Raises:
            ValueError: No master is running.
        """
        master = newest_master(self._node_states())
        if not master:
            raise translated_refusal(ValueError, tr_noop("No master is running right now."))
        self.kill(master)

    @scripted
    def cut_for(self, node: str, seconds: float) -> None:
        """Cut the application off from a node for some seconds, and lose what it sends meanwhile.

        A cut that is under way then lasts until that much later.
        """
        end = self.lab.now + require_duration(seconds, "seconds")
        self.cut(CLIENT, node)
        self._cuts_end[node] = end
        self.lab.after(seconds, self._end_cut, node, end)

    @scripted
    def command(self, line: str) -> None:
        """Send a command through the application's client, which finds the right node."""
        words = split_words(line.encode())
        require(bool(words), f"not a command: {line!r}")
        self._execute([word.decode(errors="replace") for word in words or ()])
        self.mark("command", line)
        self._announce(describe_command(line), disturbs=not only_reads(line))

    @scripted
    def change(self, **settings: Any) -> None:
        """Change settings of the workload or the database, such as `rate` or `queue_limit`.

        Raises:
            TypeError: There is no such setting.
            ValueError: A value is out of range.
        """
        of_database = {name: settings[name] for name in DATABASE_SETTINGS if name in settings}
        of_workload = {name: each for name, each in settings.items() if name not in of_database}
        workload = replace(self.app.workload, **of_workload)
        Database(**of_database)  # a step that fails must change nothing
        if of_workload:
            self.app.workload = workload
        for name, value in of_database.items():
            setattr(self.app.database, name, value)
        labels = {"rate": trc("setting", "rate"), "queue_limit": trc("setting", "queue_limit")}
        changes = (f"{labels.get(name, name)} {each}" for name, each in settings.items())
        self.mark("change", ", ".join(changes))
        self._announce(describe_change(settings))

    @scripted
    def deploy(self, name: str) -> None:
        """Switch to a strategy of `redislab.caching.strategies`. The cache keeps its contents."""
        chosen = strategy(name, self._ttl)
        self.app.deploy(chosen.get, chosen.update)
        self.strategy = name
        self.mark("deploy", tr_label(name))
        self._announce(tr("The application has switched to “{name}”.", name=tr_label(name)))

    @scripted
    def warm(self) -> None:
        """Fill the cache with all rows, at no cost to the database."""
        try:
            self.app.warm()
        except ApplicationError as error:  # such as while a node is down
            if not self.strategy:  # the error names a line of the reader's own code
                raise
            problem = tr_noop("A cache does not accept the rows.")
            raise translated_refusal(ValueError, problem) from error
        self.mark("warm")
        self._announce(tr("Every row was just loaded into the cache."))

    @scripted
    def say(self, text: str, seconds: float = 3.0, verdict: str = "") -> None:
        """Replace the caption for some seconds, or until the next step.

        The verdict "good" or "bad" colors it.
        """
        self._said_until = self.lab.now + require_duration(seconds, "seconds")
        self._said = Caption(text, verdict)
        self._action_until = -math.inf
        self.sample()

    @scripted
    def follow(self, key: str = "") -> None:
        """Show a row's value in the database and in the cache. The default is the most popular.

        A row whose delete has failed is shown instead, for as long as its copy is stale. A row
        that is named at the prompt comes before both, for some seconds.
        """
        self._row = FollowedRow(self.app, key or f"{self.app.workload.prefix}1", self._ttl)

    @scripted
    def show_tests(self) -> None:
        """Replace the charts with two tests: that no request fails, and that no read is stale."""
        self._shows_tests = True

    @scripted
    def zero_clock(self) -> None:
        """Make the player count its seconds from now, to leave out the time that a setup took."""
        self.recorder.set_meta(origin=self.lab.now)

    @scripted
    def cli(self, node: str, line: str) -> CliEntry:
        """Type a command at a node's redis-cli prompt, and return it with its reply, if any yet."""
        with self.app._guarded():
            entry = super().cli(node, line)
        key = typed_key([entry])
        # The whole transcript names no key after a SELECT.
        if self._row and key and typed_key(CliSessions.of(self.lab).entries):
            self._row.prefer(key.name)
        self._announce(describe_command(line), disturbs=not only_reads(line))
        return entry

    @scripted
    def time_command(self, node: str, line: str) -> None:
        """Send a command as `cli` does, and then report the slowest request since it was sent."""
        began, overlaps, slow_log = self.lab.now, self._is_disturbed, SlowLogTail(self.lab, node)
        entry = self.cli(node, line)
        summarize = partial(summarize_command, entry, slow_log.read)
        impact = Impact("command", began, summarize, entry=entry, overlaps=overlaps)
        self._impact = self._open_fault or impact

    def _end_cut(self, node: str, end: float) -> None:
        if self._cuts_end[node] == end and (CLIENT, node) in self._cuts:
            self.lab.drop(CLIENT, node)
            self.lab.heal(CLIENT, node)

    def _is_loading(self, key: str, since: float) -> bool:
        """Whether the database has yet to answer a query for a key that it got since a time."""
        queries = (each for each in self.app.report(since).queries if each.key == key)
        return any(each.ended is None and not each.is_refused for each in queries)

    def _announce(
        self, action: str, impact: Impact | None = None, *, disturbs: bool = False
    ) -> None:
        """Begin the next captions with a sentence about a step, and end them with its impact.

        A step `disturbs` if it can cause misses or waits, which other results would then include.
        """
        if disturbs:
            self._disturb()
        if impact and self.strategy == "no cache":
            action, impact = tr("That changes nothing, because the cache is not in use."), None
        self._action, self._action_until = action, self.lab.now + _ACTION_SECONDS
        self._announcements = []
        self._said_until = -math.inf
        self._impact = self._open_fault or impact
        self.sample()

    def _disturb(self) -> None:
        self._disturbed_until = self.lab.now + _ACTION_SECONDS
        if fault := self._open_fault:
            fault.overlaps = True

    @property
    def _is_disturbed(self) -> bool:
        """Whether an earlier step may still be affecting the requests."""
        return not self._is_calm or self.lab.now < self._disturbed_until

    def mark(self, kind: str, detail: str = "") -> None:
        """Add a line to the event log, and a mark to the charts."""
        self._marks.append(Event(self.lab.now, tr_record("application"), kind, detail))
        self._said_until = -math.inf
        self.sample()

    def do(self, action: Callable[[], object]) -> None:
        """Run an action between two frames. Requests proceed meanwhile, on the lab's clock."""
        self._said_until = self._action_until = -math.inf
        self._impact = self._open_fault
        began, faults, overlaps = self.lab.now, self._faults(), self._is_disturbed
        with self.app._guarded():
            super().do(action)
        if self._faults() - faults:
            self._disturb()
            self._impact = self._impact or Impact(
                "fault", began, summarize_fault, overlaps=overlaps
            )

    @property
    def _open_fault(self) -> Impact | None:
        """The fault whose result is still to come. It outlasts the steps that repair it."""
        impact = self._impact
        return impact if impact and impact.kind == "fault" and not impact.result else None

    def _faults(self) -> set[tuple[str, str]]:
        states = {(node["name"], node["state"]) for node in self._node_states()}
        return {each for each in states if each[1] in {"down", "paused"}} | set(self._cuts)

    def _execute(self, words: Sequence[str]) -> object:
        """Send a command through the application's client, and return its reply."""
        replies: list[object] = []

        async def call() -> None:
            replies.append(await self.app.cache.execute_command(*words))

        try:
            self.do(lambda: self.lab.run(call(), timeout=COMMAND_TIMEOUT_SECONDS))
        except redis.ResponseError as error:
            raise translated_refusal(
                ValueError, tr_noop("The cache answered: {error}"), error=error
            ) from error
        except (redis.RedisError, redis.exceptions.RedisClusterException, OSError) as error:
            raise translated_refusal(
                ValueError, tr_noop("The application cannot reach the cache.")
            ) from error
        return replies[0]

    # -- time and frames -------------------------------------------------------------------------

    def run_for(self, seconds: float) -> None:
        """Run the application for some seconds, recording frames along the way."""
        self.advance_time(require_duration(seconds, "seconds"))

    def advance_time(self, seconds: float) -> None:
        """Advance the lab's clock, recording frames along the way."""
        self.advance_to(self.lab.now + seconds)

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to a given time, recording frames along the way."""
        interval = max(SAMPLE_SECONDS, (moment - self.lab.now) / _FRAMES_PER_RUN_MAX)
        while self.lab.now < moment:
            with self.app._guarded():
                self.lab.run_until(min(self.lab.now + interval, moment))
            self.sample()

    def step(self, seconds: float) -> None:
        """Advance time to the next frame."""
        self.app.advance(seconds)

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            now = self.lab.now
            reading = self._meter.read(now, quotes_code=not self.strategy)
            self.add(self.recorder, Frame(now, self.frame_state(reading)))

    def frame_state(self, reading: Reading) -> dict[str, Any]:
        """Return what the picture shows now. A subclass can change or add entries."""
        state = asdict(reading)
        del state["cause"], state["cause_kind"], state["stale"], state["is_restarting"]
        del state["latest_queries"]
        nodes = self._node_states()
        self._update_impact(reading)
        caption = self._said if self.lab.now < self._said_until else self.caption(reading, nodes)
        if self._row is not None:
            state |= self._row.read(nodes, is_own_code=not self.strategy)
        if self._shows_tests:
            failures = self.app.report(self.lab.now - WINDOW_SECONDS, self.lab.now).failures
            state["tests"] = {"failures": len(failures), "stale_reads": reading.stale}
        if len(nodes) == 1 and (command := running_command(self.lab, nodes[0]["name"])):
            waiting = self._meter.waiting_for_cache()
            state["line"] = {"command": short_command(command), "waiting": waiting}
        return state | {
            "hit_rate": self._meter.hit_rate_so_far(self.lab.now),
            "p99": self._meter.p99_so_far(self.lab.now),
            "nodes": nodes,
            "cuts": [list(each) for each in self._cuts],
            "delays": [list(each) for each in getattr(self.lab, "delays", ())],
            "status": tr_label(self.strategy) if self.strategy else tr("your code"),
            "caption": caption.text,
            "verdict": caption.verdict,
            "control_values": self.control_values(),
            "unavailable": self._unavailable(nodes),
        }

    def control_values(self) -> dict[str, Any]:
        """Return the current value of each field by name, so that the fields follow a replay."""
        values = {"traffic": self.app.workload.rate, "queue limit": self.app.database.queue_limit}
        return values | ({"strategy": self.strategy} if self.strategy else {})

    def caption(self, reading: Reading, nodes: Sequence[Mapping[str, Any]]) -> Caption:
        """Return the words for this moment. A subclass can tell its own story."""
        problem = describe_outage(nodes, self._cuts) or describe_second_master(nodes)
        if problem != self._problem:
            self._problem, self._problem_since = problem, self.lab.now
        is_new = self.lab.now - self._problem_since < WINDOW_SECONDS
        is_recent = self.lab.now < self._action_until
        if is_recent:  # the action may have removed the stale values
            self._stale_until = -math.inf
        elif reading.stale:
            self._stale_until = self.lab.now + _STALE_SECONDS
        was_stale = self.lab.now < self._stale_until
        if self._impact and self._impact.result:
            return with_result(self._impact.result, problem, was_stale=was_stale)
        uses_cache = self.strategy != "no cache"
        caption = narrate(
            reading, problem, is_problem_new=is_new, was_stale=was_stale, uses_cache=uses_cache
        )
        # After a repair, the figures describe the outage until its last requests have timed out.
        is_lagging = self.lab.now - self._problem_since < WINDOW_SECONDS + reading.timeout
        is_repaired = self._open_fault and not (problem or self._faults())
        if is_repaired and is_lagging and not reading.database.queued:
            caption = Caption(tr("The cache is back."))
        return self._with_action(caption, problem) if is_recent else caption

    def _update_impact(self, reading: Reading) -> None:
        """Sum up the latest step once the application is calm, and forget it at new trouble."""
        impact, now = self._impact, self.lab.now
        is_waiting = any(each.started < now - WINDOW_SECONDS for each in self.app.pending)
        self._is_calm = not is_waiting and (is_calm(reading) or reading.failure_rate is None)
        if impact is None:
            return
        if not is_calm(reading):
            self._impact = None if impact.result else impact
            return
        is_early = now < max(impact.began + _ACTION_SECONDS, self._action_until)
        if not (impact.result or is_early or is_waiting or impact.is_running):
            impact.result = impact.conclude(self.app.report(impact.began))

    def _unavailable(self, nodes: Sequence[Mapping[str, Any]]) -> list[str]:
        """Return the names of the buttons that would be refused now, or would show nothing."""
        has_master = bool(running_masters(nodes))
        is_caching = has_master and self.strategy != "no cache"
        names = [] if is_caching else ["flush the cache", "expire the hot key"]
        added = () if has_master else self.view_settings.get("buttons", ())
        return names + [each["label"] for each in added if each["do"] == "kill_master"]

    def _with_action(self, caption: Caption, problem: str) -> Caption:
        """Name the latest action, until a caption would come back and read like a second one."""
        announcement = after_action(self._action, caption, problem)
        if announcement not in self._announcements:
            self._announcements.append(announcement)
        if announcement == self._announcements[-1]:
            return announcement
        self._action_until = -math.inf
        return caption

    @property
    def _cuts(self) -> Sequence[tuple[str, str]]:
        return getattr(self.lab, "cuts", ())  # a direct subclass of `Lab` tracks no faults

    def _script_meta(self) -> dict[str, Json]:
        if self._lab_scenario is None or self.lab.world != "sim":
            return {}
        more = {"lab": self._lab_scenario, "until": self.lab.now, **self.view_settings}
        return {"scenario": self.script.to_json(**more)}

    def _node_states(self) -> list[Any]:
        return self._nodes.to_plain()

    def _events(self) -> list[Event]:
        events = sorted([*self.lab.events, *self._marks], key=lambda event: event.time)
        # Sentinels log dozens of steps for one failover, which would bury the charts.
        marked = (x for x in events if x.kind == "+promoted-slave" or x.kind[:1] not in "+-")
        times: list[Json] = [round(each.time, 3) for each in marked if each.time > self._began]
        self.recorder.set_meta(marks=times)
        return events


def _requests_per_dot(rate: float) -> int:
    """Return a round number of requests for each dot, so that the picture is lively but clear."""
    round_numbers = (int(factor * 10**power) for power in range(6) for factor in (1, 2, 5))
    return next(each for each in round_numbers if rate / each <= 1.5 * DOTS_PER_SECOND)
