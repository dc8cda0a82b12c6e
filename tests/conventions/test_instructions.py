"""No instructions install redislab by name, and no file has a URL for the repository.

The project is not on PyPI, so it must be installed from a clone.
"""

import re
import subprocess
from functools import cache

import pytest

from tests.conventions.source_files import ROOT
from tests.prerequisites import skip_or_fail

# The project is not on PyPI, where its name finds nothing or a stranger's package.
INSTALL_BY_NAME = re.compile(
    r"""
    \b(?: (?:pip[3x]?|conda|mamba|tool) \s+ install | (?:uv|poetry|pdm) \s+ add | uvx | pipx\s+run )
    (?: \s+ -[\w-]+ (?:\s+\S+\.txt)? )*
    \s+ (?:[\\"']|&quot;)* redislab (?![\w/.-])
    | \b redislab \\? \[ [a-z, ]+ \\? \]
    """,
    re.VERBOSE,
)
# The address comes from the clone (`redislab/sheets/handout/repository.py`).
REPOSITORY_URL = re.compile(r"git clone (https:|git@)|git(hub|lab)\.com[/:]redislab\b")


@cache
def tracked_files():
    """Return the text of every file in Git by its path, except this one."""
    if not (ROOT / ".git").exists():
        skip_or_fail("this is not a Git checkout")
    listed = subprocess.run(
        ["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    return {
        path: (ROOT / path).read_text(encoding="utf-8", errors="replace")
        for path in listed.stdout.split("\0")
        if (ROOT / path).is_file() and not (ROOT / path).samefile(__file__)
    }


@pytest.mark.parametrize(
    ("command", "by_name"),
    [
        ('pip install "redislab[book]"', True),
        (r"%pip install -q \"redislab\"", True),
        ("python -m pip install -c constraints.txt -U redislab==0.1", True),
        ("uv add redislab", True),
        ('pip install -e ".[book]" in your clone of redislab', False),
        ("pip install redislab/", False),
    ],
)
def test_the_rule_recognizes_an_install_by_name(command, by_name):
    assert bool(INSTALL_BY_NAME.search(command)) == by_name


def test_nothing_installs_the_project_by_name():
    assert "README.md" in tracked_files()
    found = [
        f"{path}: {match[0]}"
        for path, text in tracked_files().items()
        for match in INSTALL_BY_NAME.finditer(text)
    ]
    assert found == []


def test_no_file_names_the_repository():
    assert [path for path, text in tracked_files().items() if REPOSITORY_URL.search(text)] == []
