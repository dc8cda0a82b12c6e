"""Update a cached row under a fault, and see what the cache and the database end up with.

A `Design` is a `get` and an `update` as for `redislab.caching.Application`, and optionally a
background worker. `run_trial` injects a fault at each point where it can strike, on a new lab each
time, and returns the worst case. The `Store` has an outbox and a change log for workers to read.

`trials.py` has the faults, `run.py` runs one case and judges it, and `store.py` is the database.
"""

from redislab.experiments.failed_delete.run import Design, Trial
from redislab.experiments.failed_delete.store import Change, OutboxRow, Store, Transaction
from redislab.experiments.failed_delete.trials import FAULTS, WORKER_FAULTS, run_trial

__all__ = [
    "FAULTS",
    "WORKER_FAULTS",
    "Change",
    "Design",
    "OutboxRow",
    "Store",
    "Transaction",
    "Trial",
    "run_trial",
]
