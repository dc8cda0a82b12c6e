"""A test never runs with a version of Redis or Node.js that it wasn't written for."""

import os

import pytest

from book.tools import node
from tests import programs
from tests.versions import packages


@pytest.fixture
def run_beside(pytester, monkeypatch, tmp_path):
    """Return a function that runs a marked test on a machine with one program's version."""
    monkeypatch.setattr(packages, "INSTALL_FOLDER", tmp_path / "nothing installed")
    monkeypatch.delenv("CI", raising=False)
    pytester.makeini("[pytest]\nfilterwarnings = ignore")

    def run(mark, versions):
        for name, version in versions.items():
            (tmp_path / name).write_text(f"#!/bin/sh\necho {version}\n", encoding="utf-8")
            (tmp_path / name).chmod(0o755)
        monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
        for problem in ("node_problem", "redis_problem"):  # without this session's cache
            monkeypatch.setattr(programs, problem, getattr(programs, problem).__wrapped__)
        pytester.makepyfile(f"import pytest\n@pytest.mark.{mark}\ndef test_it(): ...")
        return pytester.inline_run("-p", "tests.programs", "-p", "no:anyio").listoutcomes()

    return run


@pytest.mark.parametrize("server", ["Redis 6.2.14", "Redis 7.4.1", "Redis 8.8.0", "Valkey 7.0.0"])
def test_another_server_skips_the_test_and_is_named(run_beside, server):
    _, [skipped], _ = run_beside("redis", {"redis-server": server.replace(" ", " server v=")})
    assert f"needs Redis 7.0, but redis-server is {server}." in skipped.longrepr[2]


def test_redis_7_0_runs_the_test(run_beside):
    passed, _, _ = run_beside("redis", {"redis-server": "Redis server v=7.0.15"})
    assert len(passed) == 1


def test_an_old_node_that_cannot_be_replaced_skips_the_test(run_beside, monkeypatch):
    monkeypatch.setattr(node, "_fallback_version", lambda: "")
    monkeypatch.setattr(node.sys, "base_prefix", node.sys.prefix)  # nowhere to install it
    _, [skipped], _ = run_beside("node", {"node": "v18.20.5", "npm": "10.0.0"})
    assert "Node.js v18.20.5 is installed, but this needs 20.19+" in skipped.longrepr[2]
