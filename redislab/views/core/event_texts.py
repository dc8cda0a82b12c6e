"""The words of the event log, in the reader's language.

Events keep their English, because drawings and programs select them by it. A translated recording
has the words to show in `meta["event_texts"]`, as {field: {English: translation}}, which
`static/event-text.js` reads too. What Redis or keepalived logged, such as `+sdown`, stays as it is.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from redislab.i18n import tr, trc
from redislab.i18n.records import shown
from redislab.labs.core.faults.table import FAULT_EVENTS, REPAIR_EVENT
from redislab.worlds.base import Event

FIELDS = ("node", "kind", "detail")


def translate_event(event: Event) -> Event:
    """Return a lab's event as the reader sees it."""
    labels = kind_labels()
    kind = labels.get(event.kind) or shown(event.kind)
    detail = labels.get(event.detail) if event.kind == REPAIR_EVENT else None
    return Event(event.time, shown(event.node), kind, detail or shown(event.detail))


def event_texts(meta: Mapping[str, Any], events: Iterable[Event]) -> dict[str, Any]:
    """Return a copy of a recording's table of texts, extended by those of new events."""
    texts = {field: dict(meta.get("event_texts", {}).get(field, {})) for field in FIELDS}
    for event in events:
        translated = translate_event(event)
        for field in FIELDS:
            if getattr(translated, field) != getattr(event, field):
                texts[field][str(getattr(event, field))] = getattr(translated, field)
    return texts


def event_cells(meta: Mapping[str, Any], event: Event) -> list[str]:
    """Return the node, kind and detail to show for a recording's event."""
    texts, english = meta.get("event_texts", {}), {each: getattr(event, each) for each in FIELDS}
    return [texts.get(field, {}).get(text, text) for field, text in english.items()]


def kind_labels() -> dict[str, str]:
    """Return the label of each kind of event that redislab itself names."""
    return {
        **{kind: tr(kind) for kind in (*FAULT_EVENTS, REPAIR_EVENT)},
        # processes and the network
        "start": trc("event", "start"),
        "kill": trc("event", "kill"),
        "stop": trc("event", "stop"),
        "crash": trc("event", "crash"),
        "pause": trc("event", "pause"),
        "resume": trc("event", "resume"),
        "restart": trc("event", "restart"),
        "drift": trc("event", "drift"),
        "jump": trc("event", "jump"),
        "disk": trc("event", "disk"),
        "cut": trc("event", "cut"),
        "partition": trc("event", "partition"),
        "delay": trc("event", "delay"),
        "drop": trc("event", "drop"),
        "reset": trc("event", "reset"),
        "heal": trc("event", "heal"),
        # replication and Sentinel
        "lag": trc("event", "lag"),
        "look": trc("event", "look"),
        "promote": trc("event", "promote"),
        "follow": trc("event", "follow"),
        "point": trc("event", "point"),
        "voted": trc("event", "voted"),
        # Cluster and gossip
        "failed": trc("event", "failed"),
        "back": trc("event", "back"),
        "election": trc("event", "election"),
        "vote": trc("event", "vote"),
        "elected": trc("event", "elected"),
        "demoted": trc("event", "demoted"),
        "adopted": trc("event", "adopted"),
        "state": trc("event", "state"),
        "joined": trc("event", "joined"),
        "assigned": trc("event", "assigned"),
        "replicating": trc("event", "replicating"),
        "migrating": trc("event", "migrating"),
        "resharded": trc("event", "resharded"),
        "joins": trc("event", "joins"),
        "freezes": trc("event", "freezes"),
        "resumes": trc("event", "resumes"),
        "trust gossip": trc("event", "trust gossip"),
        "ignore gossip": trc("event", "ignore gossip"),
        # proxies
        "reload": trc("event", "reload"),
        "eject": trc("event", "eject"),
        "return": trc("event", "return"),
        "hold": trc("event", "hold"),
        "leave": trc("event", "leave"),
        # applications
        "add": trc("event", "add"),
        "remove": trc("event", "remove"),
        "change": trc("event", "change"),
        "config": trc("event", "config"),
        "command": trc("event", "command"),
        "deploy": trc("event", "deploy"),
        "expire": trc("event", "expire"),
        "flush": trc("event", "flush"),
        "warm": trc("event", "warm"),
        "scan": trc("event", "scan"),
        "operator": trc("event", "operator"),
        # locks
        "acquire": trc("event", "acquire"),
        "read": trc("event", "read"),
        "write": trc("event", "write"),
        "overwrite": trc("event", "overwrite"),
        "refused": trc("event", "refused"),
        "freeze": trc("event", "freeze"),
        "failover": trc("event", "failover"),
        "fencing": trc("event", "fencing"),
        "slow job": trc("event", "slow job"),
        "wrong owner": trc("event", "wrong owner"),
        # attached servers
        "promoted": trc("event", "promoted"),
        "follows": trc("event", "follows"),
        "slots": trc("event", "slots"),
        "left": trc("event", "left"),
        "silent": trc("event", "silent"),
        "unreachable": trc("event", "unreachable"),
        "not followed": trc("event", "not followed"),
        "not reached": trc("event", "not reached"),
        "forbidden": trc("event", "forbidden"),
    }
