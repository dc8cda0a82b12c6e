"""The complete proxy: all pools of a config file, plus the stats port.

It is a node that worlds can run: plain asyncio with no clock, randomness, log or disk of its own,
so the same code runs in virtual and in real time. It corresponds to `src/nc_core.c` of twemproxy
0.5.0, and adds configuration reloading at run time.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from redislab.ring.proxy.log import DEFAULT, Log, reason
from redislab.ring.proxy.pool import Crowd, Pool, Turn, listen
from redislab.ring.proxy.session import Session
from redislab.ring.proxy.settings import KEY_ROOM
from redislab.ring.proxy.stats import StatsSession, snapshot

if TYPE_CHECKING:
    from redislab.ring.proxy.settings import PoolConfig, ProxyConfig
    from redislab.server.environment import Environment

# File descriptors reserved for uses other than client and server connections.
OTHER_FILES: Final = 32
# A pool, its new config, and its new listener (None if the address is unchanged).
_Opened = tuple[Pool, "PoolConfig", asyncio.AbstractServer | None]


class ProxyNode:
    """One proxy.

    Args:
        config: The pools and the stats address.
        environment: The clocks, random number generator and log.
        level: The log level.
        files: The process's limit on open files, or 0 for no limit.

    Attributes:
        pools: The pools by name, in configuration order.
        since: The start time, in seconds since the epoch.
        stopped: An event that is set once the proxy has stopped. Created by `start`.
    """

    def __init__(
        self,
        config: ProxyConfig,
        environment: Environment,
        level: int = DEFAULT,
        files: int = 0,
    ) -> None:
        self.config = config
        self._files = files
        self._crowd = Crowd()
        self.environment = environment
        self.log = Log(environment, level)
        self.pools: dict[str, Pool] = {}
        self.since = 0.0
        self.stopped: asyncio.Event
        self._stats: asyncio.AbstractServer | None = None
        self._reloading = asyncio.Lock()
        self._loop: asyncio.AbstractEventLoop
        self._turn: Turn

    # -- lifecycle -----------------------------------------------------------------------------

    async def start(self) -> None:
        """Start listening on the stats port and on every pool's address.

        Raises:
            OSError: An address cannot be bound. All listeners are closed in that case.
        """
        self._loop = asyncio.get_running_loop()
        self._turn = Turn(self._loop)
        self.stopped = asyncio.Event()
        self.since = self.environment.unix_time()
        config = self.config
        self._limit_clients()
        try:
            # Like twemproxy, bind the stats port first, so that it is up once any pool answers.
            if config.stats_port:
                await self._show_stats(config.stats_host, config.stats_port)
            for pool_config in config.pools:
                pool = self._new_pool(pool_config)
                pool.listen_on(await self._listen(pool_config, pool))
                self.pools[pool_config.name] = pool
        except OSError:
            self.abort()
            raise
        for pool in self.pools.values():
            pool.begin()

    async def _show_stats(self, host: str, port: int) -> None:
        try:
            self._stats = await self._loop.create_server(
                lambda: StatsSession(lambda: snapshot(self)), host, port
            )
        except OSError as failure:
            self.log.problem(f"stats: bind to '{host}:{port}' failed: {reason(failure)}")
            raise

    def _new_pool(self, config: PoolConfig) -> Pool:
        key_max = self.config.mbuf_size - KEY_ROOM - 1
        return Pool(
            config, self.environment, self._loop, self._turn, self.log, key_max, self._crowd
        )

    def _limit_clients(self) -> None:
        """Limit the clients so that enough file descriptors remain for all server connections."""
        if self._files:
            pools = self.config.pools
            needed = sum(pool.server_connections * len(pool.servers) + 1 for pool in pools)
            self._crowd.limit = max(self._files - needed - OTHER_FILES, 1)

    async def _listen(self, config: PoolConfig, pool: Pool) -> asyncio.AbstractServer:
        text = config.listen.text
        try:
            listener = await listen(self._loop, config, lambda: Session(pool))
        except OSError as failure:
            self.log.problem(f"bind to addr '{text}' failed: {reason(failure)}")
            raise
        self.log.notice(
            f"listening on '{text}' in redis pool '{config.name}' with {len(config.servers)} "
            "servers"
        )
        return listener

    async def stop(self) -> None:
        """Stop the proxy. As with twemproxy, requests in flight are lost."""
        self.abort()

    def abort(self) -> None:
        """Close all listeners and connections immediately."""
        if self._stats is not None:
            self._stats.close()
        for pool in self.pools.values():
            pool.close()
        self.stopped.set()

    # -- reloading -------------------------------------------------------------------------------

    async def reload(self, config: ProxyConfig) -> bool:
        """Switch to a new configuration atomically.

        A pool survives a rename if it keeps its address, and an address change if it keeps its
        name. It keeps its clients and its connections to the servers that remain. Only the clients
        of removed pools are disconnected. Command-line options are unaffected. Concurrent reloads
        run one at a time.

        Returns:
            True on success; False if an address cannot be bound or the proxy stops meanwhile.
        """
        async with self._reloading:
            return await self._reload(config)

    async def _reload(self, config: ProxyConfig) -> bool:
        matched = self._matched(config)
        opened: list[_Opened] = []
        try:
            for pool_config, old in matched:
                pool = old if old is not None else self._new_pool(pool_config)
                listener = None
                if old is None or old.config.listen != pool_config.listen:
                    listener = await self._listen(pool_config, pool)
                opened.append((pool, pool_config, listener))
        except OSError:
            self._give_up(opened)
            self.log.problem("the present configuration is kept")
            return False
        if self.stopped.is_set():
            self._give_up(opened)
            return False
        gone = [
            pool for pool in self.pools.values() if all(pool is not new for new, _, _ in opened)
        ]
        for pool, pool_config, listener in opened:
            pool.change(pool_config, listener)
        self.pools = {pool_config.name: pool for pool, pool_config, _ in opened}
        for pool in gone:
            self.log.notice(f"pool '{pool.config.name}' is gone, with {len(pool.sessions)} clients")
            pool.close()
        self.config = config
        self._limit_clients()
        self.log.notice(f"configuration file '{config.file}' is in force")
        return True

    def _give_up(self, opened: list[_Opened]) -> None:
        """Close the listeners and pools that were opened for a rejected configuration."""
        for pool, _, listener in opened:
            if listener is not None:
                listener.close()
            if pool not in self.pools.values():
                pool.close()  # a client may have connected already

    def _matched(self, config: ProxyConfig) -> list[tuple[PoolConfig, Pool | None]]:
        """Pair each pool of a new configuration with the running pool that it replaces, if any."""
        by_address = {pool.config.listen.text: pool for pool in self.pools.values()}
        taken = [by_address.get(new.listen.text) for new in config.pools]
        matched: list[tuple[PoolConfig, Pool | None]] = []
        for new, old in zip(config.pools, taken, strict=True):
            same_name = self.pools.get(new.name)
            if old is None and all(same_name is not other for other in taken):
                matched.append((new, same_name))
            else:
                matched.append((new, old))
        return matched
