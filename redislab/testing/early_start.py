"""Start the lab and set the variables of `--redislab-env` before pytest imports other plugins.

Any plugin may import the application, which then keeps the address that it has read.

PYTEST_DONT_REWRITE, as in the package.
"""

import os
import shlex

import pytest

from redislab.testing import session
from redislab.testing.guard import Guard
from redislab.testing.variables import PLUGIN_NAME, Variables

_PLUGIN = "redislab.testing"
_TOO_LATE = (
    "--redislab-env needs `-p redislab.testing`, on the command line or in addopts. Otherwise"
    " pytest loads the plugin too late: your application may already have read its usual address."
)
_NOT_FIRST = (
    "--redislab-env needs `-p redislab.testing` before `-p {plugin}`, which may import your"
    " application while it still has its usual address. Put it first in addopts."
)


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    """Start in the only hook that runs before the next plugin is imported."""
    config = pluginmanager.get_plugin("pytestconfig")
    assert isinstance(config, pytest.Config), "pytest registers it first"
    from_environment = shlex.split(os.environ.get("PYTEST_ADDOPTS", ""))
    words = [*config.getini("addopts"), *from_environment, *map(str, config.invocation_params.args)]
    settings = parser.parse_known_args(words)
    plugins = [each.strip() for each in settings.plugins]
    if not (settings.redislab_env and _PLUGIN in plugins):
        return
    for name in plugins[: plugins.index(_PLUGIN)]:
        module = getattr(pluginmanager.get_plugin(name), "__name__", "")
        if not (name.startswith("no:") or module.startswith("_pytest.")):
            raise pytest.UsageError(_NOT_FIRST.format(plugin=name))
    from redislab.server.configuration.file import ConfigError
    from redislab.worlds.base import WorldError

    try:
        deployment = session.deployment_of(config, settings)
    except (WorldError, ValueError, OSError, ConfigError) as failure:
        lines = [str(failure), *getattr(failure, "__notes__", ())]
        raise pytest.UsageError("\n".join(lines)) from None
    values = deployment.addresses.as_text()
    guard = Guard(dict(settings.redislab_env), values, settings.redislab_allow)
    pluginmanager.register(Variables(config, guard), PLUGIN_NAME)


def pytest_configure(config: pytest.Config) -> None:
    """Refuse `--redislab-env` if it came too late, or the tests might write to a real server."""
    if config.getoption("redislab_env") and not config.pluginmanager.has_plugin(PLUGIN_NAME):
        raise pytest.UsageError(_TOO_LATE)
