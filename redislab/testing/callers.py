"""Tell from the stack who has caused an audit event."""

import sys
import threading
import traceback
from collections.abc import Iterable
from contextlib import suppress
from types import FrameType

_CLIENTS = {"redis", "valkey", "coredis", "aioredis"}


def is_redis_client(port: int) -> bool:
    """Return whether a client opens its own connection, and not a callback that it has called."""
    stacks = [_stack()]
    if "anyio" in map(_package, _outside_stdlib(stacks[0])[:1]):
        stacks = _waiting_for_anyio(port)
    return any(_is_client(_outside_stdlib(each)) for each in stacks)


def is_checked_start(event: str) -> bool:
    """Return whether redislab starts a program itself, or this is `Popen`'s second event."""
    frames = _stack()
    is_second = event != "subprocess.Popen" and "subprocess" in map(_module, frames[:1])
    return is_second or _is_redislab(frames)


def is_uvloop() -> bool:
    """Return whether the application starts uvloop, which is compiled, and so has no frame."""
    frames = _stack()
    is_other = any(_module(x) == "asyncio.base_events" or _package(x) == "trio" for x in frames[:1])
    return "uvloop" in sys.modules and not (is_other or _is_redislab(frames))


def may_run_a_loop(thread: threading.Thread) -> bool:
    """Return whether a thread's event loop may be running. Only this thread's can be seen."""
    import asyncio  # as in `_waiting_for_anyio`

    if thread is not threading.current_thread():
        return thread.is_alive()
    with suppress(RuntimeError):  # there is no loop
        return asyncio.get_running_loop().is_running()
    return False


def is_mock() -> bool:
    """Return whether `unittest.mock` is changing the environment."""
    modules = (_module(each) for each in _stack())
    return next((x for x in modules if x not in {"os", "collections.abc"}), "") == "unittest.mock"


def _is_client(frames: list[FrameType]) -> bool:
    for index, frame in enumerate(frames):
        if _package(frame) in _CLIENTS:
            # A subclass may replace the method, and a tracer may wrap the socket below it.
            names = {each.f_code.co_name for each in frames[: index + 1][-2:]}
            return index == 0 or "_connect" in names
    return False


def _waiting_for_anyio(port: int) -> list[list[FrameType]]:
    """Return the stacks of the tasks for which anyio connects to this port, in tasks of its own."""
    import asyncio  # which imports `ssl`, and an application may have to patch that first

    with suppress(RuntimeError):  # there is no loop
        graphs = filter(None, map(asyncio.capture_call_graph, asyncio.all_tasks()))
        stacks = ([each.frame for each in graph.call_stack] for graph in graphs)
        return [each for each in stacks if any(x.f_locals.get("remote_port") == port for x in each)]
    return []


def _is_redislab(frames: list[FrameType]) -> bool:
    return "redislab" in map(_package, _outside_stdlib(frames)[:1])


def _stack() -> list[FrameType]:
    """Return the frames above the guard's, beginning with the innermost."""
    frames = (frame for frame, _ in traceback.walk_stack(None))
    return [each for each in frames if _module(each) not in {__name__, "redislab.testing.guard"}]


def _outside_stdlib(frames: Iterable[FrameType]) -> list[FrameType]:
    return [each for each in frames if _package(each) not in sys.stdlib_module_names]


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _package(frame: FrameType) -> str:
    return _module(frame).partition(".")[0]
