"""Put `time` and `datetime` on a lab's clock, for one thread (`lab.clock()`).

While any thread is inside `use_clock`, names are bound to stand-ins, as `unittest.mock.patch` would
do it. A stand-in uses the calling thread's clock, and the real one if the thread has none, so a
reference that outlives the block is harmless.

- The functions of `time` are replaced in that module, and where they were imported by name.
- The module `datetime` and its classes are replaced only in the user's own modules. Replacing them
  everywhere would break pickle, extension modules and each library's `type(x) is datetime`.
  An import inside one of their functions gets the stand-ins from a wrapper of `__import__`.

freezegun and time-machine don't fit here: both change the clock of every thread, which breaks a
`live` lab or a Jupyter kernel in the same process, and neither replaces `time.sleep`.
"""

import builtins
import copyreg
import datetime as dt
import pkgutil
import sched
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from types import (
    BuiltinFunctionType,
    CellType,
    FrameType,
    FunctionType,
    MemberDescriptorType,
    ModuleType,
)
from typing import Any, Protocol, Self

type Slot = tuple[object, MemberDescriptorType]
"""An instance, and the descriptor of one of its `__slots__`."""

type Holder = dict[Any, Any] | list[Any] | type | FunctionType | CellType | partial[Any] | Slot
"""An object in which a reference can be replaced. For a function, that is a default argument."""

if (
    getattr(time.time, "__module__", "") == "freezegun.api"
):  # its fakes would pass for the originals
    raise RuntimeError(f"a lab's clock can't load while time is frozen: import {__name__} earlier")

# Packages that keep the real clock in every thread.
_REAL_TIME_PACKAGES = frozenset(
    {
        # They wait in the operating system, and would never reach a virtual deadline.
        *("asyncio", "concurrent", "multiprocessing", "queue", "selectors", "socket", "ssl"),
        *("socketserver", "subprocess", "threading", "uuid"),
        # They run the user's code.
        *("IPython", "ipykernel", "jupyter_client", "prompt_toolkit", "tornado", "zmq"),
        *("_pytest", "pytest_timeout", "hypothesis", "debugpy", "_pydevd_bundle", "pyodide"),
        # They may serve a real lab too. A simulation gives its own clients their clock.
        *("fakeredis", "redis", "redislab"),
    }
)
_UNPATCHED_PACKAGES = _REAL_TIME_PACKAGES | sys.stdlib_module_names
# freezegun caches where a module keeps its clocks until the module's set of names changes. Without
# this extra name, it would remember the stand-ins, and miss the originals in later tests.
_PATCHED_MARK = "__redislab_clock__"


class Clock(Protocol):
    """A replacement for the real clock."""

    def time(self) -> float:
        """Return the seconds since the epoch."""

    def monotonic(self) -> float:
        """Return the seconds since some fixed moment."""

    def sleep(self, seconds: float) -> None:
        """Let time pass."""


def use_clock(
    clock: Clock, *namespaces: dict[str, Any], holders: Iterable[Holder] = (), quick: bool = False
) -> AbstractContextManager[None]:
    """Run this thread on `clock`.

    Args:
        clock: The clock.
        namespaces: The globals of the user's code. In a notebook they may belong to no module, and
            their package counts as the user's own even if it is installed.
        holders: Other objects that have stored a clock function; see `holds_clock_function`.
        quick: Skip the modules that had no clock in the previous block. Searching a large project
            takes milliseconds, which is too slow for each step of a simulation.
    """
    return _using(clock, lambda: _patches.apply(namespaces, holders, quick=quick))


def use_sleep(
    clock: Clock, *namespaces: dict[str, Any], holders: Iterable[Holder] = ()
) -> AbstractContextManager[None]:
    """Like `use_clock`, but replace only `time.sleep`, for a clock that tells the real time."""
    return _using(clock, lambda: _patches.apply(namespaces, holders, only_sleep=True))


def holds_clock_function(values: Iterable[object]) -> bool:
    """Return whether a value is a function such as `time.time` or `datetime.now`.

    Its stand-in counts too, because a holder may be searched while another block is open.
    """
    return not _CLOCK_FUNCTION_IDS.isdisjoint(map(_stored_id, values))


def holds_real_clock_function(values: Iterable[object]) -> bool:
    """Like `holds_clock_function`, but a stand-in doesn't count."""
    return not _FUNCTION_STAND_INS.keys().isdisjoint(map(_stored_id, values))


class _ThreadClocks(threading.local):
    """The clocks of each thread's open blocks. The last one applies."""

    def __init__(self) -> None:
        self.clocks: list[Clock] = []


_thread = _ThreadClocks()


