"""`redislab up`: run a deployment and its control port, by itself or around another command."""

import argparse
import errno
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from itertools import takewhile
from textwrap import fill

from redislab import paths
from redislab.deployment.control import ControlPort, help_lines
from redislab.deployment.deployment import Deployment
from redislab.deployment.evidence import Evidence, likely_cause
from redislab.deployment.options import add_options, deployment_arguments
from redislab.deployment.scripting import missing_lua
from redislab.deployment.signals import Signals
from redislab.deployment.topologies import TOPOLOGIES
from redislab.worlds.base import WorldError
from redislab.worlds.real import descriptors
from redislab.worlds.real.workspace import Workspace

# The environment variable for each field of `Addresses`, the topology and the control port.
VARIABLES = {
    "url": "REDIS_URL",
    "host": "REDIS_HOST",
    "port": "REDIS_PORT",
    "sentinels": "REDIS_SENTINELS",
    "service": "REDIS_SERVICE",
    "nodes": "REDIS_NODES",
    "reader_url": "REDIS_READER_URL",
    "username": "REDIS_USERNAME",
    "password": "REDIS_PASSWORD",
    "ca_file": "REDIS_CA_FILE",
    "sentinel_password": "REDIS_SENTINEL_PASSWORD",
    "topology": "REDISLAB_TOPOLOGY",
    "control": "REDISLAB_CONTROL_URL",
}
# As in a shell.
NOT_EXECUTABLE, NOT_FOUND, SIGNALED = 126, 127, 128

_TOPOLOGY_OPTIONS = ("replicas", "sentinels", "service", "sentinel_password")
_PORT_MAX = 65535
_DESCRIPTORS_TO_RUN = 8  # the pipes of the command and its watchdog, or a first client
_SIGNAL_POLL_SECONDS = 0.05
_NO_EVIDENCE = (
    "the command succeeded, but proves nothing, for the reasons above. A test that means to leave a"
    " fault unmet can judge it with COUNTS. To accept any run, pass --no-strict."
)
_NO_CLIENT = (
    "the command succeeded, but no client used the lab. {} To accept any run, pass --no-strict."
)
_DESCRIPTION = """\
Start Redis on loopback, with a URL that follows the master and a control port
for faults. Run until Ctrl-C, or run COMMAND and return its exit code. COMMAND
gets the addresses in these environment variables:

{variables}

A run that proves nothing exits with 1: no client used the lab or met one of its
faults, or the lab rejected a command because it follows Redis 7.0.
"""
_EPILOG = """\
The control port takes these commands from redis-cli or any other Redis client.
A fault replies OK once it has taken effect, and lasts until HEAL or RESET.
During CRASH, FREEZE, FULL-DISK or SLOW-RESTART, only a failover that you send
or PARTITION master replaces the master.
Without a node, it hits the master, or the first one if there are several.
An optional argument can be skipped with *, as in LOSE-REPLY * mykey.

{commands}

examples:
  redislab up --control-port 7000         then: redis-cli -p 7000 failover
  redislab up -- npm test
  redislab up --tls --env NODE_EXTRA_CA_CERTS=ca_file -- npm test
  redislab up cluster --env SEED_NODES=nodes -- go test ./...

To play an incident of chapter 8 instead, see `redislab up --incident --help`.
"""


def main(argv: list[str]) -> int:
    """Run `redislab up`.

    Returns:
        The exit code of the command, or 0 without one; 1 if the deployment could not start.
    """
    if any(x.partition("=")[0] == "--incident" for x in takewhile(lambda x: x != "--", argv)):
        from redislab.deployment import incident_game

        return incident_game.main(argv)
    options, command = _parse(argv)
    if command and not (shutil.which(command[0]) or os.path.exists(command[0])):  # noqa: PTH110
        return _fail(f"{command[0]}: command not found", NOT_FOUND)
    report = _Report(options)
    with Signals() as signals, ExitStack() as running:
        try:
            with signals.interrupting():
                deployment, control = _start(options, running, report)
                descriptors.require(_DESCRIPTORS_TO_RUN)
                variables = _variables(deployment, control, options.env)
                banner = _banner(options, variables, control.port, is_alone=not command)
                output = sys.stderr if command else sys.stdout
                output.write(f"{banner}\n")
                output.flush()
                if warning := missing_lua(options.world):
                    sys.stderr.write(f"redislab up: {warning}\n")
                while not command:
                    time.sleep(1)
        except KeyboardInterrupt:
            return SIGNALED + signals.received[0] if command else 0
        except (OSError, ValueError, RuntimeError, WorldError) as error:
            return _fail(str(error), 1)
        code = _run(command, {**os.environ, **paths.server_variable(), **variables}, signals)
        report(control.controller.evidence)
        if code:
            sys.stderr.writelines(f"redislab up: note: {each}\n" for each in report.limitations)
        elif options.strict and report.is_empty:
            return _fail(_NO_CLIENT.format(report.why_unused), 1)
        elif options.strict and report.lacks_evidence:
            return _fail(_NO_EVIDENCE, 1)
        return code


