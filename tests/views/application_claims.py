"""The claims of the application view and the on-call game, checked against the records of requests.

Every sentence of these views needs a check, with or without a number (see `caption_claims.py`).
"""

import re
from itertools import combinations

from redislab.experiments.on_call import RECOVERED_SECONDS, RECOVERED_SHARE
from redislab.views.caching.sharded import SCHEMES


def is_close(value, shown):
    return abs(value - float(shown)) <= 0.06


def has_failure(f, words):
    return any(words in str(each.failure) for each in f.recent.failures)


def is_abandoned(query):
    return query.ended is None and not query.is_refused and query.request.failure


def cached_misses(f):
    """Return, for each recent read that got past the load balancer and missed, if it was stored."""
    misses = [each for each in f.recent.reads if each.steps and not each.is_hit]
    return [each.steps[-1].arguments[0] == "SET" and not each.failure for each in misses]


def served(f, seconds):
    return f.app.report(f.lab.now - seconds).success_rate


def just_did(f, *names):
    return any(x["do"] in names and f.lab.now - x["at"] < 5 for x in f.watch.script.steps)


def query_rate(f):
    """Return the rate of the last half second if it is far from capacity, else of the second."""
    latest = 2 * len(f.app.report(f.lab.now - 0.5).queries)
    return len(f.recent.queries) if 0.5 <= latest / f.database.capacity <= 1.5 else latest


def percent_remapped(f):
    """Return how many keys the script's latest change of the caches gave another owner."""
    made, script = f.watch.script.init_args, f.watch.script.steps
    *earlier, last = [x for x in script if x["do"] in ("add_cache", "remove_cache", "shard_by")]
    scheme = [made["sharding"], *(x["with"][0] for x in earlier if x["do"] == "shard_by")][-1]
    names = f.watch.caches
    old_names = {
        "add_cache": names[:-1],
        "remove_cache": sorted([*names, *last.get("with", ())]),
        "shard_by": names,
    }[last["do"]]
    old = SCHEMES[scheme](old_names, hash="md5")
    new = SCHEMES[f.watch.control_values()["sharding"]](names, hash="md5")
    keys = f.app.workload.all_keys()
    return 100 * sum(old.owner(key) != new.owner(key) for key in keys) / len(keys)


def reports_after(f, names, seconds):
    """Return, for each step, the shortest and the longest report that a duration can mean."""
    starts = [x["at"] for x in f.watch.script.steps if x["do"] in names]
    return [[f.app.report(at, at + float(seconds) + x) for x in (-0.06, 0.06)] for at in starts]


def is_count_after(f, names, seconds, count, measure):
    return any(measure(a) <= count <= measure(b) for a, b in reports_after(f, names, seconds))


def reads_sent(report, key=None):
    return sum(x.kind == "read" and key in {None, x.key} for x in report.queries)


def is_latency(f, ms):
    shown = float(str(ms).replace(",", ""))
    return any(abs(1000 * x.latency - shown) <= 0.5 for x in f.app.requests)


def is_run_of_failures(f, count, seconds):
    """Whether so many requests failed in a row within the time, beginning with a fault."""
    if f.watch.kind == "on-call":  # whose incident is not a step
        return count == len(f.app.report().failures[:count])
    return is_count_after(f, FAULTS, seconds, count, lambda report: len(report.failures))


def failed_deletes(f):
    return sum(x.kind == "update" and len(x.steps) == 2 for x in f.app.report().failures)


def last_fault_at(f):
    return max(x["at"] for x in f.watch.script.steps if x["do"] in FAULTS)


def stalls(f):
    """Return the commands that SLOWLOG GET shows with 100 ms or more."""
    entries = f.lab.client(socket_timeout=30).slowlog_get(128)
    return {each["command"].decode()[:40] for each in entries if each["duration"] >= 100_000}


def is_blame_right(f, culprits, innocent):
    named = set(re.findall(r"“(.*?)\N{HORIZONTAL ELLIPSIS}?”", culprits))
    return named <= stalls(f) and innocent not in named


