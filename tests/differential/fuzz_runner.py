"""Run one command sequence on two servers, and report the first difference.

The runner compares the replies, which clients are blocked and served, the messages that subscribers
receive, and the keyspace events. At the end it compares the data (DEBUG DIGEST, and each key's
type, encoding, expiry and element order where defined) and the INFO counters.
"""

import re
import select
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from itertools import groupby

from redislab.wire.replies import Reply
from tests.differential.fuzz_generator import SETTINGS, SUBSCRIBERS, Plan, Step
from tests.differential.harness import show
from tests.servers import Address, Wire

SLOW_REPLY_S = 0.003  # after this long, check whether the client is blocked
HANG_TIMEOUT_S = 10.0
SHOWN_REPLY_CHARS_MAX = 1500  # characters of a reply
TIME_TOLERANCE_MS = 3000  # maximum milliseconds between the two calls of one step
# Redis stores a whole-number INCRBYFLOAT result as a string, and ours as an integer. The replies to
# these commands reveal the difference.
ENCODING_COMMANDS = {(b"OBJECT", b"ENCODING"), (b"OBJECT", b"REFCOUNT")}
TIMESTAMP_MIN_MS = 10**12  # a larger integer is a timestamp
# The runner's own commands, whose counts differ between the servers.
IGNORED_COMMAND_STATS = re.compile(
    rb"cmdstat_(client\|list|client\|id|info|config\|\w+|debug|[hsz]?scan)$"
)
INFO_FIELDS = (
    b"keyspace_hits keyspace_misses expired_keys total_error_replies pubsub_channels "
    b"pubsub_patterns pubsubshard_channels blocked_clients rdb_changes_since_last_save "
    b"unexpected_error_replies"
).split()
# The kind of `Difference` that is reported when a server stops replying.
SERVER_HANGS = "a server hangs"
Difference = tuple[str, str]  # the kind of difference, and its description


class MismatchError(Exception):
    """The two servers differ; `args` holds a `Difference`."""


@dataclass
class Side:
    """One of the two servers, and the connections to it."""

    address: Address
    control: Wire
    listener: Wire
    clients: list[Wire]
    ids: list[bytes]

    def query(self, *words: bytes) -> Reply:
        """Send a command over the control connection and return the reply."""
        return self.control.call(*words)

    def blocked(self) -> set[int]:
        """Return the indexes of the blocked clients."""
        lines = (self.query(b"CLIENT", b"LIST").text or b"").splitlines()
        waiting = {
            _client_list_field(line, b"id")
            for line in lines
            if b"b" in _client_list_field(line, b"flags")
        }
        return {client for client, client_id in enumerate(self.ids) if client_id in waiting}


def _client_list_field(line: bytes, name: bytes) -> bytes:
    found = re.search(rb"(?:^| )" + name + rb"=(\S*)", line)
    assert found is not None
    return found[1]


