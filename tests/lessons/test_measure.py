"""What the figures and tables of chapter 1 show."""

import pytest

from redislab import SingleLab
from redislab.experiments.memory_release import RECORDED_STEPS
from redislab.lessons.measure import benchmark, first_server, inside_a_key, meet_redis
from redislab.views.resume import resume_recording
from redislab.worlds.programs import own_server
from tests.lessons.openings import closed_afterward, taken_over

SEED = 2


@pytest.mark.end_to_end
def test_shops_queue_grows_without_a_cache_and_is_gone_with_one():
    states = [frame.state for frame in meet_redis.opening_view(SEED).recording.frames]
    slow, fast = ([x for x in states if x["verdict"] == verdict] for verdict in ("bad", "good"))
    assert 0 < slow[0]["database"]["queued"] < slow[-1]["database"]["queued"]
    assert {state["database"]["queued"] for state in fast} == {0}
    assert fast[-1]["hit_rate"] > 0.95
    assert not any("Play" in state["caption"] for state in states)  # they show while it plays


def suggested_replies(view):
    return [view.watch.lab.cli(line) for _, line in view.describe_controls()["cli"]["suggestions"]]


def test_suggested_key_expires_after_a_reader_takes_the_prompt_over():
    view = resume_recording(meet_redis.expiry_prompt(SEED).recording)
    with view.watch.lab as lab:
        assert suggested_replies(view) == ["OK", "(integer) 20", '"4711"']
        assert view.recording.meta["charts"] is False
        view.pass_time(21)
        assert lab.cli("TTL code") == "(integer) -2"


def test_prompt_opens_without_the_clients_of_its_setup():
    view = meet_redis.types_prompt(SEED)
    with view.watch.lab:
        assert view.recording.frames[0].state["clients"] == 0


def test_prompt_has_a_key_of_each_type_until_its_server_crashes():
    view = resume_recording(meet_redis.types_prompt(SEED).recording)
    with view.watch.lab as lab:
        client = lab.client(decode_responses=True)
        assert sorted(map(client.type, client.keys())) == ["hash", "list", "set", "string", "zset"]
        assert not [reply for reply in suggested_replies(view) if reply.startswith("(")]
        view.watch.kill()
        view.watch.restart()
        assert lab.cli("KEYS *") == "(empty array)"


def test_failover_figure_counts_on_from_the_replicas_copy():
    _, crash, failover = meet_redis.failover_figure(SEED).outcomes.values()
    assert '"42"' in crash.sentence
    assert '"43"' in failover.sentence


def test_first_animation_shows_a_request_and_its_reply_before_the_memory():
    *frames, _memory = first_server.opening_view().recording.frames
    messages = ["".join(part["text"] for part in frame.state["segments"]) for frame in frames]
    assert len(messages) == 2
    assert "SET" in messages[0]
    assert "hello" in messages[0]
    assert "OK" in messages[1]


def test_parts_of_a_key_follow_each_other_and_add_up_to_its_memory():
    outcomes = first_server.key_bytes_figure(SEED).outcomes
    for outcome in outcomes.values():
        ends = [bar.start + bar.value for bar in outcome.marks]
        assert [bar.start for bar in outcome.marks] == [0, *ends[:-1]]
        assert f"takes {ends[-1]} bytes" in outcome.sentence
    assert "takes 168 bytes" in outcomes[(100,)].sentence


def test_info_table_has_the_servers_own_values():
    with SingleLab("sim") as lab:
        client, other = lab.client(), lab.client()
        other.ping()
        values = {name: value for name, value, _ in inside_a_key.info_table(client).rows}
        assert values["connected_clients"] == str(client.info()["connected_clients"])
    assert int(values["used_memory_peak"]) >= int(values["used_memory"]) > 0


@pytest.mark.end_to_end
def test_memory_animation_fills_the_server_and_empties_it():
    view = inside_a_key.memory_view(SEED)
    with view.watch.lab:
        keys = [frame.state["keys"] for frame in view.recording.frames]
    assert (keys[0], max(keys), keys[-1]) == (0, 10_000, 0)
    assert view.recording.meta["open"] > keys.index(10_000)
    assert keys[view.recording.meta["open"]] == 0


@pytest.mark.end_to_end
def test_memory_animation_grows_by_half_when_the_keys_double_and_survives_a_takeover():
    with closed_afterward(inside_a_key.memory_view(SEED)) as view:
        recording = view.recording
    used = {frame.state["keys"]: frame.state["used"] for frame in recording.frames}
    assert used[10_000] / used[5000] == pytest.approx(1.5, abs=0.05)
    assert used[0] == pytest.approx(recording.frames[0].state["used"], rel=0.01)
    with taken_over(recording, recording.frames[-1]) as view:
        view.watch.write_keys()
        state, info = view.recorder.last.state, view.lab.snapshot().node.info
        assert view.recording.meta["charts"] == "memory"
        assert (state["keys"], state["used"]) == (1000, info["used_memory"])


def test_memory_table_says_whether_it_was_measured_here():
    recorded = inside_a_key.memory_release_table(RECORDED_STEPS, None)
    assert recorded.caption.startswith("Recorded earlier")
    assert recorded.rows[1] == ("100,000 keys", 19.7, 31.3, 1.6)
    server = own_server()
    measured = inside_a_key.memory_release_table(RECORDED_STEPS, server)
    assert measured.caption == f"Measured on {server}"


def test_only_a_complete_request_stores_the_city(capsys):
    right = r"*3\r\n$3\r\nSET\r\n$4\r\ncity\r\n$5\r\nParis\r\n"
    too_long = right.replace("$5", "$6")
    with SingleLab("sim") as lab:
        assert first_server.try_city_requests(lab, lab.client(), [right, too_long]) == [right]
    assert capsys.readouterr().out == "1. +OK\n2. (no reply: the server is still waiting)\n"


@pytest.mark.end_to_end
def test_pipelining_matters_more_than_the_payload():
    with benchmark.start_lab("sim", SEED) as lab:
        dashboard = benchmark.opening_view(lab, seconds=0.2)
    plain, large, pipelined = (total.throughput for total in dashboard.runs.totals)
    assert large < plain < pipelined / 5


@pytest.mark.end_to_end
def test_more_clients_saturate_the_server_and_then_only_add_latency():
    outcomes = benchmark.clients_figure(benchmark.simulate_clients(SEED)).outcomes
    assert "still idles" in outcomes[(1,)].sentence
    assert "saturated" in outcomes[(30,)].sentence
    assert outcomes[(100,)].marks[1].value > 8 * outcomes[(10,)].marks[1].value


@pytest.mark.end_to_end
def test_only_the_open_loop_shows_the_outage_in_its_p99_and_its_queue():
    runs = benchmark.simulate_outage(SEED)
    p99 = {row[0]: row[3] for row in benchmark.outage_table(*runs).rows}
    assert p99["closed loop"] < 3
    assert p99["open loop"] > 800
    queues = {line.name: max(line.y) for line in benchmark.waiting_chart(*runs).data}
    assert queues["closed loop"] == 0
    assert queues["open loop"] > 300


def test_io_threads_unload_the_main_thread_but_do_not_shorten_a_script():
    outcomes = benchmark.event_loop_figure().outcomes
    times = {
        position: [bar.value for bar in each.marks[-2:]] for position, each in outcomes.items()
    }
    assert times[4, "GET"][0] < times[1, "GET"][0] / 2
    for threads in (1, 4):
        assert times[threads, "a slow script"][1] > 200 > times[threads, "GET"][1]
