"""Parse sentinel.conf, a redis.conf with `sentinel ...` lines, as redis-sentinel does.

The rules for a server's file apply here too (`redislab.server.configuration.file`). The `sentinel`
lines are queued until the rest has been read, and then applied in three passes, whatever their
order in the file: global options, `monitor` lines, and per-master options. Follows
`queueSentinelConfig`, `loadSentinelConfigFromQueue`, `sentinelHandleConfiguration` and
`sentinelCheckConfigFile` in `src/sentinel.c` of Redis 7.0, including their error messages.
"""

import os
from collections.abc import Callable, Collection, Sequence
from typing import ClassVar, Self

from redislab.sentinel.addresses import is_usable
from redislab.sentinel.instances import (
    InstanceError,
    add_master,
    add_peer,
    add_replica,
    propagate_down_after,
)
from redislab.sentinel.model import Address, Master, SentinelState
from redislab.server.command_specs import SENTINEL_COMMANDS, Catalog
from redislab.server.configuration.config import Config
from redislab.server.configuration.file import ConfigError, SentinelLine, fatal
from redislab.server.configuration.value_types import ConfigValueError, to_text
from redislab.wire.cnumbers import atoi, strtoull

DEFAULT_PORT = 26379
# The number of characters in a Sentinel's ID (`sentinel myid`).
ID_LENGTH = 40
_NO_CONFIG_FILE_ERROR = "Sentinel needs config file on disk to save state. Exiting..."
_UNKNOWN_STATEMENT_ERROR = "Unrecognized sentinel configuration statement."
_NO_SUCH_MASTER_ERROR = "No such master with specified name."
NOTIFICATION_SCRIPT_ERROR = "Notification script seems non existing or non executable"
RECONFIG_SCRIPT_ERROR = "Client reconfiguration script seems non existing or non executable"

_USAGE = """Usage: redislab sentinel /path/to/sentinel.conf [options]
       redislab server /path/to/sentinel.conf --sentinel [options]
       redislab sentinel -v or --version
       redislab sentinel -h or --help

A Sentinel monitors masters, agrees with other Sentinels that one is down, and
promotes a replica. It stores its state in its configuration file and rewrites
that file whenever the state changes, so each Sentinel needs its own writable
file.

A sentinel.conf that monitors one master with a quorum of two Sentinels:
       port 26379
       sentinel monitor mymaster 127.0.0.1 6379 2
       sentinel down-after-milliseconds mymaster 5000
       sentinel failover-timeout mymaster 60000
       sentinel parallel-syncs mymaster 1

Replicas and other Sentinels are discovered automatically. Any directive can
also be given as an option, with two leading hyphens and followed by its values:
       redislab sentinel sentinel.conf --port 26380
       redislab sentinel sentinel.conf --logfile my.log --loglevel verbose

Query it, follow its events, or force a failover:
       redis-cli -p 26379 sentinel get-master-addr-by-name mymaster
       redis-cli -p 26379 sentinel replicas mymaster
       redis-cli -p 26379 psubscribe '*'
       redis-cli -p 26379 sentinel failover mymaster
"""


