"""Questions of exercise sheet 7 (Redis as a cache). `cache_trials.py` judges the functions."""

import math

from redislab.caching.eviction.policies import belady_hits, fifo_hits, lru_hits
from redislab.i18n import join_list, tr, trc
from redislab.sheets.parsing.forms import Number, Strategy
from redislab.sheets.questions import Mistake, Numbers, Question, Solution
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials import cache_trials

# -- the size of a stampede ----------------------------------------------------------------------


def _generate_burst_params(draw: Draw) -> Numbers:
    return {
        "rate": draw.spread(4000, 4),
        "percent": draw.whole(5, 30),
        "query_ms": draw.whole(150, 900, 10),
        "ttl": draw.whole(30, 300, 30),
    }


def _solve_burst(numbers: Numbers) -> Solution:
    rate, seconds = numbers["rate"] * numbers["percent"] / 100, numbers["query_ms"] / 1000
    return Solution(
        round(1 + rate * seconds),
        tr(
            "The key gets {rate:,.0f} reads a second. The first one after the expiry "
            "misses, and so does every read in the {seconds:g} s that its query takes. "
            "The TTL only decides how often that happens.",
            rate=rate,
            seconds=seconds,
        ),
        (
            Mistake(round(numbers["rate"] * seconds), tr("Only the reads of this one key miss.")),
            Mistake(1, tr("Nothing tells the other readers that a query is already running.")),
        ),
    )


burst_question = Question(
    name="burst",
    points=2,
    minutes=4,
    form=Number("queries", share=0.05, whole=True),
    numbers=_generate_burst_params,
    solve=_solve_burst,
)

# -- the size of a Bloom filter ------------------------------------------------------------------


def _generate_bloom_params(draw: Draw) -> Numbers:
    return {
        "rows": 1000 * draw.spread(200, 5),
        "bogus": draw.whole(2000, 9000, 100),
        "spare": draw.whole(5, 60),
    }


def _solve_bloom(numbers: Numbers) -> Solution:
    error_rate = numbers["spare"] / numbers["bogus"]
    bits_per_row = -math.log(error_rate) / math.log(2) ** 2
    size = numbers["rows"] * bits_per_row / 8
    return Solution(
        round(size),
        tr(
            "The filter may let {error_rate:.2%} of those reads through, which takes "
            "{bits_per_row:.1f} bits for each row. A byte holds eight bits.",
            error_rate=error_rate,
            bits_per_row=bits_per_row,
        ),
        (
            Mistake(round(8 * size), tr("That is the number of bits, and a byte holds eight.")),
            Mistake(round(size / math.log(10)), tr("The formula uses the natural logarithm.")),
        ),
    )


bloom_question = Question(
    name="bloom",
    points=2,
    minutes=5,
    form=Number("bytes", share=0.03, whole=True, bound="lower"),
    numbers=_generate_bloom_params,
    solve=_solve_bloom,
)

# -- hits under LRU ------------------------------------------------------------------------------


def _generate_hits_params(draw: Draw) -> Numbers:
    size = draw.whole(3, 4)
    while True:
        keys = "ABCDEFGH"[: size + draw.whole(1, 4)]
        trace = [draw.pick(keys) for _ in range(draw.whole(16, 24))]
        # Confusing the policies must not earn the points.
        if len({hits(trace, size) for hits in (lru_hits, fifo_hits, belady_hits)}) == 3:
            return {"size": size, "trace": " ".join(trace)}


def _solve_hits(numbers: Numbers) -> Solution:
    trace, size = numbers["trace"].split(), numbers["size"]
    totals = [lru_hits(trace[:end], size) for end in range(len(trace) + 1)]
    places = [str(end) for end in range(1, len(totals)) if totals[end] > totals[end - 1]]
    return Solution(
        totals[-1],
        tr(
            "A read hits if fewer than {size} other keys were read since the last read of its key."
            " Counted from 1, the hits are: {places}.",
            size=size,
            places=join_list(places, conjunction=False) or trc("list of hits", "none"),
        ),
        (
            Mistake(fifo_hits(trace, size), tr("That is FIFO. Under LRU, a hit renews its key.")),
            Mistake(belady_hits(trace, size), tr("That is the optimum, which knows the future.")),
            Mistake(len(trace) - totals[-1], tr("That is the number of misses.")),
        ),
    )


hits_question = Question(
    name="hits",
    points=2,
    minutes=6,
    form=Number("hits", whole=True),
    numbers=_generate_hits_params,
    solve=_solve_hits,
)

# -- two holders of a lock -----------------------------------------------------------------------


def _generate_overlap_params(draw: Draw) -> Numbers:
    ttl = draw.whole(3000, 9000, 500)
    retry = draw.whole(300, 900, 100)
    return {
        "ttl_ms": ttl,
        "work_ms": ttl - draw.whole(200, 900, 100),
        "pause_ms": draw.whole(2000, 2900, 10),
        "first_ms": draw.whole(100, 900, 100) + draw.whole(20, 80, 10),  # never at the expiry
        "retry_ms": retry,
    }


