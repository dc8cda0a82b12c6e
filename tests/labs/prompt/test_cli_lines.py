"""Lines for redis-cli: its options, pasted command lines, and help."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab import ClusterLab, ReplicationLab
from redislab.labs.prompt.help import command_specs, help_text
from redislab.labs.prompt.line import CliError, parse_line
from redislab.labs.prompt.magic import run_session
from redislab.views.core.assets import asset
from redislab.wire.clitext import quote

WORDS = ["redis-cli", "$", "-p", "-n", "-h", "-a", "--raw", "--pattern", "1", "²", "|", '"', "get"]


@pytest.fixture
def lab():
    with ReplicationLab(replicas=1) as lab:
        lab.cli("SET city Zürich")
        yield lab


@given(st.lists(st.sampled_from(WORDS) | st.text(max_size=4), max_size=6))
def test_any_line_is_a_command_or_a_mode_or_an_error(words):
    try:
        line = parse_line(" ".join(words))
    except CliError as error:
        assert str(error).startswith(("Error: ", "Invalid argument(s)"))  # noqa: PT017
    else:
        assert not (line.command and line.mode)


@given(st.lists(st.binary(max_size=6), max_size=4))
def test_quoted_arguments_are_never_options_or_shell_operators(arguments):
    line = parse_line(" ".join(["redis-cli -n 2 SET", *map(quote, arguments)]))
    assert (line.db, line.command) == (2, [b"SET", *arguments])


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("redis-cli GET city", r'"Z\xc3\xbcrich"'),
        ("$ /usr/bin/redis-cli -h localhost -p 6379 --raw GET city", "Zürich"),
        ("redis-cli -p 6380 SET a 1", "(error) READONLY"),
        ("redis-cli -h redis-6380 SET a 1", "(error) READONLY"),
        ("redis-cli -n 1 GET city", "(nil)"),
        ("redis-cli -n 99 PING", "SELECT 99 failed: ERR DB index is out of range\nPONG"),
        ("redis-cli --scan --raw -p 6379", "city"),
        ("redis-cli -p 1 PING", "Error: no node has that address; leave out -h and -p, or use"),
        ("redis-cli -p 6380", "Error: that is another node"),
        ("redis-cli -p", "Error: -p needs a value"),
        ("redis-cli -p x PING", "Error: -p needs a number"),
        ("redis-cli INFO | grep role", "Error: there is no shell here; leave out |"),
        ("redis-cli --tls PING", "Error: --tls is not supported here"),
        ("redis-cli", "(this is redis-cli, so type a command"),
        ("--csv GET city", "Error: --csv is not supported here; type help"),
        ("redis-cli --help", "Type a Redis command"),
        ("ECHO |", '"|"'),
        ("help nothing", "Error: there is no such command"),
        ("help @nothing", "Error: there is no such group"),
    ],
)
def test_a_pasted_line_works_or_says_what_to_do(lab, line, expected):
    assert lab.cli(line).startswith(expected)


def test_options_without_a_command_apply_to_the_session(lab):
    lines = "--raw\nGET city\n--no-raw GET city\n-n 1 DBSIZE\nDBSIZE\n--no-raw -n 1\nDBSIZE"
    replies = [text.splitlines()[1] for text in run_session(lab, "", lines)]
    assert replies[1:5] == ["Zürich", r'"Z\xc3\xbcrich"', "0", "1"]
    assert replies[-1] == "(integer) 0"


def test_a_password_logs_in(lab):
    lab.cli("CONFIG SET requirepass secret")
    assert lab.cli("redis-cli -a secret --no-auth-warning PING") == "PONG"
    assert lab.cli("redis-cli --user default --pass no PING").startswith("AUTH failed: WRONGPASS")


def test_cluster_mode_follows_a_redirect():
    with ClusterLab(replicas=0) as lab:
        slot, address = lab.cli("SET a 1").split()[2:]
        assert lab.cli("-c SET a 1") == f"-> Redirected to slot [{slot}] located at {address}\nOK"


def test_every_command_has_help_by_its_name_and_in_its_group():
    specs = command_specs()
    groups = {spec.group for spec in specs.values()}
    group_texts = {group: help_text([f"@{group}".encode()]) for group in groups}
    for name, spec in specs.items():
        usage, summary = help_text(name.lower().encode().split()).splitlines()[:2]
        assert usage.startswith(f"  {name}")
        assert f"{usage}\n{summary}\n" in group_texts[spec.group]


def test_completion_knows_every_command_and_group():
    script = asset("cli-completion.js")
    lists = dict(re.findall(r"([A-Z]+)(?: =|:) `([^`]*)`", script))
    specs = command_specs()
    assert lists.pop("GROUPS").split() == sorted({f"@{spec.group}" for spec in specs.values()})
    commands = lists.pop("COMMANDS").split()
    commands += [f"{name} {word}" for name, words in lists.items() for word in words.split()]
    assert sorted(commands) == list(specs)


def test_clear_is_not_sent_to_the_server(lab):
    assert lab.cli("clear") == ""
