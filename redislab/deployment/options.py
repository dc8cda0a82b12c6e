"""The command-line options of a deployment, which `redislab up` and the pytest plugin share.

It imports no server, so that `pytest --help` stays quick.
"""

import argparse
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

from redislab import paths

ACCESS_ARGUMENTS = ("tls", "user", "acl", "bind")
"""The arguments of `Deployment` that aren't its lab's."""

# The directives whose file must exist already, which it can't in a node's new folder.
_INPUT_DIRECTIVE = re.compile(r"include|aclfile|tls-.*-(file|dir)")


def _setting(text: str) -> tuple[str, str]:
    """Parse a directive, written as in redis.conf or as NAME=VALUE."""
    if not (found := re.fullmatch(r"\s*([A-Za-z][\w-]*)(?:\s*=|\s)\s*(.*?)\s*", text)):
        raise argparse.ArgumentTypeError(f"expected a setting such as maxmemory=10mb, not {text!r}")
    return found[1].lower(), found[2]


OPTIONS: dict[str, dict[str, Any]] = {
    "replicas": {"type": int, "metavar": "N", "help": "the replicas of each master (default: 1)"},
    "sentinels": {
        "type": int,
        "metavar": "N",
        "help": "the Sentinels (default: 1, or 3 in a stack)",
    },
    "service": {"metavar": "NAME", "help": "the master's name in Sentinel (default: mymaster)"},
    "server": {
        "metavar": "PROGRAM",
        "help": "run a real server: valkey, or a program's name or path, such as redis-server",
    },
    "config": {
        "type": _setting,
        "action": "append",
        "metavar": "NAME=VALUE",
        "help": "a redis.conf setting for every server (repeatable)",
    },
    "password": {"metavar": "TEXT", "help": "the password, which the URL includes"},
    "sentinel_password": {"metavar": "TEXT", "help": "the Sentinels' own password (default: none)"},
    "user": {"metavar": "NAME", "help": "an ACL user with that password, instead of the default"},
    "acl": {"metavar": "RULES", "help": "the user's rules (default: '~* &* +@all')"},
    "tls": {
        "action": "store_true",
        "default": None,
        "help": "use TLS, with a new CA whose certificate is in the field ca_file",
    },
    "bind": {
        "metavar": "IP",
        "help": "let containers reach the URLs at this address, such as 0.0.0.0; needs a password",
    },
}


def add_options(add: Callable[..., object], prefix: str = "") -> None:
    """Add the options to a parser, with a prefix such as "redislab-"."""
    for name, details in OPTIONS.items():
        add(f"--{prefix}{name.replace('_', '-')}", **details)


def deployment_arguments(
    parsed: argparse.Namespace,
    prefix: str = "",
    folder_of: Callable[[str], Path | None] = lambda _path: None,
) -> dict[str, Any]:
    """Return the arguments for `Deployment` that the given options stand for.

    Args:
        parsed: The options.
        prefix: What their names begin with.
        folder_of: Returns the folder at which a path starts, if that isn't the current one.
    """
    values = {name: getattr(parsed, prefix.replace("-", "_") + name) for name in OPTIONS}
    arguments = {name: value for name, value in values.items() if value is not None}
    if "config" in arguments:
        arguments["config"] = config = dict(arguments["config"])
        for name, value in config.items():
            if _INPUT_DIRECTIVE.fullmatch(name) and (path := value.strip("\"'")):
                config[name] = str(paths.absolute(path, folder_of(path)))
    if "server" in arguments:
        server = arguments.pop("server")
        arguments["program"] = paths.program(server, folder_of(server))
    return arguments
