"""Questions of exercise sheet 3: Sentinel failover.

Lessons 3.1 to 3.4 cover the material. Most of the functions that solve a question or judge an
answer run a simulated lab, which takes a few tenths of a second of real time.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.i18n import tr, tr_noop
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.server.configuration.file import StartupExit
from redislab.sheets.bridge.function_host import run_program
from redislab.sheets.bridge.messages import ENDLESS_LOOP_MESSAGE, LimitExceededError
from redislab.sheets.edition1.drill import failover_drill_question  # noqa: F401
from redislab.sheets.parsing.forms import Choice, Number, Program, Text
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import directives, summarize_error
from redislab.sheets.trials.programs import survivor_trial
from redislab.worlds.base import CLIENT, OBSERVER, NodeSpec, WorldError

# -- 1: read a log ---------------------------------------------------------------------------------


def _generate_downtime_from_log_params(draw: Draw) -> Numbers:
    return {
        "down_after_ms": draw.whole(4000, 13999),
        "service": f"shop-{draw.whole(10**3, 10**5)}",
        "_seed": draw.whole(1, SEED_MAX),
        "_quiet": draw.whole(800, 5000) / 1000,
    }


def _solve_downtime_from_log(numbers: Numbers) -> Solution:
    down_after = numbers["down_after_ms"] / 1000
    with SentinelLab(
        seed=numbers["_seed"], down_after_ms=numbers["down_after_ms"], service=numbers["service"]
    ) as lab:
        lab.run_for(numbers["_quiet"])
        killed = lab.now
        lab.kill(lab.servers[0])
        lab.run_for(down_after + 4.5)
        events = [event for event in lab.log_events() if event.time > killed]
        leader = next(event.node for event in events if event.kind == "+elected-leader")
        lines = [
            re.sub(r"^(\d+:X) .*(\d\d:\d\d:\d\d\.\d+) [#*] ", r"\1 \2 # ", line)
            for line in lab.log(leader).splitlines()
            if re.search(r"# (\+sdown|\+odown|\+elected|\+selected|\+promoted|\+switch)", line)
        ]
    at = {event.kind: event.time for event in events if event.node == leader}
    suspected, switched = round(at["+sdown"], 3), round(at["+switch-master"], 3)
    dead = switched - killed
    return Solution(
        answer=round(dead, 2),
        why=tr(
            "A Sentinel logs +sdown when the master has been silent for {down_after:g} "
            "s, so the master died about that long before the line +sdown. Add the "
            "time from +sdown to +switch-master.",
            down_after=down_after,
        ),
        mistakes=(
            Mistake(
                switched - suspected,
                tr(
                    "That is the time since +sdown. The master had been silent for "
                    "down-after-milliseconds before the Sentinel logged it."
                ),
            ),
            Mistake(
                down_after,
                tr(
                    "That is only how long the Sentinel waited. The vote and the promotion "
                    "take time, too."
                ),
            ),
        ),
        shown={"log": "\n".join(lines), "suspected": suspected, "switched": switched},
    )


downtime_from_log_question = Question(
    name="died",
    points=3,
    minutes=6,
    form=Number("s", within=1.2),
    numbers=_generate_downtime_from_log_params,
    solve=_solve_downtime_from_log,
    learning=True,
)


# -- 2: predict the outcome of a partition ---------------------------------------------------------

_PARTITION_OUTCOMES = {
    "promoted": tr_noop("They elect a leader, which promotes a replica."),
    "no replica": tr_noop("They elect a leader, but the leader has no replica to promote."),
    "no leader": tr_noop("They agree that the master is down, but can't elect a leader."),
    "no quorum": tr_noop("They can't even agree that the master is down."),
}


def _generate_partition_outcome_params(draw: Draw) -> Numbers:
    sentinels = draw.pick((4, 5, 6))
    # To make all four outcomes equally likely, draw the outcome first and then a setup for it.
    majority = sentinels // 2 + 1
    outcome = draw.pick(tuple(_PARTITION_OUTCOMES))
    if outcome in {"promoted", "no replica"}:
        quorum = draw.whole(2, sentinels - 1)
        on_side_b = draw.whole(max(majority, quorum), sentinels)
    elif outcome == "no leader":
        on_side_b = draw.whole(2, majority - 1)
        quorum = draw.whole(2, on_side_b)
    else:
        on_side_b = draw.whole(1, sentinels - 1)
        quorum = draw.whole(on_side_b + 1, sentinels)
    names = draw.shuffled([f"sentinel-{number}" for number in range(1, sentinels + 1)])
    replicas = draw.shuffled(["redis-2", "redis-3"])
    replicas_b = 0 if outcome == "no replica" else draw.whole(1, 2)
    return {
        "sentinels": sentinels,
        "quorum": quorum,
        "down_after_ms": draw.whole(2000, 9999),
        "side_a": sorted(["redis-1", *replicas[replicas_b:], *names[on_side_b:]]),
        "side_b": sorted([*replicas[:replicas_b], *names[:on_side_b]]),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_partition_outcome(numbers: Numbers) -> Solution:
    with SentinelLab(
        seed=numbers["_seed"],
        sentinels=numbers["sentinels"],
        quorum=numbers["quorum"],
        down_after_ms=numbers["down_after_ms"],
    ) as lab:
        start = lab.now
        lab.partition(numbers["side_a"], numbers["side_b"])
        lab.run_for(numbers["down_after_ms"] / 1000 + 4)
        events = [event for event in lab.log_events() if event.time > start]
    kinds = {event.kind for event in events if event.node in numbers["side_b"]}
    observed = (
        "promoted"
        if "+promoted-slave" in kinds
        else "no replica"
        if "+elected-leader" in kinds
        else "no leader"
        if "+odown" in kinds
        else "no quorum"
    )
    on_side_b = sum(name.startswith("sentinel") for name in numbers["side_b"])
    majority = numbers["sentinels"] // 2 + 1
    if on_side_b < numbers["quorum"]:
        expected = "no quorum"
    elif on_side_b < majority:
        expected = "no leader"
    else:
        expected = "no replica" if on_side_b == len(numbers["side_b"]) else "promoted"
    return Solution(
        answer=expected,
        also=(observed,),  # after a split vote, the run ends before a leader is elected
        why=tr(
            "Side B has {on_side_b} of {sentinels} Sentinels. Agreeing that the master "
            "is down takes {quorum}, the quorum. Electing a leader takes {majority}: a "
            "majority of all Sentinels, and at least the quorum.",
            on_side_b=on_side_b,
            sentinels=numbers["sentinels"],
            quorum=numbers["quorum"],
            majority=max(majority, numbers["quorum"]),
        ),
        mistakes=(
            Mistake(
                "promoted",
                tr(
                    "Count the Sentinels on side B against the quorum and against the majority "
                    "of all Sentinels, including the unreachable ones. Then look for a replica."
                ),
            ),
            Mistake(
                "no leader",
                tr(
                    "The quorum decides who can agree that the master is down. The majority of "
                    "all Sentinels decides who can elect a leader. Compare side B with both."
                ),
            ),
            Mistake(
                "no quorum",
                tr("Agreeing that the master is down takes only the quorum, not a majority."),
            ),
        ),
    )


partition_outcome_question = Question(
    name="partition",
    points=3,
    minutes=6,
    form=Choice(_PARTITION_OUTCOMES),
    numbers=_generate_partition_outcome_params,
    solve=_solve_partition_outcome,
)


# -- 3: count the writes that an isolated master acknowledges --------------------------------------


def _generate_acknowledged_writes_params(draw: Draw) -> Numbers:
    return {
        "rate": draw.whole(20, 60),
        "lag": draw.whole(4, 9),
        "cut": draw.whole(20_000, 59_999) / 1000,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_acknowledged_writes(numbers: Numbers) -> Solution:
    rate, lag, cut = numbers["rate"], numbers["lag"], numbers["cut"]
    guard = {"min-replicas-to-write": 1, "min-replicas-max-lag": lag}
    with SentinelLab(seed=numbers["_seed"], sentinels=1, quorum=1, config=guard) as lab:
        writer = lab.writer(rate=rate)
        lab.run_for(0.5)
        start = lab.now
        lab.partition(["redis-1", CLIENT, "sentinel-1"])
        lab.run_for(lag + 2.5)  # from then on it refuses every write
        after = [write for write in writer.acknowledged if (write.ended or 0) > start]
        writer.stop()
    return Solution(
        answer=len(after),
        also=((lag + 1) * rate,),
        why=tr(
            "The master accepts writes until its replicas have been silent for {lag} "
            "s, and it checks once a second. That is {lag} to {longest} s at {rate} "
            "writes a second.",
            lag=lag,
            longest=lag + 2,
            rate=rate,
        ),
        mistakes=(
            Mistake(
                round(rate * cut),
                tr(
                    "That is the whole time of the cut. The master stops accepting writes when "
                    "its replicas have been silent for min-replicas-max-lag."
                ),
            ),
            Mistake(0, tr("The master does not know at once that its replicas are gone.")),
            Mistake(lag, tr("Those are seconds. The question asks for writes.")),
        ),
    )


acknowledged_writes_question = Question(
    name="acknowledged",
    points=3,
    minutes=5,
    form=Number("writes", share=0.25, whole=True),
    numbers=_generate_acknowledged_writes_params,
    solve=_solve_acknowledged_writes,
    learning=True,
)


# -- 4: choose down-after-milliseconds -------------------------------------------------------------


def _generate_down_after_params(draw: Draw) -> Numbers:
    pause = draw.whole(3200, 7200)
    return {
        "pause": pause / 1000,
        "allowed": (pause + draw.whole(6500, 9500)) / 1000,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_down_after(numbers: Numbers) -> Solution:
    low, high = numbers["pause"], numbers["allowed"]
    return Solution(
        answer=round(500 * (low + high - 2)),
        why=f"The timeout must be longer than the outage, {low:g} s. The failover takes about two"
        f" more seconds, and must be over within {high:g} s.",
    )


def _judge_down_after(numbers: Numbers, answer: float) -> Verdict:
    pause, allowed = numbers["pause"], numbers["allowed"]
    if not 1 <= answer <= 10_000_000:
        return Verdict(0.0, f"{answer:g} ms is not a usable timeout.")
    if answer < 100:
        return Verdict(0.0, "The directive takes milliseconds, not seconds.")
    with SentinelLab(seed=numbers["_seed"], down_after_ms=round(answer), replicas=1) as lab:
        writer = lab.writer(rate=10)
        lab.run_for(0.5)
        lab.cut("redis-1", "redis-2")
        for each in lab.sentinels:
            lab.cut("redis-1", each)
        lab.run_for(pause)
        lab.heal()
        lab.run_for(1.5)
        if any(event.kind == "+switch-master" for event in lab.log_events()):
            writer.stop()
            return Verdict(
                0.0,
                f"The Sentinels replaced a master that was cut off for {pause:g} s, and the writes "
                "that it acknowledged meanwhile are lost.",
            )
        killed = lab.now
        lab.kill("redis-1")
        lab.run_for(allowed)
        ack_times = [write.ended or 0.0 for write in writer.acknowledged]
        ack_times = [ended for ended in ack_times if ended > killed]
        writer.stop()
    if not ack_times:
        return Verdict(
            0.5,
            "No write was lost in the short outage. But when the master was dead, nobody could "
            f"write for more than {allowed:g} s.",
        )
    return Verdict.right(f"Clients wrote again {ack_times[0] - killed:.1f} s after the death.")


down_after_question = Question(
    name="patience",
    points=4,
    minutes=8,
    form=Number("ms", whole=True, rounds=True),
    numbers=_generate_down_after_params,
    solve=_solve_down_after,
    trial=_judge_down_after,
    learning=True,
)


# -- 5: fix a client to survive a failover ---------------------------------------------------------

_LOOKUPS_MAX = 300
"""The number of master lookups after which a program counts as an endless loop."""


def _generate_failover_client_params(draw: Draw) -> Numbers:
    return {
        "orders": draw.whole(12, 25),
        "first": draw.whole(10**4, 10**8),
        "_dies_at": draw.whole(3, 9),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_failover_client(_: Numbers) -> Solution:
    return Solution(
        answer="""
