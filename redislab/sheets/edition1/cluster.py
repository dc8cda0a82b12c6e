"""Questions of exercise sheet 4: Cluster slots, redirects and fault tolerance."""

import re
from collections.abc import Callable
from typing import Any

import redis

from redislab.cluster.slots import key_slot
from redislab.i18n import join_list, tr, tr_noop, trc
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.single import SingleLab
from redislab.server.configuration.file import StartupExit
from redislab.sheets.bridge.function_host import run_program
from redislab.sheets.bridge.messages import ENDLESS_LOOP_MESSAGE, LimitExceededError
from redislab.sheets.parsing.forms import Choice, Number, Program, Text
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import directives, summarize_error
from redislab.sheets.trials.programs import as_port
from redislab.worlds.base import CLIENT, WorldError

SLOTS = 16384

# -- 1: find a key's node --------------------------------------------------------------------------


def _generate_key_routing_params(draw: Draw) -> Numbers:
    ends = [0, *(at * 4096 + draw.whole(-1500, 1500) for at in (1, 2, 3)), SLOTS]
    ranges = list(zip(ends, [end - 1 for end in ends[1:]], strict=False))
    ports = draw.shuffled(range(7001, 7005))
    return {
        "_ranges": dict(zip(ports, ranges, strict=True)),
        "table": "\n".join(
            f"127.0.0.1:{port}  {first}-{last}"
            for port, (first, last) in zip(ports, ranges, strict=True)
        ),
        "key": f"cart:{{{draw.whole(10**4, 10**7)}}}:{draw.pick(('items', 'total', 'coupons'))}",
    }


def _solve_key_routing(numbers: Numbers) -> Solution:
    key = numbers["key"]
    ranges: dict[int, tuple[int, int]] = numbers["_ranges"]
    with SingleLab(config={"cluster-enabled": "yes"}) as lab:
        client: Any = lab.client()
        slot, whole = (
            int(client.execute_command("CLUSTER", "KEYSLOT", each))
            for each in (key, key.replace("{", "").replace("}", ""))
        )

    def port_of(number: int) -> int:
        return next(port for port, (first, last) in ranges.items() if first <= number <= last)

    return Solution(
        answer=port_of(slot),
        why=tr(
            "Only the hash tag, the part in braces, is hashed: its CRC16 modulo 16,384 is {slot}.",
            slot=slot,
        ),
        mistakes=(Mistake(port_of(whole), tr("Which part of the key is hashed?")),),
    )


key_routing_question = Question(
    name="served",
    points=2,
    minutes=5,
    form=Number("port", whole=True),
    numbers=_generate_key_routing_params,
    solve=_solve_key_routing,
)

# -- 2: hash tags ----------------------------------------------------------------------------------


def _generate_hash_tags_params(draw: Draw) -> Numbers:
    return {"first": draw.whole(10**4, 10**8), "customers": draw.whole(30, 60)}


def _solve_hash_tags(_: Numbers) -> Solution:
    return Solution(
        answer="basket:{N}\naddress:{N}\norders:{N}\n",
        why=tr(
            "Keys with the same hash tag share a slot. The tag is the customer's "
            "number, so the customers are spread over the cluster."
        ),
    )


def _judge_hash_tags(numbers: Numbers, answer: str) -> Verdict:
    names = answer.split()
    for word in ("basket", "address", "orders"):
        if sum(word in name for name in names) != 1 or len(names) != 3:
            words = tr("Give three names, exactly one of them with the word {word}.", word=word)
            return Verdict(0.0, words, is_understood=False)
    if any("N" not in name for name in names):
        return Verdict(0.0, tr("A name without N is the same for all customers."))
    slots = set()
    with SingleLab(config={"cluster-enabled": "yes"}) as lab:
        client: Any = lab.client()
        client.execute_command("CLUSTER", "ADDSLOTSRANGE", 0, SLOTS - 1)
        lab.run_for(3.0)  # until the cluster state is ok
        for customer in range(numbers["first"], numbers["first"] + numbers["customers"]):
            own = [name.replace("N", str(customer)) for name in names]
            try:
                client.mset(dict.fromkeys(own, "x"))
            except redis.ResponseError as refusal:
                return Verdict(
                    0.0,
                    tr(
                        "The server refused MSET {keys}: {refusal}",
                        keys=" ".join(own),
                        refusal=refusal,
                    ),
                )
            slots.add(int(client.execute_command("CLUSTER", "KEYSLOT", own[0])))
    if len(slots) < numbers["customers"] / 2:
        return Verdict(0.5, tr("It works, but all customers are on one server."))
    return Verdict.right(
        tr(
            "The keys of {customers} customers have {slots} slots.",
            customers=numbers["customers"],
            slots=len(slots),
        )
    )


