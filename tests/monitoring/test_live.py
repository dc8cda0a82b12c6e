"""The shipped users, flags and rules work with real servers, exporters and Prometheus."""

import re
import signal
import subprocess

import pytest
import redis

from redislab.incidents import incidents
from redislab.worlds.real.ports import free_port
from tests.monitoring import nights, recordings
from tests.monitoring.deployments import Deployment
from tests.monitoring.programs import PAGE, SETTINGS, Exporter, Prometheus, needs_programs
from tests.monitoring.promtool import severities, used_metrics
from tests.monitoring.scenarios import SCENARIOS
from tests.servers import HOST
from tests.versions.advice import VALKEY, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.redis, needs_programs]


@on_every_server(always=[VALKEY])
@pytest.mark.timeout(300)
def test_prometheus_gets_every_metric_sees_a_hung_server_and_fires():
    # One needs a newer exporter than 1.45, and the other CONFIG GET.
    wanted = used_metrics() - {"redis_max_clients", "redis_config_maxclients"}
    with Deployment() as deployment:
        hung = deployment.server()
        hung.process.send_signal(signal.SIGSTOP)
        deployment.sentinels(deployment.replicated()[0])
        broken = deployment.server("cluster-enabled yes")
        (broken.folder / "dump.rdb").mkdir()
        broken.call("BGSAVE")
        prometheus = Prometheus(deployment, {"redis": deployment.targets()})
        for query in (
            'redis_up{instance="node-0"} == 0',
            "redis_sentinel_master_ckquorum_status == 1",
            'ALERTS{alertname="RedisPersistenceFailing",alertstate="firing",severity="page"}',
            *wanted,
        ):
            until(lambda query=query: prometheus.query(query), query, seconds=90)
        assert not prometheus.rule_errors()


@on_every_server()
def test_the_exporters_user_cannot_read_secrets_or_change_anything():
    login = {"username": SETTINGS["REDIS_USER"], "password": SETTINGS["REDIS_PASSWORD"]}
    with Deployment() as deployment:
        master = deployment.master()
        sentinel, *_ = deployment.sentinels(master)
        for node, lines in (
            (master, ["GET key:0", "FLUSHALL", "CONFIG GET masterauth", "SLOWLOG GET", "ACL LIST"]),
            (sentinel, ["SENTINEL FAILOVER shop", "SENTINEL CONFIG GET *", "ACL LIST"]),
        ):
            with redis.Redis(HOST, node.port, **login) as client:
                assert client.info()
                for line in lines:
                    with pytest.raises(redis.exceptions.NoPermissionError):
                        client.execute_command(*line.split())


@pytest.mark.needs("openssl")
@on_every_server()
def test_the_pages_flags_connect_with_tls(tmp_path):
    command = "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=a"
    command += f" -addext subjectAltName=IP:{HOST}"
    subprocess.run(command.split(), cwd=tmp_path, capture_output=True, check=True)
    (flags,) = re.findall(r"(?m)^-tls-.*", PAGE)
    flags, port = re.sub(r"=\w+", f"={tmp_path}/tls", flags), free_port()
    with Deployment() as deployment:
        deployment.server(
            f"tls-port {port}",
            f"tls-cert-file {tmp_path}/tls.crt",
            f"tls-ca-cert-file {tmp_path}/tls.crt",
            f"tls-key-file {tmp_path}/tls.key",
        )
        url = f"rediss://{HOST}:{port}"
        exporter = Exporter(deployment, url, ARGS=f"{SETTINGS['ARGS']} {flags}")
        assert until(lambda: "\nredis_up 1\n" in exporter.get("/metrics"))


@pytest.mark.exhaustive
@on_every_server(always=[])
@pytest.mark.timeout(1200)
def test_every_scenario_fires_exactly_its_alerts():
    fired = {name: each["alerts"] for name, each in recordings.record(SCENARIOS).items()}
    assert {x: fired[x] for x in fired if severities(fired[x]) != SCENARIOS[x].alerts} == {}
    assert min(x for alerts in fired.values() for x in alerts.values()) >= recordings.CALM_SECONDS


@pytest.mark.exhaustive
@pytest.mark.timeout(1200)
def test_with_another_seed_only_incidents_fire_alerts():
    played = nights.record(nights.names(), nights.SEED + 1)
    assert {night.name for night in played if night.alerts} == set(incidents())
    assert all(max(x.alerts.values()) >= x.fault_at for x in played if x.is_incident)
