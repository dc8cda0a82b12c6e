"""Application processes that keep local copies in front of Redis (lesson 7.10).

A class decides when to keep a copy, and `copies.py` says which methods it can have. `shop.py` runs
it in processes that have real connections to a lab's nodes. `trials.py` injects the failures, and
measures load and staleness:

    result = run_trial(InvalidatedCopies, "reconnect", via="pubsub")
"""

from redislab.experiments.two_level.copies import (
    ExpiringCopies,
    HeartbeatCopies,
    InvalidatedCopies,
    now,
)
from redislab.experiments.two_level.shop import Design, Shop
from redislab.experiments.two_level.trials import FAILURES, Result, compare, run_trial

__all__ = [
    "FAILURES",
    "Design",
    "ExpiringCopies",
    "HeartbeatCopies",
    "InvalidatedCopies",
    "Result",
    "Shop",
    "compare",
    "now",
    "run_trial",
]
