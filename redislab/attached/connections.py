"""Open connections to attached servers, with shared authentication, TLS and endpoint selection.

redis-py's blocking and asyncio clients, `cli` and the load generator all get their connections from
a `Connector`. The connection adds the password itself, so it never appears in the `repr` of a
client or pool. A connection to a node verifies the server's identity before it sends the caller's
first command.
"""

import asyncio
import os
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import redis
import redis.asyncio
from redis.exceptions import AskError

from redislab import redis_adapter
from redislab.attached.addresses import Access, AddressError
from redislab.attached.directory import Endpoint, Node, ip_addresses
from redislab.attached.identity import UnverifiedError, verification, verification_error
from redislab.benchmark.connection import tls_context
from redislab.benchmark.settings import Tls
from redislab.labs.prompt.resp_client import CliConnection
from redislab.wire.replies import Reply, ReplyParser
from redislab.worlds.base import Address, NodeHandle
from redislab.worlds.real.loop_thread import CURRENT_OWNER

# The timeout for opening a connection.
CONNECT_SECONDS = 10.0
REDACTED = "(hidden)"

UNKNOWN_HOST = "unknown.invalid"
"""A placeholder for a host that a cluster omits, since redis-py needs one. Never resolved."""

Route = Callable[[Address], Node | Endpoint]
"""Maps the address that a client requests to a node, or to an unverified endpoint."""


class Connector:
    """A connection factory with one TLS configuration.

    Raises:
        AddressError: If a certificate or key cannot be loaded.
    """

    def __init__(self, tls: Tls | None) -> None:
        self._tls = tls
        self.context: ssl.SSLContext | None = None
        try:
            self.context = None if tls is None else tls_context(tls)
        except (OSError, ValueError) as failure:
            files = (tls.cacert, tls.cert, tls.key) if tls else ()
            # OpenSSL does not say which file it could not open.
            unreadable = [each for each in files if each and not os.access(each, os.R_OK)]
            advice = "check the files, the ciphers and ssl_password"
            if unreadable:
                advice = f"cannot read {' and '.join(unreadable)}"
            raise AddressError(f"cannot set up TLS ({failure}): {advice}") from None

    def blocking(self, access: Access, route: Route) -> type[redis.Connection]:
        """Return a connection class for redis-py's blocking clients."""
        return type(
            "AttachedConnection", (_BlockingConnection,), self._class_attributes(access, route)
        )

    def asynchronous(self, access: Access, route: Route) -> type[redis.asyncio.Connection]:
        """Return a connection class for redis-py's asyncio clients."""
        return type(
            "AttachedConnection", (_AsyncConnection,), self._class_attributes(access, route)
        )

    async def open(self, endpoint: Endpoint) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Open a stream, without logging in."""

        async def connect(address: Endpoint) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
            async with asyncio.timeout(CONNECT_SECONDS):
                return await asyncio.open_connection(**_stream_arguments(address, self.context))

        return await _dial(endpoint, connect, CONNECT_SECONDS)

    def load_settings(self, access: Access, node: Node) -> dict[str, Any]:
        """Return the connection settings for the load generator, which runs in another process."""
        endpoint = node.route()
        username, password = _normalize_login(access.username, access.password)
        if node.server.version < (6,):  # before 6.0, there are no users
            username = access.username
        # This saves a lookup per connection. If there are several addresses, the generator tries
        # each.
        ips = ip_addresses(endpoint.host, endpoint.port)
        return {
            "host": ips[0] if len(ips) == 1 else endpoint.host,
            "port": endpoint.port,
            "username": username,
            "password": password,
            "db": access.db,
            "tls": None if self._tls is None else replace(self._tls, sni=endpoint.name),
        }

    def _class_attributes(self, access: Access, route: Route) -> dict[str, Any]:
        """Return the attributes that bind a connection class to a login, a route and TLS."""
        return {"access": access, "route": staticmethod(route), "context": self.context}


class NodeCliSession(CliConnection):
    """The connection behind `cli` and `%redis`: it logs in, verifies, and selects the database.

    It verifies the server with the lab's login, and then switches to `password` if there is one.
    """

    def __init__(
        self,
        node: Node,
        access: Access,
        connector: Connector,
        *,
        password: str | None,
        timeout_s: float | None,
    ) -> None:
        handle = NodeHandle(node.name, node.endpoint.host, node.endpoint.port)
        super().__init__(handle, timeout_s=timeout_s)
        self._target, self._access, self._connector = node, access, connector
        self._own_login = None if password is None else access.with_login(access.username, password)

    async def execute(self, words: Sequence[bytes]) -> Reply:
        """Send a request and return its reply."""
        if self._target.problem:
            raise ConnectionError(self._target.problem)
        return await super().execute(words)

    async def _connect(self) -> None:
        self._parser = ReplyParser()
        self._streams = await self._connector.open(self._target.endpoint)
        access = self._access
        if words := _auth(access):  # if it fails, the next command's reply shows that
            await self._request([word.encode() for word in words])
        steps = verification(self._target)
        try:
            with suppress(StopIteration):
                words = next(steps)
                while True:
                    words = steps.send(await self._require(words))
        except UnverifiedError as failure:
            raise ConnectionError(str(failure)) from None
        if self._own_login is not None:
            await self._require(_auth(self._own_login) or ("AUTH", ""))
        if access.db:
            await self._require(("SELECT", str(access.db)))

    async def _require(self, words: Sequence[str]) -> str:
        """Send a setup command and return its reply; raise ConnectionError if it fails."""
        reply = await self._request([word.encode() for word in words])
        text = _decoded(reply.text or b"")
        if reply.is_error:
            raise ConnectionError(text.partition(", with args")[0])
        return text


def _auth(access: Access) -> tuple[str, ...]:
    """Return the command that logs in; empty if there is no login."""
    if not access.username and not access.password:
        return ()
    return "AUTH", *([access.username] if access.username else []), access.password or ""


def _decoded(reply: object) -> str:
    return reply.decode(errors="replace") if isinstance(reply, bytes) else str(reply)


def _endpoint(target: Node | Endpoint) -> Endpoint:
    """Return the endpoint of a node, or the target itself if it is an endpoint."""
    return target.route() if isinstance(target, Node) else target


def _has_other_login(access: Access, connection: Any) -> bool:
    """Whether the caller logs in as another user, who may not have the right to ask for INFO."""
    own = connection.username, connection.password
    return bool(connection.credential_provider) or own != _normalize_login(
        access.username, access.password
    )


def _fill_redirect_host(redirect: AskError) -> None:
    """Add a placeholder host to a MOVED or ASK redirect that has only a port."""
    if not redirect.host:
        redirect.host, _ = redirect.node_addr = UNKNOWN_HOST, redirect.port


def _normalize_login(username: str | None, password: str | None) -> tuple[str | None, str | None]:
    """Name the default user, as HELLO does: then a server without a password accepts the login."""
    if not username and not password:
        return None, None
    return username or "default", password or ""


def _with_login(access: Access, options: dict[str, Any]) -> dict[str, Any]:
    """Add the lab's login, unless the caller logs in as another user."""
    if options.get("username") or options.get("credential_provider"):
        return options
    username, password = _normalize_login(
        access.username, options.get("password") or access.password
    )
    return options | {"username": username, "password": password}


