"""DUMP and RESTORE payloads are interchangeable with real Redis, and both reject corrupt ones."""

from collections.abc import Iterator
from random import Random

import pytest

from redislab.wire.rdb.opcodes import Type
from redislab.wire.rdb.payload import FOOTER_BYTES, add_footer
from redislab.wire.rdb.strings import read_length
from redislab.wire.replies import Reply
from tests.differential.rdb_files import CONFIGURATIONS, CommandClient, fill
from tests.servers import our_server, real_server

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def real_client() -> Iterator[CommandClient]:
    with real_server("--sanitize-dump-payload", "yes") as address, CommandClient(address) as client:
        fill(client)
        yield client


@pytest.fixture(scope="module")
def our_client() -> Iterator[CommandClient]:
    with our_server() as address, CommandClient(address) as client:
        yield client


def keys_of(client: CommandClient) -> list[bytes]:
    reply = client("KEYS", "*")
    assert isinstance(reply, Reply)
    return sorted(item.text for item in reply.items or () if item.text is not None)


def digest_of(client: CommandClient, key: bytes) -> bytes | None:
    reply = client("DEBUG", "DIGEST-VALUE", key)
    assert isinstance(reply, Reply)
    assert reply.items is not None
    return reply.items[0].text


def test_payloads_round_trip_through_both_servers(real_client, our_client):
    our_client("FLUSHALL")
    different = []
    keys = keys_of(real_client)
    for key in keys:
        our_client("RESTORE", key, 0, real_client("DUMP", key))
        if real_client("PTTL", key) != b"-1":
            our_client("PEXPIREAT", key, real_client("PEXPIRETIME", key))
        real_client(
            "RESTORE",
            b"back",
            real_client("PTTL", key).replace(b"-1", b"0"),
            our_client("DUMP", key),
            "REPLACE",
        )
        real_client(
            "RESTORE", b"self", 0, real_client("DUMP", key), "REPLACE"
        )  # Redis's own round trip
        digests = {
            digest_of(real_client, key),
            digest_of(real_client, b"back"),
            digest_of(our_client, key),
        }
        encodings = {
            client("OBJECT", "ENCODING", name)
            for client, name in ((real_client, b"self"), (real_client, b"back"), (our_client, key))
        }
        if len(digests) > 1 or len(encodings) > 1:
            different.append((key, digests, encodings))
        if real_client("TYPE", key) == b"stream":
            xinfo = ("XINFO", "STREAM", key, "FULL", "COUNT", 0)
            assert real_client(*xinfo) == real_client(*xinfo[:2], b"back", *xinfo[3:])
        real_client("DEL", b"back", b"self")
    assert different == []
    assert len(keys) > 50


@pytest.mark.parametrize("compressed", [True, False])
@pytest.mark.parametrize("fill_size", ["-2", "3", "-1"])
def test_dump_payloads_match_real_redis(compressed, fill_size):
    """Compare all payloads except those that depend on memory layout or contain timestamps.

    Compressed payloads are compared by length. Redis does not clear its LZF hash table between
    calls, so it does not always find the same matches.
    """
    options = (
        *("--rdbcompression", "yes" if compressed else "no"),
        *("--list-max-listpack-size", fill_size, "--set-max-intset-entries", "5000"),
    )
    different, compared = [], set()
    with (
        real_server(*options) as real_address,
        our_server(*options) as our_address,
        CommandClient(real_address) as real,
        CommandClient(our_address) as ours,
    ):
        fill(real)
        fill(ours)
        for key in keys_of(real):
            encoding = real("OBJECT", "ENCODING", key)
            if encoding == b"hashtable" or (encoding == b"stream" and real("XINFO", "GROUPS", key)):
                continue
            real_dump, our_dump = real("DUMP", key), ours("DUMP", key)
            assert isinstance(real_dump, bytes)
            assert isinstance(our_dump, bytes)
            compared.add(encoding)
            if not (
                our_dump == real_dump
                or (compressed and abs(len(our_dump) / len(real_dump) - 1) < 0.02)
            ):
                different.append((key, encoding, real_dump[:80], our_dump[:80]))
    assert different == []
    assert compared >= {b"raw", b"embstr", b"int", b"quicklist", b"listpack", b"skiplist"}


def random_stream_commands(random):
    """Yield commands that add, delete and trim the entries of a stream."""
    ids, last = [], 0
    yield "CONFIG", "SET", "stream-node-max-entries", random.choice((3, 10, 100))
    for _ in range(random.randint(5, 120)):
        match random.choices(("add", "delete", "trim"), (6, 3, 1))[0]:
            case "delete" if ids:
                yield "XDEL", "s", random.choice(ids)
            case "trim" if ids:
                yield random.choice(
                    (
                        ("XTRIM", "s", "MAXLEN", random.randint(0, 40)),
                        ("XTRIM", "s", "MINID", random.choice(ids)),
                    )
                )
            case _:
                last += random.randint(1, 3)
                ids.append(f"{last}-{random.randint(1, 3)}")
                same = "a", random.choice((1, "xyz", "y" * 70)), "b", random.randint(-5, 70_000)
                trims = ("MAXLEN", random.randint(0, 30)), ("MINID", max(1, last - 40))
                trim = random.choice(((), (), *trims))
                yield "XADD", "s", *trim, ids[-1], *random.choice((same, same, ("other", 1)))


