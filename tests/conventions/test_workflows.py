"""GitHub's workflows skip no tier or server, and run on a schedule only if the owner opts in."""

import re

import pytest
import yaml

from tests.book.test_install import dry_run
from tests.conventions.source_files import ROOT
from tests.tiers import TIERS

WORKFLOWS = {
    path.name: yaml.safe_load(path.read_text(encoding="utf-8"))
    for path in sorted((ROOT / ".github" / "workflows").iterdir())
}
OPT_IN_VARIABLE = "NIGHTLY"


def triggers(workflow):
    return workflow[True]  # YAML reads the key `on` as a boolean


@pytest.mark.needs("make")
def test_every_tier_but_the_exhaustive_one_has_a_job_of_its_own():
    job = WORKFLOWS["ci.yml"]["jobs"]["test"]
    assert job["steps"][-1]["run"] == ".ci/run ${{ matrix.target }}"
    commands = [dry_run(each, "PYTHON=python3") for each in job["strategy"]["matrix"]["target"]]
    tiers = [re.findall(r"pytest .*--tier (\w+)", each) for each in commands]
    assert tiers == [[tier] for tier in TIERS if tier != "exhaustive"]
    assert not any("--core" in each for each in commands)


@pytest.mark.needs("make")
def test_the_core_is_taken_from_each_slow_tier_after_the_build():
    commands = dry_run("test-core", "PYTHON=python3")
    steps = re.findall(
        r"install_all --core|book.tools.build|(?<=--tier )\w+(?=.* --core)", commands
    )
    assert steps == ["install_all --core", "book.tools.build", *TIERS[1:-1]]


def test_a_pull_request_runs_once_and_every_job_has_a_title():
    workflow = WORKFLOWS["ci.yml"]
    assert triggers(workflow) == {"push": {"branches": ["main"]}, "pull_request": None}
    assert workflow["concurrency"]["cancel-in-progress"]
    matrix = workflow["jobs"]["test"]["strategy"]["matrix"]
    assert [each["target"] for each in matrix["include"] if each["title"]] == matrix["target"]


def test_every_scheduled_job_waits_for_the_owner_to_opt_in():
    scheduled = [each for each in WORKFLOWS.values() if "schedule" in triggers(each)]
    conditions = {job.get("if") for each in scheduled for job in each["jobs"].values()}
    assert conditions == {f"github.event_name != 'schedule' || vars.{OPT_IN_VARIABLE} == 'true'"}
    assert all("workflow_dispatch" in triggers(each) for each in scheduled)
    guide = (ROOT / "book" / "make-it-your-course.md").read_text(encoding="utf-8")
    assert f"`{OPT_IN_VARIABLE}`" in guide


def test_every_job_that_runs_tests_installs_the_newer_servers_or_fails():
    checked = set()
    for name, workflow in WORKFLOWS.items():
        for job in workflow["jobs"].values():
            steps = "\n".join(step.get("uses") or step["run"] for step in job["steps"])
            before, runs_tests, _ = steps.partition(".ci/run")
            if runs_tests:
                checked.add(name)
                assert "mamba-org/setup-micromamba@" in before, name
                assert workflow["env"]["TESTS_REQUIRE_SERVERS"] == "1", name
    assert checked >= {"ci.yml", "nightly.yml"}
