"""The commands that migrate one slot, as generators that do no I/O.

A generator yields each `Request` and receives its reply. `run_blocking` drives one for
`ClusterLab.reshard`, and `manager/nodes.py` drives one on the event loop, for `--cluster` and for
resharding in the background. A driver throws an error reply into the generator as a
`redis.ResponseError`.
"""

from collections.abc import Callable, Generator, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

import redis

from redislab.worlds.base import NodeHandle

MIGRATE_BATCH_SIZE = 10
"""The number of keys per MIGRATE, as in `redis-cli --cluster reshard`."""
MIGRATE_TIMEOUT_SECONDS = 60.0
"""The default timeout of one MIGRATE."""


class Request(NamedTuple):
    """A command for a node.

    Attributes:
        node: The node's name.
        words: The command and its arguments.
    """

    node: str
    words: tuple[Any, ...]


Steps = Generator[Request, Any]


@dataclass(frozen=True, slots=True)
class Move:
    """The migration of one slot.

    Attributes:
        slot: The slot number.
        source, target: The two masters.
        source_id, target_id: Their cluster IDs.
    """

    slot: int
    source: NodeHandle
    target: NodeHandle
    source_id: str
    target_id: str


@dataclass(frozen=True, slots=True)
class MigrateOptions:
    """How MIGRATE is called.

    Attributes:
        timeout: The timeout of each MIGRATE, in seconds.
        login: The target's password, or a user and a password; empty if it needs neither.
        batch_size: The number of keys per MIGRATE.
        replace: Whether to overwrite keys that the target already has.
    """

    timeout: float = MIGRATE_TIMEOUT_SECONDS
    login: Sequence[str | bytes] = ()
    batch_size: int = MIGRATE_BATCH_SIZE
    replace: bool = False


def migrate_slot(move: Move, masters: Iterable[str], options: MigrateOptions) -> Steps:
    """Open a slot at both ends, move its keys, and notify all masters."""
    yield from open_slot(move)
    yield from move_keys(move, options)
    yield from assign_slot(move, masters)


def open_slot(move: Move) -> Steps:
    """Mark a slot as importing on the target, and then as migrating on the source."""
    setslot = ("CLUSTER", "SETSLOT", move.slot)
    yield Request(move.target.name, (*setslot, "IMPORTING", move.source_id))
    yield Request(move.source.name, (*setslot, "MIGRATING", move.target_id))


def move_keys(move: Move, options: MigrateOptions) -> Steps:
    """Move all keys of a slot, in batches."""
    listing = ("CLUSTER", "GETKEYSINSLOT", move.slot, options.batch_size)
    while keys := (yield Request(move.source.name, listing)):
        yield migrate_request(move, options, keys)


def migrate_request(move: Move, options: MigrateOptions, keys: Sequence[str | bytes]) -> Request:
    """Return the MIGRATE for some keys of a slot."""
    migrate = ["MIGRATE", move.target.host, move.target.port, "", 0, round(1000 * options.timeout)]
    migrate += ["REPLACE"] if options.replace else []
    if options.login:
        migrate += ["AUTH" if len(options.login) == 1 else "AUTH2", *options.login]
    return Request(move.source.name, (*migrate, "KEYS", *keys))


def assign_slot(move: Move, masters: Iterable[str]) -> Steps:
    """Tell both ends and the other masters that the target owns the slot."""
    # Notify the new owner first, so that no client is redirected to it before it knows.
    for name in dict.fromkeys([move.target.name, move.source.name, *masters]):
        try:
            yield Request(name, ("CLUSTER", "SETSLOT", move.slot, "NODE", move.target_id))
        except redis.ResponseError as refusal:
            # A master that gave away its last slot may already be the new owner's replica.
            if name == move.target.name or "only with masters" not in str(refusal):
                raise


def run_blocking(steps: Steps, send: Callable[[Request], Any]) -> None:
    """Send each request with a blocking function, which raises redis-py's errors."""
    request = advance(steps, None)
    while request is not None:
        try:
            reply = send(request)
        except redis.ResponseError as refusal:
            reply = refusal
        request = advance(steps, reply)


def advance(steps: Steps, reply: object) -> Request | None:
    """Pass a reply or an error reply to a generator, and return its next request, if any."""
    try:
        return steps.throw(reply) if isinstance(reply, redis.ResponseError) else steps.send(reply)
    except StopIteration:
        return None
