"""A Linux host made of namespaces, with its own address, processes, /etc and /var.

A script stands in for systemd. With TESTS_SYSTEMD=1, the real one runs, which needs cgroup2.
"""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from tests.namespaces import Switch
from tests.waiting import until

BOOT = Path(__file__).with_name("boot.sh")
ENVIRONMENT = {"PATH": "/var/bin:/var/server/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
HAS_SYSTEMD = os.environ.get("TESTS_SYSTEMD") == "1"


class Host:
    """A host whose files are kept in `disk`, and whose Redis is in the folder `programs`."""

    def __init__(self, switch: Switch, address: str, disk: Path, programs: Path) -> None:
        self.address = address
        self.home = disk / "var/home"
        self._switch, self._disk, self._programs = switch, disk, programs
        self._init: subprocess.Popen[bytes] | None = None

    def boot(self) -> None:
        """Connect the host, and start its enabled services."""
        self._disk.mkdir(exist_ok=True)
        network = ["ip", "netns", "exec", self._switch.add_host(self.address)]
        unshare = ["unshare", "--mount-proc", "--propagation=private", "--pid", "--kill-child"]
        arguments = [self._disk, self._programs.parent]
        if HAS_SYSTEMD:
            mount, cgroup = self._cgroup()
            (mount / cgroup).mkdir()
            arguments.append(cgroup)
        self._init = subprocess.Popen(
            [*network, *unshare, "bash", BOOT, *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            umask=0o022,
        )
        assert self._init.stdout.readline() == b"ready\n"
        if HAS_SYSTEMD:
            state = "systemctl is-system-running 2>&1"
            until(lambda: self.run(state, check=False) in {"running\n", "degraded\n"})
        else:
            self.run("systemctl default")

    def power_off(self) -> None:
        """Cut the network, and then end process 1, so that the kernel kills all others."""
        if self._init:
            self._switch.remove_host(self.address)
            if HAS_SYSTEMD:
                pid = self._init.pid
                for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                    os.kill(int(child), signal.SIGKILL)
            self._init.communicate()
            self._init = None
            if HAS_SYSTEMD:
                for folder, _, _ in os.walk(Path(*self._cgroup()), topdown=False):
                    Path(folder).rmdir()

    def plug(self, *, is_connected: bool) -> None:
        """Connect the running host to the network, or cut it off."""
        self._switch.plug(self.address, is_connected=is_connected)

    def _cgroup(self) -> tuple[Path, Path]:
        """Return where cgroup2 is mounted, and the host's own cgroup, inside that of the tests."""
        mount = re.search(r"(\S+) cgroup2 [a-z]+,", Path("/proc/mounts").read_text())[1]
        ours = re.search(r"(?m)^0::/(.*)", Path("/proc/self/cgroup").read_text())[1]
        return Path(mount), Path(ours, f"redislab-{os.getpid()}-{self.address}")

    def discard(self) -> None:
        """Power the host off, and delete its data, which can be large."""
        self.power_off()
        shutil.rmtree(self._disk / "var/lib", ignore_errors=True)

    def run(self, script: str, *, check: bool = True) -> str:
        """Return the output of a Bash script, in which every command must succeed if `check`."""
        spaces = f"/proc/{self._init.pid}/ns"
        enter = [f"--net={spaces}/net", f"--mount={spaces}/mnt", f"--pid={spaces}/pid_for_children"]
        done = subprocess.run(
            ["nsenter", *enter, "bash", "-euc" if check else "-uc", f"cd /var/home\n{script}"],
            env=ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert not (check and done.returncode), done.stdout + done.stderr
        return done.stdout

    def main_pid(self, unit: str) -> int:
        """Return the ID of a service's process, or 0 if it isn't running."""
        return int(self.run(f"systemctl show -p MainPID --value {unit}"))

    def logs(self) -> str:
        paths = sorted(self._disk.glob("var/log/**/*.log"))
        return "".join(f"{path}\n{path.read_text()[-3000:]}" for path in paths)
