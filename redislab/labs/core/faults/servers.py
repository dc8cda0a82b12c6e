"""The faults that change a server's settings or files. Each returns how to undo that."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from threading import Event
from typing import TYPE_CHECKING, Any

import redis

from redislab.labs.core.faults.ledger import Undo
from redislab.wire.rdb.metadata import aux_fields

if TYPE_CHECKING:
    from redislab.labs.core.faults.roles import Roles
    from redislab.labs.lab import Lab

# The policy comes first, and last on the way back, or it would evict every key.
_FULL_MEMORY = {"maxmemory-policy": "noeviction", "maxmemory": "1"}

LOADING_SECONDS = 60
_HURRY_SECONDS = LOADING_SECONDS - 3  # before the padding ends
_KEY_LOAD_DELAY_US = 20_000
_EVENT_INTERVAL_BYTES = 1024  # the least; Redis answers clients once in so many bytes
_SLOW_LOADING = {
    "loading-process-events-interval-bytes": str(_EVENT_INTERVAL_BYTES),
    "key-load-delay": str(_KEY_LOAD_DELAY_US),
}
# A set without members, which takes the delay to load and is then skipped. In the RDB format: the
# type, a 14-bit length, the key, and the number of members.
_EMPTY_SET = b"\x02\x44\x00" + b"-" * _EVENT_INTERVAL_BYTES + b"\x00"
_RDB_HEADER_BYTES = len("REDIS0010")
_RDB_END = b"\xff" + bytes(8)  # a checksum of zero isn't verified
_LONG_PAUSE_MS = 60_000


class Override:
    """Settings that replace the servers' own for a while. The last one must be distinctive."""

    def __init__(self, roles: Roles[Lab], settings: Mapping[str, str]) -> None:
        self._roles = roles
        self._settings = settings
        self._saved: dict[str, dict[str, str]] = {}
        self._configured = roles.lab._changes.config

    def apply(self, server: str) -> None:
        """Change the settings of a server, unless it is dead. A frozen one wakes up for that."""
        roles = self._roles
        if server in roles.servers() and not roles.is_dead(server):
            with roles.awake(server):
                own = {name: roles.setting(server, name) for name in reversed([*self._settings])}
                self._saved.setdefault(server, own)
                for setting in self._settings.items():
                    roles.send(server, "CONFIG SET", *setting)

    def lift(self) -> None:
        """Restore the settings, except those that somebody has changed in the meantime."""
        roles, now = self._roles, self._roles.lab._changes.config
        chosen = {x: now[x] for x in self._settings if now.get(x) != self._configured.get(x)}
        for server, saved in self._saved.items():
            wanted = saved | chosen
            if not roles.is_dead(server):
                with roles.awake(server):
                    for name in saved:
                        if (value := roles.setting(server, name)) == self._settings[name]:
                            roles.send(server, "CONFIG SET", name, wanted[name])
                        else:
                            wanted[name] = value
            self._restore_file(server, wanted)

    def _restore_file(self, server: str, wanted: Mapping[str, str]) -> None:
        """Correct a file that `CONFIG REWRITE` has written meanwhile, as in a Sentinel failover."""
        world = self._roles.lab.backend
        text = world.config_file(server)
        if _lines(self._settings).splitlines()[-1] in text.splitlines():
            ours = b"(?m)^(%b) .*\n" % "|".join(wanted).encode()
            world.put_config_file(server, re.sub(ours, b"", text) + _lines(wanted))


def fill_memory(roles: Roles[Lab]) -> Undo:
    """Put all servers at their memory limit, without eviction."""
    override = Override(roles, _FULL_MEMORY)
    for server in roles.servers():
        override.apply(server)
    return Undo(override.lift, override.apply)


