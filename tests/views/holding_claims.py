"""Holds a frame's `holdings` against the keys that the servers list over the network."""

from redislab.labs.internals import Internals
from redislab.views.core.audit import writes_of
from redislab.views.core.holdings import AT_RISK, HELD, MISSING, MIXED
from tests.views.lab_facts import SAMPLING_SECONDS, Facts

ROUNDING_SECONDS = 0.0051
IN_FLIGHT_BYTES = 2000  # a write or two may arrive between the frame's query and the check's


def false_holdings(view):
    """Return what is wrong with the last frame's lanes, and how many lanes were checked."""
    facts = Facts(view)
    frames = view.recording.frames
    shown = frames[-1].state.get("holdings") if frames else None
    if not shown or not facts.is_current:
        return [], 0
    lanes = {name: lane for name, lane in shown["lanes"].items() if lane is not None}
    writers = getattr(facts.watch, "drawn_writers", None) or facts.lab.writers
    acknowledged = [
        [x for x in writes_of(each) if x.ended is not None and not x.error]
        for each in writers
        if writes_of(each) and writes_of(each)[0].key == f"{each.name}:0"
    ]
    in_memory = {
        name: set(facts.lab.backend.running(name).engine.databases[0].values) for name in lanes
    }
    observer = Internals(facts.lab).observer
    stored = {
        name: set(observer.client(name).execute_command("KEYS", "*", NEVER_DECODE=True))
        for name in lanes
    }
    # The queries take lab time, in which a write can arrive, or a sync can replace the data.
    changed = set().union(*(stored[name] ^ in_memory[name] for name in lanes))
    problems = []
    for name, lane in lanes.items():
        for client, writes in enumerate(acknowledged):
            writes = [x for x in writes if x.ended <= facts.shown_at + SAMPLING_SECONDS]  # noqa: PLW2901
            unsure = [
                x
                for x in writes
                if x.key.encode() in changed or x.ended > facts.shown_at - SAMPLING_SECONDS
            ]
            held = [x for x in writes if x.key.encode() in stored[name] and x not in unsure]
            stretches = [each for each in lane if each[4] == client]
            problems += _false_stretches(
                name,
                stretches,
                held,
                len(unsure),
                stored.get(shown["master"]),
                is_whole=not has_shards(facts),
            )
    return problems, len(lanes)


def false_histories(view):
    """The replication view's lanes follow from each server's replication ID and offset."""
    facts, frames = Facts(view), view.recording.frames
    if not frames or "histories" not in frames[-1].state or not facts.is_current:
        return []
    state = frames[-1].state
    offsets = {each["name"]: each["offset"] for each in state["nodes"]}
    # On a delayed link, whole batches of writes are in flight, and one may arrive meanwhile.
    delayed = {frozenset(each[:2]) for each in facts.lab.delays}
    in_flight = {
        each["name"]: each["behind"] or 0
        for each in state["nodes"]
        if {each["name"], each["follows"]} in delayed
    }
    problems = []
    for name, (history, *_) in state["histories"].items():
        info = facts.servers[name].info if name in facts.servers else None
        if info is None or facts.linked_too_late(name):
            continue
        # Before its first sync, a replica reports 1 as its own offset, and 0 as its master's.
        offset = info.get("slave_repl_offset", info["master_repl_offset"])
        if not str(info["master_replid"]).startswith(history):
            problems.append(f"{name} is drawn in the history {history}")
        elif not 0 <= offset - offsets[name] <= IN_FLIGHT_BYTES + in_flight.get(name, 0):
            problems.append(f"{name} is drawn at the offset {offsets[name]}")
    return problems


def has_shards(facts):
    return hasattr(facts.now, "members") or hasattr(facts.now, "shards")


def _false_stretches(name, stretches, held, unsure, on_master, *, is_whole):
    """A server of a shard may also hold writes that belong elsewhere, which aren't drawn."""
    drawn = sum(each[2] for each in stretches)
    if drawn > len(held) + unsure or (is_whole and drawn < len(held)):
        yield f"{name} is drawn with {drawn} writes, and has {len(held)}"
    for since, until, count, kind, _ in stretches:
        within = [
            x
            for x in held
            if since + ROUNDING_SECONDS < x.sent and x.ended < until - ROUNDING_SECONDS
        ]
        around = [
            x
            for x in held
            if since - ROUNDING_SECONDS <= x.sent and x.ended <= until + ROUNDING_SECONDS
        ]
        lacking = [x for x in around if on_master is not None and x.key.encode() not in on_master]
        is_true = (
            count <= len(around) + unsure
            and {
                MISSING: count == 0 and not (is_whole and within),
                HELD: count > 0 and count <= len(around) - len(lacking) + unsure,
                AT_RISK: 0 < count <= len(lacking) + unsure,
                MIXED: True,
            }[kind]
        )
        if not is_true:
            yield f"{name} is drawn with {count} writes {kind} from {since} to {until} s"
