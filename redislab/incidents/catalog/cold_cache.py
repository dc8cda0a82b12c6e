"""A MONITOR client stops reading, and its output buffer evicts the cache."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import redis

from redislab.i18n import tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.monitor import shop_totals
from redislab.incidents.routes import client_options, open_route
from redislab.incidents.services import Service
from redislab.incidents.shop import PRODUCT_TTL_SECONDS
from redislab.labs.single import SingleLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

MB = 1024 * 1024
PAGE_BYTES = 16_000
# Enough to fill the kernel's socket buffers, about 4 MB, and then twice `maxmemory`.
IMPORT_SECONDS = 30
HIT_RATE_MIN = 0.5
WINDOW_SAMPLES = 4
READERS = ("analytics", "recommender", "fraud-check")


class ColdCache(Incident):
    """Unread replies count toward `maxmemory`, so Redis evicts keys to make room for them."""

    file_format = 2
    name = "cold-cache"
    title = tr_noop("The hit rate falls to zero, and Redis never restarted")
    briefing = tr_noop(
        "One Redis server holds the shop's cached product pages, which expire, and its orders,"
        " which must not be lost. Prices are imported several times a day. Nothing that runs now"
        " may stay switched off, no code can change tonight, and the machine has no memory to"
        " spare."
    )
    losses_tolerated = 0
    lesson = "notebooks/07-caching/eviction"
    reports = (
        Report("Redis issue 4496", "https://github.com/redis/redis/issues/4496"),
        Report("Redis issue 11573", "https://github.com/redis/redis/issues/11573"),
    )

    def build(self, world: WorldName) -> SingleLab:
        """Return a server with plenty of room for its data, and the default client limits."""
        self.megabytes = self.random.randint(6, 8)
        self.reader = self.random.choice(READERS)
        config = {
            "maxmemory": f"{self.megabytes}mb",
            "maxmemory-policy": "volatile-lru",
            "appendonly": "yes",
            "save": '""',
        }
        # The port names the node. The other worlds have to take a free one.
        port = self.rotated(range(6379, 6383))[0] if world == "sim" else None
        lab = SingleLab(world, seed=self.seed, config=config, port=port)
        self.node = lab.node.name
        return lab

    def prepare(self, game: Game) -> None:
        """Cache whole pages, and start the other team's application."""
        game.shop.products, game.shop.product_bytes = self.random.randint(42, 50), PAGE_BYTES
        options = client_options() | {"client_name": self.reader, "socket_timeout": None}
        self._client: Any = game.lab.backend.async_client(self.node, **options)
        self._importer = open_route(game.lab, lambda: self.node, "import")
        self._is_stalled = self._is_refused = False
        game.hosts.add(Service(game.lab, self.reader, self._follow_commands)).start()

    def strike(self, game: Game) -> None:
        """Stall the reader during a price import."""
        story = tr_noop("{name} stops reading from its connection, and a price import begins.")
        game.note(tr(story, name=self.reader))
        self._stall_and_import(game)

    def symptoms(self, game: Game) -> list[str]:
        """Report a low hit rate."""
        totals = shop_totals(game.samples[-WINDOW_SAMPLES:])
        reads = totals["hits"] + totals["misses"]
        if totals["hits"] >= HIT_RATE_MIN * reads:
            return []
        return [tr("The cache's hit rate is {share:.0%}.", share=totals["hits"] / reads)]

    def costs(self, game: Game) -> list[str]:
        """Report what goes against the briefing."""
        limit, mb, name = game.call(self.node, "INFO")["maxmemory"], self.megabytes, self.reader
        memory = tr("Redis may use more than the {mb} MB that its machine has.", mb=mb)
        reader = tr("{name} is stopped or locked out, so the other team has no data.", name=name)
        costs = [] if 0 < limit <= mb * MB else [memory]
        return [*costs, reader] if self._is_refused or not game.hosts.is_running(name) else costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr("Where did the keys go? Compare evicted_keys, used_memory and DBSIZE."),
            tr("If the keys don't use the memory, what does? See INFO memory and CLIENT LIST."),
            tr(
                "{reader} will stall again. Can Redis disconnect it before the memory is full?",
                reader=self.reader,
            ),
            tr(
                "Set client-output-buffer-limit or maxmemory-clients, and make it survive a"
                " restart."
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        return [
            Clue(self.node, "INFO stats", "evicted_keys:[1-9]", tr("The pages were evicted.")),
            Clue(
                self.node,
                "INFO memory",
                r"mem_clients_normal:\d{7}",
                tr("Most of the memory belongs to clients, not to keys."),
            ),
            Clue(
                self.node,
                "CLIENT LIST",
                r"omem=\d{7}",
                tr("One client has megabytes of unread output (omem). The flag O means MONITOR."),
            ),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "{reader} runs MONITOR, so it gets a copy of every command, and it stopped reading."
            " Redis kept the price import in that client's output buffer, which has no limit by"
            " default and counts toward the {megabytes} MB of maxmemory. To make room, {node}"
            " evicted every cached page, and then it refused writes. The orders survived because"
            " volatile-lru evicts only keys that expire.",
            reader=self.reader,
            megabytes=self.megabytes,
            node=self.node,
        )

    @drill
    def next_stall(self, game: Game) -> None:
        """The other team's application stalls again during the next price import."""
        game.hosts.start(self.reader)
        game.run_for(3)  # for it to connect
        before = game.call(self.node, "INFO")["evicted_keys"]
        is_complete = self._stall_and_import(game)
        info = game.call(self.node, "INFO")
        if evicted := info["evicted_keys"] - before:
            text = tr("Redis evicted {count} keys to make room for unread output.", count=evicted)
            raise DrillError(text)
        if not is_complete:
            raise DrillError(tr("Redis ran out of memory, and refused writes."))
        if self._is_stalled:
            raise DrillError(
                tr(
                    "Nothing disconnected it, and Redis grew to {used:.0f} MB on a machine that"
                    " has {megabytes} MB for it.",
                    used=info["used_memory"] / MB,
                    megabytes=self.megabytes,
                )
            )

    @drill
    def stall_after_restart(self, game: Game) -> None:
        """Redis restarts, and then the same happens again."""
        before = self.costs(game)
        game.hosts.restart(self.node)
        game.wait_until(lambda: game.info(self.node).get("loading") == 0, 30)
        game.run_for(3)
        if added := [cost for cost in self.costs(game) if cost not in before]:
            raise DrillError(tr("The configuration file has other settings. {cost}", cost=added[0]))
        self.next_stall(game)

    @fix
    def limit_output_buffers(self, game: Game) -> None:
        """Set `client-output-buffer-limit normal` far below `maxmemory`, also in the file."""
        game.run(self.node, 'CONFIG SET client-output-buffer-limit "normal 1mb 0 0"')
        game.run(self.node, "CONFIG REWRITE")

    @fix
    def evict_clients(self, game: Game) -> None:
        """Limit all clients together with `maxmemory-clients` (Redis 7), also in the file."""
        game.run(self.node, "CONFIG SET maxmemory-clients 25%")
        game.run("ops", f"conf {self.node} set maxmemory-clients 25%")

    @shortcut
    def raise_maxmemory(self, game: Game) -> None:
        """A higher `maxmemory` brings the hits back, until the buffer has filled that too."""
        game.run(self.node, f"CONFIG SET maxmemory {2 * self.megabytes}mb")
        game.run(self.node, "CONFIG REWRITE")

    @shortcut
    def evict_any_key(self, game: Game) -> None:
        """`allkeys-lru` evicts the orders as well, and the buffer stays."""
        game.run(self.node, "CONFIG SET maxmemory-policy allkeys-lru")

    @shortcut
    def only_disconnect(self, game: Game) -> None:
        """CLIENT KILL or a restart frees the buffer, but only until the client stalls again."""
        game.run(self.node, "CLIENT KILL TYPE normal")

    def _stall_and_import(self, game: Game) -> bool:
        """Rewrite the pages until the reader is disconnected; return False if memory runs out."""
        self._is_stalled = not self._is_refused
        for _ in range(IMPORT_SECONDS):
            try:
                game.lab.run(self._import_pages(game.shop.products))
            except redis.OutOfMemoryError:
                return False
            game.run_for(1)
            if not self._is_stalled:
                break
        return True

    async def _import_pages(self, count: int) -> None:
        page = self.random.randbytes(PAGE_BYTES // 2).hex()
        try:
            for number in range(count):
                key = f"product:{number}"
                await self._importer.send("SET", key, page, "EX", PRODUCT_TTL_SECONDS)
        finally:
            await self._importer.close()

    async def _follow_commands(self, service: Service) -> None:
        connection = self._client.connection_pool.make_connection()
        while True:
            is_connected = False
            try:
                await connection.send_command("MONITOR")
                await connection.read_response()
                is_connected, self._is_refused = True, False
                service.log("connected")
                while not self._is_stalled:
                    await connection.read_response()
                service.log("waiting for the data warehouse")
                while True:  # Redis ignores an empty line, but sending fails once it has hung up
                    await connection.send_packed_command(b"\r\n")
                    await asyncio.sleep(0.5)
            except (redis.RedisError, OSError) as error:
                self._is_refused = not is_connected
                service.log(f"{type(error).__name__}: {error}")
            finally:
                self._is_stalled = False
                await connection.disconnect(nowait=True)
            await asyncio.sleep(1)
