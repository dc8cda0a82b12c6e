"""The stand-in for systemctl behaves like systemd, which TESTS_SYSTEMD=1 runs instead."""

import pytest

from tests.hosts.guide import ADDRESSES
from tests.versions.advice import REDIS_7
from tests.waiting import until

pytestmark = pytest.mark.integration

RUNNING = "cat /proc/$(systemctl show -p MainPID --value nap)/cmdline"
UNIT = """[Service]
User=root
ExecStart=/bin/sleep 1000
[Install]
WantedBy=multi-user.target
"""


@pytest.mark.parametrize("advice_server", [REDIS_7], indirect=True)
def test_a_changed_unit_needs_daemon_reload(new_host):
    host, file = new_host(ADDRESSES[0]), "/etc/systemd/system/nap.service"
    host.run(f"printf '{UNIT}' > {file}; systemctl enable --now nap; sed -i s/1000/2000/ {file}")
    for command, seconds in (("true", 1000), ("systemctl daemon-reload", 2000)):
        host.run(f"{command}; systemctl restart nap")
        until(lambda: host.run(RUNNING).startswith("/bin/sleep"))
        assert host.run(RUNNING) == f"/bin/sleep\0{seconds}\0"
