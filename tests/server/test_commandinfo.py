"""Tests of the command specs: table parsing, key extraction and COMMAND replies."""

import os
import subprocess
import sys
from types import SimpleNamespace

import pytest

from redislab.engine.table import HANDLERS
from redislab.server import commandinfo
from redislab.server.command_specs import CATEGORIES, COMMANDS, arguments, details
from redislab.server.command_specs.arguments import parse
from redislab.server.command_specs.keys import find_keys, has_keys
from redislab.server.command_specs.loader import key_spec, load
from redislab.server.commands import _MODULE_RANKS, build_table, load_commands
from redislab.server.node import Node
from redislab.wire.replies import Reply, ReplyParser

# Every flag that COMMAND INFO of Redis 7.0 can show.
COMMAND_FLAGS = """
    write readonly denyoom admin pubsub noscript blocking loading stale skip_monitor skip_slowlog
    asking fast no_auth no_mandatory_keys no_async_loading no_multi movablekeys allow_busy
"""


def keys_in_request(request: str) -> list[str]:
    argv = request.encode().split()
    name = argv[0].lower()
    if COMMANDS[name].subcommands:
        name += b"|" + argv[1].lower()
    return [argv[at].decode() for at, _ in find_keys(COMMANDS[name], argv)]


def test_every_command_spec_parses_and_is_consistent():
    for name, spec in COMMANDS.items():
        docs = details(spec)
        assert spec.name == name
        assert spec.arity != 0
        assert set(spec.flags) <= set(COMMAND_FLAGS.split())
        assert set(spec.own_categories) <= set(CATEGORIES)
        assert docs.summary.endswith(".")
        assert docs.since[0].isdigit()
        assert all(index < len(spec.key_specs) for index in docs.notes)
        assert list(docs.history) == sorted(docs.history, key=lambda change: change[0])
        for argument in arguments(spec):
            index = argument.key_spec_index
            assert index is None or index < len(spec.key_specs)


def test_every_handler_has_a_spec():
    load_commands()
    assert len(HANDLERS) > 200
    assert set(HANDLERS) <= set(COMMANDS)


def test_subcommands_are_listed_by_their_container():
    listed = {child for spec in COMMANDS.values() for child in spec.subcommands}
    assert listed == {name for name in COMMANDS if b"|" in name}
    assert all(name.split(b"|")[0] in COMMANDS for name in listed)


def test_spec_record_is_parsed():
    text = """
get 2 readonly fast @string 1:RO,access
  Return the string
    at a key.
  since 1.0.0, O(1)
  args key#0 [COUNT=count:int]
  tips nondeterministic_output
  note 0 A remark.
  gone 6.2.0 `MGET`
  2.0.0 Something.

get|x -3 write
    movablekeys 2#:RW
  Another one.
  since 7.0.0
  system
"""
    specs = load([("string", text)])
    spec = specs[b"get"]
    assert (spec.arity, spec.flags, spec.group) == (2, ("readonly", "fast"), "string")
    assert (spec.first_key, spec.last_key, spec.step) == (1, 1, 1)
    assert spec.categories == ("@read", "@string", "@fast")
    assert spec.subcommands == (b"get|x",)
    docs = details(spec)
    assert docs.summary == "Return the string at a key."
    assert (docs.since, docs.complexity) == ("1.0.0", "O(1)")
    assert docs.tips == ("nondeterministic_output",)
    assert docs.notes == {0: "A remark."}
    assert (docs.deprecated_since, docs.replaced_by) == ("6.2.0", "`MGET`")
    assert docs.history == (("2.0.0", "Something."),)
    assert [argument.name for argument in arguments(spec)] == ["key", "count"]
    other = specs[b"get|x"]
    assert other.flags == ("write", "movablekeys")
    assert details(other).complexity is None
    assert details(other).system


@pytest.mark.parametrize(
    ("text", "begin", "find", "rest"),
    [
        ("1:RO,access", "index", "range", (1, 0, 1, 0)),
        ("2..-1/2:OW", "index", "range", (2, -1, 2, 0)),
        ("2#:RO", "index", "keynum", (2, 0, 1, 0)),
        ("STREAMS@4..-1%2:RO", "keyword", "range", (0, -1, 1, 2)),
        ("KEYS@-2..-1:RW", "keyword", "range", (0, -1, 1, 0)),
        ("?:OW,update", "unknown", "unknown", (0, 0, 1, 0)),
    ],
)
def test_key_specs_are_parsed(text, begin, find, rest):
    spec = key_spec(text)
    assert (spec.begin, spec.find) == (begin, find)
    assert (spec.index, spec.last_key, spec.step, spec.limit) == rest


