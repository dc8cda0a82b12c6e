"""Check what the lessons of chapter 1 say about Redis against a real server."""

import subprocess

import pytest
import redis

from book.tools.solutions import read_notebook
from redislab import SingleLab
from redislab.experiments.memory_release import measure_memory_release
from redislab.labs.prompt.magic import run_command
from redislab.lessons.measure.inside_a_key import RECORDED_GROWTH
from tests.book.conftest import ROOT
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.redis


@pytest.fixture
def lab():
    with SingleLab(world="redis", config={"save": ""}) as started:
        yield started


def test_integer_and_nil_replies_have_no_labels_on_the_wire(lab):
    assert lab.exchange(b"INCRBY visits 42\r\n") == b":42\r\n"
    assert lab.exchange(b"GET nothing\r\n") == b"$-1\r\n"


def test_setting_a_password_locks_out_only_new_connections(lab):
    client = lab.client()
    client.config_set("requirepass", "123456")
    assert client.ping()
    commands = ("PING", "INFO", "AUTH", "QUIT", "DBSIZE", "RESET")
    replies = {name: lab.exchange(f"{name}\r\n".encode()) for name in commands}
    client.config_set("requirepass", "")
    allowed = [name for name, reply in replies.items() if b"NOAUTH" not in reply]
    assert allowed == ["AUTH", "QUIT", "RESET"]


def test_server_grows_by_a_little_more_than_memory_usage_reports(lab):
    client = lab.client()
    before = client.info("memory")["used_memory"]
    for start in range(0, 10_000, 100):
        client.mset({f"user:{number:07d}": "x" * 100 for number in range(start, start + 100)})
    growth = (client.info("memory")["used_memory"] - before) / 10_000
    assert client.memory_usage("user:0000042") == 168
    assert 168 < growth < 210


def test_figure_of_a_keys_bytes_matches_memory_usage_at_every_length(lab):
    def usages(client):
        for length in range(5, 251, 5):
            client.set("user:0000042", "x" * length)
            yield client.memory_usage("user:0000042")

    with SingleLab(world="sim") as ours:
        assert list(usages(ours.client())) == list(usages(lab.client()))


def grow(lab, sizes):
    """Yield the encoding and the bytes of lesson 1.3's hash and sorted set at each size."""
    client = lab.client(decode_responses=True)
    for size in sizes:
        items = {f"item:{n}": n for n in range(1, size + 1)}
        client.hset("cart", mapping=items)
        client.zadd("board", items)
        for key in ("cart", "board"):
            yield client.object("encoding", key), client.memory_usage(key, samples=0)


def test_figure_of_growing_collections_has_the_real_encodings_and_bytes(lab):
    recorded = [each for row in RECORDED_GROWTH.values() for each in row]
    assert list(grow(lab, RECORDED_GROWTH)) == [
        (encoding, pytest.approx(size, rel=0.06) if encoding == "skiplist" else size)
        for encoding, size in recorded
    ]


def test_our_server_matches_the_recorded_growth_but_is_low_for_a_skip_list():
    sizes = (128, 129, 512, 513)
    recorded = [each for size in sizes for each in RECORDED_GROWTH[size]]
    with SingleLab("sim") as ours:
        assert list(grow(ours, sizes)) == [
            (name, pytest.approx(0.9 * size, abs=0.05 * size) if name == "skiplist" else size)
            for name, size in recorded
        ]


@on_every_server(always=[REDIS_7, VALKEY])
def test_encodings_change_at_the_limits_in_the_table_and_never_back(advice_server, lab):
    client = lab.client(decode_responses=True)

    def after(command, *arguments):
        client.delete("key")
        client.execute_command(command, "key", *arguments)
        return client.object("encoding", "key")

    is_old = advice_server == REDIS_7
    assert [after("SET", 2**63 - 1), after("SET", 2**63)] == ["int", "embstr"]
    assert not is_old or [after("SET", "x" * n) for n in (44, 45)] == ["embstr", "raw"]
    assert [after("SADD", *range(n)) for n in (512, 513)] == ["intset", "hashtable"]
    assert after("SADD", "a") == ("hashtable" if is_old else "listpack")
    assert after("RPUSH", "a") == ("quicklist" if is_old else "listpack")
    assert [after("HSET", 1, "x" * n) for n in (64, 65)] == ["listpack", "hashtable"]
    assert [after("ZADD", 1, "x" * n) for n in (64, 65)] == ["listpack", "skiplist"]
    (_, packed), _, (_, converted), _ = grow(lab, (512, 513))
    assert converted > 2 * packed
    client.hdel("cart", *client.hkeys("cart")[1:])
    client.zremrangebyrank("board", 1, -1)
    assert [client.object("encoding", x) for x in ("cart", "board")] == ["hashtable", "skiplist"]


