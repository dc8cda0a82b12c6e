"""The browser's Python bundle contains all tracked files and is self-contained."""

import subprocess
import sys

import pytest

from book.tools.runtime import bundle
from tests.conventions.source_files import ROOT

BUNDLE_SMOKE_SCRIPT = """
import sys
sys.path[:0] = sys.argv[1:]
from redislab import SentinelLab
from redislab.choosing import choose
from redislab.views.diagrams import figures
with SentinelLab() as lab:
    lab.client().xadd("a", {"imports": "fakeredis"})
    print(len(lab.view().html) > 0, figures.styled_figure("t", alt="a", x="x", y="y").layout.height)
"""


def test_bundle_contains_all_tracked_package_and_lesson_data_files():
    listed = subprocess.run(
        ["git", "ls-files", "redislab", "notebooks/[0-9]*"],
        cwd=ROOT, capture_output=True, text=True, check=True,
    ).stdout.splitlines()  # fmt: skip
    tracked = {name for name in listed if not name.endswith((".ipynb", ".po", "/README.md"))}
    assert {"redislab/choosing/rules.toml", "redislab/views/static/redislab-view.js"} <= tracked
    # No lesson reads these measurements.
    assert tracked - bundle.own_files(ROOT).keys() == {"notebooks/04-cluster/two-ways-to-move.json"}


def test_bundle_has_no_catalogs():
    assert [name for name in bundle.own_files(ROOT) if "/locale/" in name] == []


@pytest.mark.integration
def test_the_bundle_runs_without_site_packages(tmp_path):
    names = bundle.distributions()
    for name, content in (bundle.own_files(ROOT) | bundle.installed_files(names)).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    done = subprocess.run(
        [sys.executable, "-I", "-S", "-c", BUNDLE_SMOKE_SCRIPT, str(tmp_path)],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert (done.stdout, done.stderr) == ("True 380\n", "")
