"""The `redislab proxy` program, with nutcracker's options, messages and exit codes.

Follows `src/nc.c` and `src/nc_signal.c` of twemproxy 0.5.0. Uses uvloop if it is installed.
"""

import asyncio
import gc
import os
import signal
import socket
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from redislab import __version__
from redislab.ring.proxy.conf import ConfError, read_conf
from redislab.ring.proxy.explain import explain_key
from redislab.ring.proxy.log import MAX_LEVEL, MIN_LEVEL, Log
from redislab.ring.proxy.node import ProxyNode
from redislab.ring.proxy.options import OptionError, Options, read_options
from redislab.ring.proxy.settings import ProxyConfig
from redislab.ring.proxy.stats import VERSION, describe
from redislab.server.files import open_text
from redislab.server.main import LogSink, daemonize, environment
from redislab.server.system import ignore_signals, on_signals, open_files_max, run

_SOCKET_PATH_MAX: Final = 108  # bytes in a Unix socket path, including the NUL

_USAGE: Final = """\
Usage: redislab proxy [-?hVdDt] [-v verbosity level] [-o output file]
                      [-c conf file] [-s stats port] [-a stats addr]
                      [-i stats interval] [-p pid file] [-m mbuf size]
                      [--explain key]
"""
HELP: Final = f"""\
{_USAGE}
A proxy in front of several Redis servers, like nutcracker (twemproxy). Clients connect to it as if
it were one server, and it sends each command to the server that owns the key.

Options:
  -c, --conf-file=S      : read this configuration file (default: conf/nutcracker.yml)
  -t, --test-conf        : check the configuration file and exit
  -o, --output=S         : write the log to this file (default: standard error)
  -v, --verbose=N        : set the log level (default: 5, min: 0, max: 11)
  -p, --pid-file=S       : write the process id to this file
  -d, --daemonize        : run in the background
  -s, --stats-port=N     : serve the stats on this port (default: 22222)
  -a, --stats-addr=S     : serve the stats on this address (default: 127.0.0.1)
  -i, --stats-interval=N : accepted but ignored: the stats are always current
  -D, --describe-stats   : describe the stats fields and exit
  -m, --mbuf-size=N      : refuse keys that do not fit into N bytes (default: 16384)
      --explain=S        : show which server owns this key and why, then exit
  -V, --version          : show the version and exit
  -h, --help             : show this help and exit

The configuration file:
  alpha:                          # a pool; there may be several
    listen: 127.0.0.1:22121       # the address for clients; or /path/of/a/socket [mode]
    redis: true                   # required: this proxy does not speak memcached's protocol
    servers:                      # host:port:weight [name]
     - 127.0.0.1:7601:1
     - 127.0.0.1:7602:1
     - 127.0.0.1:7603:1
    # optional directives, with their defaults:
    hash: fnv1a_64                # the hash function for keys; or one_at_a_time md5 crc16 crc32
                                  #   crc32a fnv1_64 fnv1_32 fnv1a_32 hsieh murmur jenkins
    distribution: ketama          # how a hash maps to a server; or modula, random
    hash_tag: "{{}}"                # hash only the part between these two (not set)
    timeout: 400                  # reply timeout in milliseconds (not set: no timeout)
    auto_eject_hosts: false       # eject a server that fails
    server_failure_limit: 2       #   this many times in a row
    server_retry_timeout: 30000   #   for this many milliseconds
    server_connections: 1         # connections to each server, shared by all clients
    preconnect: false             # connect at startup, not on the first request
    redis_auth: secret            # the password for clients and for the servers (not set)
    redis_db: 0                   # the database on the servers; always 0 if they need a password
    client_connections: 0         # the maximum number of clients; 0 is unlimited
    backlog: 512                  # the size of the listen queue
    tcpkeepalive: false           # detect dead clients with TCP keepalive
    explain_refusals: false       # answer an unsupported command with an error that explains why,
                                  #   instead of closing the connection (not in nutcracker)

Signals: HUP reloads the configuration, or keeps the current one if it is invalid; clients of pools
that remain stay connected. TTIN and TTOU raise and lower the log level. INT and TERM exit.

Try it:
  redislab proxy -t -c nutcracker.yml       is the file valid?
  redislab proxy -c nutcracker.yml --explain user:1000
  redislab proxy -c nutcracker.yml          then, in another terminal:
  redis-cli -p 22121 set greeting hello
"""


def main(argv: list[str]) -> int:
    """Run a proxy until a signal stops it.

    Args:
        argv: nutcracker's command-line arguments.

    Returns:
        nutcracker's exit code: 0 after -h, -V, -D, a successful -t or SIGTERM, otherwise 1.
    """
    if "-?" in argv:
        argv = ["-h"]
    try:
        options = read_options(argv)
    except OptionError as error:
        _write_stderr(
            f"redislab proxy: {error}\n{_USAGE}`redislab proxy --help` lists the options.\n"
        )
        return 1
    if options.version:
        # Unlike nutcracker, write requested output to stdout so that it can be piped to a pager.
        text = f"This is redislab-{__version__}, which stands in for nutcracker-{VERSION}\n\n"
        text += HELP if options.help else ""
        sys.stdout.write(text + (describe() if options.describe_stats else ""))
        return 0
    if options.test_conf or options.explain:
        return _test_or_explain(options)
    return _serve(options)


def _write_stderr(text: str) -> None:
    sys.stderr.write(text)


