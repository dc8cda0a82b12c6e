"""The ACL permissions that replicas and Sentinels need, and password rotation without downtime.

The permissions are those listed in the Redis documentation. Real Redis gave the same results.
"""

import pytest
import redis

from redislab import SentinelLab
from tests.servers import WORLDS

REPLICA_ACL_RULES = "+psync +replconf +ping"
SENTINEL_ACL_RULES = (
    "allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info"
    " +client|setname +client|kill +script|kill"
)
# The outcome when Sentinels lack a permission: the lab never settles, it works until a failover is
# needed, or nothing breaks.
NEVER_SETTLES, FAILOVER_FAILS, FAILOVER_WORKS = "never", "late", "well"
OUTCOME_BY_MISSING_RULE = {
    "allchannels": NEVER_SETTLES,
    "+multi": FAILOVER_WORKS,
    "+slaveof": FAILOVER_FAILS,
    "+ping": NEVER_SETTLES,
    "+exec": FAILOVER_FAILS,
    "+subscribe": NEVER_SETTLES,
    "+config|rewrite": FAILOVER_FAILS,
    "+role": FAILOVER_WORKS,
    "+publish": NEVER_SETTLES,
    "+info": NEVER_SETTLES,
    "+client|setname": FAILOVER_WORKS,
    "+client|kill": FAILOVER_FAILS,
    "+script|kill": FAILOVER_WORKS,
}
# Generous, because nodes can be slow on a busy machine (but not in simulated time).
TIMEOUT_SECONDS = 60


def lab_with_acls(world, rules=SENTINEL_ACL_RULES, **options):
    """Return a lab whose replicas and Sentinels authenticate as restricted ACL users."""
    return SentinelLab(
        world=world,
        seed=7,
        password="data",
        down_after_ms=1000,
        failover_timeout_ms=2000,
        config={
            "user": (
                f"replica-user on >r3plica {REPLICA_ACL_RULES}",
                f"sentinel-user on >s3ntry {rules}",
            ),
            "masteruser": "replica-user",
            "masterauth": "r3plica",
        },
        sentinel_config={
            "sentinel": ("auth-user mymaster sentinel-user", "auth-pass mymaster s3ntry")
        },
        **options,
    )


def denied_objects(lab):
    """Return the commands and channels that running servers have denied, per their ACL LOG."""
    running = [node.name for node in lab.snapshot().nodes if node.up]
    logs = [lab.client(name, decode_responses=True).acl_log() for name in running]
    return {each["object"] for log in logs for each in log if each["reason"] != "auth"}


@pytest.mark.parametrize("world", WORLDS[::2])
def test_documented_acls_suffice_and_removing_one_breaks_failover(world):
    with lab_with_acls(world) as lab:
        lab.kill("redis-1")
        lab.wait_until(lambda now: now.master.up, timeout=TIMEOUT_SECONDS)
        assert denied_objects(lab) == set()
        # Twice the failover-timeout must pass before another failover can begin.
        new_master = lab.master
        for node in lab.replicas:
            if lab.backend.state(node.name) == "running":
                lab.cli("ACL SETUSER sentinel-user -config|rewrite", node, password="data")
        lab.run_for(1)
        lab.wait_until(lambda _: try_failover(lab), timeout=TIMEOUT_SECONDS, every=0.5)
        lab.wait_until(
            lambda _: "-failover-abort-slave-timeout" in {event.kind for event in lab.log_events()},
            timeout=TIMEOUT_SECONDS,
        )
        assert lab.master == new_master
        assert denied_objects(lab) == {"config|rewrite"}


def try_failover(lab):
    """Request a failover, and return whether a Sentinel started it."""
    try:
        lab.failover()
    except redis.ResponseError:
        return False
    return True


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("rule", "fate"), OUTCOME_BY_MISSING_RULE.items(), ids=OUTCOME_BY_MISSING_RULE
)
def test_missing_permission_breaks_discovery_or_failover(rule, fate):
    rules = " ".join(each for each in SENTINEL_ACL_RULES.split() if each != rule)
    with lab_with_acls("sim", rules, replicas=1, ready=False) as lab:
        lab.run_for(12)
        assert lab.snapshot().settled == (fate != NEVER_SETTLES)
        if fate != NEVER_SETTLES:
            lab.kill("redis-1")
            lab.run_for(8)
            assert lab.snapshot().master.up == (fate == FAILOVER_WORKS)
        is_unused = rule in {"+role", "+script|kill"}
        assert bool(denied_objects(lab)) != is_unused


@pytest.mark.parametrize("world", WORLDS[::2])
def test_rotation_with_two_passwords_rejects_no_client(world):
    with SentinelLab(world=world, seed=7, password="old", down_after_ms=1000) as lab:

        def on_every_server(command, password):
            for node in lab.servers:
                lab.cli(command, node, password=password)

        def kill_connections_and_count_denials(password):
            """Kill all connections to the servers, and return the number of ACL denials so far."""
            for kind in ("replica", "normal", "pubsub"):
                on_every_server(f"CLIENT KILL TYPE {kind}", password)
            lab.run_for(1.5)
            clients = [lab.client(node, password=password) for node in lab.servers]
            return sum(each["count"] for client in clients for each in client.acl_log())

        on_every_server("ACL SETUSER default >new", "old")
        assert kill_connections_and_count_denials("old") == 0
        on_every_server("CONFIG SET masterauth new", "old")
        for sentinel in lab.sentinels:
            lab.cli("SENTINEL SET mymaster auth-pass new", sentinel)
        assert kill_connections_and_count_denials("old") == 0
        on_every_server("CONFIG SET requirepass new", "old")
        assert kill_connections_and_count_denials("new") == 0
        for node in lab.servers:
            with pytest.raises(redis.AuthenticationError):
                lab.client(node, password="old").ping()
        clients = [lab.client(node, password="new") for node in lab.servers]

        def has_reconnected(now):
            states = [client.info("replication").get("master_link_status") for client in clients]
            return "down" not in states and not any(each.s_down for each in now.sentinels)

        now = lab.snapshot() if world == "sim" else lab.wait_until(has_reconnected, TIMEOUT_SECONDS)
        links = [client.info("replication") for client in clients]
        assert [each["role"] for each in links] == ["master", "slave", "slave"]
        assert [each["master_link_status"] for each in links[1:]] == ["up", "up"]
        assert not any(each.s_down for each in now.sentinels)
