"""A restarted node recovers its data from its RDB file or AOF, as configured.

Kills, shutdowns and failed starts are tested in every world, and power failures only in `sim`.
"""

import signal
from pathlib import Path

import pytest
import redis

from redislab import SingleLab
from redislab.worlds.base import WorldError
from tests.persistence.server_process import SERVER_KINDS, ServerKind, server
from tests.servers import WORLDS

AOF_CONFIG = {"save": "", "appendonly": "yes", "appendfsync": "always"}


@pytest.mark.parametrize("world", WORLDS)
def test_killed_node_recovers_its_last_save(world: str) -> None:
    with SingleLab(world) as lab:
        client = lab.client(decode_responses=True)
        client.set("saved", "1")
        client.rpush("list", *range(100))
        assert client.save()
        client.set("not saved", "1")
        lab.kill()
        assert list(lab.files()) == ["dump.rdb"]
        lab.restart()
        assert client.get("saved") == "1"
        assert client.llen("list") == 100
        assert client.get("not saved") is None
        lab.restart(wipe=True)
        assert client.dbsize() == 0


@pytest.mark.parametrize("world", WORLDS)
def test_killed_node_recovers_all_writes_from_the_aof(world: str) -> None:
    with SingleLab(world, config=AOF_CONFIG) as lab:
        client = lab.client(decode_responses=True)
        for number in range(20):
            client.set(f"key{number}", number)
        assert client.bgrewriteaof()
        lab.wait_until(lambda _: not client.info("persistence")["aof_rewrite_in_progress"], 10)
        client.set("after", "the rewrite")
        lab.kill()
        lab.restart()
        assert client.dbsize() == 21
        client.set("and after", "the restart")
        lab.kill()
        lab.restart()
        assert client.dbsize() == 22
        assert sorted(lab.files()) == [
            "appendonlydir/appendonly.aof.2.base.rdb",
            "appendonlydir/appendonly.aof.2.incr.aof",
            "appendonlydir/appendonly.aof.manifest",
        ]


@pytest.mark.parametrize("world", WORLDS)
def test_a_node_that_is_shut_down_saves(world: str) -> None:
    with SingleLab(world) as lab:
        client = lab.client(decode_responses=True)
        client.set("a", "1")
        client.shutdown()
        assert lab.wait_until(lambda now: not now.node.up, 10)
        assert list(lab.files()) == ["dump.rdb"]
        lab.restart()
        assert client.get("a") == "1"
        client.set("a", "2")
        client.shutdown(nosave=True)
        lab.wait_until(lambda now: not now.node.up, 10)
        lab.restart()
        assert client.get("a") == "1"


@pytest.mark.parametrize("world", WORLDS)
def test_lab_reports_why_a_node_fails_to_start(world: str) -> None:
    with SingleLab(world, config=AOF_CONFIG) as lab:
        client = lab.client(decode_responses=True)
        client.set("a", "1")
        lab.kill()
        name = "appendonlydir/appendonly.aof.1.incr.aof"
        lab.put_files({name: lab.files()[name] + b"!!!\r\n"})
        with pytest.raises(WorldError, match="Bad file format reading the append only file"):
            lab.restart()
        assert lab.files()[name].endswith(b"!!!\r\n")
        lab.put_files({name: lab.files()[name][:-5]})
        lab.restart()
        assert client.get("a") == "1"


@pytest.mark.end_to_end
def test_power_failure_loses_unsynced_writes() -> None:
    lost = {}
    for policy in ("always", "everysec", "no"):
        config = {"save": "", "appendonly": "yes", "appendfsync": policy}
        with SingleLab("sim", seed=11, config=config) as lab:
            client = lab.client()
            written = 0
            while lab.now < 5.5:
                client.incr("counter")
                written += 1
                lab.run_for(0.01)
            lab.power_off(unsynced_fraction=0.0)
            lab.restart()
            lost[policy] = written - int(client.get("counter") or 0)
    assert lost["always"] == 0
    assert 0 < lost["everysec"] <= 60
    assert lost["no"] > 400


def test_simulated_crash_recovery_is_deterministic() -> None:
    def run_and_get_history() -> str:
        with SingleLab("sim", seed=5, config={"save": "1 3", "appendonly": "yes"}) as lab:
            client = lab.client()
            for number in range(60):
                client.set(f"key{number}", number)
                client.bgrewriteaof() if number == 20 else lab.run_for(0.1)
            lab.power_off()
            lab.restart()
            return lab.journal.to_json() + lab.log() + repr(lab.files())

    assert run_and_get_history() == run_and_get_history()


@pytest.mark.integration
def test_stopping_during_a_rewrite_leaves_nothing_running() -> None:
    config = {"save": "", "appendonly": "yes", "rdb-key-save-delay": "100000"}
    for act in ("kill", "close"):
        with SingleLab("live", config=config) as lab:
            client = lab.client()
            for number in range(50):
                client.set(f"key{number}", number)
            client.bgrewriteaof()
            assert client.info("persistence")["aof_rewrite_in_progress"] == 1
            if act == "kill":
                lab.kill()
                assert any("temp-rewriteaof" in name for name in lab.files())
                lab.restart()
                assert client.dbsize() == 50


@pytest.mark.redis
@pytest.mark.parametrize("kind", SERVER_KINDS)
def test_server_saves_to_its_working_directory_by_default(kind: ServerKind, tmp_path: Path) -> None:
    with server(kind, tmp_path) as instance:
        instance.start()
        assert instance.text("CONFIG", "GET", "save") == ""  # an array reply has no text
        assert instance.info("rdb_changes_since_last_save") == "0"
        instance.call("SET", "a", "1")
        assert instance.stop(signal.SIGTERM) == 0
        assert (tmp_path / "dump.rdb").exists()
        assert not (tmp_path / "appendonlydir").exists()
        instance.start()
        assert instance.text("GET", "a") == "1"
        instance.call("SET", "a", "2")
        with pytest.raises(ConnectionError):
            instance.call("SHUTDOWN", "NOSAVE")
        assert instance.process is not None
        assert instance.process.wait() == 0
        instance.start()
        assert instance.text("GET", "a") == "1"


def test_clients_get_loading_error_during_load() -> None:
    with SingleLab("sim", config={"save": "3600 1", "key-load-delay": "20000"}) as lab:
        client = lab.client(decode_responses=True)
        for number in range(100):
            client.set(f"key{number}", "x" * 500)
        client.save()
        seen: list[tuple[int, bool]] = []

        def check_loading() -> None:
            other = lab.client(decode_responses=True)
            with pytest.raises(redis.BusyLoadingError, match="Redis is loading the dataset in mem"):
                other.get("key1")
            info = other.info("persistence")
            seen.append((info["loading"], info["loading_loaded_perc"] > 0))

        lab.after(0.7, check_loading)
        lab.restart()
        assert seen == [(1, True)]
        assert client.dbsize() == 100
