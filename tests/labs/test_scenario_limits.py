"""A scenario or fault schedule beyond a limit is refused while it is read, naming the limit."""

import base64
import json
import zlib

import pytest

from redislab.chaos.schedule import Schedule
from redislab.labs.scenarios.kinds import KINDS
from redislab.labs.scenarios.scenario import Scenario

BOMB = base64.b64encode(zlib.compress(bytes(20_000_000))).decode()
TOO_LONG = r"at most 2,592,000 \(30 days\)"


def scenario(**fields):
    return json.dumps({"version": 2} | fields)


@pytest.mark.parametrize("lab", KINDS)
def test_every_kind_refuses_a_run_of_a_billion_seconds(lab):
    with pytest.raises(ValueError, match=TOO_LONG):
        Scenario.from_json(scenario(lab=lab, seconds=1e9))


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ({"at": 1e9, "do": "heal"}, TOO_LONG),
        ({"at": 0, "do": "look", "times": 2, "every": 1e9}, TOO_LONG),
        ({"at": 0, "do": "write_for", "options": {"seconds": 1e9}}, TOO_LONG),
        ({"at": 10**400, "do": "heal"}, "at of heal is a number"),
        ({"at": 0, "do": "say", "options": {"packed": BOMB}}, "unpacks to more than 16,777,216"),
        ({"at": 0, "do": "cli"}, "command of cli is text"),
    ],
)
def test_an_action_beyond_a_limit_is_refused(action, message):
    with pytest.raises(ValueError, match=message):
        Scenario.from_json(scenario(lab="replication", actions=[action]))


@pytest.mark.parametrize("depth", [21, 900, 100_000])
@pytest.mark.parametrize(("opening", "closing"), [('{"a":', "}"), ("[", "]")])
def test_deep_nesting_is_refused(depth, opening, closing):
    nested = opening * depth + "1" + closing * depth
    text = scenario(setup={"config": {"save": "NESTED"}}).replace('"NESTED"', nested)
    with pytest.raises(ValueError, match="nested more than 20 deep"):
        Scenario.from_json(text)


@pytest.mark.parametrize(
    "setup",
    [
        {"lab": "cluster", "masters": 50, "replicas": 50},
        {"lab": "stack", "shards": 50, "replicas": 50},
    ],
)
def test_thousands_of_nodes_are_refused(setup):
    arguments = {name: value for name, value in setup.items() if name != "lab"}
    with pytest.raises(ValueError, match=r"has 2,55\d nodes"):
        Scenario.from_json(scenario(lab=setup["lab"], setup=arguments))
    with pytest.raises(ValueError, match=r"has 2,55\d nodes"):
        Schedule.from_json(json.dumps({"seed": 1, "seconds": 1, "setup": setup}))


def test_a_schedule_of_a_billion_seconds_is_refused():
    with pytest.raises(ValueError, match=TOO_LONG):
        Schedule.from_json('{"seed": 1, "seconds": 1e9}')
