"""The designs and queues of lessons 7.3 and 7.11, taken from their notebooks, and real Redis."""

import asyncio
import contextlib
import re
from dataclasses import replace

import pytest
import redis

from book.tools.solutions import read_notebook
from redislab import ReplicationLab, SingleLab
from redislab.caching.invalidation import get_with_lease
from redislab.experiments.failed_delete import Change, Design, run_trial
from redislab.lessons.caching._killed_consumers import JOBS, KILLS, JobCounts
from redislab.lessons.caching.queues import claim_figure, kill_consumers
from tests.book.conftest import ROOT
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep

CELLS = [
    cell
    for stem in ("failed-delete", "queues")
    for cell in read_notebook(ROOT / f"notebooks/07-caching/{stem}.ipynb").cells
]
TEXT = "\n".join(cell.source for cell in CELLS)


def read_table():
    """Return the entries of the lesson's comparison, by design and fault."""
    [text] = [cell.source for cell in CELLS if "| design |" in cell.source]
    head, _, *rows = (
        [entry.strip(" *`") for entry in line.split("|")]
        for line in re.findall(r"(?m)^\|(.+)\|$", text)
    )
    return {
        (name, fault): entry
        for name, *entries in rows
        for fault, entry in zip(head[1:], entries, strict=True)
    }


TABLE = read_table()
# The outcomes that only the text, a cell or an answer states.
OUTCOMES = TABLE | {
    ("outbox", "worker crash"): "ok",
    ("cdc", "worker crash"): "ok",
    ("read_through", "short outage"): "stale",
    ("write_through", "short outage"): "stale",
    ("write_behind", "worker crash"): "lost",
    ("write_behind", "failover"): "lost",
}
TRIALS = list(OUTCOMES)


@pytest.fixture(scope="module")
def lesson():
    sources = lesson_code("07-caching/failed-delete") + lesson_code("07-caching/queues")
    return load_definitions(sources, instances_of="Design")


def outcome(design, fault):
    return run_trial(design, fault).outcome


def test_every_design_is_tried_and_the_table_has_every_fault_of_the_text(lesson):
    designs = {name for name, value in lesson.items() if isinstance(value, Design)}
    assert {name for name, _ in OUTCOMES} == designs
    tried = set(re.findall(r'run_trial\(\w+, "([\w ]+)"', TEXT))
    assert tried - {fault for _, fault in TABLE} == {"worker crash"}  # only two have a worker


@pytest.mark.end_to_end
@pytest.mark.parametrize("seed", sweep(range(3), always=[1]))
def test_table_matches_the_simulation(lesson, seed):
    found = {case: run_trial(lesson[case[0]], case[1], seed=seed).outcome for case in TRIALS}
    assert found == OUTCOMES


@pytest.mark.redis
@pytest.mark.parametrize(
    ("name", "fault"),
    sweep(
        TRIALS,
        always=[("plain", "short outage"), ("outbox", "failover"), ("write_behind", "failover")],
    ),
)
def test_table_matches_real_redis(lesson, name, fault):
    trial = run_trial(lesson[name], fault, "redis")
    assert trial.outcome == OUTCOMES[name, fault], trial


def test_last_retry_begins_after_about_one_and_a_half_seconds(lesson):
    calls = run_trial(lesson["retries"], "long outage").calls
    deletes = [call.time for call in calls if call.text.startswith("DEL")]
    assert deletes[-1] - deletes[0] == pytest.approx(1.5, abs=0.1)


def test_background_task_survives_an_outage_but_not_a_crash(lesson):
    async def keep_deleting(cache, key):
        while True:
            with contextlib.suppress(redis.RedisError):
                return await cache.delete(key)

    async def update(cache, db, key, value):
        await db.write(key, value)
        tasks.append(asyncio.create_task(keep_deleting(cache, key)))

    tasks = []
    assert outcome(Design(lesson["get"], update), "long outage") == "ok"
    assert outcome(Design(lesson["get"], update), "writer crash") == "stale"


def test_relay_that_removes_the_row_first_loses_the_delete_in_a_crash(lesson):
    async def swapped(cache, db):
        for row in await db.outbox():
            await db.remove_from_outbox(row.id)
            await cache.delete(row.key)

    assert outcome(replace(lesson["outbox"], worker=swapped), "worker crash") == "stale"


@pytest.mark.parametrize("fault", ["short outage", "writer crash"])
def test_outbox_also_works_with_an_immediate_delete(lesson, fault):
    async def update(cache, db, key, value):
        await lesson["write_with_outbox"](cache, db, key, value)
        with contextlib.suppress(redis.RedisError):
            await cache.delete(key)

    assert outcome(replace(lesson["outbox"], update=update), fault) == "ok"