def test_argument_notation_is_parsed():
    key, choice, block, count, names = parse(
        "key#0 [condition@2.6.12<NX | '~'/approximately | \"yes/no\"!3.0.0>] "
        "[WITH=pair{a:double b:unix-time}]... COUNT=count:int... [BY=pattern:pattern#1]...+"
    )
    assert (key.name, key.type, key.key_spec_index) == ("key", "key", 0)
    assert (choice.type, choice.since, choice.flags) == ("oneof", "2.6.12", ("optional",))
    nx, tilde, other = choice.arguments
    assert (nx.name, nx.type, nx.token) == ("nx", "pure-token", "NX")
    assert (tilde.name, tilde.token) == ("approximately", "~")
    assert (other.name, other.type, other.deprecated_since) == ("yes/no", "string", "3.0.0")
    assert (block.type, block.token, block.flags) == ("block", "WITH", ("optional", "multiple"))
    assert [inner.type for inner in block.arguments] == ["double", "unix-time"]
    assert (count.type, count.token, count.flags) == ("integer", "COUNT", ("multiple",))
    assert names.flags == ("optional", "multiple", "multiple_token")
    assert (names.type, names.key_spec_index) == ("pattern", 1)


@pytest.mark.parametrize("text", ["[key", "key]", "a<b", "a<b}", "&", "...", "[[a]]"])
def test_invalid_argument_notation_is_rejected(text):
    with pytest.raises(ValueError, match=r"cannot read|expected|unexpected"):
        parse(text)


@pytest.mark.parametrize(
    ("request_", "expected"),
    [
        ("GET a", "a"),
        ("mset a 1 b 2", "a b"),
        ("blpop a b 0", "a b"),
        ("blmove a b left right 0", "a b"),
        ("bitop and d a b", "d a b"),
        ("object encoding k", "k"),
        ("eval s 2 a b c", "a b"),
        ("eval s 3 a b", ""),
        ("sort a by w_* get o_* store d", "a d"),
        ("zunionstore d 2 a b weights 1 2", "d a b"),
        ("xread count 2 streams a b 0 0", "a b"),
        ("xreadgroup group g c streams a >", "a"),
        ("lmpop 2 a b left", "a b"),
        ("georadius k 1 2 3 m store d", "k d"),
        ("migrate h 1 k 0 9", "k"),
        ("ping", ""),
    ],
)
def test_keys_are_found(request_, expected):
    assert keys_in_request(request_) == expected.split()


def test_channels_are_not_keys():
    assert not has_keys(COMMANDS[b"spublish"])
    assert has_keys(COMMANDS[b"eval"])


def test_the_order_of_replies_does_not_depend_on_the_hash_seed():
    program = (
        "from types import SimpleNamespace as S\n"
        "from redislab.server import commandinfo, commands\n"
        "commands.load_commands()\n"
        "c = S(resp=3, node=S(commands=commands.build_table()))\n"
        "for f in ('info', 'docs', 'list'):\n"
        "    handler = getattr(commandinfo, 'command_' + f)\n"
        "    print(handler(c, [b'command', f.encode()]))\n"
    )
    outputs = [
        subprocess.run(
            [sys.executable, "-c", program],
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": ":".join(sys.path)},
            capture_output=True,
            check=True,
        ).stdout
        for seed in ("1", "2")
    ]
    assert outputs[0] == outputs[1]
    assert len(outputs[0]) > 100_000


def test_the_order_of_commands_does_not_depend_on_the_order_of_imports():
    modules = sorted({handler.__module__ for handler in Node.handlers().values()})
    program = (
        f"import {', '.join(modules)}\n"
        "from redislab.server.node import Node\n"
        "print(list(Node.handlers()))\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
        capture_output=True,
        check=True,
        text=True,
    )
    assert done.stdout == f"{list(Node.handlers())}\n"


def test_every_module_with_handlers_has_a_place_in_the_order():
    modules = {handler.__module__ for handler in Node.handlers().values()}
    assert {each for each in modules if each.startswith("redislab.")} == set(_MODULE_RANKS)


def test_a_command_is_encoded_once_for_each_protocol_and_set_of_subcommands():
    first, second = (build_table(handlers=Node.handlers())[b"config"] for _ in range(2))
    whole = commandinfo._info(first, 2)
    assert commandinfo._info(second, 2) is whole
    assert commandinfo._info(second, 3) != whole
    del second.subcommands[b"get"]
    assert b"config|get" in whole
    assert b"config|get" not in commandinfo._info(second, 2)


def test_replies_of_both_protocols_can_be_parsed():
    load_commands()
    for protocol in (2, 3):
        node = SimpleNamespace(commands=build_table())
        client = SimpleNamespace(resp=protocol, node=node)
        docs = commandinfo.command_docs(client, [b"command", b"docs"])
        (reply,) = ReplyParser().feed(docs)
        assert isinstance(reply, Reply)
        assert reply.items is not None
        assert len(reply.items) == 2 * len(node.commands)
