"""Cluster mode for the benchmark: find the masters, and a hash tag for one slot of each.

Follows `fetchClusterConfiguration` in `src/redis-benchmark.c` of Redis 7.0: all keys sent to a
master have the tag of its first slot.
"""

from binascii import crc_hqx
from functools import cache
from itertools import product

from redislab.benchmark.connection import query
from redislab.benchmark.settings import BenchmarkError, Node, Settings

SLOTS = 16384
TAG_LENGTH = 3
_TAG_ALPHABET = "0123456789abcdefghijklmnopqrstuvwxyz"


def fetch_masters(settings: Settings, node: Node) -> tuple[Node, ...]:
    """Return the masters that serve slots, according to one node's CLUSTER NODES.

    Raises:
        ConnectError: If the node is unreachable.
        BenchmarkError: If it is not a cluster node.
    """
    reply = query(settings, node, [b"CLUSTER", b"NODES"])[0]
    text = (reply.text or b"").decode()
    if reply.is_error:
        raise BenchmarkError(
            f"Cluster node {node.host}:{node.port} replied with error:\n{text}\n"
            f"Failed to fetch cluster configuration from {node.host}:{node.port}"
        )
    found = []
    for line in text.splitlines():
        name, address, flags, _, _, _, _, _, *slots = line.split()
        owned = [slot for slot in slots if not slot.startswith("[")]
        if "master" not in flags.split(",") or not owned:
            continue
        host, _, port = address.split("@")[0].split(",")[0].rpartition(":")
        tag = slot_tag(int(owned[0].split("-")[0]))
        found.append(Node(host or node.host, int(port), name, tag))
    return tuple(found)


@cache
def slot_tag(slot: int) -> str:
    """Return a five-character hash tag, including the braces, that hashes to a slot."""
    for letters in product(_TAG_ALPHABET, repeat=TAG_LENGTH):
        tag = "".join(letters)
        if crc_hqx(tag.encode(), 0) % SLOTS == slot:
            return "{" + tag + "}"
    for letters in product(_TAG_ALPHABET + _TAG_ALPHABET.upper(), repeat=TAG_LENGTH):
        tag = "".join(letters)
        if crc_hqx(tag.encode(), 0) % SLOTS == slot:
            return "{" + tag + "}"
    raise AssertionError(f"no tag of {TAG_LENGTH} letters for slot {slot}")
