"""For incidents with Sentinels: choose the first master, and judge the Sentinels after a repair."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from redislab.i18n import tr
from redislab.incidents.replicas import appoint_master

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.sentinel.lab import SentinelLab

_SETTLE_SECONDS_MAX = 90
_VOTERS_MIN = 3  # a majority of fewer needs every one


def move_master(
    lab: SentinelLab, master: str, replicas: Sequence[str], service: str, quorum: int, settings: str
) -> None:
    """Give a new lab another master without a failover, which would delay the next election.

    `settings` has the names and values for SENTINEL SET.
    """
    address = f"{lab.nodes[master].host} {lab.nodes[master].port}"
    for node in lab.sentinels:
        lab.cli(f"SENTINEL REMOVE {service}", node)
    appoint_master(lab, master, replicas)
    for node in lab.sentinels:
        lab.cli(f"SENTINEL MONITOR {service} {address} {quorum}", node)
        lab.cli(f"SENTINEL SET {service} {settings}", node)
    lab.wait_until(lambda now: now.settled, _SETTLE_SECONDS_MAX, every=1)


def sentinel_costs(game: Game, sentinels: Sequence[str], master: str, quorum: int) -> list[str]:
    """Report the Sentinels that don't monitor the master, count others, or have another quorum."""
    address = f"{game.lab.nodes[master].host}:{game.lab.nodes[master].port}"
    costs, voters = [], []
    for node in sentinels:
        view = game.info(node).get("master0")
        found = re.search(r"(?m)^sentinel monitor .* (\d+)$", game.hosts.config(node))
        if not view or view["address"] != address:
            costs.append(
                tr("{node} isn't monitoring the master, so there is one vote less.", node=node)
            )
            continue
        voters.append(node)
        if (count := view["sentinels"]) > len(sentinels):
            costs.append(tr("{node} still counts {count} Sentinels.", node=node, count=count))
        elif found and (new := int(found[1])) != quorum:
            costs.append(
                tr("{node} has a quorum of {new} instead of {old}.", node=node, new=new, old=quorum)
            )
    if len(voters) < _VOTERS_MIN:
        costs += [
            tr("{node} is a single point of failure for every failover.", node=x) for x in voters
        ]
    return costs
