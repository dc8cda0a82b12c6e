"""Boot test hosts, each in namespaces of its own.

They need root, overlayfs and `nft`.
"""

from contextlib import ExitStack

import pytest

from tests.hosts.host import Host
from tests.namespaces import Switch, needs_namespaces
from tests.versions.packages import programs_folder


@pytest.fixture
def new_host(advice_server, tmp_path):
    """Return a function that boots a host at an address."""
    needs_namespaces("nft", "openssl", "systemctl", "sysctl")
    switch = Switch()

    def boot(address):
        host = Host(switch, address, tmp_path / address, programs_folder(advice_server))
        cleanup.callback(host.discard)
        cleanup.callback(lambda: print(host.logs()))  # noqa: T201 - shown after a failure
        host.boot()
        return host

    with ExitStack() as cleanup:
        cleanup.callback(switch.close)
        switch.open()
        yield boot
