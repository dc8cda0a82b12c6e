"""The versions in pyproject.toml, environment.yml and constraints.txt agree.

The package's own dependencies and the extras for users are ranges in pyproject.toml, so that it can
be installed alongside other projects. The other two files pin the versions that we use.
"""

import json
import re
import tomllib

import yaml
from packaging.requirements import Requirement

import redislab
from book.tools import node
from book.tools.runtime.bundle import PYODIDE_MARKERS
from tests.conventions.source_files import ROOT, project_files

PYTHON_VERSION = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
BOOK_EXTRAS = ("fast", "scripts", "book")
USER_EXTRAS = ("fast", "lzf", "notebook", "scripts", "server", "tls")


def pins(requirements):
    """Return {name: version} of `name==version` lines; anything else is an error."""
    found = {}
    for line in requirements:
        match = re.fullmatch(r"([A-Za-z0-9_.-]+)==([^;\s]+)(\s*;.*)?", line)
        assert match, f"not pinned: {line}"
        found[match[1].lower().replace("_", "-")] = match[2]
    return found


def constraints():
    """Return the pinned versions in constraints.txt, by package name."""
    lines = (ROOT / "constraints.txt").read_text(encoding="utf-8").splitlines()
    return pins(line for line in lines if line and not line.startswith("#"))


def requirements(extras):
    """Return the package's required dependencies, and those of some extras."""
    project = read_pyproject()
    optional = [line for extra in extras for line in project["optional-dependencies"][extra]]
    return [Requirement(line) for line in (*project["dependencies"], *optional)]


def read_pyproject():
    return tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]


def conda_dependencies(file="environment.yml"):
    return yaml.safe_load((ROOT / file).read_text(encoding="utf-8"))["dependencies"]


def conda_pip_lines(file="environment.yml"):
    return next(entry["pip"] for entry in conda_dependencies(file) if isinstance(entry, dict))


def test_conda_and_binder_install_the_versions_of_the_project():
    names = [each.name.lower() for each in requirements(BOOK_EXTRAS)]
    expected = {name: constraints()[name] for name in names}
    lines = [line for line in conda_pip_lines() if not line.startswith("--")]
    assert pins(lines) == expected


def test_conda_and_binder_install_the_package_itself_under_the_constraints():
    assert conda_pip_lines()[-2:] == ["--constraint constraints.txt", "--editable ."]


def test_binders_server_has_the_javascript_of_the_kernels_packages():
    expected = {name: constraints()[name] for name in ("anywidget", "ipywidgets", "plotly")}
    assert pins(conda_pip_lines(".binder/environment.yml")) == expected


def test_conda_installs_redis_7_0():
    assert any(str(entry).startswith("redis-server=7.0.") for entry in conda_dependencies())


def workflows():
    return "".join(x.read_text(encoding="utf-8") for x in project_files(".yml", under=".github"))


def test_every_file_requires_the_same_node():
    major = node.MAJOR_VERSION_MIN
    assert f"nodejs={major}" in conda_dependencies()
    assert set(re.findall(r"node-version: (\d+)", workflows())) == {str(major)}
    manifests = [each for each in project_files(".json") if each.name == "package.json"]
    engines = {json.loads(each.read_bytes()).get("engines", {}).get("node") for each in manifests}
    assert engines == {f">={major}"}


def test_every_file_requires_the_same_python():
    assert read_pyproject()["requires-python"] == f">={PYTHON_VERSION}"
    assert f"python={PYTHON_VERSION}" in conda_dependencies()
    assert set(re.findall(r"image: python:([\d.]+)", workflows())) == {PYTHON_VERSION}
    sheets = (ROOT / "notebooks" / "sheets").glob("*.ipynb")
    texts = "".join(each.read_text(encoding="utf-8") for each in (*project_files(".md"), *sheets))
    assert set(re.findall(r"Python ([\d.]+) or newer", texts)) == {PYTHON_VERSION}


def test_the_checkers_hold_the_package_to_the_browsers_python():
    tools = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]
    version = PYODIDE_MARKERS["python_version"]
    assert tools["mypy"]["python_version"] == version
    assert [*tools["ruff"]["per-file-target-version"].values()] == [f"py{version.replace('.', '')}"]


def test_dependency_ranges_are_bounded_and_contain_the_pinned_version():
    for each in requirements(USER_EXTRAS):
        assert {bound.operator for bound in each.specifier} == {">=", "<"}, each
        assert each.specifier.contains(constraints()[each.name.lower()]), each


def test_the_projects_own_extras_are_pinned_and_the_constraints_agree():
    named = {}
    for name, extra in read_pyproject()["optional-dependencies"].items():
        if name not in USER_EXTRAS:
            named |= pins(extra)
    assert {name: constraints().get(name) for name in named} == named


def test_the_package_citation_and_changelog_have_the_same_version():
    citation = yaml.safe_load((ROOT / "CITATION.cff").read_text(encoding="utf-8"))
    changelog = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    number, date = re.findall(r"(?m)^## ([\d.]+) \((.*)\)", changelog)[0]
    newest = f"{number}.dev0" if date == "unreleased" else number
    assert {citation["version"], newest, redislab.__version__} == {read_pyproject()["version"]}
    assert str(citation.get("date-released", "unreleased")) == date


def test_the_build_tool_is_pinned():
    text = (ROOT / "pyproject.toml").read_text(encoding="utf-8")
    assert pins(tomllib.loads(text)["build-system"]["requires"])
