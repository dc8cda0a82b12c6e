"""Compare CONFIG GET, SET and RESETSTAT with real Redis; see also `test_config_files.py`.

Two exceptions are deliberate: `bind` defaults to the loopback interface, and settings that depend
on the operating system (its client limit, `oom_score_adj`) or on another port are left out.
"""

import socket
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from redislab.server.configuration.directives import ALL_DIRECTIVES, DIRECTIVES
from redislab.server.configuration.value_types import Choice, Choices, ValueType
from redislab.wire.resp import bulks
from tests.differential.config_helpers import (
    HOST_DIRECTIVES,
    OUR_PROGRAM,
    config_dict,
    real_program,
    server_from_file,
)
from tests.differential.harness import show
from tests.servers import Address, Wire, free_port, our_server, real_server
from tests.waiting import until

SERVER_OPTIONS = ("--enable-protected-configs", "yes")

NUMBER_VALUES = (
    "0|1|5|100|1kb|5mb|3GB|7k|1b|60%|0%|100%|101%|777|-1|-2|65535|65536|2147483647|2147483648|"
    "4294967295|9223372036854775807|9223372036854775808|18446744073709551615|18446744073709551616|"
    "-9223372036854775808|1.5|+1|01| 1|1 |0x10|1tb|-1kb|kb|%|99999999999gb"
)
VALUES_BY_TYPE = {
    "Bool": "yes|no|YES",
    "Number": NUMBER_VALUES,
    "Text": "abc|a b|a/b|a\\b|é|{title}|{port} x|{bogus}|{{x|{|a-b.c|a_b|" + "h" * 256,
    "Save": "1 2|1  2| |900 1 300 10|1|0 1|1 -1|x 1|+5 +6|1 2 ",
    "Buffers": "normal 1 2 3|replica 1mb 2mb 60|SLAVE 0 0 0 pubsub 5 5 5|master 0 0 0|normal 0 0|"
    "normal -1 0 0|normal 0 0 x|foo 1 2 3|normal 0 0 0 |normal 0 0 99999999999",
    "Scores": "0 1 2|1 2|1 2 x|-2001 0 0|3 2 1",
    "Events": "KEA|Kg$lshzxetd|q|KEAnm|Ex|gn|AKE",
    "Addresses": "127.0.0.1",
    "Percentiles": "50 99.9|100.0|0|101|-1|x|50  60|33.333333333|1e1|nan|inf",
    "Directory": ".|/nosuch|/etc/passwd",
}
INVALID_VALUES = "abc||-1|1kb|yes|no|a b|99999999999999999999999|default"


def values_of(name: str, kind: ValueType) -> list[str]:
    """Return valid and invalid values for a directive."""
    if name == "requirepass":  # or the connection would lose its rights
        return []
    if name == "port":  # a valid port would move the server
        return ["abc", "", "-1", "65536", "1kb"]
    if name == "bind":
        return ["", "127.0.0.1"]
    found = [*VALUES_BY_TYPE.get(type(kind).__name__, "").split("|"), *INVALID_VALUES.split("|")]
    if name == "maxclients":  # larger values may exceed the file descriptor limit
        found = [value for value in found if not value.isdigit() or int(value) <= 5000]
    if isinstance(kind, Choice | Choices):
        found += [*kind.names, *(n.upper() for n in kind.names), " ".join(kind.names[:3])]
        found += ["save now force", "nosave  now", "force save"]
    return found


def settings(wire: Wire, *patterns: bytes) -> list[str]:
    """Return the sorted lines of a CONFIG GET, without those that depend on the host."""
    found = config_dict(wire.call(b"CONFIG", b"GET", *patterns))
    return [
        f"{name.decode()} {value.decode()}"
        for name, value in sorted(found.items())
        if name.decode() not in HOST_DIRECTIVES
    ]