def test_full_hash_table_keeps_its_old_buckets_until_lookups_have_moved_them(lab):
    client = lab.client()
    client.hset("cart", mapping=dict.fromkeys(range(1024), "x"))
    for field in range(1024):  # finishes any earlier rehash
        client.hget("cart", field)
    full = client.memory_usage("cart", samples=0)
    client.hset("cart", 1024, "x")
    client.hget("cart", 0)
    both = client.memory_usage("cart", samples=0)
    for field in range(1024):
        client.hget("cart", field)
    assert both - full == pytest.approx(2048 * 8, abs=64)
    assert both - client.memory_usage("cart", samples=0) == 1024 * 8


def test_bitmap_and_hyperloglog_are_small_strings_and_geo_is_a_sorted_set(lab):
    client = lab.client(decode_responses=True)
    client.setbit("today", 999_999, 1)
    client.pfadd("visitors", *range(20_000))
    client.geoadd("shops", (2.35, 48.86, "Paris"))
    for user in (500_000, 999_999):
        client.setbit("grown", user, 1)
    assert client.memory_usage("today") // 1000 == 131
    assert client.memory_usage("grown") // 1000 == 2 * 131
    assert client.memory_usage("visitors") // 1000 == 14
    assert client.pfcount("visitors") == pytest.approx(20_000, rel=3 * 0.0081)
    assert client.type("shops") == "zset"


def test_integer_needs_no_memory_beyond_its_header(lab):
    client = lab.client()
    usages = []
    for value in (1, 1234567890, "abcdefghij"):
        client.set("code", value)
        usages.append(client.memory_usage("code"))
    assert usages[0] == usages[1] < usages[2]


def test_del_takes_no_pattern_so_scan_has_to_find_the_keys(lab):
    client = lab.client()
    client.mset({"user:1": 1, "user:2": 2, "cart:1": 3})
    assert client.delete("user:*") == 0
    client.unlink(*client.scan_iter("user:*"))
    assert client.keys() == [b"cart:1"]


def test_large_hash_loses_most_of_the_saving_but_not_all(lab):
    client = lab.client()
    client.set("user:1000", "a123456789")
    for fields in (100, 2000):
        client.hset(f"users:{fields}", mapping=dict.fromkeys(range(fields), "a123456789"))
    own_key = client.memory_usage("user:1000")
    small, large = (client.memory_usage(f"users:{n}", samples=0) / n for n in (100, 2000))
    assert small < 25
    assert (small + own_key) / 2 < large < own_key


def test_get_benchmark_reads_the_existing_value_whatever_its_payload_option(lab):
    client = lab.client()
    benchmark = ["redis-benchmark", "-h", lab.node.host, "-p", str(lab.node.port), "-n", "2000"]
    subprocess.check_output([*benchmark, "-t", "set"])
    client.config_resetstat()
    report = subprocess.check_output([*benchmark, "-t", "get", "-d", "2048"], text=True)
    assert "2048 bytes payload" in report
    assert 9 <= client.info("stats")["total_net_output_bytes"] / 2000 < 10


def test_redis_py_8_switches_to_resp3_which_has_its_own_nil(lab):
    client = redis.Redis(lab.node.host, lab.node.port)
    with client:
        assert int(client.client_info()["resp"]) == 3
    assert lab.exchange(b"HELLO 3\r\nGET nothing\r\n", silence_s=0.3).endswith(b"\r\n_\r\n")


