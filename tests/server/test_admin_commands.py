"""Tests of HELP, DEBUG, LATENCY, MODULE and other rare commands; most also run on real Redis."""

import re
from collections.abc import Iterator

import pytest

from redislab.wire.replies import Reply
from tests.differential.harness import show
from tests.servers import Address, Wire, our_server, real_server

# Command-line options for both servers.
OPTIONS = ("--enable-module-command", "yes")


@pytest.fixture(scope="module")
def ours() -> Iterator[Address]:
    """The address of a running redislab server."""
    with our_server(*OPTIONS) as address:
        yield address


@pytest.fixture(scope="module")
def server(implementation: str, request: pytest.FixtureRequest) -> Iterator[Address]:
    """The address of real Redis and of our server, in turn."""
    if implementation == "ours":
        yield request.getfixturevalue("ours")
        return
    with real_server(*OPTIONS) as address:
        yield address


def call(wire: Wire, line: str) -> Reply:
    return wire.call(*line.encode().split())


def plain(reply: Reply):
    """Convert a reply to bytes or nested lists of bytes."""
    return reply.text if reply.items is None else [plain(item) for item in reply.items]


def test_every_help_subcommand_describes_its_siblings(ours: Address) -> None:
    with Wire(ours) as wire:
        names = [name.decode().upper() for name in plain(call(wire, "COMMAND LIST"))]
        containers = [name.removesuffix("|HELP") for name in names if name.endswith("|HELP")]
        assert len(containers) >= 15
        undocumented = set()
        # CLUSTER HELP needs cluster mode, and DEBUG's subcommands aren't in the command table.
        for container in sorted({*containers, "DEBUG"} - {"CLUSTER"}):
            first, *lines = (line.decode() for line in plain(call(wire, f"{container} HELP")))
            assert first.startswith(f"{container} <subcommand> ")
            assert lines[-2] == "HELP"
            described = {f"{container}|{line.split(' ')[0]}" for line in lines}
            undocumented |= {name for name in names if name.startswith(f"{container}|")} - described
        assert undocumented == set()


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize(
    "line",
    [
        "DEBUG QUICKLIST-PACKED-THRESHOLD 1gb",
        "DEBUG REPLYBUFFER RESIZING 1",
        "DEBUG DROP-CLUSTER-PACKET-FILTER -1",
        "DEBUG DROP-CLUSTER-PACKET-FILTER x",
        "DEBUG CLUSTERLINK KILL TO ALL",
        "DEBUG CLUSTERLINK OPEN TO ALL",
        "MODULE LOAD ./missing.so",
        "MODULE LOADEX ./missing.so",
        "MODULE UNLOAD missing",
    ],
)
def test_reply_matches_redis(server: Address, line: str, protocol: int, check_replies) -> None:
    with Wire(server, protocol) as wire:
        check_replies(f"@{protocol} {line}", [show(call(wire, line))])


def test_forced_config_rewrite_needs_a_config_file(server: Address) -> None:
    """The reason differs: Redis opens a null path, and reports "Bad address"."""
    with Wire(server) as wire:
        reply = plain(call(wire, "DEBUG CONFIG-REWRITE-FORCE-ALL"))
    assert reply.startswith(b"ERR CONFIG-REWRITE-FORCE-ALL failed: ")


def test_debug_protocol_push_needs_resp3(server: Address) -> None:
    with Wire(server) as wire:
        assert plain(call(wire, "DEBUG PROTOCOL push")).startswith(b"ERR RESP2 is not supported")
    with Wire(server, 3) as wire:
        replies = [plain(call(wire, "DEBUG PROTOCOL push")), plain(wire.read())]
    assert replies == [[b"server-cpu-usage", b"42"], b"Some real reply following the push reply"]


def test_flush_invalidates_the_cache_of_every_tracking_client(server: Address) -> None:
    with Wire(server, 3) as flusher, Wire(server, 3) as other:
        for wire in (flusher, other):
            call(wire, "CLIENT TRACKING ON")
        assert plain(call(flusher, "FLUSHALL")) == b"OK"
        for wire in (flusher, other):
            assert plain(wire.read()) == [b"invalidate", None]


@pytest.mark.parametrize(
    ("keys", "allowed"), [("~*", True), ("%R~*", True), ("~l*", False), ("~l* %W~*", False)]
)
def test_sort_get_needs_read_access_to_all_keys(server: Address, keys: str, allowed: bool) -> None:
    with Wire(server) as wire:
        assert plain(call(wire, f"ACL SETUSER sorter reset on nopass +@all {keys}")) == b"OK"
        call(wire, "AUTH sorter any")
        denied = b"ERR GET option of SORT denied due to insufficient ACL permissions."
        assert plain(call(wire, "SORT_RO list GET weight:*")) == ([] if allowed else denied)


def test_latency_histogram_is_cumulative(server: Address) -> None:
    with Wire(server) as wire:
        call(wire, "CONFIG RESETSTAT")
        for seconds in (0, 0, 0.02):
            call(wire, f"DEBUG SLEEP {seconds}")
        _, (_, calls, _, buckets) = plain(call(wire, "LATENCY HISTOGRAM debug"))
    bounds, counts = ([int(each) for each in buckets[start::2]] for start in (0, 1))
    assert int(calls) == counts[-1] == 3
    assert (bounds, counts) == (sorted(set(bounds)), sorted(set(counts)))
    assert bounds[-1] >= 20_000


def test_latency_doctor_reports_spikes(server: Address) -> None:
    with Wire(server) as wire:
        assert b"Latency monitoring is disabled" in plain(call(wire, "LATENCY DOCTOR"))
        call(wire, "CONFIG SET latency-monitor-threshold 100000")
        assert b"no latency spike was observed" in plain(call(wire, "LATENCY DOCTOR"))
        call(wire, "CONFIG SET latency-monitor-threshold 10")
        call(wire, "DEBUG SLEEP 0.02")
        report = plain(call(wire, "LATENCY DOCTOR"))
        call(wire, "CONFIG SET latency-monitor-threshold 0")
    assert re.search(rb"command: \d+ latency spikes \(average \d+ms.*Worst all time event", report)


def test_lolwut_draws_a_picture_of_the_requested_size(ours: Address) -> None:
    with Wire(ours) as wire:
        for size, width, height in (("", 66, 8), ("5 3", 5, 3), ("999 0", 200, 1)):
            picture, version = plain(call(wire, f"LOLWUT {size}")).split(b"\n\n")
            assert [len(row) for row in picture.split(b"\n")] == [width] * height
            assert version.startswith(b"Redis ver. 7.0.")


def test_malloc_stats_are_unsupported(ours: Address) -> None:
    with Wire(ours) as wire:
        assert plain(call(wire, "MEMORY MALLOC-STATS")).startswith(b"Stats not supported")


def test_hyperloglog_self_test_passes(ours: Address) -> None:
    with Wire(ours) as wire:
        assert plain(call(wire, "PFSELFTEST")) == b"OK"
