"""Replication chaos test: random writes to a tree of nodes, with random link cuts and kills.

The seed determines the tree, the writes and the faults. After the faults stop, one node is the
master and all others replicate from it, directly or in a chain; all must converge within
`SETTLE_S`. In `sim`, a run is deterministic and takes a fraction of a second.

```console
$ python -m tests.replication.chaos --world sim --seed 1 --count 1000
$ python -m tests.replication.chaos --world live --seconds 600
$ python -m tests.replication.chaos --world sim --seed 4711 --count 1   # repeat one run
```
"""

import argparse
import contextlib
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

import redis

from redislab.labs.replication.lab import ReplicationLab
from redislab.worlds.base import WorldError
from tests.differential.fuzz_generator import TEMPLATES_BY_FAMILY
from tests.differential.fuzz_values import ArgumentSource

# How long the nodes may take to converge after the faults stop.
SETTLE_S = 60.0
NODE_CONFIG = {
    "repl-timeout": "4",
    "repl-ping-replica-period": "1",
    "repl-backlog-size": "16kb",
    "enable-debug-command": "yes",
}
# The fuzzer's command families to draw writes from; none of them blocks for long.
WRITE_FAMILIES = (
    *("strings", "lists", "sets", "hashes", "sorted_sets", "geo", "streams", "groups", "bitmaps"),
    *("hyperloglog", "keys", "expiry", "sort", "transactions", "scripts"),
)
# Blocking commands are skipped, and so is BITFIELD ... OVERFLOW FAIL, which can grow a string
# without propagating the change, in real Redis too.
_BLOCKING_COMMANDS = frozenset(
    (b"blpop", b"brpop", b"blmove", b"brpoplpush", b"bzpopmin", b"bzpopmax")
)
_SKIPPED_COMMANDS = _BLOCKING_COMMANDS | {
    b"blmpop",
    b"bzmpop",
    b"xread",
    b"xreadgroup",
    b"wait",
    b"subscribe",
}
LUA_LIBRARY_TEMPLATE = (
    "#!lua name=chaos{0}\n"
    "redis.register_function('count{0}', function(keys) return redis.call('incr', keys[1]) end)"
)


@dataclass
class Report:
    """The result of one chaos run.

    Attributes:
        seed: The run's seed.
        steps: The faults and other actions, in order.
        digests: Each node's final data digest.
        settled_s: The seconds that the nodes took to converge after the faults stopped.
        full, partial: The numbers of full and partial resyncs.
    """

    seed: int
    steps: list[str] = field(default_factory=list)
    digests: dict[str, str] = field(default_factory=dict)
    settled_s: float = 0.0
    full: int = 0
    partial: int = 0

    @property
    def agrees(self) -> bool:
        """Whether all nodes have the same data."""
        return len(set(self.digests.values())) == 1

    def __str__(self) -> str:
        outcome = "agree" if self.agrees else f"DIFFER: {self.digests}"
        return (
            f"seed {self.seed}: {len(self.steps)} steps, resynchronizations: {self.full} full, "
            f"{self.partial} partial; {outcome} after {self.settled_s:.1f} s"
        )


