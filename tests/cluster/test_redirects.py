"""Redirects on a node with a third of the slots, compared with real Redis command by command.

Key `b` is in the node's own slot 3300, `c` in slot 7365 of fake peer `b`, and `a` in slot 15495.
Each line of a scenario is a command. The prefix `2 ` uses a second connection, `> ` sends without
waiting for the reply, `<` reads that reply, and `? ` waits until INFO contains the text.
"""

import re
from contextlib import ExitStack

import pytest

from tests.cluster.fake_peers import NODE_ID_A, NODE_ID_B, call_line, initial_slots, node_with_peers
from tests.differential.harness import show
from tests.servers import HOST, Wire, our_server, real_server
from tests.waiting import until

IMPORT_SLOT_COMMAND = f"CLUSTER SETSLOT 7365 IMPORTING {NODE_ID_B}"
EVAL_GET_COMMAND = "EVAL \"return redis.call('get', KEYS[1])\" 1"
SCENARIOS = {
    "ASKING with a script": f"""
        {IMPORT_SLOT_COMMAND}
        {EVAL_GET_COMMAND} c
        ASKING
        {EVAL_GET_COMMAND} c
        {EVAL_GET_COMMAND} c
        ASKING
        MULTI
        {EVAL_GET_COMMAND} c
        SET c 1
        EXEC
        GET c
    """,
    "ASKING survives a pause": f"""
        {IMPORT_SLOT_COMMAND}
        2 CLIENT PAUSE 60000 WRITE
        ASKING
        > SET c 1
        2 ? blocked_clients:1
        2 CLIENT UNPAUSE
        <
        GET c
    """,
    "ASKING applies to one request": f"""
        {IMPORT_SLOT_COMMAND}
        ASKING
        PING
        GET c
        ASKING
        ASKING
        GET c
        ASKING
        GET a
        GET c
        MULTI
        ASKING
        EVAL "return redis.call('get', 'c')" 0
        EXEC
        GET c
        ASKING
        MULTI
        DISCARD
        GET c
        ASKING
        MULTI
        RESET
        GET c
        ASKING
        MULTI
        GET c
        GET a
        EXEC
        GET c
        ASKING
        BLPOP c 0.01
        GET c
        ASKING
        MGET c {{c}}2
    """,
    "a rejected request clears ASKING": f"""
        {IMPORT_SLOT_COMMAND}
        ASKING
        NONSENSE
        GET c
        ASKING
        GET
        GET c
        ASKING
        CLUSTER NONSENSE
        GET c
        ASKING
        MULTI 1
        GET c
        ASKING
        ASKING 1
        GET c
        ASKING 1
        GET c
        ASKING
        MULTI
        NONSENSE
        SAVE
        GET c
        EXEC 1
        GET c
        ACL SETUSER reader ON NOPASS ~c +get +asking
        AUTH reader x
        ASKING
        SET c 1
        GET c
        ASKING
        GET b
        GET c
        ASKING
        MULTI
        GET c
    """,
    "keys are extracted from invalid requests too": """
        PFMERGE a
        XREAD STREAMS a c 0
        XREAD FOO STREAMS a 0
        ZUNIONSTORE a 0 c
        ZUNIONSTORE a 1 c
        LMPOP 1x a LEFT
        MSET a 1 c
        BLPOP a c
        OBJECT ENCODING a
        SUNSUBSCRIBE a
        SUNSUBSCRIBE
    """,
    "a slot migrates away": f"""
        SET b 1
        CLUSTER SETSLOT 3300 MIGRATING {NODE_ID_B}
        MGET b {{b}}2
        GET {{b}}2
        {EVAL_GET_COMMAND} {{b}}2
        EVAL "return redis.call('get', '{{b}}2')" 1 b
        SPUBLISH b x
        MULTI
        SPUBLISH {{b}}2 x
        EXEC
        MULTI
        GET b
        2 DEL b
        EXEC
    """,
    "blocked clients are redirected": f"""
        > BLPOP b 0
        2 ? blocked_clients:1
        2 CLUSTER SETSLOT 3300 NODE {NODE_ID_B}
        <
        2 CLUSTER SETSLOT 3300 NODE {NODE_ID_A}
        SSUBSCRIBE b
        2 CLUSTER SETSLOT 3300 NODE {NODE_ID_B}
        <
        SSUBSCRIBE b
        GET {{b}}
        2 CLUSTER SETSLOT 3300 NODE {NODE_ID_A}
    """,
    "script keys must be in the transaction's slot": """
        MULTI
        GET b
        EVAL "#!lua\\nreturn redis.call('get', 'f')" 0
        EXEC
        MULTI
        EVAL "#!lua\\nreturn redis.call('get', 'f')" 0
        EVAL "#!lua\\nreturn redis.call('get', 'b')" 0
        EXEC
        EVAL "#!lua\\nreturn redis.call('get', 'f')" 0
        EVAL "#!lua\\nreturn redis.call('get', 'f')" 1 b
    """,
    "the cluster is down": f"""
        CONFIG SET cluster-allow-reads-when-down yes
        MULTI
        SET b 1
        2 CLUSTER DELSLOTS 0
        2 ? cluster_state:fail
        EXEC
        SET b 1
        GET b
        {EVAL_GET_COMMAND} b
        EVAL "return redis.call('set', KEYS[1], 1)" 1 b
        EVAL "#!lua\\nreturn 1" 1 b
        EVAL_RO "#!lua\\nreturn 1" 1 b
        EVAL_RO "#!lua flags=no-writes\\nreturn 1" 1 b
        GET ""
        SPUBLISH b x
        CONFIG SET cluster-allow-reads-when-down no
        GET b
        CLUSTER ADDSLOTS 0
        ? cluster_state:ok
    """,
    "reads from a replica": f"""
        CLUSTER FLUSHSLOTS
        CONFIG SET cluster-require-full-coverage no
        CLUSTER REPLICATE {NODE_ID_B}
        ? cluster_state:ok
        CLUSTER FAILOVER ""
        GET c
        READONLY
        GET c
        GET a
        SET c 1
        EVAL_RO "#!lua\\nreturn 1" 1 c
        MULTI
        GET c
        EXEC
        RESET
        GET c
        SPUBLISH c x
    """,  # must be last, because the node stays a replica
}


