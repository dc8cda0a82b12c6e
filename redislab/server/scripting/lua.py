"""The bridge between Python and the Lua interpreter (`src/script_lua.c` of Redis 7.0).

A runtime (`runtime.py`) provides Lua 5.1, as in Redis, and `sandbox.lua` sandboxes it. This module
has the Python functions that scripts call and the wrappers that call into Lua. Only bytes, numbers
and Lua values cross the bridge. Replies cross as RESP bytes and are decoded and encoded on the Lua
side.

Errors reach the client as text with the script's source name and line. As in Redis, functions raise
two kinds of error: a string prefixed with the call location (`luaL_error`), or a table with the
message in `err` (`luaPushError`).
"""

import hashlib
from collections.abc import Callable, Iterable, Sequence
from importlib.resources import files
from typing import Any, Protocol

from redislab.engine.errors import CommandError
from redislab.server.names import VERSION
from redislab.server.scripting import cjson
from redislab.server.scripting.arguments import Arguments, LibraryError, as_number, number_text
from redislab.server.scripting.libraries import libraries
from redislab.server.scripting.runtime import create_runtime
from redislab.wire.resp import double

# Lua VM instructions between two checks of a script's run time.
INSTRUCTIONS_PER_TICK = 100_000
# The maximum nesting of a script's return value, set by the Lua stack size in Redis.
_DEPTH_MAX = 7995
_UNPACKED_MAX = 8000  # LUAI_MAXCSTACK
# Longer argument lists are passed as one table: lupa's limit is a bit below LUAI_MAXCSTACK.
_ARGUMENTS_MAX = 7000
_RAND_MAX = 2**31 - 1
_GC_THRESHOLD_KB = 32


class Host(Protocol):
    """The server services that the interpreter needs."""

    def call(self, argv: list[bytes]) -> bytes:
        """Run a command and return its encoded reply; raise CommandError if it is rejected."""

    def may_call(self, argv: list[bytes]) -> bool:
        """Return whether the caller's user may run a command; raise CommandError if unknown."""

    def write_log(self, level: int, text: bytes) -> None:
        """Write a line to the log, at a level from 0 to 3."""

    def set_replication(self, targets: int) -> None:
        """Set the propagation targets for later writes: 1 for the AOF, 2 for replicas."""

    def set_protocol(self, resp: int) -> None:
        """Set the RESP version of replies to the script's commands."""

    def protocol(self) -> int:
        """Return the RESP version of replies to the script's commands."""

    def count_error(self, message: str, *, counted: bool) -> None:
        """Record an error in the script's reply; `counted` if the error stats already have it."""

    def tick(self) -> str | None:
        """Account for elapsed run time; return an error message if the script must stop."""

    def is_running(self) -> bool:
        """Return whether a script is running, as opposed to a library being loaded."""

    def register(self, arguments: tuple[Any, ...], kind_of: Callable[[Any], str]) -> None:
        """Register a library's function; raise CommandError if the arguments are invalid."""


class UncountedError(CommandError):
    """An error from a call in a script that is not yet counted in the error statistics."""


class ScriptError(Exception):
    """An error raised by a script.

    Attributes:
        message: The error message, including its error code.
        location: The source location, such as `@user_script:1`, if known.
        counted: Whether it was already counted as a failed command's error.
    """

    def __init__(self, message: bytes, location: bytes | None = None, *, counted: bool) -> None:
        super().__init__(message)
        self.message = message
        self.location = location
        self.counted = counted


class _CallbackError(Exception):
    """An error that a Python function raises into Lua.

    Attributes:
        text: The error message.
        is_text: Whether Lua sees a plain string instead of an error table.
        counted: See `ScriptError`.
    """

    def __init__(self, text: bytes, *, is_text: bool = False, counted: bool = False) -> None:
        super().__init__(text)
        self.text = text
        self.is_text = is_text
        self.counted = counted


