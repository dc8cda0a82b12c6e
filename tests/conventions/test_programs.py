"""A test runs only with the programs that it was written for, and says so in one way."""

import ast
import os
import re
import shutil

import pytest

from tests import programs
from tests.conventions.source_files import ROOT, project_files, relative_name, syntax_tree
from tests.prerequisites import OPTIONAL_IN_CI, needs
from tests.versions import packages

SKIP = re.compile(r"(pytest\.)?(mark\.)?(skip|skipif|importorskip)|unittest\.[sS]kip\w*")
LOOKUP = re.compile(r"\b(which|server_here|server_path|programs_folder)\(")
# A test may be skipped for the operating system, or for the version of Redis.
PLATFORM_OR_VERSION = re.compile(
    r"sys\.platform|\.version\b|hasattr\(|psutil\.LINUX|FORK_IS_SAFE"
    r"|can_drop_handshakes|longdouble|importorskip\('resource'\)"
)
OTHER_SKIPS = {
    "tests/prerequisites.py": "is the one way",
    "tests/labs/faults/test_counts.py": "a case that doesn't apply",
    "tests/persistence/test_file_compatibility.py": "a case that doesn't apply",
    "tests/versions/test_clusters.py": "a case that doesn't apply",
    "tests/platforms/stranger/readme.py": "runs as another user, who can't import the tests",
}
OTHER_LOOKUPS = {
    "tests/prerequisites.py": "is the one way",
    "tests/versions/packages.py": "installs the servers",
    "tests/clients/test_sentinel_clients.py": "expects another message without Node.js",
    "tests/platforms/test_strangers_machine.py": "looks at the other user's PATH",
}


@pytest.fixture
def run_beside(pytester, monkeypatch, tmp_path):
    """Return a function that runs a marked test on a machine with one program's version."""
    monkeypatch.setattr(packages, "INSTALL_FOLDER", tmp_path / "nothing installed")
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.delenv("TESTS_REQUIRE_SERVERS", raising=False)
    for problem in ("node_problem", "redis_problem"):  # without this session's cache
        monkeypatch.setattr(programs, problem, getattr(programs, problem).__wrapped__)
    pytester.makeini("[pytest]\nfilterwarnings = ignore")

    def run(mark, versions):
        for name, version in versions.items():
            (tmp_path / name).write_text(f"#!/bin/sh\necho {version}\n", encoding="utf-8")
            (tmp_path / name).chmod(0o755)
        monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
        pytester.makepyfile(f"import pytest\n@pytest.mark.{mark}\ndef test_it(): ...")
        return pytester.inline_run("-p", "tests.programs", "-p", "no:anyio").listoutcomes()

    return run


@pytest.mark.parametrize("server", ["Redis 6.2.14", "Redis 7.4.1", "Redis 8.8.0", "Valkey 7.0.0"])
def test_another_server_skips_the_test_and_is_named(run_beside, server):
    _, [skipped], _ = run_beside("redis", {"redis-server": server.replace(" ", " server v=")})
    assert f"needs Redis 7.0, but redis-server is {server} (" in skipped.longrepr[2]


def test_redis_7_0_runs_the_test(run_beside):
    passed, _, _ = run_beside("redis", {"redis-server": "Redis server v=7.0.15"})
    assert len(passed) == 1


def test_an_old_node_skips_the_test(run_beside):
    _, [skipped], _ = run_beside("node", {"node": "v24.19.0", "npm": "10.0.0"})
    assert "redislab needs Node.js 26 or newer" in skipped.longrepr[2]


