"""The only module that depends on redis-py's internals.

Every use of a private redis-py name is here. The module also gives a client its lab's clock and
random number generator, by copying redis-py's functions with globals such as `time` replaced. A
copy affects only the client that uses it. Patching redis-py's modules instead would affect every
client in the process, so two labs could not each have their own clock and generator.

`tests/versions/contract.py` lists what this module relies on, and checks it against the installed
redis-py.
"""

import asyncio
import contextlib
from collections.abc import Callable
from random import Random
from types import FunctionType, MethodType, SimpleNamespace
from typing import Any, NamedTuple

import redis
import redis.asyncio
from redis._parsers import _RESP2Parser, _RESP3Parser
from redis.backoff import AbstractBackoff
from redis.cluster import ClusterPipeline, ClusterPubSub, PipelineStrategy, RedisCluster
from redis.connection import PythonRespSerializer
from redis.retry import Retry
from redis.utils import DEFAULT_RESP_VERSION

# -- blocking connections ------------------------------------------------------------------------


class Connection(redis.Connection):
    """A blocking connection whose subclasses can supply the socket."""

    def open_socket(self) -> Any:
        """Return a new connected socket."""
        return super()._connect()  # type: ignore[no-untyped-call]

    def _connect(self) -> Any:
        return self.open_socket()


class PythonConnection(Connection):
    """A connection that uses redis-py's Python parser and serializer, even if hiredis is there."""

    def __init__(self, *, parser_class: type | None = None, **options: Any) -> None:
        protocol = options.get("protocol") or DEFAULT_RESP_VERSION
        parser = _RESP3Parser if protocol in {3, "3"} else _RESP2Parser
        super().__init__(parser_class=parser, **options)  # type: ignore[no-untyped-call]

    def has_unread_bytes(self) -> bool:
        """Return whether the parser has received bytes that it has not parsed yet."""
        return bool(self._parser._buffer.unread_bytes())

    def _construct_command_packer(self, packer: Any) -> Any:
        return packer or PythonRespSerializer(self._buffer_cutoff, self.encoder.encode)


def open_socket(connection: Any) -> Any:
    """Return a new socket to a blocking connection's server, without redis-py's handshake."""
    return connection._connect()


def socket_of(connection: Any) -> Any:
    """Return a blocking connection's socket, or None if it is not connected."""
    return getattr(connection, "_sock", None)


def with_socket(base: Any, name: str, connect: Callable[[Callable[[], Any]], Any]) -> type[Any]:
    """Return a subclass of any blocking connection class that gets its sockets from `connect`.

    `connect` receives a function that opens a socket as the base class does.
    """
    return type(name, (base,), {"_connect": lambda self: connect(lambda: base._connect(self))})


def attach_parser(connection: Any) -> None:
    """Let a new blocking or asyncio connection read replies before redis-py's handshake."""
    connection._parser.on_connect(connection)


# -- asyncio connections -------------------------------------------------------------------------


class AsyncConnection(redis.asyncio.Connection):
    """An asyncio connection whose subclasses can choose where and how it connects."""

    def stream_arguments(self) -> dict[str, Any]:
        """Return the arguments for `asyncio.open_connection`."""
        return dict(super()._connection_arguments())

    async def open_stream(self) -> None:
        """Connect with `stream_arguments`, without redis-py's handshake."""
        await super()._connect()  # type: ignore[no-untyped-call]

    def _connection_arguments(self) -> dict[str, Any]:
        return self.stream_arguments()

    async def _connect(self) -> None:
        await self.open_stream()


def transport_of(connection: Any) -> asyncio.WriteTransport | None:
    """Return an asyncio connection's transport, or None if it is not connected."""
    writer: asyncio.StreamWriter | None = connection._writer
    return None if writer is None else writer.transport


def connections_of(client: redis.asyncio.Redis | redis.asyncio.RedisCluster) -> list[Any]:
    """Return all connections that an asyncio client has created."""
    if isinstance(client, redis.asyncio.RedisCluster):
        nodes = [*client.get_nodes(), *client.nodes_manager.startup_nodes.values()]
        return [connection for node in nodes for connection in node._connections]
    pool: Any = client.connection_pool
    return [*pool._available_connections, *pool._in_use_connections]


