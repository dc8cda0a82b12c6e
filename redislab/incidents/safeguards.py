"""The settings that no repair should give up, in any incident, on a server or in its file."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

import redis

from redislab.server.configuration.config import Config
from redislab.server.configuration.file import ConfigError

if TYPE_CHECKING:
    from redislab.incidents.game import Game

Settings = Mapping[str, str]
# More than any of an incident's machines has to spare, and longer than anyone would wait.
BUFFER_BYTES_MAX = 4 << 30
TIMEOUT_SECONDS_MAX = 3600
# What a healthy client can have waiting after one large read.
REPLY_KB = 256
# The parser would look for these on this machine, and a player can't change them in the file.
_PATHS = re.compile(rb"(?m)^(dir|logfile) .*$")


def _has_no_replica_limit(settings: Settings) -> bool:
    # The value has a class, a hard limit, a soft limit and its seconds, three times.
    limits = settings["client-output-buffer-limit"].split()[5:7]
    return not any(0 < int(limit) <= BUFFER_BYTES_MAX for limit in limits)


def _has_tight_client_limit(settings: Settings) -> bool:
    limits = [int(limit) for limit in settings["client-output-buffer-limit"].split()[1:3]]
    number, is_share, _ = settings.get("maxmemory-clients", "0").partition("%")
    limits.append(int(number) * int(settings["maxmemory"]) // 100 if is_share else int(number))
    return any(0 < limit < REPLY_KB * 1024 for limit in limits)


RISKS: dict[str, Callable[[Settings], bool]] = {
    "has no append-only file anymore, so a crash loses its latest writes": (
        lambda x: x["appendonly"] == "no"
    ),
    "saves nothing anymore, so it restarts without its latest data": (
        lambda x: x["appendonly"] == "no" and not x["save"]
    ),
    "no longer syncs its AOF, so a power failure loses more writes": (
        lambda x: x["appendonly"] == "yes" and x["appendfsync"] == "no"
    ),
    "accepts orders that it can't save when its snapshots fail": (
        lambda x: x["stop-writes-on-bgsave-error"] == "no"
    ),
    "may evict orders when its memory is full": (
        lambda x: x["maxmemory"] != "0" and x["maxmemory-policy"].startswith("allkeys")
    ),
    "accepts writes as a replica, which no other server gets": (
        lambda x: x["replica-read-only"] == "no"
    ),
    "never takes over from a failed master": (
        lambda x: x["replica-priority"] == "0" or x["cluster-replica-no-failover"] == "yes"
    ),
    "is no cluster node anymore": lambda x: x["cluster-enabled"] == "no",
    "has no limit that keeps a stalled replica from using up its memory": _has_no_replica_limit,
    f"allows a client under {REPLY_KB} KB of replies, so a large read can disconnect it": (
        _has_tight_client_limit
    ),
    "has a backlog that is larger than its memory": (
        lambda x: int(x["repl-backlog-size"]) > BUFFER_BYTES_MAX
    ),
    "takes over an hour to notice a dead replication link": (
        lambda x: int(x["repl-timeout"]) > TIMEOUT_SECONDS_MAX
    ),
}
"""What can be said of a server, and the test of its settings that decides whether it is true."""


@dataclass(frozen=True)
class Safeguards:
    """A running server's protections at one moment.

    Attributes:
        risks: The keys of `RISKS` that apply to it.
        rights: The rules of its default user, which the applications log in as.
        settings: All of its settings.
    """

    risks: list[str]
    rights: str
    settings: Settings


def inspect_servers(game: Game) -> dict[str, Safeguards]:
    """Return the safeguards of each server that answers. A Sentinel has none."""
    found = {}
    for node in game.hosts.nodes:
        with suppress(redis.RedisError):
            words = game.call(node, "CONFIG", "GET", "*")
            settings = dict(zip(words[::2], words[1::2], strict=True))
            users = game.call(node, "ACL", "LIST")
            rights = next(x for x in users if x.startswith("user default "))
            # Redis adds this flag to a user that it loads from a file.
            rights = rights.replace(" sanitize-payload", "")
            found[node] = Safeguards(_risks(settings), rights, settings)
    return found


def lost_safeguards(game: Game, before: Mapping[str, Safeguards]) -> list[str]:
    """Return a sentence for each risk that a server or its file has now, and didn't have before."""
    now, costs = inspect_servers(game), []
    for node, earlier in before.items():
        if node not in now:
            if game.info(node):
                costs.append(f"{node} refuses CONFIG GET or ACL LIST, so nobody can inspect it.")
            continue
        costs += [f"{node} {risk}." for risk in now[node].risks if risk not in earlier.risks]
        if now[node].rights != earlier.rights:
            costs.append(f"{node} gives its applications other rights, which can lock them out.")
        try:
            in_file = settings_in_file(game, node)
        except ConfigError:
            costs.append(f"The file of {node} is invalid, so it can't restart.")
            continue
        known = {*earlier.risks, *now[node].risks}
        costs += [f"After a restart, {node} {x}." for x in _risks(in_file) if x not in known]
    return costs


def settings_in_file(game: Game, node: str) -> Settings:
    """Return the settings that a server would start with; raise `ConfigError` if it wouldn't."""
    config = Config.from_text(_PATHS.sub(b"", game.lab.backend.config_file(node)))
    return {k.decode(): v.decode(errors="replace") for k, v in config.matching([b"*"]).items()}


def _risks(settings: Settings) -> list[str]:
    return [risk for risk, applies in RISKS.items() if applies(settings)]
