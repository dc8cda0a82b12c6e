"""Install each example's packages into a folder of its own, away from the book's environment.

python -m tests.examples.packages
"""

import hashlib
import shutil
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

from book.tools import node
from tests.conventions.source_files import ROOT
from tests.installs import install_once

# These two need Java or Go, and have test files of their own.
OTHER_EXAMPLES = {"cache", "clients", "spring-boot"}
EXAMPLES = {
    path.parent.name: path.parent
    for path in sorted(ROOT.glob("examples/*/README.md"))
    if path.parent.name not in OTHER_EXAMPLES
}
CONSTRAINTS = Path(__file__).with_name("constraints.txt")
INSTALL_FOLDER = ROOT / "_build" / "examples"
NPM_FILES = ("package.json", "package-lock.json")


class UnavailableError(Exception):
    """pip or npm could not install an example's packages."""


def is_node(example):
    return (example / "package.json").exists()


def install(example):
    """Return a virtual environment, or a folder with `node_modules`. Raises UnavailableError."""
    if is_node(example):
        inputs = [(example / name).read_bytes() for name in NPM_FILES]
    else:
        inputs = [(example / "requirements.txt").read_bytes(), CONSTRAINTS.read_bytes()]
        inputs += [_redislab_requirements(), sys.version, sys.base_prefix, str(ROOT)]
    digest = hashlib.sha256(repr(inputs).encode()).hexdigest()[:8]
    folder = INSTALL_FOLDER / f"{example.name}-{digest}"

    def fill(target):
        if problem := (_npm_install if is_node(example) else _pip_install)(example, target):
            raise UnavailableError(f"cannot install the packages of {example.name}: {problem}")

    return install_once(folder, fill)


def _redislab_requirements():
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    return pyproject["project"]["dependencies"]


def _pip_install(example, target):
    """Resolve the example's requirements together with redislab's, and link to this checkout."""
    venv.create(target, symlinks=True)
    [site_packages] = target.glob("lib/*/site-packages")
    (site_packages / "redislab.pth").write_text(f"{ROOT}\n", encoding="utf-8")
    pip = [sys.executable, "-m", "pip", "--python", target / "bin" / "python", "install"]
    options = ["--disable-pip-version-check", "--quiet", "--no-compile", "--only-binary", ":all:"]
    wanted = ["-c", CONSTRAINTS, "-r", example / "requirements.txt", *_redislab_requirements()]
    done = subprocess.run([*pip, *options, *wanted], capture_output=True, text=True, check=False)
    return (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""


def _npm_install(example, target):
    target.mkdir()
    for name in NPM_FILES:
        shutil.copyfile(example / name, target / name)
    return node.install(target)


if __name__ == "__main__":
    for each in EXAMPLES.values():
        sys.stdout.write(f"{install(each).name}: installed\n")
