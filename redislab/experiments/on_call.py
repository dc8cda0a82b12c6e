"""A site that stays down after its cache is back, and the commands of its operator (lesson 7.9).

The failure is metastable. With an empty cache the database's queue fills up, so every answer comes
after its request has timed out, so nothing is ever stored in the cache. Only a change that lets
some queries finish in time ends it: admitting fewer requests, or a much shorter queue. A restart
of the database lets only a few finish, so it takes several, and a TTL that outlasts them all.
"""

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.guard import Failure
from redislab.caching.report import Report
from redislab.caching.wording import padded
from redislab.caching.workload import Workload
from redislab.i18n import tr, tr_noop, trc
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.scenarios.validation import require, require_number

RATE = 50
KEYS = 250
TIMEOUT_SECONDS = 1.0
WORKERS = 2
QUERY_SECONDS = 0.2
INITIAL_TTL_SECONDS = 40
TTL_FACTORS = (0.75, 1.25)
"""The range of the jitter, as factors of the TTL."""
OUTAGE_SECONDS = 2.0
RESTART_SECONDS = {"cache": 0, "app": 5, "database": 8}
RECOVERED_SHARE = 0.95
RECOVERED_SECONDS = 10
"""The site has recovered when it has served `RECOVERED_SHARE` of all users for this long."""

# Each setting's initial value, minimum, maximum and description.
_SETTINGS = {
    "admit": (100, 0, 100, tr_noop("percent of requests that the load balancer lets in")),
    "queue": (100, 0, 1000, tr_noop("queries that may wait for the database")),
    "retries": (0, 0, 3, tr_noop("extra tries after a request fails")),
    "ttl": (INITIAL_TTL_SECONDS, 1, 3600, tr_noop("seconds that a value stays in the cache")),
}
# The line of `status` that counts a failure, by a part of its problem or its exception's message.
_ERROR_LINES = {
    "timed out": tr_noop("{count} timed out"),
    "DatabaseBusyError": tr_noop("{count} refused by the database"),
    "UnavailableError": tr_noop("{count} refused by the load balancer"),
    "ConnectionError": tr_noop("{count} could not reach the cache"),
    "wrong value": tr_noop("{count} got a wrong value from the cache"),
}
_OTHER_ERRORS_LINE = tr_noop("{count} other errors")
_PART_ALIASES = {"redis": "cache", "application": "app", "db": "database"}
_STATUS_SECONDS = 5
_LINE_LENGTH_MAX = 24


class UnavailableError(Exception):
    """The load balancer turned a request away, as with HTTP status 503."""


@dataclass(frozen=True)
class Change:
    """Something that the operator changed.

    Attributes:
        time: The lab time.
        verb: "restart", "set", or "type" for a command at the prompt of Redis.
        target: The part or the setting. For a typed command, it is "cache" if the command emptied
            the cache, "pause" if it stalled all clients, and otherwise "redis".
        value: The setting's new value; None for the other verbs.
        line: The typed command.
    """

    time: float
    verb: str
    target: str
    value: int | None = None
    line: str = ""

    def __str__(self) -> str:
        if len(self.line) > _LINE_LENGTH_MAX:
            return f"{self.line[:_LINE_LENGTH_MAX]}\N{HORIZONTAL ELLIPSIS}"
        if self.line:
            return self.line
        return f"{self.verb} {self.target}" + ("" if self.value is None else f" {self.value}")


class SuccessRates(list[float]):
    """The share of users served in each of several periods that follow each other.

    Attributes:
        step: The length of each period, in seconds.
    """

    def __init__(self, shares: Iterable[float], step: float) -> None:
        super().__init__(shares)
        self.step = step

    @property
    def seconds(self) -> float:
        """The length of all periods together."""
        return len(self) * self.step