def _solve_overlap(numbers: Numbers) -> Solution:
    ttl, first, retry = numbers["ttl_ms"], numbers["first_ms"], numbers["retry_ms"]
    acquired = first + retry * math.ceil((ttl - first) / retry)
    finished = numbers["work_ms"] + numbers["pause_ms"]
    return Solution(
        finished - acquired,
        tr(
            "The lock expires at {ttl} ms, and B's next attempt is at {acquired} ms. A "
            "doesn't notice, and works until {finished} ms. The token only keeps A "
            "from deleting B's lock.",
            ttl=ttl,
            acquired=acquired,
            finished=finished,
        ),
        (
            Mistake(
                finished - ttl, tr("B gets the lock at its next attempt, not when it expires.")
            ),
            Mistake(0, tr("The token makes the release safe, but it doesn't stop A from working.")),
        ),
    )


overlap_question = Question(
    name="overlap",
    points=2,
    minutes=5,
    form=Number("ms", within=10),
    numbers=_generate_overlap_params,
    solve=_solve_overlap,
)

# -- get and update ------------------------------------------------------------------------------

_UPDATE = """
    async def update(cache, db, key, value):
        await db.write(key, value)
        await cache.delete(key)

    return get, update
"""

_RACES_SOLUTION = '''
import random


def races():
    fill = """
    if redis.call('GET', KEYS[1]) == ARGV[1] then
        return redis.call('SET', KEYS[1], ARGV[2], 'EX', 60)
    end"""

    async def get(cache, db, key):
        value = await cache.get(key)
        if value is not None and not value.startswith("lease:"):
            return value
        lease = f"lease:{random.getrandbits(48):x}"
        granted = await cache.set(key, lease, nx=True, ex=5)
        value = await db.read(key)
        if granted:
            await cache.eval(fill, 1, key, lease, value)
        return value
'''

_STAMPEDE_SOLUTION = """
import asyncio


def stampede():
    async def get(cache, db, key):
        while (value := await cache.get(key)) is None:
            if await cache.set(f"lock:{key}", 1, nx=True, ex=2):
                try:
                    # The last holder may have just finished.
                    if (value := await cache.get(key)) is None:
                        value = await db.read(key)
                        await cache.set(key, value, ex=60)
                    return value
                finally:
                    await cache.delete(f"lock:{key}")
            await asyncio.sleep(0.05)
        return value
"""

_MISSING_SOLUTION = """
import json


def missing():
    async def get(cache, db, key):
        if (entry := await cache.get(key)) is not None:
            return json.loads(entry)
        value = await db.read(key)
        await cache.set(key, json.dumps(value), ex={quiet_s} if value is None else 60)
        return value
"""


def _generate_trial_params(draw: Draw) -> Numbers:
    return {"product": draw.whole(1000, 99_999), "_seed": draw.whole(0, SEED_MAX)}


races_question = Question(
    name="races",
    points=5,
    minutes=15,
    form=Strategy(),
    numbers=lambda draw: {**_generate_trial_params(draw), "stall_ms": draw.whole(1200, 2000, 10)},
    solve=lambda _: Solution(
        _RACES_SOLUTION + _UPDATE,
        tr(
            "A reader may fill the cache only if no update has finished since before "
            "its query, and the check and the SET must be atomic. A lease with a "
            "unique token does that, and so does a version number with Lua or WATCH."
        ),
    ),
    trial=cache_trials.races_trial,
    learning=True,
)

stampede_question = Question(
    name="stampede",
    points=4,
    minutes=12,
    form=Strategy(),
    numbers=lambda draw: {
        **_generate_trial_params(draw),
        "readers": draw.whole(18, 30),
        "query_ms": draw.whole(200, 400, 10),
    },
    solve=lambda _: Solution(
        _STAMPEDE_SOLUTION + _UPDATE,
        tr(
            "One reader of each key runs the query while the others wait, behind a "
            "lock in Redis or a task that they share. A reader that gets the lock "
            "looks in the cache again, and releases the lock even if its query fails."
        ),
    ),
    trial=cache_trials.stampede_trial,
    learning=True,
)


def _generate_missing_params(draw: Draw) -> Numbers:
    quiet = draw.whole(2, 7)
    return {**_generate_trial_params(draw), "quiet_s": quiet, "visible_s": quiet + draw.whole(1, 2)}


missing_question = Question(
    name="missing",
    points=3,
    minutes=8,
    form=Strategy(),
    numbers=_generate_missing_params,
    solve=lambda numbers: Solution(
        _MISSING_SOLUTION.format(**numbers) + _UPDATE,
        tr(
            "Cache the absence too, as an entry that no real value can be mistaken "
            "for. Its TTL must be from {quiet_s} to {visible_s} seconds, and an update "
            "deletes it.",
            quiet_s=numbers["quiet_s"],
            visible_s=numbers["visible_s"],
        ),
    ),
    trial=cache_trials.missing_trial,
    learning=True,
)
