"""The decisions behind the cluster view's buttons that add servers, and move and repair slots.

Where `redis-cli --cluster` does the job, a button types that command at the prompt, so that the
reader sees it and its output. These functions read a frame, and return what to do or raise a
refusal.
"""

from collections.abc import Mapping
from itertools import chain
from typing import Any, Literal

from redislab.i18n import tr_noop
from redislab.labs.cluster.resharding import Resharding
from redislab.labs.core.refusals import translated_refusal
from redislab.views.core.recording import TIME_DIGITS, Json
from redislab.views.topologies.cluster_changes import SLOTS
from redislab.wire.clitext import quote

SERVERS_MAX = 16  # the buttons add no more, because the picture would be unreadable

State = Mapping[str, Any]
Step = Literal["start", "stop", "fix", "resume"]

STEP_CAPTIONS: dict[Step, str] = {
    "start": tr_noop("Start resharding"),
    "stop": tr_noop("Stop resharding"),
    "fix": tr_noop("Fix the open slot"),
    "resume": tr_noop("Resume resharding"),
}


def resharding_state(job: Resharding | None, state: State) -> Json:
    """Return the progress of a resharding for a frame, given who owns the slots in it."""
    if job is None:
        return None
    moved = job.moved
    if job.state in {"stopped", "failed"}:  # the operator may have closed its open slot since
        ranges = state.get("owners", state["shares"])
        owned = [range(first, last + 1) for first, last, owner in ranges if owner == job.target]
        moved = max(moved, len(set(job.slots).intersection(chain.from_iterable(owned))))
    return {
        "target": job.target,
        "moved": moved,
        "total": len(job.slots),
        "state": job.state,
        "node": job.failed_node,
        "code": job.error_reply.partition(" ")[0],
        "ended": None if job.ended_at is None else round(job.ended_at, TIME_DIGITS),
    }


def next_step(state: State, *, is_typed: bool) -> Step:
    """Return what a resharding needs from its operator; `is_typed` if the prompt is running one."""
    progress = (state.get("resharding") or {}).get("state")
    if is_typed or progress == "running":
        return "stop"
    if state.get("moving"):
        return "fix"
    return "resume" if progress in {"stopped", "failed"} else "start"


def manager_line(password: str | None, *words: str) -> str:
    """Return a `redis-cli --cluster` command line."""
    login = [] if password is None else ["-a", quote(password.encode())]
    return " ".join(["--cluster", *words, *login])


def entry_node(state: State) -> str:
    """Return a running master with slots, through which redis-cli can find the cluster."""
    for node in _running(state):
        if node["slots"]:
            return str(node["name"])
    message = tr_noop("No running master has slots, so there is no cluster to work on.")
    raise translated_refusal(ValueError, message)


def waiting_node(state: State) -> str | None:
    """Return an empty server that knows no other, or None if a new one may be started."""
    for node in _running(state):
        if state["peers"].get(node["name"]) == [] and not node["slots"] and not node["keys"]:
            return str(node["name"])
    if len(state["nodes"]) >= SERVERS_MAX:
        message = tr_noop("The picture has room for {limit} servers.")
        raise translated_refusal(ValueError, message, limit=SERVERS_MAX)
    return None


def require_slot_owners(state: State) -> None:
    """Raise a refusal if a master with slots is down, since redis-cli then changes nothing."""
    # A node that is down keeps its last slot count, even after a replica has replaced it.
    down = [each["name"] for each in state["nodes"] if each["slots"] and each["state"] != "running"]
    if down and sum(each["slots"] for each in _running(state)) < SLOTS:
        message = tr_noop(
            "No answer from {nodes}, and redis-cli needs every slot's master. Bring it back first."
        )
        raise translated_refusal(ValueError, message, nodes=", ".join(down))


def require_closed_slots(state: State) -> None:
    """Raise a refusal if a slot is open, since `--cluster add-node` would fail its check."""
    if (state.get("resharding") or {}).get("state") == "running":
        message = tr_noop(
            "Slots are moving, and redis-cli adds no node while a slot is open. Wait until they"
            " have moved."
        )
        raise translated_refusal(ValueError, message)
    if state["moving"]:
        message = tr_noop("redis-cli adds no node while a slot is open. Fix slot {slot} first.")
        raise translated_refusal(ValueError, message, slot=state["moving"][0][0])


def require_master(state: State, name: str) -> Mapping[str, Any]:
    """Return the state of a node; raise a refusal unless it is a master in a working cluster."""
    node = next((each for each in _running(state) if each["name"] == name), None)
    if node is None:
        message = tr_noop("{name} doesn't answer. Bring it back, or choose another master.")
        raise translated_refusal(ValueError, message, name=name)
    if node["master"]:
        message = tr_noop("{name} is a replica. Choose its master, {master}.")
        raise translated_refusal(ValueError, message, name=name, master=node["master"])
    if not node["ok"]:
        message = tr_noop(
            "{name} doesn't report cluster_state:ok. A new server needs a few seconds for that."
        )
        raise translated_refusal(ValueError, message, name=name)
    return node


def emptiest_master(state: State) -> str:
    """Return the working master with the fewest slots; raise a refusal if there is none."""
    masters = [each for each in _running(state) if each["ok"] and not each["master"]]
    if not masters:
        message = tr_noop("No master reports cluster_state:ok, so no slots can move.")
        raise translated_refusal(ValueError, message)
    return str(min(masters, key=lambda each: each["slots"])["name"])


def drain_plan(state: State, name: str) -> tuple[str, int]:
    """Return the master that should take all slots of another one, and their number."""
    count = require_master(state, name)["slots"]
    others = [each for each in _running(state) if each["slots"] and each["name"] != name]
    if not count:
        raise translated_refusal(ValueError, tr_noop("{name} has no slots."), name=name)
    if not others:
        message = tr_noop("{name} is the only running master with slots.")
        raise translated_refusal(ValueError, message, name=name)
    return min(others, key=lambda each: each["slots"])["name"], count


def _running(state: State) -> list[Mapping[str, Any]]:
    return [each for each in state["nodes"] if each["state"] == "running"]
