"""The endpoint changes no byte, and pairs commands with their replies."""

import socket

import pytest
import redis

from redislab import SingleLab
from redislab.worlds.real.endpoint import Endpoint, Interceptor
from tests.waiting import until

pytestmark = pytest.mark.integration


class Recorder(Interceptor):
    def __init__(self):
        self.pairs = []

    async def before_reply(self, command):
        self.pairs.append((command.name, command.reply.text))


@pytest.fixture(scope="module")
def lab():
    with SingleLab("live") as lab:
        yield lab


@pytest.fixture
def endpoint(lab):
    lab.cli("FLUSHALL")
    endpoint = Endpoint(lambda: (lab.node.host, lab.node.port))
    yield endpoint
    endpoint.close()


def replies_to(address, chunks):
    with socket.create_connection(address, timeout=30) as sock:
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for chunk in chunks:
            sock.sendall(chunk)
        return b"".join(iter(lambda: sock.recv(65536), b""))


STREAMS = {
    "inline": b"SET a 1\r\n\r\nGET a\r\nQUIT\r\n",
    "transaction": b"MULTI\r\nSET a 1\r\nLPOP a\r\nEXEC\r\nQUIT\r\n",
    "protocol error": b"PING\r\n*1\r\n$x\r\n",
    "replies off": b"CLIENT REPLY OFF\r\nSET a 1\r\nCLIENT REPLY ON\r\nGET a\r\nQUIT\r\n",
    "subscription": b"PING\r\nSUBSCRIBE a b\r\nPING\r\nUNSUBSCRIBE a b\r\nGET x\r\nQUIT\r\n",
    "large value": b"*2\r\n$4\r\nECHO\r\n$900000\r\n" + b"x" * 900_000 + b"\r\nQUIT\r\n",
}


@pytest.mark.parametrize("is_intercepted", [False, True])
@pytest.mark.parametrize("name", STREAMS)
def test_replies_are_those_of_the_server(lab, endpoint, name, is_intercepted):
    data = STREAMS[name]
    endpoint.interceptors = (Recorder(),) * is_intercepted
    expected = replies_to((lab.node.host, lab.node.port), [data])
    assert replies_to(endpoint.address, [data[:7], data[7:]]) == expected != b""


def test_an_interceptor_pairs_replies_on_a_connection_that_was_already_open(endpoint):
    with redis.Redis(*endpoint.address, protocol=3) as client:
        client.execute_command("CLIENT", "TRACKING", "ON")
        client.get("a")  # the next write to it causes a push message
        with endpoint.intercepting(recorder := Recorder()):
            client.pipeline(transaction=False).set("a", "1").incr("a").get("a").execute()
        client.ping()
    assert recorder.pairs == [("SET", b"OK"), ("INCRBY", b"2"), ("GET", b"2")]


def test_a_client_that_hangs_up_while_blocked_takes_nothing_from_the_list(lab, endpoint):
    observer = lab.client()
    with socket.create_connection(endpoint.address) as sock:
        sock.sendall(b"BLPOP jobs 0\r\n")
        until(lambda: observer.info()["blocked_clients"] == 1)
    until(lambda: observer.info()["blocked_clients"] == 0)
    assert observer.rpush("jobs", "one") == observer.llen("jobs") == 1


def test_without_a_server_connections_are_reset():
    endpoint = Endpoint(lambda: None)
    try:
        with pytest.raises(ConnectionError):
            replies_to(endpoint.address, [b"PING\r\n"])
    finally:
        endpoint.close()