def test_deleted_stream_entries_stay_in_their_nodes_like_redis(real_client, our_client):
    for seed in range(40):
        random = Random(f"stream {seed}")
        for client in (real_client, our_client):
            client("DEL", "s", "again", "copied")
        for number, words in enumerate(random_stream_commands(random)):
            answers = [client(*words) for client in (real_client, our_client)]
            assert answers[0] == answers[1], (seed, words)
            if number % 7 == 6:
                assert our_client("DUMP", "s") == real_client("DUMP", "s"), (seed, words)
        payload = real_client("DUMP", "s")
        if payload is not None:
            for client in (real_client, our_client):
                assert client("RESTORE", "again", 0, payload) == b"OK"
                assert client("DUMP", "again") == payload
                client("COPY", "again", "copied")
                client("XADD", "again", "MAXLEN", 4, "9999-1", "a", "b")
            assert our_client("DUMP", "again") == real_client("DUMP", "again")
            assert our_client("DUMP", "copied") == real_client("DUMP", "copied") == payload
    real_client("CONFIG", "SET", "stream-node-max-entries", 100)
    our_client("CONFIG", "SET", "stream-node-max-entries", 100)
    real_client("DEL", "s", "again", "copied")


@pytest.mark.parametrize("name", ["nothing packed", "all packed", "uncompressed"])
def test_payloads_of_every_encoding_are_read(name, our_client):
    our_client("FLUSHALL")
    with real_server(*CONFIGURATIONS[name]) as address, CommandClient(address) as real:
        fill(real)
        different = []
        for key in keys_of(real):
            expiring = real("PTTL", key) != b"-1"
            our_client("RESTORE", key, 10_000_000 if expiring else 0, real("DUMP", key))
            if digest_of(real, key) != digest_of(our_client, key):
                different.append(key)
    assert different == []


def test_corrupt_payloads_are_rejected_by_both_servers(real_client, our_client):
    """Redis accepts every payload that we accept, and both restore the same value.

    Redis also accepts some that we reject: streams with decreasing IDs or wrong entry counts,
    sorted sets with a non-numeric score, and compressed strings that claim to be empty but are not.
    """
    random = Random(23)
    our_client("FLUSHALL")
    names = [
        *(b"hash", b"zset", b"list", b"small ints", b"large ints", b"set", b"stream", b"int:40000"),
        *(b"zset of numbers", b"noise:63", b"even:300", b"emptied", b"groups only", b"large hash"),
    ]
    payloads = [real_client("DUMP", name) for name in names] + [
        payload
        for name in names
        if (payload := our_payload(real_client, our_client, name)) is not None
    ]
    outcomes = {"both refuse": 0, "both take": 0, "only Redis takes": 0}
    for _ in range(3000):
        body = bytearray(random.choice(payloads)[:-FOOTER_BYTES])
        corrupt(body, random)
        if declares_huge_length(body):
            continue
        words = (b"RESTORE", b"damaged", b"0", add_footer(bytes(body)), b"REPLACE")
        real_reply, our_reply = real_client.call(*words), our_client.call(*words)
        if (
            body and body[0] >= Type.SET_LISTPACK
        ):  # corrupted into a type of a later version, which we support
            assert real_reply.text == b"ERR Bad data format", bytes(body)
        elif our_reply.text == b"OK":
            assert real_reply.text == b"OK", bytes(body)
            assert digest_of(real_client, b"damaged") == digest_of(our_client, b"damaged"), bytes(
                body
            )
            outcomes["both take"] += 1
        elif real_reply.text == b"OK":
            assert our_reply.text == b"ERR Bad data format"
            known = real_client("TYPE", b"damaged") in {b"stream", b"zset"} or b"\xc3" in body
            assert known, bytes(body)
            outcomes["only Redis takes"] += 1
        else:
            assert our_reply.text == real_reply.text == b"ERR Bad data format", bytes(body)
            outcomes["both refuse"] += 1
    assert outcomes["both refuse"] > 1000
    assert outcomes["both take"] > 200
    assert outcomes["only Redis takes"] < 300
    assert our_client("PING") == b"PONG"


def our_payload(real: CommandClient, ours: CommandClient, name: bytes) -> bytes | None:
    """Copy a key from the real server to ours, and return our DUMP payload for it."""
    ours("RESTORE", name, 0, real("DUMP", name), "REPLACE")
    payload = ours("DUMP", name)
    assert isinstance(payload, bytes)
    return payload


def declares_huge_length(body: bytearray) -> bool:
    """Return whether the payload declares enough elements to stall a real server's allocation."""
    data = bytes(body) + bytes(9)
    written_singly = data[0] in {Type.SET, Type.ZSET, Type.HASH, Type.ZSET_2}
    return written_singly and data[1] in {0x80, 0x81} and read_length(data, 1)[0] > 1 << 20


def corrupt(body: bytearray, random: Random) -> None:
    """Flip bits, change bytes, truncate, and insert bytes."""
    for _ in range(random.choice([1, 1, 2, 5])):
        if not body:
            return
        offset = random.randrange(len(body))
        match random.randrange(5):
            case 0 | 1:
                body[offset] ^= 1 << random.randrange(8)
            case 2:
                body[offset] = random.choice([0, 1, 127, 128, 254, 255, random.randrange(256)])
            case 3:
                del body[offset:]
            case _:
                body[offset:offset] = random.randbytes(random.randrange(1, 4))