class Chaos:
    """One chaos run.

    Args:
        lab: The lab with the nodes.
        seed: The seed for all random choices.
        steps: The number of fault steps.
        writes: The number of writes between two steps.
    """

    def __init__(self, lab: ReplicationLab, seed: int, *, steps: int, writes: int) -> None:
        self.lab = lab
        self.random = Random(f"chaos {seed}")
        self.report = Report(seed)
        self._steps = steps
        self._writes = writes
        self._drawing = ArgumentSource(self.random)
        self._names = list(lab.nodes)
        self._root = self._names[0]
        self._down: set[str] = set()
        self._paused: set[str] = set()
        self._clients: dict[str, redis.Redis] = {}

    def run(self) -> Report:
        """Build the tree, inject faults under writes, recover, and wait for convergence."""
        self._build_tree()
        for _ in range(self._steps):
            for _ in range(self._writes):
                self._write()
            self._inject_fault()
        self._recover()
        self._wait_for_convergence()
        return self.report

    # -- writing ---------------------------------------------------------------------------------

    def _client(self, name: str) -> redis.Redis:
        """Return the cached client of a node, connecting on first use."""
        client = self._clients.get(name)
        if client is None:
            # Connect from the observer, because this tests how nodes handle faults, not clients.
            client = self._clients[name] = self.lab.client(
                name, at="observer", socket_timeout=1, protocol=2, single_connection_client=True
            )
        return client

    def _write(self) -> None:
        """Send a random write, usually to the root, which may no longer be a master."""
        random = self.random
        name = self._root if random.random() < 0.9 else random.choice(self._names)
        if name in self._down or name in self._paused:
            return
        number = random.randrange(1000)
        if number < 10:
            self._call(name, ("FUNCTION", "LOAD", "REPLACE", LUA_LIBRARY_TEMPLATE.format(number)))
            return
        if number < 20:
            self._call(name, ("FCALL", f"count{number - 10}", "1", "counted"))
            return
        if number < 40:
            self._call(name, ("SELECT", random.choice((0, 0, 3, 9))))
            return
        for step in random.choice(TEMPLATES_BY_FAMILY[random.choice(WRITE_FAMILIES)]).draw(
            self._drawing, 0
        ):
            if (
                step.words
                and step.words[0].lower() not in _SKIPPED_COMMANDS
                and b"FAIL" not in step.words
            ):
                self._call(name, step.words)

    def _call(self, name: str, words: Sequence[Any]) -> None:
        """Send a command, ignoring errors and dropping the client if its connection fails."""
        try:
            self._client(name).execute_command(*words)
        except redis.ConnectionError, redis.TimeoutError:
            self._clients.pop(name).close()
        except redis.RedisError, ValueError, TypeError, IndexError, KeyError, AttributeError:
            pass  # many fuzzed commands are invalid, and redis-py cannot parse some replies

    # -- faults ----------------------------------------------------------------------------------

    def _inject_fault(self) -> None:
        random, lab = self.random, self.lab
        action = random.choices(
            (
                "cut",
                "heal",
                "delay",
                "kill",
                "restart",
                "pause",
                "resume",
                "promote",
                "follow",
                "pass",
            ),
            (6, 3, 1, 2, 4, 1, 3, 1, 2, 4),
        )[0]
        node, other = random.sample(self._names, 2)
        match action:
            case "cut":
                direction = random.choice(("both", "both", f"{node}->{other}"))
                self._run_step(
                    f"cut {node} {other} {direction}", lambda: lab.cut(node, other, direction)
                )
            case "heal":
                self._run_step("heal", lab.heal)
            case "delay":
                seconds = random.random() / 4
                self._run_step(f"delay {node} {other}", lambda: lab.delay(node, other, seconds))
            case "kill" if node not in self._down and len(self._down) < 2 and node != self._root:
                self._down.add(node)
                self._paused.discard(node)
                self._run_step(f"kill {node}", lambda: lab.kill(node))
            case "restart" if self._down:
                up = random.choice(sorted(self._down))
                self._down.discard(up)
                self._run_step(f"restart {up}", lambda: lab.restart(up))
            case "pause" if node not in self._down and len(self._paused) < 1:
                self._paused.add(node)
                self._run_step(f"pause {node}", lambda: lab.pause(node))
            case "resume" if self._paused:
                up = self._paused.pop()
                self._run_step(f"resume {up}", lambda: lab.resume(up))
            case "promote" if self._is_up(node):
                self._root = node
                self._run_step(f"promote {node}", lambda: self._replicaof(node, "NO", "ONE"))
            case "follow" if self._is_up(node) and node != self._root:
                self._run_step(f"follow {node} {other}", lambda: self._follow(node, other))
        lab.run_for(random.choice((0.01, 0.05, 0.2, 0.5, 2.0)))

    def _is_up(self, name: str) -> bool:
        return name not in self._down and name not in self._paused

    def _run_step(self, step: str, act: Any) -> None:
        """Record a step in the report and run it, ignoring Redis and world errors."""
        self.report.steps.append(step)
        with contextlib.suppress(redis.RedisError, WorldError):
            act()

    def _replicaof(self, name: str, *words: str) -> None:
        """Send REPLICAOF with these arguments to a node."""
        self._client(name).execute_command("REPLICAOF", *words)

    def _follow(self, name: str, master: str) -> None:
        """Make a node a replica of the node named `master`."""
        address = self.lab.find(master)
        self._replicaof(name, address.host, str(address.port))

    def _set_master(self, name: str, master: str | None) -> None:
        """Set a node's master (None to promote it), retrying while the node is loading."""
        for _ in range(200):
            try:
                if master is None:
                    self._replicaof(name, "NO", "ONE")
                else:
                    self._follow(name, master)
            except redis.BusyLoadingError:
                self.lab.run_for(0.1)
            else:
                return

    # -- trees -----------------------------------------------------------------------------------

    def _build_tree(self) -> None:
        """Make every node a replica of a random earlier node."""
        for index, name in enumerate(self._names[1:], 1):
            self._set_master(name, self.random.choice(self._names[:index]))

    def _recover(self) -> None:
        """Undo all faults and rebuild a random tree under the current root."""
        for name in sorted(self._paused):
            self.lab.resume(name)
        for name in sorted(self._down):
            self.lab.restart(name)
        self._down.clear()
        self._paused.clear()
        self.lab.heal()
        self.report.steps.append(f"calm {self._root}")
        for client in self._clients.values():
            client.close()
        self._clients.clear()
        self._set_master(self._root, None)
        rest = [name for name in self._names if name != self._root]
        self.random.shuffle(rest)
        attached = [self._root]
        for name in rest:
            self._set_master(name, self.random.choice(attached))
            attached.append(name)

    def _wait_for_convergence(self) -> None:
        """Wait until all nodes have the same data, and record their digests."""
        lab, report = self.lab, self.report
        began = lab.now
        # A final write, which also makes the stream select a database.
        client = self._client(self._root)
        client.execute_command("SELECT", 1)
        client.execute_command("SET", "last", str(report.seed))
        while True:
            report.digests = self._digests()
            report.settled_s = lab.now - began
            if (report.agrees and self._are_linked()) or report.settled_s > SETTLE_S:
                break
            lab.run_for(0.25)
        for name in self._names:
            info = self._client(name).info("stats")
            report.full += info["sync_full"]
            report.partial += info["sync_partial_ok"]

    def _digests(self) -> dict[str, str]:
        """Return each node's DEBUG DIGEST and function library count, or its error."""
        digests = {}
        for name in self._names:
            try:
                digest = self._client(name).execute_command("DEBUG", "DIGEST")
                functions = self._client(name).execute_command("FUNCTION", "LIST")
                digests[name] = f"{digest!r} {len(functions)}"
            except redis.RedisError as failure:
                digests[name] = f"{name}: {failure!r}"
        return digests

    def _are_linked(self) -> bool:
        """Return whether every node except the root reports its master link as up."""
        for name in self._names:
            if name == self._root:
                continue
            if self._client(name).info("replication").get("master_link_status") != "up":
                return False
        return True


