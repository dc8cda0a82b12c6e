"""The proxy's statistics, and how it splits a request and merges the replies."""

import asyncio

from redislab.ring.proxy.stats import snapshot
from tests.ring.proxy.fake_servers import fake_shard, replies_and_closes, replies_with
from tests.ring.proxy.proxies import HOST, our_proxy, request

TRAFFIC = ("requests", "request_bytes", "responses", "response_bytes", "in_queue", "out_queue")


def echoes_keys(connection, words):
    """Reply to MGET with its keys, to DEL with their number, and to anything else with OK."""
    replies = {b"mget": request(*words[1:]), b"del": b":%d\r\n" % (len(words) - 1)}
    connection.send(replies.get(words[0].lower(), b"+OK\r\n"))


def converse(behaviors, directives, *exchanges):
    """Check each (request, reply) on one connection; return the pool's stats and the shards."""

    async def run():
        async with (
            fake_shard(behaviors[0]) as first,
            fake_shard(behaviors[1]) as second,
            our_proxy(
                [first.port, second.port], f"hash: md5\nhash_tag: '{{}}'\n{directives}"
            ) as proxy,
        ):
            index_of = proxy.node.pools["alpha"].index_of
            keys = {index_of(b"%02d" % number): b"%02d" % number for number in range(100)}
            reader, writer = await asyncio.open_connection(HOST, proxy.port)

            def placed(data):
                return data.replace(b"@0", keys[0]).replace(b"@1", keys[1])

            for line, reply in exchanges:
                writer.write(request(*placed(line).split()))
                received = b"".join([await reader.readline() for _ in reply.splitlines()])
                assert received.startswith(placed(reply))
            stats = snapshot(proxy.node)["alpha"]
            writer.close()
            return stats, first.commands, second.commands

    return asyncio.run(run())


def test_split_requests_are_merged_in_the_order_of_their_keys():
    keys = (b"{@1}a", b"{@0}b", b"{@1}c")
    stats, first, second = converse(
        [echoes_keys] * 2,
        "",
        (b"MGET " + b" ".join(keys), request(*keys)),
        (b"DEL @0 @1 @0", b":3"),
        (b"MSET @0 x @1 y @0 z", b"+OK"),
        (b"DEL @0", b":1"),
    )
    assert (first[2][2::2], second[2][2::2]) == ([b"x", b"z"], [b"y"])
    assert (stats["fragments"], stats["shard-0"]["requests"], stats["shard-1"]["requests"]) == (
        6,
        4,
        3,
    )


def test_handshake_and_local_replies_are_not_counted_as_traffic():
    stats, first, _ = converse(
        [echoes_keys] * 2,
        "redis_auth: secret\nredis_db: 1",
        (b"GET @0", b"-NOAUTH"),
        (b"AUTH secret", b"+OK"),
        (b"PING", b"+PONG"),
        *[(b"GET @0", b"+OK")] * 2,
        (b"AUTH wrong", b"-ERR invalid password"),
        (b"GET @0", b"-NOAUTH"),
    )
    assert first[:2] == [[b"SELECT", b"1"], [b"AUTH", b"secret"]]
    assert [stats["shard-0"][name] for name in TRAFFIC] == [2, 42, 2, 10, 0, 0]
    assert (stats["shard-0"]["out_queue_bytes"], stats["shard-0"]["server_connections"]) == (0, 1)


def test_each_failure_is_counted_by_its_kind_and_once_for_a_split_request():
    stats, _, _ = converse(
        [replies_and_closes(b""), replies_with(b"-OOM full\r\n")],
        "",
        (b"GET @0", b"-ERR unknown"),
        *[(b"GET @1", b"-ERR Invalid argument")] * 2,
        (b"DEL @0 @1", b"-ERR Invalid argument"),
    )
    counts = [
        [stats[name][kind] for kind in ("server_eof", "server_err", "requests", "responses")]
        for name in ("shard-0", "shard-1")
    ]
    assert (counts, stats["forward_error"], stats["server_ejects"]) == (
        [[2, 0, 2, 0], [0, 3, 3, 0]],
        4,
        0,
    )


def test_key_with_a_remembered_route_moves_when_its_server_is_ejected():
    stats, first, second = converse(
        [replies_and_closes(b""), echoes_keys],
        "auto_eject_hosts: true\nserver_failure_limit: 2\nserver_retry_timeout: 600000",
        *[(b"GET @0", b"-ERR")] * 2,
        *[(b"GET @0", b"+OK")] * 2,
    )
    assert (len(first), len(second), stats["server_ejects"]) == (2, 2, 1)
