"""Tests that the proxy accepts or rejects config files like nutcracker, with the same messages."""

import asyncio
import re
from pathlib import Path

import pytest
import yaml

from redislab.ring.proxy import conf
from redislab.ring.proxy.conf import ConfError, read_conf
from redislab.ring.proxy.main import _resolves
from tests.ring.nutcracker import nutcracker_path
from tests.ring.proxy.invalid_configs import INVALID_CONFIGS, VALID_CONFIG

# Prefixes of nutcracker log lines that are not about the config file.
_UNRELATED_PREFIXES = ("address resolution", "nutcracker-", "run, rabbit", "done, rabbit")
# What our message adds: the YAML parser's description and the location.
_ADDED_DETAIL = re.compile(r"(: [^(]+)?( \(line \d+, column \d+\))?").fullmatch
PARALLEL_CASES = 8
CONFIG_FILE_NAME = "nutcracker.yml"


def rejection_message(text: str) -> str:
    with pytest.raises(ConfError) as caught:
        read_conf(text.encode("utf-8", "surrogateescape"), CONFIG_FILE_NAME, resolves=_resolves)
    return str(caught.value)


async def _run_nutcracker(folder: Path, number: int, text: str) -> tuple[int | None, list[str]]:
    """Save a config as FILE; return nutcracker's exit code and its log lines about it."""
    directory = folder / str(number)
    directory.mkdir()
    (directory / CONFIG_FILE_NAME).write_bytes(text.encode("utf-8", "surrogateescape"))
    argv = ["-c", CONFIG_FILE_NAME, "-o", "log", "-p", "pid", "-a", "127.0.0.1"]
    process = await asyncio.create_subprocess_exec(
        nutcracker_path(), *argv, cwd=directory, stderr=-3
    )
    try:
        code = await asyncio.wait_for(process.wait(), 20)
    except TimeoutError:
        process.kill()
        await process.wait()
        code = None
    # [date time] file.c:line message
    lines = [line.split(" ", 3)[3] for line in (directory / "log").read_text().splitlines()]
    return code, [line for line in lines if not line.startswith(_UNRELATED_PREFIXES)]


@pytest.mark.nutcracker
def test_invalid_configs_are_rejected_with_nutcrackers_messages(tmp_path: Path) -> None:
    """Our message appends the YAML parser's description and the location."""

    async def run_all() -> dict[str, tuple[int | None, list[str]]]:
        gate = asyncio.Semaphore(PARALLEL_CASES)

        async def run_one(number: int, name: str) -> tuple[int | None, list[str]]:
            async with gate:
                return await _run_nutcracker(tmp_path, number, INVALID_CONFIGS[name])

        results = await asyncio.gather(
            *(run_one(at, name) for at, name in enumerate(INVALID_CONFIGS))
        )
        return dict(zip(INVALID_CONFIGS, results, strict=True))

    for name, (code, lines) in asyncio.run(run_all()).items():
        ours = rejection_message(INVALID_CONFIGS[name])
        assert (code, len(lines)) == (1, 1), name
        assert ours.startswith(lines[0]), name
        assert _ADDED_DETAIL(ours[len(lines[0]) :]), name


@pytest.mark.parametrize(
    ("name", "line", "column"),
    [
        ("a tab", 2, 1),
        ("an anchor", 9, 13),
        ("two lists", 14, 4),
        ("unknown directive", 9, 3),
        ("an unknown hash", 3, 9),
        ("a server of weight 0", 13, 6),
        ("no listen", 1, 1),
    ],
)
def test_error_message_includes_line_and_column(name: str, line: int, column: int) -> None:
    message = rejection_message(INVALID_CONFIGS[name])
    assert message.endswith(f" (line {line}, column {column})")
    assert ("use spaces instead of a tab" in message) == (name == "a tab")


def test_messages_are_the_same_without_libyaml(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the YAML parser's own descriptions differ."""
    compiled = {name: rejection_message(text) for name, text in INVALID_CONFIGS.items()}
    monkeypatch.setattr(conf, "_YAML_LOADER", yaml.Loader)
    for name, text in INVALID_CONFIGS.items():
        if compiled[name].startswith("conf: failed (err"):
            head = compiled[name].split(":")[1]
            assert rejection_message(text).startswith(f"conf:{head}:"), name
        else:
            assert rejection_message(text) == compiled[name]


def test_deep_nesting_does_not_crash_the_parser() -> None:
    """PyYAML composes recursively, and with libyaml it does so in C."""
    assert "has sequence at depth 0" in rejection_message(f"{'- ' * 900}a\n")
    assert "exceeded maximum nesting depth" in rejection_message(f"{'- ' * 100_000}a\n")


def test_course_config_is_accepted_unchanged() -> None:
    (pool,) = read_conf(VALID_CONFIG.encode(), CONFIG_FILE_NAME).pools
    assert pool.name == "alpha"
    assert (pool.listen.host, pool.listen.port) == ("127.0.0.1", 22121)
    assert (pool.hash, pool.distribution, pool.timeout) == ("fnv1a_64", "ketama", -1)
    assert pool.auto_eject_hosts
    assert (pool.server_retry_timeout, pool.server_failure_limit) == (2000, 1)
    assert [server.port for server in pool.servers] == [7601, 7602, 7603]


def test_defaults_match_nutcracker() -> None:
    text = "a:\n  listen: /tmp/a.sock 600\n  redis: true\n  servers:\n   - /tmp/b.sock:2 b\n"
    (pool,) = read_conf(text.encode(), CONFIG_FILE_NAME).pools
    assert (pool.listen.host, pool.listen.port, pool.listen.permissions) == (
        "/tmp/a.sock",
        0,
        0o600,
    )
    assert (pool.backlog, pool.server_connections, pool.server_failure_limit) == (512, 1, 2)
    assert (pool.server_retry_timeout, pool.preconnect, pool.redis_db) == (30_000, False, 0)
    (server,) = pool.servers
    assert (server.host, server.port, server.weight, server.name) == ("/tmp/b.sock", 0, 2, "b")


def test_memcached_pool_is_rejected_by_name() -> None:
    for other in ("redis: false", "timeout: 1"):
        message = rejection_message(VALID_CONFIG.replace("redis: true", other))
        assert "pool 'alpha' uses the memcached protocol" in message


def test_number_overflowing_c_int_is_rejected() -> None:
    """nutcracker reads 4294967297 as 1."""
    line = VALID_CONFIG.replace("2000", "4294967297")
    assert 'directive "server_retry_timeout" is not a number' in rejection_message(line)


def test_pools_are_in_the_order_of_nutcracker() -> None:
    """Shorter names come first, which is also the order in the stats."""
    text = "".join(
        VALID_CONFIG.replace("alpha", name).replace("22121", str(port))
        for name, port in (("beta", 22122), ("omega", 22123), ("a", 22124))
    )
    assert [pool.name for pool in read_conf(text.encode(), CONFIG_FILE_NAME).pools] == [
        "a",
        "beta",
        "omega",
    ]
