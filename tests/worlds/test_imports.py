"""In the world "live", nothing is imported on the servers' thread, which would stall them all."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration


def test_no_command_and_no_kind_of_node_imports_on_the_servers_thread():
    program = Path(__file__).with_name("imports_by_thread.py")
    done = subprocess.run([sys.executable, program], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.split() == [], "add these to worlds/real/preload.py"
