import pytest
from app import app, redis
from httpx import ASGITransport, AsyncClient

pytestmark = pytest.mark.anyio
BUGGY = pytest.param("buggy", marks=pytest.mark.xfail(raises=AssertionError))


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
async def client():
    """Return a client that is logged in."""
    async with AsyncClient(transport=ASGITransport(app), base_url="http://test") as client:
        await client.post("/login", params={"user": "ada"})
        (await client.get("/me")).raise_for_status()
        yield client
    await redis.aclose()  # its connections belong to this test's event loop


@pytest.mark.parametrize("version", [BUGGY, "fixed"])
async def test_a_confirmed_logout_survives_a_failover(version, client, partition, failover):
    async with partition("replicas"):
        logout = await client.post(f"/{version}/logout")
        await failover()
    me = await client.get("/me")
    assert logout.status_code == 503 or me.status_code == 401, "the session came back"


async def test_the_fix_confirms_a_logout_that_the_replica_has(client, failover):
    assert (await client.post("/fixed/logout")).status_code == 200
    await failover()
    assert (await client.get("/me")).status_code == 401


async def test_the_fix_holds_when_the_user_tries_again(client, partition):
    async with partition("replicas"):
        assert (await client.post("/fixed/logout")).status_code == 503
        assert (await client.post("/fixed/logout")).status_code == 503
