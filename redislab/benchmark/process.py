"""Run the load generator in a subprocess, and stream its results.

`run` waits for the result. `Benchmark` delivers the statistics of each time window as they arrive,
to a `for` loop, an `async for` loop (for a notebook dashboard, where the kernel's loop must stay
free) or a callback. The code that waits for results also reads the subprocess's pipe, so no thread
is needed, except on Windows (see `pipes.py`).

A worker exits at the end of the run, on `stop`, at the end of the `with` block, when its
`Benchmark` is garbage collected, and when this process dies, because its stdin then closes.
"""

import asyncio
import contextlib
import json
import os
import select
import selectors
import subprocess
import sys
import weakref
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, Self

import redislab
from redislab import unmocked
from redislab.benchmark.pipes import SelectablePipe
from redislab.benchmark.results import Result, Window, merge_results, merge_windows
from redislab.benchmark.settings import (
    BenchmarkError,
    ConnectError,
    ConnectionClosedError,
    ReplyError,
    Settings,
    settings_for,
    split_settings,
)

STOP_TIMEOUT_S = 10.0
POLL_SECONDS = 0.05  # the polling interval if the event loop has no `add_reader`
_ERROR_CLASS_BY_NAME = {
    error.__name__: error
    for error in (BenchmarkError, ConnectError, ConnectionClosedError, ReplyError)
}


def run(
    test: str | Sequence[str | bytes] | Settings,
    *,
    on_window: Callable[[Window], None] | None = None,
    processes: int = 1,
    **options: Any,
) -> Result:
    """Run a benchmark in a subprocess and return its result.

    Args:
        test: The name of a default test, a command as a list of words, or a `Settings`.
        on_window: Called with each window as it arrives.
        processes: The number of generator processes; use several only if one is not enough.
        **options: `payload` in bytes, and the fields of `Settings`.

    Raises:
        ConnectError: If the server is unreachable.
        BenchmarkError: If the run cannot start or continue.
        ValueError: If an option is out of range.
    """
    with Benchmark(test, processes=processes, **options) as benchmark:
        for window in benchmark.stream():
            if on_window is not None:
                on_window(window)
        return benchmark.result


class Benchmark:
    """A benchmark run in a subprocess, which begins on `start` or the first `stream`.

    Args:
        test: The name of a default test, a command as a list of words, or a `Settings`.
        processes: The number of generator processes that share the load.
        **options: `payload` in bytes, and the fields of `Settings`.

    Attributes:
        settings: The settings of the run.

    Raises:
        ValueError: If an option is out of range, or the test is unknown.
    """

    def __init__(
        self,
        test: str | Sequence[str | bytes] | Settings,
        *,
        processes: int = 1,
        **options: Any,
    ) -> None:
        self.settings = test if isinstance(test, Settings) else settings_for(test, **options)
        self._parts = split_settings(self.settings, processes)
        self._workers: list[_Worker] = []
        self._windows: list[Window] = []
        self._yielded = 0
        self._result: Result | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def start(self) -> None:
        """Start the load, unless it has already started."""
        if not self._workers:
            self._workers = [_Worker(part) for part in self._parts]

    def stop(self) -> None:
        """Ask the load to stop. The stream then ends, and `result` has the measurements so far."""
        for worker in self._workers:
            worker.stop()

    def close(self) -> None:
        """Kill the generator processes immediately."""
        for worker in self._workers:
            worker.kill()

    @property
    def running(self) -> bool:
        """Whether any generator process is running."""
        return any(worker.alive for worker in self._workers)

    @property
    def windows(self) -> tuple[Window, ...]:
        """The windows received so far."""
        return tuple(self._windows)

    @property
    def result(self) -> Result:
        """The result of the run.

        Raises:
            BenchmarkError: If the stream has not ended yet.
        """
        if self._result is None:
            raise BenchmarkError("the benchmark has not finished")
        return self._result

    def stream(self) -> Iterator[Window]:
        """Yield windows as they arrive, until the run ends.

        Raises:
            ConnectError: If the server is unreachable.
            BenchmarkError: If the run cannot start or continue.
        """
        self.start()
        try:
            with selectors.DefaultSelector() as selector:
                for worker in self._workers:
                    selector.register(worker.output, selectors.EVENT_READ, worker)
                while selector.get_map():
                    for key, _ in selector.select():
                        if not key.data.read():
                            selector.unregister(key.fileobj)
                    yield from self._new_windows()
            self._finish()
            yield from self._new_windows()
        except BaseException:
            self.close()
            raise

    async def __aiter__(self) -> AsyncIterator[Window]:
        """Yield windows like `stream`, without blocking the running event loop."""
        self.start()
        loop = asyncio.get_running_loop()
        has_data = asyncio.Event()
        listening = {worker.output: worker for worker in self._workers}

        def on_readable(descriptor: int) -> None:
            if not listening[descriptor].read():
                if has_reader:
                    loop.remove_reader(descriptor)
                del listening[descriptor]
            has_data.set()

        has_reader = True
        try:
            for descriptor in listening:
                loop.add_reader(descriptor, on_readable, descriptor)
        except NotImplementedError:  # Windows' default loop has no `add_reader`
            has_reader = False
        try:
            while listening:
                if not has_reader:
                    await unmocked.asyncio_sleep(POLL_SECONDS)
                    for descriptor in select.select(list(listening), (), (), 0)[0]:
                        on_readable(descriptor)
                    if not has_data.is_set():
                        continue
                await has_data.wait()
                has_data.clear()
                for window in self._new_windows():
                    yield window
            self._finish()
            for window in self._new_windows():
                yield window
        except BaseException:
            self.close()
            raise
        finally:
            if has_reader:
                for descriptor in listening:
                    loop.remove_reader(descriptor)

    async def watch(self, on_window: Callable[[Window], None]) -> Result:
        """Call `on_window` with each window, and return the final result."""
        async for window in self:
            on_window(window)
        return self.result

    def _new_windows(self) -> Iterator[Window]:
        """Yield merged windows, once every worker has reported them or has ended."""
        self._raise_error()
        while True:
            row = len(self._windows)
            column = [w.windows[row] for w in self._workers if row < len(w.windows)]
            ready = all(row < len(w.windows) or w.ended for w in self._workers)
            if not column or not ready:
                break
            self._windows.append(merge_windows(column))
        while self._yielded < len(self._windows):
            self._yielded += 1
            yield self._windows[self._yielded - 1]

    def _raise_error(self) -> None:
        """If a worker has failed, kill all workers and raise its error."""
        for worker in self._workers:
            if worker.error is not None:
                self.close()
                raise worker.error

    def _finish(self) -> None:
        """Wait for the workers to exit, and merge their results."""
        for worker in self._workers:
            worker.wait()
        self._raise_error()
        results = [worker.result for worker in self._workers if worker.result is not None]
        if len(results) < len(self._workers):
            raise BenchmarkError("Error: the load generator exited before the run finished")
        self._result = merge_results(self.settings, results)


