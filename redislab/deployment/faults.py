"""The faults that production causes, for any kind of lab."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Generator, Iterable
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import partial
from itertools import product
from typing import TYPE_CHECKING, Any, Self, cast

import redis

from redislab.deployment.topologies import Condition, topology_of
from redislab.labs.core.lab import Lab, NodeRef
from redislab.worlds.base import CLIENT

if TYPE_CHECKING:
    from redislab.deployment.endpoint import Endpoint

SIDES = ("client", "replicas", "master")
LATENCY_SECONDS_MAX = 60.0

# In real time, a Sentinel that stalls for two seconds stops acting for 30.
_TIMEOUT_SECONDS = {"sim": 120.0, "live": 60.0, "redis": 60.0}
_POLL_SECONDS = {"sim": 0.1, "live": 0.02, "redis": 0.02}
# A replica that is further behind than this was held back by the test.
_CATCH_UP_SECONDS = 2.0
_HURRY_SECONDS = 1.0  # less than Sentinel's timeout, after which it acts by itself
_FULL_MEMORY = {"maxmemory-policy": "noeviction", "maxmemory": "1"}


class Fault(ExitStack):
    """A fault that has begun. It lasts until `close()`, or until its `with` block ends.

    In an async test, `async with` and `await` work too. The call that begins a fault blocks even
    there, so use `asyncio.to_thread` if other tasks must run during a failover.
    """

    def __await__(self) -> Generator[None, None, Self]:
        yield from ()
        return self

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.__exit__(*cast("Any", exception))


class Faults:
    """Injects faults into a lab. They can overlap, and each can be ended by itself.

    Where a method takes a `node`, None means the master, or the first one if there are several.

    Args:
        lab: The lab.
        endpoint: The endpoint in front of it, which `lose_reply` needs.

    Attributes:
        guards: Functions that return a context to hold while a fault lets the lab's time pass.
    """

    def __init__(self, lab: Lab, endpoint: Endpoint | None = None) -> None:
        self.guards: list[Callable[[], AbstractContextManager[object]]] = []
        self._lab = lab
        self._endpoint = endpoint
        self._topology = topology_of(lab)
        self._active: list[Fault] = []
        self._cuts: Counter[tuple[str, str]] = Counter()
        self._latencies: list[float] = []
        self._frozen: Counter[str] = Counter()
        self._memory_faults = 0
        self._memory_settings: dict[str, dict[str, str]] = {}

    def masters(self) -> list[str]:
        """Return the names of the current masters."""
        return self._topology.masters()

    def failover(self, node: NodeRef | None = None, *, wait: bool = True) -> Fault:
        """Kill a master, and wait for its successor. The old master stays down until `heal`.

        In real time, earlier writes first reach the replicas, unless a partition is in the way.
        In a `Deployment` with one Sentinel, waiting skips the Sentinel's timeout.

        Args:
            node: The master.
            wait: False returns at once, so that your code runs during the outage.

        Raises:
            RuntimeError: No replica is running, or in real time too few Sentinels are.
            TimeoutError: No replica was promoted within a minute, or two in "sim".
        """
        master = self._master(node)
        self._running_replicas(master, "promote")
        if self._lab.world != "sim":
            if wait:
                self._require_sentinels()
            self._let_replicas_catch_up(master)
        self._lab.kill(master)
        if wait and self._endpoint is not None:
            self._poll(self._topology.hurry, _HURRY_SECONDS, 0.02)
        if wait or self._topology.name == "replication":  # there, nobody else would do it
            self._topology.replace(master, self._wait)
        return Fault()

    def switchover(self, node: NodeRef | None = None) -> Fault:
        """Swap a master and its replica, as planned maintenance does. No write is lost.

        Open connections stay on the old master, where writes get `READONLY`, or `MOVED` in a
        cluster. New connections to the URL reach the new master.

        Raises:
            RuntimeError: No replica is running and connected.
            TimeoutError: The replica did not catch up.
            ValueError: The topology has no switchover.
        """
        master = self._master(node)
        replicas = self._running_replicas(master, "switch to")
        replica = next((name for name in replicas if not self._is_cut(master, name)), None)
        if replica is None:
            raise RuntimeError(f"{master} is cut off from its replicas, so it can't hand over")
        self._let_replicas_catch_up(master)
        self._topology.switch(master, replica, self._wait)
        return Fault()

    def crash(self, node: NodeRef | None = None) -> Fault:
        """Kill a node, and restart it when the fault ends. Without persistence, it returns empty.

        If it stays down for a second or two, Sentinel or the cluster replaces it.
        """
        name = self._node(node)
        self._lab.kill(name)
        return self._begin(lambda: self._restart(name))

    def freeze(self, node: NodeRef | None = None) -> Fault:
        """Suspend a node. Its connections stay open, and it answers them when the fault ends.

        If it stays frozen for a second or two, Sentinel or the cluster replaces it.

        Raises:
            RuntimeError: The node is dead.
        """
        name = self._node(node)
        if self._lab.backend.state(name) not in {"running", "paused"}:
            raise RuntimeError(f"{name} is dead, so freezing it would have no effect")
        self._lab.pause(name)
        self._frozen[name] += 1

        def end() -> None:
            self._frozen[name] -= 1
            if not self._frozen[name]:
                self._lab.resume(name)

        return self._begin(end)

    def partition(self, side: str = "client", node: NodeRef | None = None) -> Fault:
        """Cut the network. Packets vanish without an error, and earlier writes are replicated.

        Args:
            side: With "client", your code reaches no node. With "replicas", the master can't reach
                its replicas. With "master", only your code reaches the master: a split brain.
            node: The master.

        Raises:
            ValueError: There is no such side, or the master has no replica to be cut off from.
        """
        if side not in SIDES:
            raise ValueError(f"side must be one of {', '.join(map(repr, SIDES))}, not {side!r}")
        if side == "client":
            masters, links = self.masters(), list(product([CLIENT], self._lab.nodes))
        else:
            masters = [self._master(node)]
            others = self._topology.replicas_of(masters[0])
            if side == "master":
                others = self._topology.peers_of(masters[0])
            if not others:
                raise ValueError(f"{masters[0]} has no replica that it could be cut off from")
            links = list(product(masters, others))
        for master in masters:
            self._let_replicas_catch_up(master)
        for link in links:
            self._lab.cut(*link)
        self._cuts.update(links)
        return self._begin(lambda: self._heal_links(links))

    def latency(self, seconds: float) -> Fault:
        """Add so many seconds to each round trip between your code and a node.

        Raises:
            ValueError: The latency is not a number from 0 to 60.
        """
        given: object = seconds
        if not isinstance(given, int | float) or not 0 <= given <= LATENCY_SECONDS_MAX:
            raise ValueError(f"latency must be 0 to {LATENCY_SECONDS_MAX:g} seconds, not {given!r}")
        self._latencies.append(seconds)
        self._apply_latency()

        def end() -> None:
            self._latencies.remove(seconds)
            self._apply_latency()

        return self._begin(end)

    def lose_reply(self, command: str | None = None) -> Fault:
        """Apply the next write, and reset its connection instead of delivering the reply.

        A client that retries applies the write twice. Only connections to the URL are affected. If
        a `with` block ends before a reply was lost, it raises AssertionError.

        Args:
            command: Wait for this command, such as "INCRBY", instead of any write. Inside `MULTI`,
                the reply to `EXEC` is lost.

        Raises:
            RuntimeError: There is no URL, or clients only use it to find the nodes of a cluster.
            ValueError: The server has no such command.
        """
        from redislab.deployment.lost_reply import LostReply

        if self._endpoint is None or self._topology.name == "cluster":
            raise RuntimeError("a reply can only be lost at the URL, which these clients don't use")
        flags = self._command_flags()
        if command is not None and str(command).upper() not in flags:
            raise ValueError(f"Redis has no command {command!r}")
        writes = [name for name in flags if "write" in flags[name]]
        loss = LostReply([command.upper()] if command else writes, any_write=not command)
        fault = self._begin(lambda: None)
        fault.enter_context(self._endpoint.intercepting(loss))

        def require_loss(kind: type[BaseException] | None, *_: object) -> None:
            __tracebackhide__ = True  # pytest then shows the caller's line
            if kind is None and not loss.has_happened and fault in self._active:
                raise AssertionError(
                    f"no reply was lost, because no {command or 'write'} succeeded on a connection"
                    f" to the URL. The commands were: {', '.join(loss.seen) or 'none'}"
                )

        fault.push(require_loss)
        return fault

    def full_memory(self) -> Fault:
        """Put the servers at their memory limit, without eviction, so that writes get `OOM`.

        A replica ignores its limit until it is promoted, so the fault outlasts a failover.
        """

        def count(change: int) -> None:
            self._memory_faults += change
            for name in self._topology.named("redis", "cache"):
                self._apply_memory_limit(name)

        count(+1)
        return self._begin(lambda: count(-1))

    def cold_cache(self) -> Fault:
        """Delete every key, as a restart without persistence would, even during a partition."""
        for name in self._running_masters():
            self._topology.send(name, "FLUSHALL")
        return Fault()

    def end_all(self) -> None:
        """End every fault that is still active, newest first."""
        while self._active:
            self._active.pop().close()

    def heal(self) -> Fault:
        """End every fault, restart the dead nodes, and wait until the lab is ready again.

        Raises:
            TimeoutError: The nodes did not recover within a minute, or two in "sim".
        """
        self.end_all()
        self._lab.heal()
        for name in self._lab.nodes:
            self._lab.resume(name)
            self._restart(name)
        for name in self._topology.named("redis"):
            self._topology.rejoin(name, self._wait)
        with self._holding_guards():
            self._lab.wait_until_ready(_TIMEOUT_SECONDS[self._lab.world])
        return Fault()

    def _begin(self, end: Callable[[], None]) -> Fault:
        def finish() -> None:
            with suppress(ValueError):  # `end_all` has removed it
                self._active.remove(fault)
            if not self._lab.closed:
                end()

        fault = Fault()
        fault.callback(finish)
        self._active.append(fault)
        return fault

    def _node(self, node: NodeRef | None) -> str:
        return self._master(None) if node is None else self._lab.find(node).name

    def _master(self, node: NodeRef | None) -> str:
        if not (masters := self.masters()):
            raise RuntimeError("no master is running")
        name = masters[0] if node is None else self._lab.find(node).name
        if name not in masters:
            raise ValueError(f"{name} is not a master; available: {', '.join(masters)}")
        return name

    def _running_masters(self) -> list[str]:
        masters = self.masters()
        if down := [name for name in masters if not self._topology.is_running(name)]:
            raise RuntimeError(f"the master {down[0]} is dead or frozen, so it takes no command")
        return masters

    def _running_replicas(self, master: str, purpose: str) -> list[str]:
        replicas = self._topology.replicas_of(master)
        if running := list(filter(self._topology.is_running, replicas)):
            return running
        if not self._topology.is_replicated:
            raise RuntimeError(
                f"the topology {self._topology.name!r} has no replica to {purpose}; use a crash"
            )
        raise RuntimeError(
            f"no replica is left to {purpose}; each failover uses up one, so heal the lab, or ask"
            " for more, as with `@pytest.mark.redislab(replicas=2)` or `redislab up --replicas 2`"
        )

    def _require_sentinels(self) -> None:
        sentinels = self._topology.named("sentinel")
        running = sum(map(self._topology.is_running, sentinels))
        if sentinels and running <= len(sentinels) // 2:
            raise RuntimeError(
                f"a failover needs a majority of the Sentinels, but {running} of {len(sentinels)}"
                " are running. To kill the master anyway, use a crash"
            )

    def _is_cut(self, a: str, b: str) -> bool:
        return bool({(a, b), (b, a)} & set(getattr(self._lab, "cuts", ())))

    def _restart(self, name: str) -> None:
        if self._lab.backend.state(name) not in {"running", "paused"}:
            self._lab.restart(name)
            # It has forgotten the limit, or a failover has written the limit into its file.
            if self._memory_faults or name in self._memory_settings:
                self._apply_memory_limit(name)

    def _heal_links(self, links: Iterable[tuple[str, str]]) -> None:
        for link in links:
            self._cuts[link] -= 1
            if not self._cuts[link]:
                self._lab.heal(*link)
        if self._latencies:  # healing a link also removes its delay
            self._apply_latency()

    def _apply_latency(self) -> None:
        for name in self._lab.nodes:
            self._lab.delay(CLIENT, name, math.fsum(self._latencies) / 2)

    def _apply_memory_limit(self, name: str) -> None:
        """Set or lift the limit of `full_memory`. A frozen server wakes up for a moment."""
        state = self._lab.backend.state(name)
        if state not in {"running", "paused"} or name not in self._topology.named("redis", "cache"):
            return
        self._lab.resume(name)
        send = partial(self._topology.send, name)
        if name not in self._memory_settings:
            # The limit comes first on the way back, or the policy would evict every key.
            self._memory_settings[name] = {
                each: send("CONFIG GET", each)[each] for each in reversed(_FULL_MEMORY)
            }
        settings = _FULL_MEMORY if self._memory_faults else self._memory_settings[name]
        for setting in settings.items():
            send("CONFIG SET", *setting)
        if state == "paused":
            self._lab.pause(name)

    def _command_flags(self) -> dict[str, Any]:
        servers = filter(self._topology.is_running, self._topology.named("redis", "cache"))
        if (server := next(servers, None)) is None:
            raise RuntimeError("no server is running")
        client: Any = self._lab._observer(server)
        return {name.upper(): each["flags"] for name, each in client.command().items()}

    def _let_replicas_catch_up(self, master: str) -> None:
        """Wait for the writes so far, so that a test decides which writes a fault loses."""

        def offset(name: str) -> int:
            return int(self._topology.info(name).get("master_repl_offset", 0))

        target = offset(master)
        replicas = [
            name
            for name in self._topology.replicas_of(master)
            if self._topology.is_running(name) and not self._is_cut(master, name)
        ]
        self._poll(
            lambda: all(offset(each) >= target for each in replicas), _CATCH_UP_SECONDS, 0.02
        )

    def _wait(self, condition: Condition, problem: str) -> None:
        world = self._lab.world
        if not self._poll(condition, _TIMEOUT_SECONDS[world], _POLL_SECONDS[world]):
            raise TimeoutError(f"after {_TIMEOUT_SECONDS[world]:g} s, {problem}")

    def _poll(self, condition: Condition, timeout: float, every: float) -> bool:
        """Run the lab until a condition holds, and return whether it did in time."""
        self._lab.backend.check_idle()
        deadline = self._lab.now + timeout
        with self._holding_guards():
            while True:
                with suppress(redis.ConnectionError, redis.TimeoutError):
                    if condition():
                        return True
                if self._lab.now >= deadline:
                    return False
                self._lab.run_for(every)

    @contextmanager
    def _holding_guards(self) -> Generator[None]:
        with ExitStack() as guards:
            for guard in self.guards:
                guards.enter_context(guard())
            yield
