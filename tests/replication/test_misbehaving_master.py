"""With a misbehaving master, a replica drops the link, logs why, keeps its data and retries."""

import re

import pytest
import redis

from redislab.wire.resp import bulks
from tests.replication.fake_master import (
    EOF_MARK,
    REPLICA_NAME,
    REPLICATION_ID,
    FakeMasterLab,
    MasterScript,
    ReplicaConnection,
    rdb,
)

VALID_RDB = rdb(theirs="new")
FULLRESYNC = b"+FULLRESYNC %b 100\r\n" % REPLICATION_ID.encode()
CORRUPT_RDB = VALID_RDB[:20] + bytes([VALID_RDB[20] ^ 0xFF]) + VALID_RDB[21:]
BAD_CHECKSUM_RDB = VALID_RDB.replace(b"theirs", b"theirz")
LOAD_MODES = ("disabled", "swapdb")


def reply_to_psync(
    data: bytes, *, hangs_up: bool = False, repeat_forever: bytes = b""
) -> MasterScript:
    """Return a master script that answers PSYNC with these bytes."""

    async def script(connection: ReplicaConnection) -> None:
        await connection.expect(b"PSYNC")
        connection.write(data)
        if repeat_forever:
            await connection.write_forever(repeat_forever)
        if hangs_up:
            connection.close()

    return script


async def well_behaved_master(connection: ReplicaConnection) -> None:
    """A master script that follows the protocol."""
    await connection.expect(b"PSYNC")
    connection.send_full_sync(VALID_RDB)
    connection.send(b"SELECT", b"0")
    connection.send(b"SET", b"more", b"x")
    while True:
        await connection.expect(b"REPLCONF")


# Invalid replies to PSYNC, each with the text that the replica should log.
BAD_REPLIES = {
    "no offset": (b"+FULLRESYNC %b\r\n" % REPLICATION_ID.encode(), "wrong +FULLRESYNC syntax"),
    "a short id": (b"+FULLRESYNC abc 100\r\n", "wrong +FULLRESYNC syntax"),
    "non-numeric offset": (
        b"+FULLRESYNC %b many\r\n" % REPLICATION_ID.encode(),
        "wrong +FULLRESYNC syntax",
    ),
    "a negative offset": (
        b"+FULLRESYNC %b -5\r\n" % REPLICATION_ID.encode(),
        "wrong +FULLRESYNC syntax",
    ),
    "an absurd offset": (
        b"+FULLRESYNC %b %b\r\n" % (REPLICATION_ID.encode(), b"9" * 30),
        "wrong +FULLRESYNC syntax",
    ),
    "no data set": (
        FULLRESYNC + b"garbage\r\n",
        "the first byte is not '$' (we received 'garbage')",
    ),
    "a negative length": (FULLRESYNC + b"$-1\r\n", "announces a data set of '-1' bytes"),
    "non-numeric length": (FULLRESYNC + b"$ten\r\n", "announces a data set of 'ten' bytes"),
    "oversized length": (
        FULLRESYNC + b"$9223372036854775807\r\n",
        "announces a data set of",
    ),
    "50-digit length": (FULLRESYNC + b"$" + b"9" * 50 + b"\r\n", "announces a data set of"),
    "garbage": (FULLRESYNC + b"$10\r\n0123456789", "Wrong signature trying to load DB from file"),
    "unsupported RDB version": (
        FULLRESYNC + b"$%d\r\n%b" % (len(VALID_RDB), VALID_RDB.replace(b"0010", b"0099")),
        "Can't handle RDB format version 99",
    ),
    "corrupt RDB": (
        FULLRESYNC + b"$%d\r\n%b" % (len(CORRUPT_RDB), CORRUPT_RDB),
        "Failed trying to load the MASTER",
    ),
    "a wrong checksum": (
        FULLRESYNC + b"$%d\r\n%b" % (len(BAD_CHECKSUM_RDB), BAD_CHECKSUM_RDB),
        "RDB CRC error",
    ),
    "truncated data set": (
        FULLRESYNC + b"$%d\r\n%b" % (len(VALID_RDB) - 9, VALID_RDB[:-9]),
        "Failed trying to load the MASTER",
    ),
    "extra bytes after the data set": (
        FULLRESYNC + b"$%d\r\n%bmore" % (len(VALID_RDB) + 4, VALID_RDB),
        "there is more than the data set",
    ),
    "unterminated line": (b"x" * 100_000, "line too long"),
}


