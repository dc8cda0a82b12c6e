"""Malformed requests get the same reply as from Redis and do not affect other clients."""

import socket

import pytest

from tests.servers import Address, Wire
from tests.waiting import until

MALFORMED_REQUESTS = {
    "non-numeric array length": b"*abc\r\n",
    "an array that is too long": b"*2147483648\r\n",
    "negative array length": b"*-5\r\nPING\r\n",
    "an empty array": b"*0\r\nPING\r\n",
    "missing bulk prefix": b"*1\r\n:3\r\nfoo\r\n",
    "non-numeric bulk length": b"*1\r\n$x\r\n",
    "negative bulk length": b"*1\r\n$-1\r\n",
    "a bulk beyond the limit": b"*1\r\n$999999999999\r\n",
    "unbalanced quotes": b'SET a "b\r\n',
    "unterminated line": b"x" * 70_000,
    "unterminated count": b"*" + b"1" * 70_000,
    "a command, then garbage": b"PING\r\n*1\r\n!\r\n",
    "inline commands": b"PING\r\nECHO 'it''s'\r\nECHO \"a\\x41\"\r\n\r\nPING\n",
    "unknown binary command": b"*2\r\n$3\r\n\xff\x00\x01\r\n$2\r\n\r\n\r\n",
    "HTTP request": b"POST / HTTP/1.1\r\nHost: a\r\n\r\n",
}


def reply_to(address: Address, data: bytes) -> bytes:
    """Send bytes, half-close the connection, and return everything the server sends."""
    with socket.create_connection((address.host, address.port), 10) as connection:
        connection.settimeout(10)
        received = b""
        try:
            connection.sendall(data)
            connection.shutdown(socket.SHUT_WR)
            while chunk := connection.recv(65536):
                received += chunk
        except ConnectionResetError, BrokenPipeError, OSError:
            return received  # closed with our bytes unread
        return received


def read_all(wire: Wire, count: int) -> None:
    """Read `count` replies."""
    for _ in range(count):
        wire.read()


@pytest.mark.parametrize("name", MALFORMED_REQUESTS)
def test_malformed_request_reply_matches_redis(
    name: str, either_server: Address, check_replies
) -> None:
    check_replies(name, [repr(reply_to(either_server, MALFORMED_REQUESTS[name]))])


def test_malformed_requests_do_not_affect_other_clients(our_redis: Address) -> None:
    with Wire(our_redis) as witness:
        for data in MALFORMED_REQUESTS.values():
            reply_to(our_redis, data)
            assert witness.call(b"PING").text == b"PONG"


def test_partial_command_waits_for_remaining_bytes(our_redis: Address) -> None:
    with Wire(our_redis) as half, Wire(our_redis) as other:
        half.send_raw(b"*2\r\n$4\r\nECHO\r\n$5\r\nhe")
        assert other.call(b"PING").text == b"PONG"
        half.send_raw(b"llo\r\n")
        assert half.read().text == b"hello"


@pytest.mark.integration
def test_command_with_a_million_arguments_is_accepted(our_redis: Address) -> None:
    with Wire(our_redis, timeout_s=60) as wire:
        wire.send(b"RPUSH", b"long", *[b"x"] * 1_000_000)
        assert wire.read().text == b"1000000"
        assert wire.call(b"LLEN", b"long").text == b"1000000"
        wire.call(b"DEL", b"long")


def await_clients(wire: Wire, count: int) -> None:
    """Wait until at most `count` clients are connected."""
    until(
        lambda: len((wire.call(b"CLIENT", b"LIST").text or b"").splitlines()) <= count,
        "the slow reader was never closed",
    )


def test_only_the_slow_reader_is_disconnected(our_redis: Address) -> None:
    with Wire(our_redis) as slow, Wire(our_redis) as other:
        other.call(b"CONFIG", b"SET", b"client-output-buffer-limit", b"normal 1000000 0 0")
        other.call(b"SET", b"big", b"x" * 500_000)
        for _ in range(60):
            slow.send(b"GET", b"big")
        # Read nothing until the server disconnects the client, or it would not be a slow reader.
        await_clients(other, 1)
        with pytest.raises(OSError):  # noqa: PT011 - reset or closed, depending on the kernel
            read_all(slow, 60)
        assert other.call(b"PING").text == b"PONG"
        other.call(b"CONFIG", b"SET", b"client-output-buffer-limit", b"normal 0 0 0")