class Runner:
    """Runs sequences on a real server and on ours."""

    def __init__(self, real: Address, ours: Address) -> None:
        self.addresses = (real, ours)
        self.controls = [Wire(address) for address in self.addresses]
        self.calls = 0

    def close(self) -> None:
        """Close the control connections."""
        for control in self.controls:
            control.close()

    def run(self, plan: Plan) -> Difference | None:
        """Run a sequence, and return the first difference or None."""
        sides = [
            self._prepare(*each, plan) for each in zip(self.addresses, self.controls, strict=True)
        ]
        try:
            self.begin(sides).run(plan)
        except MismatchError as found:
            return found.args[0], found.args[1]
        except OSError as broken:
            return SERVER_HANGS, f"{SERVER_HANGS}: {broken}"
        finally:
            for side in sides:
                for wire in (*side.clients, side.listener):
                    wire.close()
        return None

    def begin(self, sides: list[Side]) -> _Run:
        """Create the run for prepared servers. Subclasses override this to compare other things."""
        return _Run(sides, self)

    def _prepare(self, address: Address, control: Wire, plan: Plan) -> Side:
        """Reset a server, apply the plan's settings, and open the connections for a run."""
        control.call(b"CLIENT", b"KILL", b"TYPE", b"normal")
        control.call(b"CLIENT", b"KILL", b"TYPE", b"pubsub")
        control.call(b"SELECT", b"0")
        control.call(b"FLUSHALL")
        control.call(b"DEBUG", b"SET-ACTIVE-EXPIRE", b"0")
        for name, (default, *_) in SETTINGS.items():
            value = plan.settings.get(name, default)
            reply = control.call(b"CONFIG", b"SET", name.encode(), value.encode())
            assert not reply.is_error, f"{name} {value}: {show(reply)}"
        clients = [Wire(address, protocol) for protocol in plan.protocols]
        ids = [wire.call(b"CLIENT", b"ID").text or b"" for wire in clients]
        listener = Wire(address, 3)
        listener.call(b"PSUBSCRIBE", b"__key*")
        control.call(b"CONFIG", b"RESETSTAT")
        return Side(address, control, listener, clients, ids)


