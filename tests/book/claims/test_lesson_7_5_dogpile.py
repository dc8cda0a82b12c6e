"""What lesson 7.5 says about dogpile.cache, checked with the unmodified library.

Its default lock belongs to a region, so each region here stands for one application process.
"""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from dogpile.cache import make_region

from book.tools.solutions import read_notebook
from redislab import SingleLab
from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.integration

PROCESSES = 4
THREADS = 3  # in each process
CALLERS = PROCESSES * THREADS
WAIT_SECONDS = 30

both_locks = pytest.mark.parametrize(
    ("distributed_lock", "queries"), [(False, PROCESSES), (True, 1)], ids=["default", "distributed"]
)


@pytest.fixture(params=["live", pytest.param("redis", marks=pytest.mark.redis)])
def lab(request):
    with SingleLab(request.param) as running:
        yield running


class SlowQuery:
    """A database query that counts its calls, and returns only when the test allows it."""

    def __init__(self):
        self.callers = []
        self.finish = threading.Event()

    def __call__(self):
        self.callers.append(threading.get_ident())
        assert self.finish.wait(WAIT_SECONDS)
        return "new"


def new_region(lab, distributed_lock):
    arguments = {
        "host": lab.node.host,
        "port": lab.node.port,
        "distributed_lock": distributed_lock,
        "thread_local_lock": False,
    }
    return make_region().configure("dogpile.cache.redis", arguments=arguments)


def read_concurrently(lab, distributed_lock, ready, **options):
    """Read one key from every thread, and let the queries finish once `ready` holds."""
    regions = [new_region(lab, distributed_lock) for _ in range(PROCESSES)]
    query = SlowQuery()
    with ThreadPoolExecutor(CALLERS) as pool:
        reads = [
            pool.submit(region.get_or_create, "page", query, **options)
            for region in regions * THREADS
        ]
        try:
            lab.wait_until(lambda _: ready(query, reads), timeout=WAIT_SECONDS)
        finally:
            query.finish.set()
    for region in regions:
        region.backend.writer_client.close()
    return len(query.callers), [read.result() for read in reads]


@both_locks
def test_missing_key_is_computed_once_per_lock_while_the_others_wait(
    lab, distributed_lock, queries
):
    client = lab.client()

    def everyone_missed(query, reads):
        # Each caller sends a GET, and each lock holder sends a second one.
        gets = client.info("commandstats").get("cmdstat_get", {}).get("calls", 0)
        return gets >= CALLERS + queries and len(query.callers) >= queries

    assert read_concurrently(lab, distributed_lock, everyone_missed) == (queries, ["new"] * CALLERS)


@both_locks
def test_expired_key_is_computed_once_per_lock_while_the_others_get_the_old_value(
    lab, distributed_lock, queries
):
    region = new_region(lab, distributed_lock)
    region.set("page", "old")
    region.backend.writer_client.close()

    def everyone_decided(query, reads):
        return len(query.callers) + sum(read.done() for read in reads) == CALLERS

    computed, values = read_concurrently(lab, distributed_lock, everyone_decided, expiration_time=0)
    assert computed == queries
    assert values.count("old") == CALLERS - queries


def test_distributed_lock_never_expires_by_default(lab):
    client = lab.client()
    region = new_region(lab, distributed_lock=True)
    lock_ttls = region.get_or_create("page", lambda: [client.ttl(key) for key in client.keys("*")])
    region.backend.writer_client.close()
    assert lock_ttls == [-1]


@pytest.mark.filterwarnings("ignore:Call to deprecated setex::dogpile.cache.backends.redis")
def test_configuration_in_the_lesson_lets_the_lock_and_the_value_expire(lab):
    notebook = read_notebook(ROOT / "notebooks/07-caching/stampede.ipynb")
    text = "\n".join(cell.source for cell in notebook.cells)
    [code] = re.findall(r"(?ms)^```python\n([^`]*from dogpile.*?)^```", text)
    assert code.count("6390") == 1
    names = {}
    exec(code.replace("6390", str(lab.node.port)), names)
    client, region = lab.client(), names["region"]
    [ttl] = region.get_or_create("page", lambda: [client.ttl(key) for key in client.keys("*")])
    region.backend.writer_client.close()
    assert 0 < ttl <= 10
    assert client.ttl("page") > region.expiration_time
