"""Questions of exercise sheet 1 (a single Redis server), second edition."""

from dataclasses import replace
from typing import Any

import redis

from redislab.i18n import tr
from redislab.labs.single import SingleLab
from redislab.sheets.edition1 import measure as first
from redislab.sheets.edition2 import scoring
from redislab.sheets.edition2.scoring import Requirement
from redislab.sheets.questions import Numbers, Verdict
from redislab.sheets.seeds import Draw
from redislab.sheets.trials.configs import directives

_PAGE_CONTENT = "x" * 20_000
_PAGE_COUNT = 150  # about three times what fits into the trial's limit


def _generate_cache_config_params(draw: Draw) -> Numbers:
    return {**first.cache_config_question.numbers(draw), "megabytes": draw.whole(100, 900)}


def _judge_cache_config(numbers: Numbers, answer: str) -> Verdict:
    config = directives(answer)
    requirements = [
        scoring.password_requirement(config, numbers["password"]),
        scoring.memory_requirement(scoring.settings_of(config), numbers["megabytes"], "MB"),
        _eviction_requirement(scoring.without_auth(config) | {"maxmemory": "2mb"}),
    ]
    return scoring.score(requirements, tr("The server evicted the least recently read pages."))


def _eviction_requirement(config: dict[str, Any]) -> Requirement:
    """Overfill a server. Some pages are read all the time, and some were popular only at first."""
    recent, former = ([f"{kind}:{number}" for number in range(8)] for kind in ("recent", "former"))
    with SingleLab(config=config) as lab:
        client: Any = lab.client()
        try:
            client.mset(dict.fromkeys(recent + former, "x"))
            client.mget(former * 500)
            for number in range(_PAGE_COUNT):
                client.set(f"page:{number}", _PAGE_CONTENT)
                client.mget(recent)
                lab.run_for(0.25)  # the LRU clock counts whole seconds
        except redis.OutOfMemoryError:
            return Requirement(False, tr("When its memory is full, the server refuses new pages."))
        if client.exists(*recent) < len(recent):
            return Requirement(False, tr("The server evicts pages that are read all the time."))
        kept_old = client.exists(*former) > len(former) / 2
    return Requirement(
        not kept_old, tr("The server keeps pages that nobody has read for a long time.")
    )


cache_config_question = replace(
    first.cache_config_question,
    numbers=_generate_cache_config_params,
    trial=scoring.tolerate_bad_line("Redis", _judge_cache_config),
)
