"""Forking while a lab is open, or after it was closed, affects neither the child nor the lab."""

import os
import subprocess
import sys

import pytest

from tests.prerequisites import needs

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork"),
]

FORKING_PROGRAM = """
import multiprocessing, os, sys, warnings
from redislab import ReplicationLab

def fork(action):
    sys.stdout.flush()
    child = os.fork()
    if child:
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    action()
    lab.close()  # as the end of a `with` block does
    sys.exit(7)

def use():
    try:
        lab.client()
    except RuntimeError as refusal:
        print(refusal)
    if lab.world == "sim":
        try:
            client.get("a")
        except RuntimeError as refusal:
            print(refusal)

lab = ReplicationLab(world=sys.argv[1], replicas=1)
client = lab.client()
client.set("a", 1)
with warnings.catch_warnings():
    # An open lab has a thread, and Python warns about any fork with threads.
    warnings.filterwarnings("ignore", ".* is multi-threaded", module="multiprocessing|__main__")
    worker = multiprocessing.get_context("fork").Process(target=use)
    worker.start()
    worker.join()
    codes = [worker.exitcode, fork(use)]
codes += [client.incr("a"), lab.client().wait(1, 10_000)]
lab.close()
child = os.fork()
if not child:
    sys.exit(7)
print(*codes, os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
"""


@pytest.mark.parametrize("world", ["sim", "live", "plain", "redis"])
def test_forked_child_exits_and_the_parents_lab_keeps_working(world: str):
    if world == "redis":
        needs("redis-server")
    # "plain" is the live world on the standard asyncio loop, as when uvloop is not installed.
    code = "import sys; sys.modules['uvloop'] = None\n" if world == "plain" else ""
    done = subprocess.run(
        [sys.executable, "-c", code + FORKING_PROGRAM, "live" if world == "plain" else world],
        capture_output=True,
        text=True,
        timeout=110,
        check=False,
    )
    assert done.stderr == ""
    *refusals, codes = done.stdout.splitlines()
    assert codes == "0 7 2 1 7"
    assert len(refusals) == (4 if world == "sim" else 2)
    assert all("was forked: create a new lab here" in line for line in refusals)
