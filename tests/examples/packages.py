"""Each example's packages, in a folder of its own, away from the book's environment.

The folders are under _build/examples. The versions are those of the example's requirements and of
`constraints.txt` beside this file.
"""

import sys
import tomllib
import venv
from functools import partial
from pathlib import Path

from benchmarks.clients.programs import run_tool
from tests.conventions.source_files import ROOT
from tests.installs import PIP, Installation, npm_packages

# These have test files of their own.
OTHER_EXAMPLES = {"cache", "clients", "own-questions", "spring-boot"}
EXAMPLES = {
    path.parent.name: path.parent
    for path in sorted(ROOT.glob("examples/*/README.md"))
    if path.parent.name not in OTHER_EXAMPLES
}
CONSTRAINTS = Path(__file__).with_name("constraints.txt")


def is_node(example):
    return (example / "package.json").exists()


def installation(example):
    """Return the installation of a virtual environment, or of `node_modules`."""
    name = f"examples/{example.name}"
    if is_node(example):
        return npm_packages(name, example)
    inputs = [(example / "requirements.txt").read_bytes(), CONSTRAINTS.read_bytes()]
    inputs += [_redislab_requirements(), sys.version, sys.base_prefix, str(ROOT)]
    return Installation(name, inputs, partial(_pip_install, example))


def maven_downloads(project, *arguments):
    """Return an installation that only fills Maven's own repository, by a run that does no work."""
    command = ["mvn", "--batch-mode", "--quiet", *arguments]
    inputs = [(project / "pom.xml").read_bytes(), str(Path.home())]
    return Installation(f"maven/{project.name}", inputs, lambda _: run_tool(project, *command))


JAVA_LINT_GOALS = ("validate", "fmt:check", "checkstyle:check")
JAVA_LINTERS = maven_downloads(ROOT / "lint", *JAVA_LINT_GOALS, "-Dfmt.skip", "-Dcheckstyle.skip")
SPRING_LIBRARIES = maven_downloads(
    ROOT / "examples" / "spring-boot",
    *("test", "-Dmaven.main.skip", "-Dmaven.test.skip", "-Dmaven.resources.skip"),
)


def _redislab_requirements():
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    return pyproject["project"]["dependencies"]


def _pip_install(example, target):
    """Resolve the example's requirements together with redislab's, and link to this checkout."""
    venv.create(target, symlinks=True)
    [site_packages] = target.glob("lib/*/site-packages")
    (site_packages / "redislab.pth").write_text(f"{ROOT}\n", encoding="utf-8")
    pip = [*PIP, "--python", target / "bin" / "python", "install"]
    wanted = ["-c", CONSTRAINTS, "-r", example / "requirements.txt", *_redislab_requirements()]
    return run_tool(ROOT, *pip, "--no-compile", "--only-binary", ":all:", *wanted)
