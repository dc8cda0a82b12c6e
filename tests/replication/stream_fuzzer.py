"""Differential fuzzer that compares the replication streams of real Redis and redislab.

The command sequences come from `tests/differential/fuzz_generator.py`. After each command, a marker
is published and both streams are read up to it, so a difference points to its command.

```console
$ python -m tests.replication.stream_fuzzer --seed 1 --seconds 600
```
"""

import argparse
import itertools
import re
from random import Random

from tests.differential import fuzz
from tests.differential.fuzz_generator import TEMPLATES_BY_FAMILY, Plan, StepGroup, plan
from tests.differential.fuzz_runner import (
    Runner,
    Side,
    _command_name,
    _Run,
    format_step,
    uses_auto_id,
)
from tests.differential.fuzz_values import ArgumentSource
from tests.replication.raw_peers import Command, RawReplica
from tests.servers import Address, our_server, real_server
from tests.waiting import until

# A millisecond timestamp, alone or as the first part of a stream ID. It differs between the two
# servers by the time between their calls.
_TIMESTAMP = re.compile(rb"(\d{13})(-\d+)?")
_TIMESTAMP_TOLERANCE_MS = 3000
_STREAM_END_MARKER = b"redislab:marker"
SERVER_OPTIONS = (*fuzz.SERVER_OPTIONS, "--repl-diskless-sync-delay", "0")
# The fuzzer's command families to draw writes from.
WRITE_FAMILIES = (
    *("strings", "lists", "blocking", "sets", "hashes", "sorted_sets", "geo", "streams", "groups"),
    *("bitmaps", "hyperloglog", "keys", "expiry", "sort", "transactions", "scripts"),
)


class StreamRunner(Runner):
    """Runs sequences on a real master and a redislab master, each with a `RawReplica`."""

    def __init__(self, real: Address, ours: Address) -> None:
        super().__init__(real, ours)
        self.replicas = [RawReplica(address) for address in self.addresses]
        self.markers = 0
        # A sequence begins with FLUSHALL, which aborts a sync whose child has not been reaped yet.
        until(lambda: all(b"state=online" in each.call(b"INFO").text for each in self.controls))

    def close(self) -> None:
        """Close all connections."""
        super().close()
        for replica in self.replicas:
            replica.close()

    def begin(self, sides: list[Side]) -> _StreamRun:
        """Start a run that compares the replication streams."""
        return _StreamRun(sides, self)

    def streams(self, sides: list[Side]) -> list[list[Command]]:
        """Return the commands that each master has propagated since the last call."""
        self.markers += 1
        name = b"%d" % self.markers
        for side in sides:
            side.query(b"PUBLISH", _STREAM_END_MARKER, name)
        return [each.read_until([b"PUBLISH", _STREAM_END_MARKER, name]) for each in self.replicas]


class _StreamRun(_Run):
    """The run of one command sequence."""

    def run(self, plan: Plan) -> None:
        """Run the whole plan.

        Raises:
            DiffersError: At the first difference.
        """
        runner = self.runner
        assert isinstance(runner, StreamRunner)
        runner.streams(self.sides)  # discard the setup commands
        for number, atom in enumerate(plan.atoms):
            for step in atom:
                if step.client in self.waiting:
                    continue
                self.has_float |= _command_name(step) == "INCRBYFLOAT"
                self.where = f"call {number}, {format_step(step)}"
                runner.calls += 1
                self.call(step)
                if self.waiting:
                    self.check_unblocked()
            self.compare_streams(atom, runner.streams(self.sides))
        self.where = "at the end"
        self.compare_data()

    def compare_streams(self, atom: StepGroup, streams: list[list[Command]]) -> None:
        """Compare what the two masters propagated for a group of commands."""
        is_random = any(step.mark == "?" and not uses_auto_id(step) for step in atom)
        # An auto-generated stream ID must match the one that was returned to the client.
        streams = [
            [[ids.get(word, word) for word in command] for command in stream]
            for ids, stream in zip(self.clock_ids, streams, strict=True)
        ]
        if not same_streams(*streams, is_random=is_random):
            self.report_difference(
                f"stream {_command_name(atom[0])}", *map(_format_commands, streams)
            )


def same_streams(one: list[Command], other: list[Command], *, is_random: bool = False) -> bool:
    """Return whether two streams match, allowing for timestamps; only names if `is_random`."""
    return len(one) == len(other) and all(
        _same(*pair, is_random=is_random) for pair in zip(one, other, strict=True)
    )


def _same(one: Command, other: Command, *, is_random: bool) -> bool:
    """Return whether two commands match, allowing for timestamps and random results."""
    if len(one) != len(other):
        return False
    if is_random:
        return one[0] == other[0]
    return all(map(_same_word, one, other, strict=False))


def _same_word(one: bytes, other: bytes) -> bool:
    """Return whether two arguments are equal, or are timestamps within the tolerance."""
    if one == other:
        return True
    timestamps = _TIMESTAMP.fullmatch(one), _TIMESTAMP.fullmatch(other)
    if timestamps[0] is None or timestamps[1] is None or timestamps[0][2] != timestamps[1][2]:
        return False
    return abs(int(timestamps[0][1]) - int(timestamps[1][1])) < _TIMESTAMP_TOLERANCE_MS


def _format_commands(commands: list[Command]) -> str:
    return "; ".join(b" ".join(command).decode("latin-1") for command in commands)


def writing_plan(seed: int) -> Plan:
    """Return a long, write-heavy command sequence for a seed."""
    base = plan(seed, WRITE_FAMILIES)
    random = Random(f"more {seed}")
    drawing = ArgumentSource(random)
    more = [
        random.choice(TEMPLATES_BY_FAMILY[random.choice(WRITE_FAMILIES)]).draw(
            drawing, random.randrange(3)
        )
        for _ in range(100)
    ]
    return Plan(seed, base.settings, base.protocols, (*base.atoms, *more))


def main() -> None:
    """Search for stream differences from the command line."""
    parser = argparse.ArgumentParser(description="Search for differences between streams.")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seconds", type=float, default=60, help="time limit in seconds")
    options = parser.parse_args()
    with real_server(*SERVER_OPTIONS) as real, our_server(*SERVER_OPTIONS) as ours:
        runner = StreamRunner(real, ours)
        plans = map(writing_plan, itertools.count(options.seed))
        fuzz.search_all(runner, plans, options.seconds)
        runner.close()


if __name__ == "__main__":
    main()
