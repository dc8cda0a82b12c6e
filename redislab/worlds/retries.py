"""The retry policy of a lab's asyncio clients."""

from typing import Any

from redis.asyncio.retry import Retry as AsyncRetry
from redis.backoff import AbstractBackoff
from redis.retry import Retry

from redislab.worlds.base import CLIENT_RETRIES


def set_async_retry(options: dict[str, Any], backoff: AbstractBackoff) -> None:
    """Make `options["retry"]` a policy that an asyncio client can use; `backoff` is the default's.

    A blocking `Retry` is converted. Given one, redis-py's asyncio client never retries before 8.2,
    and warns from 8.2 on.
    """
    retry = options.setdefault("retry", AsyncRetry(backoff, CLIENT_RETRIES))
    if isinstance(retry, Retry):
        errors: Any = retry._supported_errors
        options["retry"] = AsyncRetry(retry._backoff, retry._retries, errors)
