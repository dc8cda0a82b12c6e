"""A real Sentinel and redislab's, in one quorum, report the same about their servers.

Values that must differ are masked: times, and the identity of the other Sentinel.
"""

import contextlib
import shutil
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import redis
import redis.sentinel

from redislab.wire.replies import Reply
from tests.sentinel.processes import (
    OUR_SENTINEL,
    OUR_SERVER,
    Sentinel,
    real_program,
    real_sentinel,
    sentinel,
    server,
)
from tests.servers import HOST, Address, Wire
from tests.waiting import until

pytestmark = pytest.mark.redis

# Time-dependent fields; the test only checks that they are numbers.
TIME_FIELDS = frozenset(
    {
        b"last-ping-sent",
        b"last-ok-ping-reply",
        b"last-ping-reply",
        b"info-refresh",
        b"role-reported-time",
        b"last-hello-message",
        b"link-pending-commands",
        b"slave-repl-offset",
    }
)
PEER_IDENTITY_FIELDS = frozenset({b"name", b"port", b"runid"})


@dataclass(frozen=True)
class Quorum:
    """The servers and the two Sentinels that monitor their master."""

    servers: tuple[Address, ...]
    real: Sentinel
    ours: Sentinel


@pytest.fixture(scope="module")
def quorum() -> Iterator[Quorum]:
    """Start a real master, plus one replica and one Sentinel of each implementation."""
    with contextlib.ExitStack() as stack:
        quick = ("--repl-diskless-sync-delay", "0")
        master = stack.enter_context(server(real_program(), *quick))
        follow = f"--replicaof {HOST} {master.port}"
        replicas = [
            stack.enter_context(server(program, *quick, follow))
            for program in (real_program(), OUR_SERVER)
        ]
        text = (
            f"sentinel monitor m {HOST} {master.port} 2\n"
            "sentinel down-after-milliseconds m 5000\n"
            "sentinel parallel-syncs m 2\n"
        )
        both = [
            stack.enter_context(sentinel(program, text))
            for program in (real_sentinel(), OUR_SENTINEL)
        ]
        found = Quorum((master, *replicas), *both)
        for each in both:
            with Wire(each) as wire:
                wire.call(b"SENTINEL", b"DEBUG", b"INFO-PERIOD", b"300")
                until(lambda wire=wire: len(call_sentinel(wire, "REPLICAS m")) == 2)  # type: ignore[misc]
                until(lambda wire=wire: len(call_sentinel(wire, "SENTINELS m")) == 1)  # type: ignore[misc]
        time.sleep(0.5)  # for the first INFO of each replica
        yield found


def call_sentinel(wire: Wire, call: str) -> tuple[Reply, ...]:
    return wire.call(b"SENTINEL", *call.encode().split()).items or ()


def masked_fields(reply: Reply) -> object:
    """Return an instance's fields in order, masking those that must differ."""
    items = reply.items or ()
    pairs = [(k.text or b"", v.text or b"") for k, v in zip(items[::2], items[1::2], strict=True)]
    is_sentinel = (b"flags", b"sentinel") in pairs
    return reply.kind, [
        (name, value.isdigit())
        if name in TIME_FIELDS
        else (name, len(value) if name != b"port" else 0)
        if is_sentinel and name in PEER_IDENTITY_FIELDS
        else (name, value)
        for name, value in pairs
    ]


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("call", ["MASTERS", "REPLICAS m", "SLAVES m", "SENTINELS m"])
def test_instance_reports_match(quorum: Quorum, call: str, protocol: int) -> None:
    with Wire(quorum.real, protocol) as real_wire, Wire(quorum.ours, protocol) as our_wire:
        expected, got = (
            sorted((masked_fields(each) for each in call_sentinel(wire, call)), key=repr)
            for wire in (real_wire, our_wire)
        )
        assert got == expected
        assert len(got) > 0
        if call == "MASTERS":
            one = our_wire.call(b"SENTINEL", b"MASTER", b"m")
            assert masked_fields(one) == got[0]


@pytest.mark.parametrize(
    "call",
    [
        "SENTINEL GET-MASTER-ADDR-BY-NAME m",
        "SENTINEL CKQUORUM m",
        "SENTINEL PENDING-SCRIPTS",
        "ROLE",
        "INFO sentinel",
    ],
)
def test_replies_match_the_real_sentinel_in_resp2_and_resp3(quorum: Quorum, call: str) -> None:
    for protocol in (2, 3):
        with Wire(quorum.real, protocol) as real_wire, Wire(quorum.ours, protocol) as our_wire:
            expected, got = (wire.call(*call.encode().split()) for wire in (real_wire, our_wire))
            assert got == expected