def close_threadsafe(client: redis.asyncio.Redis | redis.asyncio.RedisCluster) -> None:
    """Close an asyncio client from outside the loop that its connections belong to."""
    if isinstance(client, redis.asyncio.RedisCluster):
        # Leave it as `aclose` does, or it warns when it is collected.
        manager: Any = client.nodes_manager
        client._initialize, manager.default_node = True, None
    for connection in connections_of(client):
        writer = connection._writer
        if writer is not None and not writer._loop.is_closed():
            # Its loop may have been closed since the check.
            with contextlib.suppress(RuntimeError):
                writer._loop.call_soon_threadsafe(connection._close)
    if isinstance(client, redis.asyncio.client.Redis):
        client.connection = None  # a single-connection client warns too, unless it has none


# -- retries -------------------------------------------------------------------------------------


class RetryPolicy(NamedTuple):
    """The arguments of a `Retry`, in the order of its constructor."""

    backoff: AbstractBackoff
    retries: int
    errors: tuple[Any, ...]


def policy_of(retry: Retry) -> RetryPolicy:
    """Return the current settings of a `Retry`."""
    return RetryPolicy(retry._backoff, retry._retries, retry._supported_errors)


# -- clocks and random sources -------------------------------------------------------------------


def with_clock(method: Any, clock: SimpleNamespace) -> Any:
    """Return a copy of a redis-py method that uses `clock` as the module `time`."""
    return _with_globals(method, time=clock)


def lock_acquire(acquire: Any, clock: SimpleNamespace, uuid: SimpleNamespace) -> Any:
    """Return a copy of `Lock.acquire` with stand-ins for the modules `time` and `uuid`."""
    return _with_globals(acquire, mod_time=clock, uuid=uuid)


def async_lock_acquire(acquire: Any, asyncio: SimpleNamespace, uuid: SimpleNamespace) -> Any:
    """Return a copy of the asyncio `Lock.acquire` with stand-ins for `asyncio` and `uuid`."""
    return _with_globals(acquire, asyncio=asyncio, uuid=uuid)


def cluster_class(clock: SimpleNamespace, random: Random, pubsub_class: type[ClusterPubSub]) -> Any:
    """Return a subclass of the blocking `RedisCluster` that uses a clock and a random source.

    Its pipelines wait by the same clock, and its subscriptions are of `pubsub_class`.
    """
    timed = _subclass_with_globals(PipelineStrategy, time=clock)

    class Pipeline(_subclass_with_globals(ClusterPipeline, time=clock)):  # type: ignore[misc]
        def __init__(self, *args: Any, **options: Any) -> None:
            super().__init__(*args, **options)
            if type(self._execution_strategy) is PipelineStrategy:
                self._execution_strategy.__class__ = timed

        _execute_command = _with_globals(ClusterPipeline._execute_command, time=clock)

    class Cluster(_subclass_with_globals(RedisCluster, time=clock, random=random)):  # type: ignore[misc]
        pipeline = _with_globals(RedisCluster.pipeline, ClusterPipeline=Pipeline)
        pubsub = _with_globals(RedisCluster.pubsub, ClusterPubSub=pubsub_class)

    return Cluster


def seed_async_cluster(client: redis.asyncio.RedisCluster, random: Random) -> None:
    """Make an asyncio cluster client pick nodes by `random`. It keeps its stock class."""
    for name, method in _methods_with_globals(type(client), random=random).items():
        setattr(client, name, MethodType(method, client))


def adapt_nodes_manager(manager: Any, clock: SimpleNamespace, random: Random) -> None:
    """Make a client's `NodesManager` time its refreshes by `clock` and pick nodes by `random`."""
    for part in (manager, manager.read_load_balancer):
        part.__class__ = _subclass_with_globals(type(part), time=clock, random=random)
    # The blocking client has made its first refresh by the wall clock.
    if manager._last_refresh_at is not None:
        manager._last_refresh_at, manager._refresh_due_at = clock.monotonic(), None


def _with_globals(function: Any, **names: object) -> Any:
    """Return a copy of a function in which some global names have other values."""
    namespace = function.__globals__ | names
    copy = FunctionType(
        function.__code__, namespace, None, function.__defaults__, function.__closure__
    )
    copy.__kwdefaults__ = function.__kwdefaults__
    return copy


def _methods_with_globals(base: type, **names: object) -> dict[str, Any]:
    """Return `_with_globals` copies of those methods of a class that use any of the names."""
    return {
        name: _with_globals(method, **names)
        for name, method in vars(base).items()
        if isinstance(method, FunctionType) and names.keys() & method.__code__.co_names
    }


def _subclass_with_globals(base: type, **names: object) -> Any:
    """Return a subclass whose methods see other values for the given global names."""
    return type(base.__name__, (base,), {"__slots__": (), **_methods_with_globals(base, **names)})
