"""State machine diagrams, drawn from the transition tables that the code runs on.

`StatesView` draws a table {state: {answer: next state}} of names, and can step through the
transitions of a real run. `handshake` draws the replication handshake
(`server/replication/handshake.py`) and derives the transitions from a journal's messages, with the
same functions that the replica uses. `failover` draws a Sentinel failover (`sentinel/failover.py`)
and derives the transitions from the log lines that the table lists for each. `election` and
`slot_migration` draw the two tables of Redis Cluster.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, Literal, cast

from redislab.cluster import migration
from redislab.cluster.election import STATES as ELECTION
from redislab.cluster.election import Outcome as ElectionOutcome
from redislab.cluster.migration import SlotState
from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.sentinel.failover import STATES as FAILOVER
from redislab.sentinel.failover import Outcome
from redislab.sentinel.model import FailoverState
from redislab.server.replication.handshake import (
    COMMAND_SENT,
    HANDSHAKE_STATES,
    TRANSITIONS,
    HandshakeEvent,
    IllegalTransitionError,
    ReplState,
    advance,
    classify,
)
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.wire.requests import RequestParser
from redislab.worlds.base import Event
from redislab.worlds.sim.journal import Message

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.worlds.sim.journal import Journal

Machine = Mapping[str, Mapping[str, str]]
"""A transition table: {state: {answer: next state}}."""

# Labels for the transitions whose name in the table is too long or too vague for a diagram.
_FAILOVER_LABELS = {
    (state.value, Outcome.OVERTAKEN.value): tr_noop("superseded") for state in FAILOVER
}
_HANDSHAKE_LABELS = {
    (ReplState.CONNECT.value, HandshakeEvent.YES.value): tr_noop("connection attempt")
}


@dataclass(frozen=True)
class StateChange:
    """One transition in a run of a state machine.

    Attributes:
        time: The time, in seconds.
        state: The state that is entered.
        before: The state that was left; "" for the first.
        answer: The input that triggered the transition.
        detail: The message text, or other detail.
    """

    time: float
    state: str
    before: str = ""
    answer: str = ""
    detail: str = ""


class StatesView(View):
    """A diagram of a state machine, optionally with a run to step through.

    Args:
        machine: The transition table.
        title: The title, also used by screen readers.
        says: The caption of each state, such as the command sent on entering it.
        walk: The transitions of a run; if empty, the diagram is static.
        labels: The text to show in place of an answer, by (state, answer).
        names: The text to show in place of a state's name.
    """

    def __init__(
        self,
        machine: Machine,
        *,
        title: str,
        says: Mapping[str, str] | None = None,
        walk: Sequence[StateChange] = (),
        labels: Mapping[tuple[str, str], str] | None = None,
        names: Mapping[str, str] | None = None,
    ) -> None:
        labels = labels or {}
        edges = [
            (state, labels.get((state, answer), answer), target)
            for state, answers in machine.items()
            for answer, target in answers.items()
        ]
        meta: dict[str, Json] = {
            "states": [*machine],
            "edges": [[*edge] for edge in edges],
            "says": dict(says or {}),
        }
        if walk:  # a live view of steps gets a player even before it has a second one
            meta["pace"] = "steps"
        # A run refers to states and answers by their names, so their translations go beside them.
        answers = {answer: tr_label(answer) for _, answer, _ in edges}
        for key, texts in (("names", names or {}), ("answers", answers)):
            if any(name != text for name, text in texts.items()):
                meta[key] = dict(texts)
        recorder = Recorder("states", tr_label(title), now=lambda: 0.0, sample=dict, meta=meta)
        for step in walk or (StateChange(0.0, ""),):
            label = labels.get((step.before, step.answer), step.answer)
            recorder.add(Frame(step.time, {**asdict(step), "answer": label}))
        super().__init__(recorder)


def handshake(
    lab: Lab | None = None, replica: Any = None, *, since: float = 0.0, title: str = ""
) -> StatesView:
    """Return a diagram of the replication handshake, drawn from its transition table.

    Args:
        lab: A lab in `sim` whose journal is stepped through; None draws only the state machine.
        replica: The replica whose handshake is followed.
        since: Ignore messages before this time, in seconds.
        title: The title; a default is used if empty.
    """
    machine = {
        step.value: {answer.value: target.value for answer, target in answers.items()}
        for step, answers in TRANSITIONS.items()
    }
    descriptions = {step.value: words for step, words in COMMAND_SENT.items()}
    steps: Sequence[StateChange] = ()
    if lab is not None:
        messages = cast("Journal", lab.journal).messages
        steps = list(trace_handshake(messages, str(replica), since=since))
    heading = title or (
        tr("How a replica connects to its master")
        if lab is None
        else tr("How {replica} connects to its master", replica=replica)
    )
    return StatesView(
        machine, title=heading, says=descriptions, walk=steps, labels=_HANDSHAKE_LABELS
    )


def trace_handshake(
    messages: Iterable[Message], replica: str, *, since: float = 0.0
) -> list[StateChange]:
    """Derive a replica's handshake transitions from the messages of a simulation.

    A replica opens connections only to its master. The master's replies are interpreted with
    `classify` and `advance`, as the replica itself does.
    """
    walk: list[StateChange] = []
    step, connection = ReplState.CONNECT, -1
    pending: list[ReplState] = []  # commands that were sent and not yet answered
    skipped = trc("handshake step", "skipped")
    for message in messages:
        if message.sent < since:
            continue
        arrived = message.sent if message.delivered is None else message.delivered
        if message.source == replica and message.kind == "open":
            if step is not ReplState.CONNECT:
                _record_transition(walk, message.sent, step, HandshakeEvent.LOST, "")
            connection, pending = message.connection, []
            step = _record_transition(walk, message.sent, ReplState.CONNECT, HandshakeEvent.YES, "")
        if message.connection != connection:
            continue
        if message.source == replica and message.kind == "data":
            pending += _handshake_steps(message.data)
            if step is ReplState.CONNECTING:
                step = _record_transition(walk, message.sent, step, HandshakeEvent.OPENED, "")
            if step is ReplState.TRANSFER and b"ACK" in message.data:
                step = _record_transition(
                    walk, message.sent, step, HandshakeEvent.LOADED, _line(message.data)
                )
        elif message.kind in {"fin", "rst"}:
            step = _record_transition(walk, arrived, step, HandshakeEvent.LOST, "")
            connection = -1
        elif message.kind == "data" and step in HANDSHAKE_STATES:
            for line in message.data.split(b"\r\n"):
                if not line or not pending or step not in HANDSHAKE_STATES:
                    continue
                # Skip steps whose command was not sent: a lab without a password sends no AUTH.
                while step in HANDSHAKE_STATES and step is not pending[0]:
                    step = _record_transition(walk, arrived, step, HandshakeEvent.YES, skipped)
                pending.pop(0)
                step = _record_transition(
                    walk, arrived, step, classify(step, line), line.decode("latin-1")
                )
    return walk


# The handshake state in which a replica awaits the reply to each command or REPLCONF option.
_STEP_BY_COMMAND = {
    b"ping": ReplState.RECEIVE_PING,
    b"auth": ReplState.RECEIVE_AUTH,
    b"listening-port": ReplState.RECEIVE_PORT,
    b"ip-address": ReplState.RECEIVE_IP,
    b"capa": ReplState.RECEIVE_CAPA,
    b"psync": ReplState.RECEIVE_PSYNC,
}


def failover(
    lab: SentinelLab | None = None, sentinel: Any = None, *, title: str = ""
) -> StatesView:
    """Return a diagram of the Sentinel failover state machine, drawn from its transition table.

    Args:
        lab: A Sentinel lab, in any world, whose logs are stepped through; None draws only the state
            machine.
        sentinel: The Sentinel whose failovers are followed; None means the last elected leader, or
            else the first Sentinel.
        title: The title; a default is used if empty.
    """
    machine = {
        state.value: {
            outcome.value: transition.target.value
            for outcome, transition in stage.transitions.items()
        }
        for state, stage in FAILOVER.items()
    }
    descriptions = {state.value: tr(stage.does) for state, stage in FAILOVER.items()}
    steps: Sequence[StateChange] = ()
    heading = title or tr("How a Sentinel replaces a master")
    if lab is not None:
        events = list(lab.events)
        elected = [event.node for event in events if event.kind == "+elected-leader"]
        leader = str(sentinel or (elected or [lab.sentinels[0].name])[-1])
        steps = trace_failover(events, leader)
        heading = title or tr("How {leader} replaces the master", leader=leader)
    return StatesView(
        machine, title=heading, says=descriptions, walk=steps, labels=_FAILOVER_LABELS
    )


def election(*, title: str = tr_noop("How a replica is elected")) -> StatesView:
    """Return a diagram of a cluster replica's election, drawn from its transition table."""
    names = {stage: "idle" if stage.value == "none" else stage.value for stage in ELECTION}
    machine: dict[str, dict[str, str]] = {}
    for stage, step in ELECTION.items():
        machine[names[stage]] = {
            outcome.value: names[target] for outcome, target in step.transitions.items()
        }
        # The table returns a winner to its first state, because it is no longer a replica.
        if ElectionOutcome.ELECTED in step.transitions:
            machine[names[stage]][ElectionOutcome.ELECTED.value] = "elected"
            machine["elected"] = {}
    descriptions = {
        names[stage]: trc("state", "waits for {event}", event=tr(step.waits_for))
        for stage, step in ELECTION.items()
    }
    descriptions["elected"] = tr("becomes a master and takes over the slots")
    shown = {
        "idle": trc("state", "idle"),
        "delayed": trc("state", "delayed"),
        "voting": trc("state", "voting"),
        "expired": trc("state", "expired"),
        "elected": trc("state", "elected"),
    }
    return StatesView(machine, title=title, says=descriptions, names=shown)


