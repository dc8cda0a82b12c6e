"""Chapter 7's fixes and `examples/cache`, with each kind of client, through each fault.

A fix must keep its promise, except where its first comment says "Not for ...". There it must fail,
and for the reason that `promises.py` expects.
"""

import asyncio
import re
import traceback
from contextlib import aclosing, closing
from functools import partial

import pytest

from examples.cache.cache import Cache
from tests.examples.caching.database import Database
from tests.examples.caching.promises import FIXES
from tests.examples.caching.trials import (
    CLUSTER,
    HUNG_MASTER,
    KINDS,
    LONG,
    UNTAGGED,
    Deployment,
    Round,
    eventually,
)
from tests.tiers import sweep
from tests.versions.advice import ADVICE_SERVERS

pytestmark = pytest.mark.redis

CASES = [(kind, server) for kind in KINDS for server in ADVICE_SERVERS]


async def module_protects_the_database_and_recovers(t):
    t.choose_keys(hash_tag=True)
    rows = {f"row {n}": "old" for n in range(100)}
    db, client = Database(rows), await t.connect()
    cache = Cache(client, db, prefix=t.prefix, ttl=3600, redis_wait=LONG, queue_wait=LONG)
    await t.stack.enter_async_context(aclosing(cache))
    for key in rows:
        await t.admin.set(t.prefix + key, '"old"')

    async def count_queries():
        db.queries, keys = 0, list(rows) * 10
        assert await asyncio.gather(*map(cache.get, keys)) == [db.rows[key] for key in keys]
        return db.queries

    async def is_cached():
        assert await cache.get("row 0") == "new"
        return await t.admin.get(f"{t.prefix}row 0") == '"new"'

    if t.fault == HUNG_MASTER:
        cache.redis_wait = t.timeout / 2  # so it gives up before redis-py notices the hang
    async with t.during_the_fault():
        assert await count_queries() == (len(rows) if t.fault == HUNG_MASTER else 0)
        await cache.update("row 0", "new")
    await eventually(is_cached)
    cache.redis_wait = LONG
    assert await count_queries() == 0
    assert db.most_running <= cache.max_queries


def variants(kind, fault):
    """Yield each fix, whether its keys get a hash tag, and which of its limits apply."""
    for fix in FIXES:
        limits = fix.snippet.limits
        if kind == CLUSTER and UNTAGGED in limits and fault != HUNG_MASTER:
            yield fix, False, {UNTAGGED}
        yield fix, fix.hash_tag or UNTAGGED in limits, limits & {kind} or limits & {fault}


@pytest.mark.filterwarnings("ignore:Call to deprecated setex::dogpile.cache.backends.redis")
# redis-py deprecates it on Cluster only, where no lesson calls it.
@pytest.mark.filterwarnings("ignore:Call to deprecated client_tracking_on::lesson")
@pytest.mark.timeout(400)
@pytest.mark.parametrize(
    ("kind", "advice_server"),
    sweep(CASES, always=zip(KINDS, ADVICE_SERVERS, strict=True)),
    indirect=["advice_server"],
)
def test_code_keeps_its_promise_except_where_it_says_so(kind, advice_server):
    stated, confirmed, problems = set(), set(), []

    def report(name, fault, error):
        problems.append(f"{name}, with {fault}: {''.join(traceback.format_exception(error))}")

    with closing(Deployment(kind)) as deployment:
        for fault in deployment.faults:
            runs = [
                (fix, hash_tag, claims)
                for fix, hash_tag, limits in variants(kind, fault)
                if not (claims := {(fix.name, limit) for limit in limits}) & confirmed
            ]
            checks = [partial(fix.run, hash_tag=hash_tag) for fix, hash_tag, _ in runs]
            checks.append(module_protects_the_database_and_recovers)
            *errors, module_error = asyncio.run(Round(deployment, fault).run(checks))
            if module_error:
                report("examples/cache", fault, module_error)
            for (fix, _, claims), error in zip(runs, errors, strict=True):
                stated |= claims
                if error and claims and re.search(fix.fails_with, f"{type(error)}: {error}"):
                    confirmed |= claims
                elif error:
                    report(fix.name, fault, error)
    problems += [f"{name} does work with {limit}" for name, limit in stated - confirmed]
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
