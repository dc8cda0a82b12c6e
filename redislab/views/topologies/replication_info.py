"""The INFO fields that a view's snapshots leave out, read from a simulated server's memory.

A query would take lab time, and so change the run. Labs in real time have none of these fields.
"""

from collections.abc import Iterable
from typing import Any

from redislab.labs.lab import Lab
from redislab.server.info import report
from redislab.views.core.recording import Json
from redislab.wire.info import parse_info

_SAVE_STATUS = "rdb_last_bgsave_status"


def watched_fields(lab: Lab, servers: Iterable[str]) -> dict[str, Json]:
    """Return the worst value on any server of each field that `replication-alerts.js` draws."""
    infos = _read_info(lab, servers, "persistence").values()
    if not infos:
        return {}
    return {_SAVE_STATUS: "ok" if all(x[_SAVE_STATUS] == "ok" for x in infos) else "err"}


def command_counts(lab: Lab, servers: Iterable[str]) -> dict[str, Json]:
    """Return how many GETs and SETs each server has run. A replica counts its master's SETs too."""

    def calls(statistics: str) -> int:
        return int(statistics.partition(",")[0].removeprefix("calls="))

    return {
        name: [calls(info.get(f"cmdstat_{command}", "0")) for command in ("get", "set")]
        for name, info in _read_info(lab, servers, "commandstats").items()
    }


def _read_info(lab: Lab, servers: Iterable[str], *sections: str) -> dict[str, dict[str, str]]:
    world: Any = lab.backend
    running = [x for x in servers if lab.world == "sim" and world.state(x) == "running"]
    return {name: parse_info(report(world.running(name), sections)) for name in running}
