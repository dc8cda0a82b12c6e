"""`lab.faults`: the faults that production causes, for any kind of lab."""

from __future__ import annotations

import sys
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from functools import partial, wraps
from inspect import signature
from typing import TYPE_CHECKING, Any, Concatenate, Self, cast

import redis

from redislab.i18n.names import unknown_name
from redislab.labs.core.faults import servers
from redislab.labs.core.faults.counts import URL, FaultCounts, Scope
from redislab.labs.core.faults.ledger import Entry, Injection, Undo
from redislab.labs.core.faults.table import FAULT_TYPES, LOST_REPLY_EVENT, REPAIR_EVENT
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.labs.core.faults.injector import FaultInjector
    from redislab.labs.lab import Lab, NodeRef
    from redislab.worlds.real.endpoint import Endpoint


SIDES = ("client", "replicas", "master")
LATENCY_SECONDS_MAX = 60.0


class Fault(ExitStack):
    """A fault that has begun. It lasts until `close()`, or until its `with` block ends.

    In an async test, `async with` and `await` work too. The call that begins a fault blocks even
    there, so use `asyncio.to_thread` if other tasks must run during a failover.

    Attributes:
        number: Its position among the lab's lasting faults, for `Faults.end`; 0 if it is over.
        hit: The command whose reply `lose_reply` has lost, such as "INCRBY n 1"; "" until then.
    """

    number = 0
    hit = ""
    _choices: Mapping[str, object] = {}  # the arguments that it chose, which a replay must get
    _record: tuple[FaultInjector, Injection] | None = None

    @property
    def counts(self) -> FaultCounts:
        """What it has done to the clients so far, such as `counts.waited` or `counts.refused`."""
        record = self._check()
        return record[0].counts(record[1]) if record else FaultCounts()

    @property
    def was_met(self) -> bool:
        """Whether a client has met it. For example, reads don't meet `full_memory`."""
        record = self._check()
        return record is not None and record[0].was_met(record[1])

    def __repr__(self) -> str:
        if self._record is None:
            return "<Fault>"
        injector, fault = self._record
        return f"<Fault {FAULT_TYPES[fault.name].method}: {injector.counts(fault)}>"

    def _check(self) -> tuple[FaultInjector, Injection] | None:
        if self._record is not None:
            self._record[0].settle()
            self._record[1].is_checked = True
        return self._record

    def __await__(self) -> Generator[None, None, Self]:
        yield from ()
        return self

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.__exit__(*cast("Any", exception))


def _through_the_lab[**P, T](
    method: Callable[Concatenate[Faults, P], T],
) -> Callable[Concatenate[Faults, P], T]:
    """Make a method of `Faults` one action of the lab, as its row in the table describes it."""
    name, parameters = f"faults.{method.__name__}", signature(method)

    @wraps(method)
    def call(self: Faults, /, *args: P.args, **kwargs: P.kwargs) -> T:
        _, *given = parameters.bind(self, *args, **kwargs).arguments.items()
        arguments = {key: value for key, value in given if value is not None}
        hosts = [self._lab.find(arguments.pop("node")).name] if "node" in arguments else []
        with ExitStack() as guards:
            for guard in self.guards:
                guards.enter_context(guard())
            with self._lab._recorder.fault(name, *hosts, **arguments) as recorded:
                result = method(self, *args, **kwargs)
                recorded.update(result._choices if isinstance(result, Fault) else {})
                return result

    return cast("Callable[Concatenate[Faults, P], T]", call)


