"""COMMAND and its subcommands: introspection of a node's command table.

Follows `commandCommand` and related functions in `src/server.c` of Redis 7.0, with the same reply
types: flags are a set of simple strings, tips a set of bulk strings, and a container's subcommands
an array. Only implemented commands are reported; the metadata comes from
`redislab.server.command_specs`.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError, syntax_error
from redislab.engine.glob import matches
from redislab.engine.table import command
from redislab.server.command_specs import Argument, CommandSpec, details
from redislab.server.command_specs.arguments import arguments
from redislab.server.command_specs.keys import find_keys, has_keys
from redislab.server.help import help_reply
from redislab.wire.resp import NULL, array, bulk, bulks, integer, map_, set_, simple

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.command_specs import KeySpec
    from redislab.server.commands import Command

_HELP = (
    ("(no subcommand)", "Describe all commands."),
    ("COUNT", "Count the commands."),
    (
        "LIST [FILTERBY (MODULE <name> | ACLCAT <category> | PATTERN <pattern>)]",
        "List command names.",
    ),
    ("INFO [<command-name> ...]", "Describe these commands, or all: arity, flags, keys."),
    (
        "DOCS [<command-name> ...]",
        "Show docs for these commands, or all: arguments, history, cost.",
    ),
    ("GETKEYS <full-command>", "Extract the key names from a command."),
    ("GETKEYSANDFLAGS <full-command>", "Extract the key names and their access flags."),
)


@command("command")
def command_(c: Client, args: list[bytes]) -> bytes:
    """COMMAND: describe all commands."""
    return array([_info(entry, c.resp) for entry in c.node.commands.values()])


@command("command|count")
def command_count(c: Client, args: list[bytes]) -> bytes:
    """COMMAND COUNT: the number of commands, excluding subcommands."""
    return integer(len(c.node.commands))


@command("command|info")
def command_info(c: Client, args: list[bytes]) -> bytes:
    """COMMAND INFO [name ...]: describe commands; an unknown name yields a null."""
    if len(args) == 2:
        return command_(c, args)
    found = [_lookup(c, name) for name in args[2:]]
    return array([_info(entry, c.resp) if entry else NULL[c.resp] for entry in found])


@command("command|docs")
def command_docs(c: Client, args: list[bytes]) -> bytes:
    """COMMAND DOCS [name ...]: return documentation; unknown names are omitted."""
    entries = [_lookup(c, name) for name in args[2:]] if args[2:] else c.node.commands.values()
    return map_(
        [reply for entry in entries if entry for reply in _named_docs(entry, c.resp)], c.resp
    )


@command("command|list")
def command_list(c: Client, args: list[bytes]) -> bytes:
    """COMMAND LIST [FILTERBY kind value]: list command names, including subcommands."""
    specs = [entry.spec for entry in _all_entries(c)]
    if len(args) == 2:
        return bulks([spec.name for spec in specs])
    if len(args) != 5 or args[2].lower() != b"filterby":
        raise syntax_error()
    kind, value = args[3].lower(), args[4]
    if kind == b"module":
        return array([])
    if kind == b"aclcat":
        category = "@" + value.decode("latin-1").lower()
        return bulks([spec.name for spec in specs if category in spec.categories])
    if kind == b"pattern":
        return bulks([spec.name for spec in specs if matches(value.lower(), spec.name)])
    raise syntax_error()


@command("command|getkeys")
def command_getkeys(c: Client, args: list[bytes]) -> bytes:
    """COMMAND GETKEYS command [arg ...]: return the keys of a command without running it."""
    return bulks([args[2 + at] for at, _ in _find_request_keys(c, args[2:])])


@command("command|getkeysandflags")
def command_getkeysandflags(c: Client, args: list[bytes]) -> bytes:
    """COMMAND GETKEYSANDFLAGS command [arg ...]: return the keys with their access flags."""
    return array(
        [
            array([bulk(args[2 + at]), _simple_string_set(flags, c.resp)])
            for at, flags in _find_request_keys(c, args[2:])
        ]
    )


@command("command|help")
def command_help(c: Client, args: list[bytes]) -> bytes:
    """COMMAND HELP."""
    return help_reply("COMMAND", _HELP)


def _all_entries(c: Client) -> Iterator[Command]:
    """Yield every command of the client's node, each followed by its subcommands."""
    for entry in c.node.commands.values():
        yield entry
        yield from entry.subcommands.values()


def _lookup(c: Client, name: bytes) -> Command | None:
    """Look up a command, or a subcommand written like `config|get`."""
    container, bar, subcommand = name.lower().partition(b"|")
    entry = c.node.commands.get(container)
    return entry.subcommands.get(subcommand) if entry and bar else entry


def _find_request_keys(c: Client, argv: list[bytes]) -> list[tuple[int, tuple[str, ...]]]:
    entry = c.node.commands.get(argv[0].lower())
    if entry is not None and entry.subcommands and len(argv) > 1:
        entry = entry.subcommands.get(argv[1].lower())
    if entry is None:
        raise CommandError("ERR Invalid command specified")
    if not has_keys(entry.spec):
        raise CommandError("ERR The command has no key arguments")
    if not entry.spec.matches_arity(len(argv)):
        raise CommandError("ERR Invalid number of arguments specified for command")
    found = find_keys(entry.spec, argv)
    if not found and "no_mandatory_keys" not in entry.spec.flags:
        raise CommandError("ERR Invalid arguments specified for command")
    return found


