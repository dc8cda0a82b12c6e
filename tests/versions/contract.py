"""Everything that `redislab/redis_adapter.py` assumes about redis-py's internals.

    python -m tests.versions.contract

checks the installed redis-py, and prints each assumption that does not hold. Nothing connects.
"""

import asyncio
import inspect
import sys
from importlib import import_module
from types import FunctionType

import redis
import redis.asyncio
import redis.asyncio.lock
import redis.lock
from redis import cluster
from redis.backoff import NoBackoff
from redis.retry import Retry


def uses(owner, name):
    """Whether a function, or any method that a class defines, refers to a name."""
    members = vars(owner).values() if isinstance(owner, type) else [owner]
    functions = [inspect.unwrap(each) for each in members if isinstance(each, FunctionType)]
    return any(mentions(each.__code__, name) for each in functions)


def mentions(code, name):
    """Whether compiled code, or a lambda inside it, refers to a name."""
    inner = [each for each in code.co_consts if inspect.iscode(each)]
    return name in code.co_names or any(mentions(each, name) for each in inner)


def inherits_use(owner, name):
    """Whether a class or any of its bases refers to a name."""
    return any(uses(base, name) for base in owner.__mro__)


def is_hook(owner, name, *parameters):
    """Whether a class has a method with these parameters, and calls it itself."""
    found = list(inspect.signature(getattr(owner, name)).parameters)
    return found == ["self", *parameters] and inherits_use(owner, name)


def parser(name):
    """Return a parser of a connection that is not connected."""
    parser_class = getattr(import_module("redis._parsers"), name)
    return redis.Connection(parser_class=parser_class, protocol=int(name[5]))._parser


def async_cluster():
    """Return an asyncio cluster client that is not connected."""
    return redis.asyncio.RedisCluster("127.0.0.1", 1)


def has_stream_loop():
    """Whether `asyncio.StreamWriter` keeps its event loop in `_loop`."""
    loop = asyncio.new_event_loop()
    try:
        transport = type("Closed", (asyncio.Transport,), {"is_closing": lambda _: True})()
        return asyncio.StreamWriter(transport, asyncio.Protocol(), None, loop)._loop is loop
    finally:
        loop.close()


BACKOFF = NoBackoff()
RETRY = Retry(BACKOFF, 3, (KeyError,))

# Each private name that the adapter uses, with a check of what it assumes about it.
PRIVATE_NAMES = {
    "_parsers": lambda: import_module("redis._parsers"),
    "_RESP2Parser": lambda: type(parser("_RESP2Parser")).__name__ == "_RESP2Parser",
    "_RESP3Parser": lambda: type(parser("_RESP3Parser")).__name__ == "_RESP3Parser",
    "_parser": lambda: all(
        callable(each()._parser.on_connect) for each in (redis.Connection, redis.asyncio.Connection)
    ),
    "_buffer": lambda: (
        parser("_RESP2Parser")._buffer is None
        and callable(import_module("redis._parsers.socket").SocketBuffer.unread_bytes)
    ),
    "_buffer_cutoff": lambda: redis.Connection()._buffer_cutoff > 0,
    "_construct_command_packer": lambda: is_hook(
        redis.Connection, "_construct_command_packer", "packer"
    ),
    "_sock": lambda: redis.Connection()._sock is None,
    "_connect": lambda: (
        is_hook(redis.Connection, "_connect")
        and is_hook(redis.asyncio.Connection, "_connect")
        and inspect.iscoroutinefunction(redis.asyncio.Connection._connect)
    ),
    "_connection_arguments": lambda: (
        is_hook(redis.asyncio.Connection, "_connection_arguments")
        and redis.asyncio.Connection(host="h", port=1)._connection_arguments()
        == {"host": "h", "port": 1}
    ),
    "_writer": lambda: redis.asyncio.Connection()._writer is None,
    "_loop": has_stream_loop,  # asyncio's, on the connection's writer
    "_close": lambda: (
        uses(redis.asyncio.Connection._close, "_writer")
        and redis.asyncio.Connection()._close() is None
    ),
    "_available_connections": lambda: not redis.asyncio.ConnectionPool()._available_connections,
    "_in_use_connections": lambda: not redis.asyncio.ConnectionPool()._in_use_connections,
    "_connections": lambda: redis.asyncio.cluster.ClusterNode("127.0.0.1", 1)._connections == [],
    "_initialize": lambda: async_cluster()._initialize is True,
    "_backoff": lambda: RETRY._backoff is BACKOFF,
    "_retries": lambda: RETRY._retries == 3,
    "_supported_errors": lambda: RETRY._supported_errors == (KeyError,),
    "_execute_command": lambda: uses(cluster.ClusterPipeline._execute_command, "time"),
    "_execution_strategy": lambda: uses(cluster.ClusterPipeline, "_execution_strategy"),
    "_last_refresh_at": lambda: uses(cluster.NodesManager, "_last_refresh_at"),
    "_refresh_due_at": lambda: uses(cluster.NodesManager, "_refresh_due_at"),
}

# A copy of a function with other globals has no effect unless the function reads them.
GLOBALS = {
    "time": lambda: (
        uses(redis.Redis.transaction, "time")
        and uses(cluster.RedisCluster, "time")
        and uses(cluster.PipelineStrategy, "time")
        and uses(cluster.NodesManager, "time")
        and uses(redis.asyncio.cluster.NodesManager, "time")
    ),
    "random": lambda: all(
        uses(each, "random")
        for each in (cluster.RedisCluster, cluster.LoadBalancer, redis.asyncio.RedisCluster)
    ),
    "mod_time": lambda: uses(redis.lock.Lock.acquire, "mod_time"),
    "uuid": lambda: all(
        uses(each.Lock.acquire, "uuid") for each in (redis.lock, redis.asyncio.lock)
    ),
    "asyncio": lambda: uses(redis.asyncio.lock.Lock.acquire, "asyncio"),
    "ClusterPipeline": lambda: uses(cluster.RedisCluster.pipeline, "ClusterPipeline"),
    "ClusterPubSub": lambda: uses(cluster.RedisCluster.pubsub, "ClusterPubSub"),
}


def violations():
    """Return a line for each name whose assumption does not hold."""
    found = []
    for name, holds in (PRIVATE_NAMES | GLOBALS).items():
        try:
            if not holds():
                found.append(f"{name}: changed")
        except (AttributeError, ImportError, TypeError) as error:
            found.append(f"{name}: {error}")
    return found


if __name__ == "__main__":
    sys.exit("\n".join(violations()) or None)
