"""Follow the runbooks for Sentinel and for replicas on three hosts that the guide has set up.

Unlike a lab, these hosts have the guide's files, services, users and TLS, and can change versions.
"""

import re
import shutil
from contextlib import ExitStack, contextmanager

from tests.hosts import guide
from tests.hosts.host import Host
from tests.namespaces import Switch, needs_namespaces
from tests.prerequisites import skip_or_fail
from tests.procedures.functions import FUNCTIONS
from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lab_shell import blocks
from tests.procedures.shown_commands import check_shown, parse_log, recording_cli, shown_commands
from tests.procedures.upgrade import redis_7
from tests.versions.advice import VALKEY
from tests.versions.packages import programs_folder
from tests.waiting import TIMEOUT_SCALE

PROGRAMS = "SERVER=redis-server CLI=redis-cli"
SHELL = f"WAIT_LIMIT={int(guide.WAIT_S * TIMEOUT_SCALE)}\n"
SENT_LOG = "/run/sent-commands"
STATE = """
cat /etc/redis/*.conf /etc/redis-admin.sh /etc/systemd/system/redis-*.service
ls -d /var/lib/redis/* "$DIR"/{before-*,restoring,appendonly.aof} 2> /dev/null
for client in "cli $ME:6379" "sentinel $ME:26379"; do
  $client INFO | grep -E '^(run_id|role|master_host|slave_priority):'
  $client ACL LIST
done 2> /dev/null
list_values '' cli "$ME:6379" 2> /dev/null
true
"""


@contextmanager
def deployed(page, server, folder, *, on_redis_7=False):
    """Yield an `Operator` of a healthy deployment that has the existing keys."""
    if on_redis_7 and not str(redis_7()).startswith("/usr/"):
        skip_or_fail("the hosts need a Redis 7.0 that is installed in /usr", "redis-7.0")
    with booted_hosts(server, folder) as (*hosts, workstation):
        operator = Operator(page, server, hosts, workstation)
        operator.deploy(on_redis_7)
        yield operator


@contextmanager
def booted_hosts(server, folder):
    """Yield the guide's three hosts and a workstation, with nothing installed."""
    needs_namespaces("nft", "openssl", "systemctl", "sysctl")
    switch = Switch()
    with ExitStack() as cleanup:
        cleanup.callback(switch.close)
        switch.open()
        hosts = []
        for address in (*guide.ADDRESSES, "10.0.0.200"):
            host = Host(switch, address, folder / address, programs_folder(server))
            cleanup.callback(host.discard)
            cleanup.callback(lambda host=host: print(host.logs()))  # noqa: T201 - after a failure
            host.boot()
            hosts.append(host)
        yield hosts


