"""No port, thread, process or temporary directory outlives a lab."""

import asyncio
import contextlib
import gc
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback
import weakref
from pathlib import Path

import pytest

from redislab import ClusterLab, RingLab, SentinelLab, SingleLab, StackLab
from redislab.worlds.base import NodeSpec, WorldError
from tests.labs.pair import KINDS, Pair
from tests.waiting import until

WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]


# The source of a process that opens a lab, for the test that kills that process.
PARENT_PROGRAM = """
import time
from redislab import SingleLab
from tests.labs.pair import Pair
lab = {make}
node = next(iter(lab.nodes.values()))
pid = lab._world.process_id(node.name) if "{world}" == "redis" else 0
lab.put_files({{"dump.rdb": b""}}, node)
print(node.port, pid, lab._world.directory, flush=True)
time.sleep(60)
"""


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def is_running(pid):
    try:
        # The field after the parenthesized program name is Z for a zombie.
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError, ProcessLookupError:
        return False


def redislab_threads():
    return [t.name for t in threading.enumerate() if t.name.startswith("redislab")]


@pytest.fixture(autouse=True)
def wait_for_earlier_view_threads():
    """Wait for earlier tests' view threads, which end at their next poll after the lab closes."""
    until(lambda: "redislab-view" not in redislab_threads())


@pytest.mark.parametrize("world", WORLDS)
def test_with_block_releases_ports_threads_and_directory(world):
    with SingleLab(world=world) as lab:
        lab.client().ping()
        lab.delay("client", lab.node, 0.0)
        port, directory = lab.node.port, getattr(lab._world, "directory", None)
    assert not is_listening(port)
    assert not redislab_threads()
    assert directory is None or not directory.exists()


@pytest.mark.parametrize("world", ["sim", "live"])
def test_closing_a_lab_disconnects_its_cluster_client(world):
    with ClusterLab(world=world, replicas=0) as lab:
        client = lab.client()
        assert client.ping(target_nodes=client.ALL_NODES)
        pools = [node.redis_connection.connection_pool for node in client.get_nodes()]
        connections = [each for pool in pools for each in pool._available_connections]
        assert sum(each._sock is not None for each in connections) >= len(lab.nodes)
    assert [each for each in connections if each._sock is not None] == []


@pytest.mark.parametrize("world", WORLDS)
def test_garbage_collected_lab_closes(world):
    lab = SingleLab(world=world)
    lab.client().ping()
    port = lab.node.port
    del lab
    gc.collect()
    assert not is_listening(port)
    assert not redislab_threads()


@contextlib.contextmanager
def ctrl_c_after(seconds, repeat_interval=None):
    """Send SIGINT after `seconds`, and then every `repeat_interval` seconds."""

    def raise_sigint(_number, frame):
        # Python discards an exception in a finalizer, so let that one finish first.
        if any(each.f_code.co_name == "__del__" for each, _ in traceback.walk_stack(frame)):
            signal.setitimer(signal.ITIMER_REAL, 0.01, repeat_interval or 0)
        else:
            signal.raise_signal(signal.SIGINT)

    before = {
        signal.SIGALRM: signal.signal(signal.SIGALRM, raise_sigint),
        signal.SIGINT: signal.signal(signal.SIGINT, signal.default_int_handler),
    }
    signal.setitimer(signal.ITIMER_REAL, seconds, repeat_interval or 0)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        for number, handler in before.items():
            signal.signal(number, handler)


@pytest.mark.parametrize("world", WORLDS)
def test_lab_is_usable_and_closes_after_an_interrupt(world):
    with SingleLab(world=world) as lab:
        client = lab.client(socket_timeout=None)
        with ctrl_c_after(0.2), pytest.raises(KeyboardInterrupt):
            client.blpop("nothing", timeout=0)
        assert lab.client().ping()
        port = lab.node.port
    assert not is_listening(port)
    assert not redislab_threads()


