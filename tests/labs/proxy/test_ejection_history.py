"""The state of proxies and the history of ejections, from hand-made statistics."""

from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.proxy.snapshot import EjectionTracker, ProxyState, proxy_state, shard_state
from redislab.worlds.proxies import POOL_NAME

COUNTERS = {"requests": 9, "responses": 8, "server_err": 1, "server_timedout": 2, "server_eof": 4}
COUNTERS |= {"server_connections": 1, "in_queue": 5, "out_queue": 6}


def proxy(name, ejected_at=None):
    """Return a proxy with the shard "s", in a lab that began at Unix time 100."""
    ejected_us = 0 if ejected_at is None else (100 + ejected_at) * 1_000_000
    pool = dict.fromkeys(("client_connections", "server_ejects", "forward_error", "fragments"), 0)
    stats = {POOL_NAME: pool | {"s": COUNTERS | {"server_ejected_at": ejected_us}}}
    known = ProxyState(name, "127.0.0.1", 1, False, "running")
    return proxy_state(known, stats, str, began_at=100, is_ejected=lambda _: True)


def test_shard_sums_the_counters_of_all_proxies():
    proxies = [proxy("p"), proxy("q", ejected_at=0)]
    shard = shard_state(NodeSnapshot("s", "127.0.0.1", 1, True, "running"), 1, proxies)
    assert (shard.requests, shard.responses, shard.failures, shard.ejected) == (18, 16, 14, ("q",))
    assert (proxies[0].server("s").waiting, proxies[0].server("s").under_way) == (5, 6)


def test_ejection_ends_after_the_retry_timeout_or_when_its_proxy_restarts():
    tracker = EjectionTracker(retry_s=2)
    for at in (0, 5, 5.00001):
        tracker.update([proxy("p", at)])
    tracker.update([proxy("q", 5.5)])
    tracker.reset("p", 6)

    def timeline(now):
        return [(each.time, each.node, each.kind) for each in tracker.events(now)]

    first = [(0, "p", "eject"), (2, "p", "return"), (5, "p", "eject"), (5.5, "q", "eject")]
    assert timeline(7.4) == [*first, (6, "p", "return")]
    assert timeline(7.5)[-1] == (7.5, "q", "return")
    assert [tracker.is_active("q", 5.5, now) for now in (7.4, 7.5)] == [True, False]
    assert [tracker.is_active("p", at, 6.5) for at in (5, 6.25)] == [False, True]
