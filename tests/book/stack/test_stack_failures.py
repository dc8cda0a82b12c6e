"""Failure tests of the stack's files, with real servers, Sentinels and proxies."""

import contextlib
import re
from pathlib import Path

import pytest
import redis

from tests.book.stack.deployment import (
    CLIENT_LOOP,
    KEYS,
    KILL_MASTER,
    MASTER_HOSTS,
    MASTER_OF_REPLICA,
    NEEDS_PROGRAMS,
    PASSWORD,
    PROXY_HOSTS,
    SENTINEL_HOSTS,
    SHOW_SHARD,
    Deployment,
    Result,
    kill_process_group,
)
from tests.versions.advice import on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS]


@pytest.fixture
def hosts(tmp_path):
    """A `Deployment` in which no host has been started yet."""
    with Deployment(tmp_path) as deployment:
        yield deployment


@pytest.fixture
def proxy(hosts):
    """Proxy 11 and the three masters, plus 24 to 26 as spare masters to move shards to."""
    hosts.start(*MASTER_HOSTS.values(), 24, 25, 26, 11)
    return hosts


@pytest.fixture
def stack(proxy):
    """The `proxy` hosts plus the Sentinels and proxy 12. Without replicas, no failover happens."""
    proxy.start(*SENTINEL_HOSTS, 12)
    return proxy


def expect_healthy(stack, proxy, *arguments):
    # Retry like keepalived does, because a busy machine can exceed the script's own timeouts.
    until(
        lambda: stack.run(proxy, "check-proxy.sh", *arguments).ok,
        lambda: repr(stack.run(proxy, "check-proxy.sh", *arguments)),
    )


def expect_unhealthy(stack, proxy, reason, *arguments):
    def fails_with_expected_reason():
        result = stack.run(proxy, "check-proxy.sh", *arguments)
        assert result.status == 1, result
        return reason in result.output

    until(fails_with_expected_reason, f"the check never reported: {reason}")


def check_notification_succeeds(stack, *arguments):
    """Run Sentinel's client-reconfig-script until it succeeds."""
    # Like Sentinel, retry after a failure.
    until(lambda: Result(stack.notify(*arguments)).ok, "reconfigure-proxies.sh keeps failing")


