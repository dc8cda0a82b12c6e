"""The proxy's error replies that explain why a command is refused (`explain_refusals`).

The servers of a pool know nothing of each other, and all clients share the connections to them.
Nearly every refusal follows from one of these two facts. The rest are commands that would work but
that twemproxy does not support, because it has no rule for finding their key.
"""

from typing import Final

from redislab.ring.proxy.commands import COMMANDS, UNLIMITED_ARITY
from redislab.server.command_specs import COMMANDS as FACTS

_REFUSAL_REASONS: Final = (
    (
        "it operates on the whole keyspace, which is split across servers",
        b"dbsize flushall flushdb keys migrate randomkey scan swapdb",
    ),
    (
        "transactions need a dedicated connection, but server connections are shared",
        b"discard exec multi unwatch watch",
    ),
    (
        "it changes connection state, but server connections are shared",
        b"asking client hello readonly readwrite reset select",
    ),
    (
        "it would block a server connection that other clients share",
        (
            b"blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin monitor wait xread "
            b"xreadgroup"
        ),
    ),
    (
        "Pub/Sub needs a dedicated connection, but server connections are shared",
        (
            b"psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "
            b"unsubscribe"
        ),
    ),
    (
        "it applies to a single server; send it to that server directly",
        (
            b"acl bgrewriteaof bgsave cluster config debug failover function info lastsave latency "
            b"memory module pfdebug pfselftest psync replconf replicaof restore-asking role save "
            b"script shutdown slaveof slowlog sync time"
        ),
    ),
    (
        "its keys may be on different servers",
        b"bitop lcs lmpop msetnx rename renamenx sintercard zintercard zmpop",
    ),
)
_REASON_BY_COMMAND: Final = {
    name: reason for reason, names in _REFUSAL_REASONS for name in names.split()
}
_UNKNOWN_KEY_REASON: Final = "the proxy cannot determine which argument is the key"


def refusal_message(words: list[bytes]) -> str:
    """Return the error message that explains why a request is refused.

    Args:
        words: A request for which `commands.find` returns None.

    Returns:
        The error without its leading "-", such as "ERR 'keys' is not supported by ...".
    """
    name = words[0].lower()
    printable_name = name[:64].decode("utf-8", "replace").replace("\r", " ").replace("\n", " ")
    command = COMMANDS.get(name)
    if command is None and name not in FACTS:
        return f"ERR unknown command '{printable_name}'"
    if command is None:
        return (
            f"ERR '{printable_name}' is not supported by this "
            f"proxy: {_REASON_BY_COMMAND.get(name, _UNKNOWN_KEY_REASON)}"
        )
    if command.key == 3 and len(words) >= command.min_arity:
        return (
            f"ERR '{printable_name}' needs at least one key, "
            "which this proxy uses to choose a server"
        )
    if command.step == 2:
        expected = "a value for each key"
    elif command.max_arity == UNLIMITED_ARITY:
        expected = f"at least {command.min_arity - 1} arguments"
    elif command.min_arity == 1:
        expected = "no arguments"
    else:
        expected = f"{command.min_arity - 1} argument{'s' if command.min_arity > 2 else ''}"
    return f"ERR wrong number of arguments for '{printable_name}': this proxy expects {expected}"


def key_too_long_message(words: list[bytes], max_length: int) -> str:
    """Return the error message for a key that exceeds the proxy's length limit."""
    return f"ERR key for '{words[0].lower().decode('latin-1')}' is longer than {max_length} bytes"
