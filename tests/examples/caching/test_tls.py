"""The clients of `examples/cache` share an SSL context, and still check certificates."""

import asyncio
import ssl
from contextlib import closing

import pytest
from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import RedisClusterException

from examples.cache import clients
from redislab.deployment.deployment import Deployment
from tests.examples.caching.trials import LONG

pytestmark = pytest.mark.integration


def connect(topology, at, **options):
    timeouts = {"socket_timeout": LONG, "socket_connect_timeout": LONG}
    options |= {"ssl": True, **timeouts}
    if topology == "sentinel":
        return clients.sentinel(list(at.sentinels), at.service, timeouts, **options)
    if topology == "cluster":
        return clients.cluster(list(at.nodes[:1]), **options)
    return clients.single(at.host, at.port, **options)


async def burst(client):
    async with client as redis:
        await redis.initialize()
        return await asyncio.gather(*(redis.get(str(n)) for n in range(20)))


@pytest.mark.parametrize("topology", ["single", "sentinel", "cluster"])
def test_burst_builds_one_context_which_no_other_client_gets(topology, monkeypatch):
    def create_context():
        contexts.append(create_default_context())
        return contexts[-1]

    contexts, create_default_context = [], ssl.create_default_context
    with closing(Deployment(topology, tls=True)) as deployment:
        at = deployment.addresses
        monkeypatch.setattr(ssl, "create_default_context", create_context)
        assert asyncio.run(burst(connect(topology, at, ssl_ca_certs=at.ca_file))) == [None] * 20
        assert len(contexts) == 1
        with pytest.raises((RedisConnectionError, RedisClusterException), match="certificate"):
            asyncio.run(burst(connect(topology, at)))