class _Run:
    """The state of one sequence while it runs."""

    def __init__(self, sides: list[Side], runner: Runner) -> None:
        self.sides = sides
        self.runner = runner
        self.waiting: dict[int, Step] = {}  # blocked clients and their commands
        self.queued: dict[int, list[Step]] = {}  # commands queued in MULTI, by client
        self.transactions: set[int] = set()  # clients in MULTI
        self.where = ""
        self.has_float = False
        self.iterated = False  # a SCAN ran; the servers may need different numbers of steps
        # For each server, maps the IDs that XADD generated from its clock to shared placeholder
        # names.
        self.clock_ids: tuple[dict[bytes, bytes], dict[bytes, bytes]] = ({}, {})
        self.dirty = [_dirty_count(side) for side in sides]

    def run(self, plan: Plan) -> None:
        """Run every call of the plan, then compare the final state.

        Raises:
            MismatchError: At the first difference.
        """
        for number, atom in enumerate(plan.atoms):
            for step in atom:
                self.has_float |= _command_name(step) == "INCRBYFLOAT"
                if step.client in self.waiting:
                    continue
                self.where = f"call {number}, {format_step(step)}"
                self.runner.calls += 1
                if step.client in SUBSCRIBERS:
                    self.subscriber_call(step)
                else:
                    self.call(step)
                if self.waiting:
                    self.check_unblocked()
        self.where = "at the end"
        self.finish()

    # -- calls -----------------------------------------------------------------------------------

    def call(self, step: Step) -> None:
        """Run and compare one call of a client that is not subscribed."""
        if step.mark == "s" and step.client not in self.transactions:
            self.iterated = True
            self.compare(
                step, [_scan_all(side.clients[step.client], step.words) for side in self.sides]
            )
            return
        for side in self.sides:
            side.clients[step.client].send(*step.words)
        replies = [self.reply_or_none(side, step.client) for side in self.sides]
        if replies[0] is None or replies[1] is None:
            if replies[0] is not replies[1]:
                shown_replies = ["waits" if each is None else show(each) for each in replies]
                self.report_difference(f"waits {_command_name(step)}", *shown_replies)
            self.waiting[step.client] = step
            return
        self.handle_replies(step, [each for each in replies if each is not None])

    def handle_replies(self, step: Step, replies: list[Reply]) -> None:
        """Compare the replies to a call, and keep track of transactions."""
        first = replies[0]
        wait_ms = step.wait_ms
        if _command_name(step) == "MULTI" and first.text == b"OK":
            self.transactions.add(step.client)
        elif _command_name(step) in {"EXEC", "DISCARD", "RESET"}:
            self.transactions.discard(step.client)
        if first.kind == "+" and first.text == b"QUEUED":
            self.compare(step, replies, "")
            self.queued.setdefault(step.client, []).append(step)
            return
        if step.words[0].upper() == b"EXEC" and first.items is not None:
            queued = self.queued.pop(step.client, [])
            self.compare_exec(step, queued, replies)
            wait_ms = max([each.wait_ms for each in queued], default=0)
        else:
            self.compare(step, replies)
            if step.client not in self.transactions:
                self.queued.pop(step.client, None)
        if wait_ms:
            time.sleep(wait_ms / 1000)

    def compare_exec(self, step: Step, queued: list[Step], replies: list[Reply]) -> None:
        """Compare the replies of a transaction, each according to the mark of its call."""
        parts = [each.items or () for each in replies]
        if len(parts[0]) != len(parts[1]) or len(parts[0]) != len(queued):
            self.report_difference("EXEC", *map(show, replies))
        for call, *pair in zip(queued, *parts, strict=True):
            if call.mark != "s":
                self.compare(call, list(pair))

    def reply_or_none(self, side: Side, client: int) -> Reply | None:
        """Return a client's reply, or None if the client is blocked."""
        wire = side.clients[client]
        deadline = time.monotonic() + HANG_TIMEOUT_S
        while not _is_readable(wire, SLOW_REPLY_S):
            if client in side.blocked() and not _is_readable(wire, 0):
                return None
            if time.monotonic() > deadline:
                self.report_difference("hangs", f"no reply on port {side.address.port}", "")
        return _read_reply(wire)

    def check_unblocked(self) -> None:
        """Compare the replies of the clients that the last call unblocked."""
        while self.waiting:
            blocked = [side.blocked() & self.waiting.keys() for side in self.sides]
            if blocked[0] != blocked[1]:
                names = [
                    str({c: format_step(self.waiting[c]) for c in sorted(each)}) for each in blocked
                ]
                self.report_difference("who waits", *names)
            served = [client for client in self.waiting if client not in blocked[0]]
            if not served:
                return
            for client in served:
                step = self.waiting.pop(client)
                self.handle_replies(
                    step, [_read_reply(side.clients[client]) for side in self.sides]
                )

    # -- pub/sub ---------------------------------------------------------------------------------

    def subscriber_call(self, step: Step) -> None:
        """Run a subscriber's call, and compare everything received up to a marker PING."""
        received = []
        for side in self.sides:
            wire = side.clients[step.client]
            wire.send(*step.words)
            wire.send(b"PING", b"sentinel")
            received.append(_sort_within_runs(_read_until_marker(wire), _pmessage_key))
        mark = "?" if step.words[0].upper().endswith(b"UNSUBSCRIBE") else None
        self.compare(step, [Reply("*", items=tuple(each)) for each in received], mark)

    # -- final state
    # -----------------------------------------------------------------------------------

    def finish(self) -> None:
        """Compare the remaining messages, the keyspace events, the counters and the data."""
        for client in SUBSCRIBERS:
            self.subscriber_call(Step(client, (b"PING",)))
        events = []
        for side in self.sides:
            side.listener.send(b"PING", b"sentinel")
            received = [_format_event(each) for each in _read_until_marker(side.listener)]
            events.append(_sort_within_runs(received, _has_unspecified_order))
        self.compare_lists("events", events)
        counted = [
            _dirty_count(side) - before for side, before in zip(self.sides, self.dirty, strict=True)
        ]
        if counted[0] != counted[1]:
            self.report_difference("changes counted", *map(str, counted))
        counters = [_info_counters(side) for side in self.sides]
        for name in sorted(counters[0].keys() | counters[1].keys()):
            if name == b"keyspace_hits" and self.iterated:
                continue
            figures = [each.get(name, b"none").decode() for each in counters]
            if figures[0] != figures[1]:
                self.report_difference(f"INFO {name.decode()}", *figures)
        self.compare_data()

    def compare_data(self) -> None:
        """Compare the data of both servers, key by key."""
        spaces = [_keyspace_info(side) for side in self.sides]
        if spaces[0] != spaces[1]:
            self.report_difference("INFO keyspace", *map(str, spaces))
        for number in spaces[0]:
            for side in self.sides:
                side.query(b"SELECT", number)
            keys = [sorted(_item_texts(side.query(b"KEYS", b"*"))) for side in self.sides]
            self.compare_lists(f"keys of database {number.decode()}", keys)
            for key in keys[0]:
                self.compare_key(key)
        for side in self.sides:
            side.query(b"SELECT", b"0")
        digests = [show(side.query(b"DEBUG", b"DIGEST")) for side in self.sides]
        if digests[0] != digests[1]:
            self.report_difference("DEBUG DIGEST", *digests)

    def compare_key(self, key: bytes) -> None:
        """Compare the type, encoding, expiry and content of one key."""
        kind = (self.sides[0].query(b"TYPE", key).text or b"").decode()
        encoding = self.sides[0].query(b"OBJECT", b"ENCODING", key).text
        is_unordered = encoding in {b"hashtable", b"skiplist"}
        reads: dict[str, tuple[bytes, ...]] = {
            "string": (b"GET", key),
            "list": (b"LRANGE", key, b"0", b"-1"),
            "set": (b"SMEMBERS", key),
            "hash": (b"HGETALL", key),
            "zset": (b"ZRANGE", key, b"0", b"-1", b"WITHSCORES"),
            "stream": (b"XINFO", b"STREAM", key, b"FULL", b"COUNT", b"0"),
        }
        checks = [
            Step(0, (b"TYPE", key)),
            Step(0, (b"OBJECT", b"ENCODING", key)),
            Step(0, (b"PEXPIRETIME", key), "t"),
        ]
        if kind in reads:
            mark = (
                "t" if kind == "stream" else "~" if is_unordered and kind in {"set", "hash"} else ""
            )
            checks.append(Step(0, reads[kind], mark))
        for check in checks:
            self.compare(check, [side.query(*check.words) for side in self.sides])

    # -- comparing -------------------------------------------------------------------------------

    def compare(self, step: Step, replies: list[Reply], mark: str | None = None) -> None:
        """Compare the two replies to one call."""
        normalize = _NORMALIZERS[step.mark if mark is None else mark]
        if uses_auto_id(step):
            self.note_clock_ids([each.text for each in replies if each.kind == "$"])
        real, ours = map(_replace_texts, replies, self.clock_ids, strict=True)
        if real == ours:
            return
        if step.mark == "t" and _equal_except_times(real, ours):
            return
        if normalize(real) != normalize(ours):
            if self.has_float and step.words[:2] in ENCODING_COMMANDS:
                return
            self.report_difference(_command_name(step), show(real), show(ours), format_step(step))

    def note_clock_ids(self, entry_ids: list[bytes | None]) -> None:
        """Give the IDs that XADD returned on both servers one shared placeholder name."""
        if len(entry_ids) != len(self.clock_ids) or None in entry_ids:
            return
        pairs = [(ids, each or b"") for ids, each in zip(self.clock_ids, entry_ids, strict=True)]
        known = [ids[each] for ids, each in pairs if each in ids]
        name = known[0] if known else b"clock-id-%d" % len(self.clock_ids[0])
        for ids, each in pairs:
            ids[each] = name

    def compare_lists(self, kind: str, lists: list[list[bytes]]) -> None:
        """Report a difference unless the two lists are equal."""
        for place in range(max(map(len, lists))):
            pair = [each[place : place + 1] for each in lists]
            if pair[0] != pair[1]:
                around = [str(each[max(0, place - 3) : place + 4]) for each in lists]
                self.report_difference(kind, *around)

    def report_difference(self, kind: str, real: str, ours: str, call: str = "") -> None:
        """Report a difference.

        Raises:
            MismatchError: Always.
        """
        where = self.where if not call or call in self.where else f"{self.where}: {call}"
        raise MismatchError(
            kind, f"{kind} ({where})\n  real: {_truncate(real)}\n  ours: {_truncate(ours)}"
        )


