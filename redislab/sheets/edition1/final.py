"""Questions of the final exercise sheet, each of which draws on several chapters.

The final sheet also reuses `partition_outcome_question` from sheet 3 (`sentinel.py`). It gets
different numbers there, since each sheet has its own seed.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.cluster.slots import key_slot
from redislab.i18n import tr, tr_noop
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.replication.writer import FixedWriter
from redislab.labs.single import SingleLab
from redislab.server.configuration.file import StartupExit
from redislab.sheets.bridge.function_host import run_program
from redislab.sheets.edition1.sentinel import partition_outcome_question  # noqa: F401
from redislab.sheets.parsing.forms import Choice, Number, Program, Text
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import directives, summarize_error
from redislab.worlds.base import CLIENT, WorldError

# -- 1: diagnose an error reply --------------------------------------------------------------------

# The multiple-choice options of `error_diagnosis_question`: the fix for each cause.
_REMEDY_CHOICES = {
    "memory": tr_noop("Raise the memory limit, or set an eviction policy."),
    "role": tr_noop("Look up the current master, and send the write there."),
    "guard": tr_noop("Bring a replica back online, or require fewer replicas for writes."),
    "slots": tr_noop("Use a cluster-aware client, which keeps a slot map."),
}


def _generate_error_diagnosis_params(draw: Draw) -> Numbers:
    return {
        "key": f"invoice:{draw.whole(10**5, 10**9)}",
        "moment": draw.time_of_day(),
        "_cause": draw.pick(tuple(_REMEDY_CHOICES)),
    }


def _error_reply(cause: str, key: str) -> str:
    """Return the redis-cli output for a write that a server rejects for this cause."""
    write = f"SET {key} paid"
    if cause == "role":
        with ReplicationLab(replicas=1) as pair:
            return pair.cli(write, pair.replicas[0])
    if cause == "slots":
        with ClusterLab(replicas=0) as trio:
            owner = trio.owner(key)
            return trio.cli(write, next(each for each in trio.masters if each != owner))
    settings: dict[str, dict[str, Any]] = {
        "memory": {"maxmemory": 1},
        "guard": {"min-replicas-to-write": 1},
    }
    with SingleLab(config=settings[cause]) as lab:
        return lab.cli(write)


def _solve_error_diagnosis(numbers: Numbers) -> Solution:
    cause = numbers["_cause"]
    return Solution(
        answer=cause,
        why=tr("The first word of an error is a code that names the cause."),
        mistakes=tuple(
            Mistake(each, tr("Read the first word of the error: it names the cause."))
            for each in _REMEDY_CHOICES
            if each != cause
        ),
        shown={"reply": _error_reply(cause, numbers["key"]).strip()},
    )


error_diagnosis_question = Question(
    name="symptom",
    points=2,
    minutes=3,
    form=Choice(_REMEDY_CHOICES),
    numbers=_generate_error_diagnosis_params,
    solve=_solve_error_diagnosis,
)

# -- 2: writes lost to replication lag -------------------------------------------------------------


def _generate_replication_lag_params(draw: Draw) -> Numbers:
    return {
        "before": draw.whole(1200, 4900) / 1000,
        "rate": draw.whole(60, 140),
        "downtime": draw.whole(20_000, 90_000) / 1000,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_replication_lag(numbers: Numbers) -> Solution:
    before, rate, downtime = numbers["before"], numbers["rate"], numbers["downtime"]
    with ReplicationLab(replicas=1, seed=numbers["_seed"]) as lab:
        master, replica = lab.nodes.values()
        lab.run_for(1.5)  # until the master streams writes to the replica
        writer = FixedWriter(lab, master, rate=rate)
        lab.run_for(0.5)
        lab.cut(master, replica)
        lab.run_for(before)
        lab.kill(master)
        lab.run_for(0.1)
        writer.stop()
        lost = len(writer.missing(replica))
    return Solution(
        answer=lost,
        why=tr(
            "The replica missed {before:g} seconds of acknowledged writes, at {rate} "
            "per second. The length of the failover doesn't matter, because no write "
            "is acknowledged during it.",
            before=before,
            rate=rate,
        ),
        mistakes=(
            Mistake(downtime * rate, tr("Writes during the outage fail, so none is acknowledged.")),
            Mistake(
                (before + downtime) * rate,
                tr("Writes after the crash fail, so they are never acknowledged."),
            ),
            Mistake(0, tr("The master acknowledges a write before the replica has it.")),
        ),
    )


replication_lag_question = Question(
    name="lag",
    points=3,
    minutes=5,
    form=Number("writes", within=3, share=0.05, whole=True),
    numbers=_generate_replication_lag_params,
    solve=_solve_replication_lag,
    learning=True,
)

# -- 3: unreachable keys in a cluster --------------------------------------------------------------


def _generate_unreachable_keys_params(draw: Draw) -> Numbers:
    masters = draw.whole(3, 6)
    return {
        "masters": masters,
        "dead": draw.whole(1, (masters - 1) // 2),
        "keys": draw.whole(10_000, 90_000),
        "prefix": f"photo:{draw.whole(10**3, 10**6)}",
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_unreachable_keys(numbers: Numbers) -> Solution:
    masters, dead, keys = numbers["masters"], numbers["dead"], numbers["keys"]
    with ClusterLab(masters=masters, replicas=0, seed=numbers["_seed"]) as lab:
        dead_masters = {each.name for each in lab.masters[:dead]}
        now = lab.snapshot()
    owners = [now.owner(slot) for slot in range(16384)]
    prefix = numbers["prefix"]
    found = (
        sum(owners[key_slot(f"{prefix}:{n}".encode())] in dead_masters for n in range(0, keys, 5))
        * 5
    )
    return Solution(
        answer=found,
        why=tr(
            "Keys are spread evenly over the masters, so {dead}/{masters} are unavailable.",
            dead=dead,
            masters=masters,
        ),
        mistakes=(
            Mistake(keys - found, tr("That's the number of keys that can still be read.")),
            Mistake(
                keys, tr("With cluster-require-full-coverage no, the other masters keep serving.")
            ),
        ),
    )


unreachable_keys_question = Question(
    name="unreachable",
    points=2,
    minutes=4,
    form=Number("keys", share=0.08, whole=True),
    numbers=_generate_unreachable_keys_params,
    solve=_solve_unreachable_keys,
)

# -- 5: fix a program that pays twice --------------------------------------------------------------


def _generate_idempotent_retry_params(draw: Draw) -> Numbers:
    return {
        "first": draw.whole(10**5, 10**9),
        "count": draw.whole(6, 12),
        "_silent": draw.whole(1, 5),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_idempotent_retry(_: Numbers) -> Solution:
    return Solution(
        answer="""
