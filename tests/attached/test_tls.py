"""Every connection of an attached lab verifies a server's TLS certificate in the same way."""

import os
import ssl
import subprocess
from types import SimpleNamespace

import pytest
import redis

from redislab import attach, benchmark
from redislab.benchmark import ConnectError
from redislab.worlds.real.ports import free_port
from tests.attached.servers import (
    PASSWORD,
    exception_chain_text,
    wait_until_replicas_online,
    write_some,
)

pytestmark = [
    pytest.mark.redis,
    pytest.mark.needs("openssl"),
]
KEY_PASSWORD = "key-Secret"


def make_certificate(directory, name, host, *protection):
    crt, key = str(directory / f"{name}.crt"), str(directory / f"{name}.key")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -days 2"
    command += f" -subj /CN={name} -addext subjectAltName=DNS:{host}"
    files = ["-keyout", key, "-out", crt, *(protection or ["-nodes"])]
    subprocess.run([*command.split(), *files], check=True, capture_output=True)
    return SimpleNamespace(crt=crt, key=key)


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """Create valid, misnamed, untrusted and client certificates, and a CA bundle."""
    directory = tmp_path_factory.mktemp("tls")
    found = SimpleNamespace(
        right=make_certificate(directory, "right", "localhost"),
        misnamed=make_certificate(directory, "misnamed", "other.test"),
        untrusted=make_certificate(directory, "untrusted", "localhost"),
        client=make_certificate(
            directory, "client", "client.test", "-passout", f"pass:{KEY_PASSWORD}"
        ),
        trust=directory / "trust.crt",
    )
    found.trust.write_text(
        "".join((directory / f"{name}.crt").read_text() for name in ("right", "misnamed"))
    )
    return found


@pytest.fixture
def tls_server(start, certificates):
    """A server that requires a client certificate, with its URL and the `attach` options."""
    port = free_port()
    server = start(
        f"tls-port {port}",
        f"tls-cert-file {certificates.right.crt}",
        f"tls-key-file {certificates.right.key}",
        f"tls-ca-cert-file {certificates.client.crt}",
    )
    options = {
        "ssl_ca_certs": certificates.trust,
        "ssl_certfile": certificates.client.crt,
        "ssl_keyfile": certificates.client.key,
        "ssl_password": KEY_PASSWORD,
    }
    return server, f"rediss://:{PASSWORD}@localhost:{port}", options


def set_certificate(server, pair):
    server.send("CONFIG", "SET", "tls-cert-file", pair.crt, "tls-key-file", pair.key)


def connection_outcomes(lab):
    """Open each kind of connection again, and return its result or error as text."""

    async def ping():
        async with lab.async_client() as client:
            return await client.ping()

    def run_load_generator():
        """Run the generator directly, since `measure` would fail at its own server check."""
        world = lab._world
        options = world.connector.load_settings(world.access, world.members.nodes[0])
        return benchmark.run(
            benchmark.settings_for(["PING"], clients=1, duration_s=0.02, **options)
        )

    found = {}
    for name, call in {
        "client": lambda: lab.client().ping(),
        "async_client": lambda: lab.run(ping()),
        "cli": lambda: lab.cli("PING"),
        "exchange": lambda: lab.exchange(b"PING\r\n"),
        "measure": lambda: lab.measure("PING", duration_s=0.02),
        "load": run_load_generator,
    }.items():
        try:
            found[name] = repr(call())
        except (redis.ConnectionError, ConnectError, OSError) as error:
            found[name] = exception_chain_text(error)
    assert PASSWORD not in str(found)
    return found


@pytest.mark.parametrize(
    ("presented", "more", "is_accepted"),
    [
        ("right", {"ssl_min_version": ssl.TLSVersion.TLSv1_3}, True),
        ("misnamed", {}, False),
        ("untrusted", {"ssl_cert_reqs": ssl.CERT_REQUIRED}, False),
        ("misnamed", {"ssl_check_hostname": False}, True),
        ("untrusted", {"ssl_cert_reqs": ssl.CERT_NONE}, True),
    ],
)
def test_all_connections_verify_alike(tls_server, certificates, presented, more, is_accepted):
    server, address, options = tls_server
    with attach(address, **options, **more) as lab:
        set_certificate(server, getattr(certificates, presented))
        found = connection_outcomes(lab)
        refused = {name for name, text in found.items() if "CERTIFICATE_VERIFY_FAILED" in text}
        assert refused == (set() if is_accepted else set(found))
        if is_accepted:
            assert (found["client"], found["cli"]) == ("True", "'PONG'")
            assert found["measure"].startswith(("Result", "<Result"))
            assert write_some(lab).failed == []
    if not is_accepted:
        with pytest.raises(ConnectionError, match="has a certificate"):
            attach(address, **options, **more)


def test_relative_paths_survive_a_change_of_directory(
    tls_server, certificates, monkeypatch, tmp_path
):
    _, address, options = tls_server
    monkeypatch.chdir(certificates.trust.parent)
    paths = {
        option: os.path.relpath(options[option]) for option in options.keys() - {"ssl_password"}
    }
    with attach(address, **options | paths) as lab:
        monkeypatch.chdir(tmp_path)
        assert lab.measure("PING", duration_s=0.02).errors == {}
        assert lab.client().ping()


def test_all_connections_send_sni(tls_server, certificates, start_forwarder):
    _, address, options = tls_server
    hellos = []

    def record_hello(data):
        if data[:1] == b"\x16" and data[5:6] == b"\x01":  # a ClientHello
            hellos.append(data)
        return data

    start, _, port = address.rpartition(":")
    with attach(f"{start}:{start_forwarder(int(port), record_hello).port}", **options) as lab:
        kinds = connection_outcomes(lab)
    assert len(hellos) > len(kinds)
    assert all(b"localhost" in hello for hello in hellos)


@pytest.mark.parametrize("option", ["ssl_ca_certs", "ssl_certfile", "ssl_keyfile"])
def test_error_names_the_missing_tls_file(tls_server, option):
    _, address, options = tls_server
    with pytest.raises(ValueError, match=r"cannot read \S*missing\.pem$"):
        attach(address, **options | {option: "missing.pem"})


def test_wrong_key_password_is_reported_without_quoting_it(tls_server):
    _, address, options = tls_server
    for password in ("wr0ng-Secret", None):
        with pytest.raises(ValueError, match="cannot set up TLS") as caught:
            attach(address, **options | {"ssl_password": password})
        assert "wr0ng" not in exception_chain_text(caught.value)


def test_a_certificate_is_checked_before_an_announced_address_gets_the_password(
    tls_server, start, certificates
):
    master, address, options = tls_server
    port = free_port()
    pair = f"tls-cert-file {certificates.misnamed.crt}", f"tls-key-file {certificates.misnamed.key}"
    announce = "replica-announce-ip localhost", f"replica-announce-port {port}"
    follow = f"replicaof 127.0.0.1 {master.port}"
    replica = start(f"tls-port {port}", "tls-auth-clients no", *pair, *announce, follow)
    wait_until_replicas_online(master, 1)
    logins = replica.calls()["auth"]
    with attach(address, **options) as lab:
        assert "certificate for another name" in lab.unreachable[f"localhost:{port}"]
    assert replica.calls()["auth"] == logins
    set_certificate(replica, certificates.right)
    with attach(address, **options) as lab:
        assert len(lab.snapshot().followers) == 1