@pytest.mark.parametrize("load", LOAD_MODES)
@pytest.mark.parametrize("lie", BAD_REPLIES)
def test_invalid_full_sync_is_rejected(lie: str, load: str) -> None:
    reply, logged = BAD_REPLIES[lie]
    with FakeMasterLab(reply_to_psync(reply), config={"repl-diskless-load": load}) as lab:
        lab.run_for(40)
        assert logged in lab.log(REPLICA_NAME)
        assert not lab.is_linked
        assert lab.replica.get("mine") == b"old"
        assert lab.replica.dbsize() == 1
        # Exponential backoff.
        assert [round(pause) for pause in lab.retry_delays[:4]] == [1, 2, 4, 8]
        assert "temp-" not in " ".join(lab.files(REPLICA_NAME))


@pytest.mark.parametrize("load", LOAD_MODES)
def test_sync_succeeds_once_the_master_behaves(load: str) -> None:
    bad_master = reply_to_psync(BAD_REPLIES["corrupt RDB"][0])
    with FakeMasterLab(
        bad_master, bad_master, well_behaved_master, config={"repl-diskless-load": load}
    ) as lab:
        lab.run_for(10)
        assert lab.is_linked
        assert lab.replica.mget("mine", "theirs", "more") == [None, b"new", b"x"]


@pytest.mark.parametrize("load", LOAD_MODES)
@pytest.mark.parametrize("size", [0, 1, 30, len(VALID_RDB) - 1])
def test_truncated_payload_is_requested_again(load: str, size: int) -> None:
    cut = reply_to_psync(
        FULLRESYNC + b"$%d\r\n%b" % (len(VALID_RDB), VALID_RDB[:size]), hangs_up=True
    )
    with FakeMasterLab(cut, config={"repl-diskless-load": load}) as lab:
        lab.run_for(40)
        log = lab.log(REPLICA_NAME)
        assert "I/O error trying to sync with MASTER: connection lost" in log
        assert "Reconnecting to MASTER" in log
        assert lab.replica.get("mine") == b"old"
        assert [round(pause) for pause in lab.retry_delays[:5]] == [0, 1, 2, 4, 8]


@pytest.mark.parametrize("load", LOAD_MODES)
def test_stalled_payload_times_out(load: str) -> None:
    stuck = reply_to_psync(FULLRESYNC + b"$%d\r\n%b" % (2**47, VALID_RDB[:30]))
    with FakeMasterLab(stuck, config={"repl-diskless-load": load}) as lab:
        lab.run_for(15)
        assert "Timeout receiving bulk data from MASTER" in lab.log(REPLICA_NAME)
        assert len(lab.master_connections) == 2
        if load == "disabled":
            assert lab.replica.get("mine") == b"old"
        else:  # a diskless load is in the loading state even while no data arrives
            with pytest.raises(redis.exceptions.BusyLoadingError):
                lab.replica.get("mine")


@pytest.mark.parametrize("load", LOAD_MODES)
@pytest.mark.parametrize("mark", [b"e" * 40, b"f" * 39 + b"e", b"SET x y\r\n" * 5])
def test_wrong_eof_mark_does_not_end_the_payload(load: str, mark: bytes) -> None:
    reply = FULLRESYNC + b"$EOF:" + EOF_MARK + b"\r\n" + VALID_RDB + mark
    with FakeMasterLab(reply_to_psync(reply), config={"repl-diskless-load": load}) as lab:
        lab.run_for(30)
        assert not lab.is_linked
        log = lab.log(REPLICA_NAME)
        if load == "swapdb":
            assert "Replication stream EOF marker is broken" in log
        else:
            assert "Timeout receiving bulk data from MASTER" in log
        lab.replica.execute_command("REPLICAOF", "NO", "ONE")
        assert lab.replica.get("mine") == b"old"


def test_endless_payload_does_not_exhaust_memory() -> None:
    """A diskless load detects garbage immediately; a load via disk stops when the disk is full."""
    garbage = reply_to_psync(
        FULLRESYNC + b"$EOF:" + EOF_MARK + b"\r\n" + VALID_RDB[:9], repeat_forever=b"\x00" * 60_000
    )
    with FakeMasterLab(garbage, config={"repl-diskless-load": "swapdb"}) as lab:
        lab.run_for(10)
        assert "Failed trying to load the MASTER synchronization DB from socket" in lab.log(
            REPLICA_NAME
        )
        assert lab.replica.get("mine") == b"old"
    with FakeMasterLab(garbage, follows=False) as lab:
        lab.disk(REPLICA_NAME).capacity_bytes = 1_000_000
        lab.replica.execute_command("REPLICAOF", "127.0.0.1", lab.find("master").port)
        lab.run_for(10)
        assert re.search("Write error or short write writing to the DB dump", lab.log(REPLICA_NAME))
        assert lab.replica.get("mine") == b"old"
        lab.replica.execute_command("REPLICAOF", "NO", "ONE")
        assert "temp-" not in " ".join(lab.files(REPLICA_NAME))
        assert len(lab.master_connections) > 2


