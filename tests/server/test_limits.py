"""Buffer limits, bounded logs and statistics at their thresholds, by the rules of Redis 7.0."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from redislab.server.clients.limits import Limits
from redislab.server.configuration.config import Config
from redislab.server.eviction import EvictionPool, keys_per_cycle
from redislab.server.stats import Rate


def limits_with(*argv):
    """Return the limits of a mock node, and the session of a subscriber."""
    node = Mock(config=Config.from_args(list(argv)), clients={}, stopping=False, bus_connections=0)
    node.client_memory.changed = {}
    node.stats.limit_disconnections = node.stats.rejected_connections = 0
    client = Mock(kind="pubsub", replica=None, must_authenticate=False, soft_limit_since=None)
    return Limits(node), Mock(client=client)


@pytest.fixture(autouse=True)
def _mock_clients_have_a_description(monkeypatch):
    monkeypatch.setattr("redislab.server.clients.limits.describe", str)


@pytest.mark.parametrize(
    ("kind", "unsent_by_second", "disconnections"),
    [
        ("pubsub", {0: 999}, 0),
        ("pubsub", {0: 1000, 1: 1000}, 1),
        ("pubsub", {0: 100, 5: 100}, 0),
        ("pubsub", {0: 100, 3: 100, 6: 100}, 1),
        ("pubsub", {0: 100, 3: 99, 4: 100, 6: 100}, 0),
        ("normal", {0: 10**9, 6: 10**9}, 0),
    ],
)
def test_output_limit_is_hard_at_once_and_soft_after_its_seconds(
    kind, unsent_by_second, disconnections
):
    limits, session = limits_with("--client-output-buffer-limit", "pubsub 1000 100 5")
    session.client.kind = kind
    for second, unsent in unsent_by_second.items():
        limits.node.loop_time.return_value = second
        session.transport.get_write_buffer_size.return_value = unsent
        limits.check_output(session)
    assert limits.node.stats.limit_disconnections == disconnections


@pytest.mark.parametrize(("unread", "disconnections"), [(19_999, 0), (20_000, 1)])
def test_replica_may_lag_by_the_backlog_size(unread, disconnections):
    argv = ("--client-output-buffer-limit", "replica 1000 0 0", "--repl-backlog-size", "20000")
    limits, session = limits_with(*argv)
    session.client.configure_mock(kind="replica", replica=Mock(unread_bytes=unread))
    limits.check_output(session)
    assert limits.node.stats.limit_disconnections == disconnections


@pytest.mark.parametrize(("pending", "is_closed"), [(0, False), (1, True)])
def test_query_buffer_limit_includes_pending_commands(pending, is_closed):
    limits, session = limits_with("--client-query-buffer-limit", "1mb")
    session.parser.buffered, session.pending_bytes = 1024 * 1024, pending
    limits.check_query(session)
    assert limits.node.close.called == is_closed


@pytest.mark.parametrize(
    ("peer", "mode", "no_password", "is_refused"),
    [
        (("10.0.0.1", 1), "yes", True, True),
        (("::ffff:10.0.0.1", 1), "yes", True, True),
        (("10.0.0.1", 1), "yes", False, False),
        (("10.0.0.1", 1), "no", True, False),
        (("127.0.0.1", 1), "yes", True, False),
        (("::1", 1), "yes", True, False),
        ("", "yes", True, False),  # a Unix socket
    ],
)
def test_protected_mode_refuses_remote_clients_without_a_password(
    peer, mode, no_password, is_refused
):
    limits, session = limits_with("--protected-mode", mode)
    limits.node.acl.default.no_password = no_password
    session.transport.get_extra_info.return_value = peer
    assert bool(limits.refusal_reason(session.transport)) == is_refused
    assert limits.node.stats.rejected_connections == is_refused


def test_rate_is_the_mean_of_the_last_16_samples():
    rate = Rate()
    for tick in range(9):
        rate.sample(50 * tick, tick / 2)
    assert rate.per_second == 50
    for tick in range(9, 25):
        rate.sample(0, tick / 2)  # the counter was reset
    assert rate.per_second == 0


def test_eviction_pool_yields_its_16_best_keys_that_still_exist():
    pool, db = EvictionPool(), SimpleNamespace(values=set(range(19)), expires={17})
    for score in (*range(10, 20), *range(1, 10), 0):
        pool.offer(score, db, score)
    assert pool.take(volatile=True) == (db, 17)
    assert [key for _, key in iter(lambda: pool.take(volatile=False), None)] == [*range(16, 3, -1)]


def test_eviction_tenacity_grows_linearly_and_then_by_15_percent():
    assert [round(keys_per_cycle(each)) for each in (0, 1, 10, 11)] == [16, 50, 500, 575]
    assert keys_per_cycle(99) < keys_per_cycle(100) == float("inf")
