"""Check that each request's keys are served by this node, and redirect the client if not.

See `routing.py` for the rules. As in Redis, the check runs right after the ACL check. Each command
that a script calls is checked too, with different error messages. Follows `processCommand`,
`clusterRedirectClient` and `clusterRedirectBlockedClientIfNeeded`, and `scriptVerifyClusterState`
in `src/script.c`, of Redis 7.0.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from redislab.cluster import routing
from redislab.cluster.routing import Elsewhere, Request, Rules
from redislab.cluster.slotcommands import endpoint
from redislab.cluster.slots import key_slot
from redislab.engine.errors import CommandError, RedirectError
from redislab.server.facts.keys import find_keys, has_keys
from redislab.server.gates import effective_flags, is_postponed

if TYPE_CHECKING:
    from redislab.cluster.node import ClusterNode
    from redislab.server.clients.client import Client
    from redislab.server.commands import Entry
    from redislab.server.scripting.scripts import Running

_CHANNELS = frozenset({"ssubscribe", "sunsubscribe", "spublish"})
_RUN_SCRIPTS = frozenset({"eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro"})
_MAY_RUN_SCRIPTS = _RUN_SCRIPTS | {"exec"}
_KEEP_ASKING = frozenset({"asking", "multi"})
_IN_SCRIPT = {
    routing.DOWN_FOR_WRITES: (
        "ERR Script attempted to execute a write command while the cluster is down and readonly"
    ),
    routing.DOWN: "ERR Script attempted to execute a command while the cluster is down",
}
_OTHER_SLOT = "ERR Script attempted to access keys that do not hash to the same slot"
_NOT_LOCAL = "ERR Script attempted to access a non local key in a cluster node"


def _writes(client: Client, entry: Entry, args: list[bytes]) -> bool:
    """Return whether a request may write; for a script, its declared flags decide."""
    return entry.writes or (
        entry.name in _RUN_SCRIPTS and "write" in effective_flags(client, entry, args)
    )


class Guard:
    """A node's slot ownership check for requests, scripts and blocked clients.

    Attributes:
        asking_active: Whether ASKING applies to the running script or transaction.
    """

    def __init__(self, node: ClusterNode) -> None:
        self._node = node
        self._keyless = frozenset(each.name for each in node.entries if not has_keys(each.fact))
        self._keyless -= _CHANNELS
        # Routing ignores key specs. Without them, the command's own key finder is used.
        self._movable = {
            each.name: replace(each.fact, key_specs=())
            for each in node.entries
            if "movablekeys" in each.fact.flags
        }
        self.is_asked = False
        self._slot: int | None = None  # of the running script or transaction, once it uses a key

    def check(self, client: Client, entry: Entry, args: list[bytes]) -> None:
        """Raise a redirect or error if this node cannot serve the request.

        Raises:
            CommandError: MOVED, ASK, or the reason that no node can serve the request.
        """
        node = self._node
        asking = client in node.asking
        in_transaction = client.multi is not None and entry.name not in {"exec", "discard"}
        found = None
        if not (
            client.is_master or (client.multi is None and self._is_at_home(entry, args, asking))
        ):
            request = self._request(client, entry, args, asking=asking)
            found = self._route(request)
            # No other script can start while a slow one is running.
            if entry.name in _MAY_RUN_SCRIPTS and node.scripts.slow.client is None:
                self.is_asked = asking
                self._slot = key_slot(request.keys[0]) if request.keys else None
        is_last = asking and entry.name not in _KEEP_ASKING and not in_transaction
        # A request that is postponed by a pause will be checked again.
        if is_last and (found is not None or not is_postponed(client, entry, args)):
            del node.asking[client]
        if found is not None:
            raise RedirectError(self._words(found, client))

    def note_refused(self, client: Client, entry: Entry | None) -> None:
        """Clear ASKING after a rejected request, as after any other (`resetClient`)."""
        if client.multi is None and (entry is None or entry.name != "asking"):
            self._node.asking.pop(client, None)

    def reads_replicas(self, client: Client) -> bool:
        """Return whether a client has sent READONLY."""
        return client in self._node.readers

    def _is_at_home(self, entry: Entry, args: list[bytes], asking: bool) -> bool:
        """Fast path: return whether a request with at most one key is certainly served here."""
        if entry.name in self._keyless:
            return True
        cluster = self._node.cluster
        if not cluster.is_ok or entry.name not in self._node.one_key:
            return False
        slot = key_slot(args[1])
        if cluster.owners[slot] is cluster.myself:
            return slot not in cluster.migrating
        return slot in cluster.importing and (asking or "asking" in entry.flags)

    def check_call(self, running: Running, entry: Entry, args: list[bytes]) -> None:
        """Check a command that a script calls.

        Raises:
            CommandError: The script may not run this command on this node.
        """
        caller = running.caller
        if caller.is_master or entry.name in self._keyless:
            return
        request = self._request(caller, entry, args, asking=self.is_asked)
        found = self._route(request)
        if found is not None:
            raise CommandError(
                _IN_SCRIPT.get(found, _NOT_LOCAL) if isinstance(found, str) else _NOT_LOCAL
            )
        if running.may_cross_slots or not request.keys:
            return
        slot = key_slot(request.keys[0])
        if self._slot not in {None, slot}:
            raise CommandError(_OTHER_SLOT)
        self._slot = slot

    def _request(self, client: Client, entry: Entry, args: list[bytes], *, asking: bool) -> Request:
        queued = client.multi if entry.name == "exec" and client.multi is not None else None
        calls = [(entry, args)] if queued is None else queued
        return Request(
            [key for each, words in calls for key in self._keys(each, words)],
            writes=any(_writes(client, each, words) for each, words in calls),
            asking=asking or "asking" in entry.flags,
            reads_replicas=client in self._node.readers,
            for_channels=entry.name in _CHANNELS,
            moves_keys=entry.name == "migrate",
            is_transaction=queued is not None,
        )

    def _route(self, request: Request) -> Elsewhere | str | None:
        node, config = self._node, self._node.config
        rules = Rules(
            reads_when_down=config.cluster_allow_reads_when_down,
            channels_when_down=config.cluster_allow_pubsubshard_when_down,
        )
        return routing.route(node.cluster, request, rules, self._has)

    def _has(self, key: bytes) -> bool:
        """Return whether a key exists and has not expired, without deleting an expired one."""
        database = self._node.engine.databases[0]
        expires = database.expires.get(key)
        return key in database.values and (expires is None or expires >= self._node.now_ms())

    def _keys(self, entry: Entry, args: list[bytes]) -> list[bytes]:
        """Return the keys or shard channels of a request."""
        if entry.name in self._keyless:
            return []
        if entry.name in self._movable:
            return [args[at] for at, _ in find_keys(self._movable[entry.name], args)]
        fact = entry.fact
        last = fact.last_key if fact.last_key >= 0 else len(args) + fact.last_key
        return args[fact.first_key : last + 1 : fact.step]

    def _words(self, found: Elsewhere | str, client: Client) -> str:
        if isinstance(found, str):
            return found
        host = endpoint(self._node, found.member) or ""
        port = found.member.port_for(plain=self._node.is_plain_among_tls(client))
        return f"{found.kind} {found.slot} {host}:{port}"

    def release_waiting(self) -> None:
        """Redirect the clients that are blocked on a key that this node no longer serves."""
        node = self._node
        for client in list(node.blocking.requests):
            block = client.blocked
            if block is None or not block.keys or client.postponed:
                continue
            found = self._where_now(client, block.keys[0])
            if found is not None:
                message = self._words(found, client)
                node.count_error(message)
                node.blocking.release(client, f"-{message}\r\n".encode())

    def _where_now(self, client: Client, key: bytes) -> Elsewhere | str | None:
        cluster = self._node.cluster
        if not cluster.is_ok:
            return routing.DOWN
        slot = key_slot(key)
        owner, myself = cluster.owners[slot], cluster.myself
        if owner is myself or slot in cluster.importing:
            return None
        command = client.executing
        only_reads = client in self._node.readers and command is not None and not command.writes
        if only_reads and myself.is_replica and myself.master is owner:
            return None
        return routing.NOT_SERVED if owner is None else Elsewhere("MOVED", slot, owner)
