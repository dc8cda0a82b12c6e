"""A closed lab rejects every operation, but its logs, events and scenario stay readable."""

import pytest

from redislab import ReplicationLab, RingLab, SentinelLab, SingleLab
from redislab.labs.caches import CacheLab
from redislab.labs.core import registry
from redislab.labs.replication.writer import FixedWriter
from redislab.views.lessons.partition import PartitionView
from redislab.views.lessons.partition_rules import QUESTIONS
from tests.prerequisites import needs

CLOSED_ERROR_PATTERN = r"^the lab is closed; create a new one, or run its cell again$"
LAB_FACTORIES = {
    "single": SingleLab,
    "caches": lambda **options: CacheLab(caches=2, **options),
    "replication": lambda **options: ReplicationLab(replicas=1, **options),
    "sentinel": lambda **options: SentinelLab(replicas=1, sentinels=1, quorum=1, **options),
    "ring": lambda **options: RingLab(shards=2, **options),
}
# Operations of all labs and of specific ones. Each takes the lab, a node and a second host.
OPERATIONS = {
    "kill": lambda lab, node, _: lab.kill(node),
    "power_off": lambda lab, node, _: lab.power_off(node),
    "restart": lambda lab, node, _: lab.restart(node),
    "pause": lambda lab, node, _: lab.pause(node),
    "resume": lambda lab, node, _: lab.resume(node),
    "cut": lambda lab, node, other: lab.cut(node, other),
    "delay": lambda lab, node, other: lab.delay(node, other, 0.1),
    "drop": lambda lab, node, other: lab.drop(node, other),
    "heal": lambda lab, *_: lab.heal(),
    "put_files": lambda lab, node, _: lab.put_files({"a": b""}, node),
    "files": lambda lab, node, _: lab.files(node),
    "run": lambda lab, *_: lab.run(noop()),
    "run_for": lambda lab, *_: lab.run_for(0),
    "after": lambda lab, *_: lab.after(0, print),
    "snapshot": lambda lab, *_: lab.snapshot(),
    "client": lambda lab, node, _: lab.client(node),
    "async_client": lambda lab, node, _: lab.async_client(node),
    "cli": lambda lab, node, _: lab.cli("PING", node),
    "exchange": lambda lab, node, _: lab.exchange(b"PING\r\n", node),
    "measure": lambda lab, node, _: lab.measure("GET", node),
    "benchmark": lambda lab, node, _: lab.benchmark("-t", "get", node=node),
    "partition": lambda lab, node, _: lab.partition([node]),
    "drift": lambda lab, node, _: lab.drift(node, 1.1),
    "jump": lambda lab, node, _: lab.jump(node, 1),
    "view": lambda lab, *_: lab.view(),
    "master": lambda lab, *_: lab.master,
    "replicas": lambda lab, *_: lab.replicas,
    "add_replica": lambda lab, *_: lab.add_replica(),
    "promote": lambda lab, node, _: lab.promote(node),
    "follow": lambda lab, node, other: lab.follow(other, node),
    "router": lambda lab, *_: lab.router(),
    "write_for": lambda lab, *_: lab.write_for(1, 1),
    "repair": lambda lab, *_: lab.repair(),
    "failover": lambda lab, *_: lab.failover(),
    "replica_client": lambda lab, *_: lab.replica_client(),
    "sentinel_client": lambda lab, *_: lab.sentinel_client(),
    "writer": lambda lab, *_: lab.writer(),
    "load": lambda lab, *_: lab.load(),
    "topology": lambda lab, *_: lab.topology(),
    "stats": lambda lab, *_: lab.stats(),
    "add_shard": lambda lab, *_: lab.add_shard(),
    "remove_shard": lambda lab, node, _: lab.remove_shard(node),
    "reload": lambda lab, *_: lab.reload(hash="md5"),
}


async def noop():
    pass


@pytest.fixture(params=["sim", "live", pytest.param("redis", marks=pytest.mark.redis)])
def world(request):
    if request.param == "redis":
        needs("redis-sentinel")
    return request.param


@pytest.mark.parametrize("kind", LAB_FACTORIES)
def test_closed_lab_rejects_every_operation(kind, world):
    if (kind, world) == ("ring", "redis"):
        needs("nutcracker")
    lab = LAB_FACTORIES[kind](world=world)
    lab.snapshot()
    node, *others = lab.nodes
    if kind == "sentinel":
        lab.topology()
    lab.close()
    known = readable_state(lab)
    assert known["log"]
    operations = {name: act for name, act in OPERATIONS.items() if hasattr(type(lab), name)}
    if isinstance(lab, CacheLab):
        del operations["view"]  # it has none, even while it is open
    assert len(operations) >= 21
    for act in operations.values():
        with pytest.raises(RuntimeError, match=CLOSED_ERROR_PATTERN):
            act(lab, node, others[-1] if others else "client")
    assert readable_state(lab) == known
    assert repr(lab).endswith("closed>")


