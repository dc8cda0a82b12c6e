"""A network segment built from network namespaces, with real keepalived on each host.

All namespaces are created and removed here: one for a switch that captures the traffic, and one for
each keepalived host.
"""

import json
import subprocess
import sys
import time
from pathlib import Path

from redislab.ring.vrrp import Advertisement
from tests.namespaces import Switch
from tests.waiting import TIMEOUT_SCALE

# A Python program that captures the packets on the switch's bridge.
CAPTURE_SCRIPT = """
import json, socket, struct, time
link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
link.bind(("br0", 0))
print("[]", flush=True)
while True:
    frame = link.recv(2048)
    if frame[12:14] == b"\\x08\\x00" and frame[23] == 112:
        begin, end = 14 + 4 * (frame[14] & 15), 14 + struct.unpack("!H", frame[16:18])[0]
        packet = socket.inet_ntoa(frame[26:30]), frame[begin:end].hex()
        print(json.dumps([time.monotonic(), *packet]), flush=True)
"""
# The timeout for an advertisement to arrive or a process to exit.
WAIT_S = 20 * TIMEOUT_SCALE


class Segment:
    """Hosts on a switch, each running keepalived.

    Args:
        folder: The directory for the programs' files.
        configurations: The keepalived configuration for each host address.
    """

    def __init__(self, folder: Path, configurations: dict[str, str]) -> None:
        self._folder = folder
        self._configurations = configurations
        self._switch = Switch()
        self._processes: list[subprocess.Popen[bytes]] = []
        self._log = folder / "advertisements"

    def __enter__(self):
        try:
            self._build()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in reversed(self._processes):
            process.terminate()
            process.wait(WAIT_S)
        self._switch.close()

    def plug(self, address, *, is_connected):
        """Connect a host to the switch, or disconnect it."""
        self._switch.plug(address, is_connected=is_connected)

    def advertisements(self):
        """Return the captured advertisements as (time, sender, message, raw bytes)."""
        lines = [json.loads(line) for line in self._log.read_text().splitlines()[1:]]
        return [
            (at, source, Advertisement.from_bytes(bytes.fromhex(data), source), bytes.fromhex(data))
            for at, source, data in lines
        ]

    def wait_for(self, source, priority, since=0.0):
        """Wait for an advertisement and return its arrival time."""
        deadline = time.monotonic() + WAIT_S
        while time.monotonic() < deadline:
            for at, sender, advertisement, _ in self.advertisements():
                if at > since and (sender, advertisement.priority) == (source, priority):
                    return at
            time.sleep(0.05)
        raise TimeoutError(f"no advertisement of {source} with priority {priority}")

    def _build(self):
        """Create the switch and host namespaces, and start the capture and keepalived."""
        self._switch.open()
        with self._log.open("w") as log:
            self._run(self._switch.name, [sys.executable, "-c", CAPTURE_SCRIPT], log)
        names = {address: self._switch.add_host(address) for address in self._configurations}
        deadline = time.monotonic() + WAIT_S
        while not self._log.read_text() and time.monotonic() < deadline:
            time.sleep(0.02)
        for address, name in names.items():
            file = self._folder / f"{name}.conf"
            file.write_text(self._configurations[address])
            words = ["keepalived", "--dont-fork", "--log-console", "--vrrp", "-f", file]
            words += ["-p", file.with_suffix(".pid"), "-r", file.with_suffix(".vrrp.pid")]
            with file.with_suffix(".log").open("w") as log:
                self._run(name, words, log)

    def _run(self, name, words, log):
        """Start a background command in the namespace `name`, with its output in `log`."""
        command = ["ip", "netns", "exec", name, *map(str, words)]
        self._processes.append(subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT))
