"""The benchmark's Python API: results, per-interval statistics, stopping and process cleanup.

Also tests open-loop mode, which sends requests on a schedule instead of after each reply.
"""

import asyncio
import os
import signal
import subprocess
import sys
from itertools import islice, pairwise
from statistics import mean
from typing import Any

import pytest

from redislab import benchmark
from redislab.benchmark.arrivals import arrivals
from redislab.benchmark.settings import settings_for
from tests.waiting import until

pytestmark = pytest.mark.redis


def test_window_counts_add_up_to_the_result(port: int) -> None:
    windows: list[benchmark.Window] = []
    result = benchmark.run(
        "SET", port=port, requests=20_000, clients=20, window_s=0.05, on_window=windows.append
    )
    assert result.requests == result.histogram.total == 20_000
    assert sum(window.requests for window in windows) == 20_000
    assert tuple(windows) == result.windows
    assert result.errors == {}
    # Little's law: with 20 clients in a closed loop, about 20 requests are in the system.
    assert result.concurrency < 20.5


def test_result_round_trip(port: int) -> None:
    result = benchmark.run("INCR", port=port, requests=1000, password=None)
    assert benchmark.Result.from_json(result.to_json()) == result


def test_processes_share_a_run(port: int) -> None:
    result = benchmark.run("SET", port=port, requests=3001, clients=7, processes=3)
    assert result.requests == 3001


def test_errors_are_counted_by_kind(port: int) -> None:
    benchmark.run(["SET", "text", "x"], port=port, requests=1)
    result = benchmark.run(["INCR", "text"], port=port, requests=100)
    assert result.errors == {"ERR": 100}


def test_closed_port_raises_connect_error() -> None:
    with pytest.raises(benchmark.ConnectError, match=r"at 127\.0\.0\.1:7: Connection refused"):
        benchmark.run("SET", port=7)


def test_unknown_tests_and_options_are_refused() -> None:
    with pytest.raises(ValueError, match="unknown test"):
        benchmark.run("FLUSH")
    with pytest.raises(ValueError, match="clients"):
        benchmark.run("SET", clients=0)


def test_stop_ends_the_stream_with_a_result(port: int) -> None:
    with benchmark.Benchmark("GET", port=port, duration_s=60.0, window_s=0.05) as running:
        for index, _ in enumerate(running.stream()):
            if index == 2:
                running.stop()
        assert running.result.duration_s < 30
    assert not running.running


def test_async_iteration(port: int) -> None:
    async def collect_windows() -> list[benchmark.Window]:
        running = benchmark.Benchmark("GET", port=port, duration_s=0.3, window_s=0.1)
        return [window async for window in running]

    windows = asyncio.run(collect_windows())
    assert sum(window.requests for window in windows) > 0


def test_no_worker_outlives_its_parent(port: int) -> None:
    code = (
        "import sys; from redislab.benchmark import Benchmark\n"
        f"b = Benchmark('GET', port={port}, duration_s=60.0)\n"
        "next(b.stream()); print(b._workers[0]._process.pid, flush=True); sys.stdin.read()\n"
        "keep = b"
    )
    code = code.replace("next(b.stream())", "s = b.stream(); next(s)")
    parent = subprocess.Popen(
        [sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert parent.stdin is not None
    assert parent.stdout is not None
    worker = int(parent.stdout.readline())
    parent.send_signal(signal.SIGKILL)
    parent.wait()
    parent.stdin.close()
    parent.stdout.close()
    until(lambda: not _is_running(worker))


def _is_running(pid: int) -> bool:
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as stat:  # noqa: PTH123
            return stat.read().rsplit(")", 1)[1].split()[0] != "Z"
    except FileNotFoundError, ProcessLookupError:
        return False
    finally:
        os.sched_yield()


def test_arrival_times_match_the_rate() -> None:
    even = list(islice(arrivals(settings_for("SET", rate=1000, arrivals="uniform")), 4))
    assert even == [0, 1_000_000, 2_000_000, 3_000_000]
    settings = settings_for("SET", rate=1000, seed=5)
    due = list(islice(arrivals(settings), 20_000))
    assert due == list(islice(arrivals(settings), 20_000))
    gaps = [after - before for before, after in pairwise(due)]
    assert mean(gaps) == pytest.approx(1_000_000, rel=0.05)


def test_open_loop_makes_as_many_requests_as_fall_due(port: int) -> None:
    result = benchmark.run("SET", port=port, rate=2000, requests=500, arrivals="uniform")
    assert result.requests == 500
    assert result.duration_s >= 499 / 2000


class _DisconnectingServer(asyncio.Protocol):
    """Closes the connection on any request, as a proxy does on an unsupported command."""

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.transport.close()


def test_eof_is_not_counted_as_a_reply() -> None:
    async def run_against_disconnecting_server() -> benchmark.Result:
        loop = asyncio.get_running_loop()
        server = await loop.create_server(_DisconnectingServer, "127.0.0.1", 0)
        number = server.sockets[0].getsockname()[1]
        result = await benchmark.run_async("GET", port=number, clients=2, duration_s=0.5)
        with pytest.raises(benchmark.ConnectError, match="Server closed the connection"):
            await benchmark.run_async("GET", port=number, stop_on_error=True)
        server.close()
        await server.wait_closed()
        return result

    result = asyncio.run(run_against_disconnecting_server())
    assert (result.requests, list(result.errors)) == (0, ["connection lost"])
