"""Set the variables of `--redislab-env`, and fail a test for whatever `guard.py` has refused."""

from collections.abc import Generator

import pytest

from redislab.testing.guard import Guard

PLUGIN_NAME = "redislab-env"


class Variables:
    """The plugin that sets the variables, and keeps the guard, for a whole run."""

    def __init__(self, config: pytest.Config, guard: Guard) -> None:
        self.guard, patch = guard, pytest.MonkeyPatch()
        for name, value in guard.values.items():
            patch.setenv(name, value)
        guard.start()
        config.add_cleanup(patch.undo)
        config.add_cleanup(guard.end_run)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Fail a test after a refusal, even if it has hidden the error or is expected to fail."""
        report = yield
        if report.when == "teardown":
            self.guard.changes.clear()
        refusals, self.guard.refusals = self.guard.refusals, []
        if (text := "\n".join(dict.fromkeys(refusals))) and report.failed:
            report.sections.append(("redislab", text))
        elif text:
            report.outcome, report.longrepr = "failed", text
            vars(report).pop("wasxfail", None)
        return report
