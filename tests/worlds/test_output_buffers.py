"""A client that doesn't read fills its output buffer on the server, alike in all three worlds."""

import pytest
import redis

from redislab import SingleLab

MESSAGE = b"x" * 100_000
MB = 1_000_000
WORLDS = [
    "sim",
    pytest.param("live", marks=pytest.mark.integration),
    pytest.param("redis", marks=pytest.mark.redis),
]


@pytest.fixture(params=WORLDS)
def lab(request):
    with SingleLab(request.param) as lab:
        yield lab


def subscribe(lab):
    subscriber = lab.client().pubsub()
    subscriber.subscribe("news")
    assert subscriber.get_message(timeout=5)["type"] == "subscribe"
    return subscriber


def publish(client, megabytes):
    return [client.publish("news", MESSAGE) for _ in range(megabytes * MB // len(MESSAGE))]


def output_bytes(client):
    return [int(each["omem"]) for each in client.client_list("pubsub")]


@pytest.mark.end_to_end
def test_a_silent_subscriber_uses_memory_until_it_reads(lab):
    client, subscriber = lab.client(), subscribe(lab)
    before = client.info()["used_memory"]
    sent = len(publish(client, 25))
    (held,) = output_bytes(client)
    assert 12 * MB < held < 25 * MB  # the kernel's share depends on the machine
    assert client.info()["used_memory"] - before == pytest.approx(held, rel=0.1)
    assert all(subscriber.get_message(timeout=5)["data"] == MESSAGE for _ in range(sent))
    assert output_bytes(client) == [0]


def test_a_silent_subscriber_evicts_every_key(lab):
    client = lab.client()
    client.mset({f"key:{number}": "x" * 100 for number in range(2000)})
    client.config_set("maxmemory-policy", "allkeys-lru")
    client.config_set("maxmemory", client.info()["used_memory"] + 4 * MB)
    with subscribe(lab):
        publish(client, 25)
        assert (client.dbsize(), client.info()["evicted_keys"]) == (0, 2000)


def test_the_hard_limit_disconnects_a_silent_subscriber(lab):
    client, subscriber = lab.client(), subscribe(lab)
    client.config_set("client-output-buffer-limit", "pubsub 2mb 0 0")
    receivers = publish(client, 20)
    assert (receivers[0], receivers[-1], output_bytes(client)) == (1, 0, [])
    assert "overcoming of output buffer limits" in lab.log()
    received = 0
    with pytest.raises(redis.ConnectionError):  # noqa: PT012
        while subscriber.connection.read_response(push_request=True):
            received += 1
    assert received < sum(receivers)


def test_a_pipeline_with_large_replies_completes(lab):
    client = lab.client()
    pipeline = client.pipeline(transaction=False)
    for _ in range(100):
        pipeline.echo(MESSAGE)
    assert pipeline.execute() == [MESSAGE] * 100


def test_the_soft_limit_waits_for_its_seconds():
    with SingleLab("sim") as lab, subscribe(lab):
        client = lab.client()
        publish(client, 15)  # the default is 8 MB for 60 seconds
        lab.run_for(55)
        assert output_bytes(client)
        lab.run_for(10)
        assert not output_bytes(client)


def test_a_replayed_client_is_not_mistaken_for_a_silent_one():
    with SingleLab("sim") as lab:
        client = lab.client()
        client.config_set("client-output-buffer-limit", "normal 1mb 0 0")
        client.set("big", MESSAGE)
        for _ in range(60):
            client.get("big")
        client.set("done", 1)
        assert lab.fork().cli("GET done") == '"1"'
