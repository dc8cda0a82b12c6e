"""Folders in which a relative path or `~` leads to the right file only if it is read correctly."""

import pytest


@pytest.fixture
def here(tmp_path, monkeypatch):
    """The current folder, beside the empty folders "elsewhere" and "home"."""
    for name in ("my project", "elsewhere", "home"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "my project")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("REDISLAB_SERVER", raising=False)
    return tmp_path / "my project"


@pytest.fixture
def home(here):
    return here.parent / "home"