def _text_reply(value: str) -> bytes:
    return bulk(value.encode())


def _simple_string_set(values: tuple[str, ...], resp: int) -> bytes:
    return set_([simple(value.encode()) for value in values], resp)


def _info(entry: Command, resp: int) -> bytes:
    """Encode one command's COMMAND INFO reply, an array of ten elements."""
    return _spec_info(entry.spec, tuple(each.spec for each in entry.subcommands.values()), resp)


# redis-py's asyncio cluster client sends COMMAND after every connection error.
@cache
def _spec_info(command_spec: CommandSpec, subcommands: tuple[CommandSpec, ...], resp: int) -> bytes:
    docs = details(command_spec)
    children = [_spec_info(child, (), resp) for child in subcommands]
    specs = [
        _key_spec_reply(spec, docs.notes.get(index), resp)
        for index, spec in enumerate(command_spec.key_specs)
    ]
    return array(
        [
            bulk(command_spec.name),
            integer(command_spec.arity),
            _simple_string_set(command_spec.flags, resp),
            integer(command_spec.first_key),
            integer(command_spec.last_key),
            integer(command_spec.step),
            _simple_string_set(command_spec.categories, resp),
            set_([_text_reply(tip) for tip in docs.tips], resp),
            set_(specs, resp),
            array(children) if children else set_([], resp),
        ]
    )


def _key_spec_reply(spec: KeySpec, note: str | None, resp: int) -> bytes:
    begin: dict[str, bytes] = {}
    if spec.begin == "index":
        begin["index"] = integer(spec.index)
    elif spec.begin == "keyword":
        begin["keyword"] = _text_reply(spec.keyword)
        begin["startfrom"] = integer(spec.start_from)
    find: dict[str, bytes] = {}
    if spec.find == "range":
        find["lastkey"] = integer(spec.last_key)
        find["keystep"] = integer(spec.step)
        find["limit"] = integer(spec.limit)
    elif spec.find == "keynum":
        find["keynumidx"] = integer(0)
        find["firstkey"] = integer(1)
        find["keystep"] = integer(spec.step)
    fields: dict[str, bytes] = {} if note is None else {"notes": _text_reply(note)}
    fields["flags"] = _simple_string_set(spec.flags, resp)
    fields["begin_search"] = _map_reply(
        {"type": _text_reply(spec.begin), "spec": _map_reply(begin, resp)}, resp
    )
    fields["find_keys"] = _map_reply(
        {"type": _text_reply(spec.find), "spec": _map_reply(find, resp)}, resp
    )
    return _map_reply(fields, resp)


def _map_reply(fields: dict[str, bytes], resp: int) -> bytes:
    return map_(
        [part for name, value in fields.items() for part in (_text_reply(name), value)], resp
    )


def _named_docs(entry: Command, resp: int) -> tuple[bytes, bytes]:
    """Return a command's encoded name and documentation, as one COMMAND DOCS entry."""
    return bulk(entry.spec.name), _docs(entry, resp)


def _docs(entry: Command, resp: int) -> bytes:
    """Encode one command's COMMAND DOCS reply."""
    spec = entry.spec
    docs = details(spec)
    fields = {
        "summary": _text_reply(docs.summary),
        "since": _text_reply(docs.since),
        "group": _text_reply(spec.group),
    }
    if docs.complexity is not None:
        fields["complexity"] = _text_reply(docs.complexity)
    if docs.deprecated_since or docs.system:
        flags = (("deprecated",) if docs.deprecated_since else ()) + (
            ("syscmd",) if docs.system else ()
        )
        fields["doc_flags"] = _simple_string_set(flags, resp)
    if docs.deprecated_since is not None:
        fields["deprecated_since"] = _text_reply(docs.deprecated_since)
    if docs.replaced_by is not None:
        fields["replaced_by"] = _text_reply(docs.replaced_by)
    if docs.history:
        changes = [
            array([_text_reply(version), _text_reply(change)]) for version, change in docs.history
        ]
        fields["history"] = set_(changes, resp)
    if docs.grammar:
        fields["arguments"] = _arguments_reply(spec, resp)
    if entry.subcommands:
        children = entry.subcommands.values()
        fields["subcommands"] = map_([p for e in children for p in _named_docs(e, resp)], resp)
    return _map_reply(fields, resp)


def _arguments_reply(spec: CommandSpec, resp: int) -> bytes:
    return array([_argument_reply(argument, resp) for argument in arguments(spec)])


def _argument_reply(argument: Argument, resp: int) -> bytes:
    fields = {"name": _text_reply(argument.name), "type": _text_reply(argument.type)}
    if argument.key_spec_index is not None:
        fields["key_spec_index"] = integer(argument.key_spec_index)
    for name in ("token", "since", "deprecated_since"):
        value = getattr(argument, name)
        if value is not None:
            fields[name] = _text_reply(value)
    if argument.flags:
        fields["flags"] = _simple_string_set(argument.flags, resp)
    if argument.type in {"oneof", "block"}:
        fields["arguments"] = array([_argument_reply(inner, resp) for inner in argument.arguments])
    return _map_reply(fields, resp)
