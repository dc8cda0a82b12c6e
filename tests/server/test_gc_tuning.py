"""Tests of the server's garbage collection schedule, and of its startup without NumPy.

The server turns off automatic garbage collection, so a closed connection must leave no reference
cycles behind.
"""

import gc
import subprocess
import sys

import pytest

from redislab import SingleLab
from redislab.server import gc_tuning
from redislab.server.clients.client import Client
from redislab.server.session import Session


def count_clients_and_sessions() -> tuple[int, int]:
    """Return the number of Client and Session objects, including unreachable ones."""
    # Every instance refers to its class.
    instances = gc.get_referrers(Client, Session)
    return tuple(sum(type(each) is kind for each in instances) for kind in (Client, Session))


@pytest.mark.parametrize(
    "commands",
    [
        [("PING",)],
        [("SUBSCRIBE", "c"), ("PSUBSCRIBE", "p*")],
        [("WATCH", "k"), ("MULTI",), ("SET", "k", "1")],
        [("CLIENT", "TRACKING", "ON")],
        [("MONITOR",)],
        [("NO SUCH COMMAND",), ("GET",)],
    ],
)
def test_closed_connection_is_freed_without_gc(commands):
    with SingleLab(world="sim") as lab:
        lab.cli("PING")
        lab.run_for(1)  # until the server has closed that connection
        gc.collect()
        gc.disable()
        try:
            before = count_clients_and_sessions()
            for _ in range(5):
                lab.exchange(b"".join(b" ".join(w.encode() for w in c) + b"\r\n" for c in commands))
                lab.run_for(1)
            assert count_clients_and_sessions() == before
        finally:
            gc.enable()


def test_manual_gc_runs_once_per_second():
    was_enabled, was_frozen = gc.isenabled(), gc.get_freeze_count()
    try:
        run = gc_tuning.use_manual_gc(hz=3)
        assert not gc.isenabled()
        frozen = gc.get_freeze_count()
        live_objects = [[] for _ in range(1000)]
        run()
        run()
        assert gc.get_freeze_count() <= frozen
        run()
        assert gc.get_freeze_count() >= frozen + len(live_objects)
    finally:
        if not was_frozen:
            gc.unfreeze()
        if was_enabled:
            gc.enable()


def test_server_starts_without_numpy_and_leaves_it_importable():
    code = (
        "import gc, sys\n"
        "from redislab import cli\n"
        "assert cli.main(['server', '--version']) == 0\n"
        "assert 'redislab.engine.fake' in sys.modules and 'numpy' not in sys.modules\n"
        "assert gc.isenabled()\n"
        "import numpy\n"
    )
    done = subprocess.run([sys.executable, "-c", code], check=False, stdout=subprocess.DEVNULL)
    assert done.returncode == 0
