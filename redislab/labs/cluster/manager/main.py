"""Run a `redis-cli --cluster` command line against a lab's nodes."""

from collections.abc import Awaitable, Callable

from redislab.labs.cluster.manager import check, fix, membership, moves
from redislab.labs.cluster.manager.nodes import SLOT_OPEN_SECONDS, Manager
from redislab.labs.cluster.manager.options import USAGE, ManagerError, Options, parse_options
from redislab.labs.prompt.line import CliLine
from redislab.labs.prompt.resp_client import CliConnection, Show

SUBCOMMANDS: dict[str, tuple[Callable[..., Awaitable[None]], int | None]] = {
    "create": (membership.create, None),
    "check": (check.check, 1),
    "info": (check.info, 1),
    "fix": (fix.fix, 1),
    "reshard": (moves.reshard, 1),
    "rebalance": (moves.rebalance, 1),
    "add-node": (membership.add_node, 2),
    "del-node": (membership.del_node, 2),
}
"""The function of each subcommand, and its number of arguments; None means one or more."""


async def run_manager(
    connection: CliConnection, line: CliLine, show: Show | None, *, is_simulated: bool
) -> str:
    """Run a command line, and return the output that it has not shown. Canceling it is Ctrl-C.

    Args:
        connection: Provides the login and the lab's nodes. No other address is ever contacted.
        line: The command line.
        show: Receives the output as it appears; None collects it.
        is_simulated: Whether to slow migrations down, because commands take almost no time.
    """
    output: list[str] = []
    try:
        options = parse_options(line.mode)
        if options.subcommand == "help":
            return USAGE
        function, arguments = _find_subcommand(options)
        slot_open_s = SLOT_OPEN_SECONDS if is_simulated else 0.0
        manager = Manager(connection, options, show or output.append, slot_open_s)
        try:
            await function(manager, *arguments)
        finally:
            await manager.close()
    except ManagerError as failure:
        output.append(str(failure))
    return "\n".join(output)


def _find_subcommand(options: Options) -> tuple[Callable[..., Awaitable[None]], list[str]]:
    """Return a subcommand's function and arguments; raise ManagerError if they don't fit."""
    if options.subcommand not in SUBCOMMANDS:
        raise ManagerError(f"Unknown --cluster subcommand. A lab has {', '.join(SUBCOMMANDS)}.")
    function, count = SUBCOMMANDS[options.subcommand]
    arguments = options.arguments
    if count == 1 and len(arguments) == 2:  # the host and the port may be separate
        arguments = [":".join(arguments)]
    if not arguments or count not in {None, len(arguments)}:
        raise ManagerError(
            "[ERR] Wrong number of arguments for specified --cluster sub command\n"
            "For the arguments, see --cluster help"
        )
    return function, arguments
