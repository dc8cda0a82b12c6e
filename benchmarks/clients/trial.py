"""Take several programs through one fault at the same time. It runs under `redislab up`.

Each program gets a new key ten times a second, or as soon as it has answered, and increments it.
So the harness times every call on its own clock, and a key with a count of 2 was applied twice.
"""

from __future__ import annotations

import json
import os
import select
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from benchmarks.clients.outcome import Call, summarize
from benchmarks.clients.programs import BUILT, CLIENTS
from benchmarks.report import ROOT

# Each case's deployment, as the programs call it, and its commands for the control port.
CASES = {
    "sentinel-kill": ("sentinel", "CRASH"),
    "sentinel-hang": ("sentinel", "FREEZE"),
    "sentinel-hang-both": ("sentinel", "FREEZE sentinel-1; FREEZE"),
    "sentinel-switchover": ("sentinel", "SWITCHOVER"),
    "cluster-kill": ("cluster", "CRASH"),
    "cluster-hang": ("cluster", "FREEZE"),
    "cluster-switchover": ("cluster", "SWITCHOVER"),
    "url-switchover": ("url", "SWITCHOVER"),
    "url-lost-reply": ("url", "LOSE-REPLY"),
}
SETTINGS = ("default", "recommended")
LIMIT_SECONDS = 90.0

_UP_ARGUMENTS = {
    "sentinel": ["sentinel", "--sentinels=3"],
    "cluster": ["cluster"],
    "url": ["sentinel"],
}
_TAG = "{b}"  # its slot belongs to a cluster's first master, which the faults hit
_PAUSE_SECONDS = 0.1
_POLL_SECONDS = 0.01
_STARTUP_SECONDS = 120.0
# Successes in a row that count as healthy. A pool can still have stale connections after the first.
_STREAK = 30


def run(case: str, programs: Sequence[str], *options: str) -> dict[str, Any]:
    """Start `redislab up` with these options, and return the result of each "client/settings"."""
    up = [sys.executable, "-m", "redislab", "up", *_UP_ARGUMENTS[CASES[case][0]], *options]
    command = [*up, "--", sys.executable, "-m", "benchmarks.clients.trial", case, *programs]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"the trial {case} failed:\n{done.stderr[-4000:]}")
    return dict(json.loads(done.stdout))


@dataclass
class _Program:
    name: str
    process: subprocess.Popen[bytes]
    calls: list[Call] = field(default_factory=list)
    deadline: float = float("inf")
    since: float = float("inf")  # it stops after a streak of successes that began later than this

    @property
    def next_key(self) -> str:
        return f"{_TAG}{self.name}:{len(self.calls)}"

    def call(self) -> None:
        assert self.process.stdin
        assert self.process.stdout
        key, start, output = self.next_key, time.monotonic(), None
        self.process.stdin.write(f"{key}\n".encode())
        while output is None and time.monotonic() < self.deadline:
            if select.select([self.process.stdout], [], [], _PAUSE_SECONDS)[0]:
                if not (line := self.process.stdout.readline()):
                    raise RuntimeError(f"{self.name} has exited")
                output = line.decode().strip()
        self.calls.append(Call(key, start, time.monotonic(), output))

    def call_until_healthy(self) -> None:
        while time.monotonic() < self.deadline and not self.is_healthy:
            self.call()
            time.sleep(_PAUSE_SECONDS)

    @property
    def is_healthy(self) -> bool:
        latest = self.calls[-_STREAK:]
        return sum(call.is_ok and call.end > self.since for call in latest) == _STREAK

    def stop_after(self, moment: float, seconds: float) -> None:
        self.since, self.deadline = moment, moment + seconds


def _trial(case: str, names: Sequence[str]) -> dict[str, Any]:
    deployment, fault = CASES[case]
    control = redis.Redis.from_url(os.environ["REDISLAB_CONTROL_URL"], socket_timeout=None)
    nodes = [_client(address) for address in os.environ["REDIS_NODES"].split(",")]
    with ExitStack() as running:
        threads = running.enter_context(ThreadPoolExecutor(len(names) + 1))
        programs = [running.enter_context(_started(name, deployment)) for name in names]
        list(threads.map(_warm_up, programs))
        master = _find_master(nodes)
        if fault == "LOSE-REPLY":
            began = list(threads.map(lambda each: _lose_reply(each, control), programs))
            control.execute_command("HEAL")  # which fails if one of them never happened
        else:
            callers = [threads.submit(each.call_until_healthy) for each in programs]
            began = [time.monotonic()] * len(programs)
            injection = threads.submit(_inject, control, fault)
            master = _find_master([node for node in nodes if node is not master])
            ready = time.monotonic()
            for each in programs:
                each.stop_after(ready, LIMIT_SECONDS)
            for future in (injection, *callers):
                future.result()
    results = {}
    for each, fault_time in zip(programs, began, strict=True):
        calls = [call for call in each.calls if call.end > fault_time]
        counts = [int(count or 0) for count in master.mget([call.key for call in calls])]
        results[each.name] = summarize(calls, counts, fault_time, each.since)
    return results


@contextmanager
def _started(name: str, deployment: str) -> Iterator[_Program]:
    """Start a program, and wait until it has connected, so that only one computes at a time."""
    client, settings = name.split("/")
    folder, command = CLIENTS[client]
    arguments, pipe = [*command, deployment, settings], subprocess.PIPE
    with subprocess.Popen(arguments, 0, cwd=BUILT / folder, stdin=pipe, stdout=pipe) as process:
        try:
            program = _Program(name, process, deadline=time.monotonic() + _STARTUP_SECONDS)
            program.call()
            yield program
        finally:
            process.kill()


def _warm_up(program: _Program) -> None:
    program.stop_after(time.monotonic(), _STARTUP_SECONDS)
    program.call_until_healthy()
    if not program.is_healthy:
        raise RuntimeError(f"{program.name} fails without a fault: {program.calls[-1].output}")
    program.stop_after(float("inf"), 0)


def _inject(control: Any, commands: str) -> None:
    for command in commands.split(";"):
        control.execute_command(*command.split())


def _lose_reply(program: _Program, control: Any) -> float:
    # Without a command's name, all programs' writes would take turns, which distorts their times.
    command = "INCRBY" if program.name.startswith("redis-py") else "INCR"
    control.execute_command("LOSE-REPLY", command, program.next_key)
    program.stop_after(time.monotonic(), LIMIT_SECONDS)
    program.call_until_healthy()
    return program.since


def _client(address: str) -> Any:
    host, port = address.split(":")
    return redis.Redis(host, int(port), socket_timeout=1, retry=Retry(NoBackoff(), 0))


def _find_master(nodes: Sequence[Any]) -> Any:
    """Return the first of these nodes that accepts a write to the programs' slot."""
    deadline = time.monotonic() + LIMIT_SECONDS
    while time.monotonic() < deadline:
        for node in nodes:
            with suppress(redis.RedisError):
                node.set(f"{_TAG}ready", 1)
                return node
        time.sleep(_POLL_SECONDS)
    raise TimeoutError("no node accepts writes")


if __name__ == "__main__":
    json.dump(_trial(sys.argv[1], sys.argv[2:]), sys.stdout)