def test_interrupt_does_not_abort_a_simulation_event_midway():
    with SingleLab() as lab:

        async def run_weakref_callbacks():
            events["begun"] += 1
            for _ in range(100):
                weakref.ref(lab, lambda _: None)  # an exception in this callback would be lost
            events["ended"] += 1

        async def stay_busy_forever():
            signal.setitimer(signal.ITIMER_REAL, 0.01)  # start timing at the first event
            while True:
                await run_weakref_callbacks()
                await asyncio.sleep(0.001)

        for _ in range(10):
            events = {"begun": 0, "ended": 0}
            with ctrl_c_after(60), pytest.raises(KeyboardInterrupt):
                lab.run(stay_busy_forever())
            assert events["begun"] == events["ended"] > 0
            ended = events["ended"]
            lab.run_for(1.0)
            assert events["ended"] == ended, "the coroutine kept running after the interrupt"


def test_interrupt_is_raised_after_the_outer_event_loop_is_restored(monkeypatch):
    async def notebook_cell():
        def interrupt_on_loop_restore(loop):
            if loop is kernel:
                signal.raise_signal(signal.SIGINT)
            before(loop)

        before = asyncio.events._set_running_loop
        with SingleLab() as lab:
            monkeypatch.setattr(asyncio.events, "_set_running_loop", interrupt_on_loop_restore)
            with pytest.raises(KeyboardInterrupt):
                lab.run_for(1)
            monkeypatch.undo()
            assert asyncio.get_running_loop() is kernel

    kernel = asyncio.new_event_loop()
    with contextlib.closing(kernel), ctrl_c_after(60):  # the test raises SIGINT earlier
        kernel.run_until_complete(notebook_cell())


def test_call_delayed_by_an_interrupt_runs_before_time_advances(monkeypatch):
    with SingleLab() as lab:
        loop, moments, pressed = lab.backend.loop, [], []
        stop = loop.stop

        def interrupt_once_then_stop():
            if not pressed:
                pressed.append(True)
                signal.raise_signal(signal.SIGINT)
            stop()

        began = lab.now
        lab.after(1, lambda: moments.append(lab.now))
        monkeypatch.setattr(loop, "stop", interrupt_once_then_stop)
        with ctrl_c_after(60), pytest.raises(KeyboardInterrupt):
            lab.run_for(2)
        assert moments == []
        lab.run_for(5)
        assert moments == [began + 1]


def test_second_interrupt_aborts_an_endless_event():
    async def spin_forever():
        while True:
            pass

    with SingleLab() as lab:
        with ctrl_c_after(0.05, repeat_interval=0.05), pytest.raises(KeyboardInterrupt):
            lab.run(spin_forever())
        assert lab.client().ping()


def inject_faults(lab):
    """Leave a lab with open connections, a written file, a delay, a cut and a killed node."""
    clients = [lab.client(name) for name in lab.nodes]
    for client in clients:
        client.ping()
    lab.reaches("one", "two")
    lab.put_files({"sub/file": b"x"}, "one")
    lab.delay("one", "two", 0.05)
    lab.cut("client", "one")
    lab.kill("two")


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("state", ["whole", "broken", "paused"])
def test_two_node_lab_cleans_up_in_any_state(kind, state):
    with Pair(kind) as lab:
        if state == "broken":
            inject_faults(lab)
        elif state == "paused":
            lab.pause("one")
            lab.client("two").ping()
        known = [(handle.host, handle.port) for handle in lab.nodes.values()]
        own = [lab._world.direct(name) for name in lab.nodes]
        directory = getattr(lab._world, "directory", None)
        if directory is not None:
            assert directory.exists()
    for host, port in [*known, *own]:
        with socket.socket() as probe:
            assert probe.connect_ex((host, port)) != 0
    assert not redislab_threads()
    assert directory is None or not directory.exists()


@pytest.mark.redis
def test_failed_node_start_cleans_up_the_lab():
    lab = Pair("redis")
    directory = lab._world.directory
    with pytest.raises(WorldError, match="nosuchdirective"):
        lab._start(NodeSpec("three", {"nosuchdirective": "1"}))
    assert lab.closed
    assert not redislab_threads()
    assert not directory.exists()


@pytest.mark.integration
def test_live_node_directory_is_removed_on_close():
    with SingleLab(world="live") as lab:
        directory = lab._world.directory
        assert lab.client().config_get("dir") == {"dir": str(directory / lab.node.name)}
        assert [path.name for path in (directory / lab.node.name).iterdir()] == ["redis.conf"]
        assert lab.files() == {}
        lab.put_files({"dump.rdb": b"REDIS"})
        assert lab.files() == {"dump.rdb": b"REDIS"}
    assert not directory.exists()


