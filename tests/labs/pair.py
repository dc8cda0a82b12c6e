"""A two-node lab for every combination of worlds, for testing faults between nodes."""

import shutil

import pytest
import redis

from redislab.labs.base import Lab
from redislab.worlds.base import NodeSpec
from tests.patience import PATIENCE
from tests.worlds.toy import Toy

needs_redis = pytest.mark.skipif(shutil.which("redis-server") is None, reason="no redis-server")


def real(kind):
    """Return a pytest parameter for a lab kind that needs a real redis-server."""
    return pytest.param(kind, marks=[pytest.mark.redis, needs_redis])


ALL_REAL = [real("redis"), real("redis-shared")]
KINDS = ["sim", "live", real("mixed"), real("mixed-shared"), *ALL_REAL]
"""The lab kinds. sim, live: redislab nodes; redis: real servers; mixed: one of each.

With "-shared", all nodes share one address, as on a machine that has only 127.0.0.1.
"""

REAL = {"save": "", "repl-diskless-sync-delay": "0"}
ANSWERS = {"PONG", "+PONG"}
# Allow a busy machine plenty of time to reply, but wait only briefly when no reply is expected.
PATIENCE_SECONDS = 10 * PATIENCE
MOMENT_SECONDS = 0.3


class Pair(Lab):
    """A lab with the nodes `one` and `two`. Those that are not real servers are `Toy` nodes."""

    def __init__(self, kind, **options):
        self.kind = kind
        kind, _, is_shared = kind.partition("-")
        world = "live" if kind == "mixed" else kind
        if is_shared:
            options["own_addresses"] = False
        if world != "redis":
            options["make_node"] = Toy
        super().__init__(world, 7, **options)
        self.real = {"one": world == "redis", "two": world == "redis" or kind == "mixed"}
        for name, real in self.real.items():
            config = dict(REAL) if real else {}
            spec = NodeSpec(name, config, real=True if kind == "mixed" and real else None)
            self._start(spec)

    def snapshot(self):
        return [self._snapshot_of(handle) for handle in self.nodes.values()]

    def quick(self, node, **options):
        """Return a client with short timeouts, for requests that should get no reply."""
        return self.client(node, socket_timeout=0.3, socket_connect_timeout=0.3, **options)

    def asks(self, source, target, seconds):
        """Make one node connect to another, and return the reply or the error text.

        Args:
            source: The connecting node. A real server cannot distinguish a timeout from a refusal.
            target: The node to connect to.
            seconds: The timeout.
        """
        there = self.find(target)
        client = self.client(source, at="observer", socket_timeout=seconds + 10)
        try:
            if not self.real[source]:
                words = ("ASK", seconds, there.host, there.port, "PING")
                return client.execute_command(*words).decode()
            client.set("moved", 1)
            words = (there.host, there.port, "moved", 0, int(seconds * 1000), "COPY", "REPLACE")
            client.execute_command("MIGRATE", *words)
        except redis.ResponseError as failure:
            return str(failure)
        finally:
            client.close()
        return "PONG"

    def reaches(self, source, target):
        """Return whether one node gets a reply from another, with a generous timeout."""
        return self.asks(source, target, PATIENCE_SECONDS) in ANSWERS

    def misses(self, source, target):
        """Return whether one node gets no reply from another within a short timeout."""
        return self.asks(source, target, MOMENT_SECONDS) not in ANSWERS