@pytest.mark.parametrize(
    ("mark", "program"),
    [
        ('needs("sh", "openssl")', "openssl"),
        ("redis", "redis-server"),
        ("nutcracker", "nutcracker"),
        ("browser", "chromium"),
    ],
)
def test_a_missing_program_skips_the_test_but_fails_it_in_ci(
    run_beside, monkeypatch, tmp_path, mark, program
):
    (tmp_path / "sh").symlink_to(shutil.which("sh"))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(programs, "SYSTEM_PROGRAMS_FOLDER", str(tmp_path))
    _, [skipped], _ = run_beside(mark, {})
    assert f"{program} is not installed" in skipped.longrepr[2]
    monkeypatch.setenv("CI", "1")
    _, _, [failed] = run_beside(mark, {})
    assert f"{program} is not installed" in failed.longreprtext


def test_ci_requires_the_servers_from_conda_forge_only_on_request(monkeypatch, tmp_path):
    def outcome(name):
        with pytest.raises((pytest.skip.Exception, pytest.fail.Exception)) as raised:
            needs(name)
        return raised.typename

    monkeypatch.setattr(packages, "INSTALL_FOLDER", tmp_path)
    monkeypatch.setenv("CI", "1")
    monkeypatch.delenv("TESTS_REQUIRE_SERVERS", raising=False)
    from_pip, from_conda, not_in_ci = names = "valkey-9.1", "redis-8.8", "redis-7.4"
    expected = {from_pip: "Failed", from_conda: "Skipped", not_in_ci: "Skipped"}
    assert {name: outcome(name) for name in names} == expected
    monkeypatch.setenv("TESTS_REQUIRE_SERVERS", "1")
    assert {name: outcome(name) for name in names} == expected | {from_conda: "Failed"}


def test_a_server_is_optional_unless_ci_can_install_it_with_pip():
    from_pip = {name for name in packages.CI_SERVERS if packages.PACKAGES[name].requirements}
    assert packages.PACKAGES.keys() - OPTIONAL_IN_CI.keys() == from_pip


def test_the_readme_names_everything_that_ci_may_lack():
    text = (ROOT / "tests/README.md").read_text(encoding="utf-8")
    assert [name for name in OPTIONAL_IN_CI if f"`{name}`" not in text] == []


def other_ways(node, condition=""):
    """Yield ("skip" or "lookup", line) where code decides by itself what is missing."""
    if isinstance(node, ast.If | ast.IfExp):
        condition = ast.unparse(node.test)
        if LOOKUP.search(condition):
            yield "lookup", node.lineno
    if isinstance(node, ast.Call) and SKIP.fullmatch(name := ast.unparse(node.func)):
        reason = condition if name.endswith(".skip") else ast.unparse(node).partition("reason=")[0]
        if LOOKUP.search(reason) or not PLATFORM_OR_VERSION.search(reason):
            yield "skip", node.lineno
    for child in ast.iter_child_nodes(node):
        yield from other_ways(child, condition)


def test_no_test_has_another_way_to_say_what_it_needs():
    allowed = {"skip": OTHER_SKIPS, "lookup": OTHER_LOOKUPS}
    found = [
        f"{relative_name(path)}:{line}"
        for path in project_files(".py", under="tests")
        if re.search(rf"[sS]kip\w*\(|{LOOKUP.pattern}", path.read_text(encoding="utf-8"))
        for kind, line in other_ways(syntax_tree(path))
        if relative_name(path) not in allowed[kind]
    ]
    assert found == [], "use `needs` or `skip_or_fail` from tests/prerequisites.py"


@pytest.mark.parametrize(
    ("code", "kinds"),
    [
        ("pytest.mark.skipif(not shutil.which('x'), reason='see sys.platform')", ["skip"]),
        ("pytest.mark.skipif(sys.platform != 'linux' or not which('x'))", ["skip"]),
        ("path = find('x') or pytest.skip('no x')", ["skip"]),
        ("if not path.exists(): pytest.skip('no x')", ["skip"]),
        ("pytest.importorskip('lupa')", ["skip"]),
        ("if shutil.which('x'): check()", ["lookup"]),
        ("if sys.platform != 'linux': pytest.skip('reads /proc')", []),
    ],
)
def test_other_ways_are_recognized(code, kinds):
    assert [kind for kind, _ in other_ways(ast.parse(code))] == kinds