def format_step(step: Step) -> str:
    """Format a call on one line."""
    words = " ".join(word.decode("latin-1").__repr__()[1:-1] or '""' for word in step.words)
    return f"{step.client}> {words if len(words) < 300 else words[:300] + '...'}"


def uses_auto_id(step: Step) -> bool:
    """Return whether the step is an XADD whose ID the server generates from its clock."""
    return _command_name(step) == "XADD" and b"*" in step.words


def _replace_texts(reply: Reply, names: dict[bytes, bytes]) -> Reply:
    """Return the reply with its strings replaced according to `names`."""
    if not names:
        return reply
    if reply.items is not None:
        return replace(reply, items=tuple(_replace_texts(each, names) for each in reply.items))
    return replace(reply, text=names.get(reply.text, reply.text)) if reply.text else reply


def _truncate(text: str) -> str:
    return text if len(text) <= SHOWN_REPLY_CHARS_MAX else f"{text[:SHOWN_REPLY_CHARS_MAX]}..."


def _command_name(step: Step) -> str:
    return step.words[0].decode("latin-1").upper() if step.words else ""


# -- reply normalization ---------------------------------------------------------------------------


def _normalize_exact(reply: Reply) -> object:
    return reply


def _normalize_unordered(reply: Reply) -> object:
    if reply.items is None:
        return reply
    if reply.kind == "%":
        pairs = zip(reply.items[::2], reply.items[1::2], strict=True)
        return sorted(
            repr((_normalize_unordered(name), _normalize_unordered(value))) for name, value in pairs
        )
    return reply.kind, sorted(repr(_normalize_unordered(item)) for item in reply.items)