class Site:
    """A healthy site: 50 requests a second, a warm cache, and a database that can answer 10.

    Args:
        lab: A lab with one Redis server.
        speed: How many times faster than the lab's clock the site lives, to shorten runs in real
            time. The durations that its methods take and return are on the site's clock.
        warm: False starts the site with an empty cache instead.

    Attributes:
        app: The application.
        settings: The current value of each setting of the `set` command.
        changes: What the operator has changed so far.
        cache_back_at: The lab time at which the cache came back; None before `lose_cache`.
    """

    def __init__(self, lab: Lab, speed: float = 1, *, warm: bool = True) -> None:
        require(require_number(speed, "speed") > 0, "speed must be above zero")
        self.settings: dict[str, float] = {
            name: initial for name, (initial, *_) in _SETTINGS.items()
        }
        self.changes: list[Change] = []
        self.cache_back_at: float | None = None
        self._lab, self._speed = lab, speed
        self._random = Random(f"site {lab.seed}")
        self._app_down_until = -math.inf
        self._seconds_judged = RECOVERED_SECONDS - 1
        self._recovered_after: int | None = None
        self.app = Application(
            lab,
            self._get,
            workload=Workload(rate=RATE * speed, keys=KEYS, timeout=TIMEOUT_SECONDS / speed),
            database=Database(
                workers=WORKERS, latency=QUERY_SECONDS / speed, queue_limit=_SETTINGS["queue"][0]
            ),
            cache={"retry": Retry(NoBackoff(), 1)},
        )
        # On a site that has been up for a while, the keys are of all ages.
        self._ttl_factors = (0.01, 1.0)
        if warm:
            self.app.warm()
        self._ttl_factors = TTL_FACTORS
        self.app.start()

    def run(self, seconds: float) -> Report:
        """Let some seconds pass, and report on them."""
        return self.app.run(seconds / self._speed)

    def success_rates(self, seconds: float, step: float = 1) -> SuccessRates:
        """Let some seconds pass, and return the share of users served in each `step` seconds.

        Raises:
            ValueError: Not even one step fits into these seconds.
        """
        require(0 < step <= seconds, "step must be above zero, and at most seconds")
        steps = range(int(seconds / step))
        return SuccessRates((self.run(step).success_rate for _ in steps), step)

    def hit_rate(self, seconds: float) -> float | None:
        """Return the recent hit rate of the requests that were let in; None if there were none."""
        reads = self.app.report(self._lab.now - seconds / self._speed, self._lab.now).reads
        hits = [each.is_hit for each in reads if not _is_turned_away(each.failure)]
        return sum(hits) / len(hits) if hits else None

    def lose_cache(self) -> None:
        """Kill Redis, and start it again two seconds later, empty."""
        self._lab.kill()
        self.run(OUTAGE_SECONDS)
        self.restore_cache()

    def restore_cache(self) -> None:
        """Start Redis again after it was killed. Recovery is timed from this moment."""
        self._lab.restart(wipe=True)
        self.cache_back_at = self._lab.now
        self._seconds_judged, self._recovered_after = RECOVERED_SECONDS - 1, None

    @property
    def recovered_after(self) -> int | None:
        """The seconds from the cache's return until the site had recovered; None until then."""
        if self.cache_back_at is None:
            return None
        elapsed = (self._lab.now - self.cache_back_at) * self._speed
        while self._recovered_after is None and self._seconds_judged + 1 <= elapsed:
            self._seconds_judged += 1
            end = self.cache_back_at + self._seconds_judged / self._speed
            report = self.app.report(end - RECOVERED_SECONDS / self._speed, end)
            if report.requests and report.success_rate >= RECOVERED_SHARE:
                self._recovered_after = self._seconds_judged
        return self._recovered_after

    def run_until_recovered(self, seconds: int) -> bool:
        """Run until the site has recovered, but at most for some seconds. Return whether it has."""
        for _ in range(seconds):
            if self.recovered_after is not None:
                break
            self.run(1)
        return self.recovered_after is not None

    def execute(self, line: str) -> str:
        """Run an operator's command, and return its output. `help` lists the commands.

        Raises:
            ValueError: There is no such command, or a value is out of range.
        """
        match line.lower().split():
            case ["help" | "?"]:
                return self._help()
            case ["status"]:
                return self._status()
            case ["restart", part] if part in RESTART_SECONDS or part in _PART_ALIASES:
                return self._restart(_PART_ALIASES.get(part, part))
            case ["set", name, value] if name in _SETTINGS:
                return self._set(name, value)
            case ["restart", *_]:
                raise _usage_error(f"restart {'|'.join(RESTART_SECONDS)}")
            case ["set", *_]:
                raise _usage_error(f"set {'|'.join(_SETTINGS)} NUMBER")
        problem = tr_noop("unknown command. Type help, or switch this prompt to Redis.")
        raise translated_refusal(ValueError, problem)

    async def _get(self, cache: Any, db: Database, key: str) -> str | None:
        is_admitted = self._random.random() * 100 < self.settings["admit"]
        if not is_admitted or self._lab.now < self._app_down_until:
            raise UnavailableError
        value: str | None = await cache.get(key)
        if value is None:
            value = await db.read(key)
            ttl = self.settings["ttl"] * self._random.uniform(*self._ttl_factors) / self._speed
            await cache.set(key, value, px=math.ceil(ttl * 1000))
        return value

    def _help(self) -> str:
        commands = [
            ("status", tr("the last five seconds in numbers")),
            ("restart PART", ", ".join(RESTART_SECONDS)),
            *(
                (
                    f"set {name} N",
                    tr(
                        "{setting} (now {value})",
                        setting=tr(description),
                        value=self.settings[name],
                    ),
                )
                for name, (*_, description) in _SETTINGS.items()
            ),
        ]
        return "\n".join(f"{usage:<15}{description}" for usage, description in commands)

    def _status(self) -> str:
        since, database = self._lab.now - _STATUS_SECONDS / self._speed, self.app.database
        report = self.app.report(since)
        errors = Counter(_error_line(each.failure) for each in report.failures if each.failure)
        took = [
            each.ended - each.sent for each in database.queries if each.ended and each.ended > since
        ]
        queries = tr(
            "{answered} answered, {waiting} waiting",
            answered=len(took),
            waiting=database.queue_length,
        )
        if took:
            mean = sum(took) / len(took) * self._speed
            queries = tr(
                "{queries}, {seconds:.1f} s from query to answer", queries=queries, seconds=mean
            )
        served = len(report.requests) - len(report.failures)
        requests = tr(
            "{count} served, with a timeout of {seconds:g} s", count=served, seconds=TIMEOUT_SECONDS
        )
        rows = [
            (trc("report", "requests"), requests),
            *(("", tr(line, count=count)) for line, count in errors.most_common()),
            (trc("report", "database"), queries),
        ]
        heading = tr("In the last {seconds} seconds:", seconds=_STATUS_SECONDS)
        return "\n".join([heading, *(padded(name, 10) + text for name, text in rows)])

    def _restart(self, part: str) -> str:
        self.changes.append(Change(self._lab.now, "restart", part))
        downtime = RESTART_SECONDS[part] / self._speed
        if part == "cache":
            self._lab.restart(wipe=True)
            return tr("Redis has restarted.")
        if part == "app":
            self._app_down_until = self._lab.now + downtime
            self.app.restart()
        else:
            self._lab.run(self.app.database.restart(downtime))
        return tr("Restarting, which takes {seconds} seconds.", seconds=RESTART_SECONDS[part])

    def _set(self, name: str, text: str) -> str:
        _, minimum, maximum, _ = _SETTINGS[name]
        digits = text.removesuffix("%") if name == "admit" else text
        is_number = digits.isdecimal() and len(digits) <= len(str(maximum))
        if not is_number or not minimum <= int(digits) <= maximum:
            problem = tr_noop("{setting} takes a whole number from {minimum} to {maximum}")
            raise translated_refusal(
                ValueError, problem, setting=name, minimum=minimum, maximum=maximum
            )
        value = self.settings[name] = int(digits)
        self.changes.append(Change(self._lab.now, "set", name, value))
        if name == "queue":
            self.app.database.queue_limit = value
        elif name == "retries":
            self.app.workload = replace(self.app.workload, retries=value)
        return "OK"


def _usage_error(usage: str) -> ValueError:
    return translated_refusal(ValueError, tr_noop("usage: {usage}"), usage=usage)


def _is_turned_away(failure: Failure | None) -> bool:
    return failure is not None and UnavailableError.__name__ in failure.problem


def _error_line(failure: Failure) -> str:
    text = f"{failure.problem}: {failure.detail}"
    return next((line for part, line in _ERROR_LINES.items() if part in text), _OTHER_ERRORS_LINE)
