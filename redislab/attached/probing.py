"""For `redislab.attach`: identify the server at an endpoint, or explain why that failed."""

import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import redis
import redis.asyncio
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import NoPermissionError

from redislab.attached.addresses import Access
from redislab.attached.directory import UNKNOWN_SERVER, Endpoint, Node
from redislab.attached.identity import DeploymentKind, own_id
from redislab.attached.world import ExternalWorld
from redislab.worlds.common import stock_async_client
from redislab.worlds.programs import Server

PROBE_TIMEOUT_SECONDS = 2.0


@dataclass(frozen=True, slots=True)
class Identity:
    """The identity of the server at an endpoint. Managed services omit many INFO fields.

    Attributes:
        endpoint: The endpoint that answered.
        kind: Its kind of deployment. A cluster node that refuses CLUSTER NODES is "servers".
        id: The ID that its peers use; see `Node`.
        info: Its INFO fields.
        asked_at: The wall-clock time at which the query was sent.
    """

    endpoint: Endpoint
    kind: DeploymentKind
    id: str
    info: Mapping[str, Any]
    asked_at: float

    @property
    def run_id(self) -> str:
        """The process's run ID, or the endpoint's name and port if INFO has none."""
        return str(self.info.get("run_id") or f"{self.endpoint.name}:{self.endpoint.port}")

    @property
    def replication_id(self) -> str:
        """The replication ID that a master shares with its replicas, or "".

        The secondary ID is ignored, because a former replica keeps it after it has been detached.
        """
        return str(self.info.get("master_replid") or "")

    @property
    def server(self) -> Server:
        """The server's implementation and version."""
        info = self.info
        name = "Valkey" if "valkey_version" in info else "Redis"
        version = info.get("redis_version", "")
        release, compatible = (
            tuple(int(part) for part in str(text).split(".") if part.isdecimal())
            for text in (info.get("valkey_version", version), version)
        )
        return Server(name, release, compatible) if release else UNKNOWN_SERVER


@dataclass(frozen=True, slots=True)
class ProbeFailure:
    """The reason why an endpoint cannot be used.

    Attributes:
        reason: A sentence that begins with the address.
        is_denied: Whether a server answered and refused the login or the command.
    """

    reason: str
    is_denied: bool = False


class Prober:
    """Sends the lab's discovery queries, over one connection per endpoint and login."""

    def __init__(self, world: ExternalWorld) -> None:
        self._world = world
        self._clients: dict[tuple[Endpoint | Node, Access], redis.asyncio.Redis] = {}

    async def identify(self, endpoint: Endpoint, access: Access) -> Identity | ProbeFailure:
        """Identify the server at an endpoint."""
        asked_at = time.time()
        try:
            info = await self.ask(endpoint, access, "INFO")
            mode = mode_of(info)
            # Either query may be forbidden; the lab then works without it.
            with suppress(redis.ResponseError):
                if mode == "cluster":
                    nodes = await self.ask(endpoint, access, "CLUSTER", "NODES")
                    if node_id := own_id(str(nodes)):
                        return Identity(endpoint, "cluster", node_id, info, asked_at)
                if mode == "sentinel":
                    sentinel_id = await self.ask(endpoint, access, "SENTINEL", "MYID")
                    return Identity(endpoint, "sentinel", str(sentinel_id), info, asked_at)
        except (redis.RedisError, OSError) as failure:
            is_denied = isinstance(failure, redis.AuthenticationError | NoPermissionError)
            return ProbeFailure(f"{endpoint} {_explain(failure, access)}", is_denied)
        if mode == "sentinel":
            return Identity(endpoint, "sentinel", "", info, asked_at)
        return Identity(endpoint, "servers", str(info.get("run_id", "")), info, asked_at)

    async def identify_given(self, endpoint: Endpoint) -> Identity | ProbeFailure:
        """Identify a user-supplied endpoint, which may be a server or a Sentinel.

        Sentinels may need their own login, the servers' login, or none. The login that works is
        then used for all Sentinels.
        """
        world = self._world
        first = await self.identify(endpoint, world.access)
        if first.kind != "sentinel" if isinstance(first, Identity) else not first.is_denied:
            return first
        shared = Access(world.access.username, world.access.password, world.access.tls)
        for access in dict.fromkeys([world.sentinel_access, shared, Access(tls=shared.tls)]):
            found = first if access == world.access else await self.identify(endpoint, access)
            if isinstance(found, Identity) and found.kind == "sentinel":
                world.sentinel_access = access
                return found
        return first

    async def ask(self, target: Endpoint | Node, access: Access, *words: object) -> Any:
        """Send a command, and return the reply; raises redis.RedisError or OSError."""
        client: Any = self.client(target, access)
        try:
            return await client.execute_command(*words)
        except redis.RedisError, OSError:
            raise
        # redis-py may raise any exception when a connection breaks.
        except Exception as failure:
            raise redis.ConnectionError(str(failure)) from failure

    async def disconnect(self, endpoint: Endpoint) -> None:
        """Close the connections to an endpoint."""
        for (target, _), client in list(self._clients.items()):
            if target == endpoint:
                with suppress(redis.RedisError, OSError):
                    await client.connection_pool.disconnect(inuse_connections=False)

    def client(self, target: Endpoint | Node, access: Access) -> redis.asyncio.Redis:
        """Return a client that selects no database. A node's client verifies its connections."""
        client = self._clients.get((target, access))
        if client is None:
            endpoint = target.endpoint if isinstance(target, Node) else target
            options: dict[str, Any] = {
                "protocol": 2,
                "decode_responses": True,
                "encoding_errors": "replace",
                "socket_timeout": PROBE_TIMEOUT_SECONDS,
                "socket_connect_timeout": PROBE_TIMEOUT_SECONDS,
                "retry": Retry(NoBackoff(), 0),
            }
            connection_class = self._world.connector.asynchronous(access, lambda _: target)
            client = stock_async_client(connection_class, endpoint.host, endpoint.port, options)
            self._clients[target, access] = client
            self._world.register_client(client)
        return client


def mode_of(info: Mapping[str, Any]) -> str:
    """Return "standalone", "sentinel" or "cluster"; empty if INFO does not say."""
    return str(info.get("redis_mode") or info.get("server_mode") or "")


def _explain(failure: Exception, access: Access) -> str:
    """Explain a connection failure and how to fix it."""
    text = str(failure)
    if isinstance(failure, redis.AuthenticationError) or text.startswith("NOAUTH"):
        if access.password is None:
            return "requires a password: put it in the address, redis://user:password@host:port"
        return "does not accept this user name and password"
    if isinstance(failure, NoPermissionError):
        return f"denies access to this user ({text}): it needs +ping and +info"
    if isinstance(failure, redis.ResponseError):
        return f"refuses a command that the lab needs: {text}"
    if "mismatch" in text and "CERTIFICATE_VERIFY_FAILED" in text:
        return f"has a certificate for another name ({text}): use that name in the address"
    if "CERTIFICATE_VERIFY_FAILED" in text:
        return f"has a certificate that is not trusted here ({text}): give ssl_ca_certs='ca.crt'"
    if access.tls is not None and "WRONG_VERSION" in text:
        return "does not use TLS on this port: use a redis:// address"
    # The words depend on whether the server's close or reset meets a read or a write.
    if access.tls is None and any(word in text for word in ("closed", "reset", "lost", "pipe")):
        return "closed the plaintext connection: if it requires TLS, use rediss://"
    return f"does not answer: {text or type(failure).__name__}"
