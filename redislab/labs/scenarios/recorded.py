"""`RecordedLab`: the base class that records each action on a lab, with its time, for replay.

The seed and these actions are all that a replay needs (`scenario.py`). In "sim", the replay is
byte-identical if the lab's polls (its status queries to the nodes) are repeated too, because each
poll sends messages and takes time. So polls are recorded as well; those at a steady interval share
one entry.

Commands that a user sends through `lab.client()` are recorded only by the lab types that call
`_record_traffic` (see `client_traffic.py`).
"""

# ruff: noqa: D102 - an override inherits its docstring

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar, Self, cast
from weakref import ref

import redis

from redislab import redis_adapter
from redislab.labs.core.arguments import config_directives
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.lab import NodeRef
from redislab.labs.core.network import NetworkLab
from redislab.labs.scenarios.actions import Action, ActionName
from redislab.labs.scenarios.client_traffic import (
    TRAFFIC_BYTES_MAX,
    TRAFFIC_SENDS_MAX,
    TrafficRecorder,
    TrafficReplayer,
    decode_traffic,
)
from redislab.labs.scenarios.history import History, copy_containers, suppress_recording
from redislab.labs.scenarios.kinds import LabKind
from redislab.labs.scenarios.scenario import Scenario, serialize_actions
from redislab.labs.scenarios.validation import require_number
from redislab.worlds.base import CLIENT, OBSERVER, NodeHandle, WorldError, host_name

if TYPE_CHECKING:
    from redislab.views.core.display import View


