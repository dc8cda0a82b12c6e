"""How a `SlotClient` updates its slot map, with scripted replies in place of nodes."""

import asyncio
from unittest.mock import AsyncMock, MagicMock

import pytest
import redis
from redis.exceptions import AskError, MovedError

from redislab.labs.cluster.slot_client import SlotClient

A, B = ("a", 1), ("b", 2)
SLOT = 12182  # of the key "foo"
MAP = [[SLOT, SLOT, [b"a", 1]]]
MOVED, ASK = MovedError(f"{SLOT} b:2"), AskError(f"{SLOT} b:2")


def scripted(*replies):
    """Return a client whose nodes give these replies in turn, and "asked" after ASKING."""
    node = MagicMock(execute_command=AsyncMock(side_effect=replies), connection_pool=AsyncMock())
    pipeline = MagicMock(execute=AsyncMock(return_value=["OK", "asked"]))
    node.pipeline().__aenter__.return_value = pipeline
    return SlotClient(lambda _: node, [A])


def get(client):
    return asyncio.run(client.execute("foo", "GET", "foo"))


@pytest.mark.parametrize(("redirect", "reply", "owner"), [(MOVED, "x", B), (ASK, "asked", A)])
def test_moved_updates_the_slot_map_and_ask_does_not(redirect, reply, owner):
    client = scripted(MAP, redirect, "x")
    assert get(client) == (reply, B)
    assert (client.slot_map, client.redirects.by_node) == ({SLOT: owner}, {"a:1": 1})


def test_every_fifth_moved_reloads_the_map_and_the_sixteenth_gives_up():
    client = scripted(MAP, *[*[MOVED] * 5, MAP] * 3, MOVED)
    with pytest.raises(redis.RedisError, match="too many"):
        get(client)
    assert (client.redirects.moved, client.redirects.refreshed) == (16, 4)


@pytest.mark.parametrize("error", [redis.ConnectionError, redis.TimeoutError])
@pytest.mark.parametrize("redirects", [[], [MOVED]])
def test_silent_node_is_forgotten_until_the_map_is_reloaded(redirects, error):
    client = scripted(MAP, *redirects, error, MAP, "x")
    with pytest.raises(error):
        get(client)
    assert client.slot_map == {}
    assert (get(client), client.slot_map) == (("x", A), {SLOT: A})
