"""Keyspace notifications, published over pub/sub (`src/notify.c` of Redis 7.0).

`notify-keyspace-events` selects them: K for keyspace channels, E for keyevent channels, and one
letter per event class. The engine reports changes by event name, which determines the class.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.engine.keyspace import REPLACED_EVENT, Keyspace

if TYPE_CHECKING:
    from redislab.server.node import Node

# The classes that A expands to; m (key misses) and n (new keys) must be enabled explicitly.
ALL_CLASSES = "g$lshzxetd"

_EVENTS_BY_CLASS = {
    "g": "del rename_from rename_to move_from move_to copy_to restore expire persist",
    "$": "set setrange append incrby decrby incrbyfloat setbit getex",
    "l": "lpush rpush lpop rpop linsert lset lrem ltrim sortstore",
    "s": "sadd srem spop sinterstore sunionstore sdiffstore",
    "x": "expired",
    "e": "evicted",
    "m": "keymiss",
    "n": "new",
}
_CLASS_BY_EVENT = {
    name.encode(): letter for letter, names in _EVENTS_BY_CLASS.items() for name in names.split()
}


def class_of(event: bytes) -> str:
    """Return the class letter for an event name."""
    known = _CLASS_BY_EVENT.get(event)
    if known is not None:
        return known
    for start, letter in ((b"x", "t"), (b"h", "h"), (b"z", "z"), (b"geo", "z"), (b"pf", "$")):
        if event.startswith(start):
            return letter
    return "g"


class Events:
    """The keyspace notification publisher of one node."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.by_key = self.by_event = False
        self.classes: frozenset[str] = frozenset()
        self._listening = self._notifies_new = False

    def configure(self, letters: str) -> None:
        """Apply a value of `notify-keyspace-events`."""
        self.by_key, self.by_event = "K" in letters, "E" in letters
        classes = frozenset(letters.replace("A", ALL_CLASSES)) - {"K", "E"}
        self.classes = classes if self.by_key or self.by_event else frozenset()
        enabled = bool(self.classes)
        observers = self.node.engine.observers
        if enabled and not self._listening:
            observers.append(self.notify)
        elif self._listening and not enabled:
            observers.remove(self.notify)
        self._listening = enabled
        self.node.engine.on_event = self.notify if enabled else None
        notifies_new = "n" in self.classes
        if notifies_new != self._notifies_new:
            self._notifies_new = notifies_new
            for database in self.node.engine.databases:
                database.observe_new_keys(self._notify_new_key if notifies_new else None)
        engine = self.node.engine
        engine.on_missed = self._notify_key_miss if "m" in self.classes else None

    def reattach_databases(self) -> None:
        """Observe new keys again after the databases' contents were replaced."""
        if self._notifies_new:
            for database in self.node.engine.databases:
                database.observe_new_keys(self._notify_new_key)

    def notify(self, db: Keyspace, event: bytes, key: bytes) -> None:
        """Publish an event if its class is enabled."""
        if not event or event == REPLACED_EVENT or class_of(event) not in self.classes:
            return
        publish = self.node.pubsub.publish
        if self.by_key:
            publish(b"__keyspace@%d__:%b" % (db.index, key), event)
        if self.by_event:
            publish(b"__keyevent@%d__:%b" % (db.index, event), key)

    def _notify_new_key(self, db: Keyspace, key: bytes) -> None:
        self.notify(db, b"new", key)

    def _notify_key_miss(self, db: Keyspace, key: bytes) -> None:
        self.notify(db, b"keymiss", key)
