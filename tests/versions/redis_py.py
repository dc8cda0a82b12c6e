"""Install the oldest and the newest redis-py that pyproject.toml allows, each into its own folder.

python -m tests.versions.redis_py
"""

import hashlib
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

from packaging.requirements import Requirement

from tests.conventions.source_files import ROOT

INSTALL_FOLDER = ROOT / "_build" / "redis-py"
VERSION_RANGE_ENDS = ("oldest", "newest")


class UnavailableError(Exception):
    """pip could not install a release."""


def requirement(end):
    """Return the pip requirement for one end of the declared range: "oldest" or "newest"."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    [declared] = [
        each for each in map(Requirement, project["dependencies"]) if each.name == "redis"
    ]
    [floor] = [each.version for each in declared.specifier if each.operator == ">="]
    return Requirement(f"redis=={floor}") if end == "oldest" else declared


def install(end):
    """Return the folder with that release, for PYTHONPATH. Raises UnavailableError."""
    spec = str(requirement(end))
    folder = INSTALL_FOLDER / f"{end}-{hashlib.sha256(spec.encode()).hexdigest()[:8]}"
    if folder.exists():
        return folder
    INSTALL_FOLDER.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=INSTALL_FOLDER) as scratch:
        target = Path(scratch, "packages")
        pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install"]
        done = subprocess.run(
            [*pip, "--no-deps", "--only-binary", ":all:", "--target", target, spec],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise UnavailableError(f"pip could not install {spec}: {done.stderr.strip()}")
        target.rename(folder)
    return folder


if __name__ == "__main__":
    for each in VERSION_RANGE_ENDS:
        [found] = install(each).glob("redis-*.dist-info")
        sys.stdout.write(f"{found.stem}: installed\n")
