"""Everything is installed before pytest starts, and only CI fails for what is missing."""

import pytest

from tests import install_all, installs
from tests.conventions.source_files import ROOT
from tests.install_all import Step


@pytest.fixture
def build_folder(monkeypatch, tmp_path):
    monkeypatch.setattr(installs, "ROOT", tmp_path)
    monkeypatch.delenv("CI", raising=False)
    return tmp_path / "_build"


def test_a_test_never_installs_what_it_lacks(build_folder, monkeypatch):
    missing = installs.Installation("tool", [1], lambda _: "")
    with pytest.raises(pytest.skip.Exception, match="run `make programs`"):
        missing.require()
    monkeypatch.setenv("CI", "1")
    with pytest.raises(pytest.fail.Exception, match="run `make programs`"):
        missing.require()
    assert not build_folder.exists()


def test_a_failed_or_outdated_installation_does_not_count(build_folder):
    assert installs.Installation("tool", [1], lambda _: "no network").install() == "no network"
    assert list(build_folder.iterdir()) == []
    installed = installs.Installation("tool", [1], lambda _: "")
    assert installed.install() == ""
    assert installed.require().is_dir()
    assert not installs.Installation("tool", [2], lambda _: "").folder.exists()


@pytest.mark.parametrize(
    ("path", "needed"),
    [
        ("tests", True),
        ("tests/examples/", True),
        ("tests/examples/test_examples.py::test_it", True),
        ("tests/wire", False),
    ],
)
def test_only_what_the_named_tests_need_is_installed(path, needed):
    step = Step("tool", "tests/examples", lambda: "")
    assert install_all.is_needed(step, [str(ROOT / path)]) is needed


def test_every_step_names_tests_that_exist():
    assert [step for step in install_all.steps() if not (ROOT / step.needed_by).exists()] == []


def test_a_missing_server_is_fatal_only_where_servers_are_required(monkeypatch, capsys):
    monkeypatch.setenv("CI", "1")
    monkeypatch.delenv("TESTS_REQUIRE_SERVERS", raising=False)
    [step] = [step for step in install_all.steps() if step.name == "redis-8.8"]
    failing = [step._replace(install=lambda: "no micromamba")]
    assert install_all.run(failing) == 0
    assert "redis-8.8, so its tests will be skipped: no micromamba" in capsys.readouterr().err
    monkeypatch.setenv("TESTS_REQUIRE_SERVERS", "1")
    assert install_all.run(failing) == 1
