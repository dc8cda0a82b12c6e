"""Say when attached servers refuse writes, or couldn't replace a master.

The book's own labs know which faults they have injected. Here the evidence comes from the servers,
through the read-only commands that a lab needs anyway.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

import redis

from redislab.i18n import join_list, join_sentences, tr, tr_noop
from redislab.labs.cluster.snapshot import ClusterSnapshot, NodeView
from redislab.labs.core.snapshot import NodeSnapshot, Snapshot
from redislab.labs.sentinel.snapshot import SentinelSnapshot

RECENT_SECONDS = 10
"""How long a caption mentions an error after its counter in INFO has grown."""
_COUNTED_ERRORS = ("MISCONF", "OOM", "NOREPLICAS", "CLUSTERDOWN", "READONLY")
_REFUSALS = {
    "LOADING": tr_noop("Writes to {nodes} fail with LOADING until the data is in memory."),
    "CLUSTERDOWN": tr_noop("Writes to {nodes} fail with CLUSTERDOWN."),
    "MISCONF": tr_noop("Writes to {nodes} fail with MISCONF, because saving to disk has failed."),
    "OOM": tr_noop("Writes to {nodes} fail with OOM: memory is full, and nothing can be evicted."),
    "NOREPLICAS": tr_noop("Writes to {nodes} fail with NOREPLICAS, because no replica keeps up."),
    "paused": tr_noop("Writes to {nodes} are paused."),
}
_RECENT_REFUSAL = tr_noop("Requests to {nodes} have just failed with {error}.")
_NO_REPLICA = tr_noop("A failover of {nodes} is impossible, because no replica can be promoted.")
_UNPOLLED = ("not followed", "not reached")  # whose peers report no trouble
_LINK_DOWN_FACTOR = 10  # times down-after-milliseconds, as in `sentinelSelectSlave`
_NAMES_MAX = 3

ClientOf = Callable[[str], Any]


class WriteRefusals:
    """Finds the servers that refuse writes, from their state or from their error counters."""

    def __init__(self, client_of: ClientOf) -> None:
        self._client_of = client_of
        self._counts: dict[tuple[str, str], int] = {}
        self._grew_at: dict[tuple[str, str], float] = {}

    def update(self, now: Any) -> tuple[list[str], str]:
        """Take any lab's next snapshot; return the servers that refuse writes, and the caption."""
        members = now.members if isinstance(now, ClusterSnapshot) else ()
        down = {each.node.name for each in members if each.ok is False}
        found: dict[tuple[str, str], list[str]] = {}
        nodes = [now.node] if isinstance(now, Snapshot) else [x.node for x in members] or now.nodes
        for node in nodes:
            if not node.up:
                continue
            recent = self._recent_error(node, now.time)
            error = "CLUSTERDOWN" if node.name in down else self._standing_error(node)
            if error and node.role != "slave":
                found.setdefault((_REFUSALS[error], error), []).append(node.name)
            elif recent and (node.role != "slave" or recent == "READONLY"):
                found.setdefault((_RECENT_REFUSAL, recent), []).append(node.name)
        sentences = [tr(text, nodes=_listed(x), error=error) for (text, error), x in found.items()]
        return [name for names in found.values() for name in names], join_sentences(sentences)

    def _standing_error(self, node: NodeSnapshot) -> str:
        """Return the error that a write to a master would get now, as far as INFO shows it."""
        info = node.info
        if info.get("loading"):
            return "LOADING"
        if info.get("paused_actions", "none") != "none":  # only Valkey reports that
            return "paused"
        if _is_full(info):
            return "OOM"
        if "err" in {info.get("rdb_last_bgsave_status"), info.get("aof_last_write_status")}:
            try:  # whether that stops writes depends on settings, and then it stops PING too
                self._client_of(node.name).ping()
            except redis.RedisError as error:
                if str(error).startswith("MISCONF"):
                    return "MISCONF"
        # INFO has this field only while min-replicas-to-write is on, and doesn't have its value.
        return "NOREPLICAS" if info.get("min_slaves_good_slaves") == 0 else ""

    def _recent_error(self, node: NodeSnapshot, time: float) -> str:
        times = {}
        for error in _COUNTED_ERRORS:
            key, count = (node.name, error), node.info.get(f"errorstat_{error}", {}).get("count", 0)
            if count > self._counts.get(key, count):
                self._grew_at[key] = time
            self._counts[key] = count
            times[error] = self._grew_at.get(key, -math.inf)
        latest = max(times, key=times.__getitem__)
        return latest if time - times[latest] < RECENT_SECONDS else ""


