"""Which reply `lose_reply` loses, and where a partition lets new connections hang.

A real URL needs ports and real time, so here a stand-in hands the commands to a simulated server.
`tests/deployment` has the same faults with real connections.
"""

import asyncio
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from redislab import ClusterLab, SentinelLab, SingleLab
from redislab.deployment import Faults
from redislab.wire.replies import ReplyParser
from redislab.wire.resp import bulks
from redislab.worlds.any_thread import any_thread
from redislab.worlds.real.endpoint import Command


class SameThread(ThreadPoolExecutor):
    """Runs each call at once, because a simulation belongs to one thread."""

    def submit(self, call, /, *args):
        future = Future()
        future.set_result(call(*args))
        return future


class Url:
    """An `Endpoint` with one connection, which notes what is done to it."""

    number = traffic = 0

    def __init__(self, lab):
        self.lab, self.interceptors, self.resets, self.is_dropping = lab, [], [], None
        self.settled_while_dropping = []

    def drain(self):
        pass

    def settle(self):
        self.settled_while_dropping.append(self.is_dropping)

    def drop_handshakes(self, *, is_on):
        self.is_dropping = is_on

    def close(self, *, reset):
        self.resets.append(reset)

    @contextmanager
    def intercepting(self, interceptor):
        self.interceptors.append(interceptor)
        yield
        self.interceptors.remove(interceptor)

    def send(self, script):
        """Send commands that are separated by semicolons, and return those that lost a reply."""
        with any_thread(), self.lab.client(single_connection_client=True) as client:
            return asyncio.run(self._forward(client.connection, script.split("; ")))

    async def _forward(self, connection, lines):
        asyncio.get_running_loop().set_default_executor(SameThread())
        lost = []
        for line in lines:
            command, resets = Command(self, line.encode().split(), is_last=True), len(self.resets)
            for each in self.interceptors:
                await each.before_send(command)
            connection.send_packed_command([bulks(command.words)])
            [command.reply] = ReplyParser().feed(connection._sock.recv(4096))
            for each in [*self.interceptors]:
                await each.before_reply(command)
            lost += [line] * (len(self.resets) - resets)
        return lost


@pytest.fixture
def url():
    with SingleLab() as lab:
        lab.client().set("old", "text")
        url = Url(lab)
        url.faults = Faults(lab, url)
        yield url


@pytest.mark.parametrize(
    ("arguments", "script", "lost", "hit"),
    [
        ({}, "GET old; SET a 1; SET b 1", "SET a 1", "SET a 1"),
        ({}, "DEL a; SETNX old 1; INCR old; RPOP list; DEL old", "DEL old", "DEL old"),
        ({}, "BLPOP list 0.01; SET old 1 GET", "SET old 1 GET", "SET old 1 GET"),
        ({}, "MULTI; GET old; EXEC; MULTI; GET old; INCR n; EXEC", "EXEC", "INCR n"),
        ({"command": "get"}, "SET a 1; GET b", "GET b", "GET b"),
        ({"command": "INCR"}, "INCR old; INCR n", "INCR n", "INCR n"),
        ({"command": "INCR"}, "MULTI; INCR a; DISCARD; MULTI; INCR b; EXEC", "EXEC", "INCR b"),
        ({"key": "k"}, "SET a 1; SET b k; SET k 1", "SET k 1", "SET k 1"),
        ({"key": b"k", "command": "MGET"}, "MGET a b; MGET a k", "MGET a k", "MGET a k"),
    ],
)
def test_only_the_reply_that_acknowledges_the_awaited_command_is_lost(
    url, arguments, script, lost, hit
):
    with url.faults.lose_reply(**arguments) as fault:
        assert url.send(script) == [lost]
        assert url.faults.active == []
    assert (fault.hit, fault.counts.lost_replies, url.resets) == (hit, 1, [True])


@pytest.mark.parametrize("command", ["INCR", "EXEC", None])
def test_a_transaction_that_watch_has_aborted_keeps_its_reply(url, command):
    fault = url.faults.lose_reply(command, key=None if command == "EXEC" else "n")
    assert url.send("WATCH old; SET old new; MULTI; INCR n; EXEC") == []
    assert (fault.hit, url.lab.client().get("n")) == ("", None)
    assert url.send("MULTI; INCR n; EXEC") == ["EXEC"]


def test_a_blocking_command_is_a_write_if_it_got_an_element(url):
    url.send("RPUSH list a")
    with url.faults.lose_reply():
        assert url.send("GET old; BLPOP list 1") == ["BLPOP list 1"]


def test_each_of_two_faults_loses_a_reply(url):
    with url.faults.lose_reply("GET") as first, url.faults.lose_reply("DEL") as second:
        url.send("GET a; DEL a")
    assert (first.hit, second.hit) == ("GET a", "DEL a")


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ({}, "no write changed anything on a connection to the URL. The commands were: DEL, ECHO"),
        ({"command": "ECHO", "key": "k"}, "no ECHO on 'k' succeeded"),
    ],
)
def test_a_block_that_lost_no_reply_fails_and_says_what_it_saw(url, arguments, problem):
    with pytest.raises(AssertionError, match=problem), url.faults.lose_reply(**arguments):
        url.send("DEL a; ECHO k")
    assert (url.interceptors, url.faults.history[-1].is_checked) == ([], True)


def test_a_block_that_failed_or_was_healed_is_not_blamed_for_its_reply(url):
    with pytest.raises(KeyError), url.faults.lose_reply():
        raise KeyError
    with url.faults.lose_reply():
        url.faults.heal()


def test_a_reply_needs_a_known_command_a_running_server_and_a_url_that_clients_use(url):
    with pytest.raises(ValueError, match="Redis has no command 'SETT'"):
        url.faults.lose_reply("SETT")
    url.lab.kill()
    with pytest.raises(RuntimeError, match="no server is running"):
        url.faults.lose_reply()
    with SingleLab() as single, ClusterLab(masters=1, replicas=0) as cluster:
        for faults in (single.faults, Faults(cluster, Url(cluster))):
            with pytest.raises(RuntimeError, match="only be lost at the URL"):
                faults.lose_reply()


def test_handshakes_hang_at_cut_off_sentinels_and_elsewhere_only_if_all_are_cut_off(monkeypatch):
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        hanging, url = [set()], Url(lab)
        monkeypatch.setattr(lab.backend, "drop_handshakes", hanging.append, raising=False)
        faults = Faults(lab, url)
        assert url.is_dropping is False
        lab.cut("redis-1", "sentinel-1")
        lab.cut("client", "redis-1")
        assert (hanging[-1], url.is_dropping) == (set(), False)
        with faults.partition_sentinels():
            assert (hanging[-1], url.is_dropping) == ({"sentinel-1"}, False)
            with faults.partition():
                assert (hanging[-1], url.is_dropping) == (set(lab.nodes), True)
                # The URL stops accepting first, or a connection could get through it and hang.
                assert url.settled_while_dropping == [True]
            assert (hanging[-1], url.is_dropping) == ({"sentinel-1"}, False)
        assert hanging[-1] == set()


def test_traffic_includes_that_at_the_url(url):
    before = url.faults.traffic
    url.traffic = 3
    assert url.faults.traffic == before + 3