class Lua:
    """A sandboxed Lua interpreter.

    Args:
        host: The server that runs it.
        is_eval: True for EVAL scripts, False for function libraries.
        deprecated: Whether scripts get setfenv, getfenv and newproxy (`lua-enable-deprecated-api`).

    Raises:
        ImportError: lupa is needed, and not installed.
        CommandError: The installed runtime is unavailable.
    """

    def __init__(self, host: Host, *, is_eval: bool, deprecated: bool) -> None:
        self._host = host
        self._seed = 0x1234ABCD330E  # the initial seed of redisLrand48
        self._runtime = create_runtime()
        table = self.table(
            {
                b"version": VERSION.encode(),
                b"version_number": 0x0007000F,
                b"chunk_name": b"@user_script" if is_eval else b"@user_function",
                b"is_eval": is_eval,
                b"deprecated": deprecated,
                b"depth_max": _DEPTH_MAX,
                b"unpacked_max": _UNPACKED_MAX,
                b"arguments_max": _ARGUMENTS_MAX,
                b"instructions_per_tick": INSTRUCTIONS_PER_TICK,
                b"is_callable": callable,
                b"calls": self.table(self._redis_api()),
                b"libraries": self.table(
                    {name: self._library_table(each) for name, each in libraries(self).items()}
                ),
            }
        )
        setup = self._runtime.evaluate(
            b"function(source, host) return loadstring(source, '=sandbox')(host) end"
        )
        source = files("redislab.server.scripting").joinpath("sandbox.lua").read_bytes()
        parts = setup(source, table)
        self._compile, self._run, self._call_function, self._load, *others = parts
        self._decode, self._where, self._packed_arguments = others
        self._collectgarbage = self._runtime.evaluate(b"collectgarbage")
        self._collectgarbage()
        self._baseline_kb = self._collectgarbage(b"count")

    @property
    def memory(self) -> int:
        """The interpreter's memory usage in bytes, excluding the sandbox."""
        if self._collectgarbage(b"count") - self._baseline_kb > _GC_THRESHOLD_KB:
            self._collectgarbage()  # Lua lets garbage grow to the size of the sandbox
        return max(int((self._collectgarbage(b"count") - self._baseline_kb) * 1024), 0)

    # -- called by Python  ---------------------------------------------------------------------

    def compile(self, source: bytes) -> Any:
        """Compile source code into a chunk for `run` or `load`.

        Raises:
            ScriptError: The source is not valid Lua.
        """
        compiled = self._compile(source)
        if isinstance(compiled, tuple):
            raise ScriptError(compiled[1], counted=False)
        return compiled

    def run(
        self, chunk: Any, keys: Sequence[bytes], arguments: Sequence[bytes], resp: int
    ) -> bytes:
        """Run a chunk and return its reply, encoded for RESP version `resp`.

        Raises:
            ScriptError: The script raised an error.
        """
        return _reply_or_raise(self._run(chunk, self.array(keys), self.array(arguments), resp))

    def call(
        self, function: Any, keys: Sequence[bytes], arguments: Sequence[bytes], resp: int
    ) -> bytes:
        """Call a function that a library has registered, as `run` runs a chunk."""
        return _reply_or_raise(
            self._call_function(function, self.array(keys), self.array(arguments), resp)
        )

    def load(self, chunk: Any) -> None:
        """Run a library's code, so that it registers its functions.

        Raises:
            ScriptError: The code raised an error.
        """
        problem = self._load(chunk)
        if problem is not None:
            raise ScriptError(problem, counted=False)

    # -- called by scripts -----------------------------------------------------------------------

    def _redis_api(self) -> dict[bytes, Callable[..., Any]]:
        """Return the Python callbacks that the Lua sandbox uses, by name."""
        return {
            b"call": lambda *words: self._redis_call(words, raising=True),
            b"pcall": lambda *words: self._redis_call(words, raising=False),
            b"sha1hex": self._guarded(self._sha1hex),
            b"log": self._guarded(self._redis_log),
            b"setresp": self._guarded(self._setresp),
            b"set_repl": self._guarded(self._set_repl),
            b"acl_check_cmd": self._guarded(self._acl_check_cmd),
            b"register_function": self._guarded(self._register_function),
            b"random": self._guarded(self._random_number),
            b"randomseed": self._guarded(self._seed_random),
            b"count_error": self._count_error,
            b"tick": self._tick,
            b"problem": _error_fields,
            b"protocol": self._host.protocol,
            b"double": double,
            b"new_json": lambda: self._library_table(cjson.library(self)),
        }

    def _library_table(self, library: dict[bytes, Any]) -> Any:
        return self.table(
            {name: self._guarded(f) if callable(f) else f for name, f in library.items()}
        )

    def _guarded(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Wrap a function so that its errors reach Lua in Redis's formats."""

        def call(*arguments: Any) -> Any:
            try:
                return function(*arguments)
            except LibraryError as error:
                raise _CallbackError(self._where() + error.text, is_text=True) from None
            except CommandError as refused:
                raise _CallbackError(_encode(refused.message)) from None

        return call

    def _redis_call(self, words: tuple[Any, ...], *, raising: bool) -> Any:
        self._check_running("redis.call/pcall")
        try:
            reply = self._host.call(self._request(words))
        except UncountedError as error:
            failure, counted = error.message, False
        except CommandError as refused:
            failure, counted = refused.message, True
        else:
            if reply[0] == 36 and reply[1] != 45:  # most replies are strings that are not null
                return reply[reply.index(b"\n") + 1 : -2]
            value = self._decode(reply)
            if raising and reply[0] == 45:
                raise _CallbackError(value[b"err"], counted=True)
            return value
        if raising:
            raise _CallbackError(_encode(failure), counted=counted)
        fields: dict[bytes, Any] = {b"err": _encode(failure)}
        if counted:
            fields[b"ignore_error_stats_update"] = True
        return self.table(fields)

    def _request(self, words: Sequence[Any]) -> list[bytes]:
        """Convert the Lua arguments of `redis.call` into a command's byte strings."""
        if not words:
            raise UncountedError("ERR Please specify at least one argument for this redis lib call")
        argv = []
        for word in words:
            if isinstance(word, bytes):
                argv.append(word)
            elif isinstance(word, (int, float)) and not isinstance(word, bool):
                argv.append(number_text(word, 17))
            elif (
                self.kind_of(word) == "table"
                and (packed := self._packed_arguments(word)) is not None
            ):
                table, first, last = packed
                argv += self._request([table[index] for index in range(int(first), int(last) + 1)])
            else:
                message = "ERR Lua redis lib command arguments must be strings or integers"
                raise UncountedError(message)
        return argv

    def _check_running(self, function_name: str) -> None:
        """Raise CommandError if a `redis.*` function is called outside a script invocation."""
        if not self._host.is_running():
            message = f"ERR {function_name} can only be called inside a script invocation"
            raise CommandError(message)

    def _sha1hex(self, *words: Any) -> bytes:
        if len(words) != 1:
            raise CommandError("ERR wrong number of arguments")
        return hashlib.sha1(self.text(words[0]), usedforsecurity=False).hexdigest().encode()

    def _redis_log(self, *words: Any) -> None:
        if len(words) < 2:
            raise CommandError("ERR redis.log() requires two arguments or more.")
        level = as_number(words[0])
        if level is None:
            raise CommandError("ERR First argument must be a number (log level).")
        if not 0 <= int(level) <= 3:
            raise CommandError("ERR Invalid debug level.")
        self._host.write_log(int(level), b" ".join(self.text(word) for word in words[1:]))

    def _setresp(self, *words: Any) -> None:
        self._check_running("redis.setresp")
        if len(words) != 1:
            raise CommandError("ERR redis.setresp() requires one argument.")
        resp = int(as_number(words[0]) or 0)
        if resp not in {2, 3}:
            raise CommandError("ERR RESP version must be 2 or 3.")
        self._host.set_protocol(resp)

    def _set_repl(self, *words: Any) -> None:
        self._check_running("redis.set_repl")
        if len(words) != 1:
            raise CommandError("ERR redis.set_repl() requires two arguments.")
        targets = int(as_number(words[0]) or 0)
        if targets & ~3:
            raise CommandError(
                "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."
            )
        self._host.set_replication(targets)

    def _acl_check_cmd(self, *words: Any) -> bool:
        self._check_running("redis.acl_check_cmd")
        return self._host.may_call(self._request(words))

    def _register_function(self, *arguments: Any) -> None:
        self._host.register(arguments, self.kind_of)

    def _random_number(self, *bounds: Any) -> float:
        self._check_random("math.random")
        self._seed = (self._seed * 0x5DEECE66D + 0xB) % 2**48
        fraction = (self._seed >> 17) % _RAND_MAX / _RAND_MAX
        if not bounds:
            return fraction
        if len(bounds) > 2:
            raise LibraryError("wrong number of arguments")
        arguments = Arguments(self, "random", bounds)
        low = arguments.integer(1) if len(bounds) > 1 else 1
        high = arguments.integer(len(bounds))
        if low > high:
            raise arguments.bad_argument(len(bounds), "interval is empty")
        return int(fraction * (high - low + 1)) + low

    def _seed_random(self, *words: Any) -> None:
        self._check_random("math.randomseed")
        number = Arguments(self, "randomseed", words).integer(1)
        self._seed = (number % 2**32 << 16) + 0x330E

    def _check_random(self, function_name: str) -> None:
        """Raise LibraryError if a random function is called outside a script invocation."""
        if not self._host.is_running():
            raise LibraryError(f"{function_name} can only be called inside a script invocation")

    def _count_error(self, text: bytes, counted: bool) -> None:
        self._host.count_error(text.decode("utf-8", "surrogateescape"), counted=counted)

    def _tick(self) -> bytes | None:
        """Report run time to the host; return an error message if the script must stop."""
        message = self._host.tick() or self._runtime.interruption()
        return None if message is None else message.encode()

    # -- values ----------------------------------------------------------------------------------

    def table(self, fields: dict[bytes, Any]) -> Any:
        """Create a Lua table with these fields."""
        table = self._runtime.table()
        for name, value in fields.items():
            table[name] = value
        return table

    def array(self, items: Iterable[Any]) -> Any:
        """Create a Lua array with these items, indexed from 1."""
        return self._runtime.table(*items)

    def kind_of(self, value: Any) -> str:
        """Return the Lua type name of a value."""
        if value is None:
            return "nil"
        if isinstance(value, bool):
            return "boolean"
        if isinstance(value, (int, float)):
            return "number"
        if isinstance(value, bytes):
            return "string"
        return self._runtime.type_of(value) or "userdata"

    @staticmethod
    def text(value: Any) -> bytes:
        """Convert a string or number to bytes; other values give an empty string."""
        if isinstance(value, bytes):
            return value
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            return number_text(value, 14)
        return b""


def _error_fields(raised: BaseException) -> tuple[bool, bytes, bool]:
    """Return (is_text, text, counted) for an exception raised by a Python callback."""
    if isinstance(raised, _CallbackError):
        return raised.is_text, raised.text, raised.counted
    return True, f"internal error: {type(raised).__name__}".encode(), False


def _reply_or_raise(result: Any) -> bytes:
    """Return the reply in the sandbox's result tuple, or raise its ScriptError."""
    ok, *rest = result
    if ok:
        reply: bytes = rest[0]
        return reply
    message, source, line, counted = rest
    location = None if source is None or line is None else b"%b:%d" % (source, line)
    raise ScriptError(message, location, counted=counted)


def _encode(message: str) -> bytes:
    """Encode a message as UTF-8, restoring escaped invalid bytes."""
    return message.encode("utf-8", "surrogateescape")
