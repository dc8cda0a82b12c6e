"""Build a lab server's config file from its `NodeSpec` and, in `sim` and `live`, the server."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Protocol, cast

from redislab.worlds.base import Address, LogLine, NodeHandle, NodeSpec, WorldError
from redislab.worlds.proxies import CONFIG_NAME, PROXY_PROGRAM, arguments, is_proxy, pool_file

if TYPE_CHECKING:
    from redislab.ring.proxy import ProxyConfig
    from redislab.server import Environment
    from redislab.server.node import Node

LOG_LINES_MAX = 100_000
LOG_TAIL_MAX = 2000  # characters
_QUOTED_EMPTY_STRING = '""'
# The directives that take one path. Those of TLS end in "-file" or "-dir", like the cluster's.
_PATH_DIRECTIVE = re.compile(
    r"dir|include|unixsocket|(acl|log|pid)file|(db|append)filename|appenddirname|.*-(file|dir)"
)
_LOADING_POLL_SECONDS = 0.001


class Word(str):
    """A directive's value that is one argument, such as a password, and is quoted if necessary.

    Other values are written to the file as they are, because they may hold several arguments.
    """

    __slots__ = ()


def quote(word: str) -> str:
    """Return a word in the form that a Redis configuration file reads as one argument."""
    from redislab.server.configuration.rewrite import join_args
    from redislab.server.configuration.value_types import to_bytes, to_text

    return to_text(join_args([to_bytes(word)]))


class Reloadable(Protocol):
    """A node that can reload its configuration while running: a redislab proxy."""

    async def reload(self, config: ProxyConfig) -> bool:
        """Apply a configuration atomically, and return whether it was applied."""
        ...


class Runnable(Protocol):
    """A node's lifecycle interface: plain asyncio, started and stopped on the world's loop."""

    async def start(self) -> None:
        """Start listening; raise OSError if the address cannot be bound."""
        ...

    async def stop(self) -> None:
        """Shut down gracefully."""
        ...

    def abort(self) -> None:
        """Stop immediately, without a graceful shutdown."""
        ...


# Creates a node from the path of its configuration file (on its own disk) and its environment.
NodeFactory = Callable[[str, "Environment"], Runnable]
Directives = dict[str, "str | tuple[str, ...]"]


def redis_node(file: str, environment: Environment) -> Runnable:
    """Create a redislab server; raise ConfigError for a file that Redis would reject."""
    from redislab.cluster.main import make_node
    from redislab.server.configuration.config import Config
    from redislab.server.configuration.file import ConfigError
    from redislab.server.later_commands import explain_later_settings

    text = environment.disk.read(file)
    try:
        config = Config.from_text(text, file=file, directory=environment.directory)
    except ConfigError as error:
        if note := explain_later_settings(text):
            error.add_note(note)
        raise
    return make_node(config, environment)


def sentinel_node(file: str, environment: Environment) -> Runnable:
    """Create a redislab Sentinel; raise ConfigError for a file that Redis would reject."""
    from redislab.sentinel.configfile import SentinelConfig
    from redislab.sentinel.node import SentinelNode

    text = environment.disk.read(file)
    config = SentinelConfig.from_text(
        text, file=file, directory=environment.directory, programs=environment.programs
    )
    return SentinelNode(config, environment)


def proxy_node(file: str, environment: Environment, spec: NodeSpec, port: int) -> Runnable:
    """Create a redislab proxy.

    Args:
        file: The path of its configuration file.
        environment: Its environment.
        spec: Its spec, which supplies the command-line options.
        port: Its public port.

    Raises:
        WorldError: If nutcracker would reject the file; the message quotes nutcracker's error.
    """
    from redislab.ring.proxy.conf import ConfError
    from redislab.ring.proxy.node import ProxyNode
    from redislab.ring.proxy.options import read_options

    try:
        config = proxy_config(environment.disk.read(file), file, spec, port)
    except ConfError as error:
        raise WorldError(f"{environment.name} cannot be started: {error}") from error
    return ProxyNode(config, environment, read_options(arguments(spec, port)).verbose)


def proxy_config(text: bytes, file: str, spec: NodeSpec, port: int) -> ProxyConfig:
    """Build a proxy's configuration from its file and its command-line options.

    Args:
        text: The file's contents.
        file: The file's name.
        spec: The proxy's spec, which supplies the command-line options.
        port: The proxy's public port.

    Raises:
        ConfError: If nutcracker would reject the file; the message is nutcracker's.
    """
    from redislab.ring.proxy.conf import read_conf
    from redislab.ring.proxy.options import read_options

    options = read_options(arguments(spec, port))
    return replace(
        read_conf(text, file),
        mbuf_size=options.mbuf_size,
        stats_host=options.stats_addr,
        stats_port=options.stats_port,
    )


def pool_config(spec: NodeSpec, listen: Address, port: int) -> ProxyConfig:
    """Build a proxy's configuration from the file that its spec generates.

    Args:
        spec: The proxy's spec.
        listen: The address that it listens on.
        port: Its public port.

    Raises:
        ConfError: If nutcracker would reject the file; the message is nutcracker's.
    """
    return proxy_config(pool_file(spec, listen), CONFIG_NAME, spec, port)


def check_reload(spec: NodeSpec, handle: NodeHandle, listen: Address) -> None:
    """Raise WorldError if a running proxy would reject the configuration in a new spec."""
    from redislab.ring.proxy.conf import ConfError

    try:
        pool_config(spec, listen, handle.port)
    except ConfError as error:
        raise WorldError(f"{handle.name} rejected the new configuration: {error}") from error


_NODE_FACTORIES: dict[str, NodeFactory] = {"redis": redis_node, "sentinel": sentinel_node}


def node_factory(spec: NodeSpec, port: int) -> NodeFactory:
    """Return the factory for the redislab node that a spec and public port describe."""
    if is_proxy(spec):
        return partial(proxy_node, spec=spec, port=port)
    return _NODE_FACTORIES[spec.program]


async def start(node: Runnable, name: str, log: LogLines, *, until_loaded: bool = True) -> None:
    """Start a node. Without `until_loaded`, leave a server loading its data in the background.

    Raises:
        OSError: If its address cannot be bound.
        WorldError: If it exits during startup, for example because it cannot load its data. The
            message includes the end of its log.
    """
    from redislab.server.exits import ExitError

    try:
        await (node.start() if until_loaded else _start_loading(cast("Node", node)))
    except ExitError as end:
        log_tail = log.text()[-LOG_TAIL_MAX:]
        raise WorldError(f"{name} exited with code {end.code}:\n{log_tail}") from end


async def _start_loading(node: Node) -> None:
    task = asyncio.get_running_loop().create_task(node.start())
    # A later failure stops the node, which its world notices.
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    while not (task.done() or node.engine.loading):
        await asyncio.wait([task], timeout=_LOADING_POLL_SECONDS)
    if task.done():
        task.result()


class LogLines:
    """A node's in-memory log, across all restarts."""

    def __init__(self) -> None:
        self._lines: list[LogLine] = []
        self._dropped = 0

    def append(self, time: float, line: str) -> LogLine:
        """Append a line, dropping the oldest tenth when the log is full."""
        entry = LogLine(time, line)
        self._lines.append(entry)
        if len(self._lines) > LOG_LINES_MAX:
            del self._lines[: LOG_LINES_MAX // 10]
            self._dropped += LOG_LINES_MAX // 10
        return entry

    def lines(self, since: int) -> list[LogLine]:
        """Return the lines, skipping the first `since` ever logged."""
        return self._lines[max(0, since - self._dropped) :]

    def text(self) -> str:
        """Return all lines as newline-terminated text."""
        return "".join(f"{line.text}\n" for line in self._lines)


def check_program(spec: NodeSpec) -> None:
    """Raise WorldError if the spec names an unknown program."""
    programs = (*_NODE_FACTORIES, PROXY_PROGRAM)
    if spec.program not in programs:
        known = ", ".join(map(repr, programs))
        raise WorldError(f"unknown program {spec.program!r}; available: {known}")


def directives(spec: NodeSpec) -> Directives:
    """Return the spec's directives with lowercase names, and with each `Word` quoted."""
    return {
        name.lower(): value if isinstance(value, tuple) else _file_text(value)
        for name, value in spec.config.items()
    }


def _file_text(value: object) -> str:
    return quote(value) if isinstance(value, Word) else str(value)


def merge_directives(first: Directives, second: Directives) -> Directives:
    """Merge two sets of directives. The second wins, but multi-line directives are concatenated."""
    merged = first | second
    for name in first.keys() & second.keys():
        if isinstance(first[name], tuple) and isinstance(second[name], tuple):
            merged[name] = (*first[name], *second[name])
    return merged


def render_config(spec: NodeSpec, listen: Address, config: Directives) -> bytes:
    """Return the contents of a node's configuration file.

    Args:
        spec: The node's spec.
        listen: The address that it listens on.
        config: Its directives; ignored for a proxy.
    """
    if is_proxy(spec):
        return pool_file(spec, listen)
    lines = [
        f"{name} {_argument_text(name, value)}\n"
        for name, values in config.items()
        for value in (values if isinstance(values, tuple) else (values,))
    ]
    return "".join(lines).encode("utf-8", "surrogateescape")


def _argument_text(name: str, value: str) -> str:
    """Return a directive's arguments. A path is one argument, unless its author has quoted it."""
    if _PATH_DIRECTIVE.fullmatch(name) and not value.startswith(('"', "'")):
        return quote(value)
    return value or _QUOTED_EMPTY_STRING


def config_name(spec: NodeSpec) -> str:
    """Return the name of a node's configuration file."""
    return CONFIG_NAME if is_proxy(spec) else f"{spec.program}.conf"


def has_bus(spec: NodeSpec) -> bool:
    """Return whether a node also listens on a cluster bus port."""
    return str(spec.config.get("cluster-enabled", "no")).lower() == "yes"


def requested_port(spec: NodeSpec) -> int:
    """Return the port that a spec requests, or 0 for any port."""
    return int(str(spec.config.get("port", "0")))


def node_name(spec: NodeSpec, port: int) -> str:
    """Return a node's host name."""
    return spec.name or f"{spec.program}-{port}"
