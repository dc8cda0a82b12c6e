"""Parse sentinel.conf, a redis.conf with `sentinel ...` lines, as redis-sentinel does.

The rules for a server's file apply here too (`redislab.server.configuration.file`). The `sentinel`
lines are queued until the rest has been read, and then applied in three passes, whatever their
order in the file: global options, `monitor` lines, and per-master options. Follows
`queueSentinelConfig`, `loadSentinelConfigFromQueue`, `sentinelHandleConfiguration` and
`sentinelCheckConfigFile` in `src/sentinel.c` of Redis 7.0, including their error messages.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Sequence
from typing import ClassVar, Self

from redislab.sentinel.addresses import is_usable
from redislab.sentinel.instances import (
    InstanceError,
    add_master,
    add_peer,
    add_replica,
    spread_down_after,
)
from redislab.sentinel.model import Address, Master, SentinelState
from redislab.server.configuration.config import Config
from redislab.server.configuration.file import ConfigError, SentinelLine, fatal
from redislab.server.configuration.kinds import RefusedError, to_text
from redislab.server.facts import SENTINEL_COMMANDS, Catalog
from redislab.wire.cnumbers import atoi, strtoull

PORT = 26379
ID_LENGTH = 40
_NO_FILE = "Sentinel needs config file on disk to save state. Exiting..."
_UNKNOWN = "Unrecognized sentinel configuration statement."
_NO_MASTER = "No such master with specified name."
NOTIFICATION_SCRIPT = "Notification script seems non existing or non executable"
RECONFIG_SCRIPT = "Client reconfiguration script seems non existing or non executable"

_USAGE = """Usage: redislab sentinel /path/to/sentinel.conf [options]
       redislab server /path/to/sentinel.conf --sentinel [options]
       redislab sentinel -v or --version
       redislab sentinel -h or --help

A Sentinel monitors masters, agrees with other Sentinels that one is down, and promotes a replica.
It stores its state in its configuration file and rewrites that file whenever the state changes,
so each Sentinel needs its own writable file.

A sentinel.conf that monitors one master with a quorum of two Sentinels:
       port 26379
       sentinel monitor mymaster 127.0.0.1 6379 2
       sentinel down-after-milliseconds mymaster 5000
       sentinel failover-timeout mymaster 60000
       sentinel parallel-syncs mymaster 1

Replicas and other Sentinels are discovered automatically. Any directive can also be given as an
option, with two leading hyphens and followed by its values:
       redislab sentinel sentinel.conf --port 26380
       redislab sentinel sentinel.conf --logfile sentinel.log --loglevel verbose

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
        self.port = PORT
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
        config.first_state(0)
        if not config.file:
            raise ConfigError(1, log=_NO_FILE)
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
        config.first_state(0)
        return config

    def take_sentinel_line(self, line: SentinelLine) -> None:
        """Queue a `sentinel ...` line for `initial_state`."""
        self.sentinel_lines.append(line)

    def first_state(self, now: int) -> SentinelState:
        """Build the Sentinel's startup state from the queued lines.

        Args:
            now: The start time, in Unix milliseconds.

        Raises:
            ConfigError: A line is invalid; the message is that of redis-sentinel.
        """
        reader = _Lines(self, now)
        turns: tuple[list[SentinelLine], ...] = ([], [], [])
        for line in self.sentinel_lines:
            name = to_text(line.words[0]).lower()
            turns[0 if name in _WHOLE else 1 if name == "monitor" else 2].append(line)
        for line in (each for turn in turns for each in turn):
            try:
                reader.take(line.words)
            except (RefusedError, InstanceError) as refused:
                end = fatal(str(refused), line.number, line.line)
                end.log = "\n".join(reader.notes)
                raise end from None
        self.notes += [each for each in reader.notes if each not in self.notes]
        return reader.state


class _Lines:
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

    def take(self, words: Sequence[bytes]) -> None:
        """Apply one line, given its words after `sentinel`.

        Raises:
            RefusedError: The line is invalid.
            InstanceError: The instance that it describes cannot be created.
        """
        name, *values = (to_text(word) for word in words)
        name = name.lower()
        known = _TAKE.get(name)
        if known is None or len(values) not in known[1]:
            raise RefusedError(_UNKNOWN)
        known[0](self, values)

    def master(self, name: str) -> Master:
        """Return the master with this name; raise RefusedError if there is none."""
        master = self.state.masters.get(name)
        if master is None:
            raise RefusedError(_NO_MASTER)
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
            raise RefusedError(refusal + ".")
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


def _monitor(lines: _Lines, values: list[str]) -> None:
    name, host, port, quorum = values
    votes = to_int(quorum)
    if votes <= 0:
        raise RefusedError("Quorum must be 1 or greater.")
    add_master(lines.state, name, lines.address(host, port), votes, lines.now)


