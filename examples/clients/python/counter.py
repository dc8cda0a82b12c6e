"""Increment each key on standard input with redis-py, and print the count or the error.

python counter.py sentinel|cluster|url default|recommended
"""

import os
import sys
from typing import Any

from redis import ReadOnlyError, Redis, RedisCluster
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode
from redis.retry import Retry
from redis.sentinel import Sentinel

RECOMMENDED = {
    "socket_timeout": 1,
    "socket_connect_timeout": 1,
    "retry": Retry(NoBackoff(), 0),
    "retry_on_error": [ReadOnlyError],  # closes the connection, even without a retry
}


def addresses(variable: str) -> list[tuple[str, int]]:
    pairs = (each.split(":") for each in os.environ[variable].split(","))
    return [(host, int(port)) for host, port in pairs]


def connect(deployment: str, options: dict[str, Any]) -> Any:
    if deployment == "sentinel":
        sentinel = Sentinel(addresses("REDIS_SENTINELS"), sentinel_kwargs=options, **options)
        return sentinel.master_for(os.environ["REDIS_SERVICE"])
    if deployment == "cluster":
        nodes = [ClusterNode(*each) for each in addresses("REDIS_NODES")]
        return RedisCluster(startup_nodes=nodes, **options)
    return Redis.from_url(os.environ["REDIS_URL"], **options)


if __name__ == "__main__":
    client = connect(sys.argv[1], RECOMMENDED if sys.argv[2] == "recommended" else {})
    for line in sys.stdin:
        try:
            result = client.incr(line.strip())
        except Exception as error:
            result = f"{type(error).__name__}: {error}"
        sys.stdout.write(f"{result}\n")
        sys.stdout.flush()
