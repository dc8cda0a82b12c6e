"""The stack's files are valid, documented, and fit Debian's systemd units.

test_stack_failures.py runs them.
"""

import getpass
import grp
import os
import re
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.book.stack.deployment import (
    DEPLOYMENT_GUIDE,
    INSTALL_TARGETS,
    PLACEHOLDER,
    STACK_FOLDER,
    START_PROXY,
    STOP_PROXY,
    Deployment,
)
from tests.namespaces import needs_namespaces
from tests.prerequisites import needs, skip_or_fail
from tests.ring.vrrp.network_segment import Segment
from tests.waiting import TIMEOUT_SCALE

STACK_FILE_NAMES = sorted(file.name for file in STACK_FOLDER.iterdir())
SHELL_SCRIPT_NAMES = [name for name in STACK_FILE_NAMES if name.endswith(".sh")]
SYSTEMD_UNIT_FOLDER = Path("/lib/systemd/system")


def run_command(*arguments, **options):
    arguments = [str(word) for word in arguments]
    return subprocess.run(arguments, capture_output=True, text=True, check=False, **options)


def stack_file_text(name):
    return (STACK_FOLDER / name).read_text(encoding="utf-8")


def debian_unit(name):
    if not (SYSTEMD_UNIT_FOLDER / f"{name}.service").exists():
        skip_or_fail(f"Debian's {name} is not installed")
    return (SYSTEMD_UNIT_FOLDER / f"{name}.service").read_text(encoding="utf-8")


def test_the_lesson_links_to_every_file_and_the_page_installs_it():
    lesson = (STACK_FOLDER.parent / "capstone.ipynb").read_text(encoding="utf-8")
    assert sorted(re.findall(r"\]\(stack/([^)]+)\)", lesson)) == STACK_FILE_NAMES
    assert sorted(INSTALL_TARGETS) == STACK_FILE_NAMES
    for name, (mode, _) in INSTALL_TARGETS.items():
        assert (
            (mode == 0o755)
            == (name in SHELL_SCRIPT_NAMES)
            == os.access(STACK_FOLDER / name, os.X_OK)
        ), name


def test_every_file_with_a_password_is_listed_and_not_world_readable():
    rows = re.findall(r"(?m)^\| `\[CHANGE ME: (\w+)\]` \|.*\|(.*)\|$", DEPLOYMENT_GUIDE)
    listed = {(word, name) for word, names in rows for name in re.findall(r"`(.+?)`", names)}
    found = {
        (word, name)
        for name in STACK_FILE_NAMES
        for word in PLACEHOLDER.findall(stack_file_text(name))
    }
    assert found == listed
    assert {INSTALL_TARGETS[name][0] for _, name in found} == {0o640}


def test_the_guide_creates_the_file_that_a_server_needs_in_its_data_folder():
    drop_in = stack_file_text("redis-server.override.conf")
    [marker] = re.findall(r"(?m)^ExecStartPre=\+/usr/bin/test -e (\S+)$", drop_in)
    assert f"\ndir {marker.rpartition('/')[0]}\n" in stack_file_text("redis.conf")
    assert f"\ntouch {marker}\n" in DEPLOYMENT_GUIDE


def test_a_crashed_server_stays_down_for_longer_than_a_failover_with_one_failed_election():
    def longest_s(setting):
        values = re.findall(rf"sentinel {setting} \S+ (\d+)", stack_file_text("sentinel.conf"))
        return max(map(int, values)) / 1000

    drop_in = stack_file_text("redis-server.override.conf")
    [delay] = re.findall(r"(?m)^RestartSec=(\d+)$", drop_in.partition("[Service]")[2])
    failover = longest_s("down-after-milliseconds") + 2 * longest_s("failover-timeout")
    assert int(delay) > failover
    assert f"is {failover:g} seconds" in drop_in
    assert f"{delay} seconds after the crash" in DEPLOYMENT_GUIDE


