"""Install the redis-py releases that the tests need, each into its own folder.

Those are both ends of the range in pyproject.toml, and the oldest one with all features.

python -m tests.versions.redis_py
"""

import hashlib
import subprocess
import sys
import tomllib

from packaging.requirements import Requirement

from redislab.redis_adapter import ALL_FEATURES_VERSION
from tests.conventions.source_files import ROOT
from tests.installs import install_once

INSTALL_FOLDER = ROOT / "_build" / "redis-py"
VERSION_RANGE_ENDS = ("oldest", "all-features", "newest")


class UnavailableError(Exception):
    """pip could not install a release."""


def requirement(end):
    """Return the requirement for one of `VERSION_RANGE_ENDS`, or for a release such as "6.4.0"."""
    if end not in {"oldest", "newest"}:
        release = ".".join(map(str, ALL_FEATURES_VERSION)) if end == "all-features" else end
        return Requirement(f"redis=={release}")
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

    def fill(target):
        pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install"]
        done = subprocess.run(
            [*pip, "--only-binary", ":all:", "--target", target, spec],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise UnavailableError(f"pip could not install {spec}: {done.stderr.strip()}")

    return install_once(folder, fill)


if __name__ == "__main__":
    for each in VERSION_RANGE_ENDS:
        [found] = install(each).glob("redis-*.dist-info")
        sys.stdout.write(f"{found.stem}: installed\n")
