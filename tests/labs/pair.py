"""A lab of two toy servers, two real Redis servers or one of each, to test faults between nodes."""

import pytest
import redis

from redislab.labs.lab import Lab
from redislab.worlds.base import NodeSpec
from tests.waiting import TIMEOUT_SCALE
from tests.worlds.toy_server import ToyServer


def real_param(kind):
    """Return a pytest parameter for a lab kind that needs a real redis-server."""
    return pytest.param(kind, marks=pytest.mark.redis)


REAL_REDIS_KINDS = [real_param("redis"), real_param("redis-shared")]
KINDS = ["sim", "live", real_param("mixed"), real_param("mixed-shared"), *REAL_REDIS_KINDS]
"""The lab kinds. sim, live: redislab nodes; redis: real servers; mixed: one of each.

With "-shared", all nodes share one address, as on a machine that has only 127.0.0.1.
"""

REAL_SERVER_CONFIG = {"save": "", "repl-diskless-sync-delay": "0"}
PONG_REPLIES = {"PONG", "+PONG"}
# Allow a busy machine plenty of time to reply, but wait only briefly when no reply is expected.
REPLY_TIMEOUT_SECONDS = 10 * TIMEOUT_SCALE
NO_REPLY_SECONDS = 0.3


class Pair(Lab):
    """A lab with the nodes `one` and `two`. Each is a real server or a `ToyServer`."""

    def __init__(self, kind, **options):
        self.kind = kind
        kind, _, is_shared = kind.partition("-")
        world = "live" if kind == "mixed" else kind
        if is_shared:
            options["own_addresses"] = False
        if world != "redis":
            options["make_node"] = ToyServer
        super().__init__(world, 7, **options)
        self.real = {"one": world == "redis", "two": world == "redis" or kind == "mixed"}
        for name, real in self.real.items():
            config = dict(REAL_SERVER_CONFIG) if real else {}
            spec = NodeSpec(name, config, real=True if kind == "mixed" and real else None)
            self._start(spec)

    def snapshot(self):
        return [self._observer.snapshot(handle) for handle in self.nodes.values()]

    def short_timeout_client(self, node, **options):
        """Return a client with short timeouts, for requests that should get no reply."""
        return self.client(node, socket_timeout=0.3, socket_connect_timeout=0.3, **options)

    def probe(self, source, target, seconds):
        """Make one node connect to another, and return the reply or the error text.

        Args:
            source: The connecting node. A real server cannot distinguish a timeout from a refusal.
            target: The node to connect to.
            seconds: The timeout.
        """
        peer = self.find(target)
        client = self.client(source, at="observer", socket_timeout=seconds + 10)
        try:
            if not self.real[source]:
                words = ("ASK", seconds, peer.host, peer.port, "PING")
                return client.execute_command(*words).decode()
            client.set("moved", 1)
            words = (peer.host, peer.port, "moved", 0, int(seconds * 1000), "COPY", "REPLACE")
            client.execute_command("MIGRATE", *words)
        except redis.ResponseError as failure:
            return str(failure)
        finally:
            client.close()
        return "PONG"

    def reaches(self, source, target):
        """Return whether one node gets a reply from another, with a generous timeout."""
        return self.probe(source, target, REPLY_TIMEOUT_SECONDS) in PONG_REPLIES

    def cannot_reach(self, source, target):
        """Return whether one node gets no reply from another within a short timeout."""
        return self.probe(source, target, NO_REPLY_SECONDS) not in PONG_REPLIES
