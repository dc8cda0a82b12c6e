"""Colab's kernel, and the oldest packages that the extra `notebook` allows, for PYTHONPATH.

Only the packages that differ from `.venv` are installed.
"""

import tomllib

from packaging.requirements import Requirement

from tests.conventions.source_files import ROOT
from tests.installs import pip_packages

KERNEL = {"ipykernel": "6.17.1", "ipython": "7.34.0"}
# Their dependencies that newer releases have dropped.
DEPENDENCIES = {
    "backcall": "0.2.0",
    "decorator": "5.3.2",
    "ipython-genutils": "0.2.0",
    "nest-asyncio": "1.6.0",
    "pickleshare": "0.7.5",
}


def oldest_allowed():
    """Return the lower end of each range in the extra `notebook`, by package."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return {
        each.name: bound.version
        for each in map(Requirement, project["optional-dependencies"]["notebook"])
        for bound in each.specifier
        if bound.operator == ">="
    }


VERSIONS = KERNEL | oldest_allowed()
OLD_KERNEL = pip_packages(
    "old-kernel",
    "--no-deps",
    "--no-compile",  # a lesson imports few of plotly's thousands of modules
    *(f"{name}=={version}" for name, version in (VERSIONS | DEPENDENCIES).items()),
)