def _without_password(failure: redis.RedisError, password: object) -> redis.RedisError:
    """Copy a login error. Redis quotes the arguments of a command that it does not know."""
    text = str(failure).partition(", with args")[0]
    if isinstance(password, str) and password and not _is_standard(text):
        text = text.replace(password, REDACTED)
    return type(failure)(text)


def _is_standard(text: str) -> bool:
    """Whether this is a fixed message, in which hiding a password like "user" would reveal it."""
    return text.startswith(("invalid username-password pair", "unknown command"))


async def _dial[T](
    endpoint: Endpoint, connect: Callable[[Endpoint], Awaitable[T]], lookup_s: float | None
) -> T:
    """Connect to the first IP address of an endpoint that accepts.

    Given a name, uvloop would bypass Python's resolver, in threads that a fork does not survive.
    """
    async with asyncio.timeout(lookup_s):
        try:
            rows = await asyncio.get_running_loop().getaddrinfo(
                endpoint.host, endpoint.port, type=socket.SOCK_STREAM
            )
        except UnicodeError:
            raise socket.gaierror(socket.EAI_NONAME, "Not a valid host name") from None
    *others, last = (replace(endpoint, host=str(row[4][0])) for row in rows)
    token = CURRENT_OWNER.set(None)  # the world's loop cannot track a TLS connection
    try:
        for each in others:
            try:
                return await connect(each)
            except ssl.SSLError:
                raise
            except OSError:
                continue
        return await connect(last)
    finally:
        CURRENT_OWNER.reset(token)


def _stream_arguments(endpoint: Endpoint, context: ssl.SSLContext | None) -> dict[str, Any]:
    secured = {} if context is None else {"ssl": context, "server_hostname": endpoint.name}
    return {"host": endpoint.host, "port": endpoint.port, **secured}


