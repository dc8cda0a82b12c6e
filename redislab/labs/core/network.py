"""`NetworkLab`: the base class of the labs that own their faults and know their masters."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import cached_property
from itertools import permutations, product
from typing import TYPE_CHECKING, Any, ClassVar, cast

from redislab.labs.core.arguments import WorldName, check_number
from redislab.labs.core.faults.faults import Faults
from redislab.labs.core.faults.ledger import Injection, Ledger
from redislab.labs.core.faults.roles import Roles
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.lab import Lab, NodeRef
from redislab.worlds.base import NodeHandle, WorldError, check_seconds, directions

if TYPE_CHECKING:
    from redislab.worlds.real.endpoint import Endpoint
    from redislab.worlds.real.world import RealWorld

# One side of a network partition: a node or several nodes.
Side = NodeRef | Iterable[NodeRef]
"""One side of a partition: a host or several hosts."""
RealNodes = bool | Collection[int] | None
"""The nodes that run real programs: all, none, those at these indexes, or None for the default."""


class NetworkLab(Lab):
    """A lab that tracks its active faults, whether its own methods or `faults` injected them."""

    _roles_class: ClassVar[type[Roles[Any]]] = Roles
    # What has changed since the start. Each change replaces the object.
    _removed: frozenset[str] = frozenset()
    _changed_config: Mapping[str, str] = {}
    _horizon = math.inf  # during a replay, the lab time at which to stop
    _stops_early = False  # whether that is before the end of the run
    _endpoint: Endpoint | None = None  # the URL in front of the lab

    def __init__(self, world: WorldName, seed: int, **options: Any) -> None:
        super().__init__(world, seed, **options)
        self._ledger = Ledger()

    @property
    def faults(self) -> Faults:
        """The faults of production, such as `lab.faults.failover()`, and the active ones."""
        return Faults(self)

    @cached_property
    def roles(self) -> Roles[NetworkLab]:
        """Which nodes are the masters and their replicas, in the same terms for every lab."""
        return self._roles_class(self)

    @property
    def cuts(self) -> tuple[tuple[str, str], ...]:
        """The active cuts, as (from, to)."""
        return tuple(dict.fromkeys((x.hosts[0], x.hosts[1]) for x in self._ledger.find("cut")))

    @property
    def delays(self) -> tuple[tuple[str, str, float], ...]:
        """The active delays, as (a, b, one-way seconds)."""
        links = {frozenset(each.hosts): each.hosts for each in self._ledger.find("delay")}
        return tuple((a, b, self._ledger.delay_between(a, b)[0]) for a, b in links.values())

    def partition(self, *sides: Side, between: Side = ()) -> None:
        """Partition the network, blocking all traffic between the sides.

        The hosts that you do not list form one more side, so `lab.partition(["redis-1", "client"])`
        isolates these two from all others. Earlier cuts remain. `heal` removes all of them.

        Args:
            sides: The hosts of each side: nodes, "client", and other hosts that have clients.
            between: Hosts that stay connected to all sides.

        Raises:
            ValueError: A host does not exist or is on two sides. Nothing is cut in that case.
        """
        named, others = tuple(tuple(host_names(side)) for side in sides), tuple(host_names(between))
        groups = partition_sides(self._world.hosts, named, others)
        injection = self._injection("partition")
        with self._applying("partition", sides=named, between=others):
            self._world.partition(groups)
        self._ledger.history.append(injection)
        for side, other in permutations(groups, 2):
            for link in product(side, other):
                self._ledger.add("cut", *link)

    def drift(self, node: NodeRef, rate: float) -> None:
        """Make a host's clock run fast or slow.

        Args:
            node: The host.
            rate: The seconds that its clock advances per second of lab time, such as 1.01.

        Raises:
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(rate, "rate must be a number, such as 1.01")
        self._apply("drift", str(node), rate=rate)

    def jump(self, node: NodeRef, seconds: float) -> None:
        """Step a host's clock forward or backward.

        Args:
            node: The host.
            seconds: The size of the step. A negative number sets the clock back.

        Raises:
            ValueError: The host's jumps would add up to more than 10,000,000,000 seconds ahead
                (2,500,000,000 in a cluster) or 1,700,000,000 back.
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(seconds, "seconds must be a number")
        self._apply("jump", str(node), seconds=seconds)

    # -- the one way in for faults ---------------------------------------------------------------

    def _apply(self, fault: str, *hosts: str, **arguments: Any) -> None:
        """Validate one of the lab's own faults or repairs, apply it, record it and track it."""
        row, ledger = FAULT_TYPES[fault], self._ledger
        if row.target == "host" and self._world.name != "sim":
            raise WorldError(f"the world {self.world!r} cannot set a clock: use world='sim'")
        injection = self._injection(fault)
        with self._applying(fault, *hosts, **arguments):
            if fault == "heal" and self.cuts:
                self._settle_endpoint()
            is_shared = fault == "delay" and ledger.find("delay", *hosts)
            super()._apply(
                fault, *hosts, **self._total(hosts, arguments) if is_shared else arguments
            )
            self._track(fault, hosts, arguments)
        if not (row.is_repair or ledger.is_inside_fault):
            ledger.history.append(injection)

    def _applying(
        self, fault: str, *hosts: str, **arguments: Any
    ) -> AbstractContextManager[dict[str, Any]]:
        """Return the context in which a row of the table is applied, for a subclass to record.

        Its value is the arguments to record, which the block may add to.
        """
        return nullcontext(arguments)

    def _track(self, fault: str, hosts: Sequence[str], arguments: Mapping[str, Any]) -> None:
        ledger = self._ledger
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
            case "pause" if self._world.state(hosts[0]) == "paused":
                ledger.add("pause", *hosts)
            case "resume":
                ledger.clear({"pause"}, *hosts)
            case "kill" | "power_off":
                ledger.clear({"pause"}, *hosts)
                ledger.add("down", *hosts)
            case "restart":
                ledger.clear({"pause", "down"}, *hosts)
                self._removed -= {hosts[0]}
                self.roles.note_restart(hosts[0])
                for undo in dict.fromkeys(x.undo for x in ledger.entries.values() if x.undo):
                    undo.on_restart(hosts[0])

    def _total(self, link: Sequence[str], delay: Mapping[str, Any]) -> dict[str, float]:
        """Add the delays that other faults hold on a link to a new one."""
        others = self._ledger.held_by_others("delay", *link)
        return {
            name: check_seconds(delay[name], name) + sum(getattr(each, name) for each in others)
            for name in ("seconds", "jitter")
        }

    def _release(self, number: int) -> None:
        """End the effects of a fault of `faults`, except those that another one holds too."""
        ledger, world = self._ledger, self._world
        held = ledger.release(number)
        ended = [each for each in held if not ledger.find(each.kind, *each.hosts)]
        if healed := {frozenset(x.hosts): x.hosts for x in reversed(ended) if x.kind == "cut"}:
            self._settle_endpoint()
        for a, b in reversed(healed.values()):
            world.heal(a, b)  # which also ends a delay, and a cut in the other direction
            for source, target in {(a, b), (b, a)} & set(self.cuts):
                world.cut(source, target, "a->b")
            if ledger.find("delay", a, b):
                world.delay(a, b, *ledger.delay_between(a, b))
        for each in held:
            if each.kind == "delay":
                a, b = each.hosts
                world.delay(a, b, *ledger.delay_between(a, b))
            elif each in ended and each.kind == "pause":
                self.resume(each.hosts[0])
            elif each in ended and each.kind == "down" and each.hosts[0] not in self._removed:
                self.restart(each.hosts[0])

    # -- the clients -----------------------------------------------------------------------------

    @property
    def _traffic(self) -> int:
        return self._world.client_traffic() + (self._endpoint.traffic if self._endpoint else 0)

    def _injection(self, fault: str) -> Injection:
        """Describe a fault that is about to begin. A waiting client gets it without a packet."""
        is_awaited = self._endpoint is not None and self._endpoint.has_waiting_client
        return Injection(fault, self._traffic - is_awaited, self.now)

    def _settle_endpoint(self) -> None:
        """Let the URL pass on that a client has given up, before a cut ends."""
        if self._endpoint is not None:
            self._endpoint.settle()

    def _url_connections(self, node: str) -> set[str]:
        """Return the connections that came through the URL, as `CLIENT LIST` on a node has them."""
        if self._endpoint is None:
            return set()
        seen = cast("RealWorld", self._world).addresses_seen_by(node, self._endpoint.sources())
        return {f"{host}:{port}" for host, port in seen}


