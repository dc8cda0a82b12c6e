"""The decisions behind the cluster view's buttons that pick their own nodes.

They kill a master, find a key, and continue a rolling restart. These functions read a frame, so
that the frame can also say which of the buttons would be refused.
"""

import re
from collections import Counter
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

from redislab.cluster.slots import key_slot
from redislab.i18n import tr, tr_noop
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.prompt.sessions import CliSessions, is_session_command, request_words
from redislab.views.core.recording import TIME_DIGITS, Json
from redislab.views.topologies.cluster_changes import SLOTS

KILL_BUTTON = tr_noop("kill a master")
FIND_BUTTON = tr_noop("find a key")
ROLL_BUTTON = tr_noop("continue the rolling restart")
KEY_CHARACTERS_MAX = 40  # in a caption
RUN_ID_DIGITS = 6  # enough to tell two processes of a node apart
_REDIRECT = re.compile(r"\(error\) (MOVED|ASK) (\d+) (\S+)")

State = Mapping[str, Any]


class RollingStep(NamedTuple):
    """The next step of a rolling restart, which always acts on a replica."""

    do: Literal["restart", "promote"]
    node: str


def synced_replicas(now: ClusterSnapshot) -> list[Json]:
    """Return the replicas that get their master's writes."""
    answering = {each.node.name for each in now.members if each.node.up}
    return [
        own.name
        for each in now.members
        if (own := each.myself) is not None
        and own.master in answering
        and each.node.info.get("master_link_status") == "up"
        and {(own.name, own.master), (own.master, own.name)}.isdisjoint(now.cuts)
    ]


def is_serving(state: State) -> bool:
    """Return whether running masters serve all slots, and report cluster_state:ok."""
    owners = [each for each in state["nodes"] if each["state"] == "running" and each["slots"]]
    return sum(each["slots"] for each in owners) == SLOTS and all(each["ok"] for each in owners)


def master_to_kill(state: State) -> str | None:
    """Return the first master with slots and a working replica."""
    followed = {each["master"] for each in state["nodes"] if each["name"] in state["synced"]}
    return next((name for _, _, name in state["shares"] if name in followed), None)


def can_find_key(state: State) -> bool:
    """Return whether every key has a master, and another one that redirects to it."""
    return is_serving(state) and len({name for _, _, name in state["shares"]}) > 1


def lookup_route(state: State, key: str) -> tuple[str, str]:
    """Return a master that doesn't own a key, and the one that does; see `can_find_key`."""
    slot, shares = key_slot(key.encode()), state["shares"]
    owner = next(name for first, last, name in shares if first <= slot <= last)
    return next(name for _, _, name in shares if name != owner), owner


def latest_redirect(lab: ClusterLab) -> Json:
    """Describe the MOVED or ASK that the prompt's latest command got, even if it was repeated."""
    if (time := _latest_prompt_time(lab)) is None:
        return None
    entries = CliSessions.of(lab).entries[-2:]
    for entry in (each for each in reversed(entries) if each.line == entries[-1].line):
        if (redirect := _REDIRECT.match(entry.reply or "")) is None:
            continue
        code, slot, address = redirect[1], int(redirect[2]), redirect[3]
        if code == "ASK" and entry is not entries[-1]:  # it was only about that one request
            continue
        keys = [word for word in request_words(entry.line)[1:] if key_slot(word) == slot]
        owners = [x.name for x in lab.nodes.values() if f"{x.host}:{x.port}" == address]
        if keys and owners and len(keys[0]) <= KEY_CHARACTERS_MAX:
            return {
                "time": time,
                "code": code,
                "key": keys[0].decode(errors="replace"),
                "slot": slot,
                "node": entry.node,
                "owner": owners[0],
            }
    return None


def latest_cross_slot(lab: ClusterLab) -> Json:
    """Describe the prompt's latest command, if it got a CROSSSLOT error."""
    for entry in CliSessions.of(lab).entries[-1:]:
        is_refused = (entry.reply or "").startswith("(error) CROSSSLOT")
        if is_refused and (time := _latest_prompt_time(lab)) is not None:
            command = request_words(entry.line)[0].decode(errors="replace").upper()
            return {"time": time, "node": entry.node, "command": command}
    return None


def latest_served(lab: ClusterLab, state: State) -> Json:
    """Describe the prompt's latest command, if it went straight to the owner of a followed key."""
    if state["redirect"] or "key_slots" not in state:
        return None
    if (time := _latest_prompt_time(lab)) is None:
        return None
    for entry in CliSessions.of(lab).entries[-1:]:
        key = b"".join(request_words(entry.line)[1:2]).decode(errors="replace")
        slot = state["key_slots"].get(key, -1)
        owners = [name for first, last, name in state["shares"] if first <= slot <= last]
        if entry.has_succeeded and owners == [entry.node]:
            return {"time": time, "node": entry.node, "key": key, "slot": slot}
    return None


def _latest_prompt_time(lab: ClusterLab) -> float | None:
    """Return when the prompt sent its latest command; None if `lab.cli` has sent one since."""
    latest = next((each for each in reversed(lab.actions) if each.do == "cli"), None)
    return round(latest.at, TIME_DIGITS) if latest and is_session_command(latest) else None


def rolling_step(lab: ClusterLab, state: State) -> RollingStep | None:
    """Return the next safe step; None until nodes and clients catch up, or after the last."""
    nodes = state["nodes"]
    masters = {each["name"]: each["master"] for each in nodes if each["master"]}
    is_whole = all(each["state"] == "running" for each in nodes) and not state["cuts"]
    if not (is_whole and is_serving(state)) or state["moving"] or {*masters} - {*state["synced"]}:
        return None
    starts = Counter(each.node for each in lab.journal.events if each.kind == "start")
    # After a switchover, a client sends to the old master until MOVED has corrected its slot map.
    in_use = {name for each in lab.writers if each.is_running for _, _, name in each.slot_ranges}
    # A shard that has begun is finished first.
    for name in sorted(masters, key=lambda name: max(starts[name], starts[masters[name]]) < 2):
        if starts[name] < 2:
            return None if name in in_use else RollingStep("restart", name)
        if starts[masters[name]] < 2:
            return RollingStep("promote", name)
    return None


def old_run_ids(
    lab: ClusterLab, now: ClusterSnapshot, before: Mapping[str, Json]
) -> dict[str, Json]:
    """Return each node's first run ID, or None for a node that has reported another one since.

    Args:
        lab: The lab.
        now: Its latest snapshot.
        before: The previous result. If it is empty, the nodes that answer now are tracked.
    """
    run_ids = {each.node.name: _run_id(lab, each.node) for each in now.members if each.node.up}
    current: dict[str, Json] = {name: x[:RUN_ID_DIGITS] for name, x in run_ids.items() if x}
    known = before or current
    return {name: old if current.get(name, old) == old else None for name, old in known.items()}


def _run_id(lab: ClusterLab, node: NodeSnapshot) -> str:
    """Return a node's run ID. In `sim`, a view's INFO lacks it, and a query would take lab time."""
    if lab.world != "sim":
        return str(node.info.get("run_id", ""))
    world: Any = lab.backend
    server = world.running(node.name)  # it may have ended while the other nodes were polled
    return str(server.run_id) if server else ""


def rolling_label(step: RollingStep | None) -> str:
    """Return the text of the button that takes a step."""
    if step is None:
        return tr("Rolling restart")
    if step.do == "restart":
        return tr("Restart {node}", node=step.node)
    return tr("Promote {node}", node=step.node)
