"""An opt-in pytest plugin that tests your own code through a failover, a partition or a cold cache.

Enable it with `pytest -p redislab.testing`, or with `pytest_plugins = ["redislab.testing"]` in your
top-level `conftest.py`. There is no entry point, so installing redislab changes no test run.

Begin with `fixtures.py`, whose faults are those of `redislab.deployment`. `session.py` gives each
test its lab, and keeps the URL for the whole run. `options.py` adds the command-line options and
reports the seed of a failure, with the command from `reproduce.py`. `report.py` fails a test that
proves nothing, through `verdict.py`. `guard.py` keeps tests from a real server, with
`early_start.py`, `variables.py`, `addresses.py`, `callers.py` and `own_url.py`. `environment.py`
stops a run where no lab can start. `wider_fixtures.py` records what each test starts with.
`notebook.py` runs pytest on functions from cells.

PYTEST_DONT_REWRITE keeps pytest from warning if the package was imported before it started.
"""

from redislab.lazy import lazy_exports

__all__ = [
    "IncompleteSearchWarning",
    "InconclusiveSearchWarning",
    "NoEvidenceWarning",
    "fixtures",
    "notebook",
]

pytest_plugins = [
    "redislab.testing.options",
    "redislab.testing.environment",
    "redislab.testing.verdict",
    "redislab.testing.report",
    "redislab.testing.session",
    "redislab.testing.wider_fixtures",
    "redislab.testing.own_url",
    "redislab.testing.early_start",
    "redislab.testing.fixtures",
    "redislab.testing.race_fixtures",
]


class NoEvidenceWarning(UserWarning):
    """A test would pass, but what it was meant to try never happened, so the test fails.

    That is a fault that was never called or met, a search that didn't finish, or a command that
    the lab rejected because it follows Redis 7.0. Only a filter that names the warning lets the
    test pass, such as `@pytest.mark.filterwarnings("ignore::redislab.testing.NoEvidenceWarning")`.
    """


class IncompleteSearchWarning(NoEvidenceWarning):
    """No order failed, but there are orders that weren't tried."""


class InconclusiveSearchWarning(NoEvidenceWarning):
    """No order failed, but probably because of a mistake in the test."""


__getattr__, __dir__ = lazy_exports(globals())