@contextmanager
def _using(clock: Clock, patch: Callable[[], None]) -> Iterator[None]:
    clocks, block = _thread.clocks, object()

    def leave() -> None:
        with _patches.lock:
            _patches.blocks.discard(block)
            if not _patches.blocks:
                _patches.undo()

    clocks.append(clock)
    try:
        with _patches.lock:
            _patches.blocks.add(block)
            patch()
        yield
    finally:
        clocks.remove(clock)  # tasks on one event loop may leave their blocks in any order
        try:
            leave()
        except KeyboardInterrupt:  # restoring the names takes long enough for Ctrl-C to hit it
            leave()
            raise


def _clock_for(caller: FrameType | None) -> Clock | None:
    """Return the clock that a call from this frame uses; None is the real one."""
    clocks = _thread.clocks
    if not clocks or caller is None or _package_of(caller.f_globals) in _REAL_TIME_PACKAGES:
        return None
    return clocks[-1]


def _package_of(namespace: Mapping[str, Any]) -> str:
    return str(namespace.get("__name__")).partition(".")[0]


# -- time ----------------------------------------------------------------------------------------


class _Dispatcher:
    """A stand-in for a `time` function. Like a builtin, it is not bound as a class attribute."""

    def __init__(self, name: str, virtual: Callable[..., Any]) -> None:
        self.__name__ = self.__qualname__ = name
        self.__module__ = "time"
        self.real = getattr(time, name)
        self._virtual = virtual

    def __call__(self, *args: Any) -> Any:
        clock = _clock_for(sys._getframe().f_back)
        return self.real(*args) if clock is None else self._virtual(clock, *args)

    def __reduce__(self) -> Any:
        return _reduce_builtin(self.real)


def _reduce_builtin(function: Any) -> Any:
    """Pickle a function of `time`, which pickle refuses if its name is bound to another object."""
    if id(function) in _TIME_STAND_INS:
        return pkgutil.resolve_name, (f"time:{function.__name__}",)
    return function.__reduce__()


def _formatter(name: str) -> _Dispatcher:
    """Wrap a function whose one argument defaults to the current time."""
    real = getattr(time, name)
    return _Dispatcher(name, lambda clock, at=None: real(clock.time() if at is None else at))


def _struct_formatter(name: str, required: int) -> _Dispatcher:
    """Wrap a function whose last argument defaults to the current local time."""
    real, localtime = getattr(time, name), time.localtime

    def call_with_virtual_time(clock: Clock, *args: Any) -> Any:
        return real(*args, localtime(clock.time())) if len(args) == required else real(*args)

    return _Dispatcher(name, call_with_virtual_time)


_SLEEP = _Dispatcher("sleep", lambda clock, seconds: clock.sleep(seconds))
_DISPATCHERS = (
    _SLEEP,
    _Dispatcher("time", lambda clock: clock.time()),
    _Dispatcher("time_ns", lambda clock: round(clock.time() * 1e6) * 1000),
    _Dispatcher("monotonic", lambda clock: clock.monotonic()),
    _Dispatcher("monotonic_ns", lambda clock: round(clock.monotonic() * 1e9)),
    _Dispatcher("perf_counter", lambda clock: clock.monotonic()),
    _Dispatcher("perf_counter_ns", lambda clock: round(clock.monotonic() * 1e9)),
    *map(_formatter, ("gmtime", "localtime", "ctime")),
    _struct_formatter("asctime", 0),
    _struct_formatter("strftime", 1),
)


# -- datetime ------------------------------------------------------------------------------------


class _StandInType(type):
    """Makes a subclass pass for its base: it creates and recognizes instances of the base.

    A class that the user derives from a stand-in behaves like any other.
    """

    def __call__(cls, *args: Any, **kwargs: Any) -> Any:
        return type.__call__(_real(cls), *args, **kwargs)

    def __instancecheck__(cls, instance: object) -> bool:
        return type.__instancecheck__(_real(cls), instance)

    def __subclasscheck__(cls, subclass: type) -> bool:
        return type.__subclasscheck__(_real(cls), subclass)

    def __eq__(cls, other: object) -> bool:
        return _real(cls) is _real(other)

    def __hash__(cls) -> int:
        return type.__hash__(_real(cls))


def _real(stand_in: Any) -> Any:
    return _ORIGINALS.get(id(stand_in), stand_in)


def _timestamp() -> float:
    """Return the time for the code that has called a method of a stand-in."""
    return (_clock_for(sys._getframe(2)) or time).time()


class _Date(dt.date, metaclass=_StandInType):
    """The stand-in for `datetime.date`."""

    @classmethod
    def today(cls) -> Self:
        return cls.fromtimestamp(_timestamp())


