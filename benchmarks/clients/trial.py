"""Take several programs through schedules of faults together. It runs under `redislab up`.

The schedules follow each other without a restart, so each finds what the earlier ones left behind.
"""

import json
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.crc import key_slot
from redis.retry import Retry

from benchmarks.clients.load import CHANNEL, PERIOD_SECONDS, Program
from benchmarks.clients.outcome import has_leaked, is_healthy, summarize
from benchmarks.clients.programs import BUILT, CLIENTS
from benchmarks.clients.schedules import NO_FAILOVER, Schedule
from benchmarks.report import ROOT

SETTINGS = ("default", "recommended")
LIMIT_SECONDS = 30.0

Result = dict[str, Any]

_UP_ARGUMENTS = {
    "sentinel": ["sentinel", "--sentinels=3"],
    "cluster": ["cluster", "--config=cluster-node-timeout=1000"],
    "url": ["sentinel"],
}
_FIRST_MASTERS_SLOTS = range(1, 5461)  # the faults hit that master
_POLL_SECONDS = 0.02
_TICK_SECONDS = 0.2
_STARTUP_SECONDS = 120.0
# Cluster's default. Masters vote to replace the same node only once in twice that time.
_LONG_TIMEOUT_MS = 15_000
_BURST_MS = 300


def run(
    schedules: Sequence[Schedule],
    programs: Sequence[str],
    *options: str,
    limit: float = LIMIT_SECONDS,
) -> list[dict[str, Result]]:
    """Start `redislab up` with these options, and return each schedule's result for each program.

    Args:
        schedules: Schedules for one kind of deployment.
        programs: Each is "client/settings", "client/settings/batches", or a command, which gets
            the deployment as an argument.
        options: Options for `redislab up`.
        limit: The seconds after which to give up on a program.
    """
    up = [sys.executable, "-m", "redislab", "up", *_UP_ARGUMENTS[schedules[0].deployment]]
    up += ["--no-strict", *options]  # in a random schedule, one fault can hide another
    plan = json.dumps([list(map(str, schedules)), programs, str(Path.cwd()), limit])
    command = [*up, "--", sys.executable, "-m", "benchmarks.clients.trial", plan]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"the trial of '{schedules[0]}' failed:\n{done.stderr[-4000:]}")
    return list(json.loads(done.stdout))


class _Lab:
    """The deployment, as the harness reaches it: through the control port, and node by node."""

    def __init__(self, limit: float) -> None:
        self.limit = limit
        self.control: Any = redis.Redis.from_url(
            os.environ["REDISLAB_CONTROL_URL"], socket_timeout=None
        )
        self.nodes, self.sentinels = _clients("REDIS_NODES"), _clients("REDIS_SENTINELS")
        self._tags = (f"{{{n}}}" for n in count() if key_slot(b"%d" % n) in _FIRST_MASTERS_SLOTS)
        self.tag = next(self._tags)

    def use_another_slot(self) -> None:
        self.tag = next(self._tags)

    def send(self, command: str) -> None:
        words = [*command.split(), *[self.tag] * (command == "RESHARD")]
        self.control.execute_command(*words)

    def master(self, but: object = None) -> Any:
        """Return the first node that accepts a write to the programs' slot."""
        deadline = time.monotonic() + _STARTUP_SECONDS
        while time.monotonic() < deadline:
            for node in (each for each in self.nodes if each is not but):
                with suppress(redis.RedisError):
                    node.set(f"{self.tag}ready", 1)
                    return node
            time.sleep(_POLL_SECONDS)
        raise TimeoutError("no node accepts writes")

    def use_sentinels_timer(self) -> None:
        """Let Sentinel replace a master by itself, which takes another timeout than the default."""
        name, service = "down-after-milliseconds", os.environ["REDIS_SERVICE"]
        for each in self.sentinels:
            usual = each.sentinel_master(service)[name]
            each.execute_command("SENTINEL", "SET", service, name, usual + 1)

    @contextmanager
    def without_failover(self) -> Iterator[None]:
        name, service = "down-after-milliseconds", os.environ["REDIS_SERVICE"]
        if self.sentinels:
            usual = self.sentinels[0].sentinel_master(service)[name]
            targets, command = self.sentinels, ["SENTINEL", "SET", service, name]
        else:
            [(name, usual)] = self.nodes[0].config_get("cluster-node-timeout").items()
            targets, command = self.nodes, ["CONFIG", "SET", name]
        for each in targets:
            each.execute_command(*command, _LONG_TIMEOUT_MS)
        yield
        for each in targets:
            each.connection_pool.disconnect()  # a restart may have broken them
            each.execute_command(*command, usual)