@pytest.mark.parametrize("name", ["outbox", "cdc"])
def test_lease_stops_the_slow_reader_but_not_the_failover(lesson, name):
    leased = replace(lesson[name], get=get_with_lease)
    assert outcome(leased, "slow reader") == "ok"
    assert outcome(leased, "failover") == "stale"


def test_rewinding_the_log_repairs_a_failover(lesson):
    async def rewind_on_a_new_master(cache, db):
        if cache not in clients:
            clients.append(cache)
            await db.confirm(0)
        await lesson["follow_log"](cache, db)

    clients = []
    assert outcome(replace(lesson["cdc"], worker=rewind_on_a_new_master), "failover") == "ok"


def test_read_through_sends_the_commands_of_cache_aside(lesson):
    plain, library = (run_trial(lesson[name], "none") for name in ("plain", "read_through"))
    assert plain.calls == library.calls


def test_safe_flush_still_loses_an_update_in_a_failover(lesson):
    assert (
        outcome(replace(lesson["write_behind"], worker=lesson["safe_flush"]), "failover") == "lost"
    )


@pytest.mark.redis
def test_key_that_a_failover_brings_back_keeps_its_expiry_time():
    with ReplicationLab("redis", replicas=1) as lab:
        old, new = lab.nodes
        master, replica = lab.client(old), lab.client(new)
        master.set("tea", "$10", ex=60)
        expiry = master.pexpiretime("tea")
        lab.wait_until(lambda _: replica.exists("tea"), 30)
        lab.cut(old, new)
        assert master.delete("tea") == 1
        lab.kill(old)
        lab.promote(new)
        assert (replica.get("tea"), replica.pexpiretime("tea")) == (b"$10", expiry)


@pytest.mark.redis
def test_position_protects_a_key_only_while_it_exists(lesson):
    with SingleLab("redis") as lab:
        cache, client = lab.async_client(), lab.client()

        def value_after(position):
            lab.run(lesson["apply_change"](cache, Change(position, "tea", str(position))))
            return int(client.hget("tea", "value"))

        assert [value_after(position) for position in (9, 10, 9, 10, 8)] == [9, 10, 10, 10, 10]
        assert client.ttl("tea") > 0
        client.expire("tea", 0)
        assert value_after(8) == 8


@pytest.mark.redis
def test_repeating_lpop_drops_another_entry_but_repeating_xack_does_not():
    with SingleLab("redis") as lab:
        client = lab.client()
        client.rpush("list", "saved", "unsaved")
        assert [client.lpop("list") for _ in range(2)] == [b"saved", b"unsaved"]
        saved, _ = (client.xadd("stream", {"value": each}) for each in ("saved", "unsaved"))
        client.xgroup_create("stream", "workers", id="0")
        client.xreadgroup("workers", "worker", {"stream": ">"})
        assert [client.xack("stream", "workers", saved) for _ in range(2)] == [1, 0]
        assert client.xpending("stream", "workers")["pending"] == 1
        with pytest.raises(redis.ResponseError, match="wrong number of arguments"):
            client.delete()


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_killed_consumers_lose_jobs_of_a_list_and_repeat_jobs_of_a_stream(lesson, world):
    assert f"We queue {len(JOBS)} jobs" in TEXT
    assert sorted(KILLS.values()) == ["after"] * 2 + ["before"] * 3
    assert kill_consumers(lesson["from_list"], "list", world) == JobCounts(3, 0, left=0)
    assert kill_consumers(lesson["from_stream"], "stream", world) == JobCounts(0, 2, left=0)


def test_stream_needs_both_the_claim_and_the_late_acknowledgment():
    async def acknowledge_first(queue, name, work):
        for _, [(job_id, fields)] in await queue.xreadgroup("workers", name, {"jobs": ">"}, 1):
            await queue.xack("jobs", "workers", job_id)
            await work(fields["job"])

    async def never_claim(queue, name, work):
        for _, [(job_id, fields)] in await queue.xreadgroup("workers", name, {"jobs": ">"}, 1):
            await work(fields["job"])
            await queue.xack("jobs", "workers", job_id)

    assert kill_consumers(acknowledge_first, "stream") == JobCounts(3, 0, left=0)
    assert repr(kill_consumers(never_claim, "stream")) == (
        "20 jobs, 3 lost, 0 repeated. Still in the queue: 5."
    )


def test_killed_consumer_cannot_put_its_job_back():
    async def put_back(queue, _name, work):
        job = await queue.lpop("jobs")
        try:
            await work(job)
        except BaseException:
            await queue.lpush("jobs", job)
            raise

    assert kill_consumers(put_back, "list") == JobCounts(3, 0, left=0)


def add_job(client):
    client.xgroup_create("jobs", "workers", id="0", mkstream=True)
    return client.xadd("jobs", {"job": "email"})


