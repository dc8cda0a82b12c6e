"""Send a reader's commands to a cluster, and fit CLUSTER NODES on a page."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING

from redislab.i18n import (
    tr,
)

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

_NODE_ID = re.compile(r"\b([0-9a-f]{4})[0-9a-f]{36}\b")
_TIMESTAMP = re.compile(r"\b\d{10}(\d{3})\b")
_ID_PLACEHOLDER = re.compile(r"<(redis-\d+)>")


def shorten(nodes: str) -> str:
    """Return a CLUSTER NODES reply sorted by address, with IDs and timestamps abbreviated."""
    lines = sorted(nodes.strip().splitlines(), key=lambda line: line.split()[1:2])
    return _TIMESTAMP.sub(r"…\1", _NODE_ID.sub(r"\1", "\n".join(lines)))


def send_commands(lab: ClusterLab, steps: Iterable[tuple[str, str]], pause: float = 0.0) -> str:
    """Send commands in order, and stop at the first error reply.

    Args:
        lab: The cluster.
        steps: Pairs of a node name and a command, in which `<redis-1>` stands for that node's ID.
        pause: Seconds to run the lab after each command.

    Returns:
        A sentence that quotes the error reply, or "" if every command succeeded.
    """
    for node, command in steps:
        reply = lab.cli(_ID_PLACEHOLDER.sub(lambda found: lab.id_of(found[1]), command), node)
        if reply.startswith("(error)"):
            return tr(
                "{node} answered {command} with: {reply}", node=node, command=command, reply=reply
            )
        lab.run_for(pause)
    return ""
