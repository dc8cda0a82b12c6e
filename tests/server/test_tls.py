"""Tests of TLS for clients: authentication, runtime reconfiguration and invalid settings."""

import ssl
from pathlib import Path

import pytest
import redis

from redislab.server.tls import TlsError, make_contexts
from redislab.worlds.real.ports import free_port
from tests.cluster.servers import make_certificates
from tests.server.configs import config_from
from tests.servers import HOST, our_server

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def certificate_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return make_certificates(tmp_path_factory.mktemp("certificates"))


def tls_file_directives(folder: Path) -> dict[str, str]:
    named = {"tls-cert-file": "node.crt", "tls-key-file": "node.key", "tls-ca-cert-file": "ca.crt"}
    return {directive: str(folder / name) for directive, name in named.items()}


def tls_client(folder: Path, port: int, *, with_certificate: bool = True) -> redis.Redis:
    certificate = (
        {"ssl_certfile": folder / "node.crt", "ssl_keyfile": folder / "node.key"}
        if with_certificate
        else {}
    )
    return redis.Redis(
        host=HOST,
        port=port,
        ssl=True,
        ssl_ca_certs=folder / "ca.crt",
        ssl_check_hostname=False,
        **certificate,
    )


def test_client_certificates_and_runtime_reconfiguration(certificate_folder: Path) -> None:
    port, other = free_port(), free_port()
    options = [
        word
        for name, path in tls_file_directives(certificate_folder).items()
        for word in (f"--{name}", path)
    ]
    with our_server("--tls-port", str(port), *options) as address:
        assert tls_client(certificate_folder, port).ping()
        plain = redis.Redis(host=HOST, port=address.port)
        with pytest.raises(redis.ConnectionError):
            tls_client(certificate_folder, port, with_certificate=False).ping()
        with pytest.raises(redis.ConnectionError):
            redis.Redis(host=HOST, port=port, socket_timeout=5).ping()
        with pytest.raises(redis.ResponseError, match="Unable to update TLS configuration"):
            plain.config_set("tls-cert-file", "/nowhere.crt")
        assert plain.config_get("tls-cert-file")["tls-cert-file"] == str(
            certificate_folder / "node.crt"
        )
        plain.config_set("tls-auth-clients", "optional")
        assert tls_client(certificate_folder, port, with_certificate=False).ping()
        plain.config_set("tls-port", other)
        assert tls_client(certificate_folder, other).ping()
        with pytest.raises(redis.ConnectionError):
            tls_client(certificate_folder, port).ping()


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"tls-cert-file": ""}, "No tls-cert-file configured!"),
        ({"tls-key-file": ""}, "No tls-key-file configured!"),
        ({"tls-ca-cert-file": ""}, "Either tls-ca-cert-file or tls-ca-cert-dir must be specified"),
        ({"tls-key-file": "/nowhere"}, "Failed to load certificate: "),
        ({"tls-ca-cert-file": "/nowhere"}, "Failed to configure CA certificate"),
        ({"tls-ciphers": "nonsense"}, "Failed to configure ciphers: nonsense"),
        ({"tls-protocols": "SSLv3"}, "Invalid tls-protocols specified."),
        ({"tls-dh-params-file": "/nowhere"}, "Failed to load /nowhere"),
    ],
)
def test_invalid_tls_config_is_rejected(
    certificate_folder: Path, change: dict[str, str], message: str
) -> None:
    with pytest.raises(TlsError, match=message.replace("(", r"\(")):
        make_contexts(config_from(tls_file_directives(certificate_folder) | change))


def test_directives_configure_the_ssl_contexts(certificate_folder: Path) -> None:
    chosen = {"tls-protocols": "TLSv1.3", "tls-auth-clients": "no"}
    contexts = make_contexts(config_from(tls_file_directives(certificate_folder) | chosen))
    assert contexts.clients.verify_mode is ssl.CERT_NONE
    assert contexts.nodes.verify_mode is contexts.outgoing.verify_mode is ssl.CERT_REQUIRED
    assert contexts.outgoing.options & ssl.OP_NO_TLSv1_2
    assert not contexts.outgoing.options & ssl.OP_NO_TLSv1_3
