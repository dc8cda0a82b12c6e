"""Run the `*.test.mjs` files, which test the views' and the website's JavaScript without a browser.

Each also runs by itself after `make lint`: `node tests/views/static/player.test.mjs`.
"""

import subprocess

import pytest

from book.tools.jslint import LINT_FOLDER
from book.tools.node import ROOT, install

pytestmark = pytest.mark.node


@pytest.mark.parametrize("path", sorted(ROOT.glob("tests/**/*.test.mjs")), ids=lambda x: x.name)
def test_script_passes(path):
    assert install(LINT_FOLDER) == ""  # which has the document for `tests/dom.mjs`
    command = ["node", "--test-reporter=spec", path]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr
