"""Commands that take time for their work: durations, waiting clients, lazy freeing and faults."""

import asyncio
import json
import math

import pytest

from benchmarks import costs
from benchmarks.cost_probes import FITTED, UNFITTED, command_microseconds, load
from redislab import ReplicationLab, SingleLab, Work
from redislab.server.costs.rates import NANOSECONDS

DATA = json.loads(costs.DATA_FILE.read_text(encoding="utf-8"))
SIZE = 1000
SLOW_US = 10_000  # the default threshold of the slow log


@pytest.fixture
def lab():
    """A lab in which SIZE elements stand for a million."""
    config = {"latency-monitor-threshold": 5, "enable-debug-command": "yes", "save": ""}
    with SingleLab(work=Work(element_scale=1000), config=config) as lab:
        yield lab


def client_with(lab, data):
    client = lab.client(protocol=2)
    load(client, data, SIZE)
    client.slowlog_reset()
    client.execute_command("LATENCY", "RESET")
    return client


def spikes(client):
    return {event.decode(): worst for event, _, _, worst in client.latency_latest()}


def test_rates_are_derived_from_the_stored_measurements():
    assert costs.RATES_FILE.read_text(encoding="utf-8") == costs.rates_source(DATA)
    assert list(NANOSECONDS) == [probe.name for probe in FITTED]


@pytest.mark.integration
def test_model_predicts_real_redis_at_a_size_that_it_was_not_fitted_to():
    size = costs.HELD_OUT_SIZES[0]  # `python -m benchmarks.costs check` takes all of them
    assert all(str(size) not in timings for timings in DATA["fitted"].values())
    rows = costs.compare(DATA, [size])
    assert len(rows) == len(FITTED + UNFITTED)
    assert [row for row in rows if costs.error_factor(*row[2:]) > costs.TOLERANCE] == []


def test_default_work_charges_nothing_for_elements():
    with SingleLab(work=Work()) as lab:
        assert command_microseconds(client_with(lab, "hash"), "HGETALL big") == 0


@pytest.mark.parametrize("scale", [-1, math.inf, math.nan])
def test_invalid_scale_is_rejected(scale):
    with pytest.raises(ValueError, match="element_scale"):
        Work(element_scale=scale)


def test_caller_and_other_clients_wait_for_the_duration_that_is_reported(lab):
    client = client_with(lab, "hash")

    async def timed(connection, delay, *words):
        await connection.ping()
        await asyncio.sleep(delay)
        began = lab.now
        await connection.execute_command(*words)
        return lab.now - began

    async def both():
        first, second = lab.async_client(), lab.async_client()
        return await asyncio.gather(timed(first, 0.01, "DEL", "big"), timed(second, 0.011, "PING"))

    caller, bystander = lab.run(both())
    (entry,) = client.slowlog_get()
    assert entry["command"] == b"DEL big"
    assert caller == pytest.approx(entry["duration"] / 1e6, abs=0.001)
    assert bystander == pytest.approx(caller - 0.001, abs=0.001)
    assert client.info("commandstats")["cmdstat_del"]["usec"] == pytest.approx(
        entry["duration"], abs=1
    )
    assert spikes(client) == {"command": entry["duration"] // 1000}


@pytest.mark.parametrize(
    ("data", "line", "setting"),
    [
        ("hash", "DEL big", "lazyfree-lazy-user-del"),
        ("set", "SET big small", "lazyfree-lazy-server-del"),
        ("zset", "EXPIRE big 0", "lazyfree-lazy-expire"),
        ("keys", "FLUSHALL", "lazyfree-lazy-user-flush"),
        ("hash", "FLUSHDB", "lazyfree-lazy-user-flush"),
    ],
)
def test_lazy_freeing_takes_the_work_off_the_main_thread(lab, data, line, setting):
    assert command_microseconds(client_with(lab, data), line) > SLOW_US
    client = client_with(lab, data)
    client.config_set(setting, "yes")
    assert command_microseconds(client, line) < 10


@pytest.mark.parametrize(
    ("data", "line"),
    [
        ("hash", "UNLINK big"),
        ("hash", "RENAME big other"),
        ("hash", "HLEN big"),
        ("hash", "EXPIRE big 100"),
        ("keys", "FLUSHALL ASYNC"),
        ("keys", "GET element:1"),
    ],
)
def test_constant_time_commands_stay_fast_on_big_data(lab, data, line):
    assert command_microseconds(client_with(lab, data), line) < 10


def test_transaction_takes_the_sum_of_its_commands(lab):
    client = client_with(lab, "set")
    once = command_microseconds(client, "SMEMBERS big")
    client.config_resetstat()
    client.pipeline().smembers("big").smembers("big").execute()
    assert client.info("commandstats")["cmdstat_exec"]["usec"] == pytest.approx(2 * once, abs=3)


def test_big_key_that_expires_stalls_the_server_without_a_slow_log_entry(lab):
    client = client_with(lab, "hash")
    client.pexpire("big", 10)
    lab.run_for(1)
    assert spikes(client)["expire-cycle"] > 25
    assert client.slowlog_get() == []


def test_command_that_finds_a_big_key_expired_pays_for_it_once(lab):
    deleting = command_microseconds(client_with(lab, "hash"), "DEL big")
    client = client_with(lab, "hash")
    client.execute_command("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    client.pexpire("big", 10)
    lab.run_for(1)
    assert command_microseconds(client, "SET big small") == pytest.approx(deleting, rel=0.05)


def test_mass_expiry_takes_a_quarter_of_each_cron_period(lab):
    client = client_with(lab, "expiring")
    lab.run_for(10)
    assert client.dbsize() == 0
    assert 23 <= spikes(client)["expire-cycle"] <= 25


def test_evicting_a_big_key_is_a_latency_event(lab):
    client = client_with(lab, "hash")
    client.config_set("maxmemory-policy", "allkeys-lru", "maxmemory", 1)
    lab.run_for(1)
    assert spikes(client)["eviction-del"] > 25


@pytest.mark.parametrize(("fault", "expected"), [("kill", b""), ("pause", b":1\r\n")])
def test_fault_during_a_slow_command_withholds_its_reply(lab, fault, expected):
    client_with(lab, "hash")

    async def delete():
        reader, writer = await asyncio.open_connection(lab.node.host, lab.node.port)
        writer.write(b"DEL big\r\n")
        reply = await reader.read(100)
        writer.close()
        return reply, lab.now

    began = lab.now
    lab._world.schedule(0.005, lambda: getattr(lab, fault)(lab.node))
    if fault == "pause":
        lab._world.schedule(5, lambda: lab.resume(lab.node))
    reply, ended = lab.run(delete())
    assert reply == expected
    assert (ended - began > 5) == (fault == "pause")


def test_replica_pays_for_a_replicated_delete():
    with ReplicationLab(replicas=1, work=Work(element_scale=1000)) as lab:
        client_with(lab, "hash").delete("big")
        lab.run_for(2)
        stats = lab.client(lab.replicas[0]).info("commandstats")
    assert stats["cmdstat_del"]["usec"] > SLOW_US
