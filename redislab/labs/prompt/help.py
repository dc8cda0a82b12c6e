"""redis-cli's `help`, in its layout, from the command specs that our servers report."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING

from redislab.i18n import tr, tr_noop
from redislab.labs.prompt.line import error_line

if TYPE_CHECKING:
    from redislab.server.command_specs import Argument, CommandSpec

_OVERVIEW = tr_noop("""\
Type a Redis command, such as PING, or paste a line that starts with redis-cli.
  help SET         a command's arguments
  help @string     the commands of a group
  --raw GET key    a reply without quotes; --raw or --no-raw alone applies to all replies
  --bigkeys        also --memkeys, --hotkeys and --scan
  --cluster help   in a cluster: create, check, fix, reshard and more
  -h, -p, -n, -a   with a command: another node, a database, a password
  -c               follow a cluster's redirects
At a lab's prompt:
  Tab              complete a command
  Ctrl-C           stop SUBSCRIBE, MONITOR or a command that waits
  log              show the node's log
  clear            clear the screen""")


def help_text(topic: Sequence[bytes]) -> str:
    """Return the help for the words after `help`: none, a command, or a group such as `@list`."""
    specs = command_specs()
    groups = " ".join(sorted({f"@{spec.group}" for spec in specs.values()}))
    words = [word.decode(errors="replace").upper() for word in topic]
    if not words:
        return "\n".join([tr(_OVERVIEW), tr("Groups: {groups}", groups=groups)])
    if words[0].startswith("@"):
        group = words[0][1:].lower().replace("_", "-")
        found = [_entry(name, spec) for name, spec in specs.items() if spec.group == group]
        return "\n\n".join(found) or error_line(
            tr("there is no such group; use one of {groups}", groups=groups)
        )
    found = [
        f"{_entry(name, spec)}\n  group: {spec.group}"
        for name, spec in specs.items()
        if name.split()[: len(words)] == words
    ]
    return "\n\n".join(found) or error_line(
        tr("there is no such command; type help for the groups")
    )


@cache
def command_specs() -> dict[str, CommandSpec]:
    """Return the commands of servers and Sentinels in order, by names such as "CONFIG GET"."""
    # Imported late, because it loads the whole server, which a lab of real servers doesn't need.
    from redislab.server.command_specs import COMMANDS, SENTINEL_COMMANDS

    specs = {**SENTINEL_COMMANDS, **COMMANDS}
    named = {name.decode().upper().replace("|", " "): spec for name, spec in specs.items()}
    return dict(sorted(named.items()))


def _entry(name: str, spec: CommandSpec) -> str:
    from redislab.server.command_specs import details
    from redislab.server.command_specs.arguments import arguments

    docs = details(spec)
    usage = " ".join([name, *map(_syntax, arguments(spec))])
    return f"  {usage}\n  summary: {docs.summary}\n  since: {docs.since}"


def _syntax(argument: Argument) -> str:
    """Return an argument's syntax, such as "[EX seconds|KEEPTTL]" or "key [key ...]"."""
    if argument.arguments:
        value = ("|" if argument.type == "oneof" else " ").join(map(_syntax, argument.arguments))
    else:
        value = "" if argument.type == "pure-token" else argument.name
    text = " ".join(filter(None, [argument.token, value]))
    if "multiple" in argument.flags:
        text += f" [{text if 'multiple_token' in argument.flags else value} ...]"
    return f"[{text}]" if "optional" in argument.flags else text
