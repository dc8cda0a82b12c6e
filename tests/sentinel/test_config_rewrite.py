"""The rewritten sentinel.conf, compared with that of the real redis-sentinel.

Both run in turn on the same file at the same path, so their output should be equal. Redis orders
appended and repeated lines by a hash table, so those lines are compared sorted.
"""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

from redislab.server.configuration.rewrite import SIGNATURE
from redislab.wire.requests import split_words
from tests.sentinel.processes import (
    OUR_SENTINEL,
    Sentinel,
    real_program,
    real_sentinel,
    sentinel,
    server,
)
from tests.servers import HOST, Wire, free_port
from tests.waiting import until

pytestmark = pytest.mark.redis

PEER_RUN_ID = "c" * 40

TUTORIAL_CONFIG = """bind 0.0.0.0
sentinel monitor mymaster 192.168.200.128 6379 1
sentinel down-after-milliseconds mymaster 10000
sentinel failover-timeout mymaster 60000
sentinel parallel-syncs mymaster 1
"""
FULL_CONFIG = f"""# What is said first

   # indented
daemonize no
loglevel   verbose


sentinel down-after-milliseconds m 1500
SENTINEL failover-timeout m 60000
sentinel monitor m 127.0.0.1 1 2
# in between
sentinel parallel-syncs m 1
sentinel  known-replica m 127.0.0.1 2
sentinel known-replica m 127.0.0.1 4
sentinel known-sentinel m 127.0.0.1 3 {PEER_RUN_ID}
sentinel known-sentinel m 127.0.0.1 5
sentinel auth-pass m secret
sentinel rename-command m CONFIG guess
sentinel config-epoch m 3
save 900 1
sentinel leader-epoch m 2
sentinel current-epoch 5
sentinel current-epoch 4
tcp-keepalive 300
sentinel deny-scripts-reconfig no
sentinel announce-port 0
user joe on +@all nopass ~* &*
sentinel notification-script m /bin/true
# the end"""
LEGACY_CONFIG = """sentinel monitor m 127.0.0.1 1 2
sentinel known-slave m 127.0.0.1 2
sentinel Quorum x
"""
REWRITE_CASES: dict[str, tuple[str, list[str]]] = {
    "empty file": ("", []),
    "tutorial config": (
        TUTORIAL_CONFIG,
        ["sentinel flushconfig", "sentinel set mymaster parallel-syncs 2"],
    ),
    "all kinds of lines": (
        FULL_CONFIG,
        [
            "sentinel set m quorum 3",
            "sentinel set m down-after-milliseconds 30000",
            "sentinel set m failover-timeout 180000 parallel-syncs 4",
            'sentinel set m auth-pass "" auth-user joe',
            "sentinel set m rename-command config config rename-command SlaveOf so",
            'sentinel set m client-reconfig-script /bin/true notification-script ""',
            "sentinel config set announce-ip 10.1.2.3",
            "sentinel config set announce-port 4444",
            'sentinel config set sentinel-user "joe"',
            "sentinel config set sentinel-pass secret",
            "sentinel config set announce-hostnames yes",
            "sentinel config set announce-port 0",
            "sentinel monitor n 127.0.0.1 9 1",
            "sentinel set n master-reboot-down-after-period 100",
            "acl setuser jim on >pw +ping",
            "acl deluser joe",
            "sentinel flushconfig",
            f"sentinel is-master-down-by-addr 127.0.0.1 1 9 {PEER_RUN_ID}",
            "sentinel reset m",
            "sentinel flushconfig",
            "sentinel remove m",
        ],
    ),
    "legacy directive names": (
        "sentinel monitor m 127.0.0.1 1 2\nsentinel known-slave m 127.0.0.1 2\n",
        [],
    ),
    "options": ("requirepass secret\nsentinel resolve-hostnames yes\n", []),
}


def normalize(text: bytes) -> tuple[list[bytes], list[bytes], list[bytes]]:
    """Return the directive names in order, the lines before SIGNATURE sorted, and the rest sorted.

    Lines are always sorted, so only the order of the directive names before SIGNATURE is compared.
    With several masters, all lines are sorted together into the second list.
    """
    text = re.sub(rb"(?m)^(sentinel myid|dir) .*", rb"\1", text)
    lines = text.split(b"\n")
    at = lines.index(SIGNATURE) if SIGNATURE in lines else len(lines)
    directives = [directive_of(line) for line in lines[:at]]
    if sum(line.startswith(b"sentinel monitor ") for line in lines) > 1:
        # Which of two masters reuses the existing lines depends on the order of Redis's hash table,
        # which is seeded randomly at startup.
        return directives, sorted(lines), []
    return directives, sorted(lines[:at]), sorted(lines[at:])


