"""The proxy keeps serving after an oversized key, and forgets the failures of a healthy server."""

import asyncio

from tests.ring.proxy.fake_servers import fake_shard, replies_and_closes, replies_ok
from tests.ring.proxy.proxies import HOST, our_proxy, request


async def first_lines(proxy, *requests):
    """Send requests one by one on a new connection, and return the first line of each reply."""
    reader, writer = await asyncio.open_connection(HOST, proxy.port)
    lines = []
    for words in requests:
        writer.write(request(*words))
        lines.append(await reader.readline())
    writer.close()
    return lines


def test_oversized_key_is_explained():
    async def check():
        async with (
            fake_shard(replies_ok) as server,
            our_proxy([server.port], "explain_refusals: true") as proxy,
        ):
            refusal, reply = await first_lines(proxy, (b"GET", b"k" * 20_000), (b"GET", b"k"))
        assert refusal == b"-ERR key for 'get' is longer than 16335 bytes\r\n"
        assert reply == b"+OK\r\n"

    asyncio.run(check())


def test_reply_resets_the_failure_count():
    async def check():
        # One behavior for each request: two failures, but not in a row.
        behaviors = iter([replies_and_closes(b""), replies_ok] * 2)

        def behavior(connection, words):
            next(behaviors)(connection, words)

        async with (
            fake_shard(behavior) as server,
            our_proxy([server.port], "auto_eject_hosts: true\nserver_failure_limit: 2") as proxy,
        ):
            lines = await first_lines(proxy, *[(b"GET", b"k")] * 4)
        assert [line[:3] for line in lines] == [b"-ER", b"+OK", b"-ER", b"+OK"]

    asyncio.run(check())
