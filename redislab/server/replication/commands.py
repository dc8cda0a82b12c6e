"""Replication commands: REPLICAOF, SLAVEOF, PSYNC, SYNC, REPLCONF, ROLE, WAIT and FAILOVER.

Follows `src/replication.c` of Redis 7.0.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from redislab.engine.arguments import parse_ranged
from redislab.engine.errors import CommandError, syntax_error, trailing_error_text
from redislab.engine.table import Reply, command
from redislab.server.arguments import integer_argument, long_argument
from redislab.server.clients.commands import describe
from redislab.server.replication.replica import Replica, State
from redislab.wire.requests import split_words
from redislab.wire.resp import OK, array, bulk, bulks, integer, simple

if TYPE_CHECKING:
    from redislab.server.clients.client import Client

_PORT_MAX = 65535
_MAX_HOST_BYTES = 256
_FAILING_OVER_ERROR = "ERR REPLICAOF not allowed while failing over."


@command("replicaof", "slaveof")
def replicaof(c: Client, args: list[bytes]) -> Reply:
    """REPLICAOF host port | NO ONE."""
    replication, log = c.node.replication, c.node.log
    if replication.failover.is_active:
        raise CommandError(_FAILING_OVER_ERROR)
    if args[1].lower() == b"no" and args[2].lower() == b"one":
        if replication.is_replica:
            replication.become_master()
            log.notice(f"MASTER MODE enabled (user request from '{describe(c)}')")
        return OK
    if c.is_replica:
        raise CommandError("ERR Command is not valid when client is a replica.")
    port = parse_ranged(args[2], 0, _PORT_MAX, "ERR Invalid master port")
    host = c.node.environment.canonical_host(args[1].decode("utf-8", "surrogateescape"))
    current = replication.replicaside.master
    if current is not None and (current[0].lower(), current[1]) == (host.lower(), port):
        log.notice(
            "REPLICAOF would result into synchronization with the master we are already connected "
            "with. No operation performed."
        )
        return simple(b"OK Already connected to specified master")
    replication.become_replica(host, port)
    log.notice(f"REPLICAOF {host}:{port} enabled (user request from '{describe(c)}')")
    return OK


@command("psync")
def psync(c: Client, args: list[bytes]) -> Reply:
    """PSYNC replicationid offset [FAILOVER]: the client becomes a replica."""
    if c.is_replica:
        return b""
    requested_id = args[1].decode("ascii", "replace")
    if len(args) > 3 and args[3].lower() == b"failover":
        _handle_psync_failover(c, requested_id)
    replica = _check_synchronization(c)
    masterside = c.node.replication.masterside
    try:
        offset = integer_argument(args[2])
    except CommandError:
        c.node.log.warning(
            f"Replica {replica.address} asks for synchronization but with a wrong offset"
        )
        raise
    reply = masterside.try_partial_resync(replica, requested_id, offset)
    if reply is not None:
        return reply
    masterside.start_full_sync(replica)
    return b""


@command("sync")
def sync(c: Client, args: list[bytes]) -> Reply:
    """SYNC: the pre-2.8 protocol, a full sync followed by the stream, without offsets."""
    if not c.is_replica:
        replica = _check_synchronization(c)
        replica.psync = False
        c.node.replication.masterside.start_full_sync(replica)
    return b""


def _check_synchronization(c: Client) -> Replica:
    """Check that a client may start a sync, and return its replica record (`syncCommand`).

    Raises:
        CommandError: The client cannot become a replica at the moment.
    """
    replication, session = c.node.replication, c.session
    if replication.failover.is_active:
        raise CommandError("NOMASTERLINK Can't SYNC while failing over")
    if replication.is_replica and not replication.replicaside.connected:
        raise CommandError("NOMASTERLINK Can't SYNC while not connected with my master")
    assert session is not None, "SYNC is not allowed from scripts"
    if any(session.out or ()) or session.transport.get_write_buffer_size():
        # Pending replies would be mistaken for part of the RDB payload.
        raise CommandError("ERR SYNC and PSYNC are invalid with pending output")
    replica = replication.masterside.get_or_create_replica(c)
    if replica.excluded and not replica.supports_eof:
        raise CommandError("ERR Filtered replica requires EOF capability")
    c.node.log.notice(f"Replica {replica.address} asks for synchronization")
    return replica


def _handle_psync_failover(c: Client, requested_id: str) -> None:
    """Handle PSYNC FAILOVER: promote this replica at its master's request."""
    replication, log = c.node.replication, c.node.log
    log.warning(f"Failover request received for replid {requested_id}.")
    if not replication.is_replica:
        raise CommandError("ERR PSYNC FAILOVER can't be sent to a master.")
    if requested_id.lower() != replication.history.id:
        raise CommandError("ERR PSYNC FAILOVER replid must match my replid.")
    replication.become_master()
    log.notice(f"MASTER MODE enabled (failover request from '{describe(c)}')")


