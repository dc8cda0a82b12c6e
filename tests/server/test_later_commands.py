"""A lab remembers which commands of later Redis versions its servers have refused."""

import pytest

from redislab import SingleLab
from redislab.deployment.evidence import Evidence
from redislab.server.later_commands import IN_VALKEY, ONLY_IN_REDIS
from tests.versions.packages import server_path

# The arguments that come before each option.
OPTIONS = {"HSCAN": "h 0", "SET": "a 1", "ZRANK": "z m", "ZREVRANK": "z m", "ZSCAN": "z 0"}
HANDSHAKES = {"CLIENT SETINFO", "CLIENT CAPA"}


def line_with(name):
    command, _, word = name.partition(" ")
    return f"{command} {OPTIONS.get(command, '')} {word}" + " x" * (command == "SET")


def test_every_later_command_is_named_and_no_typo_or_handshake_is():
    with SingleLab() as lab:
        evidence = Evidence(lab)
        for line in (
            "HSET h f 1",
            "ZADD z 1 m",
            "CLIENT SETINFO lib-name x",
            "GTE a",
            "SET a 1 XY",
        ):
            lab.cli(line)
        assert evidence.later_commands("pytest", "--server") == []
        lab.cli("""EVAL "return redis.call('hgetdel', 'h')" 0""")
        assert evidence.later_commands("pytest", "--server")[1].endswith("pytest --server=valkey")
        names = [*sorted(IN_VALKEY | ONLY_IN_REDIS), "JSON.SET"]
        for name in names:
            lab.cli(line_with(name).lower())
        assert sorted(lab.backend.later_commands) == sorted(names)
        assert "use Redis 8" in evidence.later_commands("pytest", "--server")[0]


def commands_of(lab):
    return set(lab.cli("--raw COMMAND LIST").upper().replace("|", " ").splitlines())


@pytest.mark.redis
@pytest.mark.parametrize(
    ("server", "listed"), [("valkey-9.1", IN_VALKEY), ("redis-8.8", IN_VALKEY | ONLY_IN_REDIS)]
)
def test_the_lists_have_what_a_later_server_has_added(server, listed):
    if (path := server_path(server)) is None:
        pytest.skip(f"{server} is not installed (`make servers` installs it, on Linux)")
    with SingleLab("redis", program=str(path)) as later, SingleLab("redis") as reference:
        added = commands_of(later) - commands_of(reference) - HANDSHAKES
        assert {x for x in added if not {x, x.split()[0]} & listed} == set()
        later.cli("HSET h f 1")
        later.cli("ZADD z 1 m")
        for name in IN_VALKEY if server.startswith("valkey") else ONLY_IN_REDIS:
            assert name in added or "syntax" not in later.cli(line_with(name))
            assert name in added or name.split()[0] in OPTIONS
