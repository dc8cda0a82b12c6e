"""`Recorder`: the part of a lab that records each action, with its time, for replay.

The seed and these actions are all that a replay needs (`scenario.py`). In "sim", the replay is
byte-identical if the lab's polls (its status queries to the nodes) are repeated too, because each
poll sends messages and takes time. So polls are recorded as well; those at a steady interval share
one entry.

Commands that a user sends through `lab.client()` are recorded only by the lab types that call
`traffic` (see `client_traffic.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any
from weakref import proxy, ref

import redis

from redislab import redis_adapter
from redislab.labs.core.faults.table import FAULT_TYPES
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
from redislab.worlds.address_plans import current_plan
from redislab.worlds.base import CLIENT, OBSERVER, host_name

if TYPE_CHECKING:
    from redislab.labs.lab import Lab


class Recorder:
    """Adds what is done to a lab to its history.

    Attributes:
        history: The actions so far.
        known_hosts: The clients' hosts that a replay will have created.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab: Lab = proxy(lab)
        self.history = History()
        self.known_hosts = {CLIENT, OBSERVER}
        self._addresses = current_plan()
        self._traffic_recorder, self._traffic_replayer = TrafficRecorder(), TrafficReplayer()

    @contextmanager
    def before(self, do: ActionName, a: str, **fields: Any) -> Iterator[None]:
        """Record an action before the block; mark it on a Redis error, drop it on other errors."""
        action = Action(self._lab.now, do, a, **fields)
        self.history.add(action)
        try:
            yield
        except redis.RedisError as failure:
            self.history.amend(action, _mark_refused(action, failure))
            raise
        except Exception:
            self.history.amend(action)
            raise

    @contextmanager
    def after(self, do: ActionName, a: str = "", **options: Any) -> Iterator[None]:
        """Record the block as one action after it ends, unless the lab itself raises an error.

        Nested operations are not recorded, because a replay repeats them anyway. An action that
        fails with a Redis error is still recorded, because it may have been partly applied.
        """
        action = Action(self._lab.now, do, a, options=copy_containers(options))
        try:
            with suppress_recording():
                yield
        except redis.RedisError as failure:
            self.history.add(_mark_refused(action, failure))
            raise
        self.history.add(action)

    @contextmanager
    def poll(self, do: ActionName) -> Iterator[None]:
        """Record the block as one poll of the nodes."""
        began = self._lab.now
        try:
            with suppress_recording():
                yield
        finally:
            # Real-time runs are not reproducible anyway, so their polls are not recorded.
            if self._lab.world == "sim" and not self._lab.closed:
                self.history.add_poll(
                    do, began, self._lab.now, brief=bool(self._lab._observer.sections)
                )

    @contextmanager
    def fault(self, fault: str, *hosts: str, **arguments: Any) -> Iterator[dict[str, Any]]:
        """Record a fault or a repair as one action, whose steps a replay repeats by itself.

        The context's value is the arguments to record, which the block may add to.
        """
        row, began, refusal = FAULT_TYPES[fault], self._lab.now, None
        try:
            with suppress_recording():
                yield arguments
        except Exception as failure:
            # If it has queried the nodes before it gave up, a replay must do that too.
            is_simulated = row.is_composite and self._lab.world == "sim"
            if not (is_simulated and self._lab.now > began):
                raise
            refusal = failure
        is_idle_query = fault == "faults.masters" and (
            self._lab.world != "sim" or self._lab.now == began
        )
        if not (is_idle_query or row.needs_url):
            action = Action.of_fault(began, fault, hosts, arguments)
            self.history.add(action if refusal is None else _mark_refused(action, refusal))
        if refusal is not None:
            raise refusal

    def register_host(self, at: str) -> None:
        """Record a client's host when it is first used, so that later faults can refer to it."""
        at = host_name(at)
        if at not in self.known_hosts:
            self.known_hosts.add(at)
            self.history.add(Action(self._lab.now, "host", at))

    def traffic(self, client: redis.Redis, name: str, at: str) -> redis.Redis:
        """Record everything that a cell's client sends, and return the client."""
        host = "" if at == CLIENT else host_name(at)
        recorder = ref(self)  # weak, because the client and this callback may outlive the lab

        def on_send(connection_id: int, data: bytes | None) -> None:
            with suppress(ReferenceError):  # a lab that was dropped is closing its clients
                if (found := recorder()) and not found._lab.closed:
                    found.history.add_traffic(found._lab.now, name, host, connection_id, data)

        if at != OBSERVER:
            self._traffic_recorder.attach(client, on_send)
        return client

    def replay_bytes(self, node: str, at: str, options: Mapping[str, Any]) -> None:
        """Resend recorded client traffic, given the options of a "say" action."""
        name, data = self._lab.find(node).name, decode_traffic(options)
        self.history.add_traffic(
            self._lab.now, name, "" if at == CLIENT else at, options["line"], data
        )
        with suppress_recording():
            self._traffic_replayer.send(options["line"], data, lambda: self._open_socket(name, at))

    def scenario(self, kind: LabKind, arguments: Mapping[str, Any]) -> Scenario:
        """Return the actions so far as a scenario; raise ValueError as `Lab.scenario` does."""
        if not self.history.is_complete:
            raise ValueError(
                f"too much client traffic to record: the limit is {TRAFFIC_SENDS_MAX:,} sends or"
                f" {TRAFFIC_BYTES_MAX // 2**20} MB"
            )
        setup = kind.serialize_setup(arguments)
        canonical = kind.canonical_names(setup, len(self._lab.nodes))
        names = dict(zip(self._lab.nodes, canonical, strict=False))
        actions = serialize_actions(each.renamed(names) for each in self.history.actions)
        return Scenario(self._lab.seed, self._lab.now, setup, actions, kind.name, self._addresses)

    def close(self) -> None:
        """Close the sockets of replayed clients. Simulated ones close with their world."""
        if self._lab.world != "sim":
            self._traffic_replayer.close()

    def _open_socket(self, node: str, at: str) -> Any:
        options: dict[str, Any] = {}
        connection_class: Any = self._lab.backend.connection_class(at, options)
        handle = self._lab.find(node)
        connection = connection_class(host=handle.host, port=handle.port, **options)
        sock: Any = redis_adapter.open_socket(connection)
        if self._lab.world == "sim":
            sock.discard_input()  # reads aren't recorded, so a replayed client keeps up
        return sock


def _mark_refused(action: Action, failure: Exception) -> Action:
    """Return a copy of an action with an error's first line in `refused`."""
    return replace(action, refused=str(failure).partition("\n")[0] or "no answer")
