"""Set the variables of `--redislab-env`, and fail a test for whatever `guard.py` has refused."""

import json
import os
from collections.abc import Generator
from typing import Any

import pytest

from redislab.testing.addresses import Address
from redislab.testing.guard import Guard

# An xdist worker starts with its controller's lab in the variables, instead of the real server.
_INHERITED = "REDISLAB_REFUSED_ADDRESSES"


class Variables:
    """The plugin that sets the variables for a whole run, and tells the guard what is running."""

    def __init__(self, config: pytest.Config, guard: Guard) -> None:
        self._guard, patch = guard, pytest.MonkeyPatch()
        for address, cause in json.loads(os.environ.get(_INHERITED, "[]")):
            guard.real[Address(*address)] = cause
        for name, value in {**guard.values, _INHERITED: json.dumps([*guard.real.items()])}.items():
            patch.setenv(name, value)
        guard.start()
        config.add_cleanup(patch.undo)
        config.add_cleanup(guard.end_run)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Fail a test after a refusal, even if it has hidden the error or is expected to fail."""
        report = yield
        refusals, self._guard.refusals = self._guard.refusals, []
        if (text := "\n".join(dict.fromkeys(refusals))) and report.failed:
            report.sections.append(("redislab", text))
        elif text:
            report.outcome, report.longrepr = "failed", text
            vars(report).pop("wasxfail", None)
        return report

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any, request: Any) -> Generator[None]:
        """Let only a fixture for one test, in that test's file, change a variable."""
        module = getattr(request, "module", None) if request.scope == "function" else None
        is_own = module is not None and fixturedef.func.__module__ == module.__name__
        return (yield from self._lending(fixturedef if is_own else None))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        """Let a test change a variable."""
        return (yield from self._lending(item))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        """End a test's changes before a fixture empties the server. monkeypatch may undo them."""
        self._guard.restore(item)
        try:
            return (yield from self._lending(item))
        finally:
            self._guard.restore(item)

    def pytest_fixture_post_finalizer(self, fixturedef: object) -> None:
        """End a fixture's changes. Its teardown may also have undone only the later of two."""
        self._guard.restore(fixturedef)

    def _lending(self, borrower: object) -> Generator[None]:
        outer, self._guard.borrower = self._guard.borrower, borrower
        try:
            return (yield)
        finally:
            self._guard.borrower = outer
