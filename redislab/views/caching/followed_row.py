"""Follow one row of an application: its value in the database, and its copy in the cache."""

from collections import deque
from collections.abc import Mapping, Sequence
from typing import Any

from redislab.caching.application import Application
from redislab.caching.requests import DATABASE, Request
from redislab.labs.internals import Internals
from redislab.views.caching.captions import running_masters
from redislab.views.caching.impacts import has_lost_its_delete
from redislab.views.core.followed_keys import FollowedKeys, StoredKey

_FAILURES_MAX = 100  # the latest ones are remembered
_NAMED_SECONDS = 15.0  # for which a row that the reader has named is shown
_INSTANT = 1e-9  # more can still fail at the present time


class FollowedRow:
    """Reads a row for each frame. A row whose delete has failed takes its place while it is stale.

    What it returns doesn't depend on when it was read before, so a replay shows the same.

    Args:
        app: The application.
        key: The key of the row.
        ttl: The seconds for which the application caches a value.
    """

    def __init__(self, app: Application, key: str, ttl: float) -> None:
        self._app, self._key, self._ttl = app, key, ttl
        self._followed = FollowedKeys(app.lab)
        self._failed: deque[Request] = deque(maxlen=_FAILURES_MAX)
        self._checked_until = app.lab.now
        self._named, self._named_until = "", app.lab.now

    def prefer(self, key: str) -> None:
        """Show this row before any other for some seconds, if the database has it."""
        if self._app.database.peek(key) is not None:
            self._named, self._named_until = key, self._app.lab.now + _NAMED_SECONDS

    def read(self, nodes: Sequence[Mapping[str, Any]], *, is_own_code: bool) -> dict[str, Any]:
        """Return what to add to a frame: `followed`, and `failed_delete` with such a row's key.

        It adds `no_retry` if nothing will repeat that delete. A named strategy never does, so only
        a user's retry can. What the reader's own code will do is unknown.
        """
        if Internals(self._app.lab).is_attached:
            return {}
        since, self._checked_until = self._checked_until, self._app.lab.now - _INSTANT
        failures = self._app.report(since, max(since, self._checked_until)).failures
        self._failed.extend(filter(has_lost_its_delete, failures))
        servers, database = cache_holders(nodes), self._app.database
        named = self._named if self._app.lab.now < self._named_until else ""
        failed = [each for each in self._failed if not named or each.key == named]
        undeleted = self._oldest_undeleted(failed, servers)
        key = named or undeleted or self._key
        others = {DATABASE: lambda each: StoredKey(database.peek(each))}
        state: dict[str, Any] = self._followed.read([key], servers, others)
        for copy in state["followed"][key].values():
            if copy and "ttl" in copy:  # its countdown began before the row was followed
                copy["full_ttl"] = self._ttl
        may_retry = is_own_code or any(each.is_retried for each in failed if each.key == key)
        if undeleted and not may_retry:
            state["no_retry"] = True
        return state | ({"failed_delete": key} if undeleted else {})

    def _oldest_undeleted(self, failed: Sequence[Request], servers: Sequence[str]) -> str:
        """Return the key of the first failed delete whose outdated copy is still cached, or ""."""
        keys = list(dict.fromkeys(each.key for each in failed))
        observer, database = Internals(self._app.lab).observer, self._app.database
        cached_versions = {
            key: database._version_of(key, copy.value)
            for name in (servers if keys else ())
            for key, copy in zip(keys, observer.stored_keys(name, keys), strict=True)
            if copy and copy.value is not None
        }
        for update in failed:
            if 0 < (cached_versions.get(update.key) or 0) < (update.version or 0):
                return update.key
        return ""


def cache_holders(nodes: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the running masters, or else a replica, whose copy a failover would bring back."""
    replicas = [x["name"] for x in nodes if (x["role"], x["state"]) == ("replica", "running")]
    return list(running_masters(nodes)) or replicas[:1]