@on_every_server()
class TestConfiguration:
    def test_sentinel_refuses_commands_without_its_password(self, hosts):
        def check_refusals():
            for password in (None, PASSWORD):
                with pytest.raises(redis.AuthenticationError):
                    hosts.ask(31, "SENTINEL", "REMOVE", "shard-1", password=password)
            lookup = {"username": "proxy", "password": "secret-lookup"}
            for command in ("REMOVE shard-1", "FAILOVER shard-1", "SET shard-1 quorum 1"):
                with pytest.raises(redis.exceptions.NoPermissionError):
                    hosts.ask(31, "SENTINEL", *command.split(), **lookup)
            assert hosts.ask(31, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shard-1", **lookup)

        hosts.start(31)
        check_refusals()
        # Once more from the file as Sentinel has rewritten it.
        hosts.ask(31, "SENTINEL", "FLUSHCONFIG")
        hosts.kill(31)
        hosts.start(31)
        check_refusals()

    @pytest.mark.parametrize("host", [21, 31])
    def test_a_program_listens_only_on_its_own_addresses(self, hosts, host):
        hosts.start(host)
        ip, port = hosts.address(host)
        rows = [
            line.split()
            for table in Path("/proc/net").glob("tcp*")
            for line in table.read_text().splitlines()[1:]
        ]
        bound = {row[1][:-5] for row in rows if row[3] == "0A" and row[1].endswith(f":{port:04X}")}
        assert {".".join(map(str, bytes.fromhex(each)[::-1])) for each in bound} == {
            ip,
            "127.0.0.1",
        }

    def test_each_user_of_a_server_can_do_only_its_own_job(self, hosts):
        commands = {
            "INFO": {"default", "sentinel", "exporter"},
            "GET key": {"default"},
            "REPLCONF listening-port 1": {"replication"},
            "SLAVEOF NO ONE": {"sentinel"},
            "CONFIG REWRITE": {"sentinel"},
            "PUBLISH __sentinel__:hello text": {"sentinel"},
            "CONFIG GET masterauth": set(),
            "ACL SETUSER other": set(),
            "FLUSHALL": set(),
        }
        users = dict(
            re.findall(r"(?m)^user (\w+) on >(\S+)", hosts.path(21, "redis.conf").read_text())
        )
        assert len(set(users.values())) == len(users) == 5

        def may(user, command):
            reply = hosts.ask(21, "ACL", "DRYRUN", user, *command.split())
            return reply == "OK"

        for _ in ("as installed", "as rewritten"):
            hosts.start(21)
            for user, password in users.items():
                assert hosts.ask(21, "AUTH", user, password)
            with pytest.raises(redis.AuthenticationError):
                hosts.ask(21, "PING", password=None)
            for command, allowed in commands.items():
                assert {user for user in users if may(user, command)} == {*allowed, "admin"}
            hosts.ask(21, "CONFIG", "REWRITE")
            hosts.kill(21)

    def test_the_hash_tag_keeps_keys_together_and_adding_it_moves_only_keys_with_braces(
        self, proxy
    ):
        def servers_of(keys):
            script = "return string.match(redis.call('INFO', 'server'), 'tcp_port:(%d+)')"
            return [proxy.ask(11, "EVAL", script, 1, key) for key in keys]

        tagged = [f"{{user:1}}:{key}" for key in KEYS]
        plain = servers_of(KEYS)
        assert len(set(servers_of(tagged))) == 1
        file = proxy.path(11, "nutcracker.yml")
        file.write_text(file.read_text().replace('  hash_tag: "{}"\n', ""))
        proxy.start(11)
        assert len(set(servers_of(tagged))) == len(MASTER_HOSTS)
        assert servers_of(KEYS) == plain

    def test_a_server_has_limits_and_refuses_writes_without_a_replica(self, hosts):
        hosts.start(21)
        with hosts.client(21) as client:
            settings = client.config_get("*")
            assert int(settings["maxmemory"]) > 0
            assert settings["maxmemory-policy"] == "noeviction"
            assert int(settings["repl-backlog-size"]) > 2**20
            assert (hosts.root(21) / "var/lib/redis/appendonlydir").is_dir()
            with pytest.raises(redis.ResponseError, match="NOREPLICAS"):
                client.set("key", "value")


def kill_a_master_as_the_page_says(hosts):
    """Check what the page tells readers to expect, and return the new master of shard-1.

    The client uses the first proxy's own address. test_stack_files.py moves the virtual one.
    """
    for sentinel in SENTINEL_HOSTS:
        report = hosts.ask(sentinel, "INFO", "sentinel")
        shards = [report[f"master{number}"] for number in range(3)]
        assert {(s["status"], s["slaves"], s["sentinels"]) for s in shards} == {("ok", 2, 3)}
    output = hosts.folder / "client.log"
    loop = CLIENT_LOOP.replace("192.168.200.100 -p 22121", f"127.0.0.1 -p {hosts.ports[11]}")
    client = hosts.spawn_block(33, f"exec >{output}\n{loop}", PASSWORD=PASSWORD)

    def wait_for_line(pattern):
        """Wait until the client prints another such line, and return the numbers in it."""
        start = len(output.read_text())
        line = re.compile(rf"(?m)^{pattern}\n")
        # After a split vote, the next election is a minute later.
        found = until(lambda: line.search(output.read_text(), start), output.read_text, seconds=90)
        return [int(number) for number in found.groups()]

    until(output.exists)
    counting = r"(\d+) \| (\d+) \| (\d+)"
    before = wait_for_line(counting)
    keys = re.findall(r"\(count (\w+)\)", CLIENT_LOOP)
    assert [hosts.ask(master, "KEYS", "*") for master in MASTER_HOSTS.values()] == [
        [key] for key in keys
    ]
    until(lambda: all(hosts.ask(replica, "DBSIZE") for replica in (24, 27)))
    hosts.run_block(21, KILL_MASTER)
    wait_for_line(r"ERR Connection refused \| \d+ \| \d+")
    after = wait_for_line(counting)
    assert after[0] > 1, "the replica had the counter"
    assert after[1] > before[1]
    kill_process_group(client)

    [promoted] = hosts.routes(11) - {22, 23}
    assert promoted in (24, 27)
    for proxy in PROXY_HOSTS:
        expect_healthy(hosts, proxy)
        line = "- {}:{}:1 shard-1".format(*hosts.address(promoted))
        assert hosts.run_block(proxy, SHOW_SHARD).strip() == line
    return promoted


@on_every_server()
def test_failover_updates_the_running_proxies_immediately_and_another_when_it_returns(hosts):
    hosts.start_all()
    for sentinel in SENTINEL_HOSTS:
        hosts.ask(sentinel, "SENTINEL", "DEBUG", "SCRIPT-RETRY-DELAY", 500)  # instead of 30 seconds
    first = kill_a_master_as_the_page_says(hosts)
    hosts.kill(21)  # reaps the dead process
    hosts.start(21)  # as systemd does later
    for key in KEYS:
        hosts.ask(11, "SET", key, key)
    until(lambda: hosts.ask(25, "DBSIZE") == hosts.ask(28, "DBSIZE") == hosts.ask(22, "DBSIZE"))

    # The host of the preferred proxy is down while a master dies.
    hosts.fault(11, "ssh-fails")
    hosts.kill(11, 22)
    # After a split vote, the next election is a minute later.
    until(lambda: hosts.restarts(12) == 2, "the failover did not reach the proxy", seconds=90)
    until(lambda: None not in hosts.routes(12), "the proxy has a dead shard")
    [promoted] = hosts.routes(12) - {first, 23}
    assert MASTER_OF_REPLICA[promoted] == 22
    assert [hosts.ask(12, "GET", key) for key in KEYS] == KEYS
    until(lambda: hosts.good_replicas(promoted), "the other replica does not follow")
    assert all(hosts.ask(12, "SET", key, "new") for key in KEYS)
    expect_healthy(hosts, 12)

    # The proxy returns with its old file. The old master returns too, still acting as a master.
    hosts.start(11)
    expect_unhealthy(hosts, 11, "shard-2 may have moved")
    hosts.start(22)
    expect_unhealthy(hosts, 11, "shard-2 may have moved")

    # The Sentinels' own retries bring it up to date.
    hosts.repair(11)
    expect_healthy(hosts, 11)
    assert hosts.routes(11) == {first, promoted, 23}
    assert [hosts.restarts(proxy) for proxy in PROXY_HOSTS] == [1, 2]  # `start` resets the count
    until(lambda: hosts.is_replica(21), "the first old master is no replica")


class TestMoveShardScript:
    def test_a_failed_restart_is_retried(self, proxy):
        proxy.fault(11, "systemctl-fails")
        assert proxy.move(11, "shard-2", 25).status == 1
        assert proxy.move(11, "shard-2", 25).status == 1
        assert proxy.routes(11) == {21, 22, 23}
        expect_unhealthy(proxy, 11, "has not loaded its new file")
        proxy.repair(11)
        assert proxy.move(11, "shard-2", 25).ok
        assert proxy.routes(11) == {21, 25, 23}
        assert proxy.move(11, "shard-2", 25).ok
        assert proxy.restarts(11) == 3, "the last move had nothing to do"

    def test_a_hung_restart_times_out_and_is_retried(self, proxy):
        proxy.fault(11, "systemctl-hangs")
        assert proxy.move(11, "shard-2", 25, RELOAD_TIMEOUT=0.2).status == 1
        proxy.repair(11)
        assert proxy.move(11, "shard-2", 25).ok
        assert proxy.routes(11) == {21, 25, 23}

    def test_a_move_that_was_killed_is_retried(self, proxy):
        proxy.fault(11, "systemctl-hangs")
        move = proxy.spawn(11, "move-shard.sh", "shard-2", *proxy.address(25))
        until(lambda: proxy.restarts(11), "the move never got to the restart")
        kill_process_group(move)
        # The restart that it left behind still hangs, and must not hold the lock.
        assert "did not restart" in proxy.move(11, "shard-2", 25, RELOAD="false").output
        proxy.repair(11)
        assert proxy.move(11, "shard-2", 25).ok
        assert proxy.routes(11) == {21, 25, 23}

    def test_concurrent_moves_lose_no_edit_and_restart_once_each(self, proxy):
        for servers in [(24, 25, 26), (21, 22, 23)] * 2:
            before = proxy.restarts(11)
            moves = [
                proxy.spawn(11, "move-shard.sh", shard, *proxy.address(server))
                for _ in range(4)
                for shard, server in zip(MASTER_HOSTS, servers, strict=True)
            ]
            assert [result for result in map(Result, moves) if not result.ok] == []
            assert proxy.routes(11) == set(servers)
            assert proxy.restarts(11) - before == 3

    def test_bad_arguments_change_nothing(self, proxy):
        file = proxy.path(11, "nutcracker.yml")
        before = file.read_text()
        ip, port = proxy.address(25)
        shards = ("", "shard-4", "shard", "shard-.", ".*", "shard-2 ", "shard-2\nshard-1")
        ips = ("", "127.0.0", "127.0.0.256", "127.0.0.025", "::1", "&", f"{ip}/8", f"{ip}\nx")
        ports = ("", 0, -1, 65536, "9" * 30, "port", f"{port}:1")
        for arguments in (
            *[(), ("shard-2",), ("shard-2", ip), ("shard-2", ip, port, "more")],
            *[(bad, ip, port) for bad in shards],
            *[("shard-2", bad, port) for bad in ips],
            *[("shard-2", ip, bad) for bad in ports],
        ):
            result = proxy.run(11, "move-shard.sh", *arguments)
            assert (result.status, file.read_text(), proxy.restarts(11)) == (2, before, 0), (
                arguments
            )
            assert result.output.startswith("move-shard.sh: ")

    def test_a_move_changes_only_the_address(self, proxy):
        file = proxy.path(11, "nutcracker.yml")
        old, new = ("{}:{}".format(*proxy.address(server)) for server in (22, 25))
        line = f"    - {old}:2 shard-2  # rack B\n"
        before = file.read_text().replace(f"    - {old}:1 shard-2\n", f"#{line}{line}")
        file.write_text(before)
        assert proxy.move(11, "shard-2", 25).ok
        assert file.read_text() == before.replace(f"\n{line}", f"\n{line.replace(old, new)}")
        assert file.stat().st_mode & 0o777 == 0o640

    def test_a_move_compares_names_as_text_and_replaces_a_unix_socket(self, proxy):
        file = proxy.path(11, "nutcracker.yml")
        old, new = ("{}:{}".format(*proxy.address(server)) for server in (22, 25))
        text = file.read_text().replace(old, "/run/redis.sock")
        for shard, name in (("shard-1", "01"), ("shard-2", "1"), ("shard-3", "1.0")):
            text = text.replace(f" {shard}\n", f" {name}\n")
        file.write_text(text)
        assert proxy.move(11, "1", 25).ok
        assert file.read_text() == text.replace("/run/redis.sock", new)

    def test_a_working_proxy_is_not_restarted_with_an_invalid_file(self, proxy):
        file = proxy.path(11, "nutcracker.yml")
        file.write_text(file.read_text().replace("timeout:", "timeuot:"))
        assert proxy.move(11, "shard-2", 25).status == 1
        assert proxy.routes(11) == {21, 22, 23}


class TestReconfigureProxiesScript:
    def test_late_and_repeated_calls_do_not_move_a_shard_back(self, stack):
        # Sentinel 33 has missed the failover, and retries the call for an earlier one.
        stack.point((31, 32), "shard-2", 25)
        check_notification_succeeds(stack, 31, "shard-2", 22, 25)
        calls = [stack.notify(33, "shard-2", 24, 22), stack.notify(32, "shard-2", 22, 25)]
        assert {Result(call).status for call in calls} <= {0, 1}
        check_notification_succeeds(stack, 33, "shard-2", 24, 22)
        for proxy in PROXY_HOSTS:
            assert (stack.routes(proxy), stack.restarts(proxy)) == ({21, 25, 23}, 1)

    def test_nothing_moves_without_a_majority_of_sentinels(self, stack):
        stack.point([31], "shard-2", 25)
        stack.kill(32, 33)
        assert Result(stack.notify(31, "shard-2", 22, 25)).status == 1
        assert [stack.routes(proxy) for proxy in PROXY_HOSTS] == [{21, 22, 23}] * 2

    @pytest.mark.parametrize("fault", ["ssh-fails", "systemctl-fails"])
    def test_a_failing_proxy_host_is_retried_and_does_not_stop_the_other(self, stack, fault):
        stack.point(SENTINEL_HOSTS, "shard-2", 25)
        stack.fault(11, fault)
        assert Result(stack.notify(31, "shard-2", 22, 25)).status == 1
        assert [stack.routes(proxy) for proxy in PROXY_HOSTS] == [{21, 22, 23}, {21, 25, 23}]
        expect_unhealthy(stack, 11, "check-proxy.sh: ")
        stack.repair(11)
        check_notification_succeeds(stack, 31, "shard-2", 22, 25)
        assert stack.routes(11) == {21, 25, 23}

    def test_a_hung_proxy_host_and_a_hung_sentinel_do_not_block_the_other_proxy(self, stack):
        stack.point(SENTINEL_HOSTS, "shard-2", 25)
        stack.fault(11, "ssh-hangs")
        stack.hang(33)
        call = stack.notify(31, "shard-2", 22, 25)
        until(lambda: stack.routes(12) == {21, 25, 23}, "the second proxy was not moved")
        assert call.poll() is None


class TestCheckProxyScript:
    @pytest.mark.parametrize("fault", ["kill", "hang"])
    def test_passes_until_every_shard_is_down(self, stack, fault):
        getattr(stack, fault)(21, 22)
        for proxy in PROXY_HOSTS:
            expect_healthy(stack, proxy)
            expect_healthy(stack, proxy, "--allow-stale")
        getattr(stack, fault)(23)
        expect_unhealthy(stack, 11, "no master answers")
        expect_unhealthy(stack, 11, "no master answers", "--allow-stale")

    @pytest.mark.parametrize("fault", ["kill", "hang"])
    def test_fails_when_the_proxy_is_down(self, proxy, fault):
        expect_healthy(proxy, 11, "--allow-stale")
        getattr(proxy, fault)(11)
        expect_unhealthy(proxy, 11, "the proxy does not answer", "--allow-stale")

    def test_a_proxy_that_cannot_ask_the_sentinels_fails(self, stack):
        file = stack.path(11, "sentinels.env")
        file.write_text(file.read_text().replace("secret-lookup", "[CHANGE ME: lookup]"))
        expect_unhealthy(stack, 11, "would miss the next failover")
        expect_healthy(stack, 11, "--allow-stale")

    def test_a_stale_proxy_fails_until_the_timer_has_run(self, stack):
        stack.point(SENTINEL_HOSTS, "shard-2", 25)
        expect_unhealthy(stack, 11, "shard-2 may have moved")
        expect_healthy(stack, 11, "--allow-stale")  # it can still serve if the other proxy dies
        command = stack.path(11, "sync-shards.service").read_text().split("ExecStart=")[1].strip()
        until(lambda: stack.run(11, Path(command)).ok, "sync-shards.sh keeps failing")
        expect_healthy(stack, 11)
        assert stack.routes(11) == {21, 25, 23}

    def test_without_sentinels_server_roles_reveal_a_stale_proxy(self, proxy):
        proxy.start(12)
        proxy.ask(22, "REPLICAOF", *proxy.address(25))
        assert proxy.move(12, "shard-2", 25).ok
        expect_healthy(proxy, 12)
        expect_unhealthy(proxy, 11, "shard-2 may have moved")


@pytest.mark.parametrize(("quote", "line_end"), [('"', "\n"), ("'", "\r\n"), ("", "\r\n")])
def test_the_scripts_read_quoted_servers_and_windows_line_ends(stack, quote, line_end):
    file = stack.path(11, "nutcracker.yml")
    text = re.sub(r"(?m)^( +- )(.*)$", rf"\1{quote}\2{quote}", file.read_text())
    before = text.replace("\n", line_end).encode()
    file.write_bytes(before)
    expect_healthy(stack, 11)
    stack.point(SENTINEL_HOSTS, "shard-2", 25)
    until(lambda: stack.run(11, "sync-shards.sh").ok, "sync-shards.sh keeps failing")
    assert stack.routes(11) == {21, 25, 23}
    old, new = ("{}:{}".format(*stack.address(server)).encode() for server in (22, 25))
    assert file.read_bytes() == before.replace(old, new)


def test_windows_line_ends_in_sentinels_env_are_reported(hosts):
    hosts.start(11)
    file = hosts.path(11, "sentinels.env")
    file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    result = hosts.run(11, "sync-shards.sh")
    assert result.status == 1
    assert "Windows line ends" in result.output


def command_lines(session):
    """Return the command line of every process in a session, as `ps` shows it."""
    found = []
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if int((folder / "stat").read_text().rpartition(")")[2].split()[3]) == session:
                found.append((folder / "cmdline").read_text().replace("\0", " "))
    return found


@pytest.mark.parametrize(
    ("hung", "command"),
    [((11,), "PING"), ((21,), "ROLE"), (SENTINEL_HOSTS, "GET-MASTER-ADDR-BY-NAME")],
)
def test_no_password_is_visible_in_ps(stack, hung, command):
    def capture_command_lines():
        check = stack.spawn(11, "check-proxy.sh")
        while check.poll() is None:
            lines = command_lines(check.pid)
            if any(line.startswith("redis-cli") and command in line for line in lines):
                return lines
        return None

    stack.hang(*hung)  # so that redis-cli stays long enough to be seen
    lines = until(capture_command_lines, f"no redis-cli sent {command}")
    assert [line for line in lines if "secret-" in line] == []  # every password begins with it