@pytest.mark.redis
def test_slow_consumers_job_is_claimed_and_trimming_drops_it_unfinished():
    with SingleLab("redis") as lab:
        client = lab.client()
        job_id = add_job(client)
        client.xreadgroup("workers", "slow", {"jobs": ">"})
        assert client.xautoclaim("jobs", "workers", "other", 60_000)[1] == []
        lab.wait_until(lambda _: client.xautoclaim("jobs", "workers", "other", 10)[1], 30)
        [pending] = client.xpending_range("jobs", "workers", "-", "+", 10)
        assert (pending["message_id"], pending["times_delivered"]) == (job_id, 2)
        client.xadd("jobs", {"job": "later"})
        client.xtrim("jobs", maxlen=1, approximate=False)
        assert client.xautoclaim("jobs", "workers", "other", 0)[1:] == [[], [job_id]]


@pytest.mark.redis
def test_claim_looks_at_ten_pending_entries_for_each_job_and_continues_at_its_cursor():
    with SingleLab("redis") as lab:
        client = lab.client()
        *_, abandoned = add_job(client), *(client.xadd("jobs", {"job": n}) for n in range(10))
        client.xreadgroup("workers", "busy", {"jobs": ">"})
        client.xclaim("jobs", "workers", "crashed", 0, [abandoned], idle=120_000)
        cursor, jobs, *_ = client.xautoclaim("jobs", "workers", "other", 60_000, count=1)
        assert (cursor, jobs) == (abandoned, [])
        for options in ({"count": 2}, {"count": 1, "start_id": cursor}):
            [(job_id, _)] = client.xautoclaim("jobs", "workers", "other", 60_000, **options)[1]
            assert job_id == abandoned
            client.xclaim("jobs", "workers", "crashed", 0, [abandoned], idle=120_000)


@pytest.mark.parametrize(("min_idle", "first_worker"), claim_figure().outcomes)
def test_claim_figure_sends_the_emails_that_two_workers_send(min_idle, first_worker):
    async def work(job_id, *, crashes=False):
        if not crashes:
            await asyncio.sleep(4)
            sent.append(lab.now - start)
            await queue.xack("jobs", "workers", job_id)

    async def claim():
        while (await queue.xpending("jobs", "workers"))["pending"]:
            for job_id, _ in (await queue.xautoclaim("jobs", "workers", "2", min_idle * 1000))[1]:
                await work(job_id)
            await asyncio.sleep(0.1)

    async def run_both(job_id):
        await queue.xreadgroup("workers", "1", {"jobs": ">"})
        await asyncio.gather(work(job_id, crashes=first_worker == "crashes"), claim())

    with SingleLab() as lab:
        queue, sent, start = lab.async_client(), [], lab.now
        lab.run(run_both(add_job(lab.client())))
    emails = claim_figure().outcomes[min_idle, first_worker].marks[-1]
    assert sent == pytest.approx([at for at, _ in emails.ticks], abs=0.2)


@pytest.mark.redis
def test_acknowledged_job_stays_in_the_stream_until_an_allkeys_policy_evicts_it(lesson):
    with SingleLab("redis") as lab:
        client = lab.client()
        add_job(client)
        queue = lab.async_client(decode_responses=True)
        lab.run(lesson["from_stream"](queue, "worker", lambda _: asyncio.sleep(0)))
        assert client.xpending("jobs", "workers")["pending"] == 0
        client.config_set("maxmemory-policy", "noeviction", "maxmemory", 1)
        assert client.xlen("jobs") == 1
        client.config_set("maxmemory-policy", "allkeys-lru")
        lab.wait_until(lambda _: not client.exists("jobs"), 30)


@pytest.mark.redis
def test_failover_and_restart_lose_an_acknowledged_xadd():
    with ReplicationLab("redis", replicas=1) as lab:
        old, new = lab.nodes
        lab.cut(old, new)
        assert add_job(lab.client(old))
        lab.kill(old)
        lab.promote(new)
        assert lab.client(new).xlen("jobs") == 0
        lab.restart(old)
        assert lab.client(old).xlen("jobs") == 0


@pytest.mark.redis
def test_several_workers_move_each_due_job_once_and_no_job_early():
    [script] = re.findall(r"(?s)```lua\n(.*?)```", TEXT)
    with SingleLab("redis") as lab:
        client, queue = lab.client(decode_responses=True), lab.async_client()
        now, _ = client.time()
        due = {f"email:{number}": now - number for number in range(250)}
        client.zadd("delayed", due | {"tomorrow": now + 86_400})

        async def poll_together():
            await asyncio.gather(*(queue.eval(script, 2, "delayed", "jobs") for _ in range(5)))

        lab.run(poll_together())
        assert sorted(fields["job"] for _, fields in client.xrange("jobs")) == sorted(due)
        assert client.zrange("delayed", 0, -1) == ["tomorrow"]
