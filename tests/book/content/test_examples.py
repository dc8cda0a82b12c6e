"""The introductory examples run, and the appendix's option table matches the benchmarks."""

import re
import subprocess
import sys

import pytest

from tests.book.conftest import ROOT
from tests.prerequisites import needs

APPENDIX = ROOT / "book" / "appendix-benchmark-options.md"
GUIDE = "book/use-the-package.md"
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


def run_program(program, folder):
    """Run a program from a file, as a reader would, and return its output."""
    (folder / "example.py").write_text(program, encoding="utf-8")
    command = [sys.executable, "-W", "error", "example.py"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def programs(page):
    """Return a page's programs. A block that doesn't import redislab continues the one before."""
    found = []
    # `test_reference.py` runs the blocks that are tests.
    for block in (each for each in python_blocks(page) if "def test_" not in each):
        found.append(block if "from redislab" in block else found.pop() + block)
    return found


# Each example's expected output, keyed by a fragment of its code.
EXPECTED_OUTPUT = {
    "lab.master.name": "redis-",
    "lab.writer(": " of ",
    "lab.measure(": "",
    "lab.clock()": "None",
    "Application(lab": "stale reads",
}


@pytest.mark.integration
@pytest.mark.parametrize("page", ["README.md", GUIDE])
def test_the_introductory_examples_run(page, tmp_path):
    assert programs(page)
    for program in programs(page):
        output = run_program(program, tmp_path)
        [printed] = [text for code, text in EXPECTED_OUTPUT.items() if code in program]
        assert printed in output
        for promised in re.findall(r"(?m)print\(.*\)  # (.*)$", program):
            assert promised in output.splitlines()
        for name in re.findall(r'write_html\("(.*?)"\)', program):
            assert re.search(r'"x":\[-?\d', (tmp_path / name).read_text(encoding="utf-8"))


@pytest.mark.end_to_end
def test_the_guides_setting_turns_most_lost_writes_into_failed_ones():
    [setting] = re.findall(r"`(config=\{.*?\})`", (ROOT / GUIDE).read_text(encoding="utf-8"))
    program = python_blocks(GUIDE)[0]
    plain, guarded = {}, {}
    exec(program, plain)
    exec(program.replace("SentinelLab(", f"SentinelLab({setting}, "), guarded)
    assert not plain["writer"].failed
    assert len(guarded["lost"]) < len(plain["lost"]) / 2 < len(guarded["writer"].failed)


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
