"""A user's project in a temporary folder, for the tests of the pytest plugin."""

from importlib import import_module

import pytest

from redislab import SentinelLab, SingleLab, caching, testing
from redislab.deployment import Addresses, Faults
from redislab.deployment.kept_keys import KeptKeys
from tests.conventions.source_files import ROOT


@pytest.fixture(scope="session")
def _lab_modules():
    """Import what a lab needs, because pytester unloads the modules that its runs import."""
    for name in (*testing.pytest_plugins, "redislab.deployment.evidence"):
        import_module(name)
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab, lab.clock():
        assert caching.Application


@pytest.fixture
def project(_lab_modules, pytester, monkeypatch):
    """Return a pytester whose runs load none of this project's own plugins."""
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    return pytester


@pytest.fixture
def run(project):
    """Return `run(source, options)`, which runs a test file with the plugin, in this process."""

    def run_file(source, options=""):
        project.makepyfile(test_app=source)
        quick = ("--assert=plain", "--tb=line", "-pno:cacheprovider")
        return project.runpytest("-p", "redislab.testing", *quick, *options.split())

    return run_file


@pytest.fixture
def deployments(monkeypatch):
    """Give the plugin deployments without sockets, which a unit test may not open, and list them.

    Each has one simulated server, and keeps the arguments of its start and its resets in `calls`.
    """
    made = []

    class SimulatedDeployment:
        url = "redis://127.0.0.1:7000"
        addresses = Addresses(
            url, "127.0.0.1", 7000, (), "", (("127.0.0.1", 7002),), "redis://127.0.0.1:7001"
        )

        def __init__(self, **arguments):
            self.calls, self.lab, self.kept_keys = [], None, KeptKeys()
            self.reset(**arguments)
            made.append(self)

        def reset(self, **arguments):
            self.close()
            self.calls.append(arguments)
            if arguments.get("replicas", 0) < 0:
                raise ValueError("too few replicas")
            self.lab, self.is_calm = SingleLab(), True
            self.faults = Faults(self.lab)
            self.kept_keys.write(self.lab)

        def close(self):
            if self.lab is not None:
                self.lab.close()

    monkeypatch.setattr("redislab.deployment.Deployment", SimulatedDeployment)
    monkeypatch.setattr("redislab.worlds.real.ports._own_ports", {7000, 7001, 7002})
    return made
