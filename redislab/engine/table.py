"""The registry of data commands, and the interface through which they use the calling client.

A command is a plain function `handler(c, args) -> bytes`: `c` is the client it runs for, `args` the
whole request, the command's name first, and the result the encoded reply (`redislab.wire.resp`).
An error reply is raised as `CommandError`. A command that has to wait returns a `Block` instead.

```python
@command("llen")
def llen(c: Caller, args: list[bytes]) -> Reply:
    value = c.db.typed_read(args[1], ListValue)
    return integer(0 if value is None else len(value))
```

Before a handler runs, the server has checked that the name is known and the number of arguments is
valid. Each command's arity, flags and key positions are defined in `redislab.server.command_specs`.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from redislab.engine.keyspace import Engine, Keyspace


class Caller:
    """What a command may know of the client it runs for. The server's `Client` extends it."""

    __slots__ = ("db", "deny_blocking", "engine", "in_script", "resp", "rewritten")

    db: Keyspace
    engine: Engine
    resp: int  # the protocol the client speaks, 2 or 3
    deny_blocking: bool  # inside MULTI or a script: answer at once instead of waiting
    in_script: bool
    # What to send to replicas and the append-only file in place of the request: None for the
    # request itself, an empty list for nothing.
    rewritten: list[list[bytes]] | None

    def rewrite(self, *argv: bytes) -> None:
        """Propagate this command instead of the request; further calls add more commands."""
        if self.engine.propagating:
            if self.rewritten is None:
                self.rewritten = []
            self.rewritten.append(list(argv))

    def rewrite_nothing(self) -> None:
        """Propagate nothing, even though data changed."""
        if self.engine.propagating:
            self.rewritten = []


@dataclass(slots=True)
class Block:
    """The reply of a command that has to wait for one of its keys.

    Attributes:
        keys: The keys to wait for, in order of preference.
        timeout_s: The timeout in seconds; 0 means forever.
        serve: Called as `serve(client, key)` when a key has received data. It returns the encoded
            reply, or None to keep waiting. The key has already been looked up once for all waiting
            clients, so the value from `peek` may be modified.
        on_timeout: The encoded reply on a timeout.
        unblocked_by_deletion: Whether a deleted or retyped key also wakes the client (XREADGROUP).
        spent_s: The seconds that the command ran before it blocked.
        is_done: Whether the command has run and only its reply is waiting for a sleeping node.
    """

    keys: Sequence[bytes]
    timeout_s: float
    serve: Callable[[Caller, bytes], bytes | None]
    on_timeout: bytes
    unblocked_by_deletion: bool = False
    spent_s: float = 0.0
    is_done: bool = False


Reply = bytes | Block
Handler = Callable[..., Reply]

HANDLERS: dict[bytes, Handler] = {}


def command[H: Handler](*names: str) -> Callable[[H], H]:
    """Register a function as the handler of these commands: `"get"`, or `"object|encoding"`."""

    def register(handler: H) -> H:
        for name in names:
            assert name.encode() not in HANDLERS, f"two handlers for {name}"
            HANDLERS[name.encode()] = handler
        return handler

    return register
