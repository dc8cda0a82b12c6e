"""The typed commands that delete or overwrite keys, as a cause of lost writes."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, cast

from redislab.labs.core.lost_writes import DeletedWrite, LostWrite, MasterTerm
from redislab.labs.direct import DirectLab
from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import (
    CliSessions,
    command_words,
    is_session_command,
    request_words,
)
from redislab.labs.proxy.base import ProxyLab
from redislab.views.core.prompt import owns_its_servers

_FLUSHES = frozenset({"FLUSHDB", "FLUSHALL", "SWAPDB"})
_REMOVALS = frozenset({"DEL", "UNLINK", "GETDEL", "RENAME", "MOVE", "EXPIRE", "PEXPIRE"})
_OVERWRITES = frozenset({"SET", "GETSET", "MSET", "APPEND", "INCR", "INCRBY", "DECR", "DECRBY"})


@dataclass(frozen=True)
class Deletion:
    """A typed command that may have destroyed acknowledged writes.

    Attributes:
        at: When it was sent, in seconds.
        node: The node that it was sent to.
        command: Its name.
        arguments: Its arguments, which include the keys.
    """

    at: float
    node: str
    command: str
    arguments: tuple[str, ...]


def typed_deletions(lab: Lab) -> list[Deletion]:
    """Return a lab's deletions, oldest first, without those that no node has confirmed."""
    actions = [x for x in lab.actions if x.do == "cli"] if owns_its_servers(lab) else []
    if not actions:
        return []
    entries = list(CliSessions.of(lab).transcript)
    found = []
    for action in reversed(actions):
        is_unsure = is_session_command(action) and entries and not entries.pop().has_succeeded
        line = action.options["command"]
        command = command_words(line)[0]
        if command in _FLUSHES | _REMOVALS | _OVERWRITES and not is_unsure:
            words = [x.decode(errors="replace") for x in request_words(line)]
            deletion = Deletion(action.at, action.a, command, tuple(words[1:]))
            if command not in _OVERWRITES or _names_a_written_key(deletion, lab):
                found.append(deletion)
    return found[::-1]


def last_deletion(lab: Lab) -> float:
    """Return when the reader last deleted keys at the prompt; 0 if they never did."""
    return max((each.at for each in typed_deletions(lab)), default=0.0)


def blame_deletion(
    lost: LostWrite, deletions: Sequence[Deletion], terms: Sequence[MasterTerm]
) -> LostWrite:
    """Attribute a loss to the first deletion that reached the write, if there is one.

    Args:
        lost: The write, with the cause that the logs suggest.
        deletions: The lab's deletions, oldest first.
        terms: The successive masters, if the lab has only one shard.
    """
    is_failover = lost.reason == "asynchronous replication"
    for each in deletions:
        is_covered = each.command in _FLUSHES or lost.key in each.arguments
        if not is_covered or each.at < lost.acknowledged:
            continue
        is_after_fault = bool(lost.successor) and lost.since < each.at
        if is_after_fault and not is_failover:
            break  # a restart or a split brain had already lost it
        masters = [term.node for term in terms if term.since <= each.at]
        holder = masters[-1] if masters else lost.successor if is_after_fault else lost.node
        if each.node == holder or (not terms and each.command not in _FLUSHES):
            return DeletedWrite(
                lost.key, lost.acknowledged, lost.node, "deleted", each.node, each.at, each.command
            )
        if is_after_fault and not terms:  # the node may be a later master of the same shard
            return LostWrite(lost.key, lost.acknowledged, lost.node, "unexplained")
    return lost


def _names_a_written_key(deletion: Deletion, lab: Lab) -> bool:
    prefixes = tuple(f"{writer.name}:" for writer in cast("DirectLab[Any] | ProxyLab", lab).writers)
    return any(each.startswith(prefixes) for each in deletion.arguments)
