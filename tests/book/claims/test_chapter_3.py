"""What the lessons on Sentinel say about Redis, checked on real servers."""

import json
import re
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import ReplicationLab, SentinelLab
from redislab.experiments.manual_failover import wait_for_replication
from tests.conventions.source_files import ROOT
from tests.versions.advice import VALKEY, on_every_server

pytestmark = pytest.mark.redis

GET_MASTER = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"


def logged(lab, kind):
    return [event for event in lab.log_events() if event.kind == kind]


@on_every_server()
def test_leader_reports_the_new_master_before_it_logs_switch_master():
    with SentinelLab("redis", sentinels=1, quorum=1, down_after_ms=500) as lab:
        # This replica accepts REPLICAOF but cannot sync, which keeps the failover from ending.
        lab.cut("redis-2", "redis-3")
        old_address = lab.cli(GET_MASTER, "sentinel-1")
        lab.kill("redis-1")
        lab.wait_until(lambda _: logged(lab, "+promoted-slave"), timeout=30)
        assert lab.cli(GET_MASTER, "sentinel-1") != old_address
        assert not logged(lab, "+switch-master")


@on_every_server()
def test_forced_failover_needs_no_other_sentinel_but_ckquorum_does():
    with SentinelLab("redis", replicas=1, sentinels=2, down_after_ms=1000) as lab:
        lab.kill("sentinel-2")
        lab.wait_until(
            lambda _: "NOQUORUM" in lab.cli("SENTINEL CKQUORUM mymaster", "sentinel-1"), timeout=30
        )
        lab.failover("sentinel-1")
        lab.wait_until(lambda state: state.master_name == "redis-2", timeout=30)


@on_every_server()
def test_other_replica_stays_with_the_old_master_after_failover_command():
    with ReplicationLab("redis", replicas=2) as lab:
        old, target, other = lab.nodes.values()
        wait_for_replication(lab, old)
        assert lab.cli(f"FAILOVER TO {target.host} {target.port}", old).strip() == "OK"
        lab.wait_until(lambda state: state.node(target).role == "master", timeout=30)
        lab.cli("SET city Lyon", target)
        lab.wait_until(lambda _: "Lyon" in lab.cli("GET city", other), timeout=30)
        assert lab.snapshot().follower(other).master == old.name


@on_every_server()
def test_promoted_only_replica_rejects_writes_with_min_replicas_to_write():
    with ReplicationLab("redis", replicas=1, config={"min-replicas-to-write": 1}) as lab:
        master, replica = lab.nodes.values()
        lab.kill(master)
        lab.promote(replica)
        assert "NOREPLICAS" in lab.cli("SET city Paris", replica)


@on_every_server()
def test_user_without_key_permissions_downloads_all_keys_with_psync():
    config = {
        "user": "replica-user on >r3plica +psync +replconf +ping",
        "masteruser": "replica-user",
        "masterauth": "r3plica",
    }
    with ReplicationLab("redis", replicas=0, password="123456", config=config) as lab:
        lab.client().set("secret", "42")
        replica = lab.add_replica()
        lab.wait_until(lambda state: state.linked, timeout=30)
        assert lab.client(replica).get("secret") == b"42"
        assert "replica-user" in {client["user"] for client in lab.client().client_list()}


@pytest.mark.parametrize("rewrite", [False, True])
@on_every_server()
def test_second_password_survives_a_restart_only_after_config_rewrite(rewrite):
    with ReplicationLab("redis", replicas=0, password="old") as lab:
        server = lab.master
        lab.cli("ACL SETUSER default >new", server, password="old")
        if rewrite:
            lab.cli("CONFIG REWRITE", server, password="old")
        lab.kill(server)
        lab.restart(server)
        assert lab.cli("AUTH old", server).strip() == "OK"
        assert (lab.cli("AUTH new", server).strip() == "OK") is rewrite


@on_every_server()
def test_command_can_have_run_although_the_client_got_a_connection_error():
    with ReplicationLab("redis", replicas=0) as lab:
        server = lab.master
        client = lab.client(server, retry=Retry(NoBackoff(), 0), socket_timeout=30)
        connection = client.connection_pool.get_connection()
        lab.cut(server, "client", "a->b")
        connection.send_command("INCR", "visits")
        observer = lab.client(server, at="observer")
        lab.wait_until(lambda _: observer.get("visits") == b"1", timeout=30)
        lab.drop(server, "client")
        with pytest.raises(redis.ConnectionError):
            connection.read_response()


