"""MIGRATE's side effects on the source (events, slow log, stats), compared with real Redis."""

import re

import pytest

from tests.cluster.fake_peers import call_line
from tests.differential.harness import show
from tests.servers import HOST, Wire, our_server, real_server

pytestmark = pytest.mark.redis


def side_effects(server, target):
    """Run MIGRATE calls, and return the source's replies, events, slow log and stats."""
    options = ("--notify-keyspace-events", "Kg", "--slowlog-log-slower-than", "0")
    with server(*options) as source, Wire(source) as wire, Wire(source) as listener:
        move = f"MIGRATE {HOST} {target.port}"
        call_line(listener, "PSUBSCRIBE *")
        observed = [
            call_line(wire, line)
            for line in (
                "MSET a 1 b 2 c 3",
                f'{move} "" 0 5000 REPLACE KEYS a b',
                f"{move} c 0 5000 REPLACE COPY",
                "MULTI",
                f"{move} c 0 5000",
                "EXEC",
                f"{move} c 0 5000 AUTH2 nobody one AUTH two",
            )
        ]
        observed.append(show(wire.call(b"SLOWLOG", b"GET", b"1").items[0].items[3]))
        observed += re.findall(
            r"cmdstat_migrate:.*?(failed_calls=\d+)", call_line(wire, "INFO commandstats")
        )
        listener.send(b"PING")
        while "pong" not in observed[-1]:
            observed.append(show(listener.read()))
        return observed


def test_migrate_side_effects_match_redis():
    with real_server() as target:
        assert side_effects(our_server, target) == side_effects(real_server, target)
