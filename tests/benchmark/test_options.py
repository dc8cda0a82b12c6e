"""Parsing of the `redislab benchmark` command-line options."""

import subprocess
from typing import Any

import pytest

from redislab.benchmark.command import main
from redislab.benchmark.options import UsageError, parse
from redislab.benchmark.settings import settings_for
from redislab.benchmark.workload import TESTS
from tests.prerequisites import needs
from tests.servers import real_server


@pytest.mark.parametrize(
    ("uri", "expected"),
    [
        ("redis://word@here:7", {"password": "word", "username": None, "host": "here", "port": 7}),
        ("redis://:word@here", {"password": "word", "username": None, "host": "here"}),
        ("redis://amy:word@here:7/3", {"password": "word", "username": "amy", "db": 3}),
        ("REDIS://a%20b@[::1]:7/", {"password": "a b", "host": "::1", "port": 7, "db": 0}),
        ("redis://amy:p@s/s#?:x@here", {"password": "p@s/s#?:x", "username": "amy"}),
        ("redis://here", {"password": None, "host": "here", "port": 6379}),
        ("redis://:7", {"host": "127.0.0.1", "port": 7}),
        ("redis://", {"host": "127.0.0.1", "port": 6379}),
        ("rediss://word@here", {"password": "word", "use_tls": True}),
    ],
)
def test_uri_sets_address_and_credentials(uri: str, expected: dict[str, Any]) -> None:
    options = parse(["-u", uri])
    assert {name: getattr(options, name) for name in expected} == expected


@pytest.mark.parametrize(
    "uri", ["here:7", "http://here", "redis://here:x", "redis://here/x", "redis://here?db=3"]
)
def test_invalid_uri_is_rejected(uri: str) -> None:
    with pytest.raises(UsageError, match="Option -u"):
        parse(["-u", uri])


@pytest.mark.redis
def test_lone_word_in_uri_is_the_password_as_in_redis_benchmark(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with real_server("--requirepass", "word") as server:
        words = ["-u", f"redis://word@127.0.0.1:{server.port}/2", "-n", "5", "-c", "1", "-t", "set"]
        program = needs("redis-benchmark")
        subprocess.run([program, *words, "-q"], check=True, capture_output=True)
        assert main([*words, "--csv"]) == 0
    shown = capsys.readouterr()
    assert '"SET"' in shown.out
    assert not shown.err


@pytest.mark.parametrize(
    "words",
    [["set,get"], ["set, get"], [" Set ,GET,"], ["set,", "get"], ["SET,", "get,"]],
    ids=" ".join,
)
def test_option_t_accepts_spaces_case_and_trailing_commas(words: list[str]) -> None:
    options = parse(["-t", *words, "-n", "5"])
    assert {name for name in options.tests or () if name} == {"set", "get"}
    assert (options.requests, options.command, options.unknown_tests_warning) == (5, [], "")


def test_unknown_test_warning_lists_the_valid_names() -> None:
    warning = parse(["-t", "sets,get"]).unknown_tests_warning
    assert warning.startswith("Option -t: unknown test 'sets'; available: ping_inline, ping, ")
    assert all(name in warning for name in TESTS)
    with pytest.raises(ValueError, match=r"'sets'; .* one of ping_inline, "):
        settings_for("sets")


def test_words_after_the_test_list_are_a_command() -> None:
    options = parse(["-t", "set", "get", "key"])
    assert options.command == ["get", "key"]
    assert options.warnings == ["Option -t is ignored."]
    assert parse(["--user", "amy"]).warnings == [
        "Option --user has no effect without a password (-a)."
    ]
