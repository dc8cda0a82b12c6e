"""Find out when a lab's keys expire, and let that much time pass cheaply."""

import math
from collections.abc import Iterable
from itertools import pairwise

from redislab.caching.application import Application
from redislab.caching.requests import Request
from redislab.labs.core.limits import MAX_RUN_SECONDS
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab

_SIMULATED_SECONDS_MAX = 75.0
_REAL_SECONDS_MAX = 3.0
_AWAKE_SECONDS = 10.0  # for background work, such as a delayed delete
_UNITS_PER_SECOND = {"EX": 1, "PX": 1000, "SETEX": 1, "PSETEX": 1000}


def expiry_times(lab: Lab) -> list[float]:
    """Return the lab times at which the keys of the lab's masters expire, in order."""
    times: list[float] = []
    observer = Internals(lab).observer
    for name in lab.nodes:
        if (observer.info(name) or {}).get("role") == "master":
            client = observer.client(name)
            pipeline = client.pipeline(transaction=False)
            for key in client.execute_command("KEYS", "*", NEVER_DECODE=True):  # type: ignore[no-untyped-call]
                pipeline.pttl(key)
            times += [lab.now + ms / 1000 for ms in pipeline.execute() if ms >= 0]
    return sorted(times)


def stored_ttls(requests: Iterable[Request]) -> list[float]:
    """Return the TTL in seconds of each `SET` with which a request stored its own key."""
    ttls = []
    for request in requests:
        for words in (x.arguments for x in request.steps if x.arguments[1:2] == (request.key,)):
            # SETEX and PSETEX have their TTL right after the key.
            options = pairwise(words[3:] if words[0] == "SET" else (words[0], *words[2:3]))
            ttls += [float(n) / _UNITS_PER_SECOND[x] for x, n in options if x in _UNITS_PER_SECOND]
    return ttls


def last_of_each_group(times: list[float], groups: int) -> list[float]:
    """Split sorted times at their widest gaps into at most so many groups, and return the ends."""
    gaps = sorted(pairwise([*times, math.inf]), key=lambda pair: pair[0] - pair[1])
    return sorted(before for before, after in gaps[:groups] if after - before > 0.01)


def longest_wait(lab: Lab) -> float:
    """Return the most seconds that are worth waiting for a key of this lab to expire."""
    if _can_skip(lab):
        return MAX_RUN_SECONDS
    return _SIMULATED_SECONDS_MAX if lab.world == "sim" else _REAL_SECONDS_MAX


def idle_until(app: Application, time: float) -> None:
    """Run an application's lab until a lab time. A simulated single server sleeps through most."""
    lab = app.lab
    if time - lab.now > 2 * _AWAKE_SECONDS and _can_skip(lab):
        app.advance(_AWAKE_SECONDS)
        if not app.pending:
            (node,) = lab.nodes
            lab.pause(node)  # its periodic work is all that idle time costs
            app.advance(min(time - lab.now - 1, MAX_RUN_SECONDS))
            lab.resume(node)
    if time > lab.now:
        app.advance(time - lab.now)


def _can_skip(lab: Lab) -> bool:
    # Other nodes would take a sleeping server for a dead one.
    return lab.world == "sim" and len(lab.nodes) == 1
