"""What crosses the boundary between the load generator's process and its caller."""

from __future__ import annotations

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
