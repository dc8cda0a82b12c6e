"""The message for a mistyped name, such as that of a node or a fault.

Readers type these names into exercises and cells, so unlike other exceptions' messages, this one
is in their language.
"""

from collections.abc import Iterable
from difflib import get_close_matches

from redislab.i18n.messages import join_list, tr, tr_noop

_UNKNOWN = {
    "actor": tr_noop("no actor {name!r}"),
    "client": tr_noop("no client {name!r}"),
    "color": tr_noop("no color {name!r}"),
    "control": tr_noop("no control {name!r}"),
    "design": tr_noop("no design {name!r}"),
    "fault": tr_noop("no fault {name!r}"),
    "figure": tr_noop("no figure {name!r}"),
    "host": tr_noop("no host {name!r}"),
    "master": tr_noop("{name} is not a master"),
    "mode": tr_noop("unknown mode {name!r}"),
    "node": tr_noop("no node {name!r}"),
    "policy": tr_noop("unknown policy {name!r}"),
    "requirement": tr_noop("unknown requirement {name!r}"),
    "rule": tr_noop("unknown rule {name!r}"),
    "shard": tr_noop("unknown shard {name!r}"),
    "sharding": tr_noop("no sharding {name!r}"),
    "side": tr_noop("no side {name!r}"),
    "strategy": tr_noop("no strategy {name!r}"),
    "topic": tr_noop("no topic {name!r}"),
    "world": tr_noop("unknown world {name!r}"),
}


def unknown_name(kind: str, name: object, known: Iterable[str], *, meant: str = "") -> str:
    """Say that a name doesn't exist, list those that do, and suggest the closest one.

    Args:
        kind: What the name should stand for, such as "node".
        name: The name as it was given.
        known: The names that exist.
        meant: What to suggest instead of the closest name.
    """
    names = list(known)
    problem = tr(_UNKNOWN[kind], name=name)
    if not names:
        return problem
    available = join_list(names, conjunction=False)
    message = tr("{problem}; available: {names}", problem=problem, names=available)
    if not meant and (closest := closest_name(name, names)):
        meant = repr(closest)
    return tr("{problem}; did you mean {name}?", problem=message, name=meant) if meant else message


def closest_name(value: object, known: Iterable[str]) -> str:
    """Return the known name that a value resembles most, or "" if none is close."""
    if not isinstance(value, str):
        return ""
    word, names = value.strip().lower().replace("-", "_"), list(known)
    contained = [name for name in names if len(word) > 1 and name in word]
    return next(iter(get_close_matches(word, names, 1, 0.6) or contained), "")
