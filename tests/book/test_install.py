"""`make` picks a Python that has wheels, and the installer never compiles a package."""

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

from book.tools.optimized_python import optimized_python
from tests.conventions.source_files import ROOT
from tests.tiers import TIERS

BUILD_BACKEND_SOURCE = '''
"""A build backend for an empty package. It leaves a file behind that says it ran."""
import os, pathlib, tomllib, zipfile

def build_wheel(folder, config_settings=None, metadata_directory=None):
    project = tomllib.loads(pathlib.Path("pyproject.toml").read_text())["project"]
    name = project["name"].lower()
    pathlib.Path(os.environ["BUILT"], name).write_text(os.environ.get("PYYAML_FORCE_LIBYAML", ""))
    lines = ["Metadata-Version: 2.1", f"Name: {name}", "Version: 1"]
    lines += [f"Requires-Dist: {each}" for each in project.get("dependencies", [])]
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
PROJECT_TOML = """
dependencies = ["PyYAML"]
[project.optional-dependencies]
book = ["plotly==1"]
fast = ["hiredis==1", "numpy==1"]
scripts = ["lupa==1"]
required = ["pyzmq==1"]
"""


def write_package(folder, name, extra_toml=""):
    folder.mkdir(parents=True)
    (folder / "backend.py").write_text(BUILD_BACKEND_SOURCE, encoding="utf-8")
    (folder / "pyproject.toml").write_text(
        '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
        f'[project]\nname = "{name}"\nversion = "1"\n{extra_toml}',
        encoding="utf-8",
    )
    return folder


@pytest.fixture
def install(tmp_path):
    """Return a function that runs the installer with real pip; some packages have no wheel."""
    index, built, scratch = tmp_path / "index", tmp_path / "built", tmp_path / "scratch"
    for folder in (index, built, scratch):
        folder.mkdir()
    for name in ("pyyaml", "numpy", "lupa", "pyzmq"):
        with tarfile.open(index / f"{name}-1.tar.gz", "w:gz") as archive:
            archive.add(write_package(scratch / f"{name}-1", name), f"{name}-1")
    for name in ("plotly", "hiredis"):
        subprocess.run(
            [sys.executable, "-c", f"import backend; backend.build_wheel({str(index)!r})"],
            cwd=write_package(scratch / f"{name}-1", name),
            env=os.environ | {"BUILT": str(scratch)},
            check=True,
        )
    project = write_package(tmp_path / "project", "project", PROJECT_TOML)
    (project / "constraints.txt").touch()
    venv.create(tmp_path / "venv", with_pip=True)
    variables = {name: value for name, value in os.environ.items() if not name.startswith("PIP_")}
    variables |= {
        "PIP_CONFIG_FILE": os.devnull,
        "PIP_NO_INDEX": "1",
        "PIP_NO_CACHE_DIR": "1",
        "PIP_FIND_LINKS": str(index),
        "PYTHONPATH": str(ROOT),
        "BUILT": str(built),
    }

    def run_installer(*extras):
        command = [tmp_path / "venv/bin/python", "-m", "book.tools.install", *extras]
        return subprocess.run(
            command, cwd=project, env=variables, capture_output=True, text=True, check=False
        )

    return run_installer


@pytest.mark.end_to_end
def test_packages_without_wheels_are_never_compiled(install, tmp_path):
    refused = install("required")
    assert refused.returncode == 1
    assert "pyzmq" in refused.stderr
    assert "make book PYTHON=" in refused.stderr.splitlines()[-1]

    done = install()
    assert done.returncode == 0, done.stderr
    assert re.findall(r"(?m)^(\S+) has no wheel", done.stdout) == ["numpy", "lupa", "PyYAML"]
    installed = {path.name.partition("-")[0] for path in tmp_path.glob("venv/**/*-1.dist-info")}
    assert installed == {"project", "plotly", "hiredis", "pyyaml"}
    assert {path.name for path in (tmp_path / "built").iterdir()} == {"project", "pyyaml"}
    assert (tmp_path / "built" / "pyyaml").read_text(encoding="utf-8") == "0"


def dry_run(*arguments, path=None):
    """Return the commands that `make` would run."""
    variables = {"PATH": str(path or os.environ["PATH"])}
    command = [shutil.which("make"), "--dry-run", "--no-print-directory", *arguments]
    return subprocess.run(
        command, cwd=ROOT, env=variables, capture_output=True, text=True, check=True
    ).stdout


@pytest.mark.integration
@pytest.mark.needs("make")
@pytest.mark.parametrize(
    ("pythons", "chosen"),
    [
        ({"python3": 15, "python3.12": 12}, "python3.12"),
        ({"python3": 13, "python3.14": 14}, "python3"),
        ({"python3": 16}, "python3"),
        ({"python3": 9, "python3.15": 15}, "python3.15"),
        ({"python3": 10}, ""),
    ],
)
def test_make_prefers_a_python_that_has_all_wheels(tmp_path, pythons, chosen):
    for name, minor in pythons.items():
        setup = f"import sys, venv, ensurepip; sys.version_info = (3, {minor}, 0)"
        script = f'#!/bin/sh\n[ "$1" = -c ] && exec "{sys.executable}" -c "{setup}; $2"\n'
        (tmp_path / name).write_text(script, encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    commands = dry_run("venv", f"VENV={tmp_path}/new", path=tmp_path)
    assert f'if [ -z "{chosen}" ]' in commands


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "on_path", "exit_code", "replaced"),
    [
        ("--enable-shared", True, 0, True),
        ("--enable-shared --enable-optimizations", True, 0, False),
        ("--enable-shared", False, 0, False),
        ("--enable-shared", True, 1, False),
        ("--enable-shared", True, None, False),
    ],
    ids=["unoptimized", "optimized", "not-on-path", "without-venv", "not-installed"],
)
def test_an_unoptimized_python_is_replaced_by_the_systems(
    tmp_path, options, on_path, exit_code, replaced
):
    python = tmp_path / f"python3.{sys.version_info.minor}"
    if exit_code is not None:
        python.write_text(f"#!/bin/sh\nexit {exit_code}\n", encoding="utf-8")
        python.chmod(0o755)
    search_path = [str(tmp_path)] if on_path else []
    assert optimized_python(tmp_path, search_path, options) == (python if replaced else None)


@pytest.mark.integration
@pytest.mark.needs("make")
def test_make_uses_the_optimized_python(tmp_path):
    python = tmp_path / "python3"
    python.write_text('#!/bin/sh\n[ "$1" = -c ] || echo /fast/python\n', encoding="utf-8")
    python.chmod(0o755)
    assert "/fast/python -m venv" in dry_run("venv", f"VENV={tmp_path}/new", path=tmp_path)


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
