"""Incidents to play: a shop's Redis breaks, and the player has to find out why.

    with Game("readonly", seed=1) as game:
        print(game.alert)
        print(game.run("ops", "log shop"))

An `Incident` (`incident.py`) builds a lab, breaks it, and says what counts as repaired. Each of the
book's incidents is one file in `catalog/`. A `Game` (`game.py`) runs one: it starts the shop
(`shop.py`), samples the dashboards every second (`monitor.py`), and takes the player's commands,
for redis-cli or for the hosts (`console.py`). The check (`check.py`) looks only at the state of the
system, never at what was typed, and `safeguards.py` lists the settings that a repair must keep.
`trials.py` plays an incident to test it. Texts are in the language that is set when they are made.
"""

from redislab.incidents.catalog import find_incident, incidents
from redislab.incidents.check import Result, Verdict
from redislab.incidents.debrief import Debrief
from redislab.incidents.game import Game
from redislab.incidents.hosts import Hosts
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.monitor import Sample
from redislab.incidents.services import Service
from redislab.incidents.shop import Shop

__all__ = [
    "Clue",
    "Debrief",
    "DrillError",
    "Game",
    "Hosts",
    "Incident",
    "Report",
    "Result",
    "Sample",
    "Service",
    "Shop",
    "Verdict",
    "drill",
    "find_incident",
    "fix",
    "incidents",
    "shortcut",
]
