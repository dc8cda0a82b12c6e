"""`FaultInjector`: the one way in which a lab's processes, network and clocks are changed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property
from itertools import permutations, product
from typing import TYPE_CHECKING, Any, cast
from weakref import proxy

from redislab.labs.core.faults.counts import (
    URL,
    FaultCounts,
    Progress,
    Scope,
    count,
    has_changed_data,
    has_met_effects,
    is_met,
)
from redislab.labs.core.faults.ledger import Injection, Ledger
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.faults.takeovers import Takeovers
from redislab.labs.core.network import Side, host_names, partition_sides
from redislab.worlds.base import CLIENT, WorldError, check_seconds, directions

if TYPE_CHECKING:
    from redislab.labs.core.changes import Changes
    from redislab.labs.core.faults.roles import Roles
    from redislab.labs.core.observer import Observer
    from redislab.labs.lab import Lab
    from redislab.labs.scenarios.recorder import Recorder
    from redislab.worlds.meter import Item, Meter
    from redislab.worlds.real.endpoint import Endpoint
    from redislab.worlds.real.world import RealWorld


class FaultInjector:
    """Applies faults to a lab's world, and keeps the ledger in step with it.

    Args:
        lab: The lab, of which it uses only public members. It doesn't keep the lab alive.
        recorder: Records each fault for a replay.
        changes: Knows the removed nodes, which the end of a fault must not restart.
        roles: Knows the Sentinels, and is notified of each restart.
        observer: Knows whether a master's data has changed.

    Attributes:
        ledger: The active faults, whether the lab's own methods or `lab.faults` injected them.
        takeovers: What keeps a replica from ending a test's outage.
        endpoint: The URL in front of the lab, if it has one.
        watched_from: The `traffic` when the current test began, or None outside a test.
    """

    def __init__(
        self, lab: Lab, recorder: Recorder, changes: Changes, roles: Roles[Lab], observer: Observer
    ) -> None:
        self._lab: Lab = proxy(lab)
        self._recorder, self._changes, self._roles = recorder, changes, roles
        self._observer = observer
        self.ledger = Ledger()
        self.takeovers = Takeovers(roles, self.ledger)
        self.endpoint: Endpoint | None = None
        self.watched_from: int | None = None
        self._unreachable: set[str] = set()  # the nodes that drop the client's handshakes

    def apply(self, fault: str, *hosts: str, **arguments: Any) -> None:
        """Validate one of the lab's own faults or repairs, apply it, record it and track it."""
        row, ledger = FAULT_TYPES[fault], self.ledger
        if row.target == "host" and self._lab.backend.name != "sim":
            raise WorldError(f"the world {self._lab.world!r} cannot set a clock: use world='sim'")
        injection = self.injection(fault)
        at_node = [x.injection for x in ledger.entries.values() if hosts == (x.node,)]
        self._note_progress(*at_node)  # a dead or frozen master can't be asked
        with self._recorder.fault(fault, *hosts, **arguments):
            if fault == "heal" and ledger.cuts():
                self._settle_endpoint()
            is_shared = fault == "delay" and ledger.find("delay", *hosts)
            method = getattr(self._lab.backend, fault)
            method(*hosts, **self._total(hosts, arguments) if is_shared else arguments)
            self._track(fault, hosts, arguments)
        self._note_progress(*at_node)  # and one that has restarted counts anew
        self._update_handshakes()
        if ledger.is_inside_fault:
            return
        if row.is_repair or arguments.get("rate") == 1:
            for entry in ledger.spent():
                if entry.injection is not None:
                    self.finish(entry.injection)
        else:
            ledger.history.append(injection)

    def partition(self, sides: Iterable[Side], between: Side) -> None:
        """Cut every link between the sides, as one action."""
        named, others = tuple(tuple(host_names(side)) for side in sides), tuple(host_names(between))
        groups = partition_sides(self._lab.backend.hosts, named, others)
        injection = self.injection("partition")
        with self._recorder.fault("partition", sides=named, between=others):
            self._lab.backend.partition(groups)
        self.ledger.history.append(injection)
        for side, other in permutations(groups, 2):
            for link in product(side, other):
                self.ledger.add("cut", *link)
        self._update_handshakes()

    def release(self, number: int) -> None:
        """End the effects of a fault of `faults`, except those that another one holds too."""
        ledger, world = self.ledger, self._lab.backend
        held = ledger.release(number)
        ended = [each for each in held if not ledger.find(each.kind, *each.hosts)]
        rejoining = (x.hosts[0] for x in ended if x.kind == "cut" and CLIENT not in x.hosts)
        waking = (x.hosts[0] for x in ended if x.kind in {"pause", "down"})
        self._roles.prepare_return([*filter(self._is_running_node, rejoining), *waking])
        if healed := {frozenset(x.hosts): x.hosts for x in reversed(ended) if x.kind == "cut"}:
            self._settle_endpoint()
        for a, b in reversed(healed.values()):
            world.heal(a, b)  # which also ends a delay, and a cut in the other direction
            for source, target in {(a, b), (b, a)} & set(ledger.cuts()):
                world.cut(source, target, "a->b")
            if ledger.find("delay", a, b):
                world.delay(a, b, *ledger.delay_between(a, b))
        self._update_handshakes()
        for each in held:
            if each.kind == "delay":
                a, b = each.hosts
                world.delay(a, b, *ledger.delay_between(a, b))
            elif each in ended and each.kind == "pause":
                self._lab.resume(each.hosts[0])
            elif (
                each in ended and each.kind == "down" and each.hosts[0] not in self._changes.removed
            ):
                self._lab.restart(each.hosts[0])

    @property
    def traffic(self) -> int:
        """A number that grows whenever a client connects to the lab or sends it something."""
        return self._lab.backend.client_traffic() + (self.endpoint.traffic if self.endpoint else 0)

    def injection(self, fault: str, node: str = "", scope: Scope | None = None) -> Injection:
        """Describe a fault that is about to begin, and with a scope, begin to count for it."""
        began = Injection(fault, self.traffic, self._lab.now, node=node, scope=scope)
        began.was_in_use = began.traffic != (self.watched_from or 0)
        if scope is not None:
            self._meter.is_on = True
            began.began = self._meter.read()
            if scope.is_at_replication:
                began.progress = self._observer.progress(node) or Progress(0, 0, 0)
        return began

    def finish(self, fault: Injection) -> None:
        """Stop counting for a fault."""
        if fault.ended is None:
            self.settle()
            self._note_progress(fault)
            fault.ended = self._meter.read()

    def settle(self) -> None:
        """Wait until `traffic` and the counts include what the clients have sent so far."""
        with suppress(ReferenceError):  # a fault's counts outlive its lab
            if not self._lab.closed:
                if self.endpoint is not None:
                    self.endpoint.drain()
                self._lab.backend.settle_clients()

    def deliver_breaks(self) -> None:
        """Wait until clients can see which connections the nodes have closed so far.

        Otherwise chance decides whether a client reconnects first, or gets an error.
        """
        self._lab.backend.settle_clients()
        if self.endpoint is not None:
            self.endpoint.drain()

    def seen_during(self, fault: Injection) -> Counter[Item]:
        """Return what the clients did at any node while a fault lasted."""
        now = self._meter.read() if fault.ended is None else fault.ended
        return now - fault.began + fault.waiting

    def counts(self, fault: Injection) -> FaultCounts:
        """Return what a fault of `lab.faults` has done to the clients."""
        errors, scope = FAULT_TYPES[fault.name].errors, fault.scope or Scope(())
        return count(self.seen_during(fault), scope, errors, fault.lost_replies)

    def was_met(self, fault: Injection) -> bool:
        """Return whether a client has met a fault. To lose an idle connection isn't enough."""
        row, scope = FAULT_TYPES[fault.name], fault.scope or Scope(())
        self._note_progress(fault)
        if fault.is_void or fault.progress is not None:
            return False
        during = self.seen_during(fault)
        if is_met(during, scope, self.counts(fault), row.evidence):
            return True
        since = during if fault.lasts else self._meter.read() - fault.began
        return has_met_effects(row, scope, during, since, was_in_use=fault.was_in_use)

    def serve_at(self, endpoint: Endpoint) -> None:
        """Take note of the URL in front of the lab."""
        self.endpoint, meter = endpoint, self._meter
        nodes = {each.port: name for name, each in self._lab.nodes.items()}
        endpoint.on_refused = lambda address: meter.add_refusal(CLIENT, nodes.get(address[1], ""))
        endpoint.on_interrupted = lambda at: meter.add(CLIENT, nodes.get(at[1], ""), "interrupted")
        endpoint.on_dropped = lambda: meter.add(CLIENT, URL, "connection")
        endpoint.drop_handshakes(is_on=False)  # the previous lab may have ended in a partition

    @contextmanager
    def accepting_handshakes(self) -> Iterator[None]:
        """Let the nodes accept connections from the client's address, even in a partition."""
        if self._unreachable:
            self._drop_handshakes(set())
        try:
            yield
        finally:
            self._update_handshakes()

    @cached_property
    def _meter(self) -> Meter:
        return self._lab.backend.meter

    def url_connections(self, node: str) -> set[str]:
        """Return the connections that came through the URL, as `CLIENT LIST` on a node has them."""
        if self.endpoint is None:
            return set()
        seen = cast("RealWorld", self._lab.backend).addresses_seen_by(node, self.endpoint.sources())
        return {f"{host}:{port}" for host, port in seen}

    def _note_progress(self, *faults: Injection | None) -> None:
        """Check whether data has changed behind these partitions, which then stop waiting."""
        for fault in faults:
            if fault is None or fault.progress is None or fault.ended is not None:
                continue
            with suppress(ReferenceError):  # a fault's counts outlive its lab
                if not self._lab.closed and (now := self._observer.progress(fault.node)):
                    fault.progress = None if has_changed_data(fault.progress, now) else now

    def _is_running_node(self, host: str) -> bool:
        return host in self._lab.nodes and self._roles.is_running(host)

    def _track(self, fault: str, hosts: Sequence[str], arguments: Mapping[str, Any]) -> None:
        ledger = self.ledger
        match fault:
            case "cut":
                for link in directions(hosts[0], hosts[1], arguments["direction"]):
                    ledger.add("cut", *link)
            case "delay":
                ledger.add("delay", *hosts, **arguments)
            case "heal":
                ledger.clear({"cut", "delay"}, *hosts)
            case "drift" if arguments["rate"] == 1:
                ledger.clear({"drift"}, *hosts)
            case "drift":
                ledger.add("drift", *hosts)
            case "pause" if self._lab.backend.state(hosts[0]) == "paused":
                ledger.add("pause", *hosts)
            case "resume":
                ledger.clear({"pause"}, *hosts)
            case "kill" | "power_off":
                ledger.clear({"pause"}, *hosts)
                ledger.add("down", *hosts)
            case "restart":
                ledger.clear({"pause", "down"}, *hosts)
                self._changes.note_restart(hosts[0])
                self._roles.note_restart(hosts[0])
                for undo in dict.fromkeys(x.undo for x in ledger.entries.values() if x.undo):
                    undo.on_restart(hosts[0])

    def _total(self, link: Sequence[str], delay: Mapping[str, Any]) -> dict[str, float]:
        """Add the delays that other faults hold on a link to a new one."""
        others = self.ledger.held_by_others("delay", *link)
        return {
            name: check_seconds(delay[name], name) + sum(getattr(each, name) for each in others)
            for name in ("seconds", "jitter")
        }

    def _update_handshakes(self) -> None:
        """Let new connections hang at a deployment's addresses that the client is cut off from."""
        if self.endpoint is None:
            return
        nodes = set(self._lab.nodes)
        cut = {host for link in self.ledger.cuts() if CLIENT in link for host in link} & nodes
        # The URL connects from the client's address, so servers only drop if the URL does.
        unreachable = cut if cut == nodes else cut & set(self._roles.named("sentinel"))
        if unreachable != self._unreachable:
            if cut == nodes:
                self.endpoint.drop_handshakes(is_on=True)
                self.endpoint.settle()
            self._drop_handshakes(unreachable)
            self.endpoint.drop_handshakes(is_on=cut == nodes)

    def _drop_handshakes(self, nodes: set[str]) -> None:
        self._unreachable = nodes
        cast("RealWorld", self._lab.backend).drop_handshakes(nodes)

    def _settle_endpoint(self) -> None:
        """Let the URL pass on that a client has given up, before a cut ends."""
        if self.endpoint is not None:
            self.endpoint.settle()
