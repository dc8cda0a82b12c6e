"""A lab that writes down what is done to it, by a button or by a cell, and when.

Whoever wants to see a run again needs its seed and these actions (`scenario.py`). In `sim` that is
enough to have every byte of it again, if the lab's own looks are repeated too: each is some
messages, and time passes while they are under way. So they are written down as well, but many at a
steady pace as one.

What a cell says with a client of its own is heard only in labs that ask for it (`spoken.py`).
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
    """Nodes that talk to each other, in a lab that knows what was done to it.

    Attributes:
        kind: what a scenario has to know of such labs.
    """

    kind: ClassVar[Kind]

    def __init__(self, arguments: Mapping[str, Any], **options: Any) -> None:
        """Make the lab."""
        # The arguments are `locals()` at the beginning of a lab's own `__init__`, and its further
        # options: a scenario of it begins with them.
        # Without the lab itself: it would hold itself alive when nobody knows it any more.
        told = {k: as_it_is(v) for k, v in arguments.items() if v is not self}
        self.kind.check(told)
        self._write_down(told)
        super().__init__(arguments["world"], arguments["seed"], **options)

    def _write_down(self, arguments: Mapping[str, Any]) -> None:
        """Get ready to write down what is done to the lab, which begins with these arguments."""
        self._arguments = arguments
        self._history = History()
        # What others keep with the lab, by their names for it; it lives as long as the lab.
        self.beside: dict[str, Any] = {}
        self._adopted: list[ref[RecordedLab]] = []
        # While a scenario is carried out: the moment to stop at.
        self.horizon = math.inf
        self._ear, self._voice = Ear(), Voice()
        self._hosts_known = {CLIENT, OBSERVER}

    @property
    def actions(self) -> tuple[Action, ...]:
        """What was done to the lab so far. That includes the lab's own looks at its nodes."""
        return tuple(self._history.actions)

    def run_for(self, seconds: float) -> None:
        """Let so many seconds pass. "sim" takes only as long as its nodes have work to do."""
        self.run_silently(seconds)

    def run_silently(self, seconds: float) -> None:
        """Let that much time pass, without a look at the nodes that nobody has asked for."""
        super().run_for(seconds)
        self._history.passed(seconds)

    def kill(self, node: Named | None = None) -> None:
        """Kill a node, as `kill -9` does. Its process is gone at once; its files stay."""
        at, name = self.now, self._one(node)
        super().kill(name)
        self._history.add(Action(at, "kill", name))

    def power_off(self, node: Named | None = None, *, kept: float | None = None) -> None:
        """Cut the power of a node's host. Other nodes get no notice, and unsynced data may be lost.

        Args:
            node: The node.
            kept: The share of unsynced data that reaches the disk all the same, from 0 to 1. None
                leaves it to chance.

        Raises:
            WorldError: The world is not "sim". Use `kill` there.
        """
        at, name = self.now, self._one(node)
        super().power_off(name, kept=kept)
        self._history.add(Action(at, "power_off", name, kept=kept))

    def restart(self, node: Named | None = None, *, wipe: bool = False) -> None:
        """Start a node again, at the same address and with the files that it left.

        Args:
            node: The node.
            wipe: Deletes the files first.
        """
        at, name = self.now, self._one(node)
        super().restart(name, wipe=wipe)
        self._history.add(Action(at, "restart", name, wipe=wipe))

    def pause(self, node: Named | None = None) -> None:
        """Stop a node, as `kill -STOP` does. It stands still, and its connections stay open."""
        at, name = self.now, self._one(node)
        super().pause(name)
        self._history.add(Action(at, "pause", name))

    def resume(self, node: Named | None = None) -> None:
        """Let a paused node go on, as `kill -CONT` does."""
        at, name = self.now, self._one(node)
        super().resume(name)
        self._history.add(Action(at, "resume", name))

    def drift(self, node: Named, rate: float) -> None:
        """Let a host's clock run faster or slower.

        Args:
            node: The host.
            rate: Seconds that its clock counts in a true second, such as 1.01.

        Raises:
            WorldError: The world is not "sim", so clocks cannot be set.
        """
        check_number(rate, "rate is a number, such as 1.01")
        at = self.now
        self._clocks().drift(str(node), rate)
        self._history.add(Action(at, "drift", str(node), rate=rate))

    def jump(self, node: Named, seconds: float) -> None:
        """Let a host's clock jump.

        Args:
            node: The host.
            seconds: How far ahead; a negative number sets the clock back.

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
        """Let nothing through between two hosts.

        Each node is a host of its own, by the name of the node. "client" is the host of the lab's
        clients and of all other programs.

        Args:
            a: The first host.
            b: The second host.
            direction: "both", or only one way: "a->b" or "b->a".
        """
        at = self.now
        super().cut(a, b, direction)
        self._history.add(Action(at, "cut", str(a), str(b), direction))

    def partition(self, *sides: Side, between: Side = ()) -> None:
        """Split the network, so that nothing gets from one side to another.

        Hosts that you do not name stay together as one more side. So `lab.partition(["redis-1",
        "client"])` cuts these two off from all others. Earlier cuts stay. `heal` undoes all of
        them.

        Args:
            sides: The hosts of each side: nodes, "client", and other hosts that have clients.
            between: Hosts that reach all sides, and that all sides reach.

        Raises:
            ValueError: A host does not exist or is on two sides. Nothing is cut then.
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
            seconds: The latency that is added to each way.
            jitter: Seconds of random latency on top of it, at most.
        """
        at = self.now
        super().delay(a, b, seconds, jitter)
        self._history.add(Action(at, "delay", str(a), str(b), seconds=seconds, jitter=jitter))

    def heal(self, a: Named | None = None, b: Named | None = None) -> None:
        """Undo all cuts and delays, or only those between two hosts.

        Raises:
            ValueError: Only one host is named.
        """
        at = self.now
        super().heal(a, b)
        one, other = ("" if end is None else str(end) for end in (a, b))
        self._history.add(Action(at, "heal", one, other))

    def drop(self, a: Named, b: Named) -> None:
        """Break the connections between two hosts once.

        Data under way is lost, and both ends see a reset. New connections work.
        """
        at = self.now
        super().drop(a, b)
        self._history.add(Action(at, "drop", str(a), str(b)))

    def _clocks(self) -> Any:
        """The world, if it has clocks that can be set."""
        world = self._world
        if world.name != "sim":
            raise WorldError(f"the world {world.name!r} cannot set a clock: say world='sim'")
        return world

    def view(self, name: str = "") -> Any:
        """A picture of the lab. It is live in a notebook, and a recording on a page.

        Args:
            name: Which picture, for labs that have several. A `ReplicationLab` has "topology", who
                follows whom and how many bytes behind, and "backlog", the part of the replication
                stream that the master keeps, with the place of each replica in it.

        Raises:
            ValueError: There is no such picture of this lab.
        """
        from redislab.views.labs import view_of

        return view_of(self, name)

    # -- the same again --------------------------------------------------------------------------

    def scenario(self) -> Scenario:
        """The arguments of the lab and all that was done to it so far, to run it again.

        Raises:
            ValueError: An argument cannot be written as JSON, or clients of cells have sent more
                than a scenario can hold.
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
        """Make a lab, and do to it what a scenario says.

        Args:
            scenario: The scenario, also as JSON.
            until: The moment to stop at, in seconds of the lab's clock. None goes to the end.
            world: The world to run it in. None means that of the scenario.

        Raises:
            ValueError: This is not a scenario of such a lab. The message names what is wrong.
        """
        return cast("Self", cls.read_scenario(scenario).play(until, world=world))

    @classmethod
    def read_scenario(cls, scenario: Scenario | str | bytes) -> Scenario:
        """A scenario of such a lab; raises ValueError as `from_scenario` does."""
        if not isinstance(scenario, Scenario):
            scenario = Scenario.from_json(scenario)
        if scenario.lab != cls.kind.name:
            raise ValueError(f"this is a scenario of a lab {scenario.lab!r}, not {cls.kind.name!r}")
        return scenario

    def fork(self, at: float | None = None) -> Self:
        """Make another lab with the same past up to a moment. All of it is done again for that.

        This lab stays as it is. The fork ends when this lab is closed, or when its cell is run
        again.

        Args:
            at: The moment, in seconds of the lab's clock. None means now.

        Raises:
            WorldError: The world is not "sim", so a run cannot be repeated.
        """
        if self.world != "sim":
            raise WorldError(f"a run in the world {self.world!r} cannot be repeated: use 'sim'")
        scenario = self.scenario()
        ends = math.inf if at is None else number(at, "a moment", -math.inf)
        other = scenario.play(min(ends, scenario.seconds))
        self.adopt(other)
        return cast("Self", other)

    def glance(self) -> Any:
        """A snapshot for a picture: in "sim", `info` has only replication and keys.

        A view takes four a second, and most of a snapshot's cost is the rest of INFO.
        """
        self._sections = ("replication", "keyspace") if self.world == "sim" else ()
        try:
            return self.snapshot()
        finally:
            self._sections = ()

    # -- for labs and their clients --------------------------------------------------------------

    @contextmanager
    def _making(self) -> Iterator[None]:
        """Its nodes are started in here; from then on what is done to it is written down."""
        with super()._making():
            yield
        self._history.is_open = True

    def cli(self, command: str, node: Named | None = None, *, password: str | None = None) -> str:
        """What redis-cli prints for a command.

        Args:
            command: The command line, such as "INFO memory".
            node: The node that gets it.
            password: The password, as for redis-cli's -a.
        """
        told = {"command": command} | ({} if password is None else {"password": password})
        with self.done("cli", self._one(node), **told):
            return super().cli(command, node, password=password)

    def _heard(self, client: redis.Redis, node: Named, at: str) -> redis.Redis:
        """Write down what a cell's client says."""
        name, host = self._one(node), "" if at == CLIENT else host_name(at)
        lab = ref(self)  # which the world holds, as it holds the client

        def hear(line: int, said: bytes | None) -> None:
            speaking = lab()
            if speaking is not None and not speaking.closed:
                speaking._history.spoke(speaking.now, name, host, line, said)

        if at != OBSERVER:
            self._ear.listen(client, hear)
        return client

    def say_again(self, node: Named, at: str, told: Mapping[str, Any]) -> None:
        """Send what a client of a cell has sent; `told` is as a scenario has it."""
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
        """Something is done that is written down as a whole, unless the lab itself refuses it.

        What the lab does in its turn is part of it: whoever does it again has that as well. What
        a node breaks off is written down too, for half of it may have happened.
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
        """Something is done to a node or to a client by messages, and may be refused."""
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
        """The lab asks its nodes."""
        began = self.now
        try:
            with whole_thing():
                yield
        finally:
            # In real time no run is like another, whoever looks.
            if self.world == "sim" and not self.closed:
                self._history.looked(do, began, self.now, briefly=bool(self._sections))

    def settle_at(self, at: str) -> None:
        """A client is on a host: one that is new is there from now on, and may be cut off."""
        at = host_name(at)
        if at not in self._hosts_known:
            self._hosts_known.add(at)
            self._history.add(Action(self.now, "host", at))

    def adopt(self, other: RecordedLab) -> None:
        """Let another lab end with this one, if that is not over."""
        if not self.closed:
            self._adopted.append(ref(other))

    def close(self) -> None:
        """Stop all nodes, and leave no process, port or thread behind.

        You can call it again. After it, the lab still shows its events, logs and scenario.

        Raises:
            RuntimeError: A coroutine on the lab's own loop called it.
        """
        for each in self._adopted:
            other = each()
            if other is not None:
                other.close()
        super().close()
        if self.world != "sim":  # whose sockets have ended with it
            self._voice.close()


def _refused(action: Action, failure: redis.RedisError) -> Action:
    return replace(action, refused=str(failure).partition("\n")[0] or "no answer")