class _BlockingConnection(redis_adapter.Connection):
    """A blocking redis-py connection that routes, logs in, and verifies the server."""

    access: Access
    route: Route
    context: ssl.SSLContext | None

    def __init__(self, **options: Any) -> None:
        super().__init__(**_with_login(self.access, options))  # type: ignore[no-untyped-call]

    def open_socket(self) -> socket.socket:
        requested = self.host, self.port
        self._target = self.route(requested)
        endpoint = _endpoint(self._target)
        self.host, self.port = endpoint.host, endpoint.port
        try:
            sock: socket.socket = super().open_socket()
        finally:
            self.host, self.port = requested
        if self.context is None:
            return sock
        with sock:  # wrapping detaches it, so this only closes it after a failure
            return self.context.wrap_socket(sock, server_hostname=endpoint.name)

    def on_connect_check_health(self, check_health: bool = True) -> None:
        try:
            return self._handshake(check_health)
        except (redis.ResponseError, redis.AuthenticationError) as failure:
            error = _without_password(failure, self.password)
        except BaseException:
            # redis-py would keep the connection, unverified, after an interrupt.
            self.disconnect()  # type: ignore[no-untyped-call]
            raise
        raise error  # outside the handler, or the original would be its context

    def _handshake(self, check_health: bool) -> None:
        if not _has_other_login(self.access, self):
            super().on_connect_check_health(check_health)
            self._verify()
            return
        redis_adapter.attach_parser(self)
        if words := _auth(self.access):
            with suppress(redis.ResponseError):  # the server may need no password
                self._query(words)
        self._verify()
        super().on_connect_check_health(check_health)

    def _verify(self) -> None:
        """Check that the connected server is the expected node."""
        if isinstance(node := self._target, Node):
            steps = verification(node)
            try:
                with suppress(StopIteration):
                    words = next(steps)
                    while True:
                        words = steps.send(self._query(words))
            except redis.ResponseError as failure:
                raise verification_error(node, failure) from None

    def _query(self, words: Sequence[str]) -> str:
        """Send a command, and return its reply as text."""
        self.send_command(*words, check_health=False)  # type: ignore[no-untyped-call]
        return _decoded(self.read_response(disable_decoding=True))

    def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        if redis_adapter.socket_of(self):  # the lab may have dropped the node since it was verified
            _endpoint(self._target)
        super().send_packed_command(command, check_health)  # type: ignore[no-untyped-call]

    def read_response(self, *args: Any, **options: Any) -> Any:
        try:
            return super().read_response(*args, **options)
        except AskError as redirect:
            _fill_redirect_host(redirect)
            raise


class _AsyncConnection(redis_adapter.AsyncConnection):
    """An asyncio redis-py connection that routes, logs in, and verifies the server."""

    access: Access
    route: Route
    context: ssl.SSLContext | None

    def __init__(self, **options: Any) -> None:
        super().__init__(**_with_login(self.access, options))

    def stream_arguments(self) -> dict[str, Any]:
        return _stream_arguments(self._dialed, self.context)

    async def open_stream(self) -> None:
        connect = super().open_stream

        async def connect_to(address: Endpoint) -> None:
            self._dialed = address
            await connect()

        self._target = self.route((self.host, self.port))
        await _dial(_endpoint(self._target), connect_to, self.socket_connect_timeout)

    async def on_connect_check_health(self, check_health: bool = True) -> None:
        try:
            return await self._handshake(check_health)
        except (redis.ResponseError, redis.AuthenticationError) as failure:
            error = _without_password(failure, self.password)
        except BaseException:
            await self.disconnect(nowait=True)  # redis-py would keep it, unverified, if cancelled
            raise
        raise error  # outside the handler, or the original would be its context

    async def _handshake(self, check_health: bool) -> None:
        if not _has_other_login(self.access, self):
            await super().on_connect_check_health(check_health)
            await self._verify()
            return
        redis_adapter.attach_parser(self)
        if words := _auth(self.access):
            with suppress(redis.ResponseError):  # the server may need no password
                await self._query(words)
        await self._verify()
        await super().on_connect_check_health(check_health)

    async def _verify(self) -> None:
        """Check that the connected server is the expected node."""
        if isinstance(node := self._target, Node):
            steps = verification(node)
            try:
                with suppress(StopIteration):
                    words = next(steps)
                    while True:
                        words = steps.send(await self._query(words))
            except redis.ResponseError as failure:
                raise verification_error(node, failure) from None

    async def _query(self, words: Sequence[str]) -> str:
        """Send a command, and return its reply as text."""
        await self.send_command(*words, check_health=False)
        return _decoded(await self.read_response(disable_decoding=True))

    async def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        if self.is_connected:  # the lab may have dropped the node since it was verified
            _endpoint(self._target)
        await super().send_packed_command(command, check_health)

    async def read_response(self, *args: Any, **options: Any) -> Any:
        try:
            return await super().read_response(*args, **options)
        except AskError as redirect:
            _fill_redirect_host(redirect)
            raise