@pytest.fixture(scope="module")
def node(start_server, tmp_path_factory):
    """Yield a real Redis node and a redislab node in turn."""
    with node_with_peers(start_server, tmp_path_factory.mktemp("node")) as running:
        running.wait_until_ok()
        yield running


def run_scenario(node, scenario):
    """Run a scenario and return each command with its reply."""
    node.call("FLUSHALL")
    for slot in (3300, 7365):
        node.call(f"CLUSTER SETSLOT {slot} STABLE")
    found = []
    with ExitStack() as stack:
        first, second = (stack.enter_context(Wire(node.address)) for _ in range(2))
        for line in map(str.strip, scenario.strip().splitlines()):
            wire, call = (second, line[2:]) if line.startswith("2 ") else (first, line)
            if call.startswith("> "):
                wire.send(*call[2:].encode().split())
            elif call.startswith("? "):
                until(lambda it=call[2:]: it in node.call("INFO") + node.call("CLUSTER INFO"))
            else:
                found.append((line, show(wire.read()) if call == "<" else call_line(wire, call)))
    return found


@pytest.mark.parametrize("scene", SCENARIOS)
def test_same_replies(scene, node, check_replies):
    lines = [f"{line} -> {reply}" for line, reply in run_scenario(node, SCENARIOS[scene])]
    for name, peer in (("b", node.b), ("c", node.c)):
        lines = [line.replace(f"{HOST}:{peer.port}'", f"<{name}>'") for line in lines]
    check_replies(scene, lines)


def test_readonly_client_flag(node):
    flags = []
    with Wire(node.address) as wire:
        for call in ("READONLY", "RESET", "CLIENT NO-EVICT on", "READONLY", "READWRITE", "RESET"):
            call_line(wire, call)
            flags.append(re.search(r"flags=(\w+)", call_line(wire, "CLIENT INFO"))[1])
    assert flags == ["r", "N", "e", "re", "e", "e"]


@pytest.mark.redis
@pytest.mark.parametrize("server", [real_server, our_server])
def test_bus_connections_count_against_maxclients(server, tmp_path):
    with node_with_peers(server, tmp_path) as node, Wire(node.address) as first:
        until(lambda: "connected_clients:1" in call_line(first, "INFO clients"))
        call_line(first, "CONFIG SET maxclients 6")  # two for each fake peer
        with Wire(node.address) as second:
            assert "PONG" in call_line(second, "PING")
            with Wire(node.address) as third:
                refusal = third.read().text
        assert refusal == b"ERR max number of clients + cluster connections reached"
        assert "rejected_connections:1" in call_line(first, "INFO stats")


@pytest.mark.redis
@pytest.mark.parametrize("server", [real_server, our_server])
def test_migrate_cached_sockets_are_counted(server):
    with server() as source, real_server() as target, Wire(source) as wire:
        for cached in (0, 1, 1):
            assert f"migrate_cached_sockets:{cached}" in call_line(wire, "INFO stats")
            call_line(wire, "SET b 1")
            assert "OK" in call_line(wire, f"MIGRATE {HOST} {target.port} b 0 10000 REPLACE")


@pytest.mark.redis
@pytest.mark.parametrize("server", [real_server, our_server])
def test_rejected_request_clears_client_caching(server):
    with server() as address, Wire(address, 3) as wire:
        call_line(wire, "CLIENT TRACKING on OPTIN")
        still_set = []
        for call in ("NONSENSE", "GET", "CLIENT NONSENSE", "CLIENT ID 1"):
            call_line(wire, "CLIENT CACHING yes")
            call_line(wire, call)
            still_set.append("caching-yes" in call_line(wire, "CLIENT TRACKINGINFO"))
        assert still_set == [False, False, False, True]


@pytest.mark.redis
@pytest.mark.parametrize("server", [real_server, our_server])
@pytest.mark.parametrize("late_ping", [False, True])
def test_promoted_replica_loses_a_slot_that_a_late_ping_omitted(server, late_ping, tmp_path):
    with node_with_peers(server, tmp_path, "--cluster-require-full-coverage", "no") as node:
        node.call("CLUSTER DELSLOTSRANGE 0 5460")
        node.call(f"CLUSTER REPLICATE {NODE_ID_B}")
        if late_ping:
            node.ping(node.b.header(slots=initial_slots(NODE_ID_B) & ~(1 << 7365)))
        node.ping(node.b.header())
        node.call("CLUSTER FAILOVER TAKEOVER")
        until(lambda: "OK" in node.call("SET c 1"))
        assert "cluster_my_epoch:4" in node.call("CLUSTER INFO")
        node.ping(node.b.header())  # the old master is back, with epoch 2
        assert ("MOVED 7365" in node.call("GET c")) == late_ping
        assert ("db0:keys=1" not in node.call("INFO keyspace")) == late_ping
