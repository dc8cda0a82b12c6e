"""`make` refuses an old Python, compiles no package, and runs each tier of tests once."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import venv

import pytest
import yaml

from book.tools import install
from tests.conventions.source_files import ROOT
from tests.tiers import TIERS

BUILD_BACKEND_SOURCE = '''
"""A build backend for an empty package. It leaves a file behind that says it ran."""
import os, pathlib, tomllib, zipfile

def build_wheel(folder, config_settings=None, metadata_directory=None):
    project = tomllib.loads(pathlib.Path("pyproject.toml").read_text())["project"]
    name = project["name"].lower()
    pathlib.Path(os.environ["BUILT"], name).touch()
    lines = ["Metadata-Version: 2.1", f"Name: {name}", "Version: 1"]
    for extra, needs in project.get("optional-dependencies", {}).items():
        lines.append(f"Provides-Extra: {extra}")
        lines += [f"Requires-Dist: {each}; extra == '{extra}'" for each in needs]
    file, info = f"{name}-1-py3-none-any.whl", f"{name}-1.dist-info"
    with zipfile.ZipFile(pathlib.Path(folder, file), "w") as wheel:
        wheel.writestr(f"{info}/METADATA", "\\n".join(lines))
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true")
        wheel.writestr(f"{info}/RECORD", "")
    return file

build_editable = build_wheel
'''


def write_package(folder, name, extra_toml=""):
    folder.mkdir(parents=True)
    (folder / "backend.py").write_text(BUILD_BACKEND_SOURCE, encoding="utf-8")
    (folder / "pyproject.toml").write_text(
        '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
        f'[project]\nname = "{name}"\nversion = "1"\n{extra_toml}',
        encoding="utf-8",
    )
    return folder


@pytest.mark.end_to_end
def test_a_package_without_a_wheel_is_never_compiled(tmp_path):
    built = tmp_path / "built"
    built.mkdir()
    with tarfile.open(tmp_path / "numpy-1.tar.gz", "w:gz") as archive:
        archive.add(write_package(tmp_path / "source", "numpy"), "numpy-1")
    extras = '[project.optional-dependencies]\nfast = ["numpy==1"]'
    project = write_package(tmp_path / "project", "project", extras)
    (project / "constraints.txt").touch()
    (project / "book" / "tools").mkdir(parents=True)
    for name in ("book/tools/install.py", ".python-version"):
        shutil.copyfile(ROOT / name, project / name)
    venv.create(tmp_path / "venv", with_pip=True)
    variables = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path), "BUILT": str(built)}
    command = [tmp_path / "venv/bin/python", "-m", "book.tools.install", "fast"]
    done = subprocess.run(
        command, cwd=project, env=variables, capture_output=True, text=True, check=False
    )
    assert done.returncode == 1
    assert "numpy==1" in done.stderr
    assert [each.name for each in built.iterdir()] == ["project"]


def test_the_installer_refuses_the_environment_of_an_older_python(monkeypatch):
    monkeypatch.setattr(sys, "argv", ["install"])
    monkeypatch.setattr(sys, "prefix", "/venv")
    with monkeypatch.context() as patch, pytest.raises(SystemExit) as stop:  # noqa: PT012
        patch.setattr(sys, "version_info", (3, 14, 8))
        install.main()
    assert re.fullmatch(r"redislab needs Python 3.15 or newer, but /venv has .*", stop.value.code)


def dry_run(*arguments):
    """Return the commands that `make` would run."""
    variables = {"PATH": os.environ["PATH"]}
    command = [shutil.which("make"), "--dry-run", "--no-print-directory", *arguments]
    return subprocess.run(
        command, cwd=ROOT, env=variables, capture_output=True, text=True, check=True
    ).stdout


@pytest.mark.integration
@pytest.mark.needs("make")
@pytest.mark.parametrize(
    ("pythons", "chosen"),
    [
        ({"python3": 12, "python3.15": 15}, "python3.15"),
        ({"python3": 16}, "python3"),
        ({"python3": 14}, None),
        ({}, None),
    ],
)
def test_make_finds_a_recent_python_or_says_so_in_one_line(tmp_path, pythons, chosen):
    (tmp_path / "cat").symlink_to(shutil.which("cat"))
    for name, minor in pythons.items():
        setup = f"import sys, venv, ensurepip; sys.version_info = (3, {minor}, 0)"
        script = f'[ "$1" = -c ] && exec "{sys.executable}" -c "{setup}; $2"\necho "{name} $*"'
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    command = [shutil.which("make"), f"VENV={tmp_path}/new", f"{tmp_path}/new/bin/python"]
    done = subprocess.run(
        command, cwd=ROOT, env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=False
    )
    assert re.findall(r"(\S+) -m venv", done.stdout) == ([chosen] if chosen else [])
    assert done.stderr.startswith("redislab needs Python 3.15 or newer") == (chosen is None)


@pytest.mark.needs("make")
def test_make_test_runs_the_unit_tier_and_builds_no_website():
    commands = dry_run("test", "PYTHON=python3")
    assert re.findall(r"pytest .*--tier (\w+)", commands) == ["unit"]
    assert "book.tools.build" not in commands
    assert "book.tools.build" not in dry_run("test", "PYTHON=python3", "TESTS=tests/wire")


@pytest.mark.needs("make")
def test_make_test_runs_all_tests_that_are_named():
    commands = dry_run("test", "PYTHON=python3", "TESTS=tests/website")
    assert "book.tools.build" in commands
    assert not re.search("--ignore|--tier", commands)


def nightly_stages():
    workflow = yaml.safe_load((ROOT / ".github/workflows/nightly.yml").read_text(encoding="utf-8"))
    return [
        shlex.split(each) for each in workflow["jobs"]["test-all"]["strategy"]["matrix"]["stage"]
    ]


@pytest.mark.needs("make")
@pytest.mark.parametrize("stages", [[["test-all"]], nightly_stages()], ids=["test-all", "nightly"])
def test_each_tier_of_each_file_runs_exactly_once(stages):
    commands = "".join(dry_run(*stage, "PYTHON=python3") for stage in stages)
    runs = [line.split() for line in commands.splitlines() if " -m pytest " in line]

    def runs_file(words, file):
        named = tuple(word for word in words if word.startswith("tests")) or ("tests",)
        ignored = tuple(word.partition("=")[2] for word in words if word.startswith("--ignore="))
        return any(map(file.is_relative_to, named)) and not any(map(file.is_relative_to, ignored))

    for path in (ROOT / "tests").rglob("test_*.py"):
        file = path.relative_to(ROOT)
        commands = "\n".join(" ".join(words) for words in runs if runs_file(words, file))
        kinds = re.findall(r"(?:--tier |--hypothesis-profile=)(\w+)", commands)
        assert sorted(kinds) == sorted([*TIERS, "sweep"]), file


def test_the_nightly_workflow_has_every_stage_of_test_all():
    [listed] = re.findall(r"(?m)^STAGES := ((?:.*\\\n)*.*)", (ROOT / "Makefile").read_text("utf-8"))
    stages = {
        " ".join(word for word in stage if not word.startswith(("TESTS=", "EXCEPT=")))
        for stage in nightly_stages()
    }
    assert stages == set(shlex.split(listed.replace("\\\n", "")))


@pytest.mark.needs("make")
def test_test_all_runs_the_stages_after_a_failed_one_and_still_fails():
    stages = "STAGES=no-such-target help"
    done = subprocess.run(
        ["make", "test-all", stages], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert re.findall(r"^(\w+)  make (\S+)", done.stdout, re.MULTILINE) == [
        ("FAILED", "no-such-target"),
        ("passed", "help"),
    ]
    assert done.returncode != 0