def _normalize_to_shape(reply: Reply) -> object:
    if reply.items is not None:
        return reply.kind, [_normalize_to_shape(item) for item in reply.items]
    return reply.kind, reply.is_null, reply.text if reply.is_error else None


def _normalize_to_none(reply: Reply) -> object:
    return None


def _equal_except_times(real: Reply, ours: Reply) -> bool:
    """Return whether replies are equal, allowing integers to differ by `TIME_TOLERANCE_MS`."""
    if real.kind != ours.kind:
        return False
    if real.items is None or ours.items is None:
        if real.kind != ":" or real.text is None or ours.text is None:
            return real == ours
        one, other = int(real.text), int(ours.text)
        if one <= 0 or other <= 0 or max(one, other) < TIMESTAMP_MIN_MS // 1000:
            return one == other or (min(one, other) >= 0 and abs(one - other) <= TIME_TOLERANCE_MS)
        return abs(one - other) <= TIME_TOLERANCE_MS
    if len(real.items) != len(ours.items):
        return False
    masked = False
    for left, right in zip(real.items, ours.items, strict=True):
        if not masked and not _equal_except_times(left, right):
            return False
        masked = left.text == b"radix-tree-nodes"  # the only figure where we differ from Redis
    return True


# The function that prepares a reply for comparison, by comparison mark.
_NORMALIZERS: dict[str, Callable[[Reply], object]] = {
    "": _normalize_exact,
    "~": _normalize_unordered,
    "?": _normalize_to_shape,
    "t": _normalize_exact,
    "s": _normalize_unordered,
    "!": _normalize_to_none,
}


# -- server I/O ------------------------------------------------------------------------------------


def _is_readable(wire: Wire, timeout_s: float) -> bool:
    if wire._replies:
        return True
    return bool(select.select([wire.socket], [], [], timeout_s)[0])


def _read_reply(wire: Wire) -> Reply:
    try:
        return wire.read()
    except (OSError, ValueError) as broken:
        return Reply("-", f"{type(broken).__name__}: {broken}".encode())


