"""The one way to say that a test needs a program. Without it, the test is skipped, or fails in CI.

    @pytest.mark.needs("openssl")                      # on a test, a case or a file
    subprocess.run([needs("redis-check-rdb"), file])   # in a helper or a fixture

The marks `redis`, `nutcracker`, `browser` and `node` include their programs (`programs.py`).
"""

import os
import shutil
from typing import NamedTuple, NoReturn

import pytest

from tests.versions.packages import PACKAGES, server_path


class Exemption(NamedTuple):
    """Why CI may lack something, and the environment variable that requires it anyway, if any."""

    reason: str
    required_with: str = ""


# What `.ci/run` can't provide on every Debian machine. Its tests are skipped even with CI=1.
OPTIONAL_IN_CI = {
    **dict.fromkeys(
        ("redis-7.0", "redis-8.8", "valkey-9.1.0"),
        Exemption("`make servers` installs it, if there is micromamba", "TESTS_REQUIRE_SERVERS"),
    ),
    **dict.fromkeys(
        ("redis-7.4", "redis-8.2", "valkey-8.1"), Exemption("only `make servers` installs it")
    ),
    **dict.fromkeys(
        ("firefox-esr", "geckodriver", "WebKitWebDriver", "Xvfb"),
        Exemption("CI installs no browser but Chromium"),
    ),
    "python-neo-lzf": Exemption("`make lzf` compiles it", "TESTS_REQUIRE_LZF"),
    "namespaces": Exemption("they need root, and privileges that a container may lack"),
    "ptrace": Exemption("a container may forbid tracing"),
    "trace": Exemption("it is not in the repository or in a package"),
}


def needs(name: str) -> str:
    """Return the path of a program or of a server such as "redis-8.8", or else end the test."""
    path = server_path(name) if name in PACKAGES else shutil.which(name)
    if path is None:
        advice = "" if name in OPTIONAL_IN_CI else " (on Debian, run `CI=1 .ci/install`)"
        skip_or_fail(f"{name} is not installed{advice}", name)
    return str(path)


def skip_or_fail(problem: str, name: str = "") -> NoReturn:
    """End a test that lacks something, such as the built website.

    Args:
        problem: What is missing, and how to get it.
        name: Its key in `OPTIONAL_IN_CI`, if it has one.
    """
    if is_required(name):
        pytest.fail(problem, pytrace=False)
    exemption = OPTIONAL_IN_CI.get(name)
    pytest.skip(f"{problem} ({exemption.reason})" if exemption else problem)


def is_required(name: str) -> bool:
    """Return whether it is an error in this run that something is missing."""
    exemption = OPTIONAL_IN_CI.get(name)
    return bool(os.environ.get(exemption.required_with if exemption else "CI"))
