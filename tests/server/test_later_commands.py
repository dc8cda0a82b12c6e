"""A lab remembers which commands of later Redis versions its servers have refused."""

import re

import pytest

from redislab import ClusterLab, SingleLab
from redislab.deployment.evidence import Evidence
from redislab.server.configuration.file import ConfigError
from redislab.server.later_commands import IN_VALKEY, ONLY_IN_REDIS
from tests.prerequisites import needs
from tests.servers import Address, Wire

# How each command is called with one of its later options.
CALLS = {
    "BITOP": "{} d a b",
    "CLIENT KILL": "{} 1",
    "CLIENT LIST": "{} 1",
    "CLUSTER REPLICATE": "{} ONE",
    "CLUSTER SETSLOT": "1 STABLE {} 5",
    "GEOSEARCH": "z {} 3 0 0 0 1 1 1",
    "GEOSEARCHSTORE": "d z {} 3 0 0 0 1 1 1",
    "HSCAN": "h 0 {}",
    "SET": "a 1 {} x",
    "XADD": "s {} p 1 * f v",
    "XREADGROUP": "GROUP g c COUNT 1 BLOCK 1 NOACK {} 5 STREAMS s >",
    "XTRIM": "s MAXLEN 1 {}",
    "ZSCAN": "z 0 {}",
    **dict.fromkeys(("ZRANK", "ZREVRANK"), "z m {}"),
    **dict.fromkeys(("ZINTER", "ZUNION"), "1 z AGGREGATE {}"),
    **dict.fromkeys(("ZINTERSTORE", "ZUNIONSTORE"), "d 1 z AGGREGATE {}"),
}
HANDSHAKES = {"CLIENT SETINFO", "CLIENT CAPA"}
# Words that Redis 7.0 takes but doesn't document, and those that only follow a listed option.
NOT_NEW = {
    *(f"BITOP {word}" for word in ("AND", "NOT", "OR", "XOR")),
    *(f"CLIENT {command} {word}" for command in ("KILL", "LIST") for word in ("YES", "NO")),
    "CLUSTER REPLICATE ONE",
}


def line_with(name):
    if name[0].islower():
        return f"CONFIG SET {name}" + " 1" * (" " not in name)
    command, _, word = name.rpartition(" ")
    return (f"{command} {CALLS[command].format(word)}" if command in CALLS else name).lower()


def test_every_later_command_is_named_and_no_typo_or_handshake_is():
    with SingleLab() as lab:
        evidence = Evidence(lab)
        for line in (
            "HSET h f 1",
            "ZADD z 1 m",
            "CLIENT SETINFO lib-name x",
            "WAITAOF 0 0 0",
            "GTE a",
            "SET a 1 XY",
            "SET a ifeq XY",
            "XADD acked x f v",
            "CONFIG SET maxmemory-policy allkeys-lur",
            "CONFIG SET notify-keyspace-events KEA?",
        ):
            lab.cli(line)
        assert evidence.later_commands("pytest", "--server") == []
        lab.cli("""EVAL "return redis.call('hgetdel', 'h')" 0""")
        assert evidence.later_commands("pytest", "--server")[1].endswith("pytest --server=valkey")
        names = [*sorted(IN_VALKEY - {"CLUSTER SETSLOT TIMEOUT"} | ONLY_IN_REDIS), "JSON.SET"]
        for name in names:
            lab.cli(line_with(name))
        assert sorted(lab.backend.later_commands) == sorted(names)
        assert "use Redis 8" in evidence.later_commands("pytest", "--server")[0]


def test_a_later_option_of_a_cluster_is_named():
    with ClusterLab(replicas=0) as lab:
        lab.cli(line_with("CLUSTER SETSLOT TIMEOUT"), lab.owner("a"))
        assert lab.backend.later_commands == ["CLUSTER SETSLOT TIMEOUT"]


@pytest.mark.parametrize(
    ("line", "is_module"), [("JSON.GET a", True), ("VCARD a", True), ("DELEX a", False)]
)
def test_the_advice_says_that_modules_depend_on_the_build(line, is_module):
    with SingleLab() as lab:
        evidence = Evidence(lab)
        lab.cli(line)
        advice = evidence.later_commands("pytest", "--server")
    assert ("depend on the server's build" in advice[-1]) == is_module


def test_a_later_setting_of_a_lab_is_named():
    with pytest.raises(ConfigError, match=r"has no maxmemory-policy allkeys-lrm.* Redis 8"):
        SingleLab(config={"maxmemory-policy": "allkeys-lrm"})


def fields(reply):
    names = [name.text.decode() for name in reply.items[::2]]
    return dict(zip(names, reply.items[1::2], strict=True))


def tokens_of(entry):
    if "token" in entry:
        yield entry["token"].text.decode().upper()
    for argument in entry["arguments"].items if "arguments" in entry else ():
        yield from tokens_of(fields(argument))


def commands_of(docs):
    for name, reply in fields(docs).items():
        command, entry = name.upper().replace("|", " "), fields(reply)
        yield command
        yield from (f"{command} {token}" for token in tokens_of(entry))
        if "subcommands" in entry:
            yield from commands_of(entry["subcommands"])


def settings_of(wire):
    """Yield each setting, and the values that its error message offers."""
    for name, value in fields(wire.call(b"CONFIG", b"GET", b"*")).items():
        yield name
        if re.fullmatch(rb"[a-z][a-z-]*", value.text) or name == "notify-keyspace-events":
            # The second value fails for every setting, so nothing changes.
            error = wire.call(b"CONFIG", b"SET", name.encode(), b"?", b"hz", b"?").text.decode()
            values = error.partition("one of the following: ")[2].replace(",", " ").split()
            classes = "".join(re.findall(r"class character\. Use '(.*)'", error))
            yield from (f"{name} {each}" for each in (*values, *classes))


def features_of(**arguments):
    with SingleLab("redis", **arguments) as lab:
        [node] = lab.nodes.values()
        with Wire(Address(node.port, process=None)) as wire:
            return {*commands_of(wire.call(b"COMMAND", b"DOCS")), *settings_of(wire)}


@pytest.mark.redis
def test_the_lists_have_what_later_servers_have_added():
    paths = [needs(name) for name in ("redis-7.0", "valkey-9.1", "redis-8.8")]
    reference, valkey, redis = (features_of(program=path) for path in paths)

    def added(features):
        new = features - reference
        parts = {name for name in new if any(name.startswith(f"{other} ") for other in new)}
        return new - parts - HANDSHAKES - NOT_NEW

    assert added(valkey) == IN_VALKEY
    assert added(redis) - added(valkey) == ONLY_IN_REDIS
