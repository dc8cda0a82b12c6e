"""The labs of the book on servers that run elsewhere.

`attach` finds out what is there and returns the lab for it: one server, a master with replicas,
the same behind Sentinels, or a cluster. Each is the lab of that name, so views, writers, events and
measurements are those of the book. What differs is in `AttachedLab`: it starts and ends nothing,
writes only below a prefix of its own, with an expiry, and does what users would notice only with
`drills=True`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from secrets import token_hex
from typing import TYPE_CHECKING, Any, cast

import redis

from redislab.attached.addresses import read_addresses, resolved
from redislab.attached.finding import written
from redislab.attached.talk import answer_once
from redislab.attached.watcher import Watcher
from redislab.attached.world import OutsideWorld, refuse
from redislab.cluster.slots import key_slot
from redislab.labs.base import Lab, Named
from redislab.labs.byhand import FixedWriter
from redislab.labs.cluster import ClusterLab
from redislab.labs.network import NetworkLab
from redislab.labs.numbered import NumberedWriter
from redislab.labs.replication import ReplicationLab
from redislab.labs.scenarios.recorded import RecordedLab
from redislab.labs.sentinel import SentinelLab
from redislab.labs.single import SingleLab
from redislab.labs.writer import Reign
from redislab.server.facts import COMMANDS
from redislab.worlds.base import World, WorldError

if TYPE_CHECKING:
    from redislab.benchmark import Result
    from redislab.labs.scenarios.scenario import Scenario

KEYS_EXPIRE_SECONDS = 3600
PAUSE_SECONDS_MAX = 30.0
# What a measurement may do without `drills=True`: one client that asks for a few seconds.
CALM = {"clients": 1, "pipeline": 1, "duration_s": 5.0, "payload": 100_000}
_TESTS = ("PING", "GET", "SET")


class DrillsOffError(WorldError):
    """What was asked for would be noticed by users, and drills are not allowed."""


class AttachedLab(Lab):
    """What every attached lab is.

    Attributes:
        drills: whether it may do what users notice.
        keys_prefix: what all keys that it writes begin with.
        keys_expire_s: the seconds after which they are gone.
    """

    relayed = False

    def __init__(self, watcher: Watcher, *, drills: bool) -> None:
        self.drills = drills
        self.keys_prefix = f"redislab:{token_hex(4)}:"
        self.keys_expire_s = KEYS_EXPIRE_SECONDS
        self._watcher = watcher
        self._fixed: list[FixedWriter] = []
        self._make_world = cast("Callable[..., World]", lambda *_, **__: watcher.world)
        lab: Any = self
        if isinstance(lab, RecordedLab):  # its own beginning writes down how to begin again
            lab._write_down({})
        begin = NetworkLab.__init__ if isinstance(lab, NetworkLab) else Lab.__init__
        begin(lab, "redis", 0, password=watcher.world.access.password)

    def __repr__(self) -> str:
        if self.closed:
            return f"<{type(self).__name__}, closed>"
        shown = [f"{each.name} {each.host}:{each.port}" for each in self.nodes.values()][:6]
        more = len(self.nodes) - len(shown)
        rest = f" and {more} more" if more else ""
        return f"<{type(self).__name__}, {self.server}: {', '.join(shown)}{rest}>"

    @property
    def changed(self) -> int:
        """How often something has happened, as far as is known without a question."""
        return self._watcher.changed

    @property
    def is_writing(self) -> bool:
        """Whether a client of the lab writes now."""
        return any(writer.is_running for writer in self._clients_that_write())

    def _clients_that_write(self) -> Sequence[NumberedWriter]:
        return self._fixed

    def _fixed_writer(self, node: Named, rate: float) -> FixedWriter:
        """A client that writes to one server, whatever becomes of it."""
        name = f"{self.keys_prefix}write-{len(self._fixed) + 1}"
        self._fixed.append(FixedWriter(cast("Any", self), node, name=name, rate=rate))
        return self._fixed[-1]

    def scenario(self) -> Scenario:
        """Raises ValueError: these servers cannot be had again."""
        raise ValueError("servers that run elsewhere have no scenario")

    # -- what is asked for -------------------------------------------------------------------------

    def measure(
        self,
        test: str | Sequence[str | bytes] = "GET",
        node: Named | None = None,
        **options: Any,
    ) -> Result:
        """Measure a server with one client, for a second.

        More clients, a pipeline, or more than five seconds are a load that users may notice, and
        need `drills=True`.

        Args:
            test: "PING", "GET" or "SET", with a key of the lab's own; or a command as a list of
                words. One that does more than read needs drills.
            node: The server. None means the master, or the first one.
            options: As for every lab: `clients`, `duration_s`, `payload` in bytes, and others.

        Raises:
            DrillsOffError: This would be a load, and drills are not allowed.
            ValueError: There is no such test.
        """
        from redislab import benchmark

        options = {"clients": 1, "duration_s": 1.0, **options}
        above = [name for name, most in CALM.items() if (options.get(name) or 0) > most]
        if options.get("requests") is not None:
            above.append("requests")
        if above and not self.drills:
            raise self._off(f"a load with {above[0]}={options[above[0]]}")
        name = self._one(node)
        host, port = self.place.direct(name)
        where = {"host": host, "port": port, **self._watcher.world.access_of(name).settings}
        words = self._words(test, name, int(options.pop("payload", 3)))
        return benchmark.run(benchmark.settings_for(words, **(where | options)))

    def _words(self, test: str | Sequence[str | bytes], node: str, payload: int) -> Any:
        """The command of a test; raises DrillsOffError for one of the reader's that may harm."""
        if not isinstance(test, str):
            told = test[0] if isinstance(test[0], bytes) else test[0].encode()
            fact = COMMANDS.get(told.lower())
            is_read = fact is not None and "readonly" in fact.flags
            if fact is None or not is_read or "@dangerous" in fact.categories:
                self._drill(f"a load of {told.decode(errors='replace')}")
            return test
        word = test.upper()
        if word not in _TESTS:
            raise ValueError(f"there are {', '.join(_TESTS)}, or a command as a list of words")
        if word == "PING":
            return [word]
        key = self._key_at(node)
        more = ["x" * payload, "EX", str(self.keys_expire_s)] if word == "SET" else []
        return [word, key, *more]

    def benchmark(self, *words: str, node: Named | None = None) -> str:
        """Raises WorldError: it would write keys that are not the lab's own. Use `measure`."""
        raise WorldError("a benchmark leaves keys behind that nobody knows: use lab.measure")

    def _key_at(self, _node: str) -> str:
        """A key of the lab's own that a node serves."""
        return f"{self.keys_prefix}measured"

    def needs(self, seconds: float = 5.0) -> dict[str, float]:
        """What `redislab.choosing` asks, as far as the servers know it. Nothing is written.

            choose(lab.needs(), outage_s=60, lost_writes=1000)

        Args:
            seconds: How long to count reads and writes. Do it at the busiest hour.
        """
        from redislab.attached.counting import needs_of

        names = [name for name in self.nodes if not name.startswith("sentinel")]
        before = {name: self._counted(name) for name in names}
        began = self.now
        self.run_for(seconds)
        after = {name: self._counted(name) for name in names}
        return needs_of(before, after, self.now - began)

    def _counted(self, name: str) -> Mapping[str, Any]:
        try:
            return cast("Mapping[str, Any]", self._observer(name).info("all"))
        except redis.RedisError:
            return {}

    def cli(self, command: str, node: Named | None = None, *, password: str | None = None) -> str:
        """What redis-cli prints for a command, which is sent as it is. The lab logs in.

        Args:
            command: The command line, such as "INFO memory".
            node: The server. None means the master, or the first one.
            password: Another password.
        """
        name = self._one(node)
        access = self._watcher.world.access_of(name)
        return self.run(answer_once(self.find(name), access, command, password))

    # -- drills ------------------------------------------------------------------------------------

    def pause_writes(self, seconds: float = 5.0, node: Named | None = None) -> None:
        """Let writes wait, as `CLIENT PAUSE ... WRITE` does. Reads go on.

        Args:
            seconds: How long, 30 at most.
            node: The server. None means the master, or the first one.

        Raises:
            DrillsOffError: Drills are not allowed.
            ValueError: That is too long.
        """
        if not 0 < seconds <= PAUSE_SECONDS_MAX:
            raise ValueError(f"writes wait for {PAUSE_SECONDS_MAX:g} seconds at most")
        name = self._one(node)
        self._drill(f"CLIENT PAUSE at {name}")
        client: Any = self._observer(name)
        client.execute_command("CLIENT", "PAUSE", round(seconds * 1000), "WRITE")
        self._watcher.world.journal.event(name, "pause", f"writes wait for up to {seconds:g} s")

    def resume_writes(self, node: Named | None = None) -> None:
        """Let writes go on before the time is over, as `CLIENT UNPAUSE` does."""
        name = self._one(node)
        client: Any = self._observer(name)
        client.execute_command("CLIENT", "UNPAUSE")
        self._watcher.world.journal.event(name, "resume", "writes go on")

    def _drill(self, what: str) -> None:
        """Raise DrillsOffError unless drills are allowed."""
        if not self.drills:
            raise self._off(what)

    def _off(self, what: str) -> DrillsOffError:
        return DrillsOffError(
            f"{what} is something that users may notice. If you mean it, attach with drills=True"
        )

    # -- for the labs ------------------------------------------------------------------------------

    def _main(self) -> str:
        """The master as of the last look, or the first server."""
        for name in self.nodes:
            if self._watcher.member(name).role == "master":
                return name
        return next(iter(self.nodes))

    def _one(self, node: Named | None) -> str:
        """The name of a node; None is the master, for others may come and go."""
        return self._main() if node is None else super()._one(node)

    def _password_of(self, name: str) -> str | None:
        """What a node asks for."""
        return self._watcher.world.access_of(name).password