class _Datetime(dt.datetime, metaclass=_StandInType):
    """The stand-in for `datetime.datetime`."""

    @classmethod
    def now(cls, tz: dt.tzinfo | None = None) -> Self:
        return cls.fromtimestamp(_timestamp(), tz)

    @classmethod
    def today(cls) -> Self:
        return cls.fromtimestamp(_timestamp())

    @classmethod
    def utcnow(cls) -> Self:
        return cls.fromtimestamp(_timestamp(), dt.UTC).replace(tzinfo=None)


class _DatetimeModule(ModuleType):
    """The stand-in for the module `datetime`."""

    def __getattr__(self, name: str) -> Any:
        value = getattr(dt, name)
        return _ALL_STAND_INS.get(id(value), value)


# -- replacing references ------------------------------------------------------------------------

# By id, because the values that are looked up may be unhashable.
_TIME_STAND_INS: dict[int, Any] = {id(each.real): each for each in _DISPATCHERS}
_METHOD_PAIRS = (
    (dt.date.today, _Date.today),
    *(
        (getattr(dt.datetime, name), getattr(_Datetime, name))
        for name in ("now", "today", "utcnow")
    ),
)
_METHOD_IDS = {real: id(real) for real, _ in _METHOD_PAIRS}
_FUNCTION_PAIRS = (*((each.real, each) for each in _DISPATCHERS), *_METHOD_PAIRS)
_FUNCTION_STAND_INS: dict[int, Any] = {id(real): stand_in for real, stand_in in _FUNCTION_PAIRS}
_CLOCK_FUNCTION_IDS = frozenset(id(each) for pair in _FUNCTION_PAIRS for each in pair)
_PAIRS = (
    *_FUNCTION_PAIRS,
    (dt.date, _Date),
    (dt.datetime, _Datetime),
    (dt, _DatetimeModule("datetime")),
)
_ALL_STAND_INS: dict[int, Any] = {id(real): stand_in for real, stand_in in _PAIRS}
_ORIGINALS: dict[int, Any] = {id(stand_in): real for real, stand_in in _PAIRS}
_STANDARD_HOLDERS: tuple[Any, ...] = (vars(time), sched.scheduler.__init__)


