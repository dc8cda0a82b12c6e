"""Questions of exercise sheet 5 (sharding and consistent hashing), second edition."""

import re
from dataclasses import replace
from typing import Any

import redis

from redislab.i18n import tr, tr_noop
from redislab.labs.proxy.ring_lab import RingLab
from redislab.ring import Ring
from redislab.sheets.edition1 import shard as first
from redislab.sheets.edition1.shard import keys_by_user, proxy_spec
from redislab.sheets.edition2 import scoring
from redislab.sheets.edition2.scoring import Requirement
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import Draw
from redislab.worlds.base import CLIENT
from redislab.worlds.proxies import CLIENT_OPTIONS

# -- 2: add a server to a ring ---------------------------------------------------------------------


def _generate_ring_remapping_params(draw: Draw) -> Numbers:
    return {**first.ring_remapping_question.numbers(draw), "keys": draw.spread(2000, 5)}


def _solve_ring_remapping(numbers: Numbers) -> Solution:
    run = first.ring_remapping_question.solve(numbers)
    share = round(numbers["keys"] / (numbers["servers"] + 1))
    return replace(run, answer=share, seen=run.answer, also=())


ring_remapping_question = replace(
    first.ring_remapping_question,
    numbers=_generate_ring_remapping_params,
    solve=_solve_ring_remapping,
)

# -- 3: find a key's server ------------------------------------------------------------------------


def _generate_key_owner_params(draw: Draw) -> Numbers:
    """Draw until the key is visibly apart from every point."""
    while True:
        numbers = first.key_owner_question.numbers(draw)
        place = Ring.placed(numbers["_places"]).place(numbers["key"]) / 2**32
        if all(abs(place - point) > 0.002 for point in numbers["_places"].values()):
            return numbers


key_owner_question = replace(first.key_owner_question, numbers=_generate_key_owner_params)

# -- 6: write nutcracker.yml -----------------------------------------------------------------------


def _judge_pool_config(numbers: Numbers, answer: str) -> Verdict:
    service, timeout = numbers["service"], numbers["timeout"]
    speaks_redis = re.search(r"\bredis\s*:", re.sub(r"#.*", "", answer)) is not None
    if not speaks_redis:  # add the line, so that the other requirements can be tested
        answer = re.sub(r"(?m)^( +)servers *:", r"\1redis: true\n\g<0>", answer)
    with RingLab(shards=3, seed=numbers["_seed"]) as lab:
        name, spec = proxy_spec(answer, service)
        lab.backend.start(spec)
        client = lab.backend.client(spec.name, CLIENT, **CLIENT_OPTIONS)
        try:
            servers_by_user = keys_by_user(lab, client)
        except redis.RedisError as error:
            return Verdict(0.0, tr("A write through the proxy failed: {error}", error=error))
        waited_ms, recovered = _hang_a_server(lab, client)
    requirements = [
        Requirement(
            name == service,
            tr("The pool is not named {service}.", service=service),
            is_personal=True,
        ),
        Requirement(
            speaks_redis and len(set().union(*servers_by_user.values())) == 3,
            tr("Not all three servers got keys.")
            if speaks_redis
            else tr("The pool lacks redis: true."),
        ),
        Requirement(
            all(len(servers) == 1 for servers in servers_by_user.values()),
            tr("The keys of one user ended up on different servers."),
        ),
        Requirement(
            abs(waited_ms - timeout) <= 5,
            tr(
                "When a server hung, the client waited {waited_ms:,.0f} ms instead of "
                "{timeout} ms.",
                waited_ms=waited_ms,
                timeout=timeout,
            ),
            is_personal=True,
        ),
        Requirement(recovered, tr("After the first error, no other server took over the keys.")),
    ]
    return scoring.score(requirements, tr("One server hung, and another one took over its keys."))


def _hang_a_server(lab: RingLab, client: Any) -> tuple[float, bool]:
    """Return how long a write to a hung server waits, in ms, and whether a retry succeeds."""
    key = "{user:0}:name"
    lab.pause(next(each for each in lab.shards if lab.client(each).exists(key)))
    began, waited = lab.now, 0.0
    for _ in range(2):
        try:
            client.set(key, "y")
        except redis.RedisError:
            waited = waited or (lab.now - began) * 1000
        else:
            return waited, True
    return waited, False


pool_config_question = replace(
    first.pool_config_question,
    trial=scoring.tolerate_bad_line(tr_noop("The proxy"), _judge_pool_config),
)