class AttachedServer(AttachedLab, SingleLab):
    """One server that runs elsewhere."""

    def __init__(self, watcher: Watcher, *, drills: bool) -> None:
        AttachedLab.__init__(self, watcher, drills=drills)
        self._handle = next(iter(self.nodes.values()))

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys, and records what became of each write."""
        return self._fixed_writer(self.node, rate)

    def view(self, _name: str = "") -> Any:
        """A picture of the server. It is live in a notebook, and a recording on a page."""
        from redislab.attached.views import server_view

        return server_view(self, lambda: self._ask(self.node.name))


class AttachedReplicas(AttachedLab, ReplicationLab):
    """A master with replicas that run elsewhere."""

    def __init__(self, watcher: Watcher, *, drills: bool) -> None:
        AttachedLab.__init__(self, watcher, drills=drills)
        self._directives = {}
        self._writers, self._written = {}, 0

    def writer(self, *, rate: float = 10.0) -> FixedWriter:
        """Start a client that writes numbered keys to the present master, and stays with it."""
        return self._fixed_writer(self.master, rate)

    def view(self, name: str = "topology") -> Any:
        """A picture of the servers: "topology" or "backlog"."""
        from redislab.attached.views import replicas_view

        return replicas_view(self, name)

    promote = follow = add_replica = write_for = repair = refuse


class AttachedSentinels(AttachedLab, SentinelLab):
    """A master with replicas and Sentinels that run elsewhere."""

    def __init__(self, watcher: Watcher, *, drills: bool) -> None:
        AttachedLab.__init__(self, watcher, drills=drills)
        self.service = watcher.found.service
        self._sentinel_password = watcher.world.sentinel_access.password
        self._ids, self._names = {}, {}
        self._writers, self._told_of = [], {}
        self._first = self.nodes[self._main()]

    def failover(self, sentinel: Named | None = None) -> None:
        """Ask a Sentinel for a failover, as `SENTINEL FAILOVER` does: a drill."""
        self._drill("SENTINEL FAILOVER")
        super().failover(sentinel)

    def view(self, _name: str = "") -> Any:
        """A picture of the servers and of what each Sentinel thinks."""
        from redislab.attached.views import sentinels_view

        return sentinels_view(self)

    def _clients_that_write(self) -> Sequence[NumberedWriter]:
        return self._writers

    drift = jump = fork = refuse


class AttachedCluster(AttachedLab, ClusterLab):
    """A cluster whose nodes run elsewhere."""

    def __init__(self, watcher: Watcher, *, drills: bool) -> None:
        AttachedLab.__init__(self, watcher, drills=drills)
        self._ids, self._writers = {}, []
        self._directives = {}

    def failover(self, replica: Named, how: str = "") -> None:
        """Let a replica take its master's place, as `CLUSTER FAILOVER` does: a drill."""
        self._drill("CLUSTER FAILOVER")
        super().failover(replica, how)

    def view(self, _name: str = "") -> Any:
        """A picture of the cluster: who serves which slots."""
        from redislab.attached.views import cluster_view

        return cluster_view(self)

    def reigns(self, slot: int) -> list[Reign]:
        """Which node was the master of a slot when, as far as was seen, to a second."""
        names = {written((each.host, each.port)): each.name for each in self.nodes.values()}
        found: list[Reign] = []
        owner, until, then = self.ask().owner(slot), float("inf"), ""
        while owner:
            promoted = [
                event
                for event in self.journal.events
                if event.node == owner and event.kind == "promoted" and event.time < until
            ]
            since = promoted[-1].time if promoted else 0.0
            found.append(Reign(since, owner, until, then))
            until, then = since, owner
            owner = names.get(promoted[-1].detail.rpartition(" ")[2], "") if promoted else ""
        return found[::-1]

    def _key_at(self, node: str) -> str:
        sight = self._sights(node)[node]
        for number in range(1_000_000):
            key = f"{self.keys_prefix}measured:{number}"
            slot = key_slot(key.encode())
            if any(first <= slot <= last for first, last in sight.slots):
                return key
        raise ValueError(f"{node} serves no slots: measure a master")

    def _clients_that_write(self) -> Sequence[NumberedWriter]:
        return self._writers

    reshard = rebalance = add_master = add_replica = remove = drift = jump = fork = refuse


