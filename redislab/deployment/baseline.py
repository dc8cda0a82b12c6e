"""Undo what a test has changed on the servers, without closing its connections.

Comparing every setting would take longer than most tests. So each server's command statistics say
which kinds of change are worth looking for, and they are reset for the next test.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, cast

import redis

from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab

if TYPE_CHECKING:
    from redislab.worlds.real.world import RealWorld

Command = Sequence[object]

# Sent after each reset of the statistics. If they lack it, the test has reset them too.
_CANARY = "lastsave"
# What to send after a test has used a command. Before Redis 7.0, subcommands aren't counted apart.
_CLEANUP: dict[Command, Collection[str]] = {
    ("SCRIPT", "FLUSH"): {"eval", "eval_ro", "script|load", "script"},
    ("FUNCTION", "FLUSH"): {"function|load", "function|restore"},
    ("CLIENT", "UNPAUSE"): {"client|pause", "client"},
}
_CHANGE_SETTINGS = frozenset({"config|set", "config|rewrite", "config"})
_CHANGE_USERS = frozenset({"acl|setuser", "acl|deluser", "acl|load", "acl", *_CHANGE_SETTINGS})
_SAVE = frozenset({"save", "bgsave"})
_CHANGE_SLOTS = frozenset(
    f"cluster{each}"
    for each in (
        *("", "|setslot", "|addslots", "|addslotsrange", "|delslots", "|delslotsrange"),
        *("|flushslots", "|meet", "|forget", "|reset", "|replicate", "|failover"),
        *("|migration", "|migrateslots"),
    )
)
# Nothing short of a new lab undoes these.
_IRREVERSIBLE = frozenset({"replicaof", "slaveof", "failover", "debug", "module|load", "acl|save"})
_NO_RIGHTS = ("resetpass", "resetkeys", "resetchannels", "-@all")  # "reset" would add a flag
_ROLE_SETTINGS = frozenset({"replicaof", "slaveof"})
_SENTINEL_FIELDS = ("port", "config-epoch", "quorum", "num-slaves", "parallel-syncs")
_SENTINEL_FIELDS_MS = ("down-after-milliseconds", "failover-timeout")
# The actions of a lab's scenario that leave nothing behind in the lab itself.
_PLAIN_ACTIONS = frozenset({"say", "cli", "host"})
_REPLICA_TIMEOUT_MS = 500


@dataclass(frozen=True)
class _ServerState:
    settings: Mapping[str, str]
    users: Sequence[str]
    config_file: bytes


class Baseline:
    """The state of a new lab in real time, to which `restore` returns it."""

    def __init__(self, lab: Lab) -> None:
        self._lab, self._roles = lab, lab.roles
        self._world = cast("RealWorld", lab.backend)
        self._nodes = list(lab.nodes)
        self._actions_seen = self._faults_seen = 0
        self._servers = {
            name: _ServerState(
                self._settings(name), self._users(name), self._world.config_file(name)
            )
            for name in self._roles.servers()
        }
        self._sentinels, self._slots = self._sentinel_states(), self._slot_layout()
        self._saved_at = {name: self._report(name)["saved_at"] for name in self._servers}

    @property
    def has_faults(self) -> bool:
        """Whether the lab has had a fault since it was last as new."""
        return len(self._lab.faults.history) > self._faults_seen

    @property
    def is_calm(self) -> bool:
        """Whether no node suspects another. A stall of the relays makes real servers do that."""
        try:
            return self._sentinel_states() == self._sentinels and not self._has_suspects()
        except redis.RedisError, RuntimeError:
            return False

    def restore(self) -> bool:
        """Remove all keys and other changes. Return False if only a new lab can do that."""
        try:
            if not self._is_as_started() or self._sentinel_states() != self._sentinels:
                return False
            if self._has_suspects():
                self._lab.wait_until_ready()
            reports = {name: self._report(name) for name in self._servers}
            used = {name: _commands_in(report) for name, report in reports.items()}
            everywhere = set().union(*used.values())
            if everywhere & _IRREVERSIBLE:
                return False
            may_have_moved = self.has_faults or everywhere & _CHANGE_SLOTS
            if may_have_moved and self._slot_layout() != self._slots:
                return False
            for name, report in reports.items():
                self._restore_server(name, used[name], report)
            changed = (name for name in used if used[name] & _CHANGE_USERS)
            if any(self._users(name) != self._servers[name].users for name in changed):
                return False  # such as with a selector
            for name, report in reports.items():
                if used[name] & _SAVE or report["saved_at"] != self._saved_at[name]:
                    # Or a crash would bring the keys back.
                    _, self._saved_at[name] = self._send(name, ("SAVE",), ("LASTSAVE",))
        except redis.RedisError, RuntimeError, TimeoutError:
            return False
        self._world.close_clients(keep=[self._roles.client(name) for name in self._nodes])
        self._faults_seen = len(self._lab.faults.history)
        return True

    def _is_as_started(self) -> bool:
        """Return whether the lab has its first nodes, all running, and nothing else going on."""
        lab = self._lab
        actions = lab.actions[self._actions_seen :] if Internals(lab).is_recorded else ()
        self._actions_seen += len(actions)
        return (
            not (lab.closed or self._world.has_background_work or lab.faults.active)
            and all(x.do in _PLAIN_ACTIONS or x.do.startswith("faults.") for x in actions)
            and self._roles.named() == self._nodes
            and all(map(self._roles.is_running, self._nodes))
        )

    def _report(self, server: str) -> dict[str, Any]:
        """Return what a server has done and holds, and reset its statistics."""
        sections = [("INFO", each) for each in ("commandstats", "keyspace", "replication")]
        resets = [("SLOWLOG", "RESET"), ("CONFIG", "RESETSTAT"), (_CANARY.upper(),)]
        commands, keyspace, replication, *_, saved_at = self._send(server, *sections, *resets)
        return {**commands, **replication, "databases": list(keyspace), "saved_at": saved_at}

    def _restore_server(self, name: str, used: set[str], report: Mapping[str, Any]) -> None:
        commands = [cleanup for cleanup, causes in _CLEANUP.items() if not used.isdisjoint(causes)]
        if report["role"] != "master" or self._lab.server.version < (7, 0):
            commands = [each for each in commands if each[0] != "FUNCTION"]
        first = self._servers[name]
        if used & _CHANGE_SETTINGS:
            now = self._settings(name)
            changed = [each for each in first.settings.items() if each not in now.items()]
            commands = [*(("CONFIG", "SET", *each) for each in changed), *commands]
            self._world.put_config_file(name, first.config_file)
        if commands:
            self._send(name, *commands)
        if used & _CHANGE_USERS:
            self._send(
                name, *_user_changes(self._users(name), first.users), ("ACL", "LOG", "RESET")
            )
        if report["role"] == "master" and report["databases"]:
            # FLUSHALL would also write a snapshot, which takes longer than everything else.
            selects = [("SELECT", each.removeprefix("db")) for each in report["databases"]]
            flushes = [command for select in selects for command in (select, ("FLUSHDB",))]
            wait = ("WAIT", report["connected_slaves"], _REPLICA_TIMEOUT_MS)
            self._send(name, *flushes, ("SELECT", 0), wait)

    def _settings(self, server: str) -> dict[str, str]:
        settings: dict[str, str] = self._roles.send(server, "CONFIG GET", "*")
        return {name: value for name, value in settings.items() if name not in _ROLE_SETTINGS}

    def _users(self, node: str) -> list[str]:
        return list(self._roles.send(node, "ACL", "LIST"))

    def _sentinel_states(self) -> list[object]:
        states: list[object] = []
        for name in self._roles.named("sentinel"):
            masters, users, info = self._send(
                name, ("SENTINEL", "MASTERS"), ("ACL", "LIST"), ("INFO", "sentinel")
            )
            for fields in map(as_dict, masters):
                states += [fields[each] for each in (*_SENTINEL_FIELDS, *_SENTINEL_FIELDS_MS)]
                states += [flag in str(fields["flags"]) for flag in ("failover", "down")]
            states += [users, info["sentinel_tilt"]]
        return states

    def _has_suspects(self) -> bool:
        """Return whether a cluster is down, or one of its nodes suspects a master."""
        if not isinstance(self._lab, ClusterLab):
            return False
        infos = (self._roles.send(name, "CLUSTER", "INFO").split() for name in self._servers)
        return not all({"cluster_state:ok", "cluster_slots_pfail:0"} <= set(x) for x in infos)

    def _slot_layout(self) -> object:
        """Return a cluster's slot ranges and open slots. A failover changes neither."""
        if not isinstance(self._lab, ClusterLab):
            return None
        now = self._lab.topology()
        ranges = [(first, last) for first, last, _ in now.slot_ranges()]
        shards = sorted(len(self._roles.replicas_of(name)) for name in now.claims())
        return ranges, now.migrations(), shards, [len(each.sights) for each in now.members]

    def _send(self, node: str, *commands: Command) -> list[Any]:
        """Send commands in one round trip, on a connection that the test may have killed."""

        def send() -> list[Any]:
            with self._roles.client(node).pipeline(transaction=False) as pipe:
                for command in commands:
                    pipe.execute_command(*command)  # type: ignore[no-untyped-call]
                return pipe.execute()

        try:
            return send()
        except redis.ConnectionError:
            return send()


def as_dict(reply: Any) -> dict[Any, Any]:
    """Return a map, which is a flat list in RESP2."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def _commands_in(report: Mapping[str, Any]) -> set[str]:
    """Return the commands that a server has run, or all that we can undo if that's unknown."""
    used = {name.removeprefix("cmdstat_") for name in report if name.startswith("cmdstat_")}
    if _CANARY in used:
        return used
    return used.union(*_CLEANUP.values(), _CHANGE_USERS, _SAVE, _CHANGE_SLOTS)


def _user_changes(now: Sequence[str], wanted: Sequence[str]) -> list[Command]:
    """Return the commands that turn one `ACL LIST` into another."""
    names = {line.split()[1] for line in wanted}
    extra = [name for line in now if (name := line.split()[1]) not in names]
    changed = [line.split()[1:] for line in wanted if line not in now]
    return [
        *(("ACL", "DELUSER", name) for name in extra),
        *(("ACL", "SETUSER", name, *_NO_RIGHTS, *rules) for name, *rules in changed),
    ]