@pytest.mark.parametrize("protocol", [2, 3])
def test_info_cache_matches(quorum: Quorum, protocol: int) -> None:
    kinds = []
    for address in (quorum.real, quorum.ours):
        with Wire(address, protocol) as wire:
            name, texts = call_sentinel(wire, "INFO-CACHE m nosuch")
        assert name.text == b"m"
        for item in texts.items or ():
            age, text = item.items or ()
            assert 0 <= int(age.text or -1) < 5000
            assert b"role:" in (text.text or b"")
        kinds.append([item.kind for item in texts.items or ()])
    assert kinds[0] == kinds[1]
    assert len(kinds[0]) == 3


def test_ckquorum_matches_for_each_quorum(quorum: Quorum) -> None:
    with Wire(quorum.real) as real_wire, Wire(quorum.ours) as our_wire:
        for value in (b"3", b"1", b"2"):
            replies = []
            for wire in (real_wire, our_wire):
                wire.call(b"SENTINEL", b"SET", b"m", b"quorum", value)
                replies.append(wire.call(b"SENTINEL", b"CKQUORUM", b"m"))
            assert replies[0] == replies[1]


def test_redis_py_discovers_master_and_replicas_across_a_failover(quorum: Quorum) -> None:
    before = quorum.servers[0].port
    finder = redis.sentinel.Sentinel([(HOST, quorum.ours.port)], socket_timeout=5.0)
    assert finder.discover_master("m") == (HOST, before)
    assert sorted(finder.discover_slaves("m")) == sorted(
        (HOST, each.port) for each in quorum.servers[1:]
    )
    with pytest.raises(redis.sentinel.MasterNotFoundError):
        finder.discover_master("nosuch")
    client = finder.master_for("m")
    client.set("greeting", "hello")
    assert client.wait(2, 5000) == 2
    assert finder.slave_for("m").get("greeting") == b"hello"
    master_state = finder.sentinels[0].sentinel_master("m")
    assert master_state["num-slaves"] == 2
    assert master_state["is_master"]
    with Wire(quorum.ours) as wire:
        assert not wire.call(b"SENTINEL", b"FAILOVER", b"m").is_error
        until(lambda: finder.discover_master("m") != (HOST, before))
        until(lambda: not master_fields(wire).get(b"failover-state"))
    client.set("greeting", "again")
    assert client.get("greeting") == b"again"
    assert client.info("replication")["role"] == "master"
    with Wire(quorum.real) as wire:
        until(lambda: master_fields(wire)[b"port"] == b"%d" % finder.discover_master("m")[1])
    for each in (client, *finder.sentinels):
        each.close()


def master_fields(wire: Wire) -> dict[bytes, bytes]:
    words = [each.text or b"" for each in call_sentinel(wire, "MASTER m")]
    return dict(zip(words[::2], words[1::2], strict=True))


def test_unwritable_config_file_is_reported_like_redis(tmp_path: Path) -> None:
    """Removes the file's directory, because permissions do not stop root from writing."""
    replies, logs = [], []
    for name, program in (("real", real_sentinel()), ("ours", OUR_SENTINEL)):
        home, log = tmp_path / name, tmp_path / f"{name}.log"
        home.mkdir()
        with contextlib.ExitStack() as stack:
            file = home / "sentinel.conf"
            text = f"logfile {log}\ndir {tmp_path}\n"
            address = stack.enter_context(sentinel(program, text, file=file))
            wire = stack.enter_context(Wire(address))
            until(lambda log=log: "Sentinel ID" in log.read_text())  # type: ignore[misc]
            shutil.rmtree(home)
            replies.append(
                [
                    wire.call(b"SENTINEL", b"FLUSHCONFIG"),
                    wire.call(b"SENTINEL", b"MONITOR", b"m", b"127.0.0.1", b"1", b"1"),
                    wire.call(b"SENTINEL", b"SET", b"m", b"quorum", b"2"),
                    wire.call(b"SENTINEL", b"CONFIG", b"SET", b"announce-port", b"5"),
                    wire.call(b"SENTINEL", b"REMOVE", b"m"),
                ]
            )
        warnings = (line.partition(" # ")[2] for line in log.read_text().splitlines())
        logs.append([line for line in warnings if "!!!" in line or line.startswith(("+", "-"))])
    assert replies[0] == replies[1]
    assert all(reply.is_error for reply in replies[0])
    assert logs[0] == logs[1]
    assert [line.split(" ")[0] for line in logs[0]] == [
        "WARNING:",
        "WARNING:",
        "+monitor",
        "+set",
        "WARNING:",
        "WARNING:",
        "-monitor",
        "WARNING:",
    ]