def _trial(
    lab: _Lab, schedules: Sequence[Schedule], names: Sequence[str], folder: Path
) -> list[Any]:
    results = []
    lab.use_sentinels_timer()
    with ExitStack() as running:
        programs = [
            running.enter_context(_started(name, schedules[0].deployment, folder, lab.tag))
            for name in names
        ]
        for each in programs:
            each.add_callers()
        _fill_pools(lab, programs)
        usual = {each.name: each.resources() for each in programs}
        for number, schedule in enumerate(schedules):
            if number:
                lab.send("HEAL")
                lab.use_another_slot()
                for each in programs:
                    each.tag = lab.tag
                _watch(lab.master(), programs, time.monotonic(), lab.limit)
            with lab.without_failover() if NO_FAILOVER in schedule.steps else ExitStack():
                results.append(_measure(lab, programs, schedule, usual))
    return results


@contextmanager
def _started(name: str, deployment: str, folder: Path, tag: str) -> Iterator[Program]:
    """Start a program, and wait until it answers, so that only one computes at a time."""
    client, *arguments = name.split("/")
    if client in CLIENTS and arguments and arguments[0] in SETTINGS:
        folder, command = BUILT / CLIENTS[client][0], [*CLIENTS[client][1], deployment, *arguments]
    else:
        command = [*shlex.split(name), deployment]
    with Program(name, command, folder, tag) as program:
        deadline = time.monotonic() + _STARTUP_SECONDS
        while not program.calls:
            if program.has_exited or time.monotonic() > deadline:
                raise RuntimeError(f"{name} has exited, or doesn't answer")
            time.sleep(_POLL_SECONDS)
        yield program


def _fill_pools(lab: _Lab, programs: Sequence[Program]) -> None:
    """Let all callers overlap once, so that the pools have their usual size."""
    master = lab.master()
    for each in programs:
        master.client_pause(_BURST_MS, all=False)
        each.spread(0)
        time.sleep(2 * _BURST_MS / 1000)
    if broken := _watch(master, programs, time.monotonic(), _STARTUP_SECONDS):
        last = broken[0].calls[-1].output
        raise RuntimeError(f"{broken[0].name} fails or gets no messages without a fault: {last}")