hash_tags_question = Question(
    name="together",
    points=3,
    minutes=6,
    form=Text(tr_noop("three names")),
    numbers=_generate_hash_tags_params,
    solve=_solve_hash_tags,
    trial=_judge_hash_tags,
    learning=True,
)

# -- 3: which failures a cluster survives ----------------------------------------------------------

# The multiple-choice options of `node_failures_question`.
_OUTCOMES = {
    "served": tr_noop("The cluster fails over, and every key is available again."),
    "gap": tr_noop("The dead nodes are marked as failed, but no node is left to serve some slots."),
    "no majority": tr_noop(
        "Too few masters are left to mark a node as failed or to elect a replica."
    ),
}


def _generate_node_failures_params(draw: Draw) -> Numbers:
    masters = draw.whole(3, 5)
    majority = masters // 2 + 1
    outcome = draw.pick(tuple(_OUTCOMES))
    order = draw.shuffled(range(1, masters + 1))
    if outcome == "no majority":
        dead = order[: draw.whole(masters - majority + 1, masters - 1)]
    else:
        dead = order[: draw.whole(1, masters - majority)]
    if outcome == "gap":
        dead = [*dead, dead[0] + masters]
    pairs = [f"redis-{place + masters} follows redis-{place}" for place in range(1, masters + 1)]
    return {
        "masters": masters,
        "pairs": ", ".join(pairs),
        "dead": [f"redis-{place}" for place in sorted(dead)],
        "timeout_ms": draw.whole(1500, 2999),
        "moment": draw.time_of_day(),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _node_failures_phrases(numbers: Numbers) -> dict[str, str]:
    masters = numbers["masters"]
    pairs = (
        trc(
            "sheet",
            "{replica} follows {master}",
            replica=f"redis-{n + masters}",
            master=f"redis-{n}",
        )
        for n in range(1, masters + 1)
    )
    return {"pairs": join_list(pairs, conjunction=False)}


def _solve_node_failures(numbers: Numbers) -> Solution:
    masters, dead = numbers["masters"], numbers["dead"]
    left = masters - sum(int(name.partition("-")[2]) <= masters for name in dead)
    has_gap = len(dead) > masters - left  # a replica has died with its master
    answer = "no majority" if left <= masters // 2 else "gap" if has_gap else "served"
    with ClusterLab(
        masters=masters, seed=numbers["_seed"], node_timeout_ms=numbers["timeout_ms"]
    ) as lab:
        for name in dead:
            lab.kill(name)
        timeout = numbers["timeout_ms"] / 1000
        lab.run_for(2 * timeout + 3)
        if answer == "served":  # two replicas may split the vote and retry
            lab.wait_until(lambda now: now.ok, 20 * timeout, every=timeout)
        now = lab.snapshot()
        alive = next(name for name in lab.nodes if name not in dead)
        marked = re.search(r"[ ,]fail[ ,]", lab.cli("CLUSTER NODES", alive))
    return Solution(
        answer=answer,
        seen="served" if now.ok else "gap" if marked else "no majority",
        why=tr(
            "{left} of {masters} masters are left, and a majority is {majority}. Only "
            "a majority can mark a master as failed and elect its replica. A slot is "
            "unavailable if its master and its replica are both dead.",
            left=left,
            masters=masters,
            majority=masters // 2 + 1,
        ),
        mistakes=(
            Mistake(
                "served", tr("Count the surviving masters. Does each dead master have a replica?")
            ),
            Mistake("gap", tr("Are the surviving masters still a majority?")),
            Mistake(
                "no majority", tr("More than half of the masters survive, which is a majority.")
            ),
        ),
    )


node_failures_question = Question(
    name="deaths",
    points=3,
    minutes=5,
    form=Choice(_OUTCOMES),
    numbers=_generate_node_failures_params,
    solve=_solve_node_failures,
    phrases=_node_failures_phrases,
)

# -- 4: writes to a master in the minority ---------------------------------------------------------


def _generate_minority_writes_params(draw: Draw) -> Numbers:
    return {
        "timeout_ms": draw.whole(2000, 6999),
        "rate": draw.whole(20, 60),
        "cut": draw.whole(20_000, 59_999) / 1000,
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_minority_writes(numbers: Numbers) -> Solution:
    rate, timeout = numbers["rate"], numbers["timeout_ms"] / 1000
    key = next(f"note:{number}" for number in range(100) if key_slot(b"note:%d" % number) < 5000)
    written = 0
    with ClusterLab(seed=numbers["_seed"], node_timeout_ms=numbers["timeout_ms"]) as lab:
        client = lab.backend.client("redis-1", CLIENT)
        client.set(key, written)
        lab.partition(["redis-1", CLIENT])
        start = lab.now
        while lab.now < start + timeout + 4:
            try:
                client.set(key, written)
            except redis.RedisError:
                break
            written += 1
            lab.run_for(1 / rate)
    return Solution(
        answer=round(1.25 * timeout * rate),
        seen=written,
        why=tr(
            "A master that reaches no majority stops after one to one and a half times "
            "cluster-node-timeout, {timeout:g} s. At {rate} writes a second, the lab "
            "counted {written} writes. All of them are lost when it follows the new "
            "master.",
            timeout=timeout,
            rate=rate,
            written=written,
        ),
        mistakes=(
            Mistake(
                numbers["cut"] * rate, tr("The master stops accepting writes before the cut ends.")
            ),
            Mistake(0, tr("It takes the master some time to notice that it is alone.")),
            Mistake(timeout, tr("Those are seconds. The question asks for writes.")),
        ),
    )


minority_writes_question = Question(
    name="stranded",
    points=3,
    minutes=5,
    form=Number("writes", share=0.3, whole=True),
    numbers=_generate_minority_writes_params,
    solve=_solve_minority_writes,
    learning=True,
)

# -- 5: follow a MOVED redirect --------------------------------------------------------------------


def _generate_moved_redirect_params(draw: Draw) -> Numbers:
    return {
        "keys": draw.whole(8, 15),
        "prefix": f"{draw.pick(('photo', 'song', 'film'))}:{draw.whole(10**4, 10**8)}",
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_moved_redirect(_: Numbers) -> Solution:
    return Solution(
        answer="""
def router(send, port, command):
    reply = send(port, command)
    if "MOVED" in reply:
        port = int(reply.split(":")[-1])
        reply = send(port, command)
""",
        why=tr(
            "MOVED names the slot and the address of the node that serves it. Send the "
            "same command there."
        ),
    )


def _judge_moved_redirect(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    keys = [f"{numbers['prefix']}:{number}" for number in range(numbers["keys"])]
    sent = 0
    with ClusterLab(replicas=0, seed=numbers["_seed"], node_timeout_ms=2000) as lab:
        ports = {each.port: each for each in lab.nodes.values()}

        def send(port: object, command: object) -> str:
            nonlocal sent
            sent += 1
            if sent > 20 * len(keys):
                raise LimitExceededError(f"{ENDLESS_LOOP_MESSAGE} after {sent} requests")
            port = as_port(port)
            if port not in ports:
                return f"Could not connect to Redis at 127.0.0.1:{port}: Connection refused"
            return lab.cli(str(command), ports[port])

        for key in keys:
            try:
                run_program(program, send, min(ports), f"SET {key} x", sleep=lab.run_for)
            except RuntimeError as failure:
                return Verdict(0.0, f"The program failed: {failure}")
        stored = sum(lab.cli(f"EXISTS {key}", lab.owner(key)).strip().endswith("1") for key in keys)
    if stored < len(keys):
        return Verdict(0.0, f"Only {stored} of {len(keys)} keys were stored.")
    if sent > 2 * len(keys):
        return Verdict(0.5, f"All keys were stored, but it took {sent} requests for {len(keys)}.")
    return Verdict.right(f"It took {sent} requests for {len(keys)} keys.")


moved_redirect_question = Question(
    name="router",
    points=4,
    minutes=8,
    form=Program("send, port, command"),
    numbers=_generate_moved_redirect_params,
    solve=_solve_moved_redirect,
    trial=_judge_moved_redirect,
    learning=True,
)

# -- 6: write a configuration file -----------------------------------------------------------------


def _generate_partial_coverage_params(draw: Draw) -> Numbers:
    return {
        "patience": draw.whole(2000, 4999) / 1000,
        "kilobytes": draw.whole(5000, 99_999),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_partial_coverage(numbers: Numbers) -> Solution:
    return Solution(
        answer=f"""
cluster-enabled yes
cluster-node-timeout {round(numbers["patience"] * 1000)}
cluster-require-full-coverage no
maxmemory {numbers["kilobytes"]}kb
""",
        why=tr("By default a cluster refuses all requests as soon as one slot has no server."),
    )


def _judge_partial_coverage(numbers: Numbers, answer: str) -> Verdict:
    node_timeout = numbers["patience"]
    try:
        config = directives(answer)
    except ValueError as refusal:
        return Verdict.refused(f"Redis does not start with this file: {refusal}")
    if str(config.get("cluster-enabled", "")).casefold() != "yes":
        is_garbled = re.search(r"(?im)^[^#\n]*cluster.enabled(?![ \t]+no\b)", answer)
        words = "Cluster mode is not enabled: cluster-enabled is missing."
        return Verdict(0.0, words, is_understood=not is_garbled)
    try:
        lab = ClusterLab(replicas=0, seed=numbers["_seed"], config=config)
    except (StartupExit, WorldError, ValueError) as refusal:
        return Verdict.refused(f"Redis does not start with this file: {summarize_error(refusal)}")
    except TimeoutError:
        return Verdict(0.0, "The cluster did not come up with this file.")
    with lab:
        alive, dead = lab.masters[0], lab.masters[2]
        maxmemory = re.search(r"maxmemory:(\d+)", lab.cli("INFO memory", alive))
        lab.kill(dead)
        start = lab.now
        while lab.now < start + 2 * node_timeout + 4:
            if "master,fail " in lab.cli("CLUSTER NODES", alive):
                break
            lab.run_for(0.25)
        took = lab.now - start
        lab.run_for(1.0)
        key = next(
            f"note:{number}" for number in range(100) if key_slot(b"note:%d" % number) < 5000
        )
        reply = lab.cli(f"SET {key} x", alive)
    if "OK" not in reply:
        return Verdict(0.0, f"One server of three died, and another one said: {reply.strip()}")
    if not node_timeout - 1 <= took <= 2 * node_timeout + 1.5:
        return Verdict(0.5, f"The dead server was detected after {took:.1f} s.")
    if maxmemory is None or not 0.97 < int(maxmemory[1]) / 1024 / numbers["kilobytes"] < 1.03:
        return Verdict(0.75, f"Its maxmemory is {maxmemory[1] if maxmemory else 0} bytes.")
    return Verdict.right(f"The dead server was detected after {took:.1f} s.")


partial_coverage_question = Question(
    name="partial",
    points=3,
    minutes=7,
    form=Text(tr_noop("a redis.conf")),
    numbers=_generate_partial_coverage_params,
    solve=_solve_partial_coverage,
    trial=_judge_partial_coverage,
)
