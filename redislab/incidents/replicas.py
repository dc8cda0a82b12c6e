"""What incidents with replicas share: the roles, an alert, and stand-ins for a large dataset."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import redis

from redislab.i18n import join_list, tr, tr_noop
from redislab.labs.core.snapshot import key_count
from redislab.worlds.programs import real_server

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.lab import Lab

_SYNC_SECONDS_MAX = 30
_SYMPTOM_BY_ROLE = {
    "slave": tr_noop("Not in sync: {nodes}."),
    "master": tr_noop("Not a replica: {nodes}."),
}
_NO_ANSWER = tr_noop("No answer to INFO: {nodes}.")


def appoint_master(lab: Lab, master: str, replicas: Sequence[str]) -> None:
    """Give the servers of a new lab these roles, also in their files, and wait for the syncs."""
    if master == next(iter(lab.nodes)):  # a lab starts that way
        return
    lab.cli("REPLICAOF NO ONE", master)
    for node in replicas:
        lab.cli(f"REPLICAOF {lab.nodes[master].host} {lab.nodes[master].port}", node)
    for node in (master, *replicas):
        lab.cli("CONFIG REWRITE", node)
    lab.wait_until(
        lambda _: all("link_status:up" in lab.cli("INFO replication", x) for x in replicas),
        _SYNC_SECONDS_MAX,
    )


def classic_full_sync(world: str) -> dict[str, str]:
    """Return the settings that make a master hold back new writes until its snapshot is sent.

    Redis 8 sends both at once by default, over two connections.
    """
    return {"repl-rdb-channel": "no"} if world == "redis" and real_server().version >= (8,) else {}


def replica_symptoms(game: Game) -> list[str]:
    """Report the nodes besides the master that have no current copy of its data."""
    states: dict[str, list[str]] = {}
    for node in game.lab.nodes:
        info = game.info(node)
        if node != game.hosts.dns and info.get("master_link_status") != "up":
            state = _SYMPTOM_BY_ROLE.get(info.get("role", ""), _NO_ANSWER)
            states.setdefault(state, []).append(node)
    return [tr(x, nodes=join_list(nodes, conjunction=False)) for x, nodes in states.items()]


def count_unreplicated(game: Game, keys: Sequence[str]) -> dict[str, int]:
    """Return the connected replicas that lack some of these keys of their master, and how many."""
    infos = {node: game.info(node) for node in game.hosts.nodes}
    masters = {x["master_replid"]: node for node, x in infos.items() if x.get("role") == "master"}
    counts = {}
    for node, info in infos.items():
        if info.get("master_link_status") == "up" and info["master_replid"] in masters:
            with suppress(redis.RedisError):
                expected = set(game.call(masters[info["master_replid"]], "KEYS", "*")) & set(keys)
                if absent := expected - set(game.call(node, "KEYS", "*")):
                    counts[node] = len(absent)
    return counts


def slow_down_snapshots(game: Game, seconds: float) -> None:
    """Make a snapshot for replicas take this long from now on, as if the dataset were large.

    `rdb-key-save-delay` is set after every sample, so the duration stays the same while the shop
    adds keys, and a player can't remove it. A `repl-diskless-sync-delay` of two seconds or more
    makes sure that a restarted node has it in time.
    """

    def set_delay() -> None:
        for node in game.lab.nodes:
            info = game.info(node)
            if info.get("role") == "master" or info.get("connected_slaves"):
                # An almost empty node may be about to load or receive its keys.
                microseconds = round(seconds * 1e6 / max(key_count(info), game.shop.products))
                with suppress(redis.RedisError):
                    game.call(node, "CONFIG", "SET", "rdb-key-save-delay", microseconds)

    game.listeners.append(set_delay)


class ForkStalls:
    """Suspends a node that has forked for a full sync, because a small dataset forks at once.

    Args:
        game: The game, which has to call `update` after every sample.
        seconds: How long each stall lasts.
    """

    def __init__(self, game: Game, seconds: int) -> None:
        self._game = game
        self._seconds = seconds
        self._stalled_until: dict[str, int] = {}
        self._forks: set[tuple[str, int]] = set()

    def update(self) -> None:
        """End the stalls that are over, and begin one for each new fork."""
        lab, now = self._game.lab, math.floor(self._game.lab.now)
        for node in lab.nodes:
            info, state = self._game.info(node), lab.backend.state(node)
            if state == "paused" and now >= self._stalled_until.get(node, math.inf):
                lab.resume(node)
            elif state == "running" and _is_saving_for_replicas(info):
                fork = (info["run_id"], info["sync_full"])  # a new fork follows new requests
                if fork not in self._forks:
                    self._forks.add(fork)
                    self._stalled_until[node] = now + self._seconds
                    lab.pause(node)


def _is_saving_for_replicas(info: Mapping[str, Any]) -> bool:
    rows = [info.get(f"slave{number}", {}) for number in range(info.get("connected_slaves", 0))]
    is_awaited = any(row.get("state") == "wait_bgsave" for row in rows)
    return is_awaited and bool(info["rdb_bgsave_in_progress"])
