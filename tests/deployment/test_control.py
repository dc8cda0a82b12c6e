"""The control port's protocol. `test_topologies.py` checks what its faults do."""

import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.deployment import Deployment
from redislab.deployment.control import COMMANDS, REQUEST_BYTES_MAX, ControlPort
from redislab.wire import resp
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = pytest.mark.integration

TIMEOUT = 20 * TIMEOUT_SCALE


@pytest.fixture
def deployment():
    with Deployment("replication") as running:
        yield running


@pytest.fixture
def port(deployment):
    with ControlPort(deployment) as running:
        yield running


def connect(url, **options):
    retry = Retry(NoBackoff(), 0)
    return redis.Redis.from_url(
        url, decode_responses=True, socket_timeout=TIMEOUT, retry=retry, **options
    )


@pytest.fixture
def control(port):
    with connect(port.url) as client:
        yield client.execute_command


@pytest.fixture
def data(deployment):
    with connect(deployment.url) as client:
        client.set("key", 1)
        yield client


def replies_until_hangup(port, request):
    received = b""
    with socket.create_connection(("127.0.0.1", port.port), TIMEOUT) as sock:
        sock.sendall(request)
        with suppress(ConnectionResetError):
            while chunk := sock.recv(4096):
                received += chunk
    return received


@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_py_connects_and_fails_over(deployment, port, data, protocol):
    first, second = deployment.lab.nodes.values()
    with connect(f"{port.url}/0", protocol=protocol, client_name="tests") as client:
        assert client.ping()
        assert client.info()["loading"] == 0
        assert client.execute_command("failover") == "OK"
        assert client.execute_command("STATUS") == [
            f"{first.name} 127.0.0.1:{first.port} down",
            f"{second.name} 127.0.0.1:{second.port} running master",
        ]
    with connect(deployment.url) as client:
        assert client.incr("key") == 2


@pytest.mark.redis
@pytest.mark.parametrize("protocol", ["-2", "-3"])
def test_redis_cli_runs_faults_and_has_help_for_each_command(port, data, protocol):
    command = ["redis-cli", protocol, "-p", str(port.port)]
    lines = "help @faults\ncold-cache\n"
    output = subprocess.check_output(command, input=lines, text=True, timeout=TIMEOUT)
    assert [each.usage for each in COMMANDS.values() if each.summary not in output] == []
    assert output.endswith("OK\n")
    assert data.dbsize() == 0


def test_help_lists_every_command(control):
    assert [line.split()[0] for line in control("HELP")] == list(COMMANDS)


def test_wrong_input_names_its_cause_and_changes_nothing(deployment, control, data):
    master, replica = deployment.lab.nodes
    before = control("STATUS")
    errors = {
        "FLUSHALL": "unknown command 'FLUSHALL' on the control port; it takes FAILOVER, ",
        "CONFIG SET dir x": "unknown command 'CONFIG'",
        "_heal": "did you mean HEAL",
        "LOSE_REPLY": "did you mean LOSE-REPLY",
        f"FAILOVER {replica}": f"{replica} is not a master; available: {master}",
        "FAILOVER redis-1 LATER": "expected NOWAIT, not 'LATER'",
        "CRASH redis-9": f"^no node 'redis-9'; available: {master}, {replica}",
        "PARTITION left": "no side 'left'; available: client, replicas, master",
        "PARTITION client redis-1": "takes no node",
        "LOSE-REPLY INKR": "Redis has no command 'INKR'",
        "LATENCY": "usage: LATENCY milliseconds",
        "SELECT 1": "out of range",
        "HELLO 4": "unsupported protocol version",
        "HELLO 3 AUTH default secret": "has no password",
        "AUTH secret": "has no password",
    }
    for text in ("-1", "60001", "nan", "inf", "100ms", "1_0"):
        errors[f"LATENCY {text}"] = f"0 to 60000 milliseconds, not '{text}'"
    for each in COMMANDS.values():
        errors[each.usage + " extra"] = f"usage: {each.usage.split()[0]}"
    for line, message in errors.items():
        with pytest.raises(redis.RedisError, match=message):
            control(*line.split())
    assert control("STATUS") == before
    assert data.incr("key") == 2


def test_heal_reports_a_reply_that_was_never_lost_and_still_heals(control, data):
    control("LOSE-REPLY", "incrby")
    control("FULL-MEMORY")
    with pytest.raises(redis.ResponseError, match=r"healed, but no reply was lost.*incrby"):
        control("HEAL")
    assert data.incr("key") == 2
    assert control("HEAL") == "OK"


def test_reset_forgets_a_reply_that_was_never_lost(deployment, control):
    control("LOSE-REPLY")
    control("RESET")
    assert control("HEAL") == "OK"
    with connect(deployment.url) as client:
        assert client.incr("key") == 1


def test_a_client_can_connect_while_a_fault_is_waiting(deployment, port, control, data):
    deployment.lab.delay(*deployment.lab.nodes, 30)
    data.incr("key")
    with ThreadPoolExecutor() as pool, connect(port.url) as other:
        switching = pool.submit(control, "SWITCHOVER")
        until(lambda: data.info()["master_failover_state"] == "waiting-for-sync")
        assert other.execute_command("STATUS")
        assert not switching.done()
        deployment.close()
        with pytest.raises(redis.ResponseError):
            switching.result()


@pytest.mark.parametrize("start", [b"POST / HTTP/1.1", b"GET / HTTP/1.1", b"PUT / HTTP/1.1"])
def test_the_body_of_an_http_request_is_not_run(port, data, start):
    request = start + b"\r\nHost: localhost\r\n\r\nCOLD-CACHE\r\n"
    assert b"+OK" not in replies_until_hangup(port, request)
    assert data.dbsize() == 1


def test_oversized_and_malformed_requests_end_the_connection(port):
    for request in (
        b"x" * (REQUEST_BYTES_MAX + 1),
        b"PING " + b"x" * REQUEST_BYTES_MAX + b"\r\n",
        b"*1\r\n$1000000000\r\n",
        b"*1000000\r\n" + b"$0\r\n\r\n" * (REQUEST_BYTES_MAX // 6),
        resp.request([b"PING", b"x" * (REQUEST_BYTES_MAX + 1)]),
        b'CRASH "redis-1\r\n',
    ):
        assert replies_until_hangup(port, request).startswith(b"-ERR Protocol error")


def test_pipelined_and_binary_requests_are_answered_in_order(port):
    request = b"PING\r\n" + resp.request([b"\xff\r\n"]) + b"QUIT\r\nPING\r\n"
    pong, error, ok = replies_until_hangup(port, request).splitlines()
    assert (pong, error[:20], ok) == (b"+PONG", b"-ERR unknown command", b"+OK")


def test_it_listens_only_on_loopback_and_closes_its_connections(deployment):
    with ControlPort(deployment) as port:
        assert port._server.socket.getsockname() == ("127.0.0.1", port.port)
        client = connect(port.url)
        assert client.ping()
    with client, pytest.raises(redis.ConnectionError):
        client.ping()