class Operator:
    """Runs the blocks of one page, each in a new shell on some host."""

    def __init__(self, page, server, hosts, workstation):
        self.page, self.hosts, self.workstation = page, hosts, workstation
        self.has_sentinels = page == "sentinel"
        self.check = "check_sentinel" if self.has_sentinels else "check_replication"
        self.new_programs = PROGRAMS.replace("redis", "valkey") if server == VALKEY else PROGRAMS
        self.off = []

    def section(self, title):
        return blocks(self.page, title)

    def preamble(self):
        """Return the block that starts each shell."""
        return self.section("Check the deployment" if self.has_sentinels else "Before you start")[0]

    # -- running blocks ---------------------------------------------------------------------------

    def run(self, host, block, *, may_skip=(), **variables):
        """Return whether a block succeeded, and what it printed. Check the commands it shows."""
        values = "".join(f"{name}='{value}'\n" for name, value in variables.items())
        record = f": > {SENT_LOG}{recording_cli(SENT_LOG)}" if shown_commands(block) else ""
        script = f"(\n{SHELL}{self.preamble()}{values}{record}{block}\n) 2>&1; printf '\\n%s' $?"
        output, _, status = host.run(script, check=False).rpartition("\n")
        if record and status == "0":
            check_shown(block, parse_log(host.run(f"cat {SENT_LOG}")), may_skip=may_skip)
        return status == "0", output

    def step(self, host, block, **variables):
        ok, output = self.run(host, block, **variables)
        assert ok, f"{host.address}: {block}\n{output}"
        return output

    def assert_refused(self, host, block, reason, **variables):
        """Check that a block stops with this reason, and has changed nothing."""
        before = self._state()
        ok, output = self.run(host, block, **variables)
        assert not ok, output
        assert "Stopped: " in output, output
        assert re.search(reason, output), output
        assert self._state() == before

    def _state(self):
        return [self.step(host, STATE) for host in self.hosts if host not in self.off]

    # -- looking at the deployment ----------------------------------------------------------------

    def roles(self):
        """Return the master's host, followed by those of the replicas that are up."""
        command = "info_field $ME:6379 role"
        roles = {host: self.run(host, command)[1] for host in self.hosts if host not in self.off}
        [master] = [host for host, role in roles.items() if role == "master\n"]
        return [master, *(host for host, role in roles.items() if role == "slave\n")]

    def wait_until_healthy(self):
        self.step(self.hosts[0], f"wait_until {self.check}")
        for host in self.hosts:
            self.step(host, "wait_until has_no_rewrite $ME:6379")

    def keys(self, host):
        return set(self.step(host, "cli $ME:6379 --scan").split()) - {"runbook:check"}

    def assert_keys_intact(self):
        read = f"cli $ME:6379 MGET {' '.join(EXISTING_KEYS)}"
        for host in self.hosts:
            assert self.step(host, read).splitlines() == list(EXISTING_KEYS.values())

    def versions(self):
        """Return the versions that the servers and Sentinels run, and that of a new shell's CLI."""
        script = "$CLI --version; cli $ME:6379 INFO server"
        script += "; sentinel $ME:26379 INFO server" * self.has_sentinels
        text = "".join(self.step(host, script) for host in self.hosts)
        found = re.findall(r"(?:-cli |(?:redis|valkey)_version:)(\d+\.\d+)", text)
        return set(found) - {"7.2"}  # which Valkey reports beside its own

    # -- setting hosts up -------------------------------------------------------------------------

    def deploy(self, on_redis_7):
        home = self.workstation.home
        (home / "redis-functions.sh").write_text(FUNCTIONS)
        (home / "client.py").write_text(guide.blocks("Sentinel", "python")[0])
        script = guide.blocks("Passwords and certificates")[0]
        self.workstation.run(script if on_redis_7 else script.replace(PROGRAMS, self.new_programs))
        for host in self.hosts:
            if on_redis_7:
                self.install_redis_7(host)
            self.prepare(host)
            self.step(host, self.start_nodes())
        self.wait_until_healthy()
        pairs = " ".join(f"{key} '{value}'" for key, value in EXISTING_KEYS.items())
        self.step(self.hosts[0], f"cli $ME:6379 -e MSET {pairs}")

    def prepare(self, host):
        own = (f"{host.address}.crt", f"{host.address}.key")
        for name in ("admin.sh", "redis-functions.sh", "ca.crt", *own):
            shutil.copy(self.workstation.home / name, host.home)
        host.run(guide.blocks("Prepare each host")[0].replace("ME=10.0.0.1", f"ME={host.address}"))

    def start_nodes(self):
        """Return the guide's block, with shorter waits for a full sync and for another election."""
        block = guide.blocks("Sentinel")[0].replace("mymaster 30000", "mymaster 10000")
        block = block.replace("<<EOF\n", "<<EOF\nrepl-diskless-sync-delay 0\n", 1)
        return block if self.has_sentinels else block.partition("add_node")[0]

    def install_redis_7(self, host):
        """Put Redis 7.0 before the server under test on the host's PATH."""
        host.run(f"ln -s {redis_7().parent}/redis-{{server,cli,check-rdb}} /var/bin")

    def power_off(self, host):
        host.power_off()
        self.off.append(host)

    def boot(self, host):
        host.boot()
        self.off.remove(host)

    def update_admin_files(self, name, line):
        """Replace the line of a variable, on every host and in the copy for new hosts."""
        for host in self.hosts:
            host.run(f"sed -i 's/^{name}=.*/{line}/' /etc/redis-admin.sh")
        self.workstation.run(f"sed -i 's/^{name}=.*/{line}/' admin.sh")

    # -- the procedures ---------------------------------------------------------------------------

    def upgrade(self):
        save, upgrade, *others = self.section("Upgrade")
        old, new, other = self.roles()
        assert self.versions() == {"7.0"}
        for host in self.hosts:
            self.step(host, save)
        for host in (new, other):
            self._upgrade_host(host, upgrade)
        names = {
            "OLD_MASTER": server_of(old),
            "NEW_MASTER": server_of(new),
            "OTHER_REPLICA": server_of(other),
        }
        for block in others[:1] if self.has_sentinels else self.section("Planned switchover"):
            self.step(old, block, **names)
        self._upgrade_host(old, others[1] if self.has_sentinels else upgrade)
        [version] = self.versions()
        assert version != "7.0"
        self.workstation.run(f"sed -i 's/^SERVER=.*/{self.new_programs}/' admin.sh")

    def _upgrade_host(self, host, block):
        host.run("rm /var/bin/redis-*")
        self.step(host, block.replace(PROGRAMS, self.new_programs))

    def go_back(self):
        stop, roll_back, *starts = self.section("Upgrade")[4 if self.has_sentinels else 2 :]
        too_early = roll_back.replace(PROGRAMS, self.new_programs)
        self.assert_refused(self.hosts[0], too_early, "Install redis 7.0")
        for host in self.hosts:
            self.install_redis_7(host)
        self.assert_refused(self.hosts[0], roll_back, "stop the server")
        for block in (stop, roll_back, *starts):
            for host in self.hosts:
                self.step(host, block)
        self.wait_until_healthy()
        assert self.versions() == {"7.0"}

    def restore_after_an_accident(self):
        """Back up, lose two keys, gain one, and restore. Return the folder of the old data."""
        master, *replicas = self.roles()
        back_up = blocks("replication", "Back up and restore")[0]
        self.step(master, back_up, BACKUP_SOURCE=server_of(replicas[0]), BACKUP_FILE="backup.rdb")
        self.step(master, "cli $ME:6379 -e DEL existing:1 existing:2 && cli $ME:6379 SET junk 1")
        first = self.section("Back up and restore")[0 if self.has_sentinels else 1]
        self.assert_refused(
            replicas[0], first, "working master|is a replica", BACKUP_FILE="backup.rdb"
        )
        self.assert_refused(master, first, "rejects admin.sh", BACKUP_FILE="admin.sh")
        output = self.restore("backup.rdb")
        assert f"has all {len(EXISTING_KEYS)} keys of the backup, and 0 others" in output
        return re.search(r"BEFORE=(\S+)", output)[1]

    def restore(self, file):
        master, *replicas = self.roles()
        *steps, _ = self.section("Back up and restore")
        return "".join(
            self.step(host, block, BACKUP_FILE=file)
            for block in (steps if self.has_sentinels else steps[1:])
            for host in (replicas if block.startswith("# On each replica") else [master])
        )

    def change_passwords(self):
        *additions, remove_old, disconnect = self.section("Change a password")
        host = self.hosts[0]
        logins = {
            "ADMIN": ("default", [6379]),
            "SENTINEL": ("default", [26379]),
            "APP": ("app", [6379, 26379]),
            "EXPORTER": ("exporter", [6379, 26379]),
        }
        for block, (prefix, (user, ports)) in zip(additions, logins.items(), strict=True):
            name, new = f"{prefix}_PASSWORD", f"new-{prefix}"
            old = self.step(host, f"printf %s ${name}")
            self.step(host, block, PASSWORD=new)
            self.update_admin_files(name, f"{name}={new}")
            self.step(host, f"{remove_old.strip()} && {disconnect}", PASSWORD=new, ACCOUNT=user)
            nodes = " ".join(f"{each.address}:{port}" for each in self.hosts for port in ports)
            log_in = f"for n in {nodes}; do ADMIN_PASSWORD= cli $n AUTH {user} $TRIED; done"
            assert self.step(host, log_in, TRIED=new).split() == ["OK"] * 3 * len(ports)
            assert self.step(host, log_in, TRIED=old).count("WRONGPASS") == 3 * len(ports)

    def replace_host(self):
        """Replace the host that is off, or else a replica's."""
        if not self.off:
            self.power_off(self.roles()[1])
        [host] = self.off
        shutil.rmtree(host.home.parents[1])
        self.boot(host)
        self.prepare(host)
        find_master, _ = self.section("Replace a host")
        self.step(host, f"{find_master.strip()} || exit\n{self.start_nodes()}")
        self.step(host, "wait_until is_synced $ME:6379")


def server_of(host):
    return f"{host.address}:6379"
