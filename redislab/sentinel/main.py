"""The `redislab sentinel` command, which starts and stops like redis-sentinel."""

from redislab.sentinel.configfile import SentinelConfig
from redislab.sentinel.node import SentinelNode
from redislab.server.main import NodeKind
from redislab.server.main import main as run

# Describes to the shared server entry point how to configure and create a Sentinel.
SENTINEL = NodeKind(
    "sentinel",
    "X",
    lambda argv, stdin: SentinelConfig.from_args(argv, stdin=stdin),
    SentinelNode,
)


def main(argv: list[str]) -> int:
    """Run a Sentinel until it is shut down.

    Args:
        argv: The arguments of redis-sentinel: `sentinel.conf [--directive value ...]`.

    Returns:
        The exit code: 0 after a clean stop, 1 for a bad configuration or an address in use.
    """
    return run(argv, SENTINEL)
