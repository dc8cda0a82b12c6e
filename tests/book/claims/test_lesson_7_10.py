"""What the lesson on two-level caches says about Redis, on real servers."""

from contextlib import ExitStack

import pytest

from redislab import SingleLab
from redislab.experiments.two_level import (
    FAILURES,
    Design,
    ExpiringCopies,
    HeartbeatCopies,
    InvalidatedCopies,
    compare,
)
from redislab.worlds.base import OBSERVER
from tests.versions.advice import on_every_server
from tests.waiting import until

pytestmark = pytest.mark.redis

CHANNELS = {"pubsub": "invalidations", "tracking": "__redis__:invalidate"}


@pytest.fixture
def lab(advice_server):
    with SingleLab("redis", config={"save": ""}) as lab:
        yield lab


@pytest.fixture
def connect(lab):
    """Return a function that opens a listener and its data connection."""
    pool = lab.client(protocol=2, decode_responses=True, socket_timeout=60).connection_pool
    with ExitStack() as stack:

        def open_pair(via):
            listener, data = pool.make_connection(), pool.make_connection()
            stack.callback(listener.disconnect)
            stack.callback(data.disconnect)
            listener_id = call(listener, "CLIENT", "ID")
            call(listener, "SUBSCRIBE", CHANNELS[via])
            if via == "tracking":
                call(data, "CLIENT", "TRACKING", "ON", "REDIRECT", listener_id)
            return listener, data

        yield open_pair


def call(connection, *words):
    connection.send_command(*words)
    return connection.read_response()


def change(lab, *keys):
    transaction = lab.client().pipeline()
    for key in keys:
        transaction.incr(key).publish("invalidations", key)
    return transaction.execute()


def keys_before_pong(listener):
    """Send a heartbeat, and return the invalidated keys that arrive ahead of its reply."""
    listener.send_command("PING", "mark")
    keys = []
    while (message := listener.read_response()) != ["pong", "mark"]:
        keys += [message[2]] if isinstance(message[2], str) else message[2]
    return keys


@on_every_server()
@pytest.mark.parametrize(("via", "count"), [("pubsub", 20), ("tracking", 10)])
def test_pong_follows_all_earlier_invalidations(lab, connect, via, count):
    keys = [f"price:{number}" for number in range(20)]
    listener, data = connect(via)
    call(data, "MGET", *keys[:10])
    change(lab, *keys)
    assert sorted(keys_before_pong(listener)) == sorted(keys[:count])


@on_every_server()
@pytest.mark.parametrize(("via", "later"), [("pubsub", ["price:1"]), ("tracking", [])])
def test_new_connection_gets_no_missed_message_and_tracks_no_old_read(lab, connect, via, later):
    _, data = connect(via)
    call(data, "GET", "price:1")
    assert lab.client().client_kill_filter(_type="pubsub") == 1
    assert change(lab, "price:1") == [1, 0]
    listener, data = connect(via)
    assert keys_before_pong(listener) == []
    change(lab, "price:1")
    assert keys_before_pong(listener) == later


@on_every_server()
def test_tracking_ends_with_the_data_connection_and_the_listener_is_not_told(lab, connect):
    listener, data = connect("tracking")
    call(data, "GET", "price:1")
    assert lab.client().client_kill_filter(_id=call(data, "CLIENT", "ID")) == 1
    change(lab, "price:1")
    assert keys_before_pong(listener) == []


@on_every_server()
def test_broadcast_mode_reports_unread_keys_with_the_prefix_and_remembers_none(lab, connect):
    listener, data = connect("tracking")
    redirect = call(data, "CLIENT", "GETREDIR")
    call(data, "CLIENT", "TRACKING", "OFF")
    call(data, "CLIENT", "TRACKING", "ON", "REDIRECT", redirect, "BCAST", "PREFIX", "price:")
    call(data, "GET", "price:1")
    assert lab.client().info("stats")["tracking_total_keys"] == 0
    change(lab, "stock:2", "price:2")
    assert listener.read_response() == ["message", CHANNELS["tracking"], ["price:2"]]


@on_every_server()
def test_pong_comes_without_the_invalidations_of_expired_keys(lab, connect):
    fill = "for n = 1, 200000 do redis.call('SET', n, 0, 'EX', 3600) end"
    lab.client(socket_timeout=60).eval(fill, 0)
    listener, data = connect("tracking")
    keys = [f"price:{number}" for number in range(20)]
    for key in keys:
        call(data, "SET", key, 10, "PX", 1000)
        call(data, "GET", key)
    call(data, "SET", "clock", 0, "PX", 2100)
    until(lambda: not lab.client().exists("clock"))
    unannounced = sorted(set(keys) - set(keys_before_pong(listener)))
    assert unannounced  # more than a second after they expired
    assert lab.client().get(unannounced[0]) is None
    assert unannounced[0] in keys_before_pong(listener)


@on_every_server()
def test_subscriber_that_falls_too_far_behind_is_disconnected(lab):
    client = lab.client(at=OBSERVER, decode_responses=True, socket_timeout=60)
    (limits,) = client.config_get("client-output-buffer-limit").values()
    assert limits.endswith(f"pubsub {32 << 20} {8 << 20} 60")
    client.config_set("client-output-buffer-limit", "pubsub 1mb 0 0")
    with client.pubsub() as listener:
        listener.subscribe("invalidations")
        until(lambda: client.pubsub_numsub("invalidations") == [("invalidations", 1)])
        # The kernel's socket buffers fill up first.
        assert any(client.publish("invalidations", "x" * 4000) == 0 for _ in range(25_000))
    assert "output buffer limits" in lab.log()


@pytest.mark.exhaustive
@on_every_server(always=())
@pytest.mark.parametrize("failure", FAILURES)
def test_failure_defeats_plain_tracking_but_not_the_bounds(failure):
    bounded = [Design(HeartbeatCopies, via) for via in CHANNELS] + [Design(ExpiringCopies)]
    plain, *results = compare([Design(InvalidatedCopies, "tracking"), *bounded], failure, "redis")
    assert plain.longest > 1
    # This follows from the order of events, so a slow machine can't break it.
    assert max(each.longest for each in results) <= 1
