"""The expiry times of a database's keys, with copy-on-write snapshots.

Copying half a million expiry times would block the server for ten milliseconds. A snapshot avoids
the copy: once it is taken, the first change to a key's expiry saves the old value. That slows down
every change, so the dictionary switches to a tracking subclass only while a snapshot exists.
"""

from typing import Any


class Expires(dict[bytes, int]):
    """The expiry time of each key, in milliseconds since the epoch.

    Modify it only with the methods that `_TrackingExpires` overrides.
    """

    __slots__ = ("_before",)

    def __init__(self) -> None:
        super().__init__()
        # For each snapshot: the old expiry of each key changed since, or None if it had none.
        self._before: tuple[dict[bytes, int | None], ...] = ()

    def snapshot(self) -> ExpiresSnapshot:
        """Return a snapshot of the current expiry times; release it with `close`."""
        before: dict[bytes, int | None] = {}
        self._before = (*self._before, before)
        self.__class__ = _TrackingExpires
        return ExpiresSnapshot(self, before)

    def release(self, before: dict[bytes, int | None]) -> None:
        """Stop saving old values for the snapshot that owns `before`."""
        self._before = tuple(each for each in self._before if each is not before)
        if not self._before:
            self.__class__ = Expires


class ExpiresSnapshot:
    """The expiry times of a database at one moment.

    Attributes:
        count: The number of keys that had an expiry.
    """

    __slots__ = ("_before", "_now", "count")

    def __init__(self, now: Expires, before: dict[bytes, int | None]) -> None:
        self._now = now
        self._before = before
        self.count = len(now)

    def get(self, key: bytes) -> int | None:
        """Return a key's expiry time at the snapshot, or None if it had none."""
        return self._before[key] if key in self._before else self._now.get(key)

    def close(self) -> None:
        """Release the snapshot. This is idempotent; `get` must not be called afterward."""
        self._now.release(self._before)


class _TrackingExpires(Expires):
    """The class of an `Expires` while it has snapshots, which saves old values on change."""

    __slots__ = ()

    def _save_old(self, key: bytes) -> None:
        at_ms = self.get(key)
        for before in self._before:
            before.setdefault(key, at_ms)

    def __setitem__(self, key: bytes, at_ms: int) -> None:
        self._save_old(key)
        super().__setitem__(key, at_ms)

    def __delitem__(self, key: bytes) -> None:
        self._save_old(key)
        super().__delitem__(key)

    def pop(self, key: bytes, *default: Any) -> Any:
        self._save_old(key)
        return super().pop(key, *default)

    def update(self, times: dict[bytes, int]) -> None:  # type: ignore[override]
        for key in times:
            self._save_old(key)
        super().update(times)

    def clear(self) -> None:
        for before in self._before:
            changed = dict(before)
            before.update(self)
            before.update(changed)
        super().clear()
