"""A real Sentinel and redislab's emit the same events, in the same order, for one scenario."""

import itertools
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from redislab.worlds.real.live import LiveWorld
from tests.sentinel.deployment import MASTER_NODE_NAME, Deployment

pytestmark = [
    pytest.mark.redis,
    pytest.mark.needs("redis-sentinel"),
]
_RUN_ID_PATTERN = re.compile(r"\b[0-9a-f]{40}\b")


class EventListener:
    """A subscriber to all events of a Sentinel."""

    def __init__(self, deployment):
        self.deployment = deployment
        (self.sentinel,) = deployment.sentinels
        nodes = (deployment.master, *deployment.replicas, self.sentinel)
        self.names = {str(node.port): node.name for node in nodes}
        self.received = []
        self.pubsub = deployment.world.client(self.sentinel.name).pubsub()
        self.pubsub.psubscribe("*")

    def until(self, *prefixes):
        """Collect events until new ones with all these prefixes have arrived."""
        missing = list(prefixes)
        for _ in range(300):
            message = self.pubsub.get_message(timeout=0.1)
            if message is None or message["type"] != "pmessage":
                continue
            text = _RUN_ID_PATTERN.sub("ID", message["data"].decode())
            for port, name in self.names.items():
                text = text.replace(port, name)
            line = f"{message['channel'].decode()} {text}"
            self.received.append(line)
            missing = [each for each in missing if not line.startswith(each)]
            if not missing:
                return
        raise AssertionError((missing, self.received))

    def normalized_events(self):
        """Return all events, sorting each run of the same event, whose order is arbitrary."""
        return [
            line
            for _, lines in itertools.groupby(self.received, key=lambda line: line.split()[0])
            for line in sorted(lines)
        ]


def run_scenario(is_real):
    """Return a Sentinel's events for replica restarts, failovers and admin commands."""
    with Deployment(
        world=LiveWorld(),
        config={"repl-diskless-sync-delay": "0"},
        real_servers=(0, 1, 2),
        real_sentinels=(0,) if is_real else (),
        sentinels=1,
        quorum=1,
        down_after_milliseconds=1500,
        failover_timeout=3000,
    ) as deployment:
        (sentinel,) = deployment.sentinels
        first, second, third = deployment.master, *deployment.replicas
        for node, priority in ((first, 30), (second, 10), (third, 20)):
            deployment.call(node, "CONFIG", "SET", "replica-priority", priority)
        deployment.call(
            sentinel, "SENTINEL", "DEBUG", "info-period", "500", "publish-period", "300"
        )
        deployment.wait(lambda: _sorted_replica_priorities(deployment) == ["10", "20"], 20)
        listener = EventListener(deployment)
        deployment.world.kill(third.name)
        listener.until("+sdown slave")
        deployment.world.restart(third.name)
        listener.until("-sdown slave")
        deployment.call(third, "CONFIG", "SET", "replica-priority", 20)
        deployment.wait(lambda: _sorted_replica_priorities(deployment) == ["10", "20"], 20)
        deployment.world.pause(MASTER_NODE_NAME)
        listener.until("+switch-master")
        deployment.world.resume(MASTER_NODE_NAME)
        listener.until(f"+role-change slave 127.0.0.1:{first.name}")
        deployment.call(second, "CONFIG", "SET", "replica-priority", 0)
        deployment.wait(lambda: _sorted_replica_priorities(deployment) == ["20", "30"], 20)
        deployment.call(sentinel, "SENTINEL", "FAILOVER", "mymaster")
        listener.until("+switch-master", f"+role-change slave 127.0.0.1:{second.name}")
        deployment.call(first, "REPLICAOF", "NO", "ONE")
        listener.until("+convert-to-slave", "+role-change")
        deployment.call(sentinel, "SENTINEL", "RESET", "mymaster")
        listener.until(
            f"+slave slave 127.0.0.1:{first.name}", f"+slave slave 127.0.0.1:{second.name}"
        )
        settings = ("quorum", "2", "auth-pass", "x", "auth-pass", "", "rename-command", "A", "B")
        deployment.call(sentinel, "SENTINEL", "SET", "mymaster", *settings)
        listener.until("+set master mymaster 127.0.0.1 redis-6381 rename-command A B")
        deployment.call(sentinel, "SENTINEL", "REMOVE", "mymaster")
        deployment.call(sentinel, "SENTINEL", "MONITOR", "again", first.host, first.port, 1)
        listener.until("-role-change master again")
        return listener.normalized_events()


def _sorted_replica_priorities(deployment):
    (sentinel,) = deployment.sentinels
    return sorted(each["slave-priority"] for each in deployment.describe(sentinel, "REPLICAS"))


def test_events_match_a_real_sentinel():
    with ThreadPoolExecutor(2) as pool:
        real, ours = pool.map(run_scenario, (True, False))
    assert ours == real
    assert len(real) >= 60