def sentinel_obstacle(now: SentinelSnapshot, service: str, client_of: ClientOf) -> str:
    """Return why no Sentinel could replace the master; "" if one could, or none answers."""
    alive = sum(each.up or each.state in _UNPOLLED for each in now.sentinels)
    has_spare = any(x.name != now.master_name and _may_be_up(x) for x in now.nodes)
    few_votes = no_replica = ""
    for sentinel in (each for each in now.sentinels if each.up):
        if sentinel.failover not in {"", "wait_start"}:
            return ""  # it is doing so
        with suppress(redis.RedisError):
            client = client_of(sentinel.name)
            peers = client.sentinel_sentinels(service)
            count = min(alive, 1 + sum(not peer["is_sdown"] for peer in peers))
            needed = max(sentinel.quorum, (len(peers) + 1) // 2 + 1)
            # Once the master is down, all links are, and the limit grows with that time.
            limit = _LINK_DOWN_FACTOR * sentinel.down_after_ms if now.master.up else math.inf
            if count < needed:
                few_votes = few_votes or tr(
                    "A failover is impossible: it needs {needed} Sentinels, and {sentinel} can"
                    " count on only {count}.",
                    needed=needed,
                    sentinel=sentinel.name,
                    count=count,
                )
            elif has_spare and any(_is_fit(x, limit) for x in client.sentinel_slaves(service)):
                return ""
            else:
                no_replica = tr(_NO_REPLICA, nodes=now.master_name)
    return no_replica or few_votes


def cluster_obstacle(now: ClusterSnapshot) -> str:
    """Return why a working master couldn't be replaced. The view explains those that are down."""
    views: dict[str, NodeView] = {}
    for member in now.members:
        views |= member.sights
    views |= {each.node.name: each.myself for each in now.members if each.myself}
    alive = {each.node.name: each.node for each in now.members if _may_be_up(each.node)}
    voters = [name for name, view in views.items() if view.slots and not view.master]
    working, needed = [name for name in alive if name in voters], len(voters) // 2 + 1
    if len(working) < len(voters):
        return ""
    if 0 < len(working) <= needed:
        return tr(
            "A failover is impossible: it needs the votes of a majority of the masters, so a"
            " cluster needs at least three."
        )
    covered = {
        view.master
        for name, view in views.items()
        if name in alive and "nofailover" not in view.flags
    }
    bare = [name for name in working if name not in covered]
    return tr(_NO_REPLICA, nodes=_listed(bare)) if bare else ""


def _is_full(info: Mapping[str, Any]) -> bool:
    used = info.get("used_memory", 0) - info.get("mem_not_counted_for_evict", 0)
    if not 0 < info.get("maxmemory", 0) < used:
        return False
    scope = str(info.get("maxmemory_policy")).partition("-")[0]
    evictable = {"volatile": "expires", "allkeys": "keys"}.get(scope)
    databases = (row for name, row in info.items() if name[:2] == "db" and name[2:].isdecimal())
    return not any(row.get(evictable) for row in databases)


def _is_fit(replica: Mapping[str, Any], link_down_ms_max: float) -> bool:
    """Return whether a Sentinel would promote a replica, from its row in SENTINEL REPLICAS."""
    is_current = int(replica["master-link-down-time"]) <= link_down_ms_max
    return is_current and not replica["is_sdown"] and int(replica["slave-priority"]) > 0


def _may_be_up(node: NodeSnapshot) -> bool:
    return node.up or node.state in _UNPOLLED


def _listed(names: Sequence[str]) -> str:
    if len(names) <= _NAMES_MAX:
        return join_list(names)
    return tr("{node} and {count} other servers", node=names[0], count=len(names) - 1)
