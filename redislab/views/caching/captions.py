"""Say in words what is happening to an application.

A caption leaves the measured figures to the charts. They change with every frame, which is too fast
for a sentence that people read, or that a screen reader announces. Only the result of a step has
numbers (`impacts.py`), because they no longer change.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.views.caching.meter import DatabaseState, Reading
from redislab.worlds.base import CLIENT

_FAILURES_NOTICED = 0.01  # the share of users
_MOST = 0.5
_QUEUE_NOTICED_SECONDS = 0.25
_SLOW_CACHE_SECONDS = 0.05  # beyond the time of two queries
_CAUSE_LENGTH_MAX = 110
_COMMAND_LENGTH_MAX = 40
_NODE_PROBLEMS = {
    "down": tr_noop("{node} is down."),
    "paused": tr_noop("{node} is frozen."),
    "silent": tr_noop("{node} is not answering."),
}


class Caption(NamedTuple):
    """The words above the picture.

    Attributes:
        text: The sentences.
        verdict: "good", "bad" or "", which sets the color.
    """

    text: str
    verdict: str = ""


def narrate(
    reading: Reading,
    cache_problem: str = "",
    *,
    is_problem_new: bool = False,
    was_stale: bool = False,
    uses_cache: bool = True,
) -> Caption:
    """Return the caption for a moment.

    Args:
        reading: The application's figures.
        cache_problem: A sentence about an outage or a second master, or "".
        is_problem_new: Whether some of the figures are from before that problem.
        was_stale: Whether a recent reading had stale reads.
        uses_cache: Whether the reads ask the cache at all.
    """
    trouble = _failures(reading, cache_problem) or _strain(reading, was_stale=was_stale)
    if cache_problem and is_problem_new and not (trouble and trouble.verdict):
        return Caption(cache_problem)  # good news may be out of date
    caption = trouble or _routine(reading, uses_cache=uses_cache)
    if not cache_problem:
        return caption
    return Caption(join_sentences([cache_problem, caption.text]), caption.verdict)


def is_calm(reading: Reading) -> bool:
    """Return whether requests are being answered, without failures, a backlog or long waits."""
    return reading.failure_rate == 0 and not _strain(replace(reading, stale=0), was_stale=False)


def with_result(result: Caption, cache_problem: str, *, was_stale: bool) -> Caption:
    """Give the result of a step, and what is still wrong."""
    stale = tr("Users have recently read stale values.") if was_stale else ""
    text = join_sentences([cache_problem, result.text, stale])
    return Caption(text, "bad" if was_stale else result.verdict)


def after_action(action: str, caption: Caption, cache_problem: str) -> Caption:
    """Say what was just done, and add only bad news, since good news may be out of date."""
    news = caption.text if caption.verdict else cache_problem
    return Caption(join_sentences([action, news]), caption.verdict)


def describe_outage(nodes: Sequence[Mapping[str, Any]], cuts: Sequence[tuple[str, str]]) -> str:
    """Say which node is down or out of reach, or return "" if none is."""
    masters = running_masters(nodes)
    # An old master is old news once its successor has failed too.
    outdated = {node.get("replaces") for node in nodes if node["name"] not in masters}
    has_sentinels = any(node["role"] == "sentinel" for node in nodes)
    servers = [node for node in nodes if node["role"] in {"master", "replica"}]
    if has_sentinels and all(node["state"] == "down" for node in servers):
        return tr("Every server is down. No replica is left to take over.")
    for node in sorted(nodes, key=lambda node: node["name"] in outdated):
        name = node["name"]
        if node["state"] in _NODE_PROBLEMS:
            news = [
                tr("{master} is the new master.", master=new)
                for new, old in masters.items()
                if old and old in {name, node.get("replaces")} and new != node.get("replaces")
            ]
            if not news and node.get("replaces") in masters:
                news = [tr("{master} still acts as a master.", master=node["replaces"])]
            if has_sentinels and not masters:
                news = [tr("No replica has taken over yet, so the application has no master.")]
            return join_sentences([tr(_NODE_PROBLEMS[node["state"]], node=name), *news])
        if (CLIENT, name) in cuts:
            return tr("The application is cut off from {node}.", node=name)
    return ""


def describe_second_master(nodes: Sequence[Mapping[str, Any]]) -> str:
    """Say that a replaced master runs beside its successor, or return "" if none does."""
    masters = running_masters(nodes)
    for new, old in masters.items():
        if old in masters:
            return tr("{old} and {new} both act as masters.", old=old, new=new)
    return ""


def describe_command(line: str) -> str:
    """Say that a command was sent."""
    return tr("“{command}” was just sent.", command=short_command(line))


def short_command(line: str) -> str:
    """Return as much of a command as fits into a caption."""
    return _shortened(line, _COMMAND_LENGTH_MAX)


def describe_change(settings: Mapping[str, Any]) -> str:
    """Say which settings of the workload or the database have changed."""
    match list(settings.items()):
        case [("rate", rate)]:
            return tr("Users send {rate:,g} requests a second.", rate=rate)
        case [("missing", 0)]:
            return tr("Now all reads ask for rows that exist.")
        case [("missing", share)]:
            return tr("Now {share:.0%} of the reads ask for rows that don't exist.", share=share)
        case [("queue_limit", None)]:
            return tr("The database's queue has no limit now.")
        case [("queue_limit", limit)]:
            return tr("The database's queue now has a limit of {limit:,}.", limit=limit)
    changes = ", ".join(f"{name}={value}" for name, value in settings.items())
    return tr("The settings have changed: {changes}.", changes=changes)


def running_masters(nodes: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Map the name of each running master to the master that it has replaced, or to ""."""
    return {
        node["name"]: node.get("replaces", "")
        for node in nodes
        if (node["role"], node["state"]) == ("master", "running")
    }


