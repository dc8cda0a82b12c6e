"""Each example runs as its README says: the bug shows, for the stated reason, and the fix holds.

A test copies the example's folder, runs the last command in its README, and looks for the message
that the README quotes. The exhaustive tier repeats that on real Redis.
"""

import json
import re
import shlex
import shutil
import sysconfig
from importlib import metadata

import pytest
from packaging.utils import canonicalize_name

from tests.conventions.source_files import ROOT
from tests.examples import packages
from tests.examples.packages import EXAMPLES
from tests.examples.running import RUN_SECONDS_MAX, run

PYTHON_EXAMPLES = [name for name, folder in EXAMPLES.items() if not packages.is_node(folder)]
NODE_EXAMPLES = [name for name in EXAMPLES if name not in PYTHON_EXAMPLES]
INSTALL_COMMANDS = {
    "python": ["pip install -r requirements.txt ../.."],
    "node": ["pip install ../..", "npm ci"],
}
ON_REAL_REDIS = pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.exhaustive])
LEFTOVERS = shutil.ignore_patterns("node_modules", "__pycache__", ".*")


def readme_block(name, language):
    readme = (EXAMPLES[name] / "README.md").read_text(encoding="utf-8")
    [block] = re.findall(rf"(?ms)^```{language}\n(.*?)\n```", readme)
    return block


def commands(name):
    return [line.removeprefix("$ ") for line in readme_block(name, "console").splitlines()]


def pins(path):
    """Return the versions in a requirements file. A line that isn't a pin is an error."""
    lines = [line.partition("#")[0].strip() for line in path.read_text("utf-8").splitlines()]
    pairs = [line.split("==") for line in lines if line]
    return {canonicalize_name(name): version for name, version in pairs}


def installed(name):
    return packages.installation(EXAMPLES[name]).require()


def test_every_folder_is_an_example_that_the_index_lists():
    folders = {path.name for path in (ROOT / "examples").iterdir() if path.is_dir()}
    index = (ROOT / "examples" / "README.md").read_text(encoding="utf-8")
    listed = set(re.findall(r"\]\(([\w-]+)/README.md\)", index))
    assert listed == folders == set(EXAMPLES) | packages.OTHER_EXAMPLES
    assert folders >= {"celery", "django", "fastapi", "flask", "node"}


@pytest.mark.parametrize("name", EXAMPLES)
def test_the_readme_installs_what_these_tests_install(name):
    assert commands(name)[:-1] == INSTALL_COMMANDS["node" if name in NODE_EXAMPLES else "python"]


@pytest.mark.parametrize("name", EXAMPLES)
def test_the_application_knows_only_the_url(name):
    sources = [
        path.read_text(encoding="utf-8")
        for path in EXAMPLES[name].rglob("*")
        if path.suffix in {".py", ".js"}
        and "test" not in path.name
        and not LEFTOVERS(None, path.relative_to(EXAMPLES[name]).parts)
    ]
    assert any("REDIS_URL" in text for text in sources)
    assert not any("redislab" in text.lower() for text in sources)


@pytest.mark.parametrize("name", NODE_EXAMPLES)
def test_the_lock_file_has_checksums_and_names_no_registry(name):
    lock = json.loads((EXAMPLES[name] / "package-lock.json").read_text(encoding="utf-8"))
    locked = [entry for path, entry in lock["packages"].items() if path]
    assert locked
    assert all("integrity" in entry and "resolved" not in entry for entry in locked)


@pytest.mark.integration
@pytest.mark.parametrize("name", PYTHON_EXAMPLES)
def test_every_installed_package_is_pinned(name):
    [folder] = installed(name).glob("lib/*/site-packages")
    found = metadata.distributions(path=[str(folder)])
    versions = {canonicalize_name(each.name): each.version for each in found}
    required = pins(EXAMPLES[name] / "requirements.txt")
    assert required.items() <= versions.items() <= (pins(packages.CONSTRAINTS) | required).items()


@pytest.mark.integration
@pytest.mark.timeout(2 * RUN_SECONDS_MAX)  # the first run also installs
@pytest.mark.parametrize("world", ["live", ON_REAL_REDIS])
@pytest.mark.parametrize("name", EXAMPLES)
def test_the_bug_shows_and_the_fix_holds(name, world, tmp_path):
    folder = shutil.copytree(EXAMPLES[name], tmp_path / name, ignore=LEFTOVERS)
    command = shlex.split(commands(name)[-1])
    if name in NODE_EXAMPLES:
        (folder / "node_modules").symlink_to(installed(name) / "node_modules")
        programs = sysconfig.get_path("scripts")
        if world == "redis":
            command.insert(command.index("--"), "--world=redis")
        failure, summary = "", r"(?ms)\bpass [1-9].*\bskipped 0$"
    else:
        programs = installed(name) / "bin"
        if world == "redis":
            command.append("--redislab-world=redis")
        # A traceback also quotes the source, so look only at the exception's own line.
        failure, summary = "E +AssertionError: ", r"= \d+ passed, 1 xfailed\b"
    exit_code, output = run(command, folder, programs)
    assert exit_code == 0, output
    assert re.search(failure + re.escape(readme_block(name, "text")), output), output
    assert re.search(summary, output), output
