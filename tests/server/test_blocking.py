"""Blocked clients are served with the same replies and in the same order as in real Redis.

Each scenario runs against both servers and returns its clients' replies. The blocking order is made
deterministic by polling the number of blocked clients, not by sleeping.
"""

from collections.abc import Callable
from contextlib import closing
from typing import Any

import pytest

from redislab.wire.replies import Reply
from tests.differential.harness import show
from tests.servers import Address, Wire


class Harness:
    """A server with one active client and any number of blocked clients."""

    def __init__(self, address: Address, protocol: int) -> None:
        self.address = address
        self.protocol = protocol
        self.actor = Wire(address, protocol)
        self.waiters: list[Wire] = []
        self.actor.call(b"FLUSHALL")

    def do(self, line: str) -> Any:
        """Run a command on the active client."""
        return self.actor.call(*line.encode().split())

    def wait(self, line: str) -> Wire:
        """Send a blocking command from a new client and wait until it blocks."""
        before = self.blocked_count()
        waiter = Wire(self.address, self.protocol)
        self.waiters.append(waiter)
        waiter.send(*line.encode().split())
        self.wait_for_blocked(before + 1)
        return waiter

    def blocked_count(self) -> int:
        """Return the number of blocked clients from INFO."""
        info = Wire(self.address)
        report = info.call(b"INFO", b"clients").text
        info.close()
        assert report is not None
        fields = dict(line.split(b":", 1) for line in report.splitlines() if b":" in line)
        return int(fields[b"blocked_clients"])

    def wait_for_blocked(self, count: int) -> None:
        """Wait until exactly `count` clients are blocked."""
        for _ in range(5000):
            if self.blocked_count() == count:
                return
        pytest.fail(f"{self.blocked_count()} clients are blocked, not {count}")

    def close(self) -> None:
        """Disconnect all clients."""
        for wire in (self.actor, *self.waiters):
            wire.close()
        self.wait_for_none_blocked()

    def wait_for_none_blocked(self) -> None:
        self.wait_for_blocked(0)


Scenario = Callable[[Harness], list[Any]]
SCENARIOS: list[Scenario] = []


def register_scenario(play: Scenario) -> Scenario:
    SCENARIOS.append(play)
    return play


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("play", SCENARIOS, ids=lambda play: play.__name__)
def test_blocking_scenario_matches_redis(
    play: Scenario, protocol: int, either_server: Address, check_replies
) -> None:
    with closing(Harness(either_server, protocol)) as harness:
        replies = play(harness)
    shown = [show(each) if isinstance(each, Reply) else repr(each) for each in replies]
    check_replies(f"{play.__name__}, RESP{protocol}", shown)


