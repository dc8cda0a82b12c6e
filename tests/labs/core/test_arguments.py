"""Mistakes in lab arguments are reported by the type checker and by the lab itself."""

import re
import subprocess
import sys
import typing
from collections.abc import Callable
from pathlib import Path
from typing import Any, get_args

import pytest

from redislab import ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.labs.caches import CacheLab
from redislab.labs.core.arguments import DistributionName, HashName, WorldName, WorldOptions
from redislab.ring.distributions import DISTRIBUTIONS
from redislab.ring.hashes import HASHES
from redislab.worlds import WORLDS, options_of

ROOT = Path(__file__).parents[3]
# A line with a comment has a mistake, and the comment is the expected mypy message.
MISTYPED_PROGRAM = """\
from redislab import ReplicationLab, RingLab, SentinelLab, SingleLab
from redislab.labs.caches import CacheLab
SentinelLab(replica=2)  # did you mean "replicas"?
SentinelLab(world="simulated")  # Argument "world" to "SentinelLab"
SingleLab("virtual")  # expected "Literal['sim', 'live', 'redis']"
ReplicationLab(replicas="2")  # expected "int"
CacheLab(cache=3)  # did you mean "caches"?
RingLab(hash="sha1")  # Argument "hash" to "RingLab"
RingLab(distribution="modulo")  # expected "Literal['ketama', 'modula', 'random']"
RingLab().reload(hash="MD5")  # Argument "hash" to "reload"
RingLab().load("sets")  # expected "Literal['set', 'get', 'cache']"
SentinelLab().kill(1)  # Argument 1 to "kill"
SingleLab("live", own_process=True, config={"save": ""}, port=None, seed=7)
SentinelLab(real_servers=[0], sentinel_config={"sentinel": ("a", "b")}, max_wait_s=60)
"""


@pytest.mark.end_to_end
def test_mypy_reports_each_wrong_argument(tmp_path: Path) -> None:
    program = tmp_path / "program.py"
    program.write_text(MISTYPED_PROGRAM, encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--no-error-summary", "--hide-error-context"]
    done = subprocess.run(
        [*command, program], cwd=ROOT, capture_output=True, text=True, check=False
    )
    errors = re.findall(r"program\.py:(\d+): error: (.*)", done.stdout)
    lines = {n: line for n, line in enumerate(MISTYPED_PROGRAM.splitlines(), 1) if "  # " in line}
    assert [int(number) for number, _ in errors] == list(lines), done.stdout + done.stderr
    for number, message in errors:
        assert lines[int(number)].partition("  # ")[2] in message


def test_argument_types_match_the_implementations() -> None:
    assert get_args(WorldName) == WORLDS
    assert get_args(DistributionName) == DISTRIBUTIONS
    assert get_args(HashName) == tuple(HASHES)
    # `relayed` is an argument of one lab, not a world option.
    options = {option for world in WORLDS for option in options_of(world)} - {"relayed"}
    assert set(WorldOptions.__annotations__) == options


@pytest.mark.parametrize(
    "lab", [SingleLab, ReplicationLab, SentinelLab, RingLab, CacheLab, StackLab]
)
def test_all_lab_arguments_have_precise_types(lab: type[Any]) -> None:
    hints = typing.get_type_hints(lab.__init__)
    assert hints.pop("options") == typing.Unpack[WorldOptions]
    assert hints["world"] == WorldName
    assert Any not in hints.values()


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: SentinelLab(replica=2), "no argument 'replica'; did you mean 'replicas'?"),
        (lambda: SentinelLab(down_after=9), "did you mean 'down_after_ms'?"),
        (lambda: ReplicationLab(replica=2), "did you mean 'replicas'?"),
        (lambda: RingLab(timeout=2), "did you mean 'timeout_ms'?"),
        (lambda: CacheLab(cache=2), "did you mean 'caches'?"),
        (
            lambda: SingleLab(nonsense=2),
            "no argument 'nonsense'; it takes world, seed, password, config",
        ),
        (lambda: SingleLab("live", faults=None), "faults applies only to 'sim', not to 'live'"),
        (lambda: SentinelLab(world="simulated"), "unknown world 'simulated'.*did you mean 'sim'?"),
        (lambda: SingleLab("Live"), "did you mean 'live'?"),
        (lambda: SingleLab("redis-server"), "did you mean 'redis'?"),
        (lambda: SingleLab("moon"), "unknown world 'moon'; available: sim, live, redis$"),
        (lambda: RingLab(hash="MD5"), "did you mean 'md5'?"),
        (lambda: RingLab(distribution="modulo"), "did you mean 'modula'?"),
        (lambda: ReplicationLab(replicas="2"), "replicas must be an integer from 0 to 50"),
    ],
)
def test_misspelled_argument_gets_a_suggestion(make: Callable[[], object], message: str) -> None:
    with pytest.raises((TypeError, ValueError), match=message.replace("?", r"\?")):
        make()


def test_unreachable_quorum_warns() -> None:
    with (
        pytest.warns(
            UserWarning, match="quorum=3 with 1 Sentinels.*no automatic failover"
        ) as caught,
        SentinelLab(replicas=0, sentinels=1, quorum=3, ready=False),
    ):
        assert caught[0].filename == __file__


def test_unsatisfiable_min_replicas_to_write_warns() -> None:
    config = {"min-replicas-to-write": 2}
    with (
        pytest.warns(UserWarning, match="refuse every write") as caught,
        ReplicationLab(replicas=1, config=config),
    ):
        assert caught[0].filename == __file__


def test_invalid_method_argument_gets_a_helpful_message() -> None:
    with SentinelLab(replicas=1, sentinels=1, quorum=1, ready=False) as lab:
        mistakes: dict[str, Callable[[], object]] = {
            "no node 'master'.*did you mean lab.master?": lambda: lab.kill("master"),
            "did you mean 'redis-1'?": lambda: lab.kill("Redis1"),
            "did you mean 'sentinel-1'?": lambda: lab.log("sentinel"),
            "redis-1 is a server.*sentinel-1$": lambda: lab.failover("redis-1"),
            "a number of seconds since the lab started": lambda: lab.run_until("3"),  # type: ignore[arg-type]
            "a function of a snapshot": lambda: lab.wait_until(True, 5),  # type: ignore[arg-type]
            "rate must be a number": lambda: lab.drift("redis-1", "fast"),  # type: ignore[arg-type]
            "seconds must be a number": lambda: lab.jump("redis-1", "1"),  # type: ignore[arg-type]
            "files must map paths": lambda: lab.put_files({"a": "b"}, "redis-1"),  # type: ignore[dict-item]
        }
        for message, call in mistakes.items():
            with pytest.raises(
                (LookupError, TypeError, ValueError), match=message.replace("?", r"\?")
            ):
                call()