class _Report:
    """Prints what a test should know: at each `RESET`, and when the command has ended."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.lacks_evidence = False
        self.is_empty = True  # so far, in all tests
        self.limitations: dict[str, None] = {}  # of all tests, which may explain a failure
        names = [VARIABLES["url"], *(name for name, _ in options.env)]
        self.why_unused = likely_cause(names, "--env NAME", has_tls=bool(options.tls))

    def __call__(self, evidence: Evidence) -> None:
        self.is_empty &= evidence.is_empty
        problems = [
            *evidence.unmet_faults(self.why_unused),
            *evidence.later_commands("redislab up", "--server"),
        ]
        self.lacks_evidence |= bool(problems)
        lines = [*evidence.lost_replies(), *problems]
        self.limitations |= dict.fromkeys(evidence.limitations())
        sys.stderr.write("".join(f"redislab up: {line}\n" for line in lines))


def _start(
    options: argparse.Namespace, running: ExitStack, report: _Report
) -> tuple[Deployment, ControlPort]:
    ports = {"port": options.port, "reader_port": options.reader_port}
    with _naming_port(options, ("port", "reader_port", "bind")):
        arguments = ports | deployment_arguments(options)
        deployment = running.enter_context(Deployment(options.topology, options.world, **arguments))
    with _naming_port(options, ("control_port",)):
        control = ControlPort(deployment, options.control_port, report)
    return deployment, running.enter_context(control)


@contextmanager
def _naming_port(options: argparse.Namespace, names: Collection[str]) -> Iterator[None]:
    given = [f"--{x.replace('_', '-')} {getattr(options, x)}" for x in names if getattr(options, x)]
    try:
        yield
    except OSError as error:
        if not given or error.errno not in {errno.EADDRINUSE, errno.EACCES, errno.EADDRNOTAVAIL}:
            raise
        raise OSError(f"can't listen on {' or '.join(given)}: {os.strerror(error.errno)}") from None


def _variables(
    deployment: Deployment, control: ControlPort, extra: list[tuple[str, str]]
) -> dict[str, str]:
    """Return the variables, also the empty ones, which a `.env` file would otherwise fill in."""
    fields = deployment.addresses.as_text()
    fields |= {"topology": deployment.topology, "control": control.url}
    standard = [(name, field) for field, name in VARIABLES.items()]
    return {name: fields[field] for name, field in standard + extra}


def _banner(
    options: argparse.Namespace, variables: Mapping[str, str], control_port: int, *, is_alone: bool
) -> str:
    lines = [f"redislab: the topology {options.topology} is up in the world {options.world}"]
    lines += [f"{name}={value}" for name, value in variables.items() if value]
    if is_alone:
        lines += [
            f"\nIn another terminal, try `redis-cli -p {control_port} status`, and then a fault.",
            "`redislab up --help` lists the faults, and Ctrl-C stops everything.",
        ]
    return "\n".join(lines)


def _run(command: list[str], environment: Mapping[str, str], signals: Signals) -> int:
    """Run a command, forward signals to it, and return its exit code."""
    # Only a process group lets a signal reach the command's own children. But at a terminal, the
    # command has to stay in ours, or it could not read the keyboard.
    has_own_group = os.name == "posix" and _foreground_group() is None
    # If this process gets SIGKILL, a watchdog ends the command. It starts first, which leaves the
    # command unguarded only until its ID is known.
    watchdog = Workspace()
    watchdog.ensure_directory("command")
    try:
        child = subprocess.Popen(
            [shutil.which(command[0]) or command[0], *command[1:]],  # finds npm.cmd on Windows
            env=environment,
            process_group=0 if has_own_group else None,
        )
    except OSError as error:
        watchdog.close()
        code = NOT_FOUND if isinstance(error, FileNotFoundError) else NOT_EXECUTABLE
        return _fail(f"{command[0]}: {error.strerror}", code)
    target = -child.pid if has_own_group else child.pid  # a negative ID is a process group
    watchdog.register_process(target)

    def send(number: int) -> None:
        with suppress(ProcessLookupError, PermissionError):
            if has_own_group:
                os.killpg(child.pid, number)
            else:
                child.send_signal(number)

    def forward(number: int) -> None:
        if not _came_from_keyboard(number):  # then the command has received it, too
            send(number)

    early, signals.action = list(signals.received), forward
    for number in early:
        send(number)
    # Python runs a handler in the main thread, which a signal to another thread doesn't wake.
    while child.poll() is None:
        time.sleep(_SIGNAL_POLL_SECONDS)
    watchdog.unregister_process(target)
    watchdog.close()
    code = child.returncode
    signals.action = None
    return code if code >= 0 else SIGNALED - code


def _came_from_keyboard(number: int) -> bool:
    if os.name != "posix":
        return number == signal.SIGINT
    return number in {signal.SIGINT, signal.SIGQUIT} and _foreground_group() == os.getpgrp()


def _foreground_group() -> int | None:
    """Return the process group that gets the terminal's Ctrl-C, or None without a terminal."""
    try:
        with open(os.ctermid(), "rb", buffering=0) as terminal:  # noqa: PTH123
            return os.tcgetpgrp(terminal.fileno())
    except OSError:
        return None


