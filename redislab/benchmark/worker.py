"""The load generator's subprocess: reads settings from stdin, and writes results to stdout.

Each message is one line of JSON. The settings come first; the worker then writes `{"window": ...}`
for each window, and finally `{"result": ...}` or `{"error": [kind, message]}`. Further input or EOF
on stdin stops the run, so a worker never outlives its parent.

Run as `python -m redislab.benchmark.worker`.
"""

import contextlib
import json
import os
import signal
import sys
from typing import Any

from redislab.benchmark.clients import Refresh
from redislab.benchmark.cluster import fetch_masters
from redislab.benchmark.generator import generate
from redislab.benchmark.pipes import SelectablePipe
from redislab.benchmark.results import Window
from redislab.benchmark.settings import BenchmarkError, Node, Settings

STDIN, STDOUT = 0, 1


def main() -> int:
    """Read the settings, run the load, write the result, and return the exit code."""
    # Leave Ctrl-C to the parent, which then ends this process.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        settings = Settings.from_dict(json.loads(_read_line()))
        refresh = _refresher(settings) if settings.nodes else None
        control = SelectablePipe(STDIN)
        result = generate(settings, _send_window, refresh=refresh, control=control.fileno())
        _send({"result": result.to_dict() | {"windows": []}})
    except BenchmarkError as error:
        _send({"error": [type(error).__name__, str(error)]})
        return 1
    except BrokenPipeError:
        return 1
    return 0


def _refresher(settings: Settings) -> Refresh:
    """Return a function that asks each cluster node in turn for the current masters."""

    def refresh_slot_map(error: str) -> tuple[Node, ...]:
        sys.stderr.write(
            f"WARNING: Cluster slots configuration changed ({error}), fetching new one...\n"
        )
        for node in settings.nodes:
            with contextlib.suppress(BenchmarkError):
                return fetch_masters(settings, node)
        return ()

    return refresh_slot_map


def _send_window(window: Window) -> None:
    _send({"window": window.to_dict()})


def _send(message: dict[str, Any]) -> None:
    data = json.dumps(message, separators=(",", ":")).encode() + b"\n"
    while data:
        data = data[os.write(STDOUT, data) :]


def _read_line() -> bytes:
    """Read exactly one line from stdin, so that later input still wakes the poller."""
    line = bytearray()
    while not line.endswith(b"\n"):
        data = os.read(STDIN, 1)
        if not data:
            raise BrokenPipeError
        line += data
    return bytes(line)


if __name__ == "__main__":
    raise SystemExit(main())