def restart_slowly(roles: Roles[Lab], server: str) -> Undo:
    """Restart a server from a snapshot that takes `LOADING_SECONDS` to load, until it is undone.

    The delay is per key, so the snapshot begins with padding, and the data loads without a delay.

    Raises:
        RuntimeError: It can't save, or its append-only file doesn't begin with a snapshot.
    """
    lab, world = roles.lab, roles.lab.backend
    roles.require_working(server, "can't save its data")
    with roles.patient_client(server) as client:
        client.execute_command("CLIENT", "PAUSE", _LONG_PAUSE_MS, "WRITE")
        try:
            roles.wait(lambda: _has_written(roles.info(server)), f"{server} did not finish saving")
            path, before = _file_to_load(roles, server), world.files(server)
            # `CONFIG SET` may have changed which file has the data.
            loading = _SLOW_LOADING | {
                "appendonly": roles.setting(server, "appendonly"),
                "dbfilename": json.dumps(roles.setting(server, "dbfilename"), ensure_ascii=False),
            }
            if not path.endswith(".base.rdb"):
                client.save()
        except BaseException:
            roles.send(server, "CLIENT", "UNPAUSE")
            raise
    override = Override(roles, _SLOW_LOADING)
    override.apply(server)
    lab.kill(server)
    padding = _EMPTY_SET * (LOADING_SECONDS * 1_000_000 // _KEY_LOAD_DELAY_US)
    files = world.files(server)
    header, keys = files[path][:_RDB_HEADER_BYTES], files[path][_RDB_HEADER_BYTES : -len(_RDB_END)]
    padded = header + padding + keys + _RDB_END
    world.put_files(server, {path: padded})
    config = world.config_file(server)
    world.put_config_file(server, config + b"\n" + _lines(loading))
    try:
        lab._injector.apply("restart", server, wipe=False, until_loaded=False)
    finally:
        world.put_config_file(server, config)

    ended = Event()

    def hurry() -> None:
        with suppress(redis.RedisError, RuntimeError):  # the server or the lab has just ended
            if not ended.is_set():
                override.lift()

    # A few keys don't need the timer, which would keep a deployment from reusing its cluster.
    if sum(len(files[x]) for x in files if x.endswith((path, ".aof"))) > _EVENT_INTERVAL_BYTES:
        world.schedule(_HURRY_SECONDS, hurry)

    def end() -> None:
        ended.set()
        override.lift()
        if not roles.is_dead(server):
            with roles.awake(server):
                _wait_until_loaded(roles, server)
        _put_back(roles, server, path, padded, before.get(path))

    return Undo(end)


@contextmanager
def lending_snapshot(roles: Roles[Lab], replica: str, master: str) -> Iterator[None]:
    """Give a dead master its replica's data to start from, or it would wipe that replica."""
    world, path = roles.lab.backend, roles.setting(replica, "dbfilename")
    own, replicas_own = (world.files(each).get(path) for each in (master, replica))
    with roles.patient_client(replica) as client:
        try:
            roles.wait(
                lambda: _try_saving(client), f"{master} stays down, as {replica} is still saving"
            )
        except redis.ResponseError as refusal:
            raise RuntimeError(
                f"{master} can't come back safely: it would wipe {replica}, which can't save its"
                f" data for it ({refusal})"
            ) from refusal
    snapshot = world.files(replica)[path]
    _put_back(roles, replica, path, snapshot, replicas_own)
    world.put_files(master, {path: snapshot})
    try:
        yield
    finally:
        _put_back(roles, master, path, snapshot, own)


def is_behind(snapshot: bytes, replica: Mapping[str, Any]) -> bool:
    """Return whether a master saved a snapshot before the last write that a replica has.

    Args:
        snapshot: The RDB file. It has no offset if it was saved before any replica connected.
        replica: The replica's INFO fields.
    """
    offset = int(aux_fields(snapshot).get(b"repl-offset", 0))
    has_synced = replica.get("master_link_down_since_seconds") != -1
    return has_synced and offset < int(replica.get("master_repl_offset", 0))


def _try_saving(client: redis.Redis) -> bool:
    try:
        client.save()
    except redis.ResponseError as refusal:
        if "already in progress" not in str(refusal):
            raise
        return False
    return True


def _has_written(info: Mapping[str, object]) -> bool:
    """Return whether a server has no child that saves, and nothing left to append."""
    pending = ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_buffer_length")
    return bool(info) and not any(map(info.get, pending))


def _file_to_load(roles: Roles[Lab], server: str) -> str:
    if roles.setting(server, "appendonly") != "yes":
        return roles.setting(server, "dbfilename")
    for path in roles.lab.files(server):
        if path.endswith(".base.rdb"):
            return path
    raise RuntimeError("with an append-only file, this needs Redis 7.0 and aof-use-rdb-preamble")


def _wait_until_loaded(roles: Roles[Lab], server: str) -> None:
    roles.wait(lambda: roles.info(server).get("loading") == 0, f"{server} did not finish loading")


def _put_back(roles: Roles[Lab], node: str, path: str, ours: bytes, original: bytes | None) -> None:
    """Restore a file, unless the server has replaced it. A later crash must not find our data."""
    world = roles.lab.backend
    if world.files(node).get(path) == ours:
        world.remove_file(node, path)
        if original is not None:
            world.put_files(node, {path: original})


def _lines(settings: Mapping[str, str]) -> bytes:
    return "".join(f"{name} {value}\n" for name, value in settings.items()).encode()
