"""The claims that captions make, each as a pattern and a check against the view's lab.

`false_claims` runs every check whose pattern occurs in a caption. A sentence that names a node or
a number must match at least one pattern, so a new caption of that sort needs a check here. Other
sentences may be general explanations, except in `KINDS_WITHOUT_EXPLANATIONS`. Those that say that
data is there, safe or lost are all found in the source, by `test_data_claims.py`.
"""

import re
from functools import partial

from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.worlds.base import CLIENT
from tests.views.application_claims import APPLICATION, ON_CALL
from tests.views.attached_claims import ATTACHED
from tests.views.cache_model_claims import CACHE_SIZE, EVICTION, STEPPER
from tests.views.change_claims import CHANGES
from tests.views.cluster_claims import CLUSTER, GOSSIP, PROXY, RING
from tests.views.data_claims import DATA
from tests.views.incident_claims import INCIDENT
from tests.views.lab_facts import Facts
from tests.views.lock_claims import LOCKS
from tests.views.sentinel_claims import (
    BY_HAND,
    MEASUREMENTS,
    PARTITION,
    REPLICATION,
    SENTINEL,
    SERVER,
)
from tests.views.two_level_claims import TWO_LEVEL
from tests.views.write_claims import NODE, is_close

COUNT = r"(\d[\d,]*)"
KINDS_WITHOUT_EXPLANATIONS = {"application", "on-call"}


def false_claims(view, caption, verdict, *, is_at_rest=False):
    """Return the parts of a view's current caption that are false, or that no check knows.

    In real time a lab has moved on since its last frame, so only one `is_at_rest` is checked.
    """
    facts = Facts(view)
    if not caption or not (is_at_rest or facts.is_current):
        return []
    kind, caption = view.recording.kind, with_count_for_pronoun(caption)
    problems, covered = [], set()
    for pattern, check in claims_of(kind).items():
        for match in matches(pattern, caption):
            covered.update(range(*match.span()))
            if not check(facts, *map(number_or_text, match.groups())):
                problems.append(f"false: {match[0]}")
    problems += [
        f"no check for: {sentence[0].strip()}"
        for sentence in re.finditer(r".+?(?:[.?!](?= )|$)", caption, re.DOTALL)
        if (view.recording.kind in KINDS_WITHOUT_EXPLANATIONS or re.search(r"\d", sentence[0]))
        and covered.isdisjoint(range(*sentence.span()))
    ]
    if verdict == "good" and re.search(r"didn't survive|are gone|missing|no replica", caption):
        problems.append("bad news is shown as a success")
    if facts.lab and re.search(r"\breal (Redis|server|master|replica|process)", caption):
        problems.append("our server is called real")
    return problems


def claims_of(kind):
    return ANY | ATTACHED | CLAIMS.get(kind, {}) | CHANGES.get(kind, {}) | DATA.get(kind, {})


def matches(pattern, caption):
    return re.finditer(pattern.replace("@", NODE).replace("#", COUNT), caption)


def with_count_for_pronoun(caption):
    """Repeat the number of lost writes that "They" stands for, so that their cause is checked."""
    counted = rf"(?:makes {COUNT}|{COUNT} acknowledged writes? [^.,]*)\. (?:They|It) "
    return re.sub(
        counted, lambda found: f"{found[0].rpartition('. ')[0]}. {found[1] or found[2]} ", caption
    )


def number_or_text(text):
    return int(text.replace(",", "")) if text and re.fullmatch(COUNT, text) else text


def has_fault(facts, name, *, fault):
    return (fault, (name,)) in facts.lab.faults.active


ANY = {
    "@ is frozen": lambda f, name: f.state(name) == "paused",
    **{
        re.escape(row.caption).replace(r"\{node\}", "@"): partial(has_fault, fault=row.name)
        for row in FAULT_TYPES.values()
        if row.caption
    },
    "@ is killed": lambda f, name: f.state(name) == "killed",
    "@ is down(?! \\(ODOWN| and to elect)": lambda f, name: (
        f.state(name) != "running" or f.is_out(name)
    ),
    "@ (?:is silent|doesn't answer[.,])": lambda f, name: f.is_out(name),
    "(?:client|application) is cut off from @": lambda f, name: f.is_cut(CLIENT, name),
}

SPACETIME = {
    "At ([\\d.]+) s, (\\S+) → (\\S+): .* \\((?:.*, )?(never arrived|arrived after)": (
        lambda f, time, source, target, fate: any(
            (each.source, each.target, each.delivered is None) == (source, target, "never" in fate)
            and is_close(each.sent, time, 0.0006)
            for each in f.lab.journal.messages
        )
    ),
    "At ([\\d.]+) s: @: (\\w+)": lambda f, time, name, kind: any(
        (each.node, each.kind) == (name, kind) and is_close(each.time, time, 0.0006)
        for each in f.lab.events
    ),
}

STATES = {
    "At ([\\d.]+) s: ": lambda f, time: any(
        is_close(moment, time, 0.0001)
        for each in f.lab.journal.messages
        for moment in (each.sent, each.delivered or 0)
    ),
    "→ (\\w+)\\.": lambda f, state: (state.lower() == "connected") == f.view.is_in_sync,
    "Trigger: .*?\\((.*)\\)": lambda f, text: any(
        all(word.encode() in each.data for word in text.split()) for each in f.lab.journal.messages
    ),
}


def rates_of(facts):
    return [frame.state["rate"] for frame in facts.view.recording.frames]


CLAIMS = {
    "failover": SENTINEL,
    "sentinel": SENTINEL,
    "cluster": CLUSTER,
    "replication": REPLICATION,
    "backlog": REPLICATION,
    "byhand": BY_HAND,
    "proxy": PROXY,
    "server": SERVER,
    "partition": PARTITION,
    "locks": LOCKS,
    "two-level": TWO_LEVEL,
    "eviction": EVICTION,
    "application": APPLICATION,
    "on-call": ON_CALL,
    "incident": INCIDENT,
    "cache-size": CACHE_SIZE,
    "spacetime": SPACETIME,
    "states": STATES,
    "wire": {
        "The client sends.*": lambda f: f.view.recorder.last.state["side"] == "request",
        "The server replies": lambda f: f.view.recorder.last.state["side"] == "reply",
        "the key takes # bytes": lambda f, size: (
            f.lab.client().memory_usage(f.view.recorder.last.state["label"]) == size
        ),
    },
    "rates": {
        "(?:prints|handles) # requests per second(?:, #%)?": lambda f, rate, share: (
            rates_of(f)[-1] == rate
            and is_close(
                100 * rates_of(f)[-1] / rates_of(f)[0], 100 if share is None else share, 0.51
            )
        ),
    },
    "logins": {
        "keeps being refused": lambda f: "Unable to AUTH" in f.lab.log("redis-2"),
        "report no error": lambda f: all(each.kind != "+sdown" for each in f.lab.log_events()),
    },
    "ring": RING,
    "gossip": GOSSIP,
    "sequence": STEPPER,
    "stale": MEASUREMENTS,
    "durability": MEASUREMENTS,
    "benchmark": MEASUREMENTS,
}