def has_concurrent_queries(f):
    """Return, for each expiry, whether the database then had two queries for the key at once."""
    last = [x for x in f.watch.script.steps if x["do"] == "expire"]
    key = [*last[-1]["with"], ""][0] or f"{f.app.workload.prefix}1"
    found = []
    for step in last:
        reads = [x for x in f.app.report(step["at"]).queries if (x.kind, x.key) == ("read", key)]
        found.append(any(b.sent < (a.ended or f.lab.now) for a, b in combinations(reads, 2)))
    return found


def overlaps_another_action(f):
    """Whether the script has two steps, of which an earlier one can have outlasted the latest."""
    quiet = {"say", "follow", "zero_clock"}
    return sum(x["do"] not in quiet for x in f.watch.script.steps) > 1


FAULTS = {"kill", "pause", "cut", "kill_master", "cut_for"}

RESULTS = {
    "In the ([\\d.]+) s after the flush, # reads? missed": lambda f, seconds, count: is_count_after(
        f, {"flush"}, seconds, count, reads_sent
    ),
    "In the ([\\d.]+) s after (\\S+) expired, the database got #": lambda f, seconds, key, count: (
        is_count_after(f, {"expire"}, seconds, count, lambda report: reads_sent(report, key))
    ),
    "Each request that missed sent its own": lambda f: any(has_concurrent_queries(f)),
    "Single flight made": lambda f: not all(has_concurrent_queries(f)),
    "slowest request took ([\\d.,]+) ms": is_latency,
    "took ([\\d.,]+) ms\\. Nobody had to wait long": lambda _, ms: float(ms) <= 100,
    "After “(.*?)”, .*? Redis runs only one command": lambda f, command: command in stalls(f),
    "slow log blames (.*?”)(?:, not “(.*?)”)?\\.": is_blame_right,
    "“(?:DEL|UNLINK) (\\S+)” found nothing to delete": lambda f, key: (
        not f.lab.client().exists(key)
    ),
    "This overlapped with another action": overlaps_another_action,
    "No replica has taken over yet": lambda f: not any(map(f.is_master, f.lab.nodes)),
    "No request has failed": lambda f: not f.app.report(last_fault_at(f)).failures,
    "# requests? failed in ([\\d.]+) s": is_run_of_failures,
    "Meanwhile, # requests? failed": lambda f, count: any(
        len(f.app.report(x["at"]).failures) >= count for x in f.watch.script.steps
    ),
    "# updates? w\\w+ saved, but": lambda f, count: 0 < count <= failed_deletes(f),
    "The cache is back": lambda f: (
        not f.lab.cuts and all(f.state(name) == "running" for name in f.lab.nodes)
    ),
    "Every server is down\\. No replica is left": lambda f: (
        not any(
            f.state(name) in {"running", "paused"}
            for name in f.lab.nodes
            if name.startswith("redis")
        )
    ),
    "the cache is not in use": lambda f: f.watch.strategy == "no cache",
    "The key \\S+ wasn't cached": lambda f: just_did(f, "expire"),
}

