"""`--bigkeys`, `--memkeys`, `--hotkeys` and `--scan` in a lab, compared with real redis-cli."""

import subprocess

import pytest

from redislab import SingleLab
from redislab.labs import CliSessions

LFU = {"maxmemory-policy": "allkeys-lfu", "lfu-log-factor": 0, "lfu-decay-time": 0}


def fill(client):
    client.mset({f"page:{number}": "x" * number for number in range(60)})
    client.set(b'odd "name"\xff\n', "x" * 500)
    client.hset("carts", mapping=dict.fromkeys(range(700), 1))
    client.rpush("queue", *range(30))
    client.sadd("tags", "a", "b")
    client.zadd("scores", {"a": 1})
    client.xadd("events", {"a": 1})
    for number in range(20):
        for _ in range(number):
            client.get(f"page:{number}")


def redis_cli(lab, options):
    address = ["-h", lab.node.host, "-p", str(lab.node.port)]
    argv = ["redis-cli", *address, "--no-raw", *options.split()]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=30, check=False)
    return (done.stderr or done.stdout).rstrip("\n")


def in_fixed_order(text):
    """Sort the summary of types, which redis-cli prints in a random order."""
    progress, _, summary = text.partition("Total key length")
    return progress, sorted(summary.splitlines())


@pytest.mark.redis
@pytest.mark.parametrize("world", ["redis", "live"])
def test_output_equals_that_of_redis_cli(world):
    modes = ["--bigkeys", "--memkeys", "--hotkeys", "--scan"]
    with SingleLab(world, config=LFU) as lab:
        assert in_fixed_order(lab.cli("--bigkeys")) == in_fixed_order(redis_cli(lab, "--bigkeys"))
        fill(lab.client())
        for options in [*modes, *(f"{mode} --pattern page:1* -i 0.001" for mode in modes)]:
            expected = redis_cli(lab, options)
            assert '"page:1' in expected or '"carts"' in expected
            assert in_fixed_order(lab.cli(options)) == in_fixed_order(expected), options
        lab.cli("CONFIG SET maxmemory-policy noeviction")
        assert lab.cli("--hotkeys") == redis_cli(lab, "--hotkeys")
        lab.cli("CONFIG SET requirepass secret")
        assert lab.cli("--bigkeys") == redis_cli(lab, "--bigkeys")


def test_prompt_scans_without_disturbing_its_transaction():
    with SingleLab() as lab:
        fill(lab.client())
        sessions, replies = CliSessions.of(lab), []
        for line in ("MULTI", "redis-cli --bigkeys", "EXEC"):
            entry = sessions.send(lab.node.name, line)
            sessions.wait(lab.node.name, 1)
            replies.append(entry.reply)
    assert "Biggest   hash found '\"carts\"' has 700 fields" in replies[1]
    assert replies[2] == "(empty array)"


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("--bigkey", "--bigkey is not supported here; use one of --bigkeys"),
        ("redis-cli -p 1 --bigkeys", "no node has that address"),
        ("--bigkeys --hotkeys", "use one of"),
        ("--scan --pattern", "--pattern needs a value"),
        ("--bigkeys -i soon", '-i needs a number of seconds, not "soon"'),
        ("--bigkeys -i inf", "-i needs a number of seconds"),
    ],
)
def test_invalid_options_are_explained(line, message):
    with SingleLab() as lab:
        assert message in lab.cli(line)


def test_scan_of_a_dead_node_reports_the_refused_connection():
    with SingleLab() as lab:
        lab.kill(lab.node)
        assert "Connection refused" in lab.cli("--hotkeys")
