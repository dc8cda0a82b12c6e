"""Take many checks through one fault of one deployment, each with its own keys and client.

The checks take turns, so that none disturbs another's timing. Only while the master hangs do they
all run at once, and wait out their timeouts together.
"""

import asyncio
import inspect
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager
from itertools import count

import redis
from redis.backoff import NoBackoff
from redis.crc import key_slot
from redis.exceptions import MaxConnectionsError, RedisClusterException
from redis.retry import Retry

from examples.cache import clients
from redislab import ClusterLab, ReplicationLab, SentinelLab
from tests.waiting import TIMEOUT_SCALE, until

SINGLE, SENTINEL, CLUSTER = KINDS = ("a single server", "Sentinel", "Cluster")
BURST, DEAD_SENTINEL, HUNG_MASTER = FAULTS = ("a burst", "a dead Sentinel", "a hung master")
UNTAGGED = "Cluster without a hash tag"
POOL = 5
CLIENT_ERRORS = (redis.RedisError, RedisClusterException)
LONG = 20 * TIMEOUT_SCALE  # a timeout that shouldn't fire
SHORT = 1 + TIMEOUT_SCALE / 2  # one that should, but only for a hung node
# Some slots of a cluster's second master. redis-py sends commands without a key to the first.
SLOTS = range(6000, 10_000)


class Deployment:
    """Real servers. Even the single one has a replica, for WAIT, but nothing promotes that."""

    def __init__(self, kind):
        self.kind = kind
        self.faults = FAULTS if kind == SENTINEL else (BURST, HUNG_MASTER)
        self.numbers = count()
        if kind == CLUSTER:
            self.lab = ClusterLab("redis")
            self.master = self.lab.masters[1]
            self.replicas = list(self.lab.replicas_of(self.master))
            return
        if kind == SENTINEL:
            self.lab = SentinelLab("redis", failover_timeout_ms=round(5000 * SHORT))
        else:
            self.lab = ReplicationLab("redis", replicas=1)
        self.master, self.replicas = self.lab.master, list(self.lab.replicas)

    def close(self):
        self.lab.close()

    def client(self, timeout, **options):
        """Return an asyncio client as the book builds it."""
        options |= _timeouts(timeout)
        if self.kind == SENTINEL:
            sentinels = _addresses(self.lab.sentinels)
            return clients.sentinel(sentinels, self.lab.service, _timeouts(timeout), **options)
        if self.kind == CLUSTER:
            return clients.cluster(_addresses([self.master]), **options)
        return clients.single(self.master.host, self.master.port, **options)

    def blocking_client(self, stack, timeout, kind=None, **options):
        """Return a blocking client with the same settings, which `stack` closes."""
        kind = kind or self.kind
        common = clients.settings(retry=Retry(NoBackoff(), 0), **_timeouts(timeout))
        if kind == SENTINEL:
            manager = redis.Sentinel(_addresses(self.lab.sentinels), sentinel_kwargs=common)
            for each in manager.sentinels:
                stack.enter_context(each)
            pinned = options.pop("single_connection_client", False)
            client = stack.enter_context(manager.master_for(self.lab.service, **common | options))
            return stack.enter_context(client.client()) if pinned else client
        build = redis.RedisCluster if kind == CLUSTER else redis.Redis
        return stack.enter_context(build(self.master.host, self.master.port, **common | options))

    def ask(self, node, *command):
        with redis.Redis(node.host, node.port, decode_responses=True, **_timeouts(LONG)) as client:
            return client.execute_command(*command)

    def wait_for_replicas(self):
        with redis.Redis(self.master.host, self.master.port, **_timeouts(LONG)) as client:
            client.set(next(key for key in map(str, count()) if _is_ours(key)), 1)
            until(lambda: client.wait(len(self.replicas), 100) == len(self.replicas), seconds=60)

    def hang(self):
        self.lab.pause(self.master)
        self._judges = []
        if self.kind == SENTINEL:
            self._judges = self.lab.sentinels[1:]  # the first is dead by now
        elif self.kind == CLUSTER:
            self._judges = [node for node in self.lab.nodes.values() if node != self.master]
        self._fail_over_after(1.5 * SHORT)

    def end_the_hang(self):
        """Wait for the master's replacement. A single server has none, so it wakes up."""
        if self.kind == SINGLE:
            self.lab.resume(self.master)
            return
        [self.master] = until(
            lambda: [each for each in self.replicas if self.ask(each, "ROLE")[0] == "master"],
            seconds=60,
        )
        self.replicas.remove(self.master)
        self._fail_over_after(LONG)  # so that a busy machine causes no second failover
        until(lambda: all(map(self._knows_the_master, self._judges)), seconds=60)
        self.wait_for_replicas()

    def _fail_over_after(self, seconds):
        setting = ("CONFIG", "SET", "cluster-node-timeout")
        if self.kind == SENTINEL:
            setting = ("SENTINEL", "SET", self.lab.service, "down-after-milliseconds")
        for node in self._judges:
            self.ask(node, *setting, round(1000 * seconds))

    def _knows_the_master(self, node):
        if self.kind == SENTINEL:
            return self.ask(node, "SENTINEL MASTER", self.lab.service)["port"] == self.master.port
        ports = [slots[2][1] for slots in self.ask(node, "CLUSTER", "SLOTS")]
        return self.master.port in ports and "cluster_state:ok" in self.ask(node, "CLUSTER", "INFO")


