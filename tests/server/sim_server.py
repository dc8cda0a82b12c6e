"""Servers in a bare world, and connections that send a command without waiting for its reply.

In the world `sim`, a test can pass minutes of timeouts in milliseconds.
"""

import shlex
from collections.abc import Iterator
from contextlib import closing, contextmanager

import redis

from redislab.worlds import make_world
from redislab.worlds.base import NodeSpec, World


class Caller:
    """One connection. Replies are plain values, and an error reply is returned as its text."""

    def __init__(self, client: redis.Redis) -> None:
        self.connection = client.connection_pool.get_connection()
        self.id = self("CLIENT ID")

    def __call__(self, line: str):
        self.send(line)
        return self.read()

    def send(self, line: str) -> None:
        self.connection.send_command(*shlex.split(line))

    def read(self):
        try:
            return self.connection.read_response()
        except redis.ResponseError as error:
            return str(error)

    def has_reply(self) -> bool:
        return self.connection.can_read()


class Server:
    """A running server. Call it to send a command on its administrator's connection."""

    def __init__(self, world: World, name: str, **config: object) -> None:
        directives = {key.replace("_", "-"): str(value) for key, value in config.items()}
        defaults = {"save": "", "enable-debug-command": "yes", "repl-diskless-sync-delay": "0"}
        self.world, self.name = world, name
        self.handle = world.start(NodeSpec(name, defaults | directives))
        self.run_for = world.run_for
        self.admin = self.connect()

    def __call__(self, line: str):
        return self.admin(line)

    def connect(self) -> Caller:
        return Caller(self.world.client(self.name, protocol=2, decode_responses=True))

    def info(self, field: str) -> str:
        return self("INFO everything").split(f"\n{field}:")[1].split("\r")[0]

    def is_connected(self, caller: Caller) -> bool:
        return bool(self(f"CLIENT LIST ID {caller.id}"))

    def until(self, field: str, value: str, seconds: float = 10) -> None:
        """Advance the world's time until an INFO field has a value."""
        deadline = self.world.now + seconds
        while (found := self.info(field)) != value:
            assert self.world.now < deadline, f"{field} is still {found}"
            self.run_for(0.1)

    def add_replica(self, name: str = "replica", **config: object) -> Server:
        """Start a replica, and wait until it acknowledges the stream."""
        master = f"{self.handle.host} {self.handle.port}"
        replica = Server(self.world, name, replicaof=master, **config)
        replica.until("master_link_status", "up")
        self.run_for(1.1)
        return replica


@contextmanager
def one_server(world_name: str = "sim", **config: object) -> Iterator[Server]:
    """Run a server in a new world; underscores in a directive's name stand for hyphens."""
    with closing(make_world(world_name)) as world:
        yield Server(world, "master", **config)
