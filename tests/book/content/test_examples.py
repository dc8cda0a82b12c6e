"""The README's examples run, and the appendix's option table matches the benchmark programs."""

import re
import subprocess
import sys

import pytest

from tests.book.conftest import ROOT
from tests.prerequisites import needs

APPENDIX = ROOT / "book" / "appendix-benchmark-options.md"
OPTION_PATTERN = r"--?[A-Za-z0-9][a-z0-9-]*"


def documented_options(status=None):
    """Return the options in the appendix's tables, optionally filtered by the last column."""
    found = set()
    for line in APPENDIX.read_text(encoding="utf-8").splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if line.startswith("| `-") and (status is None or cells[-1] == status):
            found |= {
                re.match(OPTION_PATTERN, code)[0] for code in re.findall(r"`(-[^`]+)`", cells[0])
            }
    return found


def python_blocks(page):
    return re.findall(r"(?ms)^```python\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"))


# Each example's expected output, keyed by a fragment of its code.
EXPECTED_OUTPUT = {
    "with SentinelLab(": "redis-",
    "lab.clock()": "None",
    "Application(lab": "stale reads",
}


@pytest.mark.integration
@pytest.mark.parametrize("page", ["README.md", "book/use-the-package.md"])
def test_the_introductory_examples_run(page):
    # `test_reference.py` runs the one that is a test.
    blocks = [each for each in python_blocks(page) if "def test_" not in each]
    assert blocks
    for block in blocks:
        done = subprocess.run(
            [sys.executable, "-c", block], cwd=ROOT, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stderr
        [printed] = [text for code, text in EXPECTED_OUTPUT.items() if code in block]
        assert printed in done.stdout


@pytest.mark.redis
def test_the_table_has_every_option_of_redis_benchmark():
    program = needs("redis-benchmark")
    help_text = subprocess.run(
        [program, "--help"], capture_output=True, text=True, check=False
    ).stdout
    listed = set(re.findall(rf"(?m)^ ({OPTION_PATTERN})", help_text))
    assert len(listed) > 30
    assert listed <= documented_options()


def test_the_table_has_every_option_of_our_benchmark():
    command = [sys.executable, "-m", "redislab", "benchmark", "--help"]
    help_text = subprocess.run(
        command, cwd=ROOT, capture_output=True, text=True, check=False
    ).stdout
    listed = set(re.findall(rf"(?m)^ ({OPTION_PATTERN})", help_text))
    assert len(listed) > 30
    assert listed <= documented_options()


def test_options_documented_as_refused_fail_with_an_error_that_names_them():
    refused = documented_options("refused")
    assert refused
    for option in refused:
        done = subprocess.run(
            [sys.executable, "-m", "redislab", "benchmark", option, "2"],
            cwd=ROOT,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 1
        assert option in done.stderr
        assert "honored" in done.stderr