class _Worker:
    """A generator subprocess, and the messages received from it."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.windows: list[Window] = []
        self.result: Result | None = None
        self.error: BenchmarkError | None = None
        self.ended = False
        self._buffer = bytearray()
        # It imports this copy of the package, but stays in our folder, where relative paths start.
        search_path = [str(Path(redislab.__file__).parents[1]), os.environ.get("PYTHONPATH")]
        self._process = subprocess.Popen(
            [sys.executable, "-P", "-m", "redislab.benchmark.worker"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            env=os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, search_path))},
        )
        weakref.finalize(self, _kill, self._process)
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._input = self._process.stdin
        self._output = SelectablePipe(self._process.stdout.fileno())
        self.output = self._output.fileno()
        self._input.write(json.dumps(settings.to_dict()).encode() + b"\n")

    @property
    def alive(self) -> bool:
        return self._process.poll() is None

    def stop(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            self._input.write(b"stop\n")

    def kill(self) -> None:
        _kill(self._process)
        self.ended = True

    def wait(self) -> None:
        _close(self._process)
        try:
            unmocked.wait(self._process, STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            _kill(self._process)

    def read(self) -> bool:
        """Process the available output, and return False at EOF. Block only if there is none."""
        data = self._output.read(1 << 20)
        self._buffer += data
        *lines, rest = self._buffer.split(b"\n")
        self._buffer = bytearray(rest)
        for line in lines:
            self._handle_message(json.loads(line))
        if not data:
            self.ended = True
        return not self.ended

    def _handle_message(self, message: dict[str, Any]) -> None:
        if "window" in message:
            self.windows.append(Window.from_dict(message["window"]))
        elif "error" in message:
            kind, text = message["error"]
            self.error = _ERROR_CLASS_BY_NAME.get(kind, BenchmarkError)(text)
        else:
            result = Result.from_dict(message["result"])
            self.result = Result(
                settings=self.settings,
                requests=result.requests,
                duration_s=result.duration_s,
                histogram=result.histogram,
                windows=tuple(self.windows),
                errors=result.errors,
                unanswered=result.unanswered,
            )


def _close(process: subprocess.Popen[bytes]) -> None:
    """Close a subprocess's stdin and stdout pipes."""
    for pipe in (process.stdin, process.stdout):
        if pipe is not None:
            with contextlib.suppress(OSError):
                pipe.close()


def _kill(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()
    _close(process)
