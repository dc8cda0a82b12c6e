"""On random programs, the search finds the outcomes that plain enumeration of a model finds."""

import random
from itertools import permutations

import pytest

from tests.tiers import sweep

pytestmark = pytest.mark.integration

# A program has a register: GET loads it, and STORE writes one more than it holds.
COMMANDS = ("GET", "STORE", "INCR", "DEL", "SETNX")
REPEATS = (("GET",) * 3, ("EXISTS",) * 3, ("HSET x", "HSET y", "HSET z"))
FIELDS = "xyz"


def generate(seed):
    """Return two short programs. For every third seed, the first begins by repeating itself."""
    rng = random.Random(seed)

    def program(length):
        if length == 2 and rng.random() < 0.5:
            return ["GET", "STORE"]
        return [rng.choice(COMMANDS) for _ in range(length)]

    if seed % 3 == 0:
        return [[*rng.choice(REPEATS), *program(rng.choice([1, 2]))], program(1)]
    return [program(length) for length in rng.choice([(2, 1), (2, 1), (2, 2), (3, 1), (1, 2)])]


def apply(command, store, register):
    """Run a command on the model, and return the register."""
    match command:
        case "GET":
            return store.get("n", 0)
        case "STORE":
            store["n"] = register + 1
        case "INCR":
            store["n"] = store.get("n", 0) + 1
        case "DEL":
            store.pop("n", None)
        case "SETNX":
            store.setdefault("n", 7)
    return register


def send(command, client, register):
    """Run a command on Redis, and return the register."""
    match command.split():
        case ["GET"]:
            return int(client.get("n") or 0)
        case ["STORE"]:
            client.set("n", register + 1)
        case ["SETNX"]:
            client.set("n", 7, nx=True)
        case ["HSET", field]:
            client.hset("cart", field, 1)
        case [name]:
            client.execute_command(name, "n")
    return register


def outcome_of(programs, turns):
    store, registers, left = {}, [0] * len(programs), [iter(each) for each in programs]
    for actor in turns:
        registers[actor] = apply(next(left[actor]), store, registers[actor])
    return store.get("n"), *registers


@pytest.mark.parametrize("seed", sweep(range(500), always=range(6)))
def test_search_agrees_with_enumeration(search, client, monkeypatch, seed):
    """An order fails if no order without overlap has its outcome, as in a lost update."""
    monkeypatch.setattr("redislab.races.search._SMALL_SEARCH_ORDERS", 0)  # skip equivalent orders
    programs = generate(seed)
    turns = [actor for actor, each in enumerate(programs) for _ in each]
    possible = {outcome_of(programs, each) for each in set(permutations(turns))}
    serial = {outcome_of(programs, each) for each in (turns, turns[::-1])}
    seen = set()

    def actor(program):
        register = 0
        for command in program:
            register = send(command, client, register)
        return register

    def check(registers):
        value = client.get("n")
        seen.add(outcome := (value and int(value), *registers))
        return outcome in serial

    result = search(*(lambda each=each: actor(each) for each in programs), check=check)
    assert result.passed == (possible == serial), programs
    assert seen == possible if result.is_complete else seen <= possible, programs


def test_a_lost_update_after_repeated_commands_is_found_and_replayed(search, client):
    def visit():
        for field in FIELDS:
            client.hset("cart", field, 1)
        for _ in range(3):
            client.exists("banned")
        client.set("n", int(client.get("n") or 0) + 1)

    options = {"check": lambda: client.get("n") == "2"}
    result = search(visit, visit, max_orders=40, **options)
    assert not result.passed
    again = search(visit, visit, order=result.shortest.name, **options)
    assert (again.passed, again.is_complete) == (False, True)
