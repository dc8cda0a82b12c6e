"""The event loop, event log and clients of a lab on existing servers (`redislab.attach`).

This world is not part of the lab's public interface. The servers' log files cannot be read, so the
events that a Sentinel publishes over Pub/Sub are recorded as its log lines.
"""

import asyncio
from contextlib import suppress
from typing import Any, NoReturn

import redis
import redis.asyncio
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import redis_adapter, unmocked
from redislab.attached.addresses import Access
from redislab.attached.connections import CONNECT_SECONDS, Connector
from redislab.attached.directory import UNKNOWN_SERVER, Directory, Node
from redislab.attached.keyspace import CommandInfo, Keyspace
from redislab.worlds.base import CLIENT, LogLine, NodeHandle, NodeSpec, WorldError
from redislab.worlds.common import stock_async_client, stock_client
from redislab.worlds.programs import Server
from redislab.worlds.real.loop_thread import CLOSE_SECONDS_MAX
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.routes import NodeSite
from redislab.worlds.real.world import RealWorld
from redislab.worlds.tasks import cancel_tasks


def refuse(*_: Any, **__: Any) -> NoReturn:
    """Raise WorldError, in place of a method that would control or modify a server."""
    raise WorldError(
        "an attached lab cannot start, stop, partition or reconfigure external"
        " servers; use a local lab instead, such as SentinelLab(world='redis')"
    )


class Refusing:
    """Stands in for a part of a lab that controls servers, such as `lab.faults`.

    A property that raises would break `inspect.getmembers(lab)`, and debuggers with it.
    """

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        refuse()


class ExternalNode(RealNode):
    """A server that the lab did not start.

    Attributes:
        published: The events that it has published, as log lines.
    """

    def __init__(
        self, world: RealWorld, spec: NodeSpec, handle: NodeHandle, site: NodeSite
    ) -> None:
        super().__init__(world, spec, handle, site)
        self.state = "running"
        self.published: list[LogLine] = []

    launch = pause = resume = reload = refuse

    def kill(self) -> None:
        """Leave the server running when the lab is closed."""

    def log(self) -> str:
        """Return the published events as log text."""
        return "".join(f"{line.text}\n" for line in self.published)

    def log_lines(self) -> list[LogLine]:
        """Return the published events as log lines."""
        return list(self.published)


