"""The redis-py releases that the tests need, each in its own folder.

Those are both ends of the range in pyproject.toml, the oldest one with all features, and others.
"""

import tomllib

from packaging.requirements import Requirement

from redislab.redis_adapter import ALL_FEATURES_VERSION
from tests.conventions.source_files import ROOT
from tests.installs import pip_packages

VERSION_RANGE_ENDS = ("oldest", "all-features", "newest")
OTHER_RELEASES = ("5.3.1", "6.4.0")  # the newest that arq and Celery allow
WITHOUT_DRIVER_INFO = "7.4.0"
RELEASES = (*VERSION_RANGE_ENDS, *OTHER_RELEASES, WITHOUT_DRIVER_INFO)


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


def installation(release):
    """Return the installation of one of `RELEASES`, for PYTHONPATH."""
    return pip_packages(f"redis-py/{release}", "--only-binary", ":all:", str(requirement(release)))
