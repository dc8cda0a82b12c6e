"""Start scripts, reused addresses and published ports, for servers that run in containers.

Lesson 8.3 uses these on top of `SentinelLab(containers=...)`. They need the world `sim`.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from typing import Any, cast

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.labs.sentinel.lab import SentinelLab
from redislab.worlds.base import OBSERVER, Address, NodeSpec
from redislab.worlds.common import stock_client
from redislab.worlds.sim.world import SimWorld

SCRIPT_TIMEOUT_SECONDS = 30
STRANGER = "billing"
# The port inside each container of `PublishedPorts`, and the host's port that leads to it.
PUBLISHED_PORTS = {"redis-1": (6379, 7001), "redis-2": (6379, 7002), "sentinel-1": (26379, 7101)}
_OUTSIDER = "laptop"
_SERVICE = "mymaster"


@dataclass(frozen=True)
class Pod:
    """What a start script knows before it starts its server.

    Attributes:
        name: The pod's own name.
        master: The pod that the Sentinels name as the master; None if they don't answer.
        master_up: Whether that pod's server is running.
        has_data: Whether its volume has data files.
        others_up: Whether another pod's server is running.
    """

    name: str
    master: str | None
    master_up: bool
    has_data: bool
    others_up: bool


StartScript = Callable[[Pod], "str | None"]
"""Returns the name of the master to follow, the pod's own to be the master, or None to wait."""


def restart_pod(
    lab: SentinelLab, name: str, script: StartScript, *, keep_volume: bool = False
) -> None:
    """Kill a server's pod, and start it two seconds later with a start script.

    Raises:
        TimeoutError: The script still waits after 30 seconds.
    """
    lab.kill(name)
    lab.run_for(2)
    if start_pods(lab, {name: keep_volume}, script):
        raise TimeoutError(
            f"after {SCRIPT_TIMEOUT_SECONDS} s, the start script of {name} still waits"
        )


def start_pods(
    lab: SentinelLab,
    volumes: Mapping[str, bool],
    script: StartScript,
    timeout: int = SCRIPT_TIMEOUT_SECONDS,
) -> list[str]:
    """Run the start script of dead pods once a second, and return those that never started.

    Args:
        lab: A lab with containers.
        volumes: For each pod, whether it still has its volume.
        script: The start script.
        timeout: Seconds after which to give up.

    Raises:
        ValueError: The script returns something else than a server's name or None.
    """
    waiting, servers = dict(volumes), lab.roles.servers()
    for _ in range(timeout):
        for name, keep_volume in list(waiting.items()):
            has_data = keep_volume and bool(lab.files(name))
            running = list(filter(lab.roles.is_running, servers))
            named = lab.topology().master_name or None
            master = script(Pod(name, named, named in running, has_data, bool(running)))
            if master is None:
                continue
            if master not in servers:
                raise ValueError(f"a start script returns a pod's name or None, not {master!r}")
            target = lab.find(master)
            role = "no one" if master == name else f"{target.host} {target.port}"
            lab.faults.reschedule(name, keep_volume=keep_volume, config={"replicaof": role})
            del waiting[name]
        if not waiting:
            break
        lab.run_for(1)
    return list(waiting)


def reuse_address(lab: SentinelLab, name: str, password: str | None = None) -> redis.Redis:
    """Move a pod, give its old address to an unrelated server, and return a client for that.

    The lab's scenario doesn't record that server.
    """
    world = cast("SimWorld", lab.backend)
    ip, port = world.network.resolve(name), lab.find(name).port
    lab.faults.reschedule(name)
    config = {"port": str(port)} | ({"requirepass": password} if password else {})
    world.start(NodeSpec(STRANGER, config, container="ips"))
    world.kill(STRANGER)
    world.move(STRANGER, ip)
    world.restart(STRANGER)
    return world.client(STRANGER, OBSERVER, password=password, decode_responses=True)


