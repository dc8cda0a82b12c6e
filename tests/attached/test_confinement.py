"""An application on an attached lab sees only its own keys, without the prefix."""

from contextlib import suppress

import pytest
import redis

from redislab import attach
from redislab.attached.allowed_commands import WITHOUT_KEYS
from redislab.caching import Application, ApplicationError, Arrival, Workload
from redislab.caching.strategies import strategy
from redislab.worlds.base import WorldError

pytestmark = pytest.mark.redis

# The arguments of the commands for which a row of "1" isn't well-formed.
ARGUMENTS = {
    **dict.fromkeys(("blmpop", "bzmpop"), "1 1 1 1"),
    **dict.fromkeys(("eval", "eval_ro"), "return 1 1"),
    "xread": "STREAMS 1 0",
    "xreadgroup": "GROUP g c STREAMS 1 0",
}
REFUSED_WITH_KEYS = {"evalsha", "evalsha_ro", "fcall", "fcall_ro", "migrate", "move", "pfdebug"}


def application(lab, **options):
    return Application(lab, *strategy("cache-aside"), workload=Workload(keys=2), **options)


def test_every_command_of_the_server_is_confined_or_refused(start):
    server = start()
    raw = server.admin.connection_pool.get_connection()

    def ask(*words):
        raw.send_command(*words)
        return raw.read_response()

    table = [row for each in ask("COMMAND") for row in each[9] or [each]]
    confined, keyless, refused = set(), set(), set()
    with attach(server.url, drills=True) as lab:
        keyspace = application(lab).cache.keyspace
        # Nothing is run, so that a mistake in the guard can't do anything either.
        for name, arity, *_ in table:
            words = name.split("|")
            words += ARGUMENTS.get(name, "1 " * (abs(arity) - len(words))).split()
            try:
                sent = keyspace.rewrite(words)
            except WorldError:
                refused.add(name)
                with suppress(redis.ResponseError):  # it has no keys
                    assert not ask("COMMAND", "GETKEYS", *words) or name in REFUSED_WITH_KEYS
                continue
            if name.encode() in WITHOUT_KEYS:
                keyless.add(name)
            else:
                assert {*ask("COMMAND", "GETKEYS", *sent)} == {f"{lab.keys_prefix}1"}, name
                confined.add(name)
    assert refused > REFUSED_WITH_KEYS | {
        "script|flush",
        "randomkey",
        "dbsize",
        "select",
        "publish",
    }
    assert len(keyless) == 10
    assert len(confined) >= 182  # as in Redis 7.0


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("kind", ["single", "cluster"])
def test_replies_are_those_of_a_server_without_a_prefix(request, kind, protocol):
    deployment = request.getfixturevalue(kind)
    key = "{a}k"
    calls = [
        lambda it: it.rpush(key, *"abcd"),
        lambda it: it.blpop([key], 1),
        lambda it: it.brpop([key], 1),
        lambda it: it.lmpop(1, key, direction="LEFT"),
        lambda it: it.blmpop(1, 1, key, direction="LEFT"),
        lambda it: it.lmpop(1, key, direction="LEFT"),
        lambda it: it.zadd(key, dict.fromkeys("abcd", 1)),
        lambda it: it.bzpopmin([key], 1),
        lambda it: it.bzpopmax([key], 1),
        lambda it: it.zmpop(1, [key], min=True),
        lambda it: it.bzmpop(1, 1, [key], min=True),
        lambda it: it.xadd(key, {"a": "b"}, id="1-1"),
        lambda it: it.xread({key: 0}),
        lambda it: it.xgroup_create(key, "g", 0),
        lambda it: it.xreadgroup("g", "c", {key: ">"}),
        lambda it: it.execute_command("EVAL", "return {1, {KEYS[1]}}", 1, key),
        lambda it: it.delete(key),
    ]

    async def replies(client):
        found = [await call(client) for call in calls]
        for transaction in (False, True):
            pipeline = client.pipeline(transaction=transaction)
            for call in calls:
                call(pipeline)
            found += await pipeline.execute()
        return found

    with attach(deployment.entry.url, drills=True) as lab:
        options = {"protocol": protocol, "decode_responses": protocol == 3}
        cache = application(lab, cache=options).cache
        assert lab.run(replies(cache)) == lab.run(replies(lab.async_client(**options)))


def test_only_its_own_keys_are_listed(deployment):
    async def use(cache):
        for key in "abc":
            await cache.set(key, 1)
        if deployment.kind == "cluster":
            await cache.mset_nonatomic(dict.fromkeys("abc", 2))
            assert await cache.mget_nonatomic(["a", "b"], "c") == ["2"] * 3
            assert sorted(await cache.keys(target_nodes=cache.PRIMARIES)) == [*"abc"]
        else:
            assert sorted(await cache.keys()) == [*"abc"]
            assert await cache.pipeline().keys("a*").execute() == [["a"]]
            async with cache.client() as copy:
                assert await copy.keys("a") == ["a"]
        assert sorted([key async for key in cache.scan_iter()]) == [*"abc"]
        assert [key async for key in cache.scan_iter("b*")] == ["b"]
        await cache.delete(*"abc")

    with attach(deployment.entry.url, **deployment.options, drills=True) as lab:
        lab.keys_prefix = "own*[a]:"
        lab.client().set("owna:real", 1)
        lab.run(use(application(lab).cache))
        assert lab.client().delete("owna:real") == 1


def test_what_cannot_be_confined_is_refused(start):
    server = start()
    script = server.admin.script_load("return 1")
    calls = [
        lambda it: it.script_flush(),
        lambda it: it.pipeline().script_flush(),
        lambda it: it.json().pipeline().script_flush(),
        lambda it: it.sort("a", get="*"),
        lambda it: it.sort("a", by="*"),
        lambda it: it.copy("a", "b", destination_db=1),
        lambda it: it.execute_command("GEORADIUS", "a", 0, 0, 1, "m", "STORE", "b", "STORE", "c"),
        lambda it: it.execute_command("KEYS *"),
        lambda it: it.execute_command("GET a"),
        lambda it: it.pubsub(),
        lambda it: it.monitor(),
    ]

    async def send(call, cache):
        await call(cache)

    with attach(server.url, drills=True) as lab:
        cache = application(lab).cache
        for call in calls:
            with pytest.raises(WorldError, match="could reach beyond"):
                lab.run(send(call, cache))
    assert server.admin.script_exists(script) == [True]


def test_a_second_application_deletes_no_real_key(deployment):
    read = [Arrival(0, "get", "product:1")]
    with attach(deployment.entry.url, **deployment.options, drills=True) as lab:
        client, prefix = lab.client(), lab.keys_prefix
        client.set("product:1", "real")
        application(lab).play(
            [Arrival(0, "update", "product:1"), Arrival(0.05, "get", "product:1")]
        )
        assert client.exists(f"{prefix}product:1")
        second = application(lab)
        assert not client.exists(f"{prefix}product:1")
        assert not second.play(read).failures
        lab.keys_prefix = ""
        third = application(lab)
        assert client.getdel("product:1") == b"real"
        third.play([Arrival(0, "update", "product:1"), Arrival(0.05, "get", "product:1")])
        with pytest.raises(ApplicationError, match="wrote real keys, such as product:1,"):
            application(lab)  # whose database has never had that value
        Application(lab, *strategy("cache-aside"), workload=Workload(keys=2, prefix="other:"))
        assert not third.play(read).failures
        assert client.delete("product:1", f"{prefix}product:1") == 2
        assert not application(lab).play(read).failures
        assert client.delete("product:1") == 1