# A slot's states before, during and after a migration, on the target and on the source node.
_SLOT_STATES_BY_END = {
    "target": (SlotState.ELSEWHERE, SlotState.IMPORTING, SlotState.OWNED),
    "source": (SlotState.OWNED, SlotState.MIGRATING, SlotState.ELSEWHERE),
}


def slot_migration(end: Literal["source", "target"], *, title: str = "") -> StatesView:
    """Return a diagram of the CLUSTER SETSLOT transitions at one end of a slot migration.

    Raises:
        ValueError: `end` is neither "source" nor "target".
    """
    if end not in _SLOT_STATES_BY_END:
        raise ValueError(f"the ends of a move are 'source' and 'target', not {end!r}")
    path = _SLOT_STATES_BY_END[end]
    machine = {
        state.value: {
            form.value: to.value
            for form, to in migration.TRANSITIONS[state].items()
            if (state is path[1]) != (to is path[1])
        }
        for state in path
    }
    descriptions = {state.value: tr(migration.CLIENT_BEHAVIOR[state]) for state in path}
    shown = {
        SlotState.ELSEWHERE.value: trc("state", "elsewhere"),
        SlotState.IMPORTING.value: trc("state", "importing"),
        SlotState.OWNED.value: trc("state", "owned"),
        SlotState.MIGRATING.value: trc("state", "migrating"),
    }
    titles = {
        "source": tr("CLUSTER SETSLOT at the source"),
        "target": tr("CLUSTER SETSLOT at the target"),
    }
    return StatesView(machine, title=title or titles[end], says=descriptions, names=shown)