def newest_master(nodes: Sequence[Mapping[str, Any]]) -> str:
    """Return the name of a running master, of two the one that replaced the other, or ""."""
    masters = running_masters(nodes)
    return max(masters, key=lambda name: masters[name] in masters, default="")


def _shortened(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[:length]}\N{HORIZONTAL ELLIPSIS}"


def _failures(reading: Reading, cache_problem: str) -> Caption | None:
    failure_rate = reading.failure_rate or 0
    if failure_rate < _FAILURES_NOTICED:
        return None
    database = reading.database
    share = tr("Most requests fail") if failure_rate > _MOST else tr("Some requests fail")
    failures = tr("{requests_fail}.", requests_fail=share)
    wait = database.queued / database.capacity
    if reading.cause_kind == "restart":
        text = tr_noop("{requests_fail}, because the database has just restarted.")
        if reading.is_restarting:
            text = tr_noop("{requests_fail}, because the database is restarting.")
        return Caption(tr(text, requests_fail=share), "bad")
    if wait > reading.timeout or (wait > reading.timeout / 2 and reading.cause_kind == "timeout"):
        text = tr_noop("Queries wait in the queue, and users give up after {seconds:g} s.")
        if database.abandoned:
            text = tr_noop(
                "Queries wait in the queue, and users give up after {seconds:g} s, so the database"
                " works on answers that nobody reads."
            )
        return Caption(join_sentences([failures, tr(text, seconds=reading.timeout)]), "bad")
    if database.limit is not None and reading.cause_kind == "queue full":
        return _refusals(database, database.limit, share)
    if cache_problem:
        return Caption(failures, "bad")
    cause = _shortened(reading.cause.partition("\n")[0].replace("`", ""), _CAUSE_LENGTH_MAX)
    return Caption(tr("{requests_fail}: {cause}", requests_fail=share, cause=cause), "bad")


def _refusals(database: DatabaseState, limit: int, share: str) -> Caption:
    if database.queued < limit // 2:  # the cause is up to a second old
        text = tr("{requests_fail}, because the database has refused queries.", requests_fail=share)
        return Caption(text, "bad")
    if database.queued > limit:
        text = tr(
            "{requests_fail} at once, because the queue is still longer than its new limit.",
            requests_fail=share,
        )
        return Caption(text, "bad")
    text = tr(
        "{requests_fail} at once, because the queue is limited to {limit:,}. The queries that get"
        " in wait at most {seconds:.1f} s.",
        requests_fail=share,
        limit=limit,
        seconds=limit / database.capacity,
    )
    return Caption(text)


def _strain(reading: Reading, *, was_stale: bool) -> Caption | None:
    database = reading.database
    if database.queued / database.capacity > _QUEUE_NOTICED_SECONDS:
        if _is_overloaded(reading):
            text = tr(
                "The database gets more than the {capacity:,.0f} queries a second that it can"
                " finish, so they pile up in its queue.",
                capacity=database.capacity,
            )
            return Caption(text, "bad")
        return Caption(tr("The database is working off a backlog."))
    if reading.stale or was_stale:
        text = tr("Users have recently read stale values: the database had newer ones.")
        return Caption(text, "bad")
    slow = 2 * database.workers / database.capacity + _SLOW_CACHE_SECONDS
    if reading.p99 is not None and reading.p99 > slow + _QUEUE_NOTICED_SECONDS:
        return Caption(tr("Requests succeed, but some of them are slow."))
    return None


def _is_overloaded(reading: Reading) -> bool:
    """Whether queries arrive faster than the database can finish them.

    The last second's rate is late for both ends of a burst. The latest rate is noisier, so it
    decides only when it is far from the capacity.
    """
    capacity, latest = reading.database.capacity, reading.latest_queries
    if latest is not None and abs(latest - capacity) > capacity / 2:
        return latest > capacity
    return reading.queries > capacity


def _routine(reading: Reading, *, uses_cache: bool) -> Caption:
    if reading.hit_rate is None:
        if reading.rate:
            return Caption(tr("Users send {rate:,g} requests a second.", rate=reading.rate))
        return Caption(tr("No requests are arriving."))
    is_warm = reading.hit_rate > _MOST
    cache = tr("The cache answers most reads.") if is_warm else tr("Many reads miss the cache.")
    load = tr("The database keeps up with its queries.")
    if reading.queries > reading.database.capacity:
        load = tr("The database is at its limit.")
    return Caption(join_sentences([cache if uses_cache else "", load]))