def survivor(orders, ask_sentinel, connect):
    client = connect(ask_sentinel())
    for order in orders:
        while True:
            try:
                client.set(order, "paid")
                break
            except redis.RedisError:
                time.sleep(0.5)
                client = connect(ask_sentinel())
""",
        why=tr(
            "After an error the program must ask again who the master is, and store "
            "the same order again. The failover takes several seconds, so it must keep "
            "trying."
        ),
    )


def _judge_failover_client(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    """Return the better of two trials, because the first one fails some correct programs.

    The first trial has a single replica, so `WAIT 1` never succeeds after the failover, and it
    stops a loop that retries without sleeping.
    """
    first = _judge_client_with_one_replica(numbers, program)
    if first.share < 1 and (second := survivor_trial(numbers, program)).share == 1:
        return second
    return first


def _judge_client_with_one_replica(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    with SentinelLab(seed=numbers["_seed"], replicas=1, down_after_ms=2000) as lab:
        sentinel: Any = lab.sentinel_client(decode_responses=True)
        start, lookups = lab.now, 0
        first, count = numbers["first"], numbers["orders"]
        keys = [f"order:{number}" for number in range(first, first + count)]

        def orders() -> Iterator[str]:
            for place, order in enumerate(keys):
                lab.run_for(0.1)
                if place == numbers["_dies_at"]:
                    lab.kill("redis-1")
                yield order

        def ask_sentinel() -> int:
            nonlocal lookups
            lookups += 1
            if lookups > _LOOKUPS_MAX or lab.now > start + 60:
                raise LimitExceededError(
                    f"{ENDLESS_LOOP_MESSAGE} after a minute or {_LOOKUPS_MAX} tries"
                )
            return int(sentinel.sentinel_get_master_addr_by_name(lab.service)[1])

        def connect(port: int) -> redis.Redis:
            node = next((each for each in lab.servers if each.port == port), None)
            if node is None:
                raise redis.ConnectionError(f"Error 111 connecting to 127.0.0.1:{port}.")
            return lab.client(node, socket_timeout=1.0, retry=Retry(NoBackoff(), 0))

        try:
            run_program(program, orders(), ask_sentinel, connect, sleep=lab.run_for)
        except RuntimeError as failure:
            return Verdict(0.0, f"Your function failed: {failure}")
        stored = lab.client("redis-2", at=OBSERVER).exists(*keys)
    if stored < count:
        return Verdict(0.25, f"The new master has {stored} of {count} orders.")
    return Verdict.right(f"The master died, and the new one has all {count} orders.")


failover_client_question = Question(
    name="survivor",
    points=4,
    minutes=10,
    form=Program("orders, ask_sentinel, connect"),
    numbers=_generate_failover_client_params,
    solve=_solve_failover_client,
    trial=_judge_failover_client,
    learning=True,
)


# -- 6: write a configuration file -----------------------------------------------------------------


def _generate_sentinel_conf_params(draw: Draw) -> Numbers:
    return {
        "service": f"{draw.pick(('orders', 'carts', 'stock', 'users'))}-{draw.whole(100, 999)}",
        "password": f"{draw.pick(('amber', 'cobalt', 'sienna'))}-{draw.whole(1000, 9999)}",
        "patience": draw.whole(40, 90) / 10,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_sentinel_conf(numbers: Numbers) -> Solution:
    service, down_after = numbers["service"], round(numbers["patience"] * 1000)
    return Solution(
        answer=f"""
