"""Every kind of connection verifies a server's TLS certificate in the same way."""

import os
import shutil
import ssl
import subprocess
from types import SimpleNamespace

import pytest
import redis

from redislab import attach, benchmark
from redislab.benchmark import ConnectError
from redislab.worlds.ports import free_port
from tests.attached.servers import PASSWORD, chain_of, until_online, write_some

pytestmark = [
    pytest.mark.redis,
    pytest.mark.xdist_group("attached"),
    pytest.mark.skipif(not shutil.which("openssl"), reason="no openssl here"),
]
KEY_PASSWORD = "key-Secret"


def certificate(directory, name, host, *protection):
    crt, key = str(directory / f"{name}.crt"), str(directory / f"{name}.key")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -days 2"
    command += f" -subj /CN={name} -addext subjectAltName=DNS:{host}"
    files = ["-keyout", key, "-out", crt, *(protection or ["-nodes"])]
    subprocess.run([*command.split(), *files], check=True, capture_output=True)
    return SimpleNamespace(crt=crt, key=key)


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    directory = tmp_path_factory.mktemp("tls")
    found = SimpleNamespace(
        right=certificate(directory, "right", "localhost"),
        misnamed=certificate(directory, "misnamed", "other.test"),
        untrusted=certificate(directory, "untrusted", "localhost"),
        client=certificate(directory, "client", "client.test", "-passout", f"pass:{KEY_PASSWORD}"),
        trust=directory / "trust.crt",
    )
    found.trust.write_text(
        "".join((directory / f"{it}.crt").read_text() for it in ("right", "misnamed"))
    )
    return found


@pytest.fixture
def secured(start, files):
    """A server that requires a client certificate, with its URL and the `attach` options."""
    port = free_port()
    server = start(
        f"tls-port {port}",
        f"tls-cert-file {files.right.crt}",
        f"tls-key-file {files.right.key}",
        f"tls-ca-cert-file {files.client.crt}",
    )
    options = {
        "ssl_ca_certs": files.trust,
        "ssl_certfile": files.client.crt,
        "ssl_keyfile": files.client.key,
        "ssl_password": KEY_PASSWORD,
    }
    return server, f"rediss://:{PASSWORD}@localhost:{port}", options


def present(server, pair):
    server.send("CONFIG", "SET", "tls-cert-file", pair.crt, "tls-key-file", pair.key)


def outcomes(lab):
    """Open each kind of connection again, and return its result or error as text."""

    async def ping():
        async with lab.async_client() as client:
            return await client.ping()

    def load():
        """Run the generator directly, since `measure` would fail at its own server check."""
        world = lab._world
        where = world.connector.load_settings(world.access, world.members.nodes[0])
        return benchmark.run(benchmark.settings_for(["PING"], clients=1, duration_s=0.02, **where))

    found = {}
    for name, call in {
        "client": lambda: lab.client().ping(),
        "async_client": lambda: lab.run(ping()),
        "cli": lambda: lab.cli("PING"),
        "exchange": lambda: lab.exchange(b"PING\r\n"),
        "measure": lambda: lab.measure("PING", duration_s=0.02),
        "load": load,
    }.items():
        try:
            found[name] = repr(call())
        except (redis.ConnectionError, ConnectError, OSError) as error:
            found[name] = chain_of(error)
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
def test_all_connections_verify_alike(secured, files, presented, more, is_accepted):
    server, address, options = secured
    with attach(address, **options, **more) as lab:
        present(server, getattr(files, presented))
        found = outcomes(lab)
        refused = {name for name, text in found.items() if "CERTIFICATE_VERIFY_FAILED" in text}
        assert refused == (set() if is_accepted else set(found))
        if is_accepted:
            assert (found["client"], found["cli"]) == ("True", "'PONG'")
            assert found["measure"].startswith(("Result", "<Result"))
            assert write_some(lab).failed == []
    if not is_accepted:
        with pytest.raises(ConnectionError, match="has a certificate"):
            attach(address, **options, **more)


def test_relative_paths_survive_a_change_of_directory(secured, files, monkeypatch, tmp_path):
    _, address, options = secured
    monkeypatch.chdir(files.trust.parent)
    paths = {it: os.path.relpath(options[it]) for it in options.keys() - {"ssl_password"}}
    with attach(address, **options | paths) as lab:
        monkeypatch.chdir(tmp_path)
        assert lab.measure("PING", duration_s=0.02).errors == {}
        assert lab.client().ping()


def test_all_connections_send_the_host_name(secured, files, forward):
    _, address, options = secured
    hellos = []

    def note(data):
        if data[:1] == b"\x16" and data[5:6] == b"\x01":  # a ClientHello
            hellos.append(data)
        return data

    start, _, port = address.rpartition(":")
    with attach(f"{start}:{forward(int(port), note).port}", **options) as lab:
        kinds = outcomes(lab)
    assert len(hellos) > len(kinds)
    assert all(b"localhost" in hello for hello in hellos)


@pytest.mark.parametrize("option", ["ssl_ca_certs", "ssl_certfile", "ssl_keyfile"])
def test_a_missing_file_is_named(secured, option):
    _, address, options = secured
    with pytest.raises(ValueError, match=r"cannot read \S*missing\.pem$"):
        attach(address, **options | {option: "missing.pem"})


def test_a_wrong_key_password_is_reported_without_it(secured):
    _, address, options = secured
    for password in ("wr0ng-Secret", None):
        with pytest.raises(ValueError, match="cannot set up TLS") as caught:
            attach(address, **options | {"ssl_password": password})
        assert "wr0ng" not in chain_of(caught.value)


def test_a_certificate_is_checked_before_an_announced_address_gets_the_password(
    secured, start, files
):
    master, address, options = secured
    port = free_port()
    pair = f"tls-cert-file {files.misnamed.crt}", f"tls-key-file {files.misnamed.key}"
    announce = "replica-announce-ip localhost", f"replica-announce-port {port}"
    follow = f"replicaof 127.0.0.1 {master.port}"
    replica = start(f"tls-port {port}", "tls-auth-clients no", *pair, *announce, follow)
    until_online(master, 1)
    logins = replica.calls()["auth"]
    with attach(address, **options) as lab:
        assert "certificate for another name" in lab.unreachable[f"localhost:{port}"]
    assert replica.calls()["auth"] == logins
    present(replica, files.right)
    with attach(address, **options) as lab:
        assert len(lab.snapshot().followers) == 1
