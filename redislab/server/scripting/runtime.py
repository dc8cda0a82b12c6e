"""The Lua 5.1 virtual machine under the sandbox: lupa's, unless another one is installed.

lupa has no build for Pyodide, so the website installs Lua compiled to WebAssembly instead
(`book/alive/lua.py`). The sandbox and the libraries are the same on both.
"""

from collections.abc import Callable
from typing import Any, Protocol


class Runtime(Protocol):
    """A Lua state with the standard libraries, which exchanges values with Python as lupa does.

    nil, booleans, numbers and strings cross as None, bool, int or float, and bytes. A tuple is
    several results. Lua's tables and functions can be indexed and called in Python. Any other
    Python object, including a raised exception, is userdata in Lua, and
    `python.as_function(object)` makes a Lua function of a callable one.
    """

    def evaluate(self, expression: bytes) -> Any:
        """Return the value of a Lua expression."""

    def table(self, *items: Any) -> Any:
        """Create a table with these items, indexed from 1."""

    def type_of(self, value: Any) -> str | None:
        """Return the type name of a Lua object, or None for a Python object."""

    def interruption(self) -> str | None:
        """Return an error message if the runtime itself needs the running script to stop."""


class LupaRuntime:
    """The `Runtime` of the optional package lupa.

    Raises:
        ImportError: lupa is not installed.
    """

    def __init__(self) -> None:
        from lupa.lua51 import LuaRuntime, lua_type

        self._lua_type = lua_type
        self._state = LuaRuntime(
            encoding=None,
            unpack_returned_tuples=True,
            register_eval=False,
            register_builtins=False,
            attribute_filter=_no_attributes,
        )

    def evaluate(self, expression: bytes) -> Any:
        """Return the value of a Lua expression."""
        return self._state.eval(expression)

    def table(self, *items: Any) -> Any:
        """Create a table with these items, indexed from 1."""
        return self._state.table(*items)

    def type_of(self, value: Any) -> str | None:
        """Return the type name of a Lua object, or None for a Python object."""
        name: str | None = self._lua_type(value)
        return name

    def interruption(self) -> str | None:
        """Return None: only the server's own limits stop a script."""
        return None


def _no_attributes(target: object, name: object, setting: bool) -> object:
    """Deny all access from Lua to attributes of Python objects."""
    raise AttributeError(str(name))


_factory: Callable[[], Runtime] = LupaRuntime


def install_runtime(factory: Callable[[], Runtime]) -> None:
    """Make all later interpreters of this process run on the runtimes that `factory` creates."""
    global _factory  # noqa: PLW0603 - a property of the platform, not of a node
    _factory = factory


def create_runtime() -> Runtime:
    """Create a Lua state.

    Raises:
        ImportError: lupa is needed, and not installed.
        CommandError: The installed runtime is unavailable.
    """
    return _factory()