class _Patches:
    """The replacements that the open blocks of all threads share.

    Attributes:
        lock: Guards everything here.
        blocks: A token for each open block.
    """

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.blocks: set[object] = set()
        self._holders: dict[int, Holder] = {}
        # The libraries that have nothing to replace. Skipping them makes a block cheap.
        self._skipped = {__name__}
        # The user's modules that had nothing to replace. Unlike libraries, they may change.
        self._without_clock: set[str] = set()
        # The modules that the open blocks have searched, by what they replaced. An application
        # opens a block for each step of a simulation, so a nested one must be cheap too.
        self._searched: dict[object, set[str]] = {}
        self._importer: partial[Any] | None = None

    def apply(
        self,
        namespaces: tuple[dict[str, Any], ...],
        holders: Iterable[Holder],
        *,
        only_sleep: bool = False,
        quick: bool = False,
    ) -> None:
        """Put the stand-ins in place."""
        if not quick:
            self._without_clock.clear()
        for_libraries = {id(_SLEEP.real): _SLEEP} if only_sleep else _TIME_STAND_INS
        for_user = for_libraries if only_sleep else _ALL_STAND_INS
        for_holders = for_libraries if only_sleep else _FUNCTION_STAND_INS
        copyreg.dispatch_table.setdefault(BuiltinFunctionType, _reduce_builtin)
        if self._importer is None and not only_sleep:
            self._importer = builtins.__import__ = partial(self._import, builtins.__import__)
        for holder in {id(each): each for each in (*_STANDARD_HOLDERS, *holders)}.values():
            self._holders[id(holder)] = holder
            _replace(holder, for_holders)
        own_packages = set(map(_package_of, namespaces))
        for names in namespaces:
            if _package_of(names) not in _REAL_TIME_PACKAGES:
                self._holders[id(names)] = names
                _replace_globals(names, for_user)
        searched = self._searched.setdefault((only_sleep, frozenset(own_packages)), set())
        if quick and searched:
            return
        for name, names in self._modules(searched):
            searched.add(name)
            if (package := _package_of(names)) not in _UNPATCHED_PACKAGES:
                is_own = package in own_packages or not _is_installed(names)
                _replace_globals(names, for_user if is_own else for_libraries)

    def undo(self) -> None:
        """Restore the originals, also in modules that were imported in the meantime."""
        self._searched.clear()
        for holder in self._holders.values():
            _replace(holder, _ORIGINALS)
            if type(holder) is dict:
                holder.pop(_PATCHED_MARK, None)
        self._holders.clear()
        for name, names in self._modules():
            _replace_globals(names, _ORIGINALS)
            if _package_of(names) in _UNPATCHED_PACKAGES:
                self._skipped.add(name)
            elif _ALL_STAND_INS.keys().isdisjoint(_ids(names)):
                (self._skipped if _is_installed(names) else self._without_clock).add(name)
        if copyreg.dispatch_table.get(BuiltinFunctionType) is _reduce_builtin:
            del copyreg.dispatch_table[BuiltinFunctionType]
        if self._importer is not None and builtins.__import__ is self._importer:
            builtins.__import__ = self._importer.args[0]
        self._importer = None

    def _import(self, outer: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Import a module, and give the user's running code the stand-in for `datetime`.

        A module gets the real one while it loads, because it may register the classes.
        """
        known = len(sys.modules)
        module = outer(*args, **kwargs)
        # An import statement passes the module's name, and then its own globals and locals.
        if not (_thread.clocks and len(args) > 2 and (names := args[1])):
            return module
        is_own = _package_of(names) not in _UNPATCHED_PACKAGES and (
            id(names) in self._holders or not (args[2] is names or _is_installed(names))
        )
        if is_own and len(sys.modules) > known:
            self._patch_loaded(list(sys.modules)[known:])
        return _ALL_STAND_INS[id(dt)] if is_own and module is dt else module

    def _patch_loaded(self, modules: list[str]) -> None:
        """Give the stand-ins to those of some new modules that are the user's own."""
        with self.lock:
            for name, names in self._modules():
                is_library = _package_of(names) in _UNPATCHED_PACKAGES or _is_installed(names)
                if name in modules and not is_library:
                    _replace_globals(names, _ALL_STAND_INS)

    def _modules(self, without: Iterable[str] = ()) -> Iterator[tuple[str, dict[str, Any]]]:
        for name in set(sys.modules).difference(self._skipped, self._without_clock, without):
            module = sys.modules.get(name)
            # Neither isinstance nor vars: they would make a lazily imported module load.
            if issubclass(type(module), ModuleType):
                yield name, object.__getattribute__(module, "__dict__")


_patches = _Patches()


def _is_installed(namespace: Mapping[str, Any]) -> bool:
    path = str(namespace.get("__file__"))
    return "site-packages" in path or "dist-packages" in path


def _ids(names: Mapping[Any, Any]) -> Iterator[int]:
    return map(id, list(names.values()))  # a copy, because another thread may add a name


def _stored_id(value: object) -> int:
    """Return a value's id, but always the same for `datetime.now`, which each lookup creates."""
    if type(value) is BuiltinFunctionType:
        return _METHOD_IDS.get(value, id(value))
    return id(value)


def _replace_globals(names: dict[str, Any], replacements: Mapping[int, Any]) -> None:
    """Like `_replace`, but quick for the many modules that have nothing to replace."""
    if replacements is _ORIGINALS:
        names.pop(_PATCHED_MARK, None)
    if not replacements.keys().isdisjoint(_ids(names)):
        _replace(names, replacements)
        if replacements is not _ORIGINALS and "freezegun" in sys.modules:
            names[_PATCHED_MARK] = True


def _replace(holder: Holder, replacements: Mapping[int, Any]) -> None:
    """Replace each object in a holder whose id is in `replacements`."""

    def replaced(value: object) -> Any:
        return replacements.get(_stored_id(value), value)

    def found(items: Iterable[tuple[Any, Any]]) -> list[tuple[Any, Any]]:
        return [(key, new) for key, each in items if (new := replaced(each)) is not each]

    if isinstance(holder, dict):
        dict.update(holder, found(list(dict.items(holder))))
    elif isinstance(holder, list):
        for index, new in found(enumerate(holder)):
            holder[index] = new
    elif isinstance(holder, type):
        for name, value in list(vars(holder).items()):
            function = value.__func__ if type(value) is staticmethod else value
            if (new := replaced(function)) is not function:
                setattr(holder, name, new if function is value else staticmethod(new))
    elif isinstance(holder, CellType):
        with suppress(ValueError):  # the variable has been deleted
            holder.cell_contents = replaced(holder.cell_contents)
    elif isinstance(holder, partial):
        state = replaced(holder.func), tuple(map(replaced, holder.args)), holder.keywords
        holder.__setstate__((*state, vars(holder)))  # type: ignore[attr-defined]
    elif isinstance(holder, tuple):
        instance, slot = holder
        with suppress(AttributeError):  # the attribute has been deleted
            slot.__set__(instance, replaced(slot.__get__(instance)))
    elif holder.__defaults__:
        holder.__defaults__ = tuple(map(replaced, holder.__defaults__))