@pytest.mark.redis
@pytest.mark.parametrize(
    ("world", "make"),
    [
        ("redis", "SingleLab('redis')"),
        ("redis", "Pair('redis')"),
        ("live", "SingleLab('live')"),
    ],
)
def test_killing_the_parent_process_removes_its_servers_and_directory(world, make):
    code = PARENT_PROGRAM.format(world=world, make=make)
    environment = {**os.environ, "PYTHONPATH": str(Path.cwd())}
    with subprocess.Popen(
        [sys.executable, "-c", code], stdout=subprocess.PIPE, env=environment
    ) as parent:
        port, pid, directory = parent.stdout.readline().decode().split()
        assert is_listening(int(port))
        parent.kill()
    until(lambda: not is_listening(int(port)), "the port is still open")
    until(lambda: not Path(directory).exists(), "the directory is still there")
    until(lambda: pid == "0" or not is_running(pid), "the process still runs")


def test_lab_works_inside_a_running_event_loop_and_restores_it():
    async def notebook_cell():
        task = asyncio.current_task()
        with SingleLab(world="sim") as lab:
            client = lab.client()
            client.set("a", 1)

            async def get_key():
                return await lab.async_client().get("a")

            assert lab.run(get_key()) == b"1"
        assert asyncio.current_task() is task
        await asyncio.sleep(0)
        return "on"

    assert asyncio.run(notebook_cell()) == "on"


@pytest.mark.parametrize("kind", [SingleLab, SentinelLab, RingLab, StackLab])
def test_unreferenced_lab_is_freed_without_the_garbage_collector(kind):
    gc.collect()
    gc.disable()  # the collector would also free it, but only later
    try:
        lab = kind(world="sim")
        reference = weakref.ref(lab)
        del lab
        assert reference() is None
    finally:
        gc.enable()


@pytest.mark.parametrize("world", ["sim", "live"])
def test_blocking_call_on_the_labs_own_loop_raises_and_leaves_the_lab_usable(world):
    async def call_on_loop(action):
        action()

    lab = SingleLab(world=world)
    for action in (lab.close, lab.restart, lambda: lab.client().ping(), lambda: lab.cli("PING")):
        with pytest.raises(RuntimeError, match=r"or defer the call with `lab.after\(0, ...\)`$"):
            lab.run(call_on_loop(action))
    assert lab.client().ping()
    lab.close()
    assert not redislab_threads()


@pytest.mark.parametrize("world", WORLDS[1:])
def test_blocked_scheduled_call_ends_when_the_lab_closes(world):
    begun = threading.Event()

    def run_lab_for_a_minute():
        begun.set()
        lab.run_for(60)

    with SingleLab(world=world) as lab:
        lab.after(0, run_lab_for_a_minute)
        assert begun.wait(10)
    assert not redislab_threads()


@pytest.mark.parametrize("world", WORLDS[1:])
def test_node_that_starts_during_close_is_stopped_too(world):
    up = threading.Event()
    with SingleLab(world=world) as lab:
        node = lab.backend._nodes[lab.node.name]
        launch = node.launch

        def launch_and_wait_for_close(**options):
            launch(**options)
            up.set()
            while not lab.closed:
                time.sleep(0.01)
            time.sleep(0.1)  # by then, the lab has stopped the nodes that it knew about

        node.launch = launch_and_wait_for_close
        lab.after(0, lab.restart)
        assert up.wait(10)
    assert not is_listening(lab.node.port)
    assert not redislab_threads()


@pytest.mark.integration
def test_interrupted_lab_startup_leaves_no_threads():
    with ctrl_c_after(0.7), pytest.raises(KeyboardInterrupt) as interrupt:
        SentinelLab(world="live", down_after_ms=1000)
    assert interrupt.traceback, "the traceback keeps the lab alive, as in a notebook"
    assert not redislab_threads()


def test_client_of_a_closed_simulation_raises():
    with SingleLab() as lab:
        client = lab.client()
    with pytest.raises(RuntimeError, match=r"^the lab is closed$"):
        client.ping()
