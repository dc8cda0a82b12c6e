"""The benchmark's progress line, redis-benchmark 4.0 formats, and reply parser without hiredis."""

import asyncio
import re

import pytest

from redislab.benchmark import Benchmark, BenchmarkError, Window, replies
from redislab.benchmark.command import main
from redislab.benchmark.histogram import Histogram
from redislab.benchmark.report import ProgressLine
from redislab.benchmark.workload import RequestMaker, Workload, new_random


def window(start_s: float, requests: int, latency_us: int = 100) -> Window:
    """Return half a second in which all requests have the same latency."""
    histogram = Histogram.from_counts({latency_us: requests} if requests else {}, 3)
    return Window(
        start_s=start_s, duration_s=0.5, requests=requests, histogram=histogram, errors={}
    )


def test_progress_line_overwrites_itself_and_gains_a_bar_after_a_second() -> None:
    line = ProgressLine("SET", 1600, None)
    assert line.clear() == ""
    first = "SET: rps=200.0 (overall: 200.0) avg_msec=0.100 (overall: 0.100)"
    assert line.update(window(0.0, 100)) == f"{first}\r"
    second = (
        "SET: rps=600.0 (overall: 400.0) avg_msec=0.500 (overall: 0.400)"
        " [######..................]  25% 3 s left"
    )
    assert line.update(window(0.5, 300, 500)) == f"{' ' * len(first)}\r{second}\r"
    assert line.clear() == " " * len(second) + "\r"


@pytest.mark.parametrize(
    ("requests", "duration_s", "done", "ending"),
    [
        pytest.param(1000, 2.0, 100, " 50% 1 s left", id="duration ends first"),
        pytest.param(200, 10.0, 100, " 50% 1 s left", id="requests end first"),
        pytest.param(50, None, 100, "#] 100% 0 s left", id="more requests than planned"),
        pytest.param(100, None, 0, "(overall: 0.000)", id="no reply yet"),
    ],
)
def test_progress_bar_follows_the_nearer_limit(requests, duration_s, done, ending) -> None:
    line = ProgressLine("GET", requests, duration_s)
    assert line.update(window(0.5, done)).endswith(f"{ending}\r")


@pytest.mark.redis
@pytest.mark.parametrize(
    ("flag", "pattern"),
    [("-q", r"SET: \d+\.\d\d requests per second"), ("--csv", r'"SET","\d+\.\d\d"')],
)
def test_short_formats_of_redis_4(port: int, capsys, flag: str, pattern: str) -> None:
    assert main(["-p", str(port), "-t", "set", "-n", "50", "--report", "4.0", flag]) == 0
    assert re.fullmatch(pattern, capsys.readouterr().out.strip())


@pytest.mark.redis
def test_obsolete_errors_flag_only_warns(port: int, capsys) -> None:
    assert main(["-p", str(port), "-t", "set", "-n", "50", "-q", "-e"]) == 0
    assert capsys.readouterr().err.startswith("WARNING: -e option has no effect.")


@pytest.mark.redis
def test_watch_reports_each_window(port: int) -> None:
    seen: list[Window] = []
    with Benchmark("GET", port=port, requests=100) as running:
        result = asyncio.run(running.watch(seen.append))
    assert tuple(seen) == running.windows == result.windows
    assert sum(each.requests for each in seen) == 100


@pytest.mark.parametrize(("key", "constant"), [("key", True), ("key:__rand_int__", False)])
def test_request_is_constant_without_placeholders(key: str, constant: bool) -> None:
    maker = RequestMaker(Workload.command(["GET", key]).request, 10**6, new_random(1), None)
    assert maker.constant is constant
    assert (maker.batch(2) == maker.batch(2)) is constant


def test_parser_without_hiredis_yields_errors_and_skips_pushes(monkeypatch) -> None:
    monkeypatch.setattr(replies, "hiredis", None)
    parse = replies.new_parser()
    assert list(parse(b"+OK\r\n>1\r\n+invalidate\r\n-ERR no")) == [None]
    assert list(parse(b" such key\r\n*2\r\n:1\r\n:2\r\n")) == ["ERR no such key", None]
    with pytest.raises(BenchmarkError, match="Protocol error"):
        list(parse(b"HTTP/1.1 400 Bad Request\r\n"))