@dataclass(frozen=True)
class Attempt:
    """A client's attempt to reach the master.

    Attributes:
        address: The address that the Sentinel returned, as "host:port".
        error: The name of the exception that it got there; "" if it got through.
    """

    address: str
    error: str

    def __str__(self) -> str:
        return f"{self.address} -> {self.error or 'PONG'}"


class PublishedPorts:
    """A master, a replica and a Sentinel on one host, which publishes `PUBLISHED_PORTS`.

    The master is at 198.51.100.1. Create one with `published_ports`.
    """

    def __init__(self, world: SimWorld) -> None:
        self._world = world
        self._public: dict[str, Address] = {}
        world.containers.put_outside(_OUTSIDER)

    def start(self, name: str, config: Mapping[str, Any]) -> None:
        """Start one of the containers, and publish its port."""
        port, public_port = PUBLISHED_PORTS[name]
        program = name.partition("-")[0]
        self._world.start(NodeSpec(name, {"port": str(port), **config}, program, container="ips"))
        self._public[name] = self._world.containers.publish(name, port, public_port)
        self._world.run_for(0.5)

    def connect(self) -> Attempt:
        """From outside, ask the Sentinel for the master, and send that a PING."""
        sentinel: Any = self._client(self._public["sentinel-1"])
        host, port = sentinel.sentinel_get_master_addr_by_name(_SERVICE)
        try:
            self._client((host, int(port))).ping()
        except redis.RedisError as error:
            return Attempt(f"{host}:{port}", type(error).__name__)
        return Attempt(f"{host}:{port}", "")

    def fail_over(self) -> None:
        """Kill the master, and give the Sentinel time to replace it."""
        self._world.kill("redis-1")
        self._world.run_for(4)

    def peers_seen_from_outside(self) -> dict[str, bool]:
        """Start a Sentinel on another host, and return whether each peer that it finds is up."""
        host, port = self._public["redis-1"]
        lines = (f"monitor {_SERVICE} {host} {port} 2", f"down-after-milliseconds {_SERVICE} 1000")
        self._world.containers.put_outside("sentinel-2")
        self._world.start(NodeSpec("sentinel-2", {"sentinel": lines}, "sentinel", container="ips"))
        self._world.run_for(5)
        client: Any = self._world.client("sentinel-2", OBSERVER)
        peers = client.sentinel_sentinels(_SERVICE)
        return {f"{each['ip']}:{each['port']}": not each["is_sdown"] for each in peers}

    def _client(self, address: Address) -> redis.Redis:
        options = {
            "socket_timeout": 1,
            "socket_connect_timeout": 1,
            "retry": Retry(NoBackoff(), 0),
            "decode_responses": True,
        }
        client = stock_client(self._world.connection_class(_OUTSIDER, options), *address, options)
        self._world.register_client(client)
        return client


@contextmanager
def published_ports(
    sentinel: Sequence[str], replica: Mapping[str, object]
) -> Iterator[PublishedPorts]:
    """Run the three containers of `PublishedPorts`.

    Args:
        sentinel: The Sentinel's `sentinel` directives, without that word.
        replica: Further directives for the replica.
    """
    with closing(SimWorld()) as world:
        host = PublishedPorts(world)
        host.start("redis-1", {"repl-diskless-sync-delay": "0"})
        master = world.network.resolve("redis-1")
        host.start("redis-2", {"replicaof": f"{master} 6379", **replica})
        host.start("sentinel-1", {"sentinel": tuple(sentinel)})
        yield host


def connect_from_outside(
    monitor: str, replica: Mapping[str, object] | None = None
) -> tuple[Attempt, Attempt]:
    """Return how a client outside the host fares, before a failover and after it.

    Args:
        monitor: The master's address in `sentinel monitor`, such as "198.51.100.1 6379".
        replica: Further directives for the replica.
    """
    lines = (f"monitor {_SERVICE} {monitor} 1", f"down-after-milliseconds {_SERVICE} 1000")
    with published_ports(lines, replica or {}) as host:
        before = host.connect()
        host.fail_over()
        return before, host.connect()