def trace_failover(events: Iterable[Event], sentinel: str) -> list[StateChange]:
    """Derive the transitions of a Sentinel's failovers from its events.

    A transition is identified by the first log line that is unique to it among those leaving the
    state. A superseded failover is identified by the event that superseded it. A Sentinel that
    exits forgets its failover.
    """
    walk: list[StateChange] = []
    state = FailoverState.NONE
    for event in events:
        if event.node != sentinel:
            continue
        if event.kind in _EXIT_EVENTS and state is not FailoverState.NONE:
            state = FailoverState.NONE
            walk.append(StateChange(event.time, state.value, "", "", event.kind))
        outcome = _outcome(state, event.kind)
        if outcome is not None:
            target = FAILOVER[state].transitions[outcome].target
            detail = f"{event.kind} {event.detail}".rstrip()
            walk.append(StateChange(event.time, target.value, state.value, outcome.value, detail))
            state = target
    return walk


# The kinds of lab events that end a node's process.
_EXIT_EVENTS = frozenset({"kill", "crash", "stop"})
# The Sentinel events that make a failover in progress obsolete.
_SUPERSEDING_EVENTS = frozenset({"+config-update-from", "+reset-master"})


def _outcome(state: FailoverState, kind: str) -> Outcome | None:
    """Return the outcome of a state that an event indicates, or None if it indicates none."""
    transitions = FAILOVER[state].transitions
    if kind in _SUPERSEDING_EVENTS and Outcome.OVERTAKEN in transitions:
        return Outcome.OVERTAKEN
    for outcome, transition in transitions.items():
        # Sentinels that only vote also log a new epoch.
        if any(line.kind == kind and line.about != "epoch" for line in transition.lines):
            return outcome
    return None


def _handshake_steps(data: bytes) -> list[ReplState]:
    """Return the handshake steps for the commands in a replica's message."""
    found = []
    for words in RequestParser().feed(data):
        word = words[1] if words[0].lower() == b"replconf" else words[0]
        step = _STEP_BY_COMMAND.get(word.lower())
        if step is not None:
            found.append(step)
    return found


def _record_transition(
    walk: list[StateChange], time: float, step: ReplState, answer: HandshakeEvent, detail: str
) -> ReplState:
    """Append a handshake transition to `walk` if it is legal, and return the resulting state."""
    try:
        target = advance(step, answer)
    except IllegalTransitionError:
        return step
    walk.append(StateChange(time, target.value, step.value, answer.value, detail))
    return target


def _line(data: bytes) -> str:
    """Return a RESP command as one line of words."""
    return " ".join(part.decode("latin-1") for part in data.split(b"\r\n")[2::2])


@fallback_for("states")
def _states_fallback(recording: Recording) -> str:
    meta: Any = recording.meta
    names, answers = meta.get("names", {}), meta.get("answers", {})
    rows = [
        [names.get(state, state), answers.get(answer, answer), names.get(target, target)]
        for state, answer, target in meta["edges"]
    ]
    head = (
        trc("state table", "state"),
        trc("state table", "trigger"),
        trc("state table", "next state"),
    )
    return table_html(head, rows)
