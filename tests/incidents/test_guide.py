"""The example of "Write an Incident" is sound, but for the weakness that the page admits."""

import re
from types import ModuleType

import pytest

from redislab.incidents import Game
from redislab.incidents.incident import incident_in
from redislab.incidents.trials import trials
from tests.book.conftest import ROOT

GUIDE = (ROOT / "book" / "write-an-incident.md").read_text(encoding="utf-8")
(SOURCE,) = re.findall(r"(?s)```python\n(.*?)```", GUIDE)


def load(source):
    module = ModuleType("leak")
    exec(source, vars(module))
    return incident_in(module)


@pytest.mark.end_to_end
def test_example_passes_every_trial():
    leak = load(SOURCE)
    problems = {each.name: each.run(leak, 1) for each in trials(leak)}
    assert len(problems) == 9
    assert problems == dict.fromkeys(problems, "")


@pytest.mark.end_to_end
def test_large_maxclients_wins_the_example():
    with Game(load(SOURCE)) as game:
        game.run("ops", f"conf {game.incident.node} set maxclients 5000")
        game.run("ops", f"restart {game.incident.node}")
        game.wait_until_quiet(30)
        assert game.check().startswith("Resolved\n")


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("old", "new", "trial", "problem"),
    [
        ("max number of clients", "out of memory", "story", "prints nothing like"),
        ('"stop reports"', '"halt reports"', "shortcut stop_the_reports", "is no command"),
        ("    @drill\n", "", "story", "there is no drill"),
        ("    @drill\n", "", "shortcut stop_the_reports", "the shortcut wins"),
        (
            "set close-connections yes",
            "set close-connections no",
            "fix close_connections",
            "not win",
        ),
        ('"appendonly": "yes"', '"timeout": 20', "waiting", "clears by itself"),
    ],
)
def test_trials_find_a_flaw_in_an_incident(old, new, trial, problem):
    assert old in SOURCE
    flawed = load(SOURCE.replace(old, new))
    assert problem in next(each for each in trials(flawed) if each.name == trial).run(flawed, 1)


def test_async_drill_and_build_without_a_lab_are_refused():
    with pytest.raises(ValueError, match="the drill next_deploy can't be async"):
        load(SOURCE.replace("def next_deploy", "async def next_deploy"))
    with pytest.raises(TypeError, match="`build` must return the lab, not None"):
        Game(load(SOURCE.replace("return lab", "lab.close()")))


def test_incomplete_incident_is_told_what_it_lacks():
    with pytest.raises(ValueError, match="Leak lacks title, cause"):
        load(SOURCE.replace("title =", "heading =").replace("def cause", "def reason"))
