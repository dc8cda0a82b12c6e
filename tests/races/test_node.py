"""HTTP requests to a Node.js server, whose requests all share one ioredis connection."""

import subprocess
from contextlib import closing
from functools import partial
from http.client import HTTPConnection

import pytest

from tests.clients.conftest import ioredis  # noqa: F401 - a fixture

pytestmark = [pytest.mark.integration, pytest.mark.node, pytest.mark.timeout(180)]

SERVER = """
const redis = new (require(process.argv[1]))(process.argv[2]);
const query = (value) => new Promise((resolve) => setTimeout(resolve, 1, value));
let price;
const routes = {
  async "/reset"() { price = "10"; await redis.ping(); },
  async "/read"() { (await redis.get("price")) ?? (await redis.set("price", await query(price))); },
  async "/write"() { price = "12"; await redis.del("price"); },
  async "/count"() { return (await redis.multi().incr("n").expire("n", 60).exec())[0][1]; },
};
const server = require("http").createServer(async (request, response) => {
  response.end(String(await routes[request.url]()));
});
server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));
"""


@pytest.fixture(scope="module")
def get(ioredis, deployment):  # noqa: F811 - the imported fixture
    def request(path):
        with closing(HTTPConnection("127.0.0.1", port)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    words = ["node", "-e", SERVER, str(ioredis), deployment.url]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as server:
        try:
            port = int(server.stdout.readline())
            yield request
        finally:
            server.kill()


def test_a_stale_fill_needs_one_command_to_overtake_another(search, client, get):
    actors = partial(get, "/read"), partial(get, "/write")
    options = {"setup": partial(get, "/reset"), "check": lambda: client.get("price") != "10"}
    result = search(*actors, **options)
    assert (result.passed, result.is_complete) == (False, True)
    commands = [text for _, target, text in result.shortest.rows if target == "Redis"]
    assert commands == ["GET price -> (nil)", "DEL price -> 0", "SET price 10 -> OK"]
    assert "overtaking=False" in repr(result)
    assert not result.replay().passed
    in_order = search(*actors, **options, overtaking=False)
    assert in_order.passed
    assert "share a connection" in repr(in_order)


def test_each_request_gets_its_own_reply_after_overtaking(search, get):
    count = partial(get, "/count")
    result = search(count, count, check=lambda: True, order="a1-b2-a2-b1")
    assert (result.shown.results, result.is_complete) == (("2", "1"), True)
