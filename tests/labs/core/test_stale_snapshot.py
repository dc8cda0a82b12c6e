"""A dead master's snapshot is compared with a replica by its replication offset."""

import pytest

from redislab.labs.core.faults.servers import is_behind

END = b"\xff" + bytes(8)


def snapshot(offset):
    return b"REDIS0010\xfa\x09redis-ver\x067.0.15\xfa\x0brepl-offset" + offset + END


@pytest.mark.parametrize(
    ("stored", "offset"),
    [
        (b"\xc0\x2a", 42),
        (b"\xc1\x34\x12", 0x1234),
        (b"\xc2\x78\x56\x34\x12", 0x12345678),
        (b"\x0a5000000000", 5_000_000_000),
    ],
)
def test_a_snapshot_is_behind_from_the_first_byte_after_its_offset(stored, offset):
    assert not is_behind(snapshot(stored), {"master_repl_offset": offset})
    assert is_behind(snapshot(stored), {"master_repl_offset": offset + 1})


@pytest.mark.parametrize(
    "file",
    [b"REDIS0010" + END, b"REDIS0010\x00\x0brepl-offset\xc0\x2a" + END, b"not an RDB file"],
    ids=["no field", "a key of that name", "damaged"],
)
def test_a_snapshot_without_an_offset_is_behind_any_write(file):
    assert not is_behind(file, {"master_repl_offset": 0})
    assert is_behind(file, {"master_repl_offset": 1})


def test_a_replica_that_never_synced_is_not_ahead():
    replica = {"master_repl_offset": 43, "master_link_down_since_seconds": -1}
    assert not is_behind(snapshot(b"\xc0\x2a"), replica)
