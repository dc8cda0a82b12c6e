"""The local caches of redis-py and Redisson, behind one interface."""

import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import redis
from redis.cache import CacheConfig

from benchmarks.clients.programs import BUILT, JVM_OPTIONS, SOURCES
from benchmarks.servers import HOST, MissingError, find_program

# A library with its defaults, or with the one setting after the slash.
CACHES = ("redis-py", "redis-py/health-check", "Redisson", "Redisson/clear", "Redisson/ttl")
TTL_SECONDS = 1
_JAVA_TIMEOUT_SECONDS = 120


@dataclass(frozen=True)
class Client:
    """One application process. Both functions block, and may raise `redis.RedisError`."""

    get: Callable[[str], object]
    put: Callable[[str, str], object]


@contextmanager
def run_java() -> Iterator[int]:
    """Run the JVM for all Redisson clients, with the client programs' jars, and yield its port."""
    jars, source = BUILT / "java/target/dependency/*", SOURCES / "localcache/RedissonCache.java"
    command = [find_program("java"), *JVM_OPTIONS, "-cp", str(jars), str(source)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            if not (process.stdout and (port := process.stdout.readline())):
                raise MissingError(f"{source.name} did not start")
            yield int(port)
        finally:
            process.kill()


@contextmanager
def connect(cache: str, port: int, java_port: int) -> Iterator[Client]:
    """Yield a client with one of `CACHES`, for the server at `port`."""
    library, _, setting = cache.partition("/")
    if library == "redis-py":
        with redis.Redis(
            HOST,
            port,
            protocol=3,
            cache_config=CacheConfig(),
            decode_responses=True,
            health_check_interval=1 if setting else 0,
        ) as client:
            yield Client(client.get, client.set)
        return
    with (
        socket.create_connection((HOST, java_port), _JAVA_TIMEOUT_SECONDS) as connection,
        connection.makefile(encoding="ascii") as replies,
    ):

        def call(*words: str) -> str:
            connection.sendall(f"{' '.join(words)}\n".encode())
            if not (reply := replies.readline().strip()):
                raise RuntimeError("the Redisson client has ended")
            if reply.startswith("ERROR"):
                raise redis.RedisError(reply)
            return reply

        call(f"redis://{HOST}:{port}", setting or "default", str(TTL_SECONDS))
        yield Client(call, call)
