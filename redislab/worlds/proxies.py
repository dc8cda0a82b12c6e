"""Generate a proxy's YAML configuration file and command-line options from its spec.

A proxy (nutcracker or redislab's) reads its listen address, hash function and servers from a YAML
file, and everything else from its command line: the stats port, the log file and the PID file. A
spec's `config` holds both, under nutcracker's names: `OPTIONS` go to the command line, and the rest
into the file's single pool.

To inject network faults, the `live` and `redis` worlds pass connections through TCP relays
(`real/routes.py`). A relay usually identifies a node by its source address. A proxy has no option
for that, so the relay asks the operating system which process is connecting. A proxy's statistics
are served on 127.0.0.1, bypassing the relays, at a fixed offset from its port.

The file can change at run time; `with_config` returns the new spec. nutcracker reads its file only
at startup, while redislab's proxy also rereads it on SIGHUP.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from redislab.worlds.base import BUS_PORT_OFFSET, Address, NodeSpec, WorldError

PROXY_PROGRAM = "proxy"
POOL_NAME = "alpha"
CONFIG_NAME = "nutcracker.yml"
LOG_NAME = "nutcracker.log"
PID_NAME = "nutcracker.pid"
# A proxy has no cluster bus, so its stats port can use the bus port's offset.
STATS_PORT_OFFSET = BUS_PORT_OFFSET
# nutcracker aggregates its statistics every 30 s by default, which is too slow to observe a
# two-second ejection.
STATS_INTERVAL_MS = 100
OPTIONS = {"stats_interval": "-i", "mbuf_size": "-m", "verbosity": "-v"}
"""Command-line flags, by their names in a spec."""

# A proxy disconnects on HELLO and CLIENT, which redis-py sends by default when it connects.
CLIENT_OPTIONS: dict[str, Any] = {"protocol": 2, "driver_info": None}
"""The options that a redis-py client needs in order to connect to a proxy."""

# Spec keys that are not pool settings.
_NON_POOL_KEYS = frozenset({*OPTIONS, "port", "bind", "dir", "logfile"})
# A plain YAML scalar: none of its characters is special to YAML.
_PLAIN = re.compile(r"[A-Za-z0-9_./][A-Za-z0-9_.:/ -]*")


def is_proxy(spec: NodeSpec) -> bool:
    """Whether a node is a proxy."""
    return spec.program == PROXY_PROGRAM


def stats_port(port: int) -> int:
    """Return the stats port of the proxy with the given public port."""
    return port + STATS_PORT_OFFSET


def pool_file(spec: NodeSpec, listen: Address) -> bytes:
    """Return a proxy's configuration file, with a single pool.

    Args:
        spec: The proxy's spec.
        listen: The address that it listens on.
    """
    lines = [f"{POOL_NAME}:", f"  listen: {listen[0]}:{listen[1]}"]
    for name, value in spec.config.items():
        if name in _NON_POOL_KEYS:
            continue
        if isinstance(value, tuple):
            lines += [f"  {name}:", *(f"    - {_scalar(each)}" for each in value)]
        else:
            lines.append(f"  {name}: {_scalar(str(value))}")
    return "".join(f"{line}\n" for line in lines).encode("utf-8", "surrogateescape")


def arguments(spec: NodeSpec, port: int) -> list[str]:
    """Return a proxy's command-line arguments. File names are relative to its working directory.

    Args:
        spec: The proxy's spec.
        port: Its public port.
    """
    words = ["-c", CONFIG_NAME, "-o", LOG_NAME, "-p", PID_NAME]
    words += ["-a", "127.0.0.1", "-s", str(stats_port(port))]
    options = {"stats_interval": str(STATS_INTERVAL_MS), **spec.config}
    for name, letter in OPTIONS.items():
        if name in options:
            words += [letter, str(options[name])]
    return words


def with_config(spec: NodeSpec, config: Mapping[str, str | tuple[str, ...]]) -> NodeSpec:
    """Return a copy of a proxy's spec with a new configuration.

    Raises:
        WorldError: If the node is not a proxy, or a command-line option would change, which is
            impossible at run time.
    """
    if not is_proxy(spec):
        raise WorldError(f"{spec.name} is not a proxy, so it has no pool to configure")
    for name in sorted(_NON_POOL_KEYS):
        if str(spec.config.get(name, "")) != str(config.get(name, "")):
            raise WorldError(f"cannot change {name} while {spec.name} is running: start a new lab")
    return replace(spec, config=dict(config))


def rejection_reason(request: bytes) -> str:
    """Return why a proxy would disconnect on a request, or "" if it accepts the request."""
    from redislab.ring.proxy import refusals
    from redislab.ring.proxy.commands import find
    from redislab.ring.proxy.requests import InvalidRequestError, RequestReader

    try:
        parsed = RequestReader().feed(request)
    except InvalidRequestError:
        return "the proxy does not support inline commands"
    reasons = (refusals.refusal_message(words) for words, _ in parsed if find(words) is None)
    return next(reasons, "").removeprefix("ERR ")


def _scalar(text: str) -> str:
    """Format a value as a YAML scalar, quoting it as JSON (which is valid YAML) if needed."""
    is_plain = _PLAIN.fullmatch(text) and ": " not in text and text[-1] not in ": "
    return text if is_plain else json.dumps(text)