@register_scenario
def first_come_first_served(s: Harness) -> list[Any]:
    a, b, c = s.wait("BLPOP k 0"), s.wait("BRPOP k 0"), s.wait("BLPOP k 0")
    pushed = s.do("RPUSH k 1 2 3 4")
    return [pushed, a.read(), b.read(), c.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def one_push_serves_one_client(s: Harness) -> list[Any]:
    a, b = s.wait("BLPOP k 0"), s.wait("BLPOP k 0")
    first = [s.do("LPUSH k x"), a.read(), s.do("EXISTS k"), s.blocked_count()]
    return [*first, s.do("LPUSH k y"), b.read(), s.do("EXISTS k")]


@register_scenario
def pushed_elements_are_taken_after_the_whole_push(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k 0")
    return [s.do("LPUSH k 1 2 3"), a.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def blocking_on_several_keys(s: Harness) -> list[Any]:
    a = s.wait("BLPOP one two three 0")
    b = s.wait("BLPOP two one 0")
    return [s.do("RPUSH two x"), a.read(), s.do("RPUSH one y"), b.read(), s.do("DBSIZE")]


@register_scenario
def blocking_on_the_same_key_twice(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k k k 0")
    return [s.do("RPUSH k x y"), a.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def chained_moves_unblock_clients(s: Harness) -> list[Any]:
    last = s.wait("BLPOP c 0")
    middle = s.wait("BLMOVE b c LEFT RIGHT 0")
    first = s.wait("BRPOPLPUSH a b 0")
    pushed = s.do("RPUSH a x y")
    replies = [pushed, first.read(), middle.read(), last.read()]
    return [*replies, s.do("LRANGE a 0 -1"), s.do("EXISTS b c")]


@register_scenario
def move_to_the_same_list(s: Harness) -> list[Any]:
    a = s.wait("BLMOVE k k LEFT RIGHT 0")
    b = s.wait("BRPOPLPUSH k k 0")
    return [s.do("RPUSH k 1 2 3"), a.read(), b.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def a_move_onto_the_wrong_type(s: Harness) -> list[Any]:
    a = s.wait("BLMOVE k target LEFT RIGHT 0")
    b = s.wait("BLPOP k 0")
    set_reply = s.do("SET target x")
    return [set_reply, s.do("RPUSH k 1"), a.read(), b.read(), s.do("EXISTS k"), s.do("GET target")]


@register_scenario
def blmpop_with_count(s: Harness) -> list[Any]:
    a = s.wait("BLMPOP 0 2 j k LEFT COUNT 2")
    b = s.wait("BLMPOP 0 1 k RIGHT COUNT 10")
    return [s.do("RPUSH k 1 2 3 4"), a.read(), b.read(), s.do("EXISTS k")]


@register_scenario
def blocking_sorted_set_pops(s: Harness) -> list[Any]:
    a, b, c = s.wait("BZPOPMIN z 0"), s.wait("BZPOPMAX y z 0"), s.wait("BZMPOP 0 1 z MIN COUNT 2")
    added = s.do("ZADD z 1 a 2 b 3.5 c 4 d 5 e")
    return [added, a.read(), b.read(), c.read(), s.do("ZRANGE z 0 -1 WITHSCORES")]


@register_scenario
def only_clients_of_the_matching_type_are_served(s: Harness) -> list[Any]:
    a, b, c = s.wait("BLPOP k 0"), s.wait("BZPOPMIN k 0"), s.wait("BLPOP k 0")
    replies = [s.do("ZADD k 1 m"), b.read(), s.blocked_count()]
    replies += [s.do("SET k x"), s.do("DEL k"), s.do("SADD k x"), s.do("DEL k"), s.blocked_count()]
    return [*replies, s.do("RPUSH k 1 2"), a.read(), c.read()]


@register_scenario
def keys_created_by_other_commands_unblock(s: Harness) -> list[Any]:
    a, b = s.wait("BLPOP k 0"), s.wait("BZPOPMIN z 0")
    replies = [s.do("RPUSH other 1"), s.do("RENAME other k"), a.read()]
    replies += [s.do("ZADD x 1 m"), s.do("ZUNIONSTORE z 1 x"), b.read()]
    c, d = s.wait("BLPOP k 0"), s.wait("BLPOP k 0")
    replies += [s.do("RPUSH source 3 1 2"), s.do("SORT source STORE k"), c.read(), d.read()]
    e = s.wait("BZPOPMAX z 0")
    replies += [s.do("ZRANGESTORE z x 0 -1"), e.read()]
    f = s.wait("BRPOP copied 0")
    replies += [s.do("COPY source copied"), f.read()]
    g = s.wait("BZPOPMIN places 0")
    return [*replies, s.do("GEOADD places 13.361389 38.115556 Palermo"), g.read()]


@register_scenario
def blocking_across_databases(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k 0")
    replies = [s.do("SELECT 1"), s.do("RPUSH k 1"), s.blocked_count(), s.do("SWAPDB 0 1"), a.read()]
    return [*replies, s.do("EXISTS k"), s.do("SELECT 0"), s.do("EXISTS k")]


@register_scenario
def clients_are_served_after_exec(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k 0")
    replies = [s.do("MULTI"), s.do("LPUSH k 1"), s.do("LPUSH k 2"), s.do("EXEC"), a.read()]
    b = s.wait("BLPOP gone 0")
    replies += [
        s.do("MULTI"),
        s.do("LPUSH gone 1"),
        s.do("DEL gone"),
        s.do("EXEC"),
        s.blocked_count(),
    ]
    return [*replies, s.do("LPUSH gone 2"), b.read()]


@register_scenario
def commands_do_not_block_in_a_transaction(s: Harness) -> list[Any]:
    calls = ["BLPOP k 0", "BLMOVE k l LEFT LEFT 0", "BZMPOP 0 1 z MIN", "LPUSH k 1", "BLPOP k 0"]
    return [s.do("MULTI"), *map(s.do, calls), s.do("EXEC")]


@register_scenario
def blocking_commands_time_out(s: Harness) -> list[Any]:
    calls = [
        "BLPOP k 0.01",
        "BLMOVE k l LEFT RIGHT 0.01",
        "BRPOPLPUSH k l 0.01",
        "BLMPOP 0.01 1 k LEFT",
        "BZPOPMIN z 0.01",
        "BZMPOP 0.01 2 y z MAX",
    ]
    return [*map(s.do, calls), s.blocked_count(), s.do("RPUSH k 1"), s.do("LLEN k")]


@register_scenario
def pipeline_resumes_after_unblocking(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k 0")
    a.send(b"PING")
    a.send(b"BLPOP", b"k", b"0")
    a.send(b"LLEN", b"k")
    replies = [s.do("RPUSH k 1"), a.read(), a.read()]
    s.wait_for_blocked(1)
    return [*replies, s.do("RPUSH k 2"), a.read(), a.read()]


@register_scenario
def disconnected_client_leaves_the_queue(s: Harness) -> list[Any]:
    a, b = s.wait("BLPOP k 0"), s.wait("BLPOP k 0")
    a.close()
    s.wait_for_blocked(1)
    return [s.do("RPUSH k 1 2"), b.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def unblocked_by_another_client(s: Harness) -> list[Any]:
    replies = []
    for reason in ("", "TIMEOUT", "ERROR"):
        waiter = Wire(s.address, s.protocol)
        s.waiters.append(waiter)
        number = waiter.call(b"CLIENT", b"ID")
        waiter.send(b"BLMOVE", b"k", b"l", b"LEFT", b"LEFT", b"0")
        s.wait_for_blocked(1)
        unblock = f"CLIENT UNBLOCK {number.text.decode()}"
        replies += [s.do(f"{unblock} {reason}"), waiter.read(), s.blocked_count(), s.do(unblock)]
    return replies


@register_scenario
def script_push_unblocks_client(s: Harness) -> list[Any]:
    a = s.wait("BLPOP k 0")
    script = b"redis.call('RPUSH', 'k', 'a', 'b') return redis.call('LLEN', 'k')"
    return [s.actor.call(b"EVAL", script, b"0"), a.read(), s.do("LRANGE k 0 -1")]


@register_scenario
def slowlog_records_served_commands(s: Harness) -> list[Any]:
    s.do("CONFIG SET slowlog-log-slower-than 0")
    a = s.wait("BLPOP k 0")
    replies = [s.do("SLOWLOG RESET"), s.do("LPUSH k x"), a.read()]
    log = s.do("SLOWLOG GET")
    s.do("CONFIG SET slowlog-log-slower-than 10000")
    return [*replies, *(entry.items[3] for entry in log.items[:2])]


@register_scenario
def key_expires_before_blocked_client_is_served(s: Harness) -> list[Any]:
    s.do("DEBUG SET-ACTIVE-EXPIRE 0")
    a = s.wait("BRPOP k 0")
    calls = ["MULTI", "RPUSH k x", "PEXPIRE k 10", "DEBUG SLEEP 0.05", "EXEC", "EXISTS k"]
    replies = [*map(s.do, calls), s.blocked_count(), s.do("RPUSH k y"), a.read()]
    s.do("DEBUG SET-ACTIVE-EXPIRE 1")
    return replies


@register_scenario
def invalidations_follow_the_unblocked_reply(s: Harness) -> list[Any]:
    waiter = Wire(s.address, 3)
    s.waiters.append(waiter)
    replies = [waiter.call(b"CLIENT", b"TRACKING", b"ON"), waiter.call(b"LLEN", b"to")]
    waiter.send(b"BLMOVE", b"from", b"to", b"LEFT", b"LEFT", b"0")
    s.wait_for_blocked(1)
    return [*replies, s.do("RPUSH from x"), waiter.read(), waiter.read()]


@register_scenario
def large_values_are_lazy_freed(s: Harness) -> list[Any]:
    s.do("CONFIG RESETSTAT")
    many = " ".join(f"member{n}" for n in range(600))
    calls = [f"SADD large {many}", "SADD small a b", "UNLINK large small none large"]
    calls += [f"SADD large {many}", "DEL large", "MSET a 1 b 2", "FLUSHALL ASYNC"]
    replies = [s.do(call) for call in calls]
    for _ in range(1000):
        report = s.do("INFO memory").text
        if b"lazyfree_pending_objects:0\r" in report:
            break
    return [*replies, report.partition(b"lazyfreed_objects:")[2].split()[0]]