def _measure(
    lab: _Lab, programs: Sequence[Program], schedule: Schedule, usual: dict[str, dict[str, int]]
) -> dict[str, Result]:
    for each in programs:
        each.spread(PERIOD_SECONDS)
    old, began = lab.master(), time.monotonic()
    if schedule.steps == ("LOSE-REPLY",):
        master, ready = old, _lose_replies(lab, programs)
    elif schedule.heals:
        _inject(lab, schedule)
        master = lab.master()
        ready = dict.fromkeys(programs, time.monotonic())
    else:
        with ThreadPoolExecutor(1) as thread:
            injection = thread.submit(_inject, lab, schedule)
            master = lab.master(but=old)
            ready = dict.fromkeys(programs, time.monotonic())
            master.publish(CHANNEL, time.monotonic())
            _watch(master, programs, 0, _STARTUP_SECONDS, until=injection.done)
            injection.result()
    latest = max(ready.values())
    if "FORCE-FAILOVER" in schedule.steps and not schedule.heals:
        # Until then, a client on the old master looks healthy.
        _watch(master, programs, 0, lab.limit, until=lambda: _is_replica(old))
    left = latest + lab.limit - time.monotonic()
    _watch(master, programs, time.monotonic(), left, usual=usual)
    calls = {each: [x for x in each.all_calls() if x.end > began] for each in programs}
    results = {}
    for each in programs:
        ours = [call for call in calls[each] if call.key.startswith(lab.tag)]
        counts = [int(value or 0) for value in master.mget([call.key for call in ours] or ["x"])]
        result = summarize(ours, counts[: len(ours)], each.messages, ready[each])
        if not each.subscribes:
            del result["subscriber"]
        before, after = usual[each.name], each.resources()
        pairs = {name: [before[name], after[name]] for name in before}
        results[each.name] = result | pairs | {"leak": has_leaked(before, after)}
    return results


def _watch(
    master: Any,
    programs: Sequence[Program],
    since: float,
    seconds: float,
    *,
    usual: dict[str, dict[str, int]] | None = None,
    until: Callable[[], bool] | None = None,
) -> list[Program]:
    """Publish messages until all programs are healthy, and return those that aren't in time."""

    def is_well(program: Program) -> bool:
        if program.has_exited:
            raise RuntimeError(f"{program.name} has exited")
        now, recent = time.monotonic(), program.all_calls()
        has_news = bool(program.messages) and program.messages[-1][0] > since
        if (program.subscribes and not has_news) or not is_healthy(recent, since, now):
            return False
        return usual is None or not has_leaked(usual[program.name], program.resources())

    deadline = time.monotonic() + seconds
    while not (until() if until else all(map(is_well, programs))):
        if time.monotonic() > deadline:
            return [each for each in programs if not is_well(each)]
        with suppress(redis.ConnectionError, redis.TimeoutError):
            master.publish(CHANNEL, time.monotonic())
        time.sleep(_TICK_SECONDS)
    return []


def _inject(lab: _Lab, schedule: Schedule) -> None:
    for step in schedule.steps:
        if not isinstance(step, str):
            time.sleep(step)
        elif step != NO_FAILOVER:
            lab.send(step)


def _lose_replies(lab: _Lab, programs: Sequence[Program]) -> dict[Program, float]:
    """Lose one reply of each program, and return when each of those calls began."""
    keys, master = {}, lab.master()
    for each in programs:
        # Without a command's name, all programs' writes would take turns, and be late.
        command = "INCRBY" if each.name.startswith("redis-py") else "INCR"
        keys[each] = each.key_after(40)
        lab.send(f"LOSE-REPLY {command} {keys[each]}")

    def starts() -> dict[Program, float]:
        return {x: call.start for x in programs for call in x.all_calls() if call.key == keys[x]}

    def are_lost() -> bool:
        return not any(x.startswith(b"lose_reply") for x in lab.control.execute_command("FAULTS"))

    _watch(master, programs, 0, lab.limit, until=are_lost)
    lab.send("HEAL")  # which fails if one of them never happened
    return starts()


def _is_replica(node: Any) -> bool:
    with suppress(redis.ConnectionError):  # Sentinel disconnects its clients
        return bool(node.info("replication")["role"] == "slave")
    return False


def _clients(variable: str) -> list[Any]:
    addresses = (each.split(":") for each in os.environ[variable].split(",") if each)
    options: dict[str, Any] = {"socket_timeout": 1, "retry": Retry(NoBackoff(), 0)}
    return [redis.Redis(host, int(port), **options) for host, port in addresses]


if __name__ == "__main__":
    texts, program_names, directory, seconds_max = json.loads(sys.argv[1])
    parsed = list(map(Schedule.parse, texts))
    json.dump(_trial(_Lab(seconds_max), parsed, program_names, Path(directory)), sys.stdout)
