"""Where a reader's code may be random, its verdict doesn't depend on the numbers that it draws.

An exercise counts as random if its starter, its solution or an answer in `mistakes/` uses a source
of randomness, itself or through the lesson's functions. So a new exercise needs no entry here.
"""

import ast
import gc
import random

import pytest

from book.alive.syntax import to_python
from redislab.caching.seeded_random import SeededRandom
from tests.notebooks.test_exercises import EXERCISES, Exercise, other_answers

SEEDS = range(20)
RANDOM_MODULES = {"random", "secrets", "uuid"}


class ScrambledRandom(random.Random):
    """Maps the draws of the module `random` to others with the same distribution.

    `random.seed` alone would change nothing, because a simulation seeds that module itself. An
    independent generator would break the checkers that replay a run.
    """

    def __init__(self, draw_bits):
        super().__init__()
        self._draw_bits = draw_bits
        self.choose_map(0)

    def choose_map(self, seed):
        self._factor = random.Random(seed).getrandbits(64) | 1  # odd, so the map is one-to-one

    def getrandbits(self, k, /):
        size = k + 64
        return (self._draw_bits(size) * self._factor % 2**size) >> 64

    def random(self):
        return self.getrandbits(53) / 2**53


@pytest.fixture
def scrambled(monkeypatch):
    scrambled = ScrambledRandom(random.getrandbits)
    for name in set(random.__all__) - {"seed", "getstate", "setstate", "Random", "SystemRandom"}:
        monkeypatch.setattr(random, name, getattr(scrambled, name))
    return scrambled


def is_random(source, earlier=()):
    """Return whether code uses a random module, or a definition in `earlier` that leads to one."""
    tainted = set()
    definitions = {}
    for text in (*earlier, source):
        tree = ast.parse(to_python(text))
        for node in ast.walk(tree):
            tainted |= random_imports(node)
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
                definitions[node.name] = names_in(node)
    while more := {name for name, used in definitions.items() if used & tainted} - tainted:
        tainted |= more
    return bool(names_in(tree) & tainted)


def random_imports(node):
    if not isinstance(node, ast.Import | ast.ImportFrom):
        return set()
    package = getattr(node, "module", None) or ""
    return {
        alias.asname or alias.name.partition(".")[0]
        for alias in node.names
        if RANDOM_MODULES & {*package.split("."), *alias.name.split(".")}
    }


def names_in(tree):
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}


def answers_to_try(lesson, number):
    """Return pairs of a source and its outcome, or none if the exercise has no random answer."""
    exercise = Exercise(lesson, number)
    earlier = [cell.source for cell in exercise.before if not cell.source.startswith("%%")]
    answers = other_answers(lesson)[number]
    drawing = [each for each in answers if is_random(each["code"], earlier)]
    is_solution_random = is_random(exercise.solution.source, earlier)
    if not (drawing or is_solution_random or is_random(exercise.starter.source, earlier)):
        return []
    # A mistake that has once been accepted is the likeliest to be near a limit.
    drawing.sort(key=lambda each: not each.get("misjudged"))
    mistake = next(each for each in (*drawing, *answers) if not each.get("right"))
    pairs = [(exercise.solution.source, "right"), (mistake["code"], "wrong")]
    if not is_solution_random:
        pairs += [(each["code"], "right") for each in drawing if each.get("right")][:1]
    return pairs


@pytest.mark.exhaustive
@pytest.mark.timeout(7200)
def test_verdicts_are_the_same_under_twenty_seeds(scrambled, monkeypatch, subtests):
    # Found here, because analyzing every lesson would slow down each collection of the tests.
    found = [(each, pairs) for each in EXERCISES if (pairs := answers_to_try(*each.values))]
    assert found
    for each, pairs in found:
        with subtests.test(each.id):
            check_under_each_seed(*each.values, pairs, scrambled, monkeypatch)


def check_under_each_seed(lesson, number, pairs, scrambled, monkeypatch):
    # Chapter 7's checkers collect garbage after each wrong answer. Spare them what came before.
    gc.collect()
    gc.freeze()
    monkeypatch.chdir(lesson.path.parent)
    exercise, misjudged = Exercise(lesson, number), []
    try:
        for seed in SEEDS:
            scrambled.choose_map(seed)
            for source, outcome in pairs:
                # The cells before an answer leave the module unseeded.
                feedback = exercise.check(f"__import__('random').seed({seed})\n{source}")
                if feedback.outcome != outcome:
                    misjudged.append(f"Seed {seed}: {feedback}\n{source}")
    finally:
        exercise.page.close_labs()
    assert not misjudged, "\n".join(misjudged)


@pytest.mark.parametrize(
    ("source", "earlier", "expected"),
    [
        ("import random\ncheck(lambda: random.random())", [], True),
        ("from random import choice as pick\ncheck(pick)", [], True),
        ("check(outer)", ["import uuid\ndef inner(): uuid.uuid4()", "def outer(): inner()"], True),
        ("check(plain)", ["import random\ndef draw(): random.random()\ndef plain(): 1"], False),
        ("check('allkeys-random')", [], False),
    ],
)
def test_random_code_is_found(source, earlier, expected):
    assert is_random(source, earlier) == expected


def test_seed_changes_the_draws_of_a_seeded_checker_and_keeps_them_repeatable(scrambled):
    def draws(seed):
        scrambled.choose_map(seed)
        with SeededRandom("checker").installed():
            return [random.randint(1, 4) for _ in range(4000)]

    assert draws(1) == draws(1) != draws(2)
    assert [draws(1).count(face) for face in (1, 2, 3, 4)] == pytest.approx([1000] * 4, abs=110)
