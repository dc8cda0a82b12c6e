"""Add numbers to a set through Sentinel, and print each that was acknowledged."""

import itertools
import os
import time
from contextlib import suppress

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry


def write() -> None:
    options = {
        "password": os.environ["REDIS_PASSWORD"],
        "socket_timeout": 1,
        "retry": Retry(NoBackoff(), 0),
    }
    sentinels = [(name, 26379) for name in os.environ["PODS"].split()]
    master = redis.Sentinel(sentinels, sentinel_kwargs=options, **options).master_for("mymaster")
    for number in itertools.count():
        with suppress(redis.RedisError):
            master.sadd("written", number)
            print(number, flush=True)  # noqa: T201
        time.sleep(0.02)


if __name__ == "__main__":
    write()