@pytest.mark.redis
@pytest.mark.needs("redis-sentinel")
@pytest.mark.parametrize(
    ("host", "program", "name"),
    [(21, "redis-server", "redis.conf"), (31, "redis-sentinel", "sentinel.conf")],
)
def test_a_program_notifies_systemd_without_an_option_in_its_unit(host, program, name, tmp_path):
    """The units of Redis's own APT package have Type=notify, but don't pass --supervised."""
    debian_unit(program)  # other builds may lack systemd support
    address = f"redislab-{os.getpid()}"
    with Deployment(tmp_path) as hosts, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f"\0{address}")
        systemd.settimeout(20 * TIMEOUT_SCALE)
        file = hosts.path(host, name)
        hosts.spawn(host, Path("/usr/bin", program), file, NOTIFY_SOCKET=f"@{address}")
        messages = iter(lambda: systemd.recv(4096), b"")
        assert any(b"READY=1" in message for message in messages)


@pytest.mark.integration
def test_shellcheck_accepts_every_script():
    done = run_command(
        needs("shellcheck"),
        "--external-sources",
        *SHELL_SCRIPT_NAMES,
        cwd=STACK_FOLDER,
    )
    assert done.returncode == 0, done.stdout


def test_our_proxy_accepts_its_file(tmp_path):
    file = Deployment(tmp_path).path(11, "nutcracker.yml")
    done = run_command(sys.executable, "-m", "redislab", "proxy", "-t", "-c", file)
    assert "syntax is ok" in done.stderr, done.stderr


@pytest.mark.parametrize(
    ("role", "name"), [("server", "redis.conf"), ("sentinel", "sentinel.conf")]
)
def test_our_server_and_sentinel_accept_their_file(role, name, tmp_path):
    file = Deployment(tmp_path).path(21, name)
    file.write_text(file.read_text().replace("# replicaof", "replicaof"))
    done = run_command(sys.executable, "-m", "redislab", role, file, "--maxmemory", "lots")
    # Every line of the file was accepted: the only error is the one that was added to it.
    assert ">>> 'maxmemory \"lots\"'" in done.stderr


@pytest.mark.integration
def test_keepalived_accepts_its_file(tmp_path):
    keepalived = needs("keepalived")
    interface = next(name for _, name in reversed(socket.if_nameindex()) if name != "lo")
    text = stack_file_text("keepalived.conf").replace("eth0", interface)
    text = text.replace("/usr/local/bin/check-proxy.sh", "/bin/true")
    # keepalived 2.2.7 kills its own --config-test when it has to switch to another user.
    user = f"script_user {getpass.getuser()} {grp.getgrgid(os.getgid()).gr_name}"
    (tmp_path / "keepalived.conf").write_text(re.sub(r"script_user .*", user, text))
    done = run_command(keepalived, "--config-test", "-f", tmp_path / "keepalived.conf")
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.redis
@pytest.mark.nutcracker
def test_keepalived_prefers_a_current_proxy_to_a_stale_one_and_leaves_a_stopped_one(tmp_path):
    needs_namespaces("keepalived", "nsenter")
    first, second = "192.168.200.11", "192.168.200.12"
    with Deployment(tmp_path) as hosts:
        hosts.start(21, 11, 12)
        files = {}
        for host, address, priority in ((11, first, 150), (12, second, 100)):
            # Each keepalived has a network namespace of its own, and the proxies are in ours.
            # There are no Sentinels, so a file stands for a missed failover.
            real_check = f"nsenter -t {os.getpid()} -n {hosts.path(host, 'check-proxy.sh')}"
            check = tmp_path / f"{address}.sh"
            check.write_text(
                f'#!/bin/sh\n[ "$1" = --allow-stale ] && exec {real_check} "$1"\n'
                f"[ ! -e {check}.stale ]\n"
            )
            check.chmod(0o755)
            text = re.sub(r"script_user .*", "script_user root", stack_file_text("keepalived.conf"))
            text = text.replace("/usr/local/bin/check-proxy.sh", str(check))
            files[address] = text.replace("priority 150", f"priority {priority}")
        (tmp_path / f"{first}.sh.stale").touch()
        with Segment(tmp_path, files) as segment:
            segment.wait_for(second, 100)
            assert 150 not in [message.priority for _, _, message, _ in segment.advertisements()]
            (tmp_path / f"{second}.sh.stale").touch()
            segment.wait_for(first, 90, since=time.monotonic())
            (tmp_path / f"{first}.sh.stale").unlink()
            (tmp_path / f"{second}.sh.stale").unlink()
            segment.wait_for(first, 150)

            # The page's last steps. Only the host with the address sends advertisements.
            hosts.run_block(11, STOP_PROXY)
            segment.wait_for(second, 100, since=time.monotonic())
            hosts.run_block(11, START_PROXY)
            segment.wait_for(first, 150, since=time.monotonic())


