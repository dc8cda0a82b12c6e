"""Run the `*.test.mjs` files beside this one, which test the views' JavaScript without a browser.

Each also runs by itself: `node tests/views/static/player.test.mjs`.
"""

import shutil
import subprocess
from pathlib import Path

import pytest

pytestmark = [
    pytest.mark.node,
    pytest.mark.skipif(shutil.which("node") is None, reason="there is no node"),
]


@pytest.mark.parametrize(
    "path", sorted(Path(__file__).parent.glob("*.test.mjs")), ids=lambda path: path.name
)
def test_script_passes(path):
    command = ["node", "--test-reporter=spec", path]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
