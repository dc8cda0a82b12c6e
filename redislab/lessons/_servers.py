"""Tell the reader which program a run over real sockets uses."""

from redislab.i18n import tr
from redislab.labs.core.arguments import WorldName


def print_server(world: WorldName) -> None:
    """Print whether the servers are Redis or redislab's own. A simulation prints nothing."""
    if world != "sim":
        server = "redis-server" if world == "redis" else tr("redislab's own")
        print(tr("Server: {server}", server=server))