def _read_until_marker(wire: Wire) -> list[Reply]:
    received: list[Reply] = []
    while True:
        reply = _read_reply(wire)
        if reply.is_error and b"Error: " in (reply.text or b""):
            return [*received, reply]
        last = reply.items[-1] if reply.items else reply
        if last.text == b"sentinel":
            return received
        received.append(reply)


def _scan_all(wire: Wire, words: tuple[bytes, ...]) -> Reply:
    """Run a SCAN-family command from cursor 0 to completion, and return all results."""
    at = 1 if words[0].upper() == b"SCAN" else 2
    pairs = words[0].upper() in {b"HSCAN", b"ZSCAN"}
    found: dict[bytes, Reply] = {}
    cursor = b"0"
    while True:
        reply = wire.call(*words[:at], cursor, *words[at + 1 :])
        if not reply.items or len(reply.items) != 2 or reply.items[1].items is None:
            return reply
        items = reply.items[1].items
        step = 2 if pairs else 1
        for place in range(0, len(items), step):
            name = items[place]
            value = items[place + 1] if pairs else name
            found[name.text or b""] = Reply("*", items=(name, value))
        cursor = reply.items[0].text or b""
        if cursor == b"0":
            return Reply("*", items=tuple(found.values()))


def _sort_within_runs[T](items: list[T], key: Callable[[T], object]) -> list[T]:
    """Sort the items within each run of equal, truthy keys.

    Redis does not specify the order in which patterns receive one message, nor the order in which
    SORT looks up keys as it iterates over a set.
    """
    ordered: list[T] = []
    for run_key, run in groupby(items, key):
        items_of_run = list(run)
        ordered += sorted(items_of_run, key=repr) if run_key else items_of_run
    return ordered


def _has_unspecified_order(event: bytes) -> bool:
    """Return whether an event is emitted in hash table iteration order."""
    return b"keymiss" in event or b"expired" in event


def _pmessage_key(reply: Reply) -> object:
    """Return a key that groups the deliveries of one message to several patterns."""
    items = reply.items or ()
    if not items or items[0].text != b"pmessage":
        return None
    return (
        "open" if any(_has_unspecified_order(item.text or b"") for item in items[2:]) else items[2:]
    )


def _format_event(message: Reply) -> bytes:
    items = message.items or ()
    return b" ".join(item.text or b"" for item in items[2:]) or show(message).encode()


def _item_texts(reply: Reply) -> list[bytes]:
    return [item.text or b"" for item in reply.items or ()]


def _info_fields(side: Side, section: bytes) -> Iterable[tuple[bytes, bytes]]:
    for line in (side.query(b"INFO", section).text or b"").splitlines():
        name, colon, value = line.partition(b":")
        if colon:
            yield name, value


def _dirty_count(side: Side) -> int:
    """Return the server's `rdb_changes_since_last_save`."""
    return int(dict(_info_fields(side, b"persistence"))[b"rdb_changes_since_last_save"])


def _info_counters(side: Side) -> dict[bytes, bytes]:
    counters = dict(_info_fields(side, b"errorstats"))
    for name, value in _info_fields(side, b"commandstats"):
        if not IGNORED_COMMAND_STATS.match(name):
            figures = dict(pair.split(b"=") for pair in value.split(b","))
            names = (b"calls", b"rejected_calls", b"failed_calls")
            counters[name] = b",".join(figures[each] for each in names)
    for section in (b"stats", b"clients"):
        counters |= {
            name: value for name, value in _info_fields(side, section) if name in INFO_FIELDS
        }
    counters.pop(b"rdb_changes_since_last_save", None)
    return counters


def _keyspace_info(side: Side) -> dict[bytes, bytes]:
    return {
        name[2:]: value.partition(b",avg_ttl")[0] for name, value in _info_fields(side, b"keyspace")
    }
