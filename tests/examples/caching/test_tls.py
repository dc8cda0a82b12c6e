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


async def check(deployment, topology, contexts):
    at = deployment.addresses
    async with (
        connect(topology, at, ssl_ca_certs=at.ca_file) as redis,
        connect(topology, at) as distrustful,
    ):
        try:
            await redis.initialize()
            assert await asyncio.gather(*(redis.get(str(n)) for n in range(20))) == [None] * 20
            assert len(contexts) == 1
            with pytest.raises((RedisConnectionError, RedisClusterException), match="certificate"):
                await distrustful.get("tea")
        finally:  # the nodes don't answer a TLS shutdown, which closing a client would wait for
            for node in deployment.lab.nodes:
                await asyncio.to_thread(deployment.lab.kill, node)


@pytest.mark.parametrize("topology", ["single", "sentinel", "cluster"])
def test_burst_builds_one_context_which_no_other_client_gets(topology, monkeypatch):
    def create_context():
        contexts.append(create_default_context())
        return contexts[-1]

    contexts, create_default_context = [], ssl.create_default_context
    with closing(Deployment(topology, tls=True)) as deployment:
        monkeypatch.setattr(ssl, "create_default_context", create_context)
        asyncio.run(check(deployment, topology, contexts))
