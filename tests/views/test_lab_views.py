"""Tests of the server, RESP, benchmark and stale-read widgets on a running lab.

The server and RESP widgets are tested in all three worlds, and the benchmark dashboard in `sim` and
`live`. In `sim`, all four must run the simulation in the thread of the notebook's cells.
"""

import asyncio
import threading

import pytest

from redislab import ReplicationLab, SingleLab
from redislab.views.lessons.benchmark import BenchmarkDashboard
from redislab.views.lessons.resp import WireView
from redislab.views.lessons.stale_reads import StaleReadMeter
from tests.servers import WORLDS


@pytest.mark.parametrize("world", WORLDS)
def test_server_view_reflects_faults_applied_to_the_node(world):
    with SingleLab(world=world, seed=7) as lab:
        view = lab.view()
        view.watch.write_keys(100)
        lab.pause()
        view.refresh()
        lab.resume()
        lab.kill()
        view.refresh()
        view.watch.restart()
        view.watch.run_for(0.3)
        view.close()
    states = [frame.state for frame in view.recording.frames]
    assert max(state["keys"] for state in states) == 100
    assert any(state["paused"] and state["up"] for state in states)
    assert any(not state["up"] for state in states)
    assert states[-1]["up"]
    assert states[-1]["keys"] == 0
    kinds = [event.kind for event in view.recording.events]
    assert [kind for kind in kinds if kind in {"pause", "resume", "kill"}] == [
        "pause",
        "resume",
        "kill",
    ]


@pytest.mark.parametrize("world", WORLDS)
def test_wire_view_reuses_one_connection_and_reports_a_closed_lab(world):
    with SingleLab(world=world, seed=7) as lab:
        view = WireView(lab)
        assert view.say("SET a 1") == b"+OK\r\n"
        assert view.say("HELLO 3").startswith(b"%7\r\n")
        assert view.say("GET b") == b"_\r\n"
        assert view.say_bytes(b"PING\r\nPING\r\n") == b"+PONG\r\n+PONG\r\n"
        assert len(view.recording.frames) == 8
        messages = []
        view.show_message = messages.append
        view.receive({"command": "GET b"})
    view.receive({"command": "GET b"})  # typed after the lab was closed
    assert messages == ["", "The lab is closed: run its cell again."]
    assert len(view.recording.frames) == 10


@pytest.mark.integration
@pytest.mark.parametrize("world", ["sim", "live"])
def test_dashboard_records_multiple_runs(world):
    with SingleLab(world=world, seed=7) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.6)
        for clients in (2, 4):
            dashboard.start("PING_MBULK", clients=clients)
            dashboard.wait()
    recording = dashboard.recording
    assert [run["label"].split(", ")[1] for run in recording.meta["runs"]] == [
        "2 clients",
        "4 clients",
    ]
    assert {frame.state["run"] for frame in recording.frames} == {0, 1}
    assert recording.frames[-1].state["requests"] > 0


@pytest.mark.parametrize(
    ("test", "reply_bytes"), [("GET", 8192 + 9), ("LRANGE_100", 100 * (8192 + 9))]
)
def test_read_benchmark_uses_the_selected_payload_size(test, reply_bytes):
    with SingleLab(world="sim", seed=1) as lab:
        dashboard = BenchmarkDashboard.of(lab, seconds=0.1)
        dashboard.start(test, clients=1, payload=8192)
        sent = lab.client().info("stats")["total_net_output_bytes"]
        requests = dashboard.recording.frames[-1].state["requests"]
    assert requests > 5
    assert sent / requests == pytest.approx(reply_bytes, rel=0.1)


def test_a_dashboard_in_simulated_time_runs_after_a_kill():
    # Idle clients notice the kill while the load runs; that must not cut the load short.
    with SingleLab(world="sim", seed=1) as lab:
        lab.client().ping()
        lab.kill()
        lab.restart()
        dashboard = BenchmarkDashboard.of(lab, seconds=0.2)
        dashboard.start("GET", clients=3)
    assert dashboard.recording.frames[-1].state["elapsed"] == pytest.approx(0.2, abs=0.02)


@pytest.mark.parametrize(
    ("lab", "make", "label"),
    [
        (SingleLab, SingleLab.view, "write 1,000 keys"),
        (SingleLab, lambda lab: BenchmarkDashboard.of(lab, seconds=0.2), "Start"),
        (ReplicationLab, lambda lab: StaleReadMeter(lab, seconds=0.2), "Measure 0.2 s"),
        (SingleLab, WireView, None),
    ],
)
def test_simulation_commands_run_in_the_cell_thread(lab, make, label):
    """JupyterLab delivers widget messages in a separate thread while a cell runs."""
    thread_ids = []

    async def use_view_in_notebook(simulation):
        view = make(simulation)
        assert view.widget is not None
        if label is None:
            act, args = view._replay._on_message, (None, {"command": "PING"}, [])
        else:
            press = {"type": "press", "control": label}
            act, args = view._replay._on_message, (None, press, [])
        run = simulation.backend.loop.run_forever
        simulation.backend.loop.run_forever = lambda: (
            thread_ids.append(threading.get_ident()),
            run(),
        )
        await asyncio.to_thread(act, *args)
        await asyncio.sleep(0)
        view.close()

    with lab(world="sim") as simulation:
        asyncio.run(use_view_in_notebook(simulation))
    assert thread_ids
    assert set(thread_ids) == {threading.get_ident()}
