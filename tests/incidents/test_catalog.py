"""Every incident of the book passes its trials, in the simulation and on real Redis."""

import re

import pytest

from redislab.incidents import Game, incidents
from redislab.incidents.trials import trials
from tests.book.conftest import ROOT
from tests.tiers import sweep

INCIDENTS = incidents()
TRIALS = {name: {x.name: x for x in trials(each)} for name, each in INCIDENTS.items()}
SEEDS = range(5)


def one_trial_of_each_kind(name):
    """Return the story, the first fix, and the last shortcut unless its own file plays that."""
    fixes, shortcuts = (INCIDENTS[name](0).moves(role) for role in ("fix", "shortcut"))
    chosen = ["story", f"fix {fixes[0].name}", f"shortcut {shortcuts[-1].name}"]
    return chosen[:2] if name in {"no-takeover", "clusterdown"} else chosen


@pytest.mark.parametrize("name", INCIDENTS)
def test_incident_is_complete(name):
    incident = INCIDENTS[name](0)
    assert (ROOT / f"{incident.lesson}.ipynb").is_file()
    assert incident.reports
    assert len(incident.moves("fix")) >= 2
    assert incident.moves("shortcut")


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(INCIDENTS, always=["readonly"]))
def test_seed_varies_the_numbers_and_every_server_that_the_cause_names(name):
    servers, numbers = [], set()
    for seed in range(1, 9):
        with Game(name, seed) as game:
            cause = game.incident.cause()
        servers.append(re.findall(r"redis-\d+", cause))
        numbers.add(tuple(re.findall(r"(?<![\w-])\d+", cause)))
        choices = [len(set(mention)) for mention in zip(*servers, strict=True)]
        if min(choices) > 1 and len(numbers) > 1:
            return
    pytest.fail(f"the servers were {servers}, and the numbers {numbers}")


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "trial", "seed"),
    sweep(
        [(name, trial, seed) for name in TRIALS for trial in TRIALS[name] for seed in SEEDS],
        always=[(name, trial, 1) for name in TRIALS for trial in one_trial_of_each_kind(name)],
    ),
)
def test_trial(name, trial, seed):
    assert TRIALS[name][trial].run(INCIDENTS[name], seed) == ""


@pytest.mark.redis
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("name", "trial", "world"),
    sweep(
        [
            (x, trial, world)
            for x in TRIALS
            for trial in TRIALS[x]
            for world in ("live", "redis")
            if not trial.startswith(("slow", "random"))
            if world == "live" or not trial.startswith("fix")  # test_repairs.py has the others
        ]
    ),
)
def test_trial_on_real_ports(name, trial, world):
    assert TRIALS[name][trial].run(INCIDENTS[name], 1, world) == ""
