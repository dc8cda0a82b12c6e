"""A Sentinel's connections: client names, authentication, hostnames and misbehaving peers."""

import re

import pytest

from tests.sentinel.deployment import MASTER_NODE_NAME, Deployment
from tests.sentinel.fake_server import FakeServer, healthy_master_reply, world_with

PORT = 6379


def test_connections_have_the_name_of_their_sentinel():
    with Deployment() as deployment:
        deployment.world.run_for(3)
        clients = deployment.call(deployment.master, "CLIENT", "LIST").decode()
        names = sorted(re.findall(r" name=(\S+)", clients))
        assert names == sorted(
            f"sentinel-{deployment.call(each, 'SENTINEL', 'MYID').decode()[:8]}-{kind}"
            for each in deployment.sentinels
            for kind in ("cmd", "pubsub")
        )
        at_sentinel = deployment.call(deployment.sentinels[0], "CLIENT", "LIST").decode()
        assert sorted(re.findall(r" name=(sentinel-\S+)", at_sentinel)) == sorted(
            name
            for name in names
            if name.endswith("-cmd")
            and name[9:17]
            != deployment.call(deployment.sentinels[0], "SENTINEL", "MYID").decode()[:8]
        )


AUTH_CASES = {
    "a password": ({"requirepass": "secret", "masterauth": "secret"}, {"auth_pass": "secret"}),
    "a user": (
        {
            "user": ("default off", "lab on >secret allchannels allkeys +@all"),
            "masteruser": "lab",
            "masterauth": "secret",
        },
        {"auth_pass": "secret", "auth_user": "lab"},
    ),
}


@pytest.mark.parametrize(("config", "settings"), AUTH_CASES.values(), ids=AUTH_CASES.keys())
def test_failover_with_authentication(config, settings):
    with Deployment(config=config, down_after_milliseconds=2000, **settings) as deployment:
        deployment.world.run_for(12)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: all("+switch-master" in deployment.log(each) for each in deployment.sentinels)
        )
        assert not any("refuses" in deployment.log(each) for each in deployment.sentinels)


def test_sentinels_log_in_to_each_other():
    for lines in (("sentinel-pass secret",), ("sentinel-user default", "sentinel-pass secret"), ()):
        with Deployment(sentinels=0, down_after_milliseconds=2000, lines=lines) as deployment:
            for at in range(3):
                deployment.add_sentinel(f"sentinel-{at}", config={"requirepass": "secret"})
            deployment.world.run_for(12)
            for each in deployment.sentinels:
                assert deployment.log(each).count("+sentinel ") == 2
                assert "+sdown" not in deployment.log(each)
                assert "refuses" not in deployment.log(each)


def test_wrong_password_is_logged_and_causes_no_failover():
    config = {"requirepass": "secret", "masterauth": "secret"}
    with Deployment(config=config, sentinels=2, auth_pass="secret") as deployment:
        deployment.lines = ("auth-pass mymaster wrong", "down-after-milliseconds mymaster 2000")
        deployment.add_sentinel("sentinel-2")
        deployment.world.run_for(30)
        log = deployment.log(deployment.sentinels[2])
        assert log.count("refuses our password: WRONGPASS") == 1
        assert "+sdown master" in log
        assert "odown" not in log
        assert deployment.master_address(deployment.sentinels[2])[1] == PORT
        for each in deployment.sentinels[:2]:
            assert "sdown" not in deployment.log(each)
        # The correct password clears SDOWN.
        deployment.call(
            deployment.sentinels[2], "SENTINEL", "SET", "mymaster", "auth-pass", "secret"
        )
        deployment.world.run_for(5)
        assert "-sdown master" in deployment.log(deployment.sentinels[2])


def test_a_failover_with_renamed_commands():
    # PING is not renamed, because replicas send it to their master themselves.
    names = ("config", "slaveof", "multi", "exec", "client", "publish", "info", "subscribe")
    renamed = tuple(f"{name} x-{name}" for name in names)
    lines = tuple(f"rename-command mymaster {each}" for each in renamed)
    config = {"rename-command": renamed}
    with Deployment(config=config, down_after_milliseconds=2000, lines=lines) as deployment:
        deployment.world.run_for(12)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: all("+switch-master" in deployment.log(each) for each in deployment.sentinels)
        )
        assert len({deployment.master_address(each) for each in deployment.sentinels}) == 1