def _fail(message: str, code: int) -> int:
    sys.stderr.write(f"redislab up: {message}\n")
    return code


def _parse(argv: list[str]) -> tuple[argparse.Namespace, list[str]]:
    """Return the options and the command, or exit with a message."""
    end = argv.index("--") if "--" in argv else len(argv)
    parser = _parser()
    options, unknown = parser.parse_known_args(argv[:end])
    if options.topology not in TOPOLOGIES:
        parser.error(
            f"no topology {options.topology!r}; available: {', '.join(TOPOLOGIES)}."
            " A command goes after --"
        )
    if unknown:
        parser.error(f"unrecognized arguments: {' '.join(unknown)}. A command goes after --")
    if argv[end:] == ["--"]:
        parser.error("expected a command after --")
    ports = [each for each in (options.port, options.reader_port, options.control_port) if each]
    if len(set(ports)) < len(ports):
        parser.error("--port, --reader-port and --control-port must differ")
    for name in (each for each in _TOPOLOGY_OPTIONS if getattr(options, each) is not None):
        suitable = [topology for topology, each in TOPOLOGIES.items() if each.takes(name)]
        if options.topology not in suitable:
            option = name.replace("_", "-")
            parser.error(f"--{option} is only for these topologies: {', '.join(suitable)}")
    if options.server and options.world == "live":
        parser.error("--server runs a real program, so it doesn't go with --world live")
    options.world = options.world or ("redis" if options.server else "live")
    return options, argv[end + 1 :]


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="redislab up",
        usage="%(prog)s [TOPOLOGY] [options] [-- COMMAND ...]\n"
        "       %(prog)s --incident NAME_OR_FILE [--seed N] [--world {live,redis}]",
        description=_DESCRIPTION.format(variables=fill(", ".join(VARIABLES.values()), 78)),
        epilog=_EPILOG.format(commands="\n".join(f"  {line}" for line in help_lines())),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    add = parser.add_argument
    add(
        "topology",
        nargs="?",
        default="sentinel",
        metavar="TOPOLOGY",
        help=f"{', '.join(TOPOLOGIES)} (default: %(default)s)",
    )
    add(
        "--world",
        choices=("live", "redis"),
        help="redislab's own servers, or the real programs (default: live)",
    )
    ports = {
        "": "the port of the URL",
        "reader-": "that of the reader URL",
        "control-": "the control port",
    }
    for prefix, what in ports.items():
        add(
            f"--{prefix}port",
            type=_port,
            default=0,
            metavar="N",
            help=f"{what} (default: a free one)",
        )
    add_options(add)
    add(
        "--strict",
        action=argparse.BooleanOptionalAction,
        default=True,
        help="whether to exit with 1 if COMMAND succeeds but proves nothing (default: yes)",
    )
    add(
        "--env",
        type=_assignment,
        action="append",
        default=[],
        metavar="NAME[=FIELD]",
        help=f"also set this variable, to one of {', '.join(VARIABLES)} (default: url)",
    )
    return parser


def _port(text: str) -> int:
    if not (text.isdecimal() and int(text) <= _PORT_MAX):
        raise argparse.ArgumentTypeError(f"a port is a number up to {_PORT_MAX}, not {text!r}")
    return int(text)


def _assignment(text: str) -> tuple[str, str]:
    name, equals, field = text.partition("=")
    if not re.fullmatch(r"[^\s\d][^\s]*", name):
        raise argparse.ArgumentTypeError(f"{name!r} is not a name for an environment variable")
    if equals and field not in VARIABLES:
        raise argparse.ArgumentTypeError(f"no field {field!r}; available: {', '.join(VARIABLES)}")
    return name, field or "url"