sentinel monitor {service} 127.0.0.1 6379 2
sentinel auth-pass {service} {numbers["password"]}
sentinel down-after-milliseconds {service} {down_after}
""",
        why=tr(
            "The monitor line comes first and names the master. Without auth-pass the "
            "Sentinels cannot discover the replicas, so they have none to promote."
        ),
    )


def _judge_sentinel_conf(numbers: Numbers, answer: str) -> Verdict:
    down_after, password = numbers["patience"], numbers["password"]
    config = {"requirepass": password}
    with ReplicationLab(seed=numbers["_seed"], replicas=1, config=config) as lab:
        master, replica = lab.nodes.values()
        replica_client = lab.client(replica, at=OBSERVER, password=password)

        def wait_for_promotion(seconds: float) -> float:
            """Run the lab until the replica is a master or time is up; return the elapsed time."""
            start = lab.now
            while lab.now < start + seconds:
                if replica_client.role()[0] == b"master":
                    break
                lab.run_for(0.25)
            return lab.now - start

        watchers = ("watcher-1", "watcher-2", "watcher-3")
        try:
            for name in watchers:
                lab.backend.start(NodeSpec(name, directives(answer), program="sentinel"))
        except (StartupExit, WorldError, ValueError) as refusal:
            return Verdict.refused(
                f"Sentinel does not start with this file: {summarize_error(refusal)}"
            )
        names = re.findall(r"\+monitor master (\S+)", lab.log(watchers[0]))
        if numbers["service"] not in names:
            watched = ", ".join(names) or "no master"
            return Verdict(0.0, f"It watches {watched}, and not {numbers['service']}.")
        if wait_for_promotion(down_after + 1.5) < down_after + 1.5:
            return Verdict(
                0.0, "A healthy master was replaced. Do the Sentinels know its password?"
            )
        lab.cut(watchers[0], master)
        if wait_for_promotion(down_after + 2.5) < down_after + 2.5:
            return Verdict(
                0.25,
                "One Sentinel lost its link to the master, and that was enough to replace it: this "
                "is a quorum of 1.",
            )
        lab.kill(watchers[0])
        lab.kill(master)
        took = wait_for_promotion(down_after + 6)
    if took >= down_after + 6:
        return Verdict(
            0.25,
            f"The master was dead for {took:.0f} s, and nobody replaced it. One of the three "
            "Sentinels was dead, too. Are the other two enough, and do they know the password?",
        )
    if took < down_after - 1:
        return Verdict(0.5, f"The master was replaced after {took:.1f} s: too early.")
    if took > down_after + 3:
        return Verdict(0.5, f"The master was replaced after {took:.1f} s: too late.")
    return Verdict.right(f"The lab ran it: a dead master was replaced after {took:.1f} s.")


sentinel_conf_question = Question(
    name="watcher",
    points=4,
    minutes=10,
    form=Text(tr_noop("a sentinel.conf")),
    numbers=_generate_sentinel_conf_params,
    solve=_solve_sentinel_conf,
    trial=_judge_sentinel_conf,
)