class SentinelConfig(Config):
    """The configuration of one Sentinel.

    Attributes:
        sentinel_lines: The `sentinel ...` lines, in file order.
        programs: Paths that count as executable in addition to those on the real file system.
    """

    commands: ClassVar[Catalog] = SENTINEL_COMMANDS
    usage: ClassVar[str] = _USAGE

    def __init__(self, *, directory: str = "") -> None:
        super().__init__(directory=directory)
        self.port = DEFAULT_PORT
        self.protected_mode = False
        self.sentinel_lines: list[SentinelLine] = []
        self.programs: Collection[str] = ()

    @classmethod
    def from_args(
        cls, argv: Sequence[str], *, stdin: Callable[[], bytes] | None = None, directory: str = ""
    ) -> Self:
        """Parse a command line, without the program name, as redis-sentinel does.

        Raises:
            ConfigError: The configuration is invalid, or its file is missing or not writable.
            StartupExit: The first argument is --help or a similar option.
        """
        config = super().from_args(argv, stdin=stdin, directory=directory)
        config.initial_state(0)
        if not config.file:
            raise ConfigError(1, log=_NO_CONFIG_FILE_ERROR)
        if not os.access(config.file, os.W_OK):
            reason = os.strerror(_write_error(config.file))
            message = f"Sentinel config file {config.file} is not writable: {reason}. Exiting..."
            raise ConfigError(1, log=message)
        return config

    @classmethod
    def from_text(
        cls, text: bytes, *, file: str = "", directory: str = "", programs: Collection[str] = ()
    ) -> Self:
        """Parse the contents of a configuration file.

        Args:
            text: The contents of the file.
            file: Its path.
            directory: The Sentinel's working directory.
            programs: Paths that count as executable in addition to those on the real file system.

        Raises:
            ConfigError: A line is invalid; the exception carries the output to print.
        """
        config = super().from_text(text, file=file, directory=directory)
        config.programs = programs
        config.initial_state(0)
        return config

    def add_sentinel_line(self, line: SentinelLine) -> None:
        """Queue a `sentinel ...` line for `initial_state`."""
        self.sentinel_lines.append(line)

    def initial_state(self, now: int, canonical_host: Callable[[str], str] = str) -> SentinelState:
        """Build the Sentinel's startup state from the queued lines.

        Args:
            now: The start time, in Unix milliseconds.
            canonical_host: `Environment.canonical_host` of the Sentinel's node.

        Raises:
            ConfigError: A line is invalid; the message is that of redis-sentinel.
        """
        reader = _StateBuilder(self, now)
        reader.state.canonical_host = canonical_host
        passes: tuple[list[SentinelLine], ...] = ([], [], [])
        for line in self.sentinel_lines:
            name = to_text(line.words[0]).lower()
            passes[0 if name in _GLOBAL_OPTIONS else 1 if name == "monitor" else 2].append(line)
        for line in (each for group in passes for each in group):
            try:
                reader.apply(line.words)
            except (ConfigValueError, InstanceError) as error:
                exit_error = fatal(str(error), line.number, line.line)
                exit_error.log = "\n".join(reader.notes)
                raise exit_error from None
        self.notes += [each for each in reader.notes if each not in self.notes]
        return reader.state


class _StateBuilder:
    """Builds a `SentinelState` from `sentinel ...` lines, one at a time.

    Attributes:
        state: The state built so far.
        notes: Messages for the log.
    """

    def __init__(self, config: SentinelConfig, now: int) -> None:
        self.config = config
        self.now = now
        self.state = SentinelState()
        self.notes: list[str] = []

    def apply(self, words: Sequence[bytes]) -> None:
        """Apply one line, given its words after `sentinel`.

        Raises:
            RefusedError: The line is invalid.
            InstanceError: The instance that it describes cannot be created.
        """
        name, *values = (to_text(word) for word in words)
        name = name.lower()
        known = _OPTIONS.get(name)
        if known is None or len(values) not in known[1]:
            raise ConfigValueError(_UNKNOWN_STATEMENT_ERROR)
        known[0](self, values)

    def master(self, name: str) -> Master:
        """Return the master with this name; raise RefusedError if there is none."""
        master = self.state.masters.get(name)
        if master is None:
            raise ConfigValueError(_NO_SUCH_MASTER_ERROR)
        return master

    def address(self, host: str, port: str) -> Address:
        """Parse an address, and add a log message if its host is unusable."""
        address = Address(host, to_int(port))
        if 0 <= address.port <= 65535 and not is_usable(self.state, address.host):
            self.notes.append(f"Failed to resolve hostname '{host}'")
        return address

    def script(self, path: str, refusal: str) -> str:
        """Return a script's path; raise RefusedError if it is not executable."""
        if not can_run(self.config, path):
            raise ConfigValueError(refusal + ".")
        return path


