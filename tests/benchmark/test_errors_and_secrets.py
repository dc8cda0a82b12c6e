"""Errors and secrets that pass between the load generator's subprocess and its caller."""

import socket
from threading import Thread

import pytest

from redislab import benchmark
from redislab.benchmark.settings import Tls, settings_for


def test_serialized_result_has_no_passwords() -> None:
    tls = Tls(key="client.key", key_password="key-secret")
    settings = settings_for("SET", password="auth-secret", tls=tls)
    result = benchmark.Result(
        settings=settings, requests=0, duration_s=1.0, histogram=benchmark.Histogram()
    )
    assert "secret" not in result.to_json()
    assert benchmark.Result.from_json(result.to_json()).settings.tls == Tls(key="client.key")
    assert settings.to_dict()["tls"]["key_password"] == "key-secret"  # the worker needs it


def test_stored_settings_with_ciphersuites_open() -> None:
    settings = settings_for("GET", tls=Tls(sni="cache"))
    stored = settings.to_dict()
    stored["tls"]["ciphersuites"] = None
    assert benchmark.Settings.from_dict(stored).tls == settings.tls


def test_hang_up_during_the_handshake_raises_connect_error() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def hang_up() -> None:
            with listener.accept()[0] as connection:
                connection.recv(1024)

        server = Thread(target=hang_up, daemon=True)
        server.start()
        with pytest.raises(benchmark.ConnectError, match="Server closed the connection"):
            benchmark.run("SET", port=listener.getsockname()[1], db=1, clients=1)
        server.join()
