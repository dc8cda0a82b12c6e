"""`RecordedLab`: a lab that records every action from a cell or a button, with its time.

The seed and these actions are all that a replay needs (`scenario.py`). In "sim", the replay is
byte-identical if the lab's own polls are repeated too, because each poll sends messages and takes
time. So polls are recorded as well; those at a steady interval share one entry.

Traffic from a cell's own clients is recorded only in labs that opt in (`client_traffic.py`).
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, ClassVar, Self, cast
from weakref import ref

import redis

from redislab.labs.arguments import check_number
from redislab.labs.base import Named
from redislab.labs.network import NetworkLab, Side, names_of
from redislab.labs.scenarios.actions import Action, Do
from redislab.labs.scenarios.history import History, as_it_is, whole_thing
from redislab.labs.scenarios.kinds import Kind
from redislab.labs.scenarios.reading import number
from redislab.labs.scenarios.scenario import Scenario, plain_actions
from redislab.labs.scenarios.spoken import SPOKEN_BYTES_MAX, SPOKEN_TIMES_MAX, Ear, Voice, spoken
from redislab.worlds.base import BOTH, CLIENT, OBSERVER, WorldError, host_name


class RecordedLab(NetworkLab):
    """A lab that records its actions, so that it can be replayed and forked.

    Attributes:
        kind: The description of this type of lab for scenarios.
    """

    kind: ClassVar[Kind]

    def __init__(self, arguments: Mapping[str, Any], **options: Any) -> None:
        """Validate and record the constructor arguments, then create the world."""
        # `arguments` is `locals()` at the start of a subclass's `__init__`, plus its extra options.
        # Drop `self`, because the reference cycle would keep an unused lab alive.
        told = {k: as_it_is(v) for k, v in arguments.items() if v is not self}
        self.kind.check(told)
        self._write_down(told)
        super().__init__(arguments["world"], arguments["seed"], **options)

    def _write_down(self, arguments: Mapping[str, Any]) -> None:
        """Set up the recording state for a lab with these constructor arguments."""
        self._arguments = arguments
        self._history = History()
        # Objects that other modules attach to the lab by key, to share its lifetime.
        self.beside: dict[str, Any] = {}
        self._adopted: list[ref[RecordedLab]] = []
        # During a replay, the lab time at which to stop.
        self.horizon = math.inf
        self._ear, self._voice = Ear(), Voice()
        self._hosts_known = {CLIENT, OBSERVER}

    @property
    def actions(self) -> tuple[Action, ...]:
        """The recorded actions so far, including the lab's own polls of its nodes."""
        return tuple(self._history.actions)

    def run_for(self, seconds: float) -> None:
        """Run the lab for a number of seconds. "sim" skips idle time, so it is usually faster."""
        self.run_silently(seconds)

    def run_silently(self, seconds: float) -> None:
        """Run the lab for a number of seconds, without the automatic polls of a subclass."""
        super().run_for(seconds)
        self._history.passed(seconds)

    def kill(self, node: Named | None = None) -> None:
        """Kill a node, like `kill -9`. The process ends immediately; its files remain."""
        at, name = self.now, self._one(node)
        super().kill(name)
        self._history.add(Action(at, "kill", name))

    def power_off(self, node: Named | None = None, *, kept: float | None = None) -> None:
        """Cut the power of a node's host. Peers are not notified, and unsynced data may be lost.

        Args:
            node: The node.
            kept: The fraction of unsynced data that still reaches the disk, from 0 to 1. None picks
                it at random.

        Raises:
            WorldError: The world is not "sim". Use `kill` instead.
        """
        at, name = self.now, self._one(node)
        super().power_off(name, kept=kept)
        self._history.add(Action(at, "power_off", name, kept=kept))

    def restart(self, node: Named | None = None, *, wipe: bool = False) -> None:
        """Restart a node at the same address, with its existing files.

        Args:
            node: The node.
            wipe: Delete the files first.
        """
        at, name = self.now, self._one(node)
        super().restart(name, wipe=wipe)
        self._history.add(Action(at, "restart", name, wipe=wipe))

    def pause(self, node: Named | None = None) -> None:
        """Suspend a node, like `kill -STOP`. Its connections stay open."""
        at, name = self.now, self._one(node)
        super().pause(name)
        self._history.add(Action(at, "pause", name))

    def resume(self, node: Named | None = None) -> None:
        """Resume a paused node, like `kill -CONT`."""
        at, name = self.now, self._one(node)
        super().resume(name)
        self._history.add(Action(at, "resume", name))

    def drift(self, node: Named, rate: float) -> None:
        """Make a host's clock run fast or slow.

        Args:
            node: The host.
            rate: The seconds that its clock advances per second of lab time, such as 1.01.

        Raises:
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(rate, "rate is a number, such as 1.01")
        at = self.now
        self._clocks().drift(str(node), rate)
        self._history.add(Action(at, "drift", str(node), rate=rate))

    def jump(self, node: Named, seconds: float) -> None:
        """Step a host's clock forward or backward.

        Args:
            node: The host.
            seconds: The size of the step. A negative number sets the clock back.

        Raises:
            ValueError: The host's jumps would add up to more than 10,000,000,000 seconds ahead
                (2,500,000,000 in a cluster) or 1,700,000,000 back.
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(seconds, "seconds is a number")
        at = self.now
        self._clocks().jump(str(node), seconds)
        self._history.add(Action(at, "jump", str(node), seconds=seconds))

    def cut(self, a: Named, b: Named, direction: str = BOTH) -> None:
        """Block all traffic between two hosts.

        Each node runs on its own host, which has the node's name. The lab's clients and all other
        programs run on the host "client".

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or one direction only: "a->b" or "b->a".
        """
        at = self.now
        super().cut(a, b, direction)
        self._history.add(Action(at, "cut", str(a), str(b), direction))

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
        at = self.now
        named, others = tuple(tuple(names_of(side)) for side in sides), tuple(names_of(between))
        super().partition(*named, between=others)
        self._history.add(Action(at, "partition", sides=named, between=others))

    def delay(self, a: Named, b: Named, seconds: float, jitter: float = 0.0) -> None:
        """Add latency between two hosts.

        Args:
            a: The first host.
            b: The second host.
            seconds: The latency to add in each direction.
            jitter: The maximum additional random latency, in seconds.
        """
        at = self.now
        super().delay(a, b, seconds, jitter)
        self._history.add(Action(at, "delay", str(a), str(b), seconds=seconds, jitter=jitter))

    def heal(self, a: Named | None = None, b: Named | None = None) -> None:
        """Remove all cuts and delays, or only those between two hosts.

        Raises:
            ValueError: Only one host is given.
        """
        at = self.now
        super().heal(a, b)
        one, other = ("" if end is None else str(end) for end in (a, b))
        self._history.add(Action(at, "heal", one, other))

    def drop(self, a: Named, b: Named) -> None:
        """Reset the open connections between two hosts.

        Data in flight is lost, and both ends see a reset. New connections work.
        """
        at = self.now
        super().drop(a, b)
        self._history.add(Action(at, "drop", str(a), str(b)))

    def _clocks(self) -> Any:
        """Return the world; raise WorldError unless its clocks can be set."""
        world = self._world
        if world.name != "sim":
            raise WorldError(f"the world {world.name!r} cannot set a clock: use world='sim'")
        return world

    def view(self, name: str = "") -> Any:
        """Return a view of the lab: interactive in a notebook, and a recording on a book page.

        Args:
            name: The view, for labs that have several. A `ReplicationLab` has "topology", which
                shows the replication links and each replica's lag in bytes, and "backlog", which
                shows the master's replication backlog with each replica's offset.

        Raises:
            ValueError: The lab has no such view.
        """
        from redislab.views.labs import view_of

        return view_of(self, name)

    # -- scenarios and replay --------------------------------------------------------------------

    def scenario(self) -> Scenario:
        """Return the lab's arguments and actions so far, as a scenario that can be replayed.

        Raises:
            ValueError: An argument cannot be serialized as JSON, or the cells' clients have sent
                more traffic than a scenario can hold.
        """
        if not self._history.is_whole:
            raise ValueError(
                f"clients have sent too much to write it down: {SPOKEN_TIMES_MAX:,} times, or"
                f" {SPOKEN_BYTES_MAX // 2**20} MB"
            )
        setup = self.kind.setup_of(self._arguments)
        called = self.kind.names_by_place(setup, len(self.nodes))
        names = dict(zip(self.nodes, called, strict=False))
        actions = plain_actions(each.renamed(names) for each in self.actions)
        return Scenario(self.seed, self.now, setup, actions, self.kind.name)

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
        return cast("Self", cls.read_scenario(scenario).play(until, world=world))

    @classmethod
    def read_scenario(cls, scenario: Scenario | str | bytes) -> Scenario:
        """Parse a scenario for this type of lab; raise ValueError as `from_scenario` does."""
        if not isinstance(scenario, Scenario):
            scenario = Scenario.from_json(scenario)
        if scenario.lab != cls.kind.name:
            raise ValueError(f"this is a scenario of a lab {scenario.lab!r}, not {cls.kind.name!r}")
        return scenario

    def fork(self, at: float | None = None) -> Self:
        """Return a new lab with the same history up to a given time, by replaying it.

        This lab is not changed. The fork closes when this lab is closed, or when its cell runs
        again.

        Args:
            at: The lab time to fork at, in seconds. None means now.

        Raises:
            WorldError: The world is not "sim", so the run is not reproducible.
        """
        if self.world != "sim":
            raise WorldError(f"a run in the world {self.world!r} cannot be repeated: use 'sim'")
        scenario = self.scenario()
        ends = math.inf if at is None else number(at, "a moment", -math.inf)
        other = scenario.play(min(ends, scenario.seconds))
        self.adopt(other)
        return cast("Self", other)

    def glance(self) -> Any:
        """Return a cheaper snapshot: in "sim", `info` has only the replication and keyspace fields.

        A view takes four snapshots per second, and the rest of INFO is most of their cost.
        """
        self._sections = ("replication", "keyspace") if self.world == "sim" else ()
        try:
            return self.snapshot()
        finally:
            self._sections = ()

    # -- recording hooks -------------------------------------------------------------------------

    @contextmanager
    def _making(self) -> Iterator[None]:
        """Wrap the startup of the nodes, and begin recording actions once it has finished."""
        with super()._making():
            yield
        self._history.is_open = True

    def cli(self, command: str, node: Named | None = None, *, password: str | None = None) -> str:
        """Run a command and return the reply as redis-cli would print it.

        Args:
            command: The command line, such as "INFO memory".
            node: The node to send it to.
            password: The password, like `redis-cli -a`.
        """
        told = {"command": command} | ({} if password is None else {"password": password})
        with self.done("cli", self._one(node), **told):
            return super().cli(command, node, password=password)

    def _heard(self, client: redis.Redis, node: Named, at: str) -> redis.Redis:
        """Record everything that a cell's client sends, and return the client."""
        name, host = self._one(node), "" if at == CLIENT else host_name(at)
        lab = ref(self)  # weak, because the world keeps the client and this callback alive

        def hear(line: int, said: bytes | None) -> None:
            speaking = lab()
            if speaking is not None and not speaking.closed:
                speaking._history.spoke(speaking.now, name, host, line, said)

        if at != OBSERVER:
            self._ear.listen(client, hear)
        return client

    def say_again(self, node: Named, at: str, told: Mapping[str, Any]) -> None:
        """Resend recorded client traffic, given the options of a "say" action."""
        said, name = spoken(told), self._one(node)
        self._history.spoke(self.now, name, "" if at == CLIENT else at, told["line"], said)
        with whole_thing():
            self._voice.say(told["line"], said, lambda: self._line_to(name, at))

    def _line_to(self, node: str, at: str) -> Any:
        options: dict[str, Any] = {}
        kind: Any = self._world.connections(at, options)
        handle = self.find(node)
        return kind(host=handle.host, port=handle.port, **options)._connect()

    @contextmanager
    def done(self, do: Do, a: str = "", **options: Any) -> Iterator[None]:
        """Record the block as one action after it ends, unless the lab itself raises an error.

        Nested operations are not recorded, because a replay repeats them anyway. An action that
        fails with a Redis error is still recorded, because it may have been partly applied.
        """
        action = Action(self.now, do, a, options=as_it_is(options))
        try:
            with whole_thing():
                yield
        except redis.RedisError as failure:
            self._history.add(_refused(action, failure))
            raise
        self._history.add(action)

    @contextmanager
    def doing(self, do: Do, a: str, **more: Any) -> Iterator[None]:
        """Record an action before the block; mark it on a Redis error, drop it on other errors."""
        action = Action(self.now, do, a, **more)
        self._history.add(action)
        try:
            yield
        except redis.RedisError as failure:
            self._history.correct(action, _refused(action, failure))
            raise
        except Exception:
            self._history.correct(action)
            raise

    @contextmanager
    def looking(self, do: Do) -> Iterator[None]:
        """Record the block as one poll of the nodes."""
        began = self.now
        try:
            with whole_thing():
                yield
        finally:
            # Real-time runs are not reproducible anyway, so their polls are not recorded.
            if self.world == "sim" and not self.closed:
                self._history.looked(do, began, self.now, briefly=bool(self._sections))

    def settle_at(self, at: str) -> None:
        """Record a client's host when it is first used, so that later faults can refer to it."""
        at = host_name(at)
        if at not in self._hosts_known:
            self._hosts_known.add(at)
            self._history.add(Action(self.now, "host", at))

    def adopt(self, other: RecordedLab) -> None:
        """Close another lab when this one closes. Does nothing if this lab is already closed."""
        if not self.closed:
            self._adopted.append(ref(other))

    def close(self) -> None:
        """Stop all nodes and release all processes, ports and threads.

        This method is idempotent. A closed lab still provides its events, logs and scenario.

        Raises:
            RuntimeError: It was called from a coroutine on the lab's own event loop.
        """
        for each in self._adopted:
            other = each()
            if other is not None:
                other.close()
        super().close()
        if self.world != "sim":  # simulated sockets close with their world
            self._voice.close()


def _refused(action: Action, failure: redis.RedisError) -> Action:
    return replace(action, refused=str(failure).partition("\n")[0] or "no answer")