def attach(
    *addresses: str,
    username: str | None = None,
    password: str | None = None,
    sentinel_username: str | None = None,
    sentinel_password: str | None = None,
    service: str = "",
    drills: bool = False,
    **tls: Any,
) -> AttachedLab:
    """Make a lab of servers that run already, here or elsewhere.

        lab = attach("redis://user:password@redis.example.com:6379")
        lab.view()

    It finds out who else is there: the replicas of a master, the nodes of a cluster, and all of
    them behind a Sentinel. It writes nothing unless you ask for it, and then only keys that begin
    with `lab.keys_prefix` and expire within an hour.

    Args:
        addresses: One server is enough; with several, the first that answers is asked. "rediss://"
            is for TLS. A Sentinel's address leads to its master as well.
        username: Of the servers, in place of that in the address.
        password: Of the servers, in place of that in the address.
        sentinel_username: Of the Sentinels, if it is another one.
        sentinel_password: Of the Sentinels, if it is another one.
        service: The name of the master, where the Sentinels watch several.
        drills: Allows what users may notice: a failover, paused writes, a heavy load. A failover
            loses the writes that no replica has yet.
        tls: redis-py's options, such as `ssl_ca_certs="ca.crt"`.

    Returns:
        An `AttachedServer`, `AttachedReplicas`, `AttachedSentinels` or `AttachedCluster`. Each can
        do what the lab of the book can do, except harm.

    Raises:
        ConnectionError: No server answers, or it does not let you in. The message says why.
        LookupError: The Sentinels watch no such master, or several.
        ValueError: This is no address.
    """
    wanted, access = read_addresses(addresses, tls, username=username, password=password)
    sentinel_access = access.open.with_login(
        sentinel_username or access.username, sentinel_password or access.password
    )
    wanted = resolved(wanted, access)
    world = OutsideWorld(access, sentinel_access)
    watcher = Watcher(world, service)
    try:
        world.run(watcher.begin(wanted))
        lab: AttachedLab = _kind(watcher)(watcher, drills=drills)
    except BaseException:
        world.close()
        raise
    if watcher.found.kind == "sentinel":
        world.run(watcher.listen())
    return lab


def _kind(watcher: Watcher) -> type[Any]:
    if watcher.found.kind == "servers":
        return AttachedServer if len(watcher.found.members) == 1 else AttachedReplicas
    return AttachedSentinels if watcher.found.kind == "sentinel" else AttachedCluster