@pytest.mark.end_to_end
@pytest.mark.parametrize("announce", ["yes", "no"])
def test_failover_with_hostnames(announce):
    names = ("resolve-hostnames yes", f"announce-hostnames {announce}")
    with Deployment(
        replicas=0, sentinels=0, lines=names, down_after_milliseconds=2000
    ) as deployment:
        deployment.call(deployment.master, "CONFIG", "SET", "replica-announce-ip", MASTER_NODE_NAME)
        for port in (6380, 6381):
            config = {"replica-announce-ip": f"redis-{port}"}
            deployment.replicas.append(
                deployment.add_replica(port, config, master=MASTER_NODE_NAME)
            )
        for at in range(3):
            directives = {
                "sentinel": (f"monitor mymaster {MASTER_NODE_NAME} {PORT} 2", *deployment.lines)
            }
            deployment.add_sentinel(f"sentinel-{at}", config=directives)
        deployment.world.run_for(40)
        host = MASTER_NODE_NAME if announce == "yes" else "192.0.2.1"
        for each in deployment.sentinels:
            assert f"+monitor master mymaster {host} {PORT} quorum 2" in deployment.log(each)
            assert deployment.describe(each)["num-slaves"] == "2"
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: all("+switch-master" in deployment.log(each) for each in deployment.sentinels)
        )
        ((host, port),) = {deployment.master_address(each) for each in deployment.sentinels}
        assert host == (f"redis-{port}" if announce == "yes" else "192.0.2.1")
        deployment.world.restart(MASTER_NODE_NAME)
        deployment.wait(
            lambda: deployment.call(deployment.master, "ROLE")[1:3] == [host.encode(), port]
        )


def test_unresolvable_master_is_monitored_and_marked_down():
    lines = ("resolve-hostnames yes",)
    with Deployment(
        replicas=0, sentinels=0, lines=lines, down_after_milliseconds=2000
    ) as deployment:
        directives = {"sentinel": ("resolve-hostnames yes", "monitor mymaster nowhere.example 1 2")}
        deployment.add_sentinel("sentinel-0", config=directives)
        deployment.world.run_for(40)
        log = deployment.log(deployment.sentinels[0])
        assert log.count("Failed to resolve hostname 'nowhere.example'") == 1
        assert "+monitor master mymaster nowhere.example 1 quorum 2" in log
        assert "+sdown master mymaster nowhere.example 1" in log


def test_hellos_come_every_two_seconds():
    with Deployment(sentinels=1, replicas=0) as deployment:
        deployment.world.run_for(30)
        sent = [
            each.sent
            for each in deployment.world.journal.messages
            if each.target == MASTER_NODE_NAME and each.data.startswith(b"*3\r\n$7\r\nPUBLISH\r\n")
        ]
        assert 13 <= len(sent) <= 15


def test_silent_connections_are_reopened():
    with Deployment(replicas=0, sentinels=1) as deployment:
        deployment.world.run_for(20)
        deployment.world.pause(MASTER_NODE_NAME)
        since = deployment.world.now
        deployment.world.run_for(18)
        opened = [
            each.sent - since
            for each in deployment.world.journal.messages
            if each.kind == "open" and each.target == MASTER_NODE_NAME and each.sent > since
        ]
        # Pub/Sub after six seconds without our own hellos, commands after half of down-after.
        assert len(opened) == 2
        assert 3 < opened[0] < 7
        assert 14 < opened[1] < 17


# -- misbehaving peers -----------------------------------------------------------------------------

INVALID_REPLIES = {
    "HTTP": b"HTTP/1.1 400 Bad Request\r\n\r\n",
    "zeros": b"\x00" * 1000,
    "a huge array": b"*1000000000\r\n",
    "a huge string": b"$999999999\r\n",
    "an endless line": b"+" + b"x" * 100_000,
    "a deep array": b"*1\r\n" * 10_000,
    "unsolicited replies": b"+PONG\r\n" * 50,
    "partial reply, then EOF": None,
}