def test_payload_without_rdb_signature_is_rejected_early() -> None:
    """The replica does not wait for the end of a payload that is not an RDB file."""
    endless = reply_to_psync(
        FULLRESYNC + b"$EOF:" + EOF_MARK + b"\r\n", repeat_forever=b"x" * 60_000
    )
    with FakeMasterLab(endless) as lab:
        lab.run_for(3)
        assert "Wrong signature trying to load DB from file" in lab.log(REPLICA_NAME)
        assert lab.replica.get("mine") == b"old"


LOG_BY_PSYNC_REFUSAL = {
    "-NOMASTERLINK Can't SYNC": "Master is currently unable to PSYNC but should be in the future",
    "-LOADING Redis is loading": "Master is currently unable to PSYNC but should be in the future",
    "-ERR unknown command": "Retrying with SYNC...",
    FULLRESYNC.decode()
    + "-ERR BGSAVE failed": "MASTER aborted replication with an error: ERR BGSAVE",
    "+WHAT": "Unexpected reply to PSYNC from master: +WHAT",
    f"+CONTINUE {'b' * 40}": "Master replication ID changed to",
}


@pytest.mark.parametrize("answer", LOG_BY_PSYNC_REFUSAL)
def test_psync_replies_without_a_payload(answer: str) -> None:
    with FakeMasterLab(reply_to_psync(answer.encode() + b"\r\n", hangs_up=True)) as lab:
        lab.run_for(5)
        assert LOG_BY_PSYNC_REFUSAL[answer] in lab.log(REPLICA_NAME)
        assert lab.replica.get("mine") == b"old"
        assert len(lab.master_connections) > 2


# Malformed replication stream bytes, each with the error that the replica should log.
BAD_STREAMS = {
    b"*1\r\n$-5\r\nPING\r\n": "Protocol error (invalid bulk length)",
    b"*x\r\n": "Protocol error (invalid multibulk length)",
    b"*3\r\n+SET\r\n": "Protocol error (expected '$', got '+')",
    b"SET x y\r\n": "Receiving inline protocol from master, master stream corruption?",
    b"*1\r\n$4\r\nPING\r\nSET x y\r\n": "Master using the inline protocol. Desync?",
    b"\xff\xfe\x01\r\n": "Master using the inline protocol. Desync?",
}


@pytest.mark.parametrize("lie", BAD_STREAMS)
def test_protocol_error_in_the_stream_drops_the_link(lie: bytes) -> None:
    """Complete commands before the error are applied, and the replica then asks for a full sync."""

    async def script(connection: ReplicaConnection) -> None:
        await connection.expect(b"PSYNC")
        connection.send_full_sync(VALID_RDB)
        connection.send(b"SET", b"good", b"1")
        connection.write(lie)
        connection.send(b"SET", b"bad", b"1")

    with FakeMasterLab(script) as lab:
        lab.run_for(0.5)
        assert BAD_STREAMS[lie] in lab.log(REPLICA_NAME)
        assert not lab.is_linked
        assert lab.replica.mget("theirs", "good", "bad") == [b"new", b"1", None]
        lab.run_for(20)
        assert lab.master_connections[1].received[-1] == [b"PSYNC", b"?", b"-1"]
        assert [round(pause) for pause in lab.retry_delays[:4]] == [1, 2, 4, 8]


@pytest.mark.parametrize(
    "command",
    [
        b"NOSUCH a b",
        b"SET a",
        b"LPUSH theirs x",
        b"SHUTDOWN NOW",
        b"DEBUG SLEEP 100",
        b"REPLICAOF NO ONE",
        b"SYNC",
        b"PSYNC ? -1",
        b"MONITOR",
        b"CONFIG SET port 1",
        b"BLPOP nothing 0",
        b"CLIENT KILL TYPE normal",
        b"WAIT 1 0",
        b"EVAL return(redis.call('nosuch')) 0",
        b"SELECT 99",
        b"EXEC",
        b"SUBSCRIBE ch",
        b"RESET",
        b"QUIT",
        b"AUTH x",
        b"HELLO 3",
        b"DISCARD",
        b"WATCH a",
    ],
)
def test_unexpected_command_in_the_stream_is_harmless(command: bytes) -> None:
    async def script(connection: ReplicaConnection) -> None:
        await connection.expect(b"PSYNC")
        connection.send_full_sync(VALID_RDB)
        connection.send(b"SELECT", b"0")
        connection.send(*command.split())
        connection.send(b"SET", b"after", b"1")
        connection.send(b"REPLCONF", b"GETACK", b"*")
        while True:
            await connection.expect(b"REPLCONF")

    with FakeMasterLab(script) as lab:
        lab.run_for(2)
        assert lab.is_linked
        assert lab.replica.get("after") == b"1"
        sent = bulks((b"SELECT", b"0")) + bulks(command.split()) + bulks((b"SET", b"after", b"1"))
        acknowledged = [
            words[2] for words in lab.master_connections[0].received if words[1:2] == [b"ACK"]
        ]
        assert b"%d" % (100 + len(sent)) in acknowledged
        assert len(lab.master_connections) == 1


