"""Keep programs busy with concurrent callers, and time their answers on one clock.

A program increments each key on its standard input, without waiting for earlier ones, and prints
"KEY COUNT" or "KEY ERROR". For each message on the channel `news`, it prints "news MESSAGE". Every
key is new, so one with a count of 2 was applied twice.
"""

import math
import subprocess
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from threading import Condition, Thread
from typing import Self

import psutil

from benchmarks.clients.outcome import Call
from benchmarks.clients.schedules import BATCHES

CALLERS = 20
CHANNEL = "news"
# A caller begins its next call this long after its previous one, or as soon as that has returned.
PERIOD_SECONDS = 1.0


class Program:
    """A running program, with a thread that sends its keys and one that reads its answers.

    Attributes:
        tag: The hash tag of the keys from now on.
        calls: The calls that have returned.
        messages: When each message was published, and when it arrived.
        subscribes: Whether it has a subscriber. One that sends batches has none, because a
            subscriber's errors can refresh the slot map for it.
    """

    def __init__(self, name: str, command: Sequence[str], folder: Path, tag: str) -> None:
        self.name, self.tag = name, tag
        self.subscribes = command[-1] not in BATCHES
        self.calls: list[Call] = []
        self.messages: list[tuple[float, float]] = []
        pipe = subprocess.PIPE
        self._process = subprocess.Popen(command, cwd=folder, stdin=pipe, stdout=pipe)
        self._changed = Condition()
        self._waiting: dict[str, float] = {}
        self._due = [0.0]  # when each idle caller is next; one, until the first answer
        self._count, self._is_closed = 0, False
        self._threads = [Thread(target=each, daemon=True) for each in (self._send, self._read)]
        for thread in self._threads:
            thread.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify()
        self._process.kill()
        for thread in self._threads:
            thread.join()
        with suppress(BrokenPipeError):
            self._process.__exit__(None, None, None)

    @property
    def has_exited(self) -> bool:
        return self._process.poll() is not None

    def add_callers(self) -> None:
        """Go from one caller to all of them."""
        with self._changed:
            self._due += [0.0] * (CALLERS - 1)
        self.spread(PERIOD_SECONDS)

    def spread(self, seconds: float) -> None:
        """Spread the idle callers' next calls over so many seconds. With 0, all call at once."""
        with self._changed:
            now, idle = time.monotonic(), len(self._due)
            self._due = [now + seconds * each / idle for each in range(idle)]
            self._changed.notify()

    def key_after(self, calls: int) -> str:
        """Return the key that comes after so many more calls."""
        return f"{self.tag}{self._process.pid}:{self._count + calls}"

    def all_calls(self) -> list[Call]:
        """Return every call so far, also those that are still waiting, in the order they began."""
        with self._changed:
            now = time.monotonic()
            waiting = [Call(key, start, now, None) for key, start in self._waiting.items()]
            return sorted([*self.calls, *waiting], key=lambda call: call.start)

    def resources(self) -> dict[str, int]:
        """Return its threads, and its connections to the node that it has the most to."""
        process = psutil.Process(self._process.pid)
        ports = Counter(x.raddr.port for x in process.net_connections("tcp") if x.raddr)
        return {"threads": process.num_threads(), "connections": max(ports.values(), default=0)}

    def _send(self) -> None:
        assert self._process.stdin
        with self._changed, suppress(BrokenPipeError):
            while not self._is_closed:
                now = time.monotonic()
                if (due := min(self._due, default=math.inf)) > now:
                    self._changed.wait(min(due - now, PERIOD_SECONDS))
                    continue
                self._due.remove(due)
                key = self.key_after(0)
                self._waiting[key], self._count = now, self._count + 1
                self._process.stdin.write(f"{key}\n".encode())
                self._process.stdin.flush()

    def _read(self) -> None:
        assert self._process.stdout
        for line in self._process.stdout:
            key, _, output = line.decode(errors="replace").strip().partition(" ")
            with self._changed:
                now = time.monotonic()
                if key == CHANNEL:
                    with suppress(ValueError):  # the program's own heartbeat
                        self.messages.append((float(output), now))
                elif key in self._waiting:
                    start = self._waiting.pop(key)
                    self.calls.append(Call(key, start, now, output))
                    self._due.append(start + PERIOD_SECONDS)
                    self._changed.notify()
