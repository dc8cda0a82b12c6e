"""`SingleLab` behaves the same in the `sim`, `live` and `redis` worlds."""

import asyncio

import pytest
import redis

import redislab
from redislab import SingleLab
from redislab.labs.core.snapshot import Snapshot
from tests.waiting import until

WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]


@pytest.fixture(params=WORLDS)
def lab(request):
    with SingleLab(world=request.param, seed=7) as lab:
        yield lab


def short_timeout_client(lab, **options):
    return lab.client(socket_timeout=1, socket_connect_timeout=1, **options)


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_stock_client_writes_and_reads(lab, protocol):
    client = lab.client(protocol=protocol, decode_responses=True)
    assert client.set("greeting", "hello")
    assert client.get("greeting") == "hello"
    with client.pipeline() as pipeline:
        assert pipeline.incr("n").incr("n").execute() == [1, 2]


@pytest.mark.parametrize("protocol", [2, 3])
def test_pubsub_reaches_a_subscriber(lab, protocol):
    client = lab.client(protocol=protocol)
    with client.pubsub(ignore_subscribe_messages=True) as pubsub:
        pubsub.subscribe("news")
        assert pubsub.get_message(timeout=10) is None
        assert client.publish("news", "one") == 1
        assert pubsub.get_message(timeout=10)["data"] == b"one"
        assert pubsub.get_message(timeout=0.01) is None


def test_an_asyncio_client_runs_on_the_labs_loop(lab):
    async def increment_concurrently():
        client = lab.async_client()
        await client.set("a", 1)
        values = await asyncio.gather(*(client.incr("a") for _ in range(5)))
        await client.aclose()
        return sorted(values)

    assert lab.run(increment_concurrently(), timeout=10) == [2, 3, 4, 5, 6]


def test_cli_output_matches_redis_cli(lab):
    assert lab.cli("SET a 1") == "OK"
    assert lab.cli("INCR a") == "(integer) 2"
    assert lab.cli("GET a") == '"2"'
    assert "used_memory:" in lab.cli("INFO memory")


def test_killed_node_refuses_connections_and_restarts_empty(lab):
    client = lab.client()
    client.set("a", 1)
    lab.kill(lab.node)
    with pytest.raises(redis.ConnectionError):
        client.get("a")
    assert not lab.snapshot().node.up
    lab.restart(lab.node)
    assert client.get("a") is None
    assert [event.kind for event in lab.events] == ["start", "kill", "start"]


def test_scheduled_calls_run_while_the_lab_runs(lab):
    client = short_timeout_client(lab)
    client.set("greeting", "hello")
    lab.after(0.1, lab.kill)
    lab.after(0.2, lab.restart, str(lab.node))
    happened = ["start", "kill", "start"]
    lab.wait_until(lambda _: [event.kind for event in lab.events] == happened, timeout=30)
    assert client.get("greeting") is None
    # A scheduled restart of a running node works like a direct one.
    client.set("greeting", "hello")
    lab.after(0.1, lab.restart)
    lab.wait_until(lambda now: now.node.up and now.node.keys == 0, timeout=30)
    assert client.ping()


def test_run_until_reaches_the_exact_time():
    with SingleLab(world="sim") as lab:
        lab.run_for(0.3)
        moment = 0.982583590868057  # no float added to 0.3 gives this value
        lab.run_until(moment)
        assert lab.now == moment


def test_scheduled_call_may_block(lab):
    seen = []

    def use_lab_in_callback():
        lab.after(0.05, seen.append, "later still")
        short_timeout_client(lab).set("greeting", "hello")
        lab.run_for(0.1)
        seen.append((lab.cli("GET greeting"), lab.snapshot().node.keys))

    began = lab.now
    lab.after(0.1, use_lab_in_callback)
    assert lab.client(socket_timeout=30).blpop("nothing", timeout=0.5) is None
    if lab.world != "sim":  # on a busy machine, the call can outlast BLPOP
        until(lambda: len(seen) == 2)
    assert seen == ["later still", ('"hello"', 1)]
    lab.run_for(max(0.0, began + 0.6 - lab.now))
    assert lab.client().ping()


def test_scheduled_call_may_run_longer_than_the_deadlock_limit():
    with SingleLab(world="sim", max_wait_s=10) as lab:
        client, moments = lab.client(socket_timeout=None), []
        lab.after(1, lambda: (lab.run_for(100), moments.append(lab.now)))
        assert client.blpop("nothing", timeout=5) is None
        assert moments == [101]


def test_error_in_a_scheduled_call_is_printed_and_does_not_stop_the_lab(lab, capfd):
    lab.after(0.05, lab.kill, "nobody")
    lab.run_for(0.3)
    printed = []

    def has_printed_the_error():
        printed.append(capfd.readouterr().err)
        return "no node 'nobody'; available: redis-" in "".join(printed)

    until(has_printed_the_error, lambda: "".join(printed))
    with pytest.raises(TypeError, match=r"lab.after\(5, lab.pause, 'redis-1'\)`, not None"):
        lab.after(1, lab.pause())
    with pytest.raises(
        ValueError, match="seconds must be a non-negative number of seconds, not -1"
    ):
        lab.after(-1, lab.kill)


