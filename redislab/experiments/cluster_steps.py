"""Record a simulated cluster step by step as it forms, migrates a slot or replaces a master."""

import asyncio
from dataclasses import dataclass
from functools import partial

import redis

from redislab.cluster.slots import key_slot
from redislab.experiments.cluster_commands import send_commands
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.snapshot import ClusterSnapshot

RETRY_PAUSE_SECONDS = 0.1
"""The pause after each attempt of `write_attempts`."""

_WAIT_SECONDS = 60.0
_PING_SENT_FIELD = 4  # of a line of CLUSTER NODES


@dataclass(frozen=True, slots=True)
class MigrationStep:
    """The replies to a GET of each key of a migrating slot: "value", "ASK" or "MOVED".

    Attributes:
        source: The replies of the source.
        target: The replies of the target to a client that doesn't send ASKING.
    """

    source: tuple[str, ...]
    target: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FailoverTimes:
    """When each phase of a failover ended, in seconds since the master died.

    Attributes:
        pinged: Both other masters had sent a ping that would go unanswered.
        suspected: The node timeout had passed for both pings.
        failed: The first node declared FAIL.
        elected: The replica took over the slots.
    """

    pinged: float
    suspected: float
    failed: float
    elected: float


def introductions(*, seed: int = 0) -> list[dict[str, set[str]]]:
    """Introduce five nodes to `redis-1`, one at a time, and let gossip spread after each.

    Returns:
        The other nodes that each node knows, at the start and after each CLUSTER MEET.
    """
    with ClusterLab(ready=False, seed=seed) as lab:
        first, *others = lab.nodes.values()
        steps, members = [_known_nodes(lab.topology())], {first.name}
        for node in others:
            lab.cluster_command(node, "MEET", first.host, first.port)
            members.add(node.name)
            state = lab.wait_until(partial(_know_each_other, members), _WAIT_SECONDS, every=1)
            steps.append(_known_nodes(state))
    return steps


def migration_steps(keys: int, *, seed: int = 0) -> list[MigrationStep]:
    """Migrate a slot by hand, and ask both ends for every key after each step.

    Returns:
        The replies once the migration is open, after each MIGRATE, and after SETSLOT NODE.

    Raises:
        RuntimeError: A node rejected a step.
    """
    names = [f"{{paris}}:{number}" for number in range(keys)]
    slot = key_slot(b"paris")
    with ClusterLab(replicas=0, seed=seed) as lab:
        owner = lab.owner(slot)
        heir = next(node for node in lab.masters if node != owner)
        source, target = owner.name, heir.name
        opening = [
            *((source, f"SET {name} value") for name in names),
            (target, f"CLUSTER SETSLOT {slot} IMPORTING <{source}>"),
            (source, f"CLUSTER SETSLOT {slot} MIGRATING <{target}>"),
        ]
        moves = [[(source, f"MIGRATE {heir.host} {heir.port} {name} 0 5000")] for name in names]
        closing = [(node, f"CLUSTER SETSLOT {slot} NODE <{target}>") for node in (target, source)]
        steps = []
        for commands in (opening, *moves, closing):
            if problem := send_commands(lab, commands):
                raise RuntimeError(problem)
            steps.append(MigrationStep(_replies(lab, source, names), _replies(lab, target, names)))
    return steps


def failover_times(node_timeout_ms: int, *, seed: int = 0) -> FailoverTimes:
    """Kill one of three masters, and time the phases of its failover."""
    with ClusterLab(node_timeout_ms=node_timeout_ms, seed=seed) as lab:
        victim = lab.id_of("redis-1")
        seconds, microseconds = lab.client("redis-2").time()
        killed_at = lab.now
        lab.kill("redis-1")
        lab.run_for(lab.node_timeout)
        lab.wait_until(lambda state: state.owner(0) == "redis-4", _WAIT_SECONDS, every=1)
        # A node reports the time of its oldest unanswered ping. FAIL takes both masters.
        ping_ms = max(
            int(line.split()[_PING_SENT_FIELD])
            for master in ("redis-2", "redis-3")
            for line in lab.cli("CLUSTER NODES", master).splitlines()
            if line.startswith(victim)
        )
        pinged = max(0.0, ping_ms / 1e3 - seconds - microseconds / 1e6)
        failed, elected = (
            min(event.time for event in lab.events if event.kind == kind) - killed_at
            for kind in ("failed", "elected")
        )
        # The node's clock is read to within a round trip, which must not reorder the phases.
        return FailoverTimes(pinged, min(pinged + lab.node_timeout, failed), failed, elected)


def write_attempts(node_timeout_ms: int, *, margin: int = 5, seed: int = 0) -> list[bool]:
    """Keep writing one key while its master dies and is replaced.

    Args:
        node_timeout_ms: `cluster-node-timeout`.
        margin: The number of successful attempts before the master dies, and after the failover.
        seed: The seed for all random choices.

    Returns:
        Whether each attempt succeeded. The client pauses for `RETRY_PAUSE_SECONDS` after each.
    """
    attempts: list[bool] = []
    with ClusterLab(node_timeout_ms=node_timeout_ms, seed=seed) as lab:
        client, master = lab.slot_client(), lab.owner("age")

        async def write_until(successes: int) -> None:
            while sum(attempts) < successes:
                try:
                    await client.execute("age", "SET", "age", 41)
                except redis.RedisError:
                    attempts.append(False)
                else:
                    attempts.append(True)
                await asyncio.sleep(RETRY_PAUSE_SECONDS)

        lab.run(write_until(margin), _WAIT_SECONDS)
        lab.kill(master)
        lab.run(write_until(2 * margin), 2 * lab.node_timeout + _WAIT_SECONDS)
        lab.run(client.aclose())
    return attempts


def with_retries(attempts: list[bool], retries: int) -> list[str]:
    """Return what becomes of each attempt in a client that retries a call so many times.

    An attempt is "ok", "retried" (the application notices nothing yet) or an "error" that it sees.
    """
    results, used = [], 0
    for succeeded in attempts:
        retried = not succeeded and used < retries
        results.append("ok" if succeeded else "retried" if retried else "error")
        used = used + 1 if retried else 0
    return results


def _known_nodes(state: ClusterSnapshot) -> dict[str, set[str]]:
    return {each.node.name: set(each.sights) - {each.node.name} for each in state.members}


def _know_each_other(members: set[str], state: ClusterSnapshot) -> bool:
    known = _known_nodes(state)
    return all(known[name] == members - {name} for name in members)


def _replies(lab: ClusterLab, node: str, keys: list[str]) -> tuple[str, ...]:
    """Return the value of each key on a node, or the first word of the error."""
    replies = (lab.cli(f"GET {key}", node) for key in keys)
    return tuple(reply.removeprefix("(error) ").split()[0].strip('"') for reply in replies)
