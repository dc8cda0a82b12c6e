"""Restrictions of a lab from `redislab.attach`: a read-only node list, and identity checks.

The lab starts no nodes, refuses connections to a server that it can no longer identify with INFO,
and matches a replica to a master only by a known replication ID.
"""

from types import SimpleNamespace

import pytest
import redis

from redislab import attach
from redislab.attached.backends import _same_replication_id
from redislab.worlds.base import WorldError
from tests.attached.servers import PASSWORD, url, write_some

pytestmark = pytest.mark.redis


def test_key_prefix_can_be_set_but_the_nodes_cannot(start):
    server = start()
    with attach(server.url) as lab:
        lab.keys_prefix = "mine:"
        write_some(lab)
        assert {key[:5] for key in map(str, server.admin.keys())} == {"mine:"}
        with pytest.raises(AttributeError, match="nodes is read-only"):
            lab.nodes = {}


def test_connection_is_refused_once_info_is_denied(single, add_user):
    add_user(single.entry, "~*", "+@all")
    with attach(url(single.entry.port, login=f"eye:{PASSWORD}")) as lab:
        single.entry.send("ACL", "SETUSER", "eye", "-info")
        with pytest.raises(redis.RedisError, match=r"cannot verify that .* is still redis-1"):
            lab.client("redis-1").ping()


def test_world_starts_no_nodes(single):
    with attach(single.entry.url) as lab, pytest.raises(WorldError):
        lab._backend._world.make_node(None, None, None)


@pytest.mark.parametrize(
    ("ids", "same"), [(("a", "a"), True), (("a", "b"), False), ((None, None), False)]
)
def test_replica_matches_a_master_only_by_a_known_replication_id(ids, same):
    nodes = (SimpleNamespace(info={"master_replid": each}) for each in ids)
    assert _same_replication_id(*nodes) is same
