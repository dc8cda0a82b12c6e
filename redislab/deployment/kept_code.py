"""Read and write a lab's scripts and function libraries, for `kept_keys.py`."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha1
from typing import Any

import redis

from redislab.deployment.baseline import as_dict
from redislab.labs.lab import Lab


@dataclass(frozen=True)
class Script:
    """A script in the cache of the masters, or in that of the replicas.

    Since Redis 7.0, scripts aren't replicated. Giving the replicas the masters' scripts would hide
    the `NOSCRIPT` that an application gets after a failover.
    """

    sha: str
    is_on_master: bool


@dataclass(frozen=True)
class Library:
    """A library of functions, which the replicas get from their masters."""

    name: bytes


type Code = Mapping[Script | Library, bytes]


def read_code(lab: Lab, scripts: Iterable[bytes]) -> Code:
    """Return the source of each library, and of those of these scripts that a server has."""
    sources = {sha1(each, usedforsecurity=False).hexdigest(): each for each in scripts}
    code: dict[Script | Library, bytes] = {}
    masters = lab.roles.masters()
    for server in filter(lab.roles.info, lab.roles.servers() if sources else masters):
        is_master = server in masters
        client: Any = lab.roles.patient_client(server)
        # Redis 6.2 has no functions, and a configuration can disable either command.
        with client, suppress(redis.BusyLoadingError, redis.ResponseError):
            exist = client.script_exists(*sources) if sources else ()
            for sha, exists in zip(sources, exist, strict=True):
                if exists:
                    code[Script(sha, is_master)] = sources[sha]
            if is_master:
                for reply in client.execute_command("FUNCTION", "LIST", "WITHCODE"):
                    fields = as_dict(reply)
                    code[Library(fields[b"library_name"])] = fields[b"library_code"]
    return code


def loading_commands(code: Code, *, is_master: bool) -> list[tuple[object, ...]]:
    """Return the commands that give a master or a replica its part of the code."""
    commands: list[tuple[object, ...]] = []
    for place, source in code.items():
        if isinstance(place, Script) and place.is_on_master == is_master:
            commands.append(("SCRIPT", "LOAD", source))
        elif isinstance(place, Library) and is_master:
            commands.append(("FUNCTION", "LOAD", "REPLACE", source))
    return commands