@on_every_server()
def test_write_pause_causes_a_failover_but_rejecting_writes_does_not():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1, down_after_ms=2000) as lab:
        old, new = lab.servers
        lab.cli("CONFIG SET min-replicas-to-write 99", old)
        assert "NOREPLICAS" in lab.cli("SET city Paris", old)
        admin = lab.client(old)

        def hello_count():
            return admin.info("commandstats").get("cmdstat_publish", {}).get("calls", 0)

        # Three hello messages span twice down-after.
        enough = hello_count() + 3
        lab.wait_until(lambda _: hello_count() >= enough, timeout=30, every=0.25)
        assert not logged(lab, "+sdown")
        admin.client_pause(60_000, all=False)
        lab.wait_until(lambda _: lab.master == new, timeout=30, every=0.25)


@on_every_server()
def test_sentinel_saves_a_temporary_setting_until_the_next_config_rewrite():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1) as lab:
        # Sentinel sends a replica the same CONFIG REWRITE as a demoted master, but 8 s sooner.
        server = lab.client("redis-2")
        path = Path(server.info()["config_file"])

        def is_saved(_=None):
            return "min-replicas-to-write 99" in path.read_text(encoding="utf-8")

        server.config_set("min-replicas-to-write", 99)
        assert not is_saved()
        lab.failover()
        lab.wait_until(is_saved, timeout=30)
        assert "NOREPLICAS" in lab.cli("SET city Paris", "redis-2")
        assert lab.cli("CONFIG SET min-replicas-to-write 0", "redis-2").strip() == "OK"
        assert is_saved()
        lab.cli("CONFIG REWRITE", "redis-2")
        assert not is_saved()


@on_every_server()
def test_sentinel_keeps_a_master_that_restarts_empty_and_its_replica_copies_it():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1, config={"save": '""'}) as lab:
        master, replica = lab.servers
        lab.cli("SET city Paris", master)
        lab.wait_until(lambda _: "Paris" in lab.cli("GET city", replica), timeout=30)
        lab.kill(master)
        lab.restart(master)
        lab.wait_until(lambda _: "(nil)" in lab.cli("GET city", replica), timeout=30)
        assert lab.master == master


@on_every_server()
def test_sentinel_reconnects_by_itself_after_auth_pass_changes():
    with SentinelLab("redis", replicas=0, sentinels=1, quorum=1, password="123456") as lab:
        if lab.server.version < (7, 0):
            pytest.skip("the lesson reconnects older Sentinels itself")
        admin = lab.client("redis-1")
        admin.acl_log_reset()
        lab.cli("SENTINEL SET mymaster auth-pass 654321", "sentinel-1")
        lab.wait_until(lambda _: admin.acl_log(), timeout=30)
        assert admin.acl_log()[0]["reason"] == "auth"


def edit_config(lab, node, password, edit):
    """Change a server's config file, and restart it."""
    path = Path(lab.client(node, password=password).info()["config_file"])
    lab.kill(node)
    path.write_text(edit(path.read_text(encoding="utf-8")), encoding="utf-8")
    lab.restart(node)


@on_every_server()
def test_edited_requirepass_is_ignored_after_config_rewrite():
    with ReplicationLab("redis", replicas=0, password="old") as lab:
        server = lab.master
        lab.cli("CONFIG REWRITE", server, password="old")
        edit_config(
            lab, server, "old", lambda text: re.sub(r"(?m)^requirepass .*", "requirepass new", text)
        )
        assert "new" in lab.cli("CONFIG GET requirepass", server, password="old")
        assert "WRONGPASS" in lab.cli("AUTH new", server)


@on_every_server()
def test_server_starts_empty_if_appendonly_is_only_added_to_its_file():
    with ReplicationLab("redis", replicas=0) as lab:
        server = lab.master
        lab.cli("SET city Paris", server)
        assert lab.cli("SAVE", server).strip() == "OK"
        edit_config(lab, server, None, lambda text: f"{text}\nappendonly yes\n")
        assert "dump.rdb" in lab.files(server)
        assert lab.client(server).dbsize() == 0


@on_every_server(always=[VALKEY])
def test_the_lessons_acl_rules_are_enough_for_a_failover():
    path = ROOT / "notebooks/03-sentinel/passwords.ipynb"
    cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
    text = "".join(line for cell in cells for line in cell["source"])
    replica, sentinel = re.search(r"(?s)```text\nreplica (.*?)\nSentinel (.*?)```", text).groups()
    users = (f"copier on >copy {replica}", f"watcher on >123456 {' '.join(sentinel.split())}")
    with SentinelLab(
        "redis",
        sentinels=1,
        quorum=1,
        password="123456",
        config={"user": users, "masteruser": "copier", "masterauth": "copy"},
        sentinel_config={"sentinel": ("auth-user mymaster watcher",)},
    ) as lab:
        assert {"copier", "watcher"} < {client["user"] for client in lab.client().client_list()}
        lab.kill("redis-1")
        lab.failover()
        lab.wait_until(lambda _: logged(lab, "+slave-reconf-done"), timeout=60, every=0.25)