class Round:
    """One fault, and what the checks that go through it share."""

    def __init__(self, deployment, fault):
        self.deployment, self.fault = deployment, fault
        self.turn = asyncio.Lock()
        self.has_begun, self.is_over = asyncio.Event(), asyncio.Event()
        self.admin = None

    async def run(self, checks):
        """Call each check with a `Trial`, and return its exception or None."""
        deployment, lab = self.deployment, self.deployment.lab
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(10 * POOL))
        trials = [Trial(self) for _ in checks]
        async with deployment.client(LONG) as self.admin:
            await self.admin.initialize()
            results = asyncio.gather(
                *map(Trial.run, trials, checks, strict=True), return_exceptions=True
            )
            for trial in trials:
                await trial.is_prepared.wait()
        await asyncio.to_thread(deployment.wait_for_replicas)
        if self.fault == HUNG_MASTER:
            await asyncio.to_thread(deployment.hang)
        elif self.fault == DEAD_SENTINEL:
            await asyncio.to_thread(lab.kill, lab.sentinels[0])
        self.has_begun.set()
        for trial in trials:
            await trial.has_met_the_fault.wait()
        if self.fault == HUNG_MASTER:
            await asyncio.to_thread(deployment.end_the_hang)
        async with deployment.client(LONG) as self.admin:
            await self.admin.initialize()
            self.is_over.set()
            return await results


