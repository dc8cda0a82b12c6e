"""Pytest plugin that runs a test of the book's advice with each server that readers install.

    @on_every_server(always=[VALKEY])
    def test_the_steps_keep_every_key(): ...

While the test runs, labs in the world "redis" start that server, and its programs are first on the
PATH. Valkey's are also there under Redis's names. `pytest --advice-on SERVER` selects the cases of
one server, which is what `make servers` does.
"""

import os
from collections.abc import Iterable

import pytest

from redislab.worlds.programs import SERVER_ENV_VAR
from tests.prerequisites import needs
from tests.tiers import sweep
from tests.versions.packages import ADVICE_SERVERS, programs_folder

REDIS_7, REDIS_8, VALKEY = ADVICE_SERVERS


def on_every_server(always: Iterable[str] = (REDIS_7,)):
    """Repeat a test for each server. The cases of servers that aren't in `always` are exhaustive.

    To choose those cases together with other parameters, parametrize `advice_server` indirectly.
    """
    cases = pytest.mark.parametrize("advice_server", sweep(ADVICE_SERVERS, always), indirect=True)
    return lambda test: pytest.mark.usefixtures("advice_server")(cases(test))


def use_server(name: str, patch: pytest.MonkeyPatch) -> None:
    """Make labs and shell commands run this server, or skip the test if it isn't installed."""
    needs(name)
    folder = programs_folder(name)
    patch.setenv(SERVER_ENV_VAR, str(folder / "redis-server"))
    if str(folder) not in os.get_exec_path():  # /usr/bin must not overtake the tests' Python
        patch.setenv("PATH", str(folder), prepend=os.pathsep)


@pytest.fixture
def advice_server(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Use the server that the test's parameter names, and return its name."""
    use_server(request.param, monkeypatch)
    return request.param


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--advice-on", choices=ADVICE_SERVERS, help="run only the tests of advice on this server"
    )


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if name := config.getoption("--advice-on"):
        config.hook.pytest_deselected(items=[item for item in items if _server_of(item) != name])
        items[:] = [item for item in items if _server_of(item) == name]


def _server_of(item: pytest.Item) -> str | None:
    return item.callspec.params.get("advice_server") if hasattr(item, "callspec") else None
