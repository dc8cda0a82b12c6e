"""Errors in sentinel.conf and on the command line, compared with the real redis-sentinel."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from redislab.sentinel.configfile import SentinelConfig
from redislab.server.configuration.config import StartupExit
from redislab.server.configuration.value_types import to_bytes, to_text
from tests.sentinel.processes import OUR_SENTINEL, real_sentinel
from tests.servers import free_port

pytestmark = pytest.mark.redis

MONITOR_LINE = "sentinel monitor m 127.0.0.1 1 2"
CONFIG_FILE_NAME = "sentinel.conf"

# File contents that follow a `port 0` line, so that even a valid file makes the Sentinel exit.
CONFIG_TEXTS = [
    MONITOR_LINE,
    f"{MONITOR_LINE}\n{MONITOR_LINE}",
    "sentinel monitor m 127.0.0.1 1 0",
    "sentinel monitor m 127.0.0.1 1 -1",
    "sentinel monitor m 127.0.0.1 1 x",
    "sentinel monitor m 127.0.0.1 65536 2",
    "sentinel monitor m 127.0.0.1 -1 2",
    "sentinel monitor m 127.0.0.1 x 2",
    "sentinel monitor m nosuch.invalid 1 2",
    "sentinel monitor m ::1 1 2",
    "sentinel monitor m 127.0.0.1 1",
    "sentinel monitor m 127.0.0.1 1 2 3",
    "sentinel monitor",
    "SENTINEL MONITOR m 127.0.0.1 1 2\nsentinel monitor m 127.0.0.1 1 2",
    "sentinel",
    "sentinel nosuch",
    "sentinel nosuch m 1",
    'sentinel ""',
    "sentinel monitor 'm",
    *(
        f"{MONITOR_LINE}\nsentinel {name} {value}"
        for name in ("down-after-milliseconds", "failover-timeout", "parallel-syncs")
        for value in ("m 1000", "n 1000", "m 0", "m -1", "m x", "m", "m 1 2", "m 5000000000")
    ),
    *(
        f"{MONITOR_LINE}\nsentinel {name} {value}"
        for name in ("notification-script", "client-reconfig-script")
        for value in (
            "m /bin/true",
            "m /nosuch",
            "n /bin/true",
            "m /etc/passwd",
            "m script.sh",
            "m",
            "m ''",
            'm "/nosuch\\x00"',
        )
    ),
    *(
        f"{MONITOR_LINE}\nsentinel {name} {value}"
        for name in ("auth-pass", "auth-user", "config-epoch", "leader-epoch")
        for value in ("m x", "n x", "m", "m 5 6", "m -1", "m 99999999999999999999")
    ),
    *(
        f"{MONITOR_LINE}\nsentinel master-reboot-down-after-period {value}"
        for value in ("m 0", "m -1", "m 5", "n 5", "m x")
    ),
    f"{MONITOR_LINE}\nsentinel rename-command m CONFIG guess\nsentinel rename-command m config x",
    f"{MONITOR_LINE}\nsentinel rename-command n config x",
    f"{MONITOR_LINE}\nsentinel rename-command m config",
    f"{MONITOR_LINE}\nsentinel known-replica m 127.0.0.1 2\nsentinel known-slave m 127.0.0.1 2",
    f"{MONITOR_LINE}\nsentinel known-replica m 127.0.0.1 2\nsentinel known-slave m 127.0.0.1 3",
    f"{MONITOR_LINE}\nsentinel known-replica n 127.0.0.1 2",
    f"{MONITOR_LINE}\nsentinel known-replica m nosuch.invalid 2",
    f"{MONITOR_LINE}\nsentinel known-replica m 127.0.0.1 65536",
    f"{MONITOR_LINE}\nsentinel known-replica m 127.0.0.1",
    f"{MONITOR_LINE}\nsentinel known-sentinel m 127.0.0.1 2",
    f"{MONITOR_LINE}\nsentinel known-sentinel n 127.0.0.1 2",
    f"{MONITOR_LINE}\nsentinel known-sentinel n 127.0.0.1 2 {'a' * 40}",
    (
        f"{MONITOR_LINE}\nsentinel known-sentinel m 127.0.0.1 2 x\n"
        "sentinel known-sentinel m 127.0.0.1 3 x"
    ),
    f"{MONITOR_LINE}\nsentinel known-sentinel m nosuch.invalid 2 x",
    f"{MONITOR_LINE}\nsentinel known-sentinel m 127.0.0.1 -2 x",
    "sentinel down-after-milliseconds m 100\n" + MONITOR_LINE,
    "sentinel down-after-milliseconds m 0\nsentinel myid x\n" + MONITOR_LINE,
    "sentinel resolve-hostnames yes\nsentinel monitor m nosuch.invalid 1 2",
    "sentinel monitor m localhost 1 2\nsentinel resolve-hostnames yes",
    "sentinel monitor m localhost 1 2",
    "sentinel monitor m 127.1 1 2",
    "sentinel monitor m 127.0.0.01 1 2",
    'sentinel monitor m "" 1 2',
    "sentinel myid x",
    f"sentinel myid {'a' * 40}",
    f"sentinel myid {'a' * 40} x",
    "sentinel myid",
    "sentinel current-epoch x",
    "sentinel current-epoch",
    "sentinel announce-ip 1.2.3.4",
    "sentinel announce-ip",
    'sentinel announce-ip ""',
    "sentinel announce-port 1 2",
    "sentinel announce-port x",
    "sentinel sentinel-user",
    "sentinel sentinel-user joe",
    "sentinel sentinel-pass a b",
    *(
        f"sentinel {name} {value}"
        for name in ("deny-scripts-reconfig", "resolve-hostnames", "announce-hostnames")
        for value in ("yes", "NO", "maybe", "", "yes no")
    ),
    "prot 1",
    "port x",
    "sentinel nosuch\nprot 1",
    "timeout abc\nsentinel nosuch",
    "rename-command get x",
    "rename-command sentinel x",
    "user u on +sentinel +@all -sentinel|set ~* &* nopass",
    "user u bogus",
    "include nosuch.conf",
    "include other.conf",
    "requirepass secret\nloglevel verbose\ntcp-keepalive 10\nprotected-mode yes\nmaxclients 100",
    "loglevel loud",
    "logfile /nosuch/x.log",
    "dir /nosuch",
    "dir .",
    "pidfile",
    "save 900 1\nappendonly no",
]
INCLUDED_FILE = "sentinel nosuch\n"


def start_real_sentinel(folder: Path, argv: list[str]) -> tuple[int, str, str]:
    """Run redis-sentinel until it exits, and return its exit code, stderr and log."""
    result = subprocess.run([*real_sentinel(), *argv], cwd=folder, capture_output=True, check=False)
    return result.returncode, to_text(result.stderr), to_text(result.stdout)


def parse_with_redislab(folder: Path, argv: list[str]) -> StartupExit | SentinelConfig:
    """Return the parsed configuration, or the exception that parsing raised."""
    try:
        return SentinelConfig.from_args(argv, directory=str(folder))
    except StartupExit as end:
        return end


def compare(folder: Path, text: str, options: list[str]) -> None:
    """Assert that redis-sentinel and redislab handle a configuration the same way."""
    real_folder, our_folder = folder / "theirs", folder / "mine"
    for directory in (real_folder, our_folder):
        directory.mkdir()
        (directory / CONFIG_FILE_NAME).write_bytes(to_bytes(text))
        (directory / "other.conf").write_text(INCLUDED_FILE)
        script = directory / "script.sh"
        script.write_text("#!/bin/sh\n")
        script.chmod(0o755)
    code, stderr, log = start_real_sentinel(real_folder, [CONFIG_FILE_NAME, *options])
    end = parse_with_redislab(our_folder, [CONFIG_FILE_NAME, *options])
    assert code == 1
    if isinstance(end, SentinelConfig):
        assert not stderr
        assert "Configured to not listen anywhere, exiting." in log
        notes = end.notes
    else:
        assert end.code == 1
        assert end.stderr.replace(str(our_folder), str(real_folder)) == stderr
        notes = end.log.splitlines()
    for line in notes:
        assert line.replace(str(our_folder), str(real_folder)) in log
    if "resolve-hostnames yes" not in text:  # otherwise redislab resolves names on connect
        assert log.count("Failed to resolve") == len([n for n in notes if "to resolve" in n])


@pytest.mark.parametrize("text", CONFIG_TEXTS)
def test_config_errors_match_redis(text: str, tmp_path: Path) -> None:
    compare(tmp_path, f"port 0\n{text}\n", [])


COMMAND_LINES = [
    ["--port", "0"],
    ["--port", "0", "--sentinel"],
    ["--sentinel", "--port", "0"],
    ["--port", "0", "--sentinel monitor m 127.0.0.1 1 0"],
    ["--port", "0", "--sentinel", "monitor", "m", "127.0.0.1", "1", "0"],
    ["--port", "0", "--sentinel", "monitor", "m", "127.0.0.1", "1", "2", "--sentinel", "nosuch"],
    ["--port", "0", "--nosuch", "1"],
    ["--port", "x", "--sentinel", "nosuch"],
]


@pytest.mark.parametrize("options", COMMAND_LINES, ids=" ".join)
def test_command_line_options_are_applied_after_the_file(
    options: list[str], tmp_path: Path
) -> None:
    compare(tmp_path, f"{MONITOR_LINE}1\n", options)


def run_to_exit(
    program: tuple[str, ...], folder: Path, argv: list[str]
) -> tuple[int, list[str], str]:
    """Run a Sentinel that exits at once; return its exit code, normalized log and stderr."""
    result = subprocess.run(
        [*program, *argv],
        cwd=folder,
        capture_output=True,
        check=False,
        env={**os.environ, "PYTHONPATH": str(Path(__file__).parents[2])},
    )
    lines = [
        re.sub(r"^\d+:(\S) .*? ([.*#-]) ", r"\1 \2 ", each)
        for each in to_text(result.stdout).splitlines()
    ]
    lines = [re.sub(r"pid=\d+", "pid=", line) for line in lines]
    return result.returncode, lines, to_text(result.stderr)


@pytest.mark.parametrize(
    "argv",
    [[], ["nosuch.conf"], ["--port", "0"], ["bad.conf"], ["nowhere.conf"]],
    ids=" ".join,
)
def test_startup_failures_match_redis_sentinel(argv: list[str], tmp_path: Path) -> None:
    (tmp_path / "bad.conf").write_text("port 0\nsentinel nosuch\n")
    (tmp_path / "nowhere.conf").write_text("port 0\n")
    expected, got = (
        run_to_exit(program, tmp_path, argv) for program in (real_sentinel(), OUR_SENTINEL)
    )
    assert got == expected
    assert got[0] == 1


@pytest.mark.parametrize("rules", ["+get", "+sentinel|nosuch", "+x", "+@nosuch"])
def test_acl_rules_for_unknown_commands_fail_like_redis(rules: str, tmp_path: Path) -> None:
    text = f"port {free_port()}\nrename-command sentinel x\nuser u on {rules}\n"
    (tmp_path / CONFIG_FILE_NAME).write_text(text)
    expected, got = (
        run_to_exit(program, tmp_path, [CONFIG_FILE_NAME])
        for program in (real_sentinel(), OUR_SENTINEL)
    )
    reasons = [[line for line in lines if "ACL" in line] for _, lines, _ in (expected, got)]
    assert reasons[0] == reasons[1]
    assert (expected[0], got[0], len(reasons[0])) == (1, 1, 2)