def check_can_replicate(lab: Lab, node: NodeRef, master: NodeRef) -> None:
    """Raise WorldError if a server's version cannot replicate from the given master."""
    reason = replication_incompatibility(lab, node, master)
    if reason:
        raise WorldError(reason)


def replication_incompatibility(lab: Lab, node: NodeRef, master: NodeRef) -> str:
    """Return the reason why a server cannot replicate from a master, or "" if it can.

    redislab sends its data in the format of Redis 7.0, which older servers cannot read.
    """
    server, other = (lab.backend.server_of(str(each)) for each in (node, master))
    if server is None or other is None or not server.version < (7, 0) <= other.version:
        return ""
    return (
        f"{node} cannot replicate {master}: {server} cannot read the RDB format of Redis 7.0"
        " and later, which redislab uses. Use only real servers or only redislab servers"
    )


def partition_sides(
    hosts: Collection[str], sides: Iterable[Side], between: Side = ()
) -> list[Sequence[str]]:
    """Return the host names of each side of a partition, plus a side with all remaining hosts.

    Args:
        hosts: All hosts.
        sides: As for `NetworkLab.partition`.
        between: As for `NetworkLab.partition`.

    Raises:
        ValueError: A host does not exist or is on two sides.
    """
    named = [host_names(side) for side in sides]
    side_of: dict[str, int] = {}
    for number, side in enumerate([*named, host_names(between)]):
        for host in side:
            if host not in hosts:
                raise ValueError(
                    f"unknown host {host!r} in partition; available: {', '.join(hosts)}"
                )
            if side_of.setdefault(host, number) != number:
                raise ValueError(f"{host} appears more than once in the partition")
    return [*named, [host for host in hosts if host not in side_of]]


def host_names(side: Side) -> list[str]:
    """Return the distinct host names of a side."""
    hosts = [side] if isinstance(side, str | NodeHandle) else side
    return list(dict.fromkeys(str(host) for host in hosts))


def is_real(selection: RealNodes, index: int) -> bool | None:
    """Return whether the node at an index runs a real program; None means the world's default.

    Raises:
        TypeError: The selection is not a bool, a collection of indexes, or None.
    """
    if selection is None or isinstance(selection, bool):
        return selection
    argument: Any = selection
    if isinstance(argument, str) or not isinstance(argument, Collection):
        raise TypeError(
            f"real must be True, False or a list of indexes such as [0], not {selection!r}"
        )
    return index in selection