class Trial:
    """What one check works with. `admin` prepares and inspects data, and never meets a hang."""

    def __init__(self, shared):
        self._round = shared
        self.deployment, self.fault = shared.deployment, shared.fault
        self.timeout = SHORT if self.fault == HUNG_MASTER else LONG
        self.is_prepared, self.has_met_the_fault = asyncio.Event(), asyncio.Event()
        self.stack = AsyncExitStack()
        self.errors = []
        self.answered_in_the_hang = set()
        self._client = None
        self._began = time.monotonic()

    @property
    def admin(self):
        return self._round.admin

    async def run(self, check):
        try:
            async with self._round.turn, self.stack:
                await check(self)
                assert self.is_prepared.is_set(), "the check never asked for the fault"
        finally:
            self.is_prepared.set()
            self.has_met_the_fault.set()

    def choose_keys(self, pattern="{}key", *, hash_tag=False):
        """Choose an unused prefix with which the key `pattern` is on the master that will hang."""
        prefixes = (f"{{{n}}}:" if hash_tag else f"{n}:" for n in self.deployment.numbers)
        self.prefix = next(each for each in prefixes if _is_ours(pattern.format(each)))
        self.key = pattern.format(self.prefix)

    async def connect(self):
        """Return a client that has used the master, unless it must get past a dead Sentinel."""
        client = self.deployment.client(self.timeout, max_connections=POOL)
        client = await self.stack.enter_async_context(client)
        if self.fault != DEAD_SENTINEL:
            await (await client.initialize()).exists(self.key)
        self._client = client
        return client

    def connect_blocking(self, **options):
        options["max_connections"] = POOL
        client = self.deployment.blocking_client(self.stack, self.timeout, **options)
        if self.fault != DEAD_SENTINEL:
            client.exists(self.key)
        self._client = client
        return client

    @asynccontextmanager
    async def during_the_fault(self):
        """Enter once the fault has begun, and leave once there is a working master."""
        self._round.turn.release()
        self.is_prepared.set()
        try:
            await self._round.has_begun.wait()
            async with asyncio.timeout(LONG):
                yield
        finally:
            self.has_met_the_fault.set()
            await self._round.is_over.wait()
            await self._round.turn.acquire()
            self._began = time.monotonic()

    @asynccontextmanager
    async def paused(self, *nodes):
        for node in nodes:
            await asyncio.to_thread(self.deployment.lab.pause, node)
        try:
            yield
        finally:
            for node in nodes:
                await asyncio.to_thread(self.deployment.lab.resume, node)

    def expiries(self, ttl):
        """Return how often a TTL can have run out since the fault: 0, unless the machine stalls."""
        return int((time.monotonic() - self._began) / ttl)

    async def calls(self, call, *, blocking=False, raises=True):
        """Make concurrent calls `call(number)` through the fault, and return the answers by number.

        Only a call that finds the pool full or the master hung may raise. One must, as proof that
        the fault reached it, unless the code promises with `raises=False` that none does. For
        code that retries, `raises=None` accepts both.
        """
        answers, numbers = {}, count()

        async def attempt(allowed=()):
            number, allowed = next(numbers), () if raises is False else allowed
            try:
                answer = asyncio.to_thread(call, number) if blocking else call(number)
                answers[number] = await answer if inspect.isawaitable(answer) else answer
            except allowed as error:
                self.errors.append(error)

        async with self.during_the_fault():
            if self.fault == HUNG_MASTER:
                await attempt(CLIENT_ERRORS)
        if self.fault == BURST:
            async with self.paused(self.deployment.master):  # until the pool has overflowed
                tasks = [asyncio.create_task(attempt(MaxConnectionsError)) for _ in range(4 * POOL)]
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        else:
            if await self._has_an_old_slot_map():  # it was reloaded before the failover
                async with self.during_the_fault():
                    await attempt(CLIENT_ERRORS)
            self.answered_in_the_hang = set(answers)
            tasks = [asyncio.create_task(attempt()) for _ in range(POOL - 1)]
        async with asyncio.timeout(LONG):
            for error in filter(None, await asyncio.gather(*tasks, return_exceptions=True)):
                raise error
        assert answers, "no call succeeded"
        assert self.errors or not raises or self.fault == DEAD_SENTINEL, "no call met the fault"
        return answers

    async def _has_an_old_slot_map(self):
        if not hasattr(self._client, "get_node_from_key"):
            return False
        if isinstance(self._client, redis.asyncio.RedisCluster):
            await self._client.initialize()  # as its next command would
        return self._client.get_node_from_key(self.key).port != self.deployment.master.port


async def eventually(condition):
    """Poll a coroutine function until it returns a true value."""
    async with asyncio.timeout(LONG):
        while not await condition():  # noqa: ASYNC110 - there is no event to wait for
            await asyncio.sleep(0.02)


def _is_ours(key):
    return key_slot(key.encode()) in SLOTS


def _addresses(nodes):
    return [(node.host, node.port) for node in nodes]


def _timeouts(seconds):
    return {"socket_timeout": seconds, "socket_connect_timeout": seconds}