@pytest.mark.parametrize("answer", INVALID_REPLIES.values(), ids=INVALID_REPLIES.keys())
@pytest.mark.parametrize("command", [b"PING", b"INFO", b"SUBSCRIBE", b"CLIENT"])
def test_invalid_reply_only_closes_the_connection(command, answer):
    fake = FakeServer(
        lambda words: answer if words[0] == command else healthy_master_reply(words), PORT
    )
    with Deployment(
        world=world_with({MASTER_NODE_NAME: fake}),
        replicas=0,
        sentinels=1,
        down_after_milliseconds=3000,
    ) as deployment:
        deployment.world.run_for(10)
        log = deployment.log(deployment.sentinels[0])
        assert deployment.call(deployment.sentinels[0], "PING") == b"PONG"
        assert log.count("sends ") <= 2
        # The Sentinel keeps reconnecting, once per second for each connection.
        calls = sum(words[0] == b"CLIENT" for words in fake.received)
        assert 10 <= calls <= 22
        is_silent = command in {b"PING", b"CLIENT"} and not str(answer).startswith("b'+PONG")
        assert ("+sdown" in log) == is_silent
        fake.answer = healthy_master_reply
        deployment.world.run_for(5)
        assert deployment.describe(deployment.sentinels[0])["flags"] == "master"


PEER_RUN_ID = "e" * 40
INVALID_VOTES = {
    "not an array": b"+OK\r\n",
    "too short": b"*2\r\n:1\r\n$1\r\n*\r\n",
    "strings instead of integers": b"*3\r\n$1\r\n1\r\n$1\r\n*\r\n$1\r\n0\r\n",
    "a null": b"*3\r\n:1\r\n$-1\r\n:1\r\n",
    "newline in the leader ID": b"*3\r\n:1\r\n$3\r\na\nb\r\n:1\r\n",
    "negative epoch": b"*3\r\n:1\r\n$1\r\n*\r\n:-1\r\n",
}


@pytest.mark.parametrize("vote", INVALID_VOTES.values(), ids=INVALID_VOTES.keys())
def test_malformed_vote_is_not_counted(vote):
    fake = FakeServer(
        lambda words: vote if words[0] == b"SENTINEL" else healthy_master_reply(words), 26390
    )
    world = world_with({"liar": fake})
    with Deployment(
        world=world, replicas=1, sentinels=1, down_after_milliseconds=1000
    ) as deployment:
        deployment.world.start(deployment.spec("liar", port=26390))
        first = deployment.sentinels[0]
        hello = f"127.0.0.1,26390,{PEER_RUN_ID},0,mymaster,127.0.0.1,6379,0"
        deployment.call(first, "PUBLISH", "__sentinel__:hello", hello)
        deployment.world.run_for(2)
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.world.run_for(5)
        log = deployment.log(first)
        assert [words[1] for words in fake.received if words[0] == b"SENTINEL"]
        assert "+sdown master" in log
        assert "+odown" not in log
        assert log.count(f"sentinel {PEER_RUN_ID}") == 2  # its discovery and the warning
        assert deployment.describe(first, "SENTINELS")[0]["voted-leader"] == "?"


def test_a_busy_script_is_killed_once():
    fake = FakeServer(
        lambda words: b"-BUSY x\r\n" if words[0] == b"PING" else healthy_master_reply(words), PORT
    )
    with Deployment(
        world=world_with({MASTER_NODE_NAME: fake}),
        replicas=0,
        sentinels=1,
        down_after_milliseconds=1000,
    ) as deployment:
        deployment.world.run_for(10)
        assert "+sdown master" in deployment.log(deployment.sentinels[0])
        assert fake.received.count([b"SCRIPT", b"KILL"]) == 1
        assert "script_kill_sent" in deployment.describe(deployment.sentinels[0])["flags"]


@pytest.mark.parametrize("answer", [b"-LOADING x\r\n", b"-MASTERDOWN x\r\n"])
def test_loading_and_masterdown_replies_count_as_alive(answer):
    fake = FakeServer(
        lambda words: answer if words[0] == b"PING" else healthy_master_reply(words), PORT
    )
    with Deployment(
        world=world_with({MASTER_NODE_NAME: fake}),
        replicas=0,
        sentinels=1,
        down_after_milliseconds=1000,
    ) as deployment:
        deployment.world.run_for(10)
        assert "sdown" not in deployment.log(deployment.sentinels[0])