class Faults:
    """Injects faults into a lab. They can overlap, and each can be ended by itself.

    The lab keeps track of them, so `Faults(lab)` and `lab.faults` are the same thing, and mix with
    the lab's own methods. Where a method takes a `node`, None means the master, or the first one if
    there are several.

    Sentinel or the cluster replaces a master that is dead, frozen or out of disk space for longer
    than its timeout. In a `Deployment` or a pytest fixture, it does so during `crash`, `freeze`,
    `full_disk` and `slow_restart` only if you have set `down_after_ms` or `node_timeout_ms`.
    Otherwise the outage lasts until you end it, or call `failover` or `partition("master")`.

    Args:
        lab: The lab.
        endpoint: The endpoint in front of it, which `lose_reply` needs.

    Attributes:
        guards: Functions that return a context to hold while a fault lets the lab's time pass.
    """

    def __init__(self, lab: Lab, endpoint: Endpoint | None = None) -> None:
        self.guards: list[Callable[[], AbstractContextManager[object]]] = []
        self._lab, self._roles = lab, lab.roles
        self._injector, self._ledger = lab._injector, lab._injector.ledger
        self._takeovers = lab._injector.takeovers
        if endpoint is not None:
            self._injector.serve_at(endpoint)

    @property
    def active(self) -> list[tuple[str, tuple[str, ...]]]:
        """The name and the hosts of each active fault, such as `("faults.freeze", ("redis-1",))`.

        Those of the lab's own methods are "cut", "delay", "pause", "down" and "drift".
        """
        return self._ledger.active()

    @property
    def history(self) -> tuple[Injection, ...]:
        """Every fault so far, with its `name`, and the `traffic` that had reached the lab."""
        return tuple(self._ledger.history)

    @property
    def traffic(self) -> int:
        """A number that grows whenever a client connects to the lab or sends it something."""
        return self._injector.traffic

    @_through_the_lab
    def masters(self) -> list[str]:
        """Return the names of the current masters. A cluster's `lab.masters` has handles."""
        return self._roles.masters()

    @_through_the_lab
    def failover(self, node: NodeRef | None = None, *, wait: bool = True) -> Fault:
        """Kill a master, and wait for its successor. The old master stays down until `heal`.

        In real time, earlier writes first reach the replicas, unless a partition is in the way.
        In a `Deployment` with one Sentinel, waiting skips the Sentinel's timeout.
        `lab.failover` kills nothing: it only sends the command that promotes a replica.

        Args:
            node: The master.
            wait: False returns at once, so that your code runs during the outage.

        Raises:
            RuntimeError: No replica is running, or in real time too few Sentinels are.
            TimeoutError: No replica was promoted within a minute, or two in "sim".
        """
        master = self._master(node)
        self._require_replica(master, "promote")
        if self._lab.world != "sim":
            if wait:
                self._roles.check_failover()
            self._roles.let_replicas_catch_up(master)
        with self._happening("faults.failover", master) as fault:
            self._lab.kill(master)
        if not self._takeovers.force(master):
            self._roles.replace(master, wait=wait)
        elif wait:
            self._roles.wait_for_successor(master)
            self._takeovers.update()
        return fault

    @_through_the_lab
    def switchover(self, node: NodeRef | None = None) -> Fault:
        """Swap a master and its replica, as planned maintenance does. No write is lost.

        Open connections to the URL stay on the old master, where writes get `READONLY`, and new
        ones reach the new master. Sentinel clients get `+switch-master` and are disconnected, and
        cluster clients get `MOVED`.

        Raises:
            RuntimeError: No replica is running and connected, or no Sentinel is.
            TimeoutError: The replica did not catch up.
            ValueError: The topology has no switchover.
        """
        master = self._master(node)
        self._require_replica(master, "switch to")
        if not (replicas := self._roles.connected_replicas(master)):
            raise RuntimeError(f"{master} is cut off from its replicas, so it can't hand over")
        self._roles.require_working(master, "can't hand over")
        self._roles.end_tilt()
        self._roles.let_replicas_catch_up(master)
        with self._happening("faults.switchover", master) as fault:
            self._roles.switch(master, replicas[0])
        return fault

    @_through_the_lab
    def force_failover(self, node: NodeRef | None = None, *, wait: bool = True) -> Fault:
        """Send a plain `SENTINEL FAILOVER`, which promotes a replica while the master still runs.

        The old master acknowledges writes until Sentinel demotes it, about ten seconds later, and
        those writes are lost. Earlier ones first reach the replicas. `lab.failover` sends the same
        command, and waits neither for them nor for the new master.

        Args:
            node: The master.
            wait: False returns at once, instead of when the Sentinels report the new master.

        Raises:
            RuntimeError: No replica is running, or no Sentinel is.
            TimeoutError: Sentinel refused, or promoted no replica.
            ValueError: The lab has no Sentinels.
        """
        self._sentinels()
        master = self._master(node)
        self._require_replica(master, "promote")
        self._roles.end_tilt()
        self._roles.let_replicas_catch_up(master)
        with self._happening("faults.force_failover", master) as fault:
            self._roles.force_failover(master)
        if wait:
            self._roles.wait_for_successor(master)
        return fault

    @_through_the_lab
    def crash(self, node: NodeRef | None = None) -> Fault:
        """Kill a node, and restart it when the fault ends. Without persistence, it returns empty.

        A master that returns empty before it is replaced wipes its replicas, as it does in
        production. After `lab.kill`, a node stays down until you restart it.
        """
        name = self._node(node)
        return self._begin("faults.crash", name, partial(self._lab.kill, name))

    @_through_the_lab
    def restart_node(self, node: NodeRef | None = None) -> Fault:
        """Kill a node, and start it again from its files, before anyone replaces it.

        Without persistence, a master returns empty and wipes its replicas. A dead node just starts.
        """
        name = self._node(node)
        if self._roles.is_dead(name):
            self._roles.prepare_return([name])
            self._lab.restart(name)
            return Fault()
        with self._happening("faults.restart_node", name) as fault:
            self._lab.restart(name)
        return fault

    @_through_the_lab
    def reschedule(
        self,
        node: NodeRef | None = None,
        *,
        keep_volume: bool = True,
        keep_config: bool = False,
        config: Mapping[str, str] | None = None,
    ) -> Fault:
        """Kill a container, and start it at a new IP address, under the same name.

        That is what an orchestrator such as Kubernetes does. A dead container just starts, so use
        `lab.kill` first to keep it away for a while.

        Args:
            node: The server or Sentinel.
            keep_volume: False deletes its data files.
            keep_config: False puts back the configuration file that it first started with, so a
                server has its first role again, and a Sentinel gets a new ID.
            config: Directives to append to that file, as a start script does.

        Raises:
            ValueError: The lab has no `containers`, which exist only in "sim".
        """
        orchestrator = self._roles.orchestrator()
        name = self._node(node)
        file = orchestrator.config_file(name, keep=keep_config, added=config or {})
        with self._happening("faults.reschedule", name) as fault:
            orchestrator.reschedule(name, file, keep_volume=keep_volume)
        return fault

    @_through_the_lab
    def slow_dns(self, seconds: float = 3.0) -> Fault:
        """Stall the Sentinels again and again, as slow lookups of names do in Redis.

        They run for a second between two stalls. A stall of two seconds puts them into TILT.
        Sentinels that know each other by IP address look nothing up, so they don't stall.

        Args:
            seconds: The length of a stall, which in Redis is the sum of several lookups.

        Raises:
            ValueError: The lab has no `containers`, or the length is not above 0 and at most 60.
        """
        orchestrator = self._roles.orchestrator()
        given: object = seconds
        if not isinstance(given, int | float) or not 0 < given <= LATENCY_SECONDS_MAX:
            limit = f"above 0 and at most {LATENCY_SECONDS_MAX:g} seconds"
            raise ValueError(f"a stall must be {limit}, not {given!r}")
        scope = Scope(self._sentinels(), holds=True)
        start = partial(orchestrator.slow_down_lookups, seconds)
        return self._begin("faults.slow_dns", "", start, scope, is_shared=False)

    @_through_the_lab
    def freeze(self, node: NodeRef | None = None) -> Fault:
        """Suspend a node. Its connections stay open, and it answers them when the fault ends.

        After `lab.pause`, a node stays suspended until you resume it.

        Raises:
            RuntimeError: The node is dead.
        """
        name = self._node(node)
        if self._roles.is_dead(name):
            raise RuntimeError(f"{name} is dead, so freezing it would have no effect")
        scope = Scope([name], holds=True)
        return self._begin("faults.freeze", name, partial(self._lab.pause, name), scope)

    @_through_the_lab
    def partition(self, side: str = "client", node: NodeRef | None = None) -> Fault:
        """Cut the network. Packets vanish without an error, and earlier writes are replicated.

        In real time, TCP keepalive probes are still answered. A new connection hangs only in a
        `Deployment` on Linux; elsewhere it opens, and then gets no reply.
        To choose the hosts of each side yourself, use `lab.partition`.

        Args:
            side: With "client", your code reaches no node. With "replicas", the master can't reach
                its replicas. With "master", only your code reaches the master: a split brain.
            node: The master.

        Raises:
            ValueError: There is no such side, or the master has no replica to be cut off from.
        """
        if side not in SIDES:
            raise ValueError(unknown_name("side", side, SIDES))
        if side == "client":
            masters, host, others = self._roles.masters(), CLIENT, list(self._lab.nodes)
            scope = Scope([*others, URL], holds=True, is_at_clients=True)
        else:
            host = self._master(node)
            find = self._roles.peers_of if side == "master" else self._roles.replicas_of
            masters, others = [host], find(host)
            scope = Scope(
                [host, *self._roles.replicas_of(host)], is_at_replication=side == "replicas"
            )
            if not others:
                raise ValueError(f"{host} has no replica that it could be cut off from")
        for master in masters:
            self._roles.let_replicas_catch_up(master)

        def cut() -> None:
            for other in others:
                self._lab.cut(host, other)
            if side == "master":
                self._takeovers.force(host)

        return self._begin("faults.partition", host, cut, scope)

    @_through_the_lab
    def partition_sentinels(self) -> Fault:
        """Cut your code off from the Sentinels only. It misses their events, and can't ask them.

        Raises:
            ValueError: The lab has no Sentinels.
        """
        sentinels = self._sentinels()

        def cut() -> None:
            for name in sentinels:
                self._lab.cut(CLIENT, name)

        scope = Scope(sentinels, holds=True, is_at_clients=True)
        return self._begin("faults.partition_sentinels", "", cut, scope)

    @_through_the_lab
    def latency(self, seconds: float) -> Fault:
        """Add so many seconds to each round trip between your code and a node.

        `lab.delay` slows down one link instead, and adds its seconds in each direction.

        Raises:
            ValueError: The latency is not a number from 0 to 60.
        """
        given: object = seconds
        if not isinstance(given, int | float) or not 0 <= given <= LATENCY_SECONDS_MAX:
            raise ValueError(f"latency must be 0 to {LATENCY_SECONDS_MAX:g} seconds, not {given!r}")

        def delay() -> None:
            for name in self._lab.nodes:
                self._lab.delay(CLIENT, name, seconds / 2)

        scope = Scope(list(self._lab.nodes), holds=True, is_at_clients=True)
        return self._begin("faults.latency", "", delay, scope)

    @_through_the_lab
    def lose_reply(self, command: str | None = None, *, key: str | bytes | None = None) -> Fault:
        """Apply the next write that changes something, and reset its connection before the reply.

        A client that retries applies the write twice. Only connections to the URL are affected. If
        a `with` block ends before a reply was lost, it raises AssertionError. The result's `hit`
        says which command it was.

        Args:
            command: Wait for this command, such as "INCRBY", whether or not it changes anything.
                Inside `MULTI`, the reply to `EXEC` is lost.
            key: Wait for a command on this key.

        Raises:
            RuntimeError: There is no URL, or clients only use it to find the nodes of a cluster.
            ValueError: The server has no such command.
        """
        from redislab.labs.core.faults.lost_reply import LostReply

        endpoint, journal = self._injector.endpoint, self._lab.journal
        if endpoint is None or self._roles.redirects_clients:
            raise RuntimeError("a reply can only be lost at the URL, which these clients don't use")

        def on_hit(text: str) -> None:
            fault.hit, injection.lost_replies = text, 1
            journal.event(CLIENT, LOST_REPLY_EVENT, text)
            self._end(fault.number)

        def require_loss(kind: type[BaseException] | None, *_: object) -> None:
            __tracebackhide__ = True  # pytest then shows the caller's line
            if kind is None and not loss.has_happened and fault.number in self._ledger.entries:
                injection.is_checked = True
                wanted = f"{command or 'write'}{'' if key is None else f' on {key!r}'}"
                raise AssertionError(
                    f"no reply was lost, because no {wanted}"
                    f" {'succeeded' if command else 'changed anything'} on a connection to the"
                    f" URL. The commands were: {', '.join(loss.seen) or 'none'}"
                )

        loss, stack = LostReply(self._roles, command, key, on_hit), ExitStack()
        fault = self._begin("faults.lose_reply", "", lambda: Undo(stack.close), is_shared=False)
        injection = self._ledger.history[-1]
        stack.enter_context(endpoint.intercepting(loss))
        fault.push(require_loss)
        return fault

    @_through_the_lab
    def full_memory(self) -> Fault:
        """Put the servers at their memory limit, without eviction, so that writes get `OOM`.

        A replica ignores its limit until it is promoted, so the fault outlasts a failover.
        """
        return self._begin("faults.full_memory", "", partial(servers.fill_memory, self._roles))

    @_through_the_lab
    def full_disk(self, node: NodeRef | None = None) -> Fault:
        """Fill a server's disk, and let a snapshot fail, so that writes get `MISCONF`.

        So does `PING`, which is why Sentinel takes such a master for dead. A replica crashes at
        its next write, as in Redis 7.

        Raises:
            RuntimeError: The server writes no files, so it wouldn't notice.
            WorldError: It's a real server, and this is not Linux.
        """
        name, roles, world = self._server(node), self._roles, self._lab.backend

        def resize(size: int, status: str) -> None:
            def has_tried() -> bool:
                if roles.is_dead(name) or roles.info(name).get("rdb_last_bgsave_status") == status:
                    return True
                with suppress(redis.ResponseError):  # one is running
                    roles.send(name, "BGSAVE", "SCHEDULE")
                return False

            world.limit_disk(name, size)
            if not roles.is_dead(name):
                with roles.awake(name):
                    roles.wait(has_tried, f"{name} did not try to save its data")

        def fill() -> Undo:
            roles.require_working(name, "wouldn't notice")
            if not roles.setting(name, "save") and roles.setting(name, "appendonly") == "no":
                raise RuntimeError(f"{name} has persistence turned off, so it writes no files")
            resize(0, "err")
            free = partial(resize, sys.maxsize, "ok")
            return Undo(free, lambda node: resize(0, "err") if node == name else None)

        return self._begin("faults.full_disk", name, fill)

    @_through_the_lab
    def slow_restart(self, node: NodeRef | None = None) -> Fault:
        """Restart a server with its data. It answers `LOADING` for a minute, or until this ends.

        Raises:
            RuntimeError: The server is dead or frozen, or can't save its data.
        """
        name = self._server(node)
        start = partial(servers.restart_slowly, self._roles, name)
        return self._begin("faults.slow_restart", name, start)

    @_through_the_lab
    def reshard(self, key: str | None = None, *, slots: Sequence[int] | None = None) -> Fault:
        """Move half of the keys of a cluster's slots to the next master, and the rest at the end.

        Meanwhile, clients get `ASK`, or `TRYAGAIN` for several keys. Afterward, they get `MOVED`.
        If a replica replaces the source, the target answers `CLUSTERDOWN` until this ends.
        `lab.reshard` moves slots to a master of your choice, and doesn't stop halfway.

        Args:
            key: Move the slot of this key.
            slots: Move these slots. With neither, it moves the first 100 slots that have keys.

        Raises:
            RuntimeError: A master is down, or there is no key.
            ValueError: The lab is not a cluster with several masters.
        """
        chosen = self._roles.slots_to_move(key, slots)
        migrating = self._injector.accepting_handshakes  # MIGRATE has the client's address

        @migrating()
        def start() -> Undo:
            return Undo(migrating()(self._roles.open_slots(chosen)))

        fault = self._begin("faults.reshard", "", start, is_shared=False)
        fault._choices = {"slots": chosen}  # a cluster's scenario doesn't have its clients' keys
        return fault

    @_through_the_lab
    def cold_cache(self) -> Fault:
        """Delete every key, as a restart without persistence would, even during a partition."""
        masters = self._roles.masters()
        for name in masters:
            self._roles.require_working(name, "can't delete its keys")
        # Only a test asks, because a query would change the timing of a replay.
        is_void = self._injector.watched_from is not None and not any(
            self._roles.send(name, "DBSIZE") for name in masters
        )
        with self._happening("faults.cold_cache", "") as fault:
            for name in masters:
                self._roles.send(name, "FLUSHALL")
        injection = self._ledger.history[-1]
        injection.is_void = is_void
        return fault

    @_through_the_lab
    def end(self, number: int) -> None:
        """End the fault that has this number, as its `close` does."""
        self._roles.prepare_repair()
        self._end(number)

    @_through_the_lab
    def end_all(self) -> None:
        """End every fault of this class that is still active, newest first."""
        if self.active:
            self._roles.prepare_repair()
        for number in reversed([*self._ledger.entries]):
            self._end(number)

    @_through_the_lab
    def heal(self) -> Fault:
        """End every fault, also the lab's own, and wait until the lab is ready again.

        Dead nodes restart. A master that nobody has replaced gets its replica's data first, unless
        it died of `crash`. In a cluster, a replaced master that could outrank its successor
        restarts as that node's replica, even if it was only frozen or cut off.
        Your own changes stay, such as promotions, settings and removed nodes.
        `lab.heal` ends only cuts and delays, and returns at once.

        Raises:
            RuntimeError: A master stays down, because it would wipe a replica that can't save.
            TimeoutError: The nodes did not recover within a minute, or two in "sim", or a
                resharding can't be finished.
        """
        lab, roles, cuts = self._lab, self._roles, set(self._lab.cuts)
        self.end_all()
        roles.prepare_return(roles.servers())
        lab.heal()
        for drift in self._ledger.find("drift"):
            lab.drift(drift.hosts[0], 1.0)
        for name in roles.named():
            lab.resume(name)
        for name in filter(roles.is_dead, roles.named("sentinel", "proxy")):
            lab.restart(name)  # first, because the Sentinels know who the masters are
        roles.end_tilt()
        for name in filter(roles.is_dead, roles.masters()):
            with self._keeping_data(name, cuts):
                lab.restart(name)
            roles.resume_role(name)
        for name in filter(roles.is_dead, roles.servers()):
            lab.restart(name)
        for name in roles.servers():
            roles.rejoin(name)
        roles.wait_until_recovered()
        if self._ledger.entries:  # these needed all nodes
            self.end_all()
            roles.wait_until_recovered()
        if left := [entry.name for entry in self._ledger.entries.values()]:
            raise TimeoutError(f"{left[0]} could not be ended: {roles.undo_error}")
        return Fault()

    def end_matching(self, name: str, node: str) -> None:
        """End the active faults that have this name in the table, and that hit this node."""
        for entry in [*self._ledger.entries.values()]:
            if (entry.name, entry.node) == (name, node):
                self._close(entry)

    def _begin(
        self,
        name: str,
        node: str,
        start: Callable[[], Undo | None],
        scope: Scope | None = None,
        *,
        is_shared: bool = True,
    ) -> Fault:
        """Start a fault that lasts. If it's already active, the two share their undo."""
        fault = Fault()
        with self._entering(name, node, fault, scope, lasts=True) as entry:
            twin = self._ledger.twin_of(entry) if is_shared else None
            entry.undo = twin.undo if twin and twin.undo else start()
        fault.number = entry.number
        fault.callback(self._close, entry)
        return fault

    def _close(self, entry: Entry) -> None:
        if entry.number in self._ledger.entries and not self._lab.closed:
            self.end(entry.number)

    @contextmanager
    def _happening(self, name: str, node: str) -> Iterator[Fault]:
        """Run the steps of a fault that has no end of its own. Its effects last until `heal`."""
        fault = Fault()
        with self._entering(name, node, fault) as entry:
            yield fault
        self._ledger.forget(entry.number)

    @contextmanager
    def _entering(
        self, name: str, node: str, fault: Fault, scope: Scope | None = None, *, lasts: bool = False
    ) -> Iterator[Entry]:
        """Add a fault to the ledger. By default it counts at its node, or else at all servers."""
        self._roles.end_tilt(only_accidental=True)
        self._injector.settle()
        scope = scope or Scope(
            [node] if node else self._roles.servers(), replicas=self._heirs(node)
        )
        injection = self._injector.injection(name, node, scope)
        injection.lasts = lasts
        fault._record = self._injector, injection
        with self._ledger.beginning(name, node) as entry:
            try:
                if node:
                    self._takeovers.update()
                yield entry
            except BaseException:
                self._end(entry.number)
                raise
        if "broken_connections" in FAULT_TYPES[name].evidence:
            self._injector.deliver_breaks()
        lasting = [each.injection for each in self._ledger.entries.values()]
        for earlier in self._ledger.history:
            is_replaced = earlier.node == node and (node or earlier.name == name)
            if is_replaced and earlier.ended is None and not any(earlier is x for x in lasting):
                earlier.ended = injection.began
        if scope.holds:
            injection.waiting = self._lab.backend.meter.waiting()
        entry.injection = injection
        self._ledger.history.append(injection)
        if event := FAULT_TYPES[name].event:
            self._lab.journal.event(node, event)

    def _end(self, number: int) -> None:
        entries = self._ledger.entries
        if (entry := entries.pop(number, None)) is None or self._lab.closed:
            return
        if entry.injection is not None:
            self._injector.finish(entry.injection)
        self._injector.release(number)
        if entry.undo and not any(each.undo is entry.undo for each in entries.values()):
            if entry.undo.end() is False:
                entries[number] = entry
            elif event := FAULT_TYPES[entry.name].event:
                self._lab.journal.event(entry.node, REPAIR_EVENT, event)
        if entry.node:
            self._takeovers.update()

    def _heirs(self, node: str) -> list[str]:
        """Return where a node's clients may go next. In a proxy's lab, the proxy goes there."""
        return self._roles.heirs_of(node) if node in self._roles.servers() else []

    def _keeping_data(
        self, master: str, cuts: set[tuple[str, str]]
    ) -> AbstractContextManager[None]:
        """Return a context in which a dead master starts with the newest data that there is."""
        roles = self._roles
        infos = {name: roles.info(name) for name in roles.connected_replicas(master)}
        usable = [name for name, info in infos.items() if info.get("loading") == 0]
        if not usable:
            return nullcontext()
        best = max(usable, key=lambda name: infos[name].get("master_repl_offset", 0))
        files = self._lab.files(master)
        own = files.get(roles.setting(best, "dbfilename"))
        has_log = any(path.endswith(".aof") for path in files)
        if infos[best].get("aof_enabled") and has_log:
            return nullcontext()
        if own and (master, best) in cuts and not servers.is_behind(own, infos[best]):
            return nullcontext()
        return servers.lending_snapshot(roles, best, master)

    def _node(self, node: NodeRef | None) -> str:
        return self._master(None) if node is None else self._lab.find(node).name

    def _server(self, node: NodeRef | None) -> str:
        if (name := self._node(node)) not in (names := self._roles.servers()):
            raise ValueError(f"{name} has no data; the servers are {', '.join(names)}")
        return name

    def _master(self, node: NodeRef | None) -> str:
        if not (masters := self._roles.masters()):
            raise RuntimeError("no master is running")
        name = masters[0] if node is None else self._lab.find(node).name
        if name not in masters:
            raise ValueError(unknown_name("master", name, masters))
        return name

    def _sentinels(self) -> list[str]:
        if not (names := self._roles.named("sentinel")):
            raise ValueError(f"a {type(self._lab).__name__} has no Sentinels")
        return names

    def _require_replica(self, master: str, purpose: str) -> None:
        if any(map(self._roles.is_running, self._roles.replicas_of(master))):
            return
        if not self._roles.is_replicated:
            kind = type(self._lab).__name__
            raise RuntimeError(f"a {kind} has no replica to {purpose}; use a crash")
        raise RuntimeError(
            f"no replica is left to {purpose}; each failover uses up one, so heal the lab, or ask"
            " for more, as with `@pytest.mark.redislab(replicas=2)` or `redislab up --replicas 2`"
        )
