"""One deployment for each file, and a search whose time limits suit a slow machine."""

import threading
from functools import partial

import pytest
import redis

from redislab import races
from redislab.deployment import Deployment
from tests.waiting import TIMEOUT_SCALE

PATIENT = {
    "stall_seconds": 2 * TIMEOUT_SCALE,
    "timeout": 10 * TIMEOUT_SCALE,
    "max_seconds": 60 * TIMEOUT_SCALE,
}


@pytest.fixture(scope="module")
def deployment():
    with Deployment("single") as started:
        yield started


@pytest.fixture
def client(deployment):
    with redis.Redis.from_url(deployment.url, decode_responses=True, socket_timeout=None) as made:
        yield made


@pytest.fixture
def search(deployment):
    """Return `find_race` for the deployment, and check that it leaves nothing behind."""
    yield partial(races.find_race, deployment, **PATIENT)
    assert not deployment.endpoint.interceptors
    assert not [each.name for each in threading.enumerate() if each.name.endswith(("(a)", "(b)"))]