@command("replconf")
def replconf(c: Client, args: list[bytes]) -> Reply:
    """REPLCONF option value [option value ...]: set replica options or acknowledge an offset."""
    if len(args) % 2 == 0:
        raise syntax_error()
    replication = c.node.replication
    for option, value in zip(args[1::2], args[2::2], strict=True):
        name = option.lower()
        if name == b"ack":
            with suppress(CommandError):  # a non-numeric offset is ignored
                replication.masterside.acknowledge(c, integer_argument(value))
            return b""
        if name == b"getack":
            replication.replicaside.acknowledge()
            return b""
        _configure(replication.masterside.get_or_create_replica(c), name, value, option)
    return OK


def _configure(replica: Replica, name: bytes, value: bytes, option: bytes) -> None:
    """Apply one REPLCONF option.

    Raises:
        CommandError: The option is unknown or its value is invalid.
    """
    if name == b"listening-port":
        replica.port = integer_argument(value)
    elif name == b"ip-address":
        if len(value) >= _MAX_HOST_BYTES:
            raise CommandError(
                "ERR REPLCONF ip-address provided by replica instance is too long: "
                f"{len(value)} bytes"
            )
        replica.announced_host = value.decode("utf-8", "replace")
    elif name == b"capa":
        replica.supports_eof |= value.lower() == b"eof"
        replica.supports_psync2 |= value.lower() == b"psync2"
    elif name == b"rdb-only":
        replica.only_rdb = long_argument(value, 0, 1) == 1
    elif name == b"rdb-filter-only":
        filters = split_words(value)
        if filters is None:
            raise CommandError("ERR Missing rdb-filter-only values")
        for word in filters:
            if word.lower() != b"functions":
                raise CommandError(
                    f"ERR Unsupported rdb-filter-only option: {trailing_error_text(word)}"
                )
        replica.excluded = frozenset({"data"} if filters else {"data", "functions"})
    else:
        raise CommandError(f"ERR Unrecognized REPLCONF option: {trailing_error_text(option)}")


@command("role")
def role(c: Client, args: list[bytes]) -> Reply:
    """ROLE: report the role and offset, with the node's replicas or its master."""
    replication = c.node.replication
    side = replication.replicaside
    if side.master is not None:
        host, port = side.master
        offset = replication.history.offset if side.connected else -1
        header = (bulk(b"slave"), bulk(host.encode()), integer(port))
        return array((*header, bulk(side.state_name.encode()), integer(offset)))
    rows = [
        bulks((each.host.encode(), b"%d" % each.port, b"%d" % each.acked))
        for each in replication.masterside.replicas.values()
        if each.state is State.ONLINE
    ]
    return array((bulk(b"master"), integer(replication.history.offset), array(rows)))


@command("wait")
def wait(c: Client, args: list[bytes]) -> Reply:
    """WAIT numreplicas timeout: wait until replicas acknowledge this client's writes."""
    return c.node.replication.waits.wait(c, args[1], args[2])


@command("failover")
def failover(c: Client, args: list[bytes]) -> Reply:
    """FAILOVER [TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]."""
    return c.node.replication.failover.command(args)