def run(
    world: str,
    seed: int,
    *,
    nodes: int = 4,
    steps: int = 25,
    writes: int = 12,
    real: int | None = None,
) -> Report:
    """Perform one chaos run; in `live`, `real` of the nodes are real redis-servers."""
    random = Random(f"nodes {seed}")
    if real is None:
        real = 0 if world == "sim" else nodes // 2
    chosen = random.sample(range(nodes), real)
    with ReplicationLab(
        world,
        replicas=nodes - 1,
        seed=seed,
        ready=False,
        real_servers=chosen,
        config=NODE_CONFIG | options(random),
    ) as lab:
        return Chaos(lab, seed, steps=steps, writes=writes).run()


def options(random: Random) -> dict[str, str]:
    """Return random directives for how RDB payloads are sent and loaded."""
    return {
        "repl-diskless-sync": random.choice(("yes", "yes", "no")),
        "repl-diskless-load": random.choice(("disabled", "disabled", "swapdb", "on-empty-db")),
        "save": random.choice(("", "", "3600 1")),
        "appendonly": random.choice(("no", "no", "yes")),
    }


def main() -> None:
    """Run chaos seeds from the command line."""
    parser = argparse.ArgumentParser(description="Inject faults and check that nodes converge.")
    parser.add_argument("--world", default="sim", choices=("sim", "live", "redis"))
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--count", type=int, default=10**9, help="number of runs")
    parser.add_argument("--seconds", type=float, default=60, help="time limit in seconds")
    parser.add_argument("--steps", type=int, default=25, help="faults per run")
    args = parser.parse_args()
    deadline, ran, bad = time.monotonic() + args.seconds, 0, 0
    for seed in range(args.seed, args.seed + args.count):
        if time.monotonic() > deadline:
            break
        report = run(args.world, seed, steps=args.steps)
        ran += 1
        if not report.agrees or args.world != "sim" or args.count == 1:
            bad += not report.agrees
            print(report, flush=True)  # noqa: T201 - a command-line tool
        if args.count == 1:
            print("\n".join(report.steps))  # noqa: T201
    print(f"{ran} runs, {bad} of them did not converge")  # noqa: T201


if __name__ == "__main__":
    main()
