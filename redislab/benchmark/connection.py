"""Open benchmark connections over TCP, Unix sockets or TLS, and perform the handshake.

The handshake has the commands that redis-benchmark sends before its first request, in the same
order: AUTH, CLIENT TRACKING on, SELECT, HELLO 3. Error messages match redis-benchmark's, which come
from hiredis.
"""

import errno
import os
import socket
import ssl
from collections.abc import Callable
from typing import Any

from redislab.benchmark.replies import new_parser
from redislab.benchmark.settings import (
    ConnectError,
    ConnectionClosedError,
    Node,
    ReplyError,
    Settings,
    Tls,
    auth_words,
    build_handshake,
)
from redislab.benchmark.workload import encode
from redislab.wire.replies import Reply, ReplyParser

CONNECT_TIMEOUT_S = 10.0
RECEIVE_BYTES = 65536

# The exceptions for a socket that is not ready, without and with TLS.
NOT_READY_ERRORS = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)


def connect(settings: Settings, node: Node, timeout_s: float = CONNECT_TIMEOUT_S) -> socket.socket:
    """Return a non-blocking socket that has completed the handshake.

    Raises:
        ConnectError: If the connection fails, or the server closes it.
        ReplyError: If the server rejects a handshake command.
    """
    sock = _open(settings, node, timeout_s)
    hello = build_handshake(settings)
    if hello.replies:
        parse, remaining = new_parser(), hello.replies
        sock.sendall(hello.data)
        while remaining:
            for error in parse(_receive(sock)):
                remaining -= 1
                if error is not None:
                    sock.close()
                    raise ReplyError(f"Error from server: {error}")
    sock.setblocking(False)
    return sock


def begin_connect(settings: Settings, node: Node) -> socket.socket:
    """Start connecting a non-blocking socket; with TLS, the connection is completed first.

    Raises:
        ConnectError: If the connection is refused immediately.
    """
    if settings.tls is not None:
        sock = _open(settings, node)
        sock.setblocking(False)
        return sock
    try:
        if _uses_unix_socket(settings):
            sock = _unix_socket()
            address: Any = settings.unix_socket
        else:
            found = socket.getaddrinfo(node.host, node.port, type=socket.SOCK_STREAM)[0]
            sock, address = socket.socket(found[0], socket.SOCK_STREAM), found[4]
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setblocking(False)
        code = sock.connect_ex(address)
    except OSError as error:
        raise ConnectError(connect_error_message(settings, node, error)) from None
    if code not in {0, errno.EINPROGRESS, errno.EAGAIN, errno.EWOULDBLOCK}:
        sock.close()
        raise ConnectError(connect_error_message(settings, node, OSError(code, os.strerror(code))))
    return sock


def query(settings: Settings, node: Node, *commands: list[bytes]) -> list[Reply]:
    """Send commands before the run, on a separate connection whose only setup is AUTH.

    Raises:
        ConnectError: If the connection fails; `ConnectionClosedError` if the server closes it.
        ReplyError: If AUTH fails, or the server requires it.
    """
    requests = list(commands)
    if settings.password is not None:
        requests.insert(0, auth_words(settings))
    parser = ReplyParser()
    replies: list[Reply] = []
    with _open(settings, node) as sock:
        sock.sendall(b"".join(map(encode, requests)))
        while len(replies) < len(requests):
            replies += parser.feed(_receive(sock))
    refused = [reply for reply in replies if reply.is_error and _is_auth_error(reply)]
    if refused or (settings.password is not None and replies[0].is_error):
        text = (refused or replies)[0].text or b""
        address_text = settings.unix_socket or f"{node.host}:{node.port}"
        raise ReplyError(
            f"Node {address_text} replied with error:\n{text.decode('utf-8', 'replace')}"
        )
    return replies[len(requests) - len(commands) :]


def connect_error_message(settings: Settings, node: Node, error: OSError) -> str:
    """Return the message that names the unreachable server and the reason."""
    address_text = (
        settings.unix_socket if _uses_unix_socket(settings) else f"{node.host}:{node.port}"
    )
    if isinstance(error, TimeoutError):
        reason = "Connection timed out"
    else:
        reason = error.strerror or str(error)
    return f"Could not connect to Redis at {address_text}: {reason}"


def receiver(sock: socket.socket) -> Callable[[int], bytes]:
    """Return a function that reads the available data, including buffered TLS records."""
    if not isinstance(sock, ssl.SSLSocket):
        return sock.recv

    def receive(size: int) -> bytes:
        data = sock.recv(size)
        while data and sock.pending():
            data += sock.recv(size)
        return data

    return receive


def _uses_unix_socket(settings: Settings) -> bool:
    return settings.unix_socket is not None and not settings.nodes


def _is_auth_error(reply: Reply) -> bool:
    return (reply.text or b"").startswith((b"NOAUTH", b"WRONGPASS"))


def _unix_socket() -> socket.socket:
    if not hasattr(socket, "AF_UNIX"):
        raise OSError(errno.EAFNOSUPPORT, "Unix sockets are not supported on this system")
    return socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)


def _open(settings: Settings, node: Node, timeout_s: float = CONNECT_TIMEOUT_S) -> socket.socket:
    """Open a blocking TCP, Unix or TLS socket, without sending any command."""
    try:
        if _uses_unix_socket(settings):
            sock = _unix_socket()
            sock.settimeout(timeout_s)
            sock.connect(settings.unix_socket or "")
        else:
            sock = socket.create_connection((node.host, node.port), timeout_s)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    except OSError as error:
        raise ConnectError(connect_error_message(settings, node, error)) from None
    return sock if settings.tls is None else _wrap_tls(sock, settings.tls)


def _wrap_tls(sock: socket.socket, tls: Tls) -> socket.socket:
    try:
        return tls_context(tls).wrap_socket(
            sock, server_hostname=tls.sni, suppress_ragged_eofs=True
        )
    except OSError as error:
        sock.close()
        raise ConnectError(f"Could not negotiate a TLS connection: {error}") from None


def tls_context(tls: Tls) -> ssl.SSLContext:
    """Create an SSL context from TLS options. As in Redis, host names are not checked by default.

    Raises:
        OSError: If a file cannot be read, or a cipher is unknown.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = tls.check_hostname and not tls.insecure
    if tls.insecure:
        context.verify_mode = ssl.CERT_NONE
    elif tls.cacert or tls.cacertdir:
        context.load_verify_locations(tls.cacert, tls.cacertdir)
    else:
        context.load_default_certs()
    if tls.cert:
        context.load_cert_chain(tls.cert, tls.key, tls.key_password)
    if tls.min_version is not None:
        context.minimum_version = ssl.TLSVersion(tls.min_version)
    if tls.ciphers:
        context.set_ciphers(tls.ciphers)
    return context


def _receive(sock: socket.socket) -> bytes:
    try:
        data = sock.recv(RECEIVE_BYTES)
    except OSError as error:
        raise ConnectionClosedError(f"Error: {error.strerror or error}") from None
    if not data:
        raise ConnectionClosedError("Error: Server closed the connection")
    return data