def _down_after(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    master.down_after = _positive(values[1])
    spread_down_after(master)


def _failover_timeout(lines: _Lines, values: list[str]) -> None:
    lines.master(values[0]).failover_timeout = _positive(values[1])


def _positive(word: str) -> int:
    milliseconds = to_int(word)
    if milliseconds <= 0:
        raise RefusedError("negative or zero time parameter.")
    return milliseconds


def _reboot_down_after(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    milliseconds = to_int(values[1])
    if milliseconds < 0:
        raise RefusedError("negative time parameter.")
    master.reboot_down_after = milliseconds


def _parallel_syncs(lines: _Lines, values: list[str]) -> None:
    lines.master(values[0]).parallel_syncs = to_int(values[1])


def _notification_script(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    master.notification_script = lines.script(values[1], NOTIFICATION_SCRIPT)


def _reconfig_script(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    master.client_reconfig_script = lines.script(values[1], RECONFIG_SCRIPT)


def _auth_pass(lines: _Lines, values: list[str]) -> None:
    lines.master(values[0]).auth_pass = values[1]


def _auth_user(lines: _Lines, values: list[str]) -> None:
    lines.master(values[0]).auth_user = values[1]


def _rename_command(lines: _Lines, values: list[str]) -> None:
    if values[1].lower() in lines.master(values[0]).renamed_commands:
        raise RefusedError("Same command renamed multiple times with rename-command.")
    rename_command(lines.master(values[0]), values[1], values[2])


def rename_command(master: Master, name: str, new: str) -> None:
    """Record the name under which a master and its replicas know a command."""
    master.renamed_commands[name.lower()] = new
    master.spelled[name.lower()] = name


def _config_epoch(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    master.config_epoch = strtoull(values[1])
    lines.state.current_epoch = max(lines.state.current_epoch, master.config_epoch)


def _leader_epoch(lines: _Lines, values: list[str]) -> None:
    lines.master(values[0]).leader_epoch = strtoull(values[1])


def _known_replica(lines: _Lines, values: list[str]) -> None:
    master = lines.master(values[0])
    add_replica(lines.state, master, lines.address(values[1], values[2]), lines.now)


def _known_sentinel(lines: _Lines, values: list[str]) -> None:
    if len(values) == 3:
        return  # old format without a run ID
    master = lines.master(values[0])
    address = lines.address(values[1], values[2])
    peer = add_peer(lines.state, master, address, values[3], lines.now)
    for other in lines.state.masters.values():
        twin = other.peers.get(peer.run_id)
        if twin is not None and twin is not peer:
            peer.link = twin.link
            peer.link.owners += 1
            return


# -- global options ------------------------------------------------------------------------------


def _my_id(lines: _Lines, values: list[str]) -> None:
    if len(values[0]) != ID_LENGTH:
        raise RefusedError("Malformed Sentinel id in myid option.")
    lines.state.my_id = values[0]


def _current_epoch(lines: _Lines, values: list[str]) -> None:
    lines.state.current_epoch = max(lines.state.current_epoch, strtoull(values[0]))


def _announce_ip(lines: _Lines, values: list[str]) -> None:
    lines.state.announce_ip = values[0] or lines.state.announce_ip


def _announce_port(lines: _Lines, values: list[str]) -> None:
    lines.state.announce_port = to_int(values[0])


def _sentinel_user(lines: _Lines, values: list[str]) -> None:
    lines.state.auth_user = values[0] or lines.state.auth_user


def _sentinel_pass(lines: _Lines, values: list[str]) -> None:
    lines.state.auth_pass = values[0] or lines.state.auth_pass


def _deny_scripts_reconfig(lines: _Lines, values: list[str]) -> None:
    refusal = "Please specify yes or no for the deny-scripts-reconfig options."
    lines.state.deny_scripts_reconfig = _switch(values[0], refusal)


def _resolve_hostnames(lines: _Lines, values: list[str]) -> None:
    refusal = "Please specify yes or no for the resolve-hostnames option."
    lines.state.resolve_hostnames = _switch(values[0], refusal)


def _announce_hostnames(lines: _Lines, values: list[str]) -> None:
    refusal = "Please specify yes or no for the announce-hostnames option."
    lines.state.announce_hostnames = _switch(values[0], refusal)


def _switch(word: str, refusal: str) -> bool:
    value = to_bool(word)
    if value is None:
        raise RefusedError(refusal)
    return value


_Take = Callable[[_Lines, list[str]], None]
# Each option's handler and its allowed numbers of values.
_OF_MASTERS: dict[str, tuple[_Take, tuple[int, ...]]] = {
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
_WHOLE: dict[str, tuple[_Take, tuple[int, ...]]] = {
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
_TAKE = _OF_MASTERS | _WHOLE
