"""Seed the module `random` for a while, and give the host program its own state back."""

import random
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

_lock = threading.Lock()
# For each open block of any thread, oldest first, the state that it has displaced.
_displaced: dict[object, tuple[Any, ...]] = {}


class SeededRandom:
    """A sequence of random numbers that the module `random` produces inside `installed`.

    All threads share that module, so blocks that overlap in two threads aren't repeatable.
    """

    def __init__(self, seed: str) -> None:
        self._state = random.Random(seed).getstate()

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Continue the sequence during this block."""
        with _lock:
            _displaced[self] = random.getstate()
        try:
            random.setstate(self._state)
            yield
        finally:
            with _lock:
                self._state = random.getstate()
                blocks = list(_displaced)
                if later := blocks[blocks.index(self) + 1 :]:
                    _displaced[later[0]] = _displaced.pop(self)
                else:
                    random.setstate(_displaced.pop(self))
