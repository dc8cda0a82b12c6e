"""The claims of the lock lab, checked against its workers (see `caption_claims.py`)."""

import re

from redislab.labs.internals import Internals
from redislab.views.caching.locks import TTL_MS


def failover_time(f):
    return max(x.time for x in f.watch.workers.events if x.kind == "failover")


def hold_at_failover(f, name):
    own = [x for x in f.watch.workers.holds if x.worker == name]
    return [x for x in own if x.start <= failover_time(f)][-1]


def lock_on_master(f):
    return str(Internals(f.lab).observer.client(f.watch.workers.servers[0]).mget("lock"))


def was_lock_taken_early(f, name):
    """Whether another worker got the lock while the key that survived should have kept it out."""
    hold = hold_at_failover(f, name)
    until = min(hold.end or f.lab.now, hold.start + TTL_MS / 1000 - 0.01)
    later = [x["do"] for x in f.watch.script.steps if x["at"] > failover_time(f)]
    is_undisturbed = {"cli", "restart"}.isdisjoint(later)
    return is_undisturbed and any(failover_time(f) < x.start < until for x in f.watch.workers.holds)


LOCKS = {
    "(?:Two|Three) holders: (.*?) each believe": lambda f, names: (
        re.findall(r"worker-\d", names) == [each.name for each in f.watch.workers.holders]
    ),
    "Two holders": lambda f: len(f.watch.workers.holders) == 2,
    "Nobody tells @": lambda f, name: f.watch.workers.members[name].hold,
    "@ is frozen and doesn't know": lambda f, name: f.watch.workers.members[name].hold,
    "workers take turns": lambda f: len(f.watch.workers.holders) <= 1,
    "became a second holder\\. @": lambda f, name: f.watch.workers.holds[-1].worker != name,
    "@ is the new master": lambda f, name: f.watch.workers.servers == [name],
    "already had a copy of @'s key, so the lock survived": lambda f, name: (
        not was_lock_taken_early(f, name)
    ),
    "had no copy of @'s key, so that lock was lost": lambda f, name: (
        hold_at_failover(f, name).end is not None or name not in lock_on_master(f)
    ),
    "replica is taking over": lambda f: any(
        x.kind == "failover" and f.lab.now - x.time < 0.2 for x in f.watch.workers.events
    ),
    "Nobody is working": lambda f: not f.watch.workers.holders,
    'the key says "@': lambda f, name: any(x.worker in name for x in f.watch.workers.holds),
    "^@ [^.]*\\. (There were two|The lock didn't)": lambda f, name, news: any(
        (each.node, each.kind) == (name, "refused" if "two" in news else "overwrite")
        for each in f.watch.workers.events
    ),
    "counter stays too low by #": lambda f, count: (
        0
        < count
        == sum(x.outcome == "written" for x in f.watch.workers.holds) - f.watch.workers.row.value
    ),
    "No worker is running": lambda f: all(
        each.state != "running" for each in f.watch.workers.members.values()
    ),
}
