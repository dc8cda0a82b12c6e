"""Check what lesson 1.2 says about the event loop and the I/O threads against real servers."""

import re
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from redislab import SingleLab
from redislab.lessons.measure.benchmark import measure_real_event_loop, ping_behind
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.redis

CLIENTS = 50


def counters_of_a_burst(config):
    """Return how much INFO's counters grow when many sockets are ready at once."""
    config = {"enable-debug-command": "yes", **config}
    with SingleLab("redis", config=config, relayed=False) as lab, ExitStack() as stack:
        address = (lab.node.host, lab.node.port)
        sleeper, *others = [
            stack.enter_context(socket.create_connection(address, 30)) for _ in range(CLIENTS + 1)
        ]
        for each in (sleeper, *others):
            each.sendall(b"PING\r\n")
            assert each.recv(100) == b"+PONG\r\n"
        client = lab.client()
        before = client.info("stats")
        sleeper.sendall(b"DEBUG SLEEP 0.2\r\n")
        for each in others:
            each.sendall(b"GET nothing\r\n")
        assert all(each.recv(100) == b"$-1\r\n" for each in others)
        after = client.info("stats")
    return {name: after[name] - before[name] for name in before if isinstance(before[name], int)}


@on_every_server(always=[REDIS_8])
def test_one_round_serves_many_sockets_with_a_read_and_a_write_for_each(advice_server):
    grown = counters_of_a_burst({})
    assert CLIENTS <= grown["total_reads_processed"] < 1.5 * CLIENTS
    assert CLIENTS <= grown["total_writes_processed"] < 1.5 * CLIENTS
    assert grown["io_threaded_reads_processed"] == grown["io_threaded_writes_processed"] == 0
    if advice_server != REDIS_7:  # which doesn't count its rounds
        assert grown["eventloop_cycles"] < CLIENTS / 2


@on_every_server(always=[REDIS_7, REDIS_8, VALKEY])
def test_io_threads_write_and_only_redis_7_needs_a_setting_to_make_them_read(advice_server):
    config = {"io-threads": 2}
    if advice_server == VALKEY:
        assert counters_of_a_burst(config)["io_threaded_reads_processed"] == 0  # a light load
        config["io-threads-always-active"] = "yes"
    grown = counters_of_a_burst(config)
    assert grown["io_threaded_writes_processed"] > 0
    assert (grown["io_threaded_reads_processed"] > 0) == (advice_server != REDIS_7)
    if advice_server == REDIS_7:
        with SingleLab("redis", config={**config, "io-threads-do-reads": "yes"}) as lab:
            # Its threads read only while a steady stream of replies keeps them awake.
            address = ("-h", lab.node.host, "-p", str(lab.node.port))
            subprocess.check_output(["redis-benchmark", *address, "-t", "get", "-n", "1000"])
            assert lab.client().info("stats")["io_threaded_reads_processed"] > 0


@pytest.mark.skipif(sys.platform != "linux", reason="reads the names of threads from /proc")
@pytest.mark.parametrize("threads", [1, 4])
@on_every_server()
def test_io_threads_counts_the_main_thread_and_background_threads_are_always_there(threads):
    helpers = {f"io_thd_{number}" for number in range(1, threads)}
    with SingleLab("redis", config={"io-threads": threads}) as lab:
        info = lab.client().info("server")

        def names():
            files = Path(f"/proc/{info['process_id']}/task").glob("*/comm")
            return {
                each.read_text(encoding="utf-8").strip().replace("_fsync", "") for each in files
            }

        # A thread names itself once it runs.
        until(lambda: names() >= {"bio_close_file", "bio_aof", "bio_lazy_free", *helpers})
        assert f"io_thd_{threads}" not in names()
    assert info["multiplexing_api"] == "epoll"


@on_every_server()
def test_half_a_request_delays_nobody():
    assert ping_behind(b"GET us", "redis") < 500


@on_every_server()
def test_get_is_a_small_part_of_a_request_and_only_a_running_command_delays_a_ping(capsys):
    measure_real_event_loop()
    figures = re.findall(r"([\d,.]+) [µm]s", capsys.readouterr().out)
    request_us, get_us, behind_blpop, behind_sleep = (float(x.replace(",", "")) for x in figures)
    assert get_us < request_us / 2
    assert behind_blpop < 500 < behind_sleep