def can_run(config: SentinelConfig, path: str) -> bool:
    """Return whether the path is an executable program."""
    if path == "" or "\0" in path:
        return False
    full = config.absolute(path)
    return full in config.programs or os.access(full, os.X_OK)


def to_int(word: str) -> int:
    """Parse a word like C's `atoi`: its leading number, or 0."""
    return atoi(word)


def to_bool(word: str) -> bool | None:
    """Parse "yes" or "no"; return None for any other word."""
    return {"yes": True, "no": False}.get(word.lower())


def _write_error(path: str) -> int:
    """Return the errno from opening a file for writing, or 0 if that succeeds."""
    try:
        os.close(os.open(path, os.O_WRONLY))
    except OSError as failure:
        return failure.errno or 0
    return 0


# -- per-master options --------------------------------------------------------------------------


def _monitor(builder: _StateBuilder, values: list[str]) -> None:
    """Apply `sentinel monitor name host port quorum`."""
    name, host, port, quorum = values
    votes = to_int(quorum)
    if votes <= 0:
        raise ConfigValueError("Quorum must be 1 or greater.")
    add_master(builder.state, name, builder.address(host, port), votes, builder.now)


def _down_after(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    master.down_after = _parse_positive_ms(values[1])
    propagate_down_after(master)


def _failover_timeout(builder: _StateBuilder, values: list[str]) -> None:
    builder.master(values[0]).failover_timeout = _parse_positive_ms(values[1])


def _parse_positive_ms(word: str) -> int:
    milliseconds = to_int(word)
    if milliseconds <= 0:
        raise ConfigValueError("negative or zero time parameter.")
    return milliseconds


def _reboot_down_after(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    milliseconds = to_int(values[1])
    if milliseconds < 0:
        raise ConfigValueError("negative time parameter.")
    master.reboot_down_after = milliseconds


def _parallel_syncs(builder: _StateBuilder, values: list[str]) -> None:
    builder.master(values[0]).parallel_syncs = to_int(values[1])


def _notification_script(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    master.notification_script = builder.script(values[1], NOTIFICATION_SCRIPT_ERROR)


def _reconfig_script(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    master.client_reconfig_script = builder.script(values[1], RECONFIG_SCRIPT_ERROR)


def _auth_pass(builder: _StateBuilder, values: list[str]) -> None:
    builder.master(values[0]).auth_pass = values[1]


def _auth_user(builder: _StateBuilder, values: list[str]) -> None:
    builder.master(values[0]).auth_user = values[1]


def _rename_command(builder: _StateBuilder, values: list[str]) -> None:
    if values[1].lower() in builder.master(values[0]).renamed_commands:
        raise ConfigValueError("Same command renamed multiple times with rename-command.")
    rename_command(builder.master(values[0]), values[1], values[2])


def rename_command(master: Master, name: str, new: str) -> None:
    """Record the name under which a master and its replicas know a command."""
    master.renamed_commands[name.lower()] = new
    master.original_spelling[name.lower()] = name


def _config_epoch(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    master.config_epoch = strtoull(values[1])
    builder.state.current_epoch = max(builder.state.current_epoch, master.config_epoch)


def _leader_epoch(builder: _StateBuilder, values: list[str]) -> None:
    builder.master(values[0]).leader_epoch = strtoull(values[1])


def _known_replica(builder: _StateBuilder, values: list[str]) -> None:
    master = builder.master(values[0])
    add_replica(builder.state, master, builder.address(values[1], values[2]), builder.now)


def _known_sentinel(builder: _StateBuilder, values: list[str]) -> None:
    if len(values) == 3:
        return  # old format without a run ID
    master = builder.master(values[0])
    address = builder.address(values[1], values[2])
    peer = add_peer(builder.state, master, address, values[3], builder.now)
    for other in builder.state.masters.values():
        same_peer = other.peers.get(peer.run_id)
        if same_peer is not None and same_peer is not peer:
            peer.link = same_peer.link
            peer.link.refcount += 1
            return


# -- global options ------------------------------------------------------------------------------


def _my_id(builder: _StateBuilder, values: list[str]) -> None:
    if len(values[0]) != ID_LENGTH:
        raise ConfigValueError("Malformed Sentinel id in myid option.")
    builder.state.my_id = values[0]


def _current_epoch(builder: _StateBuilder, values: list[str]) -> None:
    builder.state.current_epoch = max(builder.state.current_epoch, strtoull(values[0]))


def _announce_ip(builder: _StateBuilder, values: list[str]) -> None:
    builder.state.announce_ip = values[0] or builder.state.announce_ip


def _announce_port(builder: _StateBuilder, values: list[str]) -> None:
    builder.state.announce_port = to_int(values[0])


def _sentinel_user(builder: _StateBuilder, values: list[str]) -> None:
    builder.state.auth_user = values[0] or builder.state.auth_user


def _sentinel_pass(builder: _StateBuilder, values: list[str]) -> None:
    builder.state.auth_pass = values[0] or builder.state.auth_pass


def _deny_scripts_reconfig(builder: _StateBuilder, values: list[str]) -> None:
    refusal = "Please specify yes or no for the deny-scripts-reconfig options."
    builder.state.deny_scripts_reconfig = _parse_yes_no(values[0], refusal)


def _resolve_hostnames(builder: _StateBuilder, values: list[str]) -> None:
    refusal = "Please specify yes or no for the resolve-hostnames option."
    builder.state.resolve_hostnames = _parse_yes_no(values[0], refusal)


def _announce_hostnames(builder: _StateBuilder, values: list[str]) -> None:
    refusal = "Please specify yes or no for the announce-hostnames option."
    builder.state.announce_hostnames = _parse_yes_no(values[0], refusal)


def _parse_yes_no(word: str, refusal: str) -> bool:
    value = to_bool(word)
    if value is None:
        raise ConfigValueError(refusal)
    return value


_LineHandler = Callable[[_StateBuilder, list[str]], None]
# Each option's handler and its allowed numbers of values.
_MASTER_OPTIONS: dict[str, tuple[_LineHandler, tuple[int, ...]]] = {
    "monitor": (_monitor, (4,)),
    "down-after-milliseconds": (_down_after, (2,)),
    "failover-timeout": (_failover_timeout, (2,)),
    "master-reboot-down-after-period": (_reboot_down_after, (2,)),
    "parallel-syncs": (_parallel_syncs, (2,)),
    "notification-script": (_notification_script, (2,)),
    "client-reconfig-script": (_reconfig_script, (2,)),
    "auth-pass": (_auth_pass, (2,)),
    "auth-user": (_auth_user, (2,)),
    "rename-command": (_rename_command, (3,)),
    "config-epoch": (_config_epoch, (2,)),
    "leader-epoch": (_leader_epoch, (2,)),
    "known-replica": (_known_replica, (3,)),
    "known-slave": (_known_replica, (3,)),
    "known-sentinel": (_known_sentinel, (3, 4)),
}
_GLOBAL_OPTIONS: dict[str, tuple[_LineHandler, tuple[int, ...]]] = {
    "myid": (_my_id, (1,)),
    "current-epoch": (_current_epoch, (1,)),
    "announce-ip": (_announce_ip, (1,)),
    "announce-port": (_announce_port, (1,)),
    "sentinel-user": (_sentinel_user, (1,)),
    "sentinel-pass": (_sentinel_pass, (1,)),
    "deny-scripts-reconfig": (_deny_scripts_reconfig, (1,)),
    "resolve-hostnames": (_resolve_hostnames, (1,)),
    "announce-hostnames": (_announce_hostnames, (1,)),
}
_OPTIONS = _MASTER_OPTIONS | _GLOBAL_OPTIONS