def readable_state(lab):
    """Return everything that stays readable after a lab is closed."""
    name = next(iter(lab.nodes))
    known = {"now": lab.now, "nodes": lab.nodes, "log": lab.log(name), "html": lab._repr_html_()}
    known |= {"events": list(lab.events), "journal": lab.journal.to_json()}
    if not isinstance(lab, CacheLab):
        known |= {"scenario": lab.scenario().to_json(), "code": lab.scenario().code()}
    return known


def test_writers_and_loads_stop_when_the_lab_closes():
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        writer = lab.writer()
        lab.run_for(1)
    with RingLab(shards=1) as ring:
        load = ring.load()
        ring.run_for(1)
    with ReplicationLab(replicas=0) as pair:
        fixed = FixedWriter(pair, pair.master)
    done = lab.actions, ring.actions
    for client in (writer, load, fixed):
        client.stop()
    assert (lab.actions, ring.actions) == done
    assert ", stopped: 10 of 10 " in repr(writer)
    assert ", stopped: " in repr(load)


@pytest.mark.integration
def test_scheduled_call_does_not_run_after_close(capfd):
    done = []
    with SingleLab("live") as lab:
        lab.after(0.05, done.append, 1)
    with SingleLab("sim") as other:
        other.after(1, other.close)
        with pytest.raises(RuntimeError, match=r"^the lab is closed$"):
            other.run_for(2)
    with SingleLab("live") as later:
        later.run_for(0.1)
    assert done == []
    assert capfd.readouterr().err == ""


def test_fork_of_a_closed_lab_belongs_to_the_cell_that_created_it(monkeypatch):
    cell = ["first", 1]
    monkeypatch.setattr(registry, "_cell", lambda: tuple(cell))
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        lab.run_for(1)
    cell[:] = ["second", 2]
    fork, other = lab.fork(), lab.fork(lab.now - 0.5)
    assert not fork.closed
    assert not other.closed
    cell[:] = ["second", 3]
    with lab.fork() as last:
        assert fork.closed
        assert other.closed
        assert last.now == lab.now


def test_fork_made_by_a_view_of_a_closed_lab_closes_with_the_view():
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        view = lab.view()
        lab.run_for(1)
    fork, own = view.fork(lab.now - 0.5), lab.fork()
    assert view.lab is fork
    assert not fork.closed
    view.close()
    assert fork.closed
    lab.close()  # as rerunning its cell does
    assert not own.closed
    own.close()


@pytest.mark.parametrize("world", ["sim", "live"])
def test_views_of_a_closed_lab_keep_their_recording_and_report_the_closed_lab(world):
    with SentinelLab(world=world, replicas=0, sentinels=1, quorum=1) as lab:
        first = lab.view()
        partition_view = PartitionView(lab)
        single = SingleLab(world).view()
        single.watch.lab.close()
    view = lab.view()
    assert view.recording == first.recording
    # In a simulation, a view of a lab with a scenario continues in a new lab; see the next test.
    for each in (partition_view, single) if world == "sim" else (view, partition_view, single):
        for press in buttons_of(each):
            each.panel.set_error()
            press.click()
            assert "The lab is closed" in each.panel.last_error[1], press.description
    messages = []
    partition_view.show_message = messages.append
    partition_view.receive({"answers": dict.fromkeys(QUESTIONS, "both")})
    assert messages == ["The lab is closed; run its cell again."]
    for each in (first, view, partition_view, single):
        each.close()


def test_buttons_continue_in_a_new_lab_after_a_simulation_is_closed():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        view = lab.view()
        lab.run_for(1)
        lab.kill("redis-2")
    buttons = {each.description: each for each in buttons_of(view)}
    messages = []
    view.show_message = messages.append
    buttons["run 1 s"].click()
    assert messages[-1] == "The lab was closed. This is a new one with the same past."
    assert view.panel.last_error == ("", "")
    assert lab.closed
    assert view.lab.now == pytest.approx(lab.now + 1, abs=0.1)
    assert view.lab.backend.state("redis-2") == "killed"
    new = view.lab
    buttons["restart"].click()
    assert view.lab is new
    view.close()  # as rerunning its cell does
    assert new.closed
    buttons["run 1 s"].click()
    assert "The lab is closed; run its cell again" in view.panel.last_error[1]


def buttons_of(view):
    widgets = [each for row in view.controls() for each in getattr(row, "children", ())]
    buttons = [each for each in widgets if type(each).__name__ == "Button"]
    assert buttons
    return buttons