class ExternalWorld(RealWorld):
    """A world of servers that the lab did not start.

    Args:
        access: The connection settings for servers.
        sentinel_access: The connection settings for Sentinels.
    """

    name = "redis"

    def __init__(self, access: Access, sentinel_access: Access) -> None:
        self.connector = Connector(access.tls)
        super().__init__()
        self.access = access
        self.sentinel_access = sentinel_access
        self.members = Directory()
        self.keyspace = Keyspace(self.describe)
        self._commands: dict[str, CommandInfo] = {}

    def register_node(self, node: Node) -> None:
        """Add a node, or update its address."""
        address = node.endpoint.host, node.endpoint.port
        handle, site = NodeHandle(node.name, *address), NodeSite(address, address)
        entry = self._nodes.get(node.name)
        if entry is None:
            spec = NodeSpec(node.name, program="sentinel" if node.is_sentinel else "redis")
            entry = ExternalNode(self, spec, handle, site)
            self._nodes = self._nodes | {node.name: entry}  # other threads may be iterating
        entry.handle, entry.site, entry.server = handle, site, node.server

    def record_event(self, name: str, text: str) -> None:
        """Record an event that a Sentinel has published."""
        node = self._nodes[name]
        assert isinstance(node, ExternalNode), "an attached world has only external nodes"
        node.published.append(LogLine(self.now, f"0:X - # {text}"))

    @property
    def server(self) -> Server:
        """The implementation and version of the first server that has answered."""
        known = (each.server for each in self._nodes.values())
        return next((each for each in known if each and each != UNKNOWN_SERVER), UNKNOWN_SERVER)

    def close(self) -> None:
        """Disconnect, and let the lab's keys expire; the servers keep running."""
        if self._background is not None and self._closed_at is None:
            self._background.is_closing = True
            with suppress(RuntimeError, TimeoutError):  # it was closed at the same moment
                self._background.call(self._disconnect(), timeout=CLOSE_SECONDS_MAX)
        super().close()
        self._expire_keys()  # only now, because nothing writes any more

    def _expire_keys(self) -> None:
        """Give a TTL to the lab's keys that have none, or raise WorldError."""
        keyspace, reasons = self.keyspace, []
        for db, keys in keyspace.unexpiring.items():
            for node in (each for each in self._servers() if keys):
                try:
                    with self.plain_client(node, db) as client:
                        if client.info().get("role", "master") == "master":
                            keyspace.expire(client, db)
                except redis.RedisError as failure:
                    reasons.append(f"{node.endpoint}: {failure}")
        left, keyspace.unexpiring = sum(map(len, keyspace.unexpiring.values())), {}
        if left:
            raise WorldError(
                f"the lab is closed, but up to {left:,} keys that begin with {keyspace.prefix} may"
                f" never expire, so delete them ({'; '.join(reasons) or 'no master answers'})"
            )

    def _servers(self) -> list[Node]:
        return [node for node in self.members.nodes if not (node.is_sentinel or node.problem)]

    def describe(self, command: str) -> CommandInfo:
        """Ask the servers about a command, once.

        Raises:
            WorldError: None of them describes it.
        """
        reason = "no server knows it"
        for node in (each for each in self._servers() if command not in self._commands):
            try:
                with self.plain_client(node) as client:
                    (row,) = client.execute_command("COMMAND INFO", command)
            except redis.RedisError as failure:
                reason = f"COMMAND INFO failed at {node.endpoint}: {failure}"
            else:
                self._commands |= {command: CommandInfo(*row[:6])} if row else {}
        if command not in self._commands:
            raise WorldError(f"can't tell what {command.upper()} does, because {reason}")
        return self._commands[command]

    async def _disconnect(self) -> None:
        """Cancel all tasks, then abort their connections; TLS needs extra loop iterations."""
        await cancel_tasks(asyncio.all_tasks() - {asyncio.current_task()})
        for client in self._clients:
            if not isinstance(client, redis.Redis | redis.RedisCluster):
                for connection in redis_adapter.connections_of(client):
                    if transport := redis_adapter.transport_of(connection):
                        transport.abort()
        await unmocked.asyncio_sleep(0.01)

    # -- clients ---------------------------------------------------------------------------------

    def access_of(self, node: Node) -> Access:
        """Return the login for a node."""
        return self.sentinel_access if node.is_sentinel else self.access

    def plain_client(self, node: Node, db: int = 0) -> Any:
        """Return a blocking client without retries, for use in any thread and after `close`."""
        pool = redis.ConnectionPool(
            self.connector.blocking(self.access_of(node), lambda _: node),
            host=node.endpoint.host,
            port=node.endpoint.port,
            db=db,
            protocol=2,
            decode_responses=True,
            socket_timeout=CONNECT_SECONDS,
            retry=Retry(NoBackoff(), 0),
        )
        return redis.Redis.from_pool(pool)

    def client(self, node: str, at: str = CLIENT, **options: Any) -> redis.Redis:
        """Return a blocking client for one node."""
        target = self.members.named(str(node))
        access, endpoint = self.access_of(target), target.endpoint
        super().connection_class(at, options)
        connection_class = self.connector.blocking(access, lambda _: target)
        client = stock_client(
            connection_class, endpoint.host, endpoint.port, _add_defaults(options, access)
        )
        self.register_client(client)
        return client

    def async_client(self, node: str, at: str = CLIENT, **options: Any) -> redis.asyncio.Redis:
        """Return an asyncio client for one node."""
        target = self.members.named(str(node))
        access, endpoint = self.access_of(target), target.endpoint
        super().async_connection_class(at, options)
        connection_class = self.connector.asynchronous(access, lambda _: target)
        client = stock_async_client(
            connection_class, endpoint.host, endpoint.port, _add_defaults(options, access)
        )
        self.register_client(client)
        return client

    def connection_class(self, at: str, options: dict[str, Any]) -> type[redis.Connection]:
        """Return the connection class for Sentinel and cluster clients."""
        super().connection_class(at, options)
        _add_defaults(options, self.access)
        return self.connector.blocking(self.access, self.members.route)

    def async_connection_class(
        self, at: str, options: dict[str, Any]
    ) -> type[redis.asyncio.Connection]:
        """Return the asyncio connection class for Sentinel and cluster clients."""
        super().async_connection_class(at, options)
        _add_defaults(options, self.access)
        return self.connector.asynchronous(self.access, self.members.route)

    def make_node(self, spec: NodeSpec, handle: NodeHandle, site: NodeSite) -> RealNode:
        """Raise WorldError, since an attached lab starts no nodes."""
        return refuse()


def _add_defaults(options: dict[str, Any], access: Access) -> dict[str, Any]:
    """Add the defaults of a client to its options."""
    is_secure = access.tls is not None
    if options.pop("ssl", is_secure) != is_secure or any(n.startswith("ssl_") for n in options):
        raise TypeError("all connections of a lab share one TLS setup: pass it to attach()")
    options.setdefault("protocol", 2)  # RESP3 needs HELLO, which may be renamed or missing
    if access.db:  # a cluster client refuses even 0
        options.setdefault("db", access.db)
    return options
