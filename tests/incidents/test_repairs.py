"""Every fix of every incident wins on each real server, and so does every other known repair.

Those others are the `REPAIRS` of the incident's own test file: functions of a game, by name.
"""

from importlib import import_module
from importlib.util import find_spec

import pytest

from redislab.incidents import Game, incidents
from redislab.incidents.trials import check_repair
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY
from tests.versions.packages import ADVICE_SERVERS

pytestmark = pytest.mark.redis


def other_repairs(name):
    module = f"tests.incidents.test_{name.replace('-', '_')}"
    return import_module(module).REPAIRS if find_spec(module) else {}


FIXES = [(name, fix.name) for name, each in incidents().items() for fix in each(0).moves("fix")]
OTHERS = [(name, repair) for name in incidents() for repair in other_repairs(name)]


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("name", "repair", "advice_server"),
    sweep(
        [(*case, server) for case in FIXES + OTHERS for server in ADVICE_SERVERS],
        always=[("some-fail", "cluster_fix", server) for server in (REDIS_8, VALKEY)],
    ),
    indirect=["advice_server"],
)
def test_repair_wins_and_loses_no_order(name, repair, advice_server):
    with Game(name, seed=2, world="redis") as game:
        (other_repairs(name).get(repair) or getattr(game.incident, repair))(game)
        # Even one order that is lost, before or during the drills, would be a cost.
        problem = check_repair(game)
        assert not problem, problem
        assert [each.clue for each in game.debrief.evidence] == game.incident.clues()