def set_every_value(wire: Wire, name: str) -> list[str]:
    """Set a directive to each of its values, and return the replies and the resulting settings."""
    requests = []
    for value in values_of(name, DIRECTIVES[name].kind):
        requests.append([b"CONFIG", b"SET", name.encode(), value.encode()])
        if name not in HOST_DIRECTIVES:
            requests.append([b"CONFIG", b"GET", name.encode()])
    # Redis disconnects a client whose pending output exceeds the limit that it has just set.
    step = 1 if name == "client-output-buffer-limit" else len(requests) or 1
    lines = []
    for at in range(0, len(requests), step):
        wire.send_raw(b"".join(map(bulks, requests[at : at + step])))
        lines += [f"{request} -> {show(wire.read())}" for request in requests[at : at + step]]
    return lines


@pytest.fixture(scope="module")
def server(start_server) -> Iterator[Address]:
    with start_server(*SERVER_OPTIONS) as address:
        yield address


def test_directive_names_and_defaults_match_redis(server: Address, check_replies) -> None:
    hidden = [each.name.encode() for each in ALL_DIRECTIVES if each.hidden]
    with Wire(server) as wire:
        check_replies("defaults", settings(wire, b"*"))
        check_replies("hidden defaults", settings(wire, *hidden))


@pytest.mark.parametrize("protocol", [2, 3])
def test_config_get_patterns_match_redis(protocol: int, server: Address, check_replies) -> None:
    calls = ["maxmemory*", "MAXMEMORY", "MaxMemory maxmemory", "*slave*", "hz *hz*", "nosuch"]
    calls += [
        "key-load-delay",
        "key-load-*",
        "slaveof replicaof",
        "t[il]*",
        "?z",
        "[^a-y]*",
        "h[z",
        "",
    ]
    calls += ["lua-time-limit busy-reply-threshold", "maxmemory maxmemory-policy max*"]
    with Wire(server, protocol) as wire:
        assert wire.call(b"CONFIG", b"GET", b"hz").kind == ("*" if protocol == 2 else "%")
        for call in calls:
            check_replies(f"get {call}", settings(wire, *call.encode().split(b" ")))


@pytest.mark.redis
def test_config_set_replies_match_redis_for_every_value() -> None:
    compared = 0
    with (
        real_server(*SERVER_OPTIONS) as real,
        our_server(*SERVER_OPTIONS) as ours,
        Wire(real) as theirs,
        Wire(ours) as mine,
    ):
        for name in DIRECTIVES:
            expected = set_every_value(theirs, name)
            assert set_every_value(mine, name) == expected
            compared += len(expected)
    assert compared > 9000


def test_config_set_replies_have_the_stored_checksums(start_server, check_replies) -> None:
    """If a directive differs, the test above shows in which value."""
    with start_server(*SERVER_OPTIONS) as address, Wire(address) as wire:
        replies = {name: "\n".join(set_every_value(wire, name)) for name in DIRECTIVES}
    checksums = [f"{name} {zlib.crc32(text.encode()):08x}" for name, text in replies.items()]
    check_replies("every value", checksums)


def test_config_set_of_multiple_directives_is_atomic(server: Address, check_replies) -> None:
    calls = """
    hz 20 maxmemory 5mb
    hz 30 maxmemory abc
    hz 40 nosuch 1
    nosuch 1 alsonot 2
    hz 50 hz 60
    HZ 50 hZ 60
    hz 50 hz abc
    replica-priority 5 slave-priority 6
    slave-priority abc
    Slave-Priority abc
    databases 3
    DataBases 3
    hz 70 databases 3 nosuch 1
    databases 3 hz abc
    hz 20 port
    hz
    save 1 hz 33
    tls-port 1 hz 44
    hz 45 tls-port 1
    hz 46 tls-cluster yes maxmemory 1
    hz 600
    hz 0
    timeout 5 maxmemory-policy allkeys-lru loglevel verbose
    timeout 6 maxmemory-policy bogus loglevel notice
    client-output-buffer-limit normal
    notify-keyspace-events KEA timeout 8 timeout 9
    """
    patterns = (b"hz", b"max*", b"timeout", b"save", b"*priority", b"tls*")
    lines = []
    with Wire(server) as wire:
        defaults, before = settings(wire, b"*"), settings(wire, *patterns)
        for line in map(str.strip, calls.strip().split("\n")):
            reply = show(wire.call(b"CONFIG", b"SET", *line.encode().split()))
            after = settings(wire, *patterns)
            lines.append(f"{line} -> {reply}, changes {sorted(set(after) - set(before))}")
            before = after
        for line in set(defaults) - set(settings(wire, b"*")):  # other tests share the server
            wire.call(b"CONFIG", b"SET", *line.encode().split(b" ", 1))
    check_replies("multiple directives", lines)