def test_incomplete_transaction_is_not_applied() -> None:
    async def script(connection: ReplicaConnection) -> None:
        await connection.expect(b"PSYNC")
        connection.send_full_sync(VALID_RDB)
        connection.send(b"SET", b"a", b"1")
        connection.send(b"MULTI")
        connection.send(b"SET", b"b", b"1")
        await connection.expect(b"REPLCONF")
        connection.close()

    async def expect_partial_resync(connection: ReplicaConnection) -> None:
        _, _, offset = await connection.expect(b"PSYNC")
        assert int(offset) == 101 + len(bulks((b"SET", b"a", b"1")))
        connection.write(b"+CONTINUE\r\n")
        for words in (b"MULTI", b"SET b 2", b"MULTI", b"NOSUCH", b"SET c 2", b"EXEC", b"SET d 1"):
            connection.send(*words.split())
        while True:
            await connection.expect(b"REPLCONF")

    with FakeMasterLab(script, expect_partial_resync) as lab:
        lab.run_for(5)
        assert lab.is_linked
        # A transaction with an unknown command is not applied either.
        assert lab.replica.mget("a", "b", "c", "d") == [b"1", None, None, b"1"]


def test_silent_master_times_out() -> None:
    async def never_reply(connection: ReplicaConnection) -> None:
        await connection.wait_closed()

    with FakeMasterLab(never_reply) as lab:
        lab.run_for(30)
        assert "Timeout connecting to the MASTER..." in lab.log(REPLICA_NAME)
        assert len(lab.master_connections) >= 2

    async def sync_then_go_silent(connection: ReplicaConnection) -> None:
        await connection.expect(b"PSYNC")
        connection.send_full_sync(VALID_RDB)
        await connection.wait_closed()

    with FakeMasterLab(sync_then_go_silent) as lab:
        lab.run_for(15)
        assert "MASTER timeout: no data nor PING received..." in lab.log(REPLICA_NAME)
        assert lab.replica.get("theirs") == b"new"


def test_rejected_masterauth_is_logged_and_retried() -> None:
    async def script(connection: ReplicaConnection) -> None:
        await connection.expect(b"AUTH")
        connection.write(b"-WRONGPASS invalid username-password pair or user is disabled.\r\n")

    config = {"masterauth": "secret", "masteruser": "somebody"}
    with FakeMasterLab(script, config=config) as lab:
        lab.run_for(3)
        assert "Unable to AUTH to MASTER: -WRONGPASS" in lab.log(REPLICA_NAME)
        assert lab.master_connections[0].received[1] == [b"AUTH", b"somebody", b"secret"]
        assert len(lab.master_connections) >= 2


def test_replica_serve_stale_data() -> None:
    config = {"replica-serve-stale-data": "no"}
    with FakeMasterLab(reply_to_psync(BAD_REPLIES["corrupt RDB"][0]), config=config) as lab:
        lab.run_for(5)
        with pytest.raises(redis.RedisError, match="Link with MASTER is down"):
            lab.replica.get("mine")
        lab.replica.config_set("replica-serve-stale-data", "yes")
        assert lab.replica.get("mine") == b"old"


def test_paused_cron_postpones_the_retry_after_a_backoff() -> None:
    with FakeMasterLab(reply_to_psync(BAD_REPLIES["garbage"][0]), well_behaved_master) as lab:
        lab.wait_until(lambda _: "trying again" in lab.log(REPLICA_NAME), 10, every=0.1)
        lab.replica.execute_command("DEBUG", "PAUSE-CRON", 1)
        lab.run_for(10)
        assert len(lab.master_connections) == 1
        lab.replica.execute_command("DEBUG", "PAUSE-CRON", 0)
        lab.run_for(2)
        assert lab.is_linked
