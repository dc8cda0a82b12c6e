"""Questions of exercise sheet 4 (Redis Cluster), second edition."""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from redislab.cluster.slots import key_slot
from redislab.i18n import join_sentences, tr
from redislab.labs.cluster.lab import ClusterLab
from redislab.sheets.bridge.messages import LimitExceededError
from redislab.sheets.edition1 import cluster as first
from redislab.sheets.edition2 import scoring
from redislab.sheets.edition2.scoring import Requirement
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import Draw
from redislab.sheets.trials.configs import directives
from redislab.sheets.trials.programs import as_port, failure_of

# -- 1: find a key's node --------------------------------------------------------------------------


def _solve_key_routing(numbers: Numbers) -> Solution:
    """Add the slots that the printed sheet lists, since nobody computes a CRC by hand."""
    plain = re.sub(r"[{}]", "", numbers["key"])
    slots = (f"{key_slot(text.encode()):>5}  {text}" for text in (plain, *plain.split(":")))
    return replace(first.key_routing_question.solve(numbers), shown={"slots": "\n".join(slots)})


key_routing_question = replace(first.key_routing_question, solve=_solve_key_routing)

# -- 2: hash tags ----------------------------------------------------------------------------------


def _generate_hash_tags_params(draw: Draw) -> Numbers:
    return {**first.hash_tags_question.numbers(draw), "shop": f"shop{draw.whole(1000, 99_999)}"}


def _solve_hash_tags(numbers: Numbers) -> Solution:
    solved = first.hash_tags_question.solve(numbers)
    names = (f"{numbers['shop']}:{name}\n" for name in solved.answer.split())
    return replace(solved, answer="".join(names))


def _judge_hash_tags(numbers: Numbers, answer: str) -> Verdict:
    names = [name for line in answer.splitlines() for name in line.partition("#")[0].split()]
    if any(numbers["shop"] not in name for name in names):
        words = tr("Every name must contain {shop}.", shop=numbers["shop"])
        return Verdict(0.0, words, is_understood=len(names) == 3)
    assert first.hash_tags_question.trial is not None, "it writes the keys to a server"
    return first.hash_tags_question.trial(numbers, "\n".join(names))


hash_tags_question = replace(
    first.hash_tags_question,
    numbers=_generate_hash_tags_params,
    solve=_solve_hash_tags,
    trial=_judge_hash_tags,
)

# -- 4: writes to a master in the minority ---------------------------------------------------------


def _generate_minority_writes_params(draw: Draw) -> Numbers:
    return {**first.minority_writes_question.numbers(draw), "rate": draw.spread(8, 5)}


minority_writes_question = replace(
    first.minority_writes_question, numbers=_generate_minority_writes_params
)

# -- 5: follow a redirect --------------------------------------------------------------------------


def route_keys(
    numbers: Numbers, program: Callable[..., object], *, after_failovers: bool = False
) -> Verdict:
    """Have a function store keys in a cluster, whose masters may have been replaced before."""
    keys = [f"{numbers['prefix']}:{number}" for number in range(numbers["keys"])]
    requests: list[int] = []  # for each key
    replicas = int(after_failovers)
    with ClusterLab(replicas=replicas, seed=numbers["_seed"], node_timeout_ms=2000) as lab:
        nodes = {each.port: each for each in lab.nodes.values()}
        if after_failovers:
            for each in [node for node in nodes.values() if "slave" in lab.cli("ROLE", node)]:
                lab.cli("CLUSTER FAILOVER TAKEOVER", each)
            lab.run_for(2.0)
        owners = {key: lab.owner(key).port for key in keys}
        seed_port = min(nodes, key=list(owners.values()).count)  # so that most keys are redirected

        def send(port: object, command: object) -> str:
            requests[-1] += 1
            if requests[-1] > 20:
                raise LimitExceededError(
                    tr(
                        "it seems to be in an endless loop, and was stopped after 20 requests"
                        " for one key"
                    )
                )
            if as_port(port) not in nodes:
                return f"Could not connect to Redis at 127.0.0.1:{port}: Connection refused"
            return lab.cli(str(command), nodes[as_port(port)])

        failure = ""
        for key in keys:
            requests.append(0)
            failure = failure_of(program, send, seed_port, f"SET {key} x", lab=lab) or failure
        missing = [
            key for key in keys if lab.cli(f"GET {key}", nodes[owners[key]]).strip() != '"x"'
        ]
    if missing:
        redirected = any(owners[key] != seed_port and key not in missing for key in keys)
        outcome = tr(
            "{stored} of {keys} keys were stored.", stored=len(keys) - len(missing), keys=len(keys)
        )
        return Verdict(0.25 if redirected else 0.0, join_sentences([outcome, failure]))
    if failure:
        return Verdict(0.5, join_sentences([tr("All keys were stored."), failure]))
    if max(requests) > 2:
        return Verdict(
            0.5,
            tr(
                "All keys were stored, but one of them took {requests} requests.",
                requests=max(requests),
            ),
        )
    return Verdict.right(
        tr("It took {requests} requests for {keys} keys.", requests=sum(requests), keys=len(keys))
    )


moved_redirect_question = replace(first.moved_redirect_question, trial=route_keys)

# -- 6: write redis.conf ---------------------------------------------------------------------------


def _judge_partial_coverage(numbers: Numbers, answer: str) -> Verdict:
    config = directives(answer)
    settings = scoring.settings_of(config)
    coverage = _coverage_requirement(settings["cluster-require-full-coverage"])
    timeout, expected = int(settings["cluster-node-timeout"]), round(numbers["patience"] * 1000)
    requirements = [
        Requirement(settings["cluster-enabled"] == "yes", tr("Cluster mode is not enabled.")),
        Requirement(
            timeout == expected,
            tr(
                "A node counts as failed after {timeout} ms; it must be {expected} ms.",
                timeout=timeout,
                expected=expected,
            ),
            is_personal=True,
        ),
        scoring.memory_requirement(settings, numbers["kilobytes"], "kB"),
        coverage,
    ]
    return scoring.score(requirements, tr("One node died, and the others kept serving their keys."))


def _coverage_requirement(setting: str) -> Requirement:
    """Kill one master of three, and write to another."""
    config = {"cluster-require-full-coverage": setting}
    with ClusterLab(replicas=0, node_timeout_ms=1000, config=config) as lab:
        alive: Any = lab.owner("page")
        lab.kill(next(each for each in lab.masters if each != alive))
        lab.run_for(4.0)
        reply = lab.cli("SET page x", alive).strip()
    return Requirement(
        reply == "OK", tr("After one node died, another one replied: {reply}.", reply=reply)
    )


partial_coverage_question = replace(
    first.partial_coverage_question,
    trial=scoring.tolerate_bad_line("Redis", _judge_partial_coverage),
)
