"""Run the `*.test.mjs` files, which test the views' and the website's JavaScript without a browser.

Each also runs by itself after `make lint`: `node tests/views/static/player.test.mjs`.
"""

import subprocess

import pytest

from book.tools.jslint import install_packages
from book.tools.node import ROOT

pytestmark = pytest.mark.node


SCRIPTS = sorted(x.relative_to(ROOT).as_posix() for x in ROOT.glob("tests/**/*.test.mjs"))


@pytest.mark.parametrize("path", SCRIPTS)
def test_script_passes(path):
    install_packages()  # the website's own, and the document of `tests/dom.mjs`
    command = ["node", "--test-reporter=spec", ROOT / path]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr
