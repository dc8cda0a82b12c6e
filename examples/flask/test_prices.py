import time

import pytest
from prices import app, prices


@pytest.fixture
def client(tmp_path):
    app.config["DATABASE"] = tmp_path / "prices.sqlite3"
    return app.test_client()


def test_a_price_is_cached_until_it_changes(client):
    assert client.get("/prices/tea").status_code == 404
    hits = prices.counts["hits"]
    for cents in ("10", "12"):
        client.put("/prices/tea", data={"cents": cents})
        assert [client.get("/prices/tea").text for _ in range(2)] == [cents, cents]
    assert prices.counts["hits"] == hits + 2


def test_a_reader_right_after_the_invalidation_gets_the_new_price(client, monkeypatch):
    invalidate, seen = prices.invalidate, []

    def invalidate_and_read(name):
        invalidate(name)
        seen.append(prices.get(name))

    monkeypatch.setattr(prices, "invalidate", invalidate_and_read)
    client.put("/prices/milk", data={"cents": 12})
    assert seen == [12]


def test_a_change_while_redis_hangs_is_logged_and_read_back(client, freeze, caplog):
    client.put("/prices/rice", data={"cents": 10})
    assert client.get("/prices/rice").text == "10"
    with freeze():
        assert client.put("/prices/rice", data={"cents": 12}).status_code == 204
        assert client.get("/prices/rice").text == "12"
    assert "could not invalidate 'prices:rice'" in caplog.text
    hits, give_up = prices.counts["hits"], time.monotonic() + 30
    while prices.counts["hits"] == hits:  # until a retry has deleted the old price
        assert client.get("/prices/rice").text == "12"
        assert time.monotonic() < give_up, "the price is never cached again"
        time.sleep(0.05)
