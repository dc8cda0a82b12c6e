"""Invalid bus input closes the link and is logged; a suspended node is replaced and recovers."""

import asyncio
from contextlib import suppress

from redislab.wire.bus import Flag, Header, Kind, Message, encode
from tests.cluster.town import Town, keys_of

NAME = "f" * 40
HELLO = encode(Message(Kind.MEET, Header(NAME, Flag.MASTER, port=7000, bus_port=17000)))


def altered(at, data):
    return HELLO[:at] + data + HELLO[at + len(data) :]


STRANGE = {
    "Bad message length or signature": b"GET / HTTP/1.1\r\nHost: cache\r\n\r\n",
    "of version 9": altered(8, b"\0\x09"),
    "invalid meet packet with gossip count 200": altered(14, b"\0\xc8"),
    "names a node": altered(40, b"../../etc/passwd"),
    "cut short: 256 bytes are missing": HELLO[:2000],
}


async def hang_up_after(host, port, data):
    reader, writer = await asyncio.open_connection(host, port)
    writer.write(data)
    if len(data) == 2000:
        writer.close()
        return b""
    with suppress(ConnectionResetError):
        return await reader.read()
    return b""


def test_a_hello_that_makes_no_sense_ends_the_connection():
    with Town() as town:
        node, first = town.node("cache-1"), town.caches[0]
        known, before = dict(node.cluster.members), town.log("cache-1")
        for words, data in STRANGE.items():
            answer = town.run(hang_up_after(first.host, node.cluster.myself.bus_port, data))
            assert answer == b"", words
            town.run_for(0.2)
            news = town.log("cache-1")[len(before) :].strip().splitlines()
            assert [words in line for line in news] == [True], (words, news)
            before = town.log("cache-1")
        assert node.cluster.members == known
        assert town.is_well()


def test_a_master_that_stands_still_is_replaced():
    with Town() as town:
        town.node("cache-1").sleep(10)
        town.until(lambda: town.master_of(0) == "cache-4", 5)
        assert town.node("cache-1").cluster.myself.is_master  # it has processed no messages
        town.until(lambda: town.node("cache-1").role == "replica")
        town.until(town.is_well)
        assert town.clients["cache-4"].set(keys_of(0, 1)[0], 1)


def test_who_hung_up_meanwhile_does_not_keep_a_node_from_waking(monkeypatch):
    def refuse(_transport):
        raise RuntimeError("the handler is closed")  # as uvloop does before it reports the close

    with Town() as town:
        node = town.node("cache-1")
        link = next(iter(node.membership.links.all))
        node.stand_still()
        monkeypatch.setattr(type(link.transport), "resume_reading", refuse)
        node.go_on()
        monkeypatch.undo()
        town.run_for(3)
        assert town.is_well()