APPLICATION = {
    **RESULTS,
    "Now #% of the keys map": lambda f, percent: abs(percent_remapped(f) - percent) <= 0.5,
    "cache was just flushed": lambda f: just_did(f, "flush"),
    "The key \\S+ has just expired": lambda f: just_did(f, "expire"),
    "“.*” was just sent": lambda f: just_did(f, "cli", "command", "time_command"),
    "Every row was just loaded": lambda f: just_did(f, "warm"),
    "has switched to “(.*?)”": lambda f, name: f.watch.strategy == name,
    "Now all reads ask for rows that exist": lambda f: not f.app.workload.missing,
    "Now #% of the reads ask": lambda f, percent: round(100 * f.app.workload.missing) == percent,
    "queue has no limit now": lambda f: f.database.queue_limit is None,
    "queue now has a limit of #": lambda f, limit: f.database.queue_limit == limit,
    "settings have changed: \\S+(?:, \\S+)*": lambda f: just_did(f, "change"),
    "@ is not answering": lambda f, name: f.state(name) == "running",
    "@ is the new master": lambda f, name: f.is_master(name),
    "@ still acts as a master": lambda f, name: f.is_master(name),
    "@ and @ both act as masters": lambda f, *names: all(map(f.is_master, names)),
    "Users send ([\\d.,]+) requests": lambda f, rate: f.app.workload.rate == float(rate),
    "No requests are arriving": lambda f: not f.recent.reads and not f.app.workload.rate,
    "Most requests fail": lambda f: f.recent.success_rate < 0.5,
    "Some requests fail": lambda f: 0.499 <= f.recent.success_rate < 1,
    "requests fail: (.*?)\N{HORIZONTAL ELLIPSIS}?$": lambda f, cause: any(
        (failure.detail or failure.problem if f.watch.strategy else str(failure))
        .replace("`", "")
        .startswith(cause)
        for failure, _ in f.recent.causes
    ),
    "database is restarting": lambda f: f.lab.now < f.database._down_until,
    "database has (?:just restarted|refused queries)": lambda f: has_failure(f, "DatabaseBusy"),
    "Queries wait in the queue, and users give up after ([\\d.]+) s": lambda f, seconds: (
        f.database.queue_length and f.app.workload.timeout == float(seconds)
    ),
    "answers that nobody reads": lambda f: any(map(is_abandoned, f.database.queries)),
    "queue is limited to #": lambda f, limit: (
        f.database.queue_limit == limit and has_failure(f, "queue is full")
    ),
    "longer than its new limit": lambda f: f.database.queue_length > f.database.queue_limit,
    "get in wait at most ([\\d.]+) s": lambda f, seconds: (
        f.database.queue_length / f.database.capacity <= float(seconds) + 0.06
    ),
    "gets more than the # queries a second": lambda f, capacity: (
        query_rate(f) > f.database.capacity
        and round(f.database.capacity) == capacity
        and f.database.queue_length
    ),
    "working off a backlog": lambda f: (
        f.database.queue_length and query_rate(f) <= f.database.capacity
    ),
    "recently read stale values": lambda f: f.app.report(f.lab.now - 11).stale_reads,
    "Requests succeed, but some of them are slow": lambda f: (
        f.recent.success_rate > 0.98 and f.recent.percentile(100) > 2 * f.database.latency
    ),
    "cache answers most reads": lambda f: f.recent.hit_rate > 0.5,
    "Many reads miss the cache": lambda f: (
        f.recent.reads and f.recent.hit_rate <= 0.5005 and f.watch.strategy != "no cache"
    ),
    "database keeps up": lambda f: (
        f.database.queue_length <= f.database.capacity
        and len(f.recent.queries) <= f.database.capacity
    ),
    "database is at its limit": lambda f: len(f.recent.queries) > f.database.capacity,
}

ON_CALL = {
    **APPLICATION,
    "3:07 a\\.m\\. All is quiet": lambda f: served(f, 3) >= RECOVERED_SHARE,
    "Redis is down": lambda f: f.state(f.lab.node.name) != "running",
    "Redis is back up, but too many requests fail": lambda f: (
        f.state(f.lab.node.name) == "running" and served(f, 3) < RECOVERED_SHARE
    ),
    "Press “Take the call” to start the clock": lambda f: f.lab.now == f.watch.paged_at,
    "serve #% of all users for # seconds": lambda _, percent, seconds: (
        (percent / 100, seconds) == (RECOVERED_SHARE, RECOVERED_SECONDS)
    ),
    "Enough users are served\\. Now it has to stay": lambda f: served(f, 3) >= RECOVERED_SHARE,
    "Resolved: you brought the site back in # seconds": lambda f, seconds: any(
        f.app.report(end - RECOVERED_SECONDS, end).success_rate >= RECOVERED_SHARE
        for end in (f.watch.paged_at + seconds + tenths / 10 for tenths in range(-15, 6))
    ),
    "Time is up": lambda f: f.lab.now - f.watch.paged_at >= 180,
    "You handed over the pager": lambda f: any(x["do"] == "give_up" for x in f.watch.script.steps),
    "load balancer admits #%": lambda f, percent: f.watch.site.settings["admit"] == percent,
    "Queries still wait ([\\d.]+) s, so their answers come too late": lambda f, seconds: (
        is_close(f.database.queue_length / f.database.capacity, seconds)
        and float(seconds) >= f.app.workload.timeout
    ),
    "each miss adds a key": lambda f: set(cached_misses(f)) == {True},
    "Only some misses are answered": lambda f: set(cached_misses(f)) == {True, False},
}