def directive_of(line: bytes) -> bytes:
    words = split_words(line) or []
    return (
        line
        if line.startswith(b"#")
        else b" ".join(words[: 2 if words[:1] == [b"sentinel"] else 1])
    )


def run_with_both(
    folder: Path, text: str, work: Callable[[Sentinel], list[bytes]]
) -> tuple[list[bytes], list[bytes]]:
    """Run the same actions on the real Sentinel and on redislab's, and return both results."""
    file = folder / "sentinel.conf"
    content = f"port {free_port()}\n{text}"
    found = []
    for program in (real_sentinel(), OUR_SENTINEL):
        file.write_text(content)
        with sentinel(program, file=file) as address:
            found.append(work(address))
    return found[0], found[1]


@pytest.mark.parametrize("case", REWRITE_CASES)
def test_rewritten_file_matches_redis_after_every_command(case: str, tmp_path: Path) -> None:
    text, calls = REWRITE_CASES[case]

    def run_calls_and_read_configs(address: Sentinel) -> list[bytes]:
        files = [read_after_startup(address.file)]
        with Wire(address) as wire:
            for call in calls:
                reply = wire.call(*(split_words(call.encode()) or []))
                assert not reply.is_error, reply
                files.append(address.file.read_bytes())
        return files

    expected, got = run_with_both(tmp_path, text, run_calls_and_read_configs)
    for call, real_file, our_file in zip(["the start", *calls], expected, got, strict=True):
        assert normalize(our_file) == normalize(real_file), call


def read_after_startup(file: Path) -> bytes:
    """Return the file's contents once the starting Sentinel has written its ID to it."""
    until(lambda: b"sentinel myid" in file.read_bytes())
    return file.read_bytes()


def query_instances(wire: Wire, *call: bytes) -> list[dict[bytes, bytes]]:
    """Return the instances in a SENTINEL subcommand's reply, as dictionaries."""
    found = []
    for item in wire.call(b"SENTINEL", *call).items or ():
        words = [each.text or b"" for each in item.items or ()]
        found.append(dict(zip(words[::2], words[1::2], strict=True)))
    return found


def test_file_after_a_failover_matches_redis_and_can_be_reloaded(tmp_path: Path) -> None:
    ports = [free_port() for _ in range(3)]
    text = f"sentinel monitor m {HOST} {ports[0]} 1\nsentinel down-after-milliseconds m 3000\n"

    def fail_over_and_read_config(address: Sentinel) -> list[bytes]:
        with Wire(address) as wire:
            wire.call(b"SENTINEL", b"DEBUG", b"INFO-PERIOD", b"200")

            def replica_states() -> list[tuple[bytes, bytes]]:
                replicas = query_instances(wire, b"REPLICAS", b"m")
                return [(each[b"flags"], each[b"master-link-status"]) for each in replicas]

            # The priority decides only if both replicas are eligible.
            until(lambda: replica_states() == [(b"slave", b"ok")] * 2)
            until(lambda: not wire.call(b"SENTINEL", b"FAILOVER", b"m").is_error)

            def failover_finished() -> bool:
                (master,) = query_instances(wire, b"MASTERS")
                return master[b"port"] == b"%d" % ports[1] and b"failover-state" not in master

            until(failover_finished)
            until(lambda: len(query_instances(wire, b"REPLICAS", b"m")) == 2)
            return [address.file.read_bytes()]

    found = []
    program = (*real_program(), "--repl-diskless-sync-delay", "0")
    for watcher in (real_sentinel(), OUR_SENTINEL):
        file = tmp_path / "sentinel.conf"
        file.write_text(f"port {free_port()}\ndir {tmp_path}\n{text}")
        with (
            server(program, port=ports[0]),
            server(program, f"--replicaof {HOST} {ports[0]}", port=ports[1]),
            server(
                program, f"--replicaof {HOST} {ports[0]}", "--replica-priority 200", port=ports[2]
            ),
            sentinel(watcher, file=file) as address,
        ):
            found += [
                re.sub(rb"(?m)^port .*", b"port", each)
                for each in fail_over_and_read_config(address)
            ]
        if watcher is not OUR_SENTINEL:
            continue
        for restart_program in (OUR_SENTINEL, real_sentinel()):
            with sentinel(restart_program, file=file) as address, Wire(address) as wire:
                assert wire.call(b"SENTINEL", b"MYID").text in file.read_bytes()
                (master,) = query_instances(wire, b"MASTERS")
                assert (master[b"port"], master[b"config-epoch"]) == (b"%d" % ports[1], b"1")
                assert {each[b"port"] for each in query_instances(wire, b"REPLICAS", b"m")} == {
                    b"%d" % ports[0],
                    b"%d" % ports[2],
                }
    assert normalize(found[1]) == normalize(found[0])
