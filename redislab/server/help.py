"""The reply format of every `<COMMAND> HELP`: each syntax line followed by its explanation.

Redis sends the lines as simple strings and lists HELP itself last (`addReplyHelp` in
`src/networking.c` of Redis 7.0). The explanations are redislab's own.
"""

from collections.abc import Sequence

from redislab.engine.errors import CommandError, error_arg
from redislab.wire.resp import array, simple


def help_reply(name: str, forms: Sequence[tuple[str, str]]) -> bytes:
    """Build a HELP reply from (syntax, explanation) pairs; an entry for HELP is appended."""
    lines = [f"{name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"]
    for form, explanation in (*forms, ("HELP", "Print this help.")):
        lines += [form, *(f"    {line}" for line in explanation.split("\n"))]
    return array([simple(line.encode()) for line in lines])


def subcommand_syntax_error(args: Sequence[bytes]) -> CommandError:
    """Return the error for an unknown subcommand or a wrong number of arguments."""
    subcommand, name = error_arg(args[1][:128]), error_arg(args[0].upper())
    return CommandError(
        f"ERR unknown subcommand or wrong number of arguments for '{subcommand}'. Try {name} HELP."
    )