def _test_or_explain(options: Options) -> int:
    """Handle -t and --explain, which do not start the proxy."""
    try:
        config = _load_config(options)
    except ConfError as error:
        _write_stderr(
            f"{error}\nnutcracker: configuration file '{options.conf_file}' syntax is invalid\n"
        )
        return 1
    if options.test_conf:
        _write_stderr(f"nutcracker: configuration file '{options.conf_file}' syntax is ok\n")
    for key in options.explain:
        for pool in config.pools:
            sys.stdout.write(explain_key(pool, key.encode("utf-8", "surrogateescape")))
    return 0


def _load_config(options: Options) -> ProxyConfig:
    """Load the config file; raise ConfError if it is invalid or unreadable."""
    file = options.conf_file
    try:
        text = Path(file).read_bytes()
    except OSError as failure:
        reason = os.strerror(failure.errno or 0)
        hint = "; -c names another" if file == Options.conf_file else ""
        raise ConfError(f"failed to open configuration '{file}': {reason}{hint}") from None
    config = read_conf(text, file, resolves=_resolves)
    return ProxyConfig(
        file, config.pools, options.mbuf_size, options.stats_addr, options.stats_port
    )


def _resolves(host: str, port: int) -> bool:
    """Return whether a listen host resolves, or a Unix socket path is short enough."""
    if not port:
        return len(os.fsencode(host)) < _SOCKET_PATH_MAX
    try:
        socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except OSError, UnicodeError:
        return False
    return True


def _serve(options: Options) -> int:
    """Set up the process and its log, run the proxy, and return the exit code."""
    sink = LogSink(sys.stderr)
    try:
        sink.open(options.output)
    except OSError as failure:
        reason = os.strerror(failure.errno or 0)
        _write_stderr(f"opening log file '{options.output}' failed: {reason}\n")
        return 1
    # These signals must not kill the process during startup.
    ignore_signals("SIGHUP", "SIGUSR1", "SIGUSR2", "SIGTTIN", "SIGTTOU")
    if options.daemonize and not hasattr(os, "fork"):
        _write_stderr(
            "redislab proxy: cannot daemonize on this system; staying in the foreground\n"
        )
    elif options.daemonize:
        daemonize()
        os.umask(0)  # like twemproxy: any user may connect to a pool's socket
    env = environment(sink, socket.gethostname())
    log = Log(env, options.verbose)
    log.always(
        f"redislab-{__version__}, which stands in for nutcracker-{VERSION}, started on pid "
        f"{os.getpid()}"
    )
    try:
        config = _load_config(options)
        node = ProxyNode(config, env, options.verbose, open_files_max())
        return run(_run(node, options))
    except ConfError as error:
        log.error(str(error))
        _write_stderr(f"nutcracker: configuration file '{options.conf_file}' syntax is invalid\n")
        return 1
    finally:
        log.always("done")


async def _run(node: ProxyNode, options: Options) -> int:
    """Start the proxy, keep its pid file until it stops, and return the exit code."""
    try:
        await node.start()
    except OSError:
        return 1
    # Write the pid file only after binding, so that a proxy that fails to bind does not overwrite
    # the running proxy's file.
    pid_file = Path(options.pid_file) if options.pid_file else None
    if pid_file is not None:
        try:
            with open_text(pid_file, "w") as file:
                file.write(str(os.getpid()))
        except OSError as failure:
            reason = os.strerror(failure.errno or 0)
            node.log.error(f"opening pid file '{pid_file}' failed: {reason}")
            node.abort()
            return 1
    try:
        return await _until_stopped(node, options)
    finally:
        if pid_file is not None:
            pid_file.unlink(missing_ok=True)


async def _until_stopped(node: ProxyNode, options: Options) -> int:
    """Handle signals and reloads until the proxy stops; return the exit code."""
    loop = asyncio.get_running_loop()
    # The objects that exist at this point are long-lived, so exempt them from garbage collection.
    gc.freeze()
    code = 0
    reload_requested = asyncio.Event()

    def log_signal(name: str, suffix: str = "") -> None:
        node.log.always(f"signal {getattr(signal, name).value} ({name}) received{suffix}")

    def on_exit_signal(name: str) -> None:
        nonlocal code
        code = 0 if name == "SIGTERM" else 1
        log_signal(name, ", exiting")
        node.abort()

    def on_sighup() -> None:
        log_signal("SIGHUP", ", reading the configuration again")
        reload_requested.set()

    def change_log_level(name: str, direction: str, step: int) -> None:
        log_signal(name, f", {direction} logging level")
        if MIN_LEVEL <= node.log.level + step <= MAX_LEVEL:
            node.log.level += step
            node.log.always(f"{direction} log level to {node.log.level}")

    handlers: dict[str, Callable[[], None]] = {
        "SIGHUP": on_sighup,
        "SIGTTIN": lambda: change_log_level("SIGTTIN", "up", 1),
        "SIGTTOU": lambda: change_log_level("SIGTTOU", "down", -1),
    }
    handlers |= {name: partial(on_exit_signal, name) for name in ("SIGINT", "SIGTERM")}
    handlers |= {name: partial(log_signal, name) for name in ("SIGUSR1", "SIGUSR2")}
    on_signals(loop, handlers)
    reloading = loop.create_task(_reload_loop(node, options, reload_requested))
    await node.stopped.wait()
    reloading.cancel()
    return code


async def _reload_loop(node: ProxyNode, options: Options, reload_requested: asyncio.Event) -> None:
    """Reload the configuration on request, one at a time, never missing the last request."""
    while True:
        await reload_requested.wait()
        reload_requested.clear()
        try:
            config = _load_config(options)
        except ConfError as error:
            node.log.error(f"{error}; the present configuration is kept")
        else:
            await node.reload(config)
