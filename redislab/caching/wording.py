"""Show the problems of failures and the names of actors in the reader's language.

Both are identifiers, which programs compare, so they stay English until they are displayed.
"""

import re

from redislab.i18n import tr, tr_noop, trc
from redislab.i18n.spacing import columns

# The values of `Failure.problem`. Each has at most one placeholder.
CANCELED = tr_noop("was canceled")
ABORTED = tr_noop("was aborted because the lab was stuck")
NEVER_FINISHES = tr_noop("never finishes")
RAISED = tr_noop("raised {exception}")
TIMED_OUT = tr_noop("timed out after {seconds} s")
STILL_WAITING = tr_noop("was still waiting after {seconds} s")
NOT_RETURNED = tr_noop("hasn't returned after {seconds} s, and waits")
RETURNED = tr_noop("returned {value}")
RETURNED_COROUTINE = tr_noop("returned a coroutine")
WRONG_VALUE = tr_noop("returned a wrong value")
"""The problem of a `get` that returned a value which its row never had."""
NOT_SAVED = tr_noop("returned without saving the value")
"""The problem of an `update` that returned although the database lacks its value."""
CRASHED = "crashed"
"""The problem of a request that has reached its `Arrival.crash_before`."""

_FIXED = (CANCELED, ABORTED, NEVER_FINISHES, RETURNED_COROUTINE, WRONG_VALUE, NOT_SAVED)
_TEMPLATES = (RAISED, TIMED_OUT, STILL_WAITING, NOT_RETURNED, RETURNED)


def problem_text(problem: str) -> str:
    """Translate a failure's problem. One that isn't listed here is returned as it is."""
    if problem == CRASHED:
        return trc("request", "crashed")
    if problem in _FIXED:
        return tr(problem)
    for template in _TEMPLATES:
        before, name, after = re.split("[{}]", template)
        if problem.startswith(before) and problem.endswith(after):
            return tr(template, **{name: problem.removeprefix(before).removesuffix(after)})
    return problem


def actor_label(actor: str) -> str:
    """Translate the name of an actor or a store, such as "reader 2". Other names stay."""
    labels = {
        "reader": trc("actor", "reader"),
        "writer": trc("actor", "writer"),
        "other writer": trc("actor", "other writer"),
        "request": trc("actor", "request"),
        "worker": trc("actor", "worker"),
        "admin": trc("actor", "admin"),
        "lab": trc("actor", "lab"),
        "cache": trc("actor", "cache"),
        "cache replica": trc("actor", "cache replica"),
        "database": trc("actor", "database"),
        "replica": trc("actor", "replica"),
    }
    role, _, number = actor.rpartition(" ")
    if role in labels and number.isdecimal():
        return f"{labels[role]} {number}"
    return labels.get(actor, actor)


def padded(text: str, width: int) -> str:
    """Add spaces to a text until it fills some columns of a terminal."""
    return text + " " * (width - columns(text))
