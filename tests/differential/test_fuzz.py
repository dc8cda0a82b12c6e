"""Our server and real Redis reply the same to random command sequences (`fuzz.py`)."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from tests.differential import fuzz
from tests.differential.fuzz_generator import TEMPLATES_BY_FAMILY, Step, plan
from tests.differential.fuzz_runner import Runner
from tests.servers import our_server, real_server
from tests.tiers import sweep

SEED_COUNT = 300
BATCH_COUNT = 10


@pytest.fixture(scope="module")
def runner() -> Iterator[Runner]:
    with real_server(*fuzz.SERVER_OPTIONS) as real, our_server(*fuzz.SERVER_OPTIONS) as ours:
        runner = Runner(real, ours)
        yield runner
        runner.close()


@pytest.mark.redis
@pytest.mark.parametrize("part", sweep(range(BATCH_COUNT), always=[0, 1, 2]))
def test_random_sequences_match_real_redis(part: int, runner: Runner) -> None:
    found = [fuzz.search(runner, plan(seed)) for seed in range(part, SEED_COUNT, BATCH_COUNT)]
    assert not [str(finding) for finding in found if finding is not None]


@pytest.mark.redis
def test_difference_is_detected_and_shrunk(runner: Runner) -> None:
    """Insert a command whose replies must differ into the middle of a sequence."""
    long = plan(5, ("strings",))
    odd = (Step(0, (b"CLIENT", b"ID")),)  # two servers, two ids
    sequence = replace(long, atoms=(*long.atoms[:20], odd, *long.atoms[20:]))
    difference = runner.run(sequence)
    assert difference is not None
    finding = fuzz.shrink(runner, sequence, difference)
    assert finding.plan.atoms == (odd,)
    assert finding.plan.settings == {}
    assert "CLIENT ID" in str(finding)


def test_sequence_generation_is_deterministic() -> None:
    assert plan(7) == plan(7)
    assert plan(7) != plan(8)


def test_every_template_family_generates_commands() -> None:
    drawn = {
        (family, step.words[0].upper())
        for family in TEMPLATES_BY_FAMILY
        for seed in range(40)
        for atom in plan(seed, (family,)).atoms
        for step in atom
        if step.words
    }
    assert {family for family, _ in drawn} == set(TEMPLATES_BY_FAMILY)
    assert len({name for _, name in drawn}) > 150