def payments(client, numbers):
    for number in numbers:
        while True:
            try:
                client.sadd("paid", number)
                break
            except redis.RedisError:
                time.sleep(0.5)
""",
        why=tr(
            "After a timeout, the client can't know whether the write was applied. So "
            "a write that is retried must be idempotent, such as adding to a set or a "
            "hash."
        ),
    )


def _judge_idempotent_retry(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    expected = [str(numbers["first"] + place) for place in range(numbers["count"])]
    with ReplicationLab(replicas=0, seed=numbers["_seed"]) as lab:
        (server,) = lab.nodes.values()

        def payment_numbers() -> Iterator[str]:
            for place, number in enumerate(expected):
                if place == numbers["_silent"]:
                    # The request arrives, and the reply does not.
                    lab.cut(server, CLIENT, f"{server}->{CLIENT}")
                    lab.after(1.0, lab.heal)
                yield number

        client = lab.client(server, socket_timeout=0.3, retry=Retry(NoBackoff(), 0))
        try:
            run_program(program, client, payment_numbers(), sleep=lab.run_for)
        except RuntimeError as failure:
            return Verdict(0.0, f"Your function failed: {failure}")
        lab.heal()
        recorded = members_of(lab.client(server, decode_responses=True), "paid")
    if sorted(set(recorded)) != sorted(expected):
        return Verdict(
            0.0, f"{len(set(recorded) & set(expected))} of {len(expected)} payments were recorded."
        )
    if len(recorded) > len(expected):
        return Verdict(0.0, f"{len(recorded) - len(expected)} payments were recorded twice.")
    return Verdict.right("Every payment was recorded exactly once.")


def members_of(client: redis.Redis, key: str) -> list[str]:
    """Return the members of a collection key, or else the suffixes of keys with that prefix."""
    reader: Any = client
    readers: Mapping[str, Callable[[], Any]] = {
        "list": lambda: reader.lrange(key, 0, -1),
        "set": lambda: reader.smembers(key),
        "hash": lambda: reader.hkeys(key),
        "zset": lambda: reader.zrange(key, 0, -1),
    }
    found = readers.get(str(reader.type(key)), lambda: reader.keys(f"{key}*"))()
    return [str(each).removeprefix(key).lstrip(":-_./") for each in found]


idempotent_retry_question = Question(
    name="payments",
    points=4,
    minutes=9,
    form=Program("client, numbers"),
    numbers=_generate_idempotent_retry_params,
    solve=_solve_idempotent_retry,
    trial=_judge_idempotent_retry,
    learning=True,
)

# -- 6: write a configuration file -----------------------------------------------------------------


def _generate_durable_config_params(draw: Draw) -> Numbers:
    return {"password": f"{draw.pick(('quartz', 'basalt', 'marble'))}-{draw.whole(10**4, 10**7)}"}


def _solve_durable_config(numbers: Numbers) -> Solution:
    return Solution(
        answer=f"""
requirepass {numbers["password"]}
appendonly yes
appendfsync always
""",
        why=tr(
            "With appendfsync everysec, a power failure can lose the last second of "
            "writes. Only appendfsync always flushes each write to disk before the "
            "server acknowledges it."
        ),
    )


_ORDERS_PER_FAILURE = (27, 11, 8)
"""The orders before each power failure, so that failures do not all follow a full second."""


def _judge_durable_config(numbers: Numbers, answer: str) -> Verdict:
    try:
        lab = SingleLab(config=directives(answer))
    except (StartupExit, WorldError, ValueError) as refusal:
        return Verdict.refused(f"Redis won't start with this file: {summarize_error(refusal)}")
    with lab:
        if "NOAUTH" not in lab.cli("PING"):
            return Verdict(0.0, "The server does not require a password.")
        client = lab.client(password=numbers["password"])
        written = 0
        for orders in _ORDERS_PER_FAILURE:
            try:
                for number in range(written, written + orders):
                    client.set(f"order:{number}", "paid")
                    lab.run_for(0.05)
            except redis.AuthenticationError:
                return Verdict(0.0, "The server's password isn't the one in the question.")
            written += orders
            lab.power_off(unsynced_fraction=0.0)
            lab.restart()
            lab.run_for(0.5)
            surviving = client.dbsize()
            if surviving < written:
                return Verdict(
                    0.5 if surviving else 0.25,
                    f"A power failure lost {written - surviving} of {written} orders.",
                )
    return Verdict.right(f"All {written} orders survived three power failures.")


durable_config_question = Question(
    name="durable",
    points=3,
    minutes=6,
    form=Text(tr_noop("a redis.conf")),
    numbers=_generate_durable_config_params,
    solve=_solve_durable_config,
    trial=_judge_durable_config,
)
