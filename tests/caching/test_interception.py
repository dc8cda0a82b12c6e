"""A hook sees what a client is about to send, and nothing else patches clients for that."""

import pytest
import redis

from redislab import ClusterLab, SingleLab
from redislab.caching.interception import intercept_calls, intercept_writes


def test_a_call_hook_runs_before_each_call_until_it_is_removed():
    with SingleLab() as lab:
        client, other, seen = lab.client(), lab.client(), []

        def hook(call, send):
            seen.append((*call, other.get("a")))
            return send()

        with intercept_calls(client, hook), intercept_calls(client, None):
            client.set("a", 1)
            assert client.transaction(lambda pipe: (pipe.multi(), pipe.incr("a")), "a") == [2]
        client.get("a")
    assert seen == [
        ("SET", "a", 1, None),
        ("WATCH", "a", b"1"),
        ("PIPELINE", ("INCRBY", "a", 1), b"1"),
    ]


def test_a_call_hook_sees_a_split_command_instead_of_its_pipeline():
    with ClusterLab(replicas=0) as lab:
        client, seen = lab.async_client(), []
        intercept_calls(client, lambda call, send: seen.append(call) or send())
        lab.run(client.pipeline().incr("a").execute())
        assert lab.run(client.delete("a", "b")) == 1
    assert seen == [("PIPELINE", ("INCRBY", "a", 1)), ("DEL", "a", "b")]


def test_a_write_hook_lets_a_write_pass_or_supplies_its_replies():
    async def resend_pipelines(commands, exchange):
        return (
            (await exchange(commands * 2))[2:] if commands[0] == [b"INCRBY", b"a", b"1"] else None
        )

    with SingleLab() as lab:
        client = lab.async_client()
        intercept_writes(client, resend_pipelines)
        pipeline = client.pipeline(transaction=False).incr("a").lpop("a")
        with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
            lab.run(pipeline.execute())
        assert lab.run(client.get("a")) == b"2"
