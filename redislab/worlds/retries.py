"""The retry policy of a lab's asyncio clients."""

from typing import Any

from redis.asyncio.retry import Retry as AsyncRetry
from redis.backoff import AbstractBackoff
from redis.retry import Retry

from redislab import redis_adapter
from redislab.worlds.base import CLIENT_RETRIES


def set_async_retry(options: dict[str, Any], backoff: AbstractBackoff) -> None:
    """Make `options["retry"]` usable by an asyncio client; the default policy uses `backoff`.

    A blocking `Retry` is converted, because redis-py's asyncio client warns about one.
    """
    retry = options.setdefault("retry", AsyncRetry(backoff, CLIENT_RETRIES))
    if isinstance(retry, Retry):
        options["retry"] = AsyncRetry(*redis_adapter.policy_of(retry))