class RecordedLab(NetworkLab):
    """A lab that records its actions, so that it can be replayed and forked."""

    _kind: ClassVar[LabKind]
    _changed_arguments: Mapping[str, Any] = {}  # each change replaces the object

    def __init__(self, arguments: Mapping[str, Any], **options: Any) -> None:
        """Validate and record the constructor arguments, then create the world."""
        # `arguments` is `locals()` at the start of a subclass's `__init__`, plus its extra options.
        # Drop `self`, because the reference cycle would keep an unused lab alive.
        recorded = {k: copy_containers(v) for k, v in arguments.items() if v is not self}
        self._kind.check(recorded)
        self._init_recording(recorded)
        super().__init__(arguments["world"], arguments["seed"], **options)

    def _init_recording(self, arguments: Mapping[str, Any]) -> None:
        """Set up the recording state for a lab with these constructor arguments."""
        self._arguments = arguments
        self._history = History()
        self._adopted: list[ref[RecordedLab]] = []
        self._traffic_recorder, self._traffic_replayer = TrafficRecorder(), TrafficReplayer()
        self._hosts_known = {CLIENT, OBSERVER}

    @property
    def actions(self) -> tuple[Action, ...]:
        """The recorded actions so far, including the lab's own polls of its nodes."""
        return tuple(self._history.actions)

    def run_for(self, seconds: float) -> None:
        self._run_without_polling(seconds)

    def _run_without_polling(self, seconds: float) -> None:
        """Run the lab for a number of seconds, without the automatic polls of a subclass."""
        super().run_for(seconds)
        self._history.add_elapsed(seconds)

    @contextmanager
    def _applying(self, fault: str, *hosts: str, **arguments: Any) -> Iterator[dict[str, Any]]:
        """Record a fault or a repair as one action, whose steps a replay repeats by itself."""
        row, began, refusal = FAULT_TYPES[fault], self.now, None
        try:
            with suppress_recording():
                yield arguments
        except Exception as failure:
            # If it has queried the nodes before it gave up, a replay must do that too.
            is_simulated = row.is_composite and self.world == "sim"
            if not (is_simulated and self.now > began):
                raise
            refusal = failure
        is_idle_query = fault == "faults.masters" and (self.world != "sim" or self.now == began)
        if not (is_idle_query or row.needs_url):
            action = Action.of_fault(began, fault, hosts, arguments)
            self._history.add(action if refusal is None else _mark_refused(action, refusal))
        if refusal is not None:
            raise refusal

    def view(self, name: str = "") -> View:
        """Return a view of the lab: interactive in a notebook, and a recording on a book page.

        Args:
            name: The view, for labs that have several.

        Raises:
            ValueError: The lab has no such view.
        """
        from redislab.views.lab_views import view_of

        return view_of(self, name)

    # -- scenarios and replay --------------------------------------------------------------------

    def scenario(self) -> Scenario:
        """Return the lab's arguments and actions so far, as a scenario that can be replayed.

        Raises:
            ValueError: An argument cannot be serialized as JSON, or the cells' clients have sent
                more traffic than a scenario can hold.
        """
        if not self._history.is_complete:
            raise ValueError(
                f"too much client traffic to record: the limit is {TRAFFIC_SENDS_MAX:,} sends or"
                f" {TRAFFIC_BYTES_MAX // 2**20} MB"
            )
        setup = self._kind.serialize_setup(self._arguments)
        canonical = self._kind.canonical_names(setup, len(self.nodes))
        names = dict(zip(self.nodes, canonical, strict=False))
        actions = serialize_actions(each.renamed(names) for each in self.actions)
        return Scenario(self.seed, self.now, setup, actions, self._kind.name)

    @classmethod
    def from_scenario(
        cls,
        scenario: Scenario | str | bytes,
        until: float | None = None,
        *,
        world: str | None = None,
    ) -> Self:
        """Create a lab and replay a scenario on it.

        Args:
            scenario: A `Scenario` or its JSON.
            until: The lab time to stop at, in seconds. None replays to the end.
            world: The world to run in. None means the scenario's own.

        Raises:
            ValueError: The scenario is invalid or for another type of lab. The message says why.
        """
        return cast("Self", cls._read_scenario(scenario).play(until, world=world))

    @classmethod
    def _read_scenario(cls, scenario: Scenario | str | bytes) -> Scenario:
        """Parse a scenario for this type of lab; raise ValueError as `from_scenario` does."""
        if not isinstance(scenario, Scenario):
            scenario = Scenario.from_json(scenario)
        if scenario.lab != cls._kind.name:
            raise ValueError(f"this scenario is for lab {scenario.lab!r}, not {cls._kind.name!r}")
        return scenario

    def fork(self, at: float | None = None) -> Self:
        """Return a new lab with the same history up to a given time, by replaying it.

        This lab is not changed. The fork closes when this lab is closed, when its cell runs again,
        or when you drop it. What your own clients have sent is replayed only in a `SingleLab` or a
        `ReplicationLab`; elsewhere, use `cli` or a writer.

        Args:
            at: The lab time to fork at, in seconds. None means now.

        Raises:
            WorldError: The world is not "sim", so the run is not reproducible.
        """
        if self.world != "sim":
            raise WorldError(f"a run in the world {self.world!r} cannot be replayed: use 'sim'")
        scenario = self.scenario()
        ends = math.inf if at is None else require_number(at, "a moment", -math.inf)
        other = scenario.play(min(ends, scenario.seconds))
        self._adopt(other)
        return cast("Self", other)

    def _brief_snapshot(self) -> Any:
        """Return a cheaper snapshot: in "sim", `info` has only the replication and keyspace fields.

        A view takes four snapshots per second, and the rest of INFO is most of their cost.
        """
        self._info_sections = ("replication", "keyspace") if self.world == "sim" else ()
        try:
            return self.snapshot()
        finally:
            self._info_sections = ()

    # -- changes to a running lab ----------------------------------------------------------------

    @property
    def _current_nodes(self) -> list[NodeHandle]:
        """The nodes that have not been removed, in start order."""
        return [handle for name, handle in self.nodes.items() if name not in self._removed]

    @property
    def _current_arguments(self) -> dict[str, Any]:
        """The constructor arguments, with what `configure` or `reload` has changed since."""
        config = {**(self._arguments.get("config") or {}), **self._changed_config}
        return {**self._arguments, **self._changed_arguments, "config": config}

    def _retire(self, name: str) -> None:
        """Stop a node, and leave it out of the lab's snapshots until it is restarted."""
        if self._world.state(name) in {"running", "paused"}:
            self.kill(name)
        self._removed |= {name}
        self._ledger.clear({"down"}, name)

    def _set_config(self, servers: Iterable[NodeHandle], config: Mapping[str, Any]) -> list[str]:
        """Set directives on servers and in their files; return those that did not answer."""
        directives = config_directives(config)
        if not directives:
            return []
        commands = [("CONFIG", "SET", *pair) for pair in directives.items()]
        missed = self._send_to_each(servers, *commands, ("CONFIG", "REWRITE"))
        self._changed_config = {**self._changed_config, **directives}
        return missed

    def _send_to_each(self, nodes: Iterable[NodeHandle], *commands: Sequence[object]) -> list[str]:
        """Send commands to nodes, past all network faults; return those that did not answer."""
        missed = []
        for name in (each.name for each in nodes):
            # Fetching INFO also replaces a connection that predates a restart.
            if self._fetch_info(name) is None:
                missed.append(name)
                continue
            client: Any = self._observer(name)
            for command in commands:
                client.execute_command(*command)
        return missed

    # -- recording hooks -------------------------------------------------------------------------

    @contextmanager
    def _starting_up(self) -> Iterator[None]:
        """Wrap the startup of the nodes, and begin recording actions once it has finished."""
        with super()._starting_up():
            yield
        self._history.is_started = True

    def cli(self, command: str, node: NodeRef | None = None, *, password: str | None = None) -> str:
        options = {"command": command} | ({} if password is None else {"password": password})
        name = self._node_or_default(node)
        with self._record_after("cli", name, **options):
            return super().cli(command, name, password=password)

    def _record_traffic(self, client: redis.Redis, node: NodeRef, at: str) -> redis.Redis:
        """Record everything that a cell's client sends, and return the client."""
        name, host = self._node_name(node), "" if at == CLIENT else host_name(at)
        lab = ref(self)  # weak, because the world keeps the client and this callback alive

        def on_send(connection_id: int, data: bytes | None) -> None:
            owner = lab()
            if owner is not None and not owner.closed:
                owner._history.add_traffic(owner.now, name, host, connection_id, data)

        if at != OBSERVER:
            self._traffic_recorder.attach(client, on_send)
        return client

    def _replay_bytes(self, node: NodeRef, at: str, options: Mapping[str, Any]) -> None:
        """Resend recorded client traffic, given the options of a "say" action."""
        data, name = decode_traffic(options), self._node_name(node)
        self._history.add_traffic(self.now, name, "" if at == CLIENT else at, options["line"], data)
        with suppress_recording():
            self._traffic_replayer.send(options["line"], data, lambda: self._open_socket(name, at))

    def _open_socket(self, node: str, at: str) -> Any:
        options: dict[str, Any] = {}
        connection_class: Any = self._world.connection_class(at, options)
        handle = self.find(node)
        connection = connection_class(host=handle.host, port=handle.port, **options)
        sock: Any = redis_adapter.open_socket(connection)
        if self.world == "sim":
            sock.discard_input()  # reads aren't recorded, so a replayed client keeps up
        return sock

    @contextmanager
    def _record_after(self, do: ActionName, a: str = "", **options: Any) -> Iterator[None]:
        """Record the block as one action after it ends, unless the lab itself raises an error.

        Nested operations are not recorded, because a replay repeats them anyway. An action that
        fails with a Redis error is still recorded, because it may have been partly applied.
        """
        action = Action(self.now, do, a, options=copy_containers(options))
        try:
            with suppress_recording():
                yield
        except redis.RedisError as failure:
            self._history.add(_mark_refused(action, failure))
            raise
        self._history.add(action)

    @contextmanager
    def _record_before(self, do: ActionName, a: str, **fields: Any) -> Iterator[None]:
        """Record an action before the block; mark it on a Redis error, drop it on other errors."""
        action = Action(self.now, do, a, **fields)
        self._history.add(action)
        try:
            yield
        except redis.RedisError as failure:
            self._history.amend(action, _mark_refused(action, failure))
            raise
        except Exception:
            self._history.amend(action)
            raise

    @contextmanager
    def _record_poll(self, do: ActionName) -> Iterator[None]:
        """Record the block as one poll of the nodes."""
        began = self.now
        try:
            with suppress_recording():
                yield
        finally:
            # Real-time runs are not reproducible anyway, so their polls are not recorded.
            if self.world == "sim" and not self.closed:
                self._history.add_poll(do, began, self.now, brief=bool(self._info_sections))

    def _register_host(self, at: str) -> None:
        """Record a client's host when it is first used, so that later faults can refer to it."""
        at = host_name(at)
        if at not in self._hosts_known:
            self._hosts_known.add(at)
            self._history.add(Action(self.now, "host", at))

    def _adopt(self, other: RecordedLab) -> None:
        """Close another lab when this one closes. Does nothing if this lab is already closed."""
        if not self.closed:
            self._adopted.append(ref(other))

    def close(self) -> None:
        for each in self._adopted:
            other = each()
            if other is not None:
                other.close()
        super().close()
        if self.world != "sim":  # simulated sockets close with their world
            self._traffic_replayer.close()


def _mark_refused(action: Action, failure: Exception) -> Action:
    """Return a copy of an action with an error's first line in `refused`."""
    return replace(action, refused=str(failure).partition("\n")[0] or "no answer")
