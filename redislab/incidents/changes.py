"""What a repair has changed. No check knows every harm, so the verdict lists it all."""

from __future__ import annotations

import re
from collections.abc import Mapping
from textwrap import shorten
from typing import TYPE_CHECKING

from redislab.incidents.safeguards import Safeguards, Settings, settings_in_file
from redislab.server.configuration.file import ConfigError

if TYPE_CHECKING:
    from redislab.incidents.game import Game

# Roles and the stand-in for a large dataset are the game's doing. "slave" marks an alias.
_UNLISTED = re.compile(r"replicaof|rdb-key-save-delay|slave")
# The rest of a Sentinel's file is its state. The last word of `monitor` is the quorum.
_SENTINEL_SETTING = re.compile(r"(?m)^sentinel (?!known-|myid|\S+-epoch)(\S+) .*?(\S+)$")
_VALUE_CHARACTERS_MAX = 120


def list_settings(game: Game, servers: Mapping[str, Safeguards]) -> dict[str, Settings]:
    """Return the settings of each server, application and configuration file, by its name."""
    found = {node: each.settings for node, each in servers.items()}
    for node in game.hosts.nodes:
        text = game.lab.backend.config_file(node).decode(errors="replace")
        if pairs := _SENTINEL_SETTING.findall(text):
            found[node] = {"quorum" if name == "monitor" else name: x for name, x in pairs}
            continue
        try:
            found[f"{node}'s file"] = settings_in_file(game, node)
        except ConfigError:  # which the check reports as a cost
            continue
    for name, service in game.hosts.services.items():
        found[name], found[f"{name}'s file"] = dict(service.settings), dict(service.file)
    return found


def describe_changes(
    game: Game, before: Mapping[str, Settings], now: Mapping[str, Settings]
) -> list[str]:
    """Return a sentence for each setting that differs, and for each node with deleted files."""
    places: dict[str, list[str]] = {}
    for place in sorted(before.keys() & now.keys()):
        for name in sorted({*before[place], *now[place]}):
            old, new = before[place].get(name), now[place].get(name)
            if old != new and not _UNLISTED.search(name):
                change = f"{name} is {_quoted(new)} instead of {_quoted(old)}"
                places.setdefault(change, []).append(place)
    return [
        *(f"{change} in {', '.join(where)}." for change, where in places.items()),
        *(f"Deleted on {node}: {', '.join(paths)}." for node, paths in game.hosts.removed.items()),
    ]


def _quoted(value: str | None) -> str:
    return "the default" if value is None else f'"{shorten(value, _VALUE_CHARACTERS_MAX)}"'