def test_node_stays_down_if_a_scheduled_restart_fails():
    with SingleLab(world="sim", config={"appendonly": "yes"}) as lab:
        lab.client().set("a", 1)
        lab.kill()
        [damaged] = [
            path for path in lab.backend.files(lab.node.name) if path.endswith(".manifest")
        ]
        lab.backend.put_files(lab.node.name, {damaged: b"garbage"})
        lab.after(1, lab.restart)
        lab.run_for(2)
        assert lab.backend.state(lab.node.name) == "stopped"
        assert "FATAL AOF MANIFEST FILE ERROR" in lab.log()
        with pytest.raises(redis.ConnectionError):
            short_timeout_client(lab).ping()


def test_paused_node_times_out_until_resumed(lab):
    client = short_timeout_client(lab)
    client.set("a", 1)
    lab.pause(lab.node)
    with pytest.raises(redis.TimeoutError):
        client.get("a")
    lab.resume(lab.node)
    assert client.get("a") == b"1"


def test_cut_causes_timeouts_until_healed(lab):
    client = short_timeout_client(lab)
    client.set("a", 1)
    lab.cut("client", lab.node)
    with pytest.raises(redis.TimeoutError):
        client.get("a")
    assert lab.snapshot().node.up
    lab.heal()
    assert client.get("a") == b"1"


def test_delay_adds_latency(lab):
    client = lab.client()
    lab.delay("client", lab.node, 0.05)
    client.ping()
    before = lab.now
    client.ping()
    assert lab.now - before >= 0.1


def test_exchange_of_text_names_the_missing_b(lab):
    with pytest.raises(TypeError, match=r"exchange takes bytes, not 'PING.*put a b before"):
        lab.exchange("PING\r\n")
    assert lab.exchange(bytearray(b"PING\r\n")) == b"+PONG\r\n"


def test_wait_until_returns_the_snapshot_or_shows_the_last(lab):
    lab.client().set("a", 1)
    assert lab.wait_until(lambda now: now.node.keys == 1, timeout=5).node.up
    with pytest.raises(TimeoutError, match="last seen: Snapshot"):
        lab.wait_until(lambda now: now.node.keys == 99, timeout=0.1)
    assert isinstance(lab.snapshot(), Snapshot)


def test_shutdown_is_noticed(lab):
    with pytest.raises(redis.ConnectionError):
        lab.client().execute_command("SHUTDOWN", "NOSAVE")
    assert not lab.wait_until(lambda now: now.node.state == "stopped", timeout=5).node.up
    lab.restart(lab.node)
    assert lab.client().ping()


def test_the_log_can_be_read(lab):
    assert lab.wait_until(lambda _: "Ready to accept" in lab.log(lab.node), timeout=5).node.up


def test_unknown_node_error_lists_the_known_nodes(lab):
    with pytest.raises(KeyError, match=lab.node.name):
        lab.kill("nobody")
    with pytest.raises(KeyError, match="client"):
        lab.cut("nobody", lab.node)
    with pytest.raises(ValueError, match="direction"):
        lab.cut("client", lab.node, direction="sideways")


def test_invalid_arguments_are_rejected_with_clear_messages(lab):
    refusals = {
        "two different hosts, but both are client": lambda: lab.cut("client", "client"),
        "seconds must be a non-negative number of seconds, not '1'": lambda: lab.delay(
            "client", lab.node, "1"
        ),
        "timeout must be a non-negative number": lambda: lab.wait_until(lambda _: True, "1"),
        r"run takes a coroutine, `lab.run\(work\(\)\)`": lambda: lab.run(lab.client),
        "a command must be a string, such as 'SET a 1'": lambda: lab.cli(["SET", "a", "1"]),
        r"retry must be a redis-py Retry, such as Retry\(.*\), not 3": lambda: lab.client(retry=3),
        "must stay inside the node's dir, not '../x'": lambda: lab.put_files({"../x": b""}),
        "must stay inside the node's dir, not '/x'": lambda: lab.put_files({"/x": b""}),
        "SingleLab takes no argument 'replicas'; it takes world, ": lambda: SingleLab(
            lab.world, replicas=2
        ),
        "config must be a mapping": lambda: SingleLab(lab.world, config="maxmemory 10mb"),
    }
    for error_pattern, call in refusals.items():
        with pytest.raises((TypeError, ValueError), match=error_pattern):
            call()
    assert [event.kind for event in lab.events] == ["start"]


@pytest.mark.parametrize("name", [each for each in dir(redislab) if each.endswith("Lab")])
def test_a_setting_of_redis_as_a_keyword_points_to_config(name):
    with pytest.raises(TypeError, match=r"pass config=\{'min-replicas-to-write': 1\}"):
        getattr(redislab, name)(min_replicas_to_write=1)


def test_repr_and_html_work_for_open_and_closed_labs(lab):
    assert lab.node.name in repr(lab)
    assert "<table>" in lab.events._repr_html_()
    assert str(lab.node.port) in lab._repr_html_()
    lab.close()
    lab.close()
    assert repr(lab).endswith("closed>")


def test_unknown_world_error_lists_the_worlds():
    with pytest.raises(ValueError, match="sim, live, redis"):
        SingleLab(world="moon")


@pytest.mark.integration
def test_debug_sleep_with_fractional_milliseconds_returns():
    with SingleLab(world="live", config={"enable-debug-command": "yes"}) as lab:
        client = lab.client(socket_timeout=30)
        for _ in range(20):
            assert client.execute_command("DEBUG", "SLEEP", 0.0024) == b"OK"