def test_benchmark_report_has_the_lines_that_the_lesson_explains(lab):
    options = ("-t", "get", "-n", "100")
    address = ("-h", lab.node.host, "-p", str(lab.node.port))
    theirs = subprocess.check_output(["redis-benchmark", *address, *options], text=True)
    header, *_, summary = lab.benchmark(*options).strip().split("\n\n")
    for label in (
        *("requests completed in", "50 parallel clients", "3 bytes payload", "keep alive: 1"),
        *("host configuration", "multi-thread: no", "throughput summary", "latency summary"),
    ):
        assert label in theirs
        assert label in header + summary


@on_every_server(always=[VALKEY])
def test_newer_servers_need_less_memory_for_a_key(advice_server, lab):
    client = lab.client()
    client.set("user:0000042", "x" * 100)
    expected = {REDIS_7: 168, REDIS_8: 144, VALKEY: 128}
    assert client.memory_usage("user:0000042") == expected[advice_server]
    before = client.info("memory")["used_memory"]
    for first in range(0, 16_000, 200):
        client.mset({f"user:{n:07d}": "x" * 10 for n in range(first, first + 200)})
    cost = (client.info("memory")["used_memory"] - before) / 16_000
    assert cost > 80 if advice_server == REDIS_7 else 45 < cost < 75


@on_every_server(always=[VALKEY])
def test_only_valkey_flushes_in_the_background_and_a_synchronous_flush_lowers_rss(
    advice_server, lab
):
    (is_lazy,) = lab.client().config_get("lazyfree-lazy-user-flush").values()
    assert (is_lazy == "yes") == (advice_server == VALKEY)
    *_, thinned, flushed = measure_memory_release()
    assert flushed.resident_mb < 0.8 * thinned.resident_mb


@on_every_server()
def test_first_lessons_commands_get_the_same_replies_as_on_our_server(advice_server, lab):
    cells = read_notebook(ROOT / "notebooks/01-measure/meet-redis.ipynb").cells
    sessions = [cell.source.splitlines() for cell in cells if cell.source.startswith("%%redis")]
    commands = [line for session in sessions for line in session[1:]]
    with SingleLab("sim") as ours:
        for command in commands:
            assert run_command(lab, command) == run_command(ours, command), command
    assert lab.cli("TTL code") == "(integer) -1"
    assert lab.cli("ZRANGE scores 0 1 REV") == '1) "bob"\n2) "cy"'


@on_every_server()
def test_keys_are_gone_after_their_ttl_and_after_a_crash(advice_server, lab):
    client = lab.client()
    client.set("likes", 42)
    client.sadd("visitors", "ada")
    client.expire("visitors", 1)
    client.set("code", 4711, ex=1)
    until(lambda: client.ttl("code") == -2)
    assert client.keys() == [b"likes"]
    lab.kill(lab.node)
    lab.restart(lab.node)
    assert lab.client().keys() == []


@on_every_server(always=[REDIS_8])
def test_activedefrag_returns_pages_unless_the_build_has_another_allocator(advice_server, lab):
    client = lab.client(decode_responses=True)
    defaults = client.config_get("active*")
    assert defaults["activedefrag"] == "no"
    assert defaults["active-defrag-ignore-bytes"] == str(100 * 2**20)
    assert defaults["active-defrag-threshold-lower"] == "10"
    if (reply := lab.cli("CONFIG SET activedefrag yes")) != "OK":
        assert advice_server == REDIS_7
        assert "modified Jemalloc" in reply
        return

    def pages_in_bytes():
        return client.info("memory")["allocator_active"]

    client.eval("for n = 1, 5e4 do redis.call('SET', n, string.rep('x', 500)) end", 0)
    client.eval("for n = 1, 5e4 do if n % 10 > 0 then redis.call('DEL', n) end end", 0)
    until(lambda: client.info("memory")["allocator_frag_bytes"] > 15e6)
    before = pages_in_bytes()
    assert client.info("stats")["active_defrag_hits"] == 0
    client.config_set("active-defrag-ignore-bytes", "1mb")
    until(lambda: pages_in_bytes() < before / 2)