@pytest.mark.integration
def test_the_drop_in_lets_sentinel_execute_all_that_its_script_needs(tmp_path):
    assert "\nNoExecPaths=/\n" in debian_unit("redis-sentinel")
    lines = re.findall(r"(?m)^ExecPaths=(.*)", stack_file_text("redis-sentinel.override.conf"))
    allowed = [Path(path) for line in lines for path in line.split()]
    for script in re.findall(
        r"client-reconfig-script \S+ (/\S+)", stack_file_text("sentinel.conf")
    ):
        assert Path(script) in allowed
    shell = stack_file_text("reconfigure-proxies.sh").splitlines()[0].removeprefix("#!")
    assert Path(shell).resolve().name in [path.name for path in allowed]
    # Run it with nothing else on the PATH. `true` stands in for an ssh that succeeds.
    for path in allowed:
        (tmp_path / path.name).symlink_to("/bin/true" if path.name == "ssh" else path)
    done = run_command(
        STACK_FOLDER / "reconfigure-proxies.sh", env={"PATH": str(tmp_path), "PROXIES": "127.0.0.1"}
    )
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(
    ("unit", "name"), [("redis-server", "redis.conf"), ("redis-sentinel", "sentinel.conf")]
)
def test_debian_unit_allows_writes_to_the_configured_paths(unit, name):
    text = debian_unit(unit)
    assert f"ExecStart=/usr/bin/{unit} {INSTALL_TARGETS[name][1]} " in text
    assert "\nUser=redis\n" in text
    writable = re.findall(r"(?m)^ReadWrite\w+=-?(.*)", text)
    settings = dict(re.findall(r"(?m)^(dir|logfile) (.*)", stack_file_text(name)))
    assert settings["dir"] in writable
    for file in (settings["logfile"], INSTALL_TARGETS[name][1]):
        assert str(Path(file).parent) in writable


def test_debians_unit_for_nutcracker_lacks_what_the_drop_in_adds():
    text = debian_unit("nutcracker")
    assert re.findall(r"(?m)^(Restart|LimitNOFILE|StartLimit\w+)=", text) == []
    assert "\nGroup=nutcracker\n" in text
    [command] = re.findall(r"(?m)^ExecStart=.+", stack_file_text("nutcracker.override.conf"))
    assert command.replace(" --stats-addr=127.0.0.1", "") in text.splitlines()


@pytest.mark.integration
def test_systemd_accepts_every_unit_and_drop_in(tmp_path):
    analyze = needs("systemd-analyze")
    units = []
    for name in STACK_FILE_NAMES:
        _, is_unit, path = INSTALL_TARGETS[name][1].partition("/etc/systemd/system/")
        if is_unit:
            units.append(path.partition(".d/")[0])
            if path.endswith(".conf"):
                debian_unit(units[-1].removesuffix(".service"))
            (tmp_path / path).parent.mkdir(exist_ok=True)
            (tmp_path / path).write_text(
                stack_file_text(name).replace("/usr/local/bin", str(STACK_FOLDER))
            )
    assert len(units) == 5
    environment = os.environ | {"SYSTEMD_UNIT_PATH": f"{tmp_path}:"}
    done = run_command(analyze, "verify", "--man=no", *units, env=environment)
    # A misspelled setting is only a warning, which names the file.
    assert done.returncode == 0, done.stderr
    assert str(tmp_path) not in done.stderr