@pytest.mark.parametrize(
    "request_",
    [
        "config",
        "config foo",
        "config get",
        "config set",
        "config set a",
        "config resetstat x",
        "config resetstat",
        "config rewrite",
        "config help x",
    ],
)
def test_config_usage_errors_match_redis(request_: str, server: Address, check_replies) -> None:
    with Wire(server) as wire:
        check_replies(request_, [show(wire.call(*request_.encode().split()))])


def test_config_resetstat_resets_the_same_counters_as_redis(server: Address) -> None:
    calls = ["set a b", "get a", "get nosuch", "lpush a x", "nosuch", "set b c px 1", "publish a b"]
    with Wire(server) as wire:
        for call in calls:
            wire.call(*call.encode().split())
        until(lambda: wire.call(b"GET", b"b").is_null)
        wire.call(b"CONFIG", b"RESETSTAT")
        lines = (wire.call(b"INFO", b"everything").text or b"").decode().split("\r\n")
    shown = [line for line in lines if line.startswith("cmdstat_")]
    assert [line.split(":")[0] for line in shown] == ["cmdstat_config|resetstat"]
    for name in ("keyspace_hits", "keyspace_misses", "expired_keys", "total_error_replies"):
        assert f"{name}:0" in lines


@pytest.mark.redis
def test_renamed_commands_are_available_only_under_their_new_names(tmp_path: Path) -> None:
    path = tmp_path / "redis.conf"
    renamed = 'rename-command get Fetch\nrename-command set get\nrename-command flushall ""\n'
    path.write_text(renamed + "rename-command config settings\n")
    calls = ["SET a 1", "get a 1", "fetch a", "FETCH a b", "get a", "flushall", "config get hz"]
    calls += ["settings get hz", "Settings nosuch", "command info set", "command getkeys get x y"]
    replies = []
    for program in ([real_program()], OUR_PROGRAM):
        with server_from_file(program, path) as address, Wire(address) as wire:
            replies.append([show(wire.call(*call.encode().split())) for call in calls])
    assert replies[1] == replies[0]


def await_listener(port: int) -> None:
    """Wait until the port accepts connections; our server rebinds just after its reply."""

    def is_listening() -> bool:
        try:
            socket.create_connection(("127.0.0.1", port)).close()
        except ConnectionRefusedError:
            return False
        return True

    until(is_listening)


@pytest.mark.redis
def test_config_set_port_moves_the_server(tmp_path: Path) -> None:
    path = tmp_path / "redis.conf"
    path.write_text("")
    for program in ([real_program()], OUR_PROGRAM):
        with server_from_file(program, path) as address, Wire(address) as wire:
            moved = free_port()
            assert wire.call(b"CONFIG", b"SET", b"port", b"%d" % moved).text == b"OK"
            assert wire.call(b"PING").text == b"PONG"
            await_listener(moved)
            with Wire(Address(moved, address.process)) as other:
                assert other.call(b"CONFIG", b"GET", b"port").items
            with pytest.raises(ConnectionRefusedError):
                Wire(address)
