"""`Game`: one night on call. It stages an incident, takes the player's commands, and ends.

The game acts only at whole seconds of the lab's clock and when a command is typed. So in "sim", the
same commands at the same times give the same game, however the time between them was passed.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

import redis

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.incidents import console
from redislab.incidents.catalog import find_incident
from redislab.incidents.changes import describe_changes, describe_pending, list_settings
from redislab.incidents.check import GAVE_UP, OUT_OF_TIME, Verdict, judge
from redislab.incidents.debrief import Debrief, Moment, matching_lines, write_debrief
from redislab.incidents.hosts import HostError, Hosts
from redislab.incidents.incident import Clue, Incident, translate
from redislab.incidents.monitor import Monitor, Sample, shop_totals
from redislab.incidents.safeguards import inspect_servers
from redislab.incidents.shop import Shop
from redislab.labs.core.limits import check_duration
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.prompt.line import error_line
from redislab.labs.prompt.sessions import CliEntry, CliSessions
from redislab.worlds.address_plans import LOOPBACK, current_plan, using_plan

if TYPE_CHECKING:
    from redislab.labs.core.arguments import WorldName

OPS = "ops"
"""The name of the prompt for hosts, beside those of the nodes."""
TIME_LIMIT_SECONDS = 20 * 60
QUIET_SECONDS = 5
"""How long there must be no symptom before the alert clears."""
LINE_CHARACTERS_MAX = 10_000
_CALM_SECONDS = 10  # on the dashboards, before the failure
_PAGE_SECONDS = 5  # of symptoms, before the page
_PAGE_SECONDS_MAX = 180
_WINDOW_SAMPLES = 3
_REPLY_SECONDS = 0.1
_COMMAND_SECONDS_MAX = 120


class Game:
    """An incident in progress. When the constructor returns, the player has just been paged.

    Args:
        incident: The name of one of the book's incidents, or a subclass of `Incident`.
        seed: Selects the nodes and the numbers.
        world: "sim", "live" or "redis".

    Attributes:
        incident: The incident.
        lab: Its servers.
        shop: The application.
        hosts: The machines.
        samples: The dashboards' data, one sample for each second.
        symptoms: What the monitoring reports now.
        is_firing: Whether there was a symptom in the last five seconds.
        moments: The story and the alerts so far. The story gives the cause away.
        commands: The player's commands with their replies, each after its lab time.
        hints_taken: The number of hints that the player has asked for.
        closed_seconds: How long the player has kept the shop stopped. It gets no requests then.
        paged_at: The lab time at which the game's clock started.
        ended_at: The lab time at which it stopped, which is when a check begins; None until then.
        drill: The text of the latest drill that the check has begun.
        debrief: None until the game has ended.
        listeners: Called after every sample.

    Raises:
        ValueError: There is no such incident, or it causes no symptom.
    """

    def __init__(
        self, incident: str | type[Incident], seed: int = 0, world: WorldName = "sim"
    ) -> None:
        kind = find_incident(incident) if isinstance(incident, str) else incident
        self.incident = self._create_incident(kind, seed)
        self.samples: list[Sample] = []
        self.symptoms: list[str] = []
        self.is_firing = False
        self.moments: list[Moment] = []
        self.commands: list[tuple[float, CliEntry]] = []
        self.hints_taken = 0
        self.closed_seconds = 0
        self.paged_at = math.inf
        self.ended_at: float | None = None
        self.drill = ""
        self.debrief: Debrief | None = None
        self.listeners: list[Callable[[], object]] = []
        self._quiet_samples = QUIET_SECONDS
        with using_plan(LOOPBACK if kind.file_format == 1 else current_plan()):
            self.lab: Any = self.incident.build(world)
        if not isinstance(self.lab, Lab):
            raise TypeError(f"`build` must return the lab, not {self.lab!r}")
        try:
            self._stage()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the applications and the lab."""
        try:
            if not self.lab.closed and hasattr(self, "hosts"):
                for service in self.hosts.services.values():
                    service.stop()
        finally:
            self.lab.close()

    # -- for the player --------------------------------------------------------------------------

    @property
    def title(self) -> str:
        """The incident's title, in the player's language."""
        return translate(type(self.incident), self.incident.title)

    @property
    def briefing(self) -> str:
        """The incident's briefing, in the player's language."""
        kind, text = type(self.incident), self.incident.briefing
        # An incident that has added to its briefing has translated it too.
        return text if "briefing" in vars(self.incident) else translate(kind, text)

    @property
    def alert(self) -> str:
        """What the monitoring says, which is only symptoms."""
        if self.symptoms:
            return join_sentences(self.symptoms)
        if self.is_firing:
            return tr(
                "No symptoms now. The alert clears after {seconds} quiet seconds.",
                seconds=QUIET_SECONDS,
            )
        return tr("The alert has cleared.") if self.paged_at < math.inf else tr("All is quiet.")

    @property
    def verdict(self) -> Verdict | None:
        """How the game ended; None while it is on."""
        return None if self.debrief is None else self.debrief.verdict

    def type(self, node: str, line: str) -> CliEntry:
        """Type a command at a node's redis-cli prompt, or at "ops". The reply may come later.

        Raises:
            ValueError: There is no such prompt, or the line is too long.
        """
        if node != OPS and node not in self.hosts.nodes:
            message = tr_noop("there is no prompt {name!r}; available: {names}")
            names = ", ".join([OPS, *self.hosts.nodes])
            raise translated_refusal(ValueError, message, name=node, names=names)
        if len(line) > LINE_CHARACTERS_MAX:
            message = tr_noop("a line has at most {limit:,} characters")
            raise translated_refusal(ValueError, message, limit=LINE_CHARACTERS_MAX)
        self.advance_to(self.lab.now)
        sessions, now = CliSessions.of(self.lab), self.lab.now
        if node == OPS:
            entry = CliEntry(OPS, line, ends_with_latest=line.lower().startswith("log"))
            sessions.transcript.append(entry)
            self.commands.append((now, entry))
            try:
                entry.reply = self._operate(line)
            except HostError as error:
                entry.reply = error_line(str(error))
        else:
            entry = sessions.send(node, line)
            self.commands.append((now, entry))
            sessions.wait(node, _REPLY_SECONDS)
        return entry

    def run(self, node: str, line: str) -> str:
        """Type a command, wait up to two minutes until it has finished, and return its output."""
        entry = self.type(node, line)
        self.wait_until(
            lambda: entry.reply is not None and not entry.is_streaming, _COMMAND_SECONDS_MAX
        )
        return entry.reply or ""

    def next_hint(self) -> str:
        """Return the next hint, or the last one again."""
        hints = self.incident.hints()
        if not hints:
            return tr("This incident has no hints.")
        self.hints_taken = min(self.hints_taken + 1, len(hints))
        number, hint = self.hints_taken, hints[self.hints_taken - 1]
        return tr("Hint {number} of {total}: {hint}", number=number, total=len(hints), hint=hint)

    def check(self) -> str:
        """Judge the repair and end the game, unless the alert is still firing."""
        if self.debrief is None and not self.is_firing:
            self.run_for(1)  # a command may have broken something since the last sample
        if self.debrief is None:
            if self.is_firing:
                return tr("Not yet. {alert}", alert=self.alert)
            ended_at = self.ended_at = self.lab.now
            settings = list_settings(self, inspect_servers(self))  # before the drills change any
            changes = tuple(describe_changes(self, self._settings, settings))
            pending = describe_pending(self, self._settings, settings)
            verdict = judge(self, self._written_off, self._safeguards, pending)
            self._end(replace(verdict, changes=changes), ended_at)
        return str(self.verdict)

    def give_up(self) -> str:
        """End the game without a check."""
        if self.debrief is None:
            self._end(Verdict(GAVE_UP), self.lab.now)
        return str(self.verdict)

    # -- time ------------------------------------------------------------------------------------

    def run_for(self, seconds: float) -> None:
        """Let time pass, with a sample at every second."""
        self.advance_to(self.lab.now + check_duration(seconds))

    def advance_to(self, moment: float) -> None:
        """Let time pass until a lab time. A sample that is due can take half a second longer."""
        while self._next_sample <= moment:
            self.lab.run_until(self._next_sample)
            self._take_sample()
        self.lab.run_until(moment)

    def wait_until(self, condition: Callable[[], object], seconds: float) -> bool:
        """Let time pass until a condition holds after a sample; return whether it did in time."""
        deadline = self.lab.now + seconds
        while not condition():
            if self.lab.now >= deadline:
                return False
            self.advance_to(self._next_sample)
        return True

    def wait_until_quiet(self, seconds: float) -> bool:
        """Wait for five seconds in a row without a symptom; return whether they came in time."""
        first = len(self.samples)
        return self.wait_until(
            lambda: min(self._quiet_samples, len(self.samples) - first) >= QUIET_SECONDS, seconds
        )

    # -- for incidents ---------------------------------------------------------------------------

    def call(self, node: object, *words: object) -> Any:
        """Send a command that is not the player's; raise `redis.RedisError` on failure."""
        return self._monitor.call(str(node), *words)

    def info(self, node: object) -> Mapping[str, Any]:
        """Return a node's INFO fields in the latest sample; none if it did not answer."""
        return self.samples[-1].nodes.get(str(node)) or {}

    def note(self, text: str) -> None:
        """Add an event to the story that the debrief tells."""
        self.moments.append(Moment(self.lab.now, "story", text))

    # -- internals -------------------------------------------------------------------------------

    def _create_incident(self, kind: Callable[[int], Incident], seed: int) -> Incident:
        return kind(seed)

    def _stage(self) -> None:
        self.shop = Shop(self.lab, lambda: self.hosts.dns)
        self._monitor = Monitor(self.lab, self.shop.counts)
        self.hosts = Hosts(self.lab, self.call)
        self.hosts.add(self.shop.service)
        self._next_sample = math.inf
        self.incident.prepare(self)
        self.shop.open()
        self._next_sample = math.floor(self.lab.now) + 2.0
        self.run_for(_CALM_SECONDS)
        self._safeguards = inspect_servers(self)
        self._settings = list_settings(self, self._safeguards)
        self.incident.strike(self)
        if not self.wait_until(lambda: self.symptoms, _PAGE_SECONDS_MAX):
            raise ValueError(f"there is no symptom within {_PAGE_SECONDS_MAX} s after `strike`")
        self.run_for(_PAGE_SECONDS)
        self._written_off = self._records_on_no_server()
        self._evidence = {clue: self._collect(clue) for clue in self.incident.clues()}
        self.paged_at = self.lab.now
        self.moments.append(Moment(self.paged_at, "alert", tr("You are paged.")))

    def _records_on_no_server(self) -> frozenset[str]:
        absent = set(self.shop.records.copy())
        for node in self.hosts.nodes:
            with suppress(redis.RedisError):  # it is down, or a Sentinel
                absent -= set(self.call(node, "KEYS", "*"))
        return frozenset(absent)

    def _collect(self, clue: Clue) -> tuple[str, ...]:
        is_ops = clue.node == OPS
        output = self._operate(clue.line) if is_ops else self.lab.cli(clue.line, clue.node)
        return matching_lines(clue, output)

    def _operate(self, line: str) -> str:
        command, arguments = console.parse(line)
        return command.run(self, *arguments)

    def _take_sample(self) -> None:
        self.samples.append(self._monitor.sample(list(self.hosts.nodes)))
        self._next_sample = math.floor(self.lab.now) + 1.0
        if self.paged_at < math.inf and self.ended_at is None:
            self.closed_seconds += not self.shop.service.is_running
        self.symptoms = [*self._shop_symptoms(), *self.incident.symptoms(self)]
        self._quiet_samples = 0 if self.symptoms else self._quiet_samples + 1
        was_firing, self.is_firing = self.is_firing, self._quiet_samples < QUIET_SECONDS
        if was_firing != self.is_firing:
            fires = tr("The alert fires. {alert}", alert=self.alert)
            text = fires if self.is_firing else tr("The alert clears.")
            self.moments.append(Moment(self.lab.now, "alert", text))
        if self.ended_at is None and self.lab.now >= self.paged_at + TIME_LIMIT_SECONDS:
            self._end(Verdict(OUT_OF_TIME), self.lab.now)
        for listener in list(self.listeners):
            listener()

    def _shop_symptoms(self) -> list[str]:
        totals = shop_totals(self.samples[-_WINDOW_SAMPLES:])
        if not totals["served"] or not self.shop.service.is_running:
            return [tr("The shop serves no requests.")]
        if not totals["failed"]:
            return []
        share = totals["failed"] / (totals["failed"] + totals["served"])
        return [tr("{share:.0%} of the shop's requests fail.", share=share)]

    def _end(self, verdict: Verdict, ended_at: float) -> None:
        self.ended_at = ended_at
        self.debrief = write_debrief(self, verdict, self._evidence, ended_at)
