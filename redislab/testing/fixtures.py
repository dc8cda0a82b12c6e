"""The fixtures, which you get with `pytest -p redislab.testing`.

Each test that uses one gets a clean lab with a master, a replica and a Sentinel. Give `redis_url`
to any application, in any thread or process:

```python
def test_a_failover_keeps_replicated_keys(redis_url, failover):
    client = redis.Redis.from_url(redis_url)
    client.set("greeting", "hello")
    failover()
    assert client.get("greeting") == b"hello"
```

A test runs on real sockets if it needs an address, if it is async, or if `--redislab-env` is set.
Any other test runs in a simulation, with blocking redis-py code (`lab_client`) or with an async
`get` and `update` (`application`).

| option | effect |
| --- | --- |
| `--redislab-env=NAME` | Put the URL into this environment variable before tests are imported. |
| `--redislab-topology=NAME` | Use another kind of lab, such as `cluster`. |
| `--redislab-seed=N` | Use this seed instead of 0, and on real sockets seed `random` too. |
| `--redislab-seeds=COUNT` | Run each test with so many seeds, counting up from that one. |
| `--redislab-world=WORLD` | Run every test in `live`, or on real Redis with `redis`. |

`pytest --help` also lists the options for TLS, a password, an ACL user and the servers.

A failure prints its seed, and the command that reproduces it. To change the lab, give a test
arguments for it, as in `@pytest.mark.redislab(replicas=2, sentinels=3)` or
`@pytest.mark.redislab(topology="cluster")`. Each fault is a method of `redislab.deployment.Faults`,
and a fixture with the same name.

This module has no assertions for pytest to rewrite (`PYTEST_DONT_REWRITE`).
"""

from __future__ import annotations

import inspect
import random
from collections.abc import Callable, Generator, Iterator
from contextlib import nullcontext
from typing import TYPE_CHECKING, Any, cast

import pytest

import redislab.worlds.clock  # noqa: F401 - it must load before a test starts freezegun
from redislab.labs.core.faults.table import COMMAND_FAULTS, FaultType
from redislab.testing import environment, options, report, session

if TYPE_CHECKING:
    import redis

    from redislab.caching.application import Application
    from redislab.deployment import Addresses, Deployment, Fault, Faults
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.worlds.sim.world import SimWorld


@pytest.fixture(scope="session")
def redis_url(_redislab_deployment: Deployment) -> str:
    """Return a URL that follows the master, and stays the same for the whole run.

    Its scope is the session, so a fixture that starts a server or a worker can use it. Even so,
    each test that depends on it starts with a healthy lab, and only its wider fixtures' data.
    """
    return _redislab_deployment.url


@pytest.fixture(scope="session")
def redislab_url(_redislab_deployment: Deployment) -> str:
    """Return the same URL, for a project that has a fixture `redis_url` of its own."""
    return _redislab_deployment.url


@pytest.fixture
def redis_addresses(_redislab_deployment: Deployment, _redislab_clean_lab: None) -> Addresses:
    """Return the Sentinels' and the nodes' addresses, the reader URL, the login and the CA."""
    return _redislab_deployment.addresses


@pytest.fixture
def lab_seed(request: pytest.FixtureRequest) -> int:
    """Return the seed of this test, for a lab or a random generator of your own."""
    request.node.stash[options.HAS_SEED] = None
    return options.seed_of(request.node)


@pytest.fixture
def redis_lab(
    request: pytest.FixtureRequest, lab_seed: int, _redislab_clean_lab: None
) -> Iterator[SentinelLab]:
    """Return the test's lab, and run the test on its clock. "sim" or a chosen seed seeds `random`.

    In "sim", `time.sleep(5)` runs the lab for five virtual seconds. To test other asyncio code, use
    `redis_lab.async_client()` in a coroutine, and pass that to `redis_lab.run`.
    """
    outer_state, is_seeded = random.getstate(), options.seeds_random(request.node)
    with session.lab_for(request.node, lab_seed) as lab, lab.clock():
        if is_seeded:
            random.seed(lab_seed)
        yield cast("SentinelLab", lab)  # unless the test has asked for another topology
    if is_seeded:
        random.setstate(outer_state)


@pytest.fixture
def lab_client(redis_lab: SentinelLab) -> redis.Redis:
    """Return a blocking redis-py client that follows failovers and decodes replies.

    Its socket timeout is one second. For other settings, call `redis_lab.client(...)`.
    """
    return redis_lab.client(decode_responses=True)


@pytest.fixture
def application(redis_lab: SentinelLab, redis_faults: Faults) -> Callable[..., Application]:
    """Return `application(get, update=None, **options)`, which puts an `Application` on the lab.

    Once its traffic has started, it continues while `failover()` waits.
    """
    from redislab.caching.application import Application

    def create(*functions: Any, **settings: Any) -> Application:
        created = Application(redis_lab, *functions, **settings)
        redis_faults.guards.append(created._guarded)  # its code runs meanwhile, and may spin
        return created

    return create


@pytest.fixture
def redis_faults(request: pytest.FixtureRequest, redis_lab: SentinelLab) -> Faults:
    """Return the object that has all faults as methods, and also `heal()`."""
    guard = environment.refuse_if_patched if options.needs_sockets(request.node) else nullcontext
    faults = redis_lab.faults  # a new object, each of whose methods runs its guards
    faults.guards.append(report.expecting_call(request.node, "redis_faults", guard))
    return faults


def _fault_fixture(row: FaultType) -> object:
    def fault(request: pytest.FixtureRequest, redis_faults: Faults) -> Callable[..., Fault]:
        method: Callable[..., Fault] = getattr(redis_faults, row.method)
        return report.expecting_call(request.node, row.method, method)

    def fault_at_url(
        request: pytest.FixtureRequest, redis_faults: Faults, _redislab_deployment: Deployment
    ) -> Callable[..., Fault]:
        return fault(request, redis_faults)

    function = fault_at_url if row.needs_url else fault
    function.__name__ = function.__qualname__ = row.method
    function.__doc__ = f"Return `redis_faults.{row.method}`: {row.summary}."
    return pytest.fixture(function)


globals().update({row.method: _fault_fixture(row) for row in COMMAND_FAULTS})


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Fail a test whose code needs the world "live", even if a fallback has caught the error."""
    __tracebackhide__ = True
    lab = getattr(item, "funcargs", {}).get("redis_lab")
    if lab is None or getattr(lab, "world", None) != "sim":
        return (yield)
    from redislab.labs.internals import Internals  # pytest imports this module in every run

    world = cast("SimWorld", Internals(lab).record)
    test = getattr(inspect.unwrap(getattr(item, "function", print)), "__code__", None)
    with world.loop.refusals.raised_at_end(test):
        return (yield)


@pytest.fixture(scope="session")
def _redislab_deployment(request: pytest.FixtureRequest) -> Deployment:
    return session.deployment_of(request.config)


@pytest.fixture(autouse=True)
def _redislab_clean_lab(request: pytest.FixtureRequest) -> None:
    session.prepare(request.node)
