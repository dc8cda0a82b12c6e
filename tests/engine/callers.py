"""Test helpers that run data commands directly on a keyspace, without a server or sockets."""

from random import Random

from redislab.engine import load_commands
from redislab.engine.keyspace import Engine
from redislab.engine.table import HANDLERS, Caller

START_MS = 1_700_000_000_000


class TestCaller(Caller):
    """A caller that runs commands on database 0 of a new engine.

    Attributes:
        now_ms: The engine's current time.
        events: The (event, key) pairs that observers received.
    """

    __test__ = False

    def __init__(self, resp: int = 2, seed: int = 1) -> None:
        load_commands()
        self.now_ms = START_MS
        self.engine = Engine(16, lambda: self.now_ms, Random(seed))
        self.db = self.engine.databases[0]
        self.resp = resp
        self.deny_blocking = self.in_script = False
        self.rewritten = None
        self.events: list[tuple[bytes, bytes]] = []
        self.engine.observers.append(lambda _, event, key: self.events.append((event, key)))

    def __call__(self, *words: object) -> bytes:
        """The encoded reply of a command; the name may be `object|encoding`."""
        args = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        reply = HANDLERS[args[0].lower()](self, args)
        assert isinstance(reply, bytes)
        return reply

    def propagated(self, *words: object) -> list[list[bytes]] | None:
        """Run a command and return what is propagated, or None for the request itself."""
        self.engine.propagating = True
        self.rewritten = None
        self(*words)
        return self.rewritten
