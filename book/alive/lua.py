"""Run the server's Lua scripts in a browser, on Lua 5.1 compiled to WebAssembly.

This is the Python half of a `redislab.server.scripting.runtime.Runtime`. `lua.js` is the other
half, and describes the messages between them. It is downloaded together with the interpreter when
the first script needs them. The download blocks, so no virtual time passes during it.
"""

import importlib
import io
import json
import math
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

from redislab.engine.errors import CommandError
from redislab.server.scripting.runtime import install_runtime

SCRIPT_SECONDS_MAX = 10.0
"""The real time after which a script is stopped, because a lab's prompt has no Stop button."""

_DOWNLOAD_ERROR = (
    "ERR the Lua interpreter could not be loaded; check your connection and run the script again"
)
_TIMEOUT_ERROR = "ERR Script killed: it ran for more than {:g} seconds in the browser"
_decode_json = json.JSONDecoder(parse_int=float).decode  # JavaScript rounds long digit strings

# The runtimes that wait for Lua, innermost last. A call from Lua is meant for the last one.
_active: list[WebAssemblyRuntime] = []
# The states of runtimes that were garbage collected. A finalizer can run in the middle of a
# request, so it must not send one.
_abandoned_states: list[int] = []


def install(download: Callable[[], bytes]) -> None:
    """Make servers run their scripts in WebAssembly.

    Args:
        download: Returns the website's `lua` file, or raises ConnectionError. It is not called
            until a script needs the interpreter, and not again once it has succeeded.
    """

    @cache
    def bridge() -> Any:
        try:
            return _start_bridge(download())
        except ConnectionError:
            raise CommandError(_DOWNLOAD_ERROR) from None

    install_runtime(lambda: WebAssemblyRuntime(bridge()))


def _start_bridge(packed: bytes) -> Any:
    """Instantiate the interpreter in a compressed archive, and return the API of `lua.js`."""
    import gzip
    from zipfile import ZipFile

    with ZipFile(io.BytesIO(gzip.decompress(packed))) as archive:
        source, binary = archive.read("lua.js").decode(), archive.read("lua.wasm")
    js, ffi = importlib.import_module("js"), importlib.import_module("pyodide.ffi")
    # A module can only be imported asynchronously, which a running command cannot wait for.
    js.Function(source)()
    return js.startLua(ffi.to_js(binary), ffi.create_proxy(_answer))


def _answer(text: str) -> str:
    """Pass a call from Lua to the runtime that is waiting for Lua."""
    return _active[-1].answer(text)


class LuaError(Exception):
    """Lua raised an error outside of any script."""


class LuaObject:
    """A table, function, coroutine or userdata that stays in Lua.

    Attributes:
        kind: Its type name in Lua.
        reference: Its index in the Lua registry.
    """

    __slots__ = ("_runtime", "kind", "reference")

    def __init__(self, runtime: WebAssemblyRuntime, kind: str, reference: int) -> None:
        self._runtime = runtime
        self.kind = kind
        self.reference = reference

    def __del__(self) -> None:
        self._runtime.release(self.reference)

    def __call__(self, *arguments: Any) -> Any:
        """Call the function; return None, its only result, or a tuple of its results."""
        results = self._runtime.request("call", self, *arguments)
        return tuple(results) if len(results) > 1 else next(iter(results), None)

    def __getitem__(self, key: Any) -> Any:
        return self._runtime.request("get", self, key)[0]

    def __setitem__(self, key: Any, value: Any) -> None:
        self._runtime.request("set", self, key, value)

    def items(self) -> Iterable[tuple[Any, Any]]:
        """Return the table's keys and values, in the order of Lua's `next`."""
        flat = self._runtime.request("items", self)
        return zip(flat[::2], flat[1::2], strict=True)


class WebAssemblyRuntime:
    """One Lua state in the WebAssembly instance that all servers of a page share."""

    def __init__(self, bridge: Any) -> None:
        self._bridge = bridge
        self._send = bridge.request
        self._objects: dict[int, Any] = {}  # the Python objects that Lua holds, by their ids
        self._released: list[int] = []  # the references that Python no longer holds
        self._state = 0
        while _abandoned_states:
            bridge.close(_abandoned_states.pop())
        self._state = bridge.open()

    def __del__(self) -> None:
        if self._state:
            _abandoned_states.append(self._state)

    def evaluate(self, expression: bytes) -> Any:
        """Return the value of a Lua expression."""
        return self.request("compile", b"return " + expression)[0]()

    def table(self, *items: Any) -> Any:
        """Create a table with these items, indexed from 1."""
        return self.request("table", *items)[0]

    def type_of(self, value: Any) -> str | None:
        """Return the type name of a Lua object, or None for a Python object."""
        return value.kind if isinstance(value, LuaObject) else None

    def interruption(self) -> str | None:
        """Return an error message once the running script has used up its real time."""
        is_overdue = self._bridge.seconds() > SCRIPT_SECONDS_MAX
        return _TIMEOUT_ERROR.format(SCRIPT_SECONDS_MAX) if is_overdue else None

    def release(self, reference: int) -> None:
        """Let Lua collect an object, from the next request on."""
        self._released.append(reference)

    def request(self, operation: str, *values: Any) -> list[Any]:
        """Run one of the operations of `lua.js`, and return its results.

        Raises:
            LuaError: The operation failed.
        """
        released, self._released = self._released, []
        text = json.dumps([operation, [self._encode(value) for value in values], released])
        _active.append(self)
        try:
            ok, encoded, collected = _decode_json(self._send(self._state, text))
        finally:
            _active.pop()
        results = [self._decode(value) for value in encoded]
        for key in collected:
            del self._objects[int(key)]
        if not ok:
            raise LuaError(*results)
        return results

    def answer(self, text: str) -> str:
        """Serve a call from Lua to a Python object."""
        try:
            operation, encoded = _decode_json(text)
            target, *arguments = (self._decode(value) for value in encoded)
            result = target(*arguments) if operation == "call" else str(target).encode()
            results = result if isinstance(result, tuple) else (result,)
            return json.dumps([True, [self._encode(value) for value in results]])
        except BaseException as raised:  # no exception may unwind the interpreter's C frames
            return json.dumps([False, [self._encode(raised)]])

    def _encode(self, value: Any) -> Any:
        if isinstance(value, bytes):
            return value.decode("latin-1")
        if isinstance(value, float) and not math.isfinite(value):
            return ["number", ("-" if math.copysign(1, value) < 0 else "") + str(abs(value))]
        if value is None or isinstance(value, int | float):
            return value
        if isinstance(value, LuaObject):
            return [value.kind, value.reference]
        self._objects[id(value)] = value
        return ["python", id(value)]

    def _decode(self, value: Any) -> Any:
        if isinstance(value, str):
            return value.encode("latin-1")
        if isinstance(value, float):
            return int(value) if value.is_integer() and -(2**63) <= value < 2**63 else value
        if not isinstance(value, list):
            return value
        kind, content = value
        if kind == "number":
            return float(content)
        if kind == "python":
            return self._objects[int(content)]
        return LuaObject(self, kind, int(content))
