"""`SingleLab`: one standalone Redis server."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Unpack, cast

import redis

from redislab.labs.core.arguments import WorldName, WorldOptions, config_directives, relay_mode
from redislab.labs.core.snapshot import Snapshot
from redislab.labs.direct import DirectLab
from redislab.labs.lab import NodeRef
from redislab.labs.replication.writer import MasterWriter
from redislab.labs.scenarios.kinds import SINGLE
from redislab.worlds.base import CLIENT, NodeHandle, NodeSpec

if TYPE_CHECKING:
    from redislab.views.topologies.server import ServerView


class SingleLab(DirectLab[MasterWriter]):
    """One Redis server, in any world.

    The server starts when the lab is created, and stops when the lab is closed.

    Example:
        ```python
        from redislab import SingleLab

        with SingleLab() as lab:
            client = lab.client(decode_responses=True)
            client.set("code", "1234", ex=60)
            lab.run_for(61)  # virtual seconds, so this returns at once
            print(lab.cli("GET code"))
        ```

    Args:
        world: "sim" runs the nodes in virtual time, "live" on real ports of this machine. "redis"
            runs the real programs.
        seed: The seed for all random choices.
        password: The password of the server. The lab's clients use it automatically, unlike a
            `requirepass` in `config`.
        config: redis.conf directives by name, such as {"maxmemory": "10mb"}.
        port: The port that the server listens on. None picks a free one, or 6379 in "sim".
        relayed: In "live" and "redis", let network faults reach clients that are not the lab's,
            through a relay. The lab's own clients and benchmarks bypass it until a fault. Pass
            False to measure with another program. `bind` or `tls-port` in `config` turns it off.
        ready: Accepted as in every lab. It has no effect, because there is nothing to wait for.
        options: Options for the world; see `WorldOptions`. With `own_process=True`, "live" runs the
            server in a separate process, so that it does not share an interpreter with the
            notebook.

    Raises:
        ValueError: The world does not exist.
        ProgramMissingError: No real server is installed. The message names the package.
        OSError: The port is in use.
    """

    _kind = SINGLE

    def __init__(
        self,
        world: WorldName = "sim",
        *,
        seed: int = 0,
        password: str | None = None,
        config: Mapping[str, Any] | None = None,
        port: int | None = None,
        relayed: bool = True,
        ready: bool = True,
        **options: Unpack[WorldOptions],
    ) -> None:
        arguments = {**locals(), **options}
        del arguments["relayed"]  # it has no effect on a scenario
        directives = config_directives(config, password)
        self._relayed = relay_mode(directives, relayed=relayed)
        self._client_password = password or None
        if port is not None:
            directives["port"] = str(port)
        super().__init__(arguments, password=directives.get("requirepass") or None, **options)
        with self._starting_up():
            self._handle = self._start(NodeSpec(config=directives))

    @property
    def node(self) -> NodeHandle:
        """The handle of the server: its name, host and port."""
        return self._handle

    def owner(self, key: str | bytes) -> NodeHandle:
        """Return the server that takes the writes for a key, which here is always `node`."""
        return self.node

    def client(
        self, node: NodeRef | None = None, *, at: str = CLIENT, **options: Any
    ) -> redis.Redis:
        """Return a blocking redis-py client for the server.

        Args:
            node: The server. You can omit it, because there is only one.
            at: The host that the client runs on. Faults between this host and the node affect it.
            options: Arguments for `redis.Redis`, such as `decode_responses=True`.
        """
        return self._recorder.traffic(super().client(node, at=at, **options), self.node.name, at)

    def view(self, name: str = "") -> ServerView:
        """Return a view of the server: live in a notebook, a recording on a page."""
        return cast("ServerView", super().view(name))

    def snapshot(self) -> Snapshot:
        """Return the current state of the server. `up` is false if it does not respond."""
        node = self._observer.snapshot(self.node)
        return Snapshot(self.now, node)

    def _new_writer(self, name: str, **options: Any) -> MasterWriter:
        return MasterWriter(self, self.node, name=name, **options)
