"""Parse the benchmark's command line: redis-benchmark 7.0's options, plus a few extensions.

Options end at the first non-option; the rest is a command to run. An unsupported option is rejected
by name. Follows `parseOptions` in `src/redis-benchmark.c` of Redis 7.0.
"""

import re
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import unquote

from redislab.benchmark.settings import Arrivals, BenchmarkError, Tls
from redislab.benchmark.workload import TESTS

MAX_PROCESSES = 500
MAX_PAYLOAD = 1024 * 1024 * 1024

HELP = """\
Usage: redislab benchmark [OPTIONS] [COMMAND ARGS...]

Measures a Redis server's performance. Each connection sends its next request after the
reply to the previous one. Without a command, a suite of default tests runs.

Connection:
 -h <hostname>        Server host (default 127.0.0.1)
 -p <port>            Server port (default 6379)
 -s <socket>          Unix socket of the server, instead of host and port
 -a <password>        Password
 --user <username>    User name that goes with -a
 -u <uri>             Server URI: redis://user:password@host:port/db (rediss:// for TLS)
 --dbnum <db>         Database to SELECT (default 0)
 -3                   Use RESP3
 --cluster            Spread the load over the masters of a cluster. In a custom command, the
                      key must contain "{tag}"
 --enable-tracking    Send CLIENT TRACKING on first

Load:
 -c <clients>         Parallel connections (default 50)
 -n <requests>        Total requests (default 100000)
 -d <size>            Value size in bytes (default 3)
 -r <keyspacelen>     Random keys, members and scores: __rand_int__ becomes a number of 12 digits
                      below this, a new one each time. Without -r all requests use one key
 -P <numreq>          Pipeline this many requests (default 1)
 -k <boolean>         1 keeps connections (default), 0 opens a new one for each request
 --threads <num>      Split the load among this many processes
 -t <tests>           Only these default tests, separated by commas: ping, set, get, incr, lpush,
                      rpush, lpop, rpop, sadd, hset, spop, zadd, zpopmin, lrange, lrange_100,
                      lrange_300, lrange_500, lrange_600, mset
 -x                   Take the command's last argument from standard input
 -l                   Loop: run the tests forever
 -I                   Idle: open the connections and wait

Output:
 -q                   Quiet: one line per test
 --csv                Comma-separated values
 --precision <num>    Significant digits of latencies, 1 to 4 (default 3)
 --help, --version

TLS:
 --tls                Connect with TLS
 --sni <host>         Server name indication
 --cacert <file>      Certificate authority to trust;  --cacertdir <dir>  a folder of them
 --insecure           Do not check the certificate
 --cert <file>        Certificate of this client;  --key <file>  its key
 --tls-ciphers <list> Ciphers up to TLS 1.2

Options that redis-benchmark does not have:
 --rate <per second>  Open loop: requests arrive at this rate whether or not the server keeps up,
                      and latency counts from the moment a request was due. Without this a server
                      that stalls also stalls the load, and most of the stall is never measured
                      (coordinated omission)
 --arrivals <how>     With --rate: poisson (default) or uniform
 --duration <seconds> Run each test for this long; without -n, requests are unlimited
 --seed <num>         Seed of random keys and arrivals (default 1)
 --keep-going         Count errors by kind and reopen lost connections, instead of stopping
 --report <form>      7.0 (default), or 4.0: the report of Redis 4, "95.32% <= 1 milliseconds"
 --json               One line of JSON per test, with windows, percentiles and the whole histogram

Examples:
 redislab benchmark -t set,get -n 100000             the classic measurement
 redislab benchmark -t get -c 100 -d 2048 -q         a larger payload, more clients
 redislab benchmark -t set -P 16 -r 100000           pipelining, over 100000 keys
 redislab benchmark -t get --rate 5000 --duration 10 ten seconds at a fixed rate
 redislab benchmark -r 10000 lpush mylist __rand_int__
"""


# Matches the host or bracketed IPv6 address of a URI, and its optional port.
_ADDRESS = re.compile(r"(?:\[(?P<ipv6>[^\]]*)\]|(?P<host>[^:?#]*))(?::(?P<port>[^?#]*))?")


class UsageError(BenchmarkError):
    """The command line is invalid; the message is a single line."""


@dataclass
class Options:
    """The parsed command line. Fields that `Settings` also has use the same names."""

    host: str = "127.0.0.1"
    port: int = 6379
    unix_socket: str | None = None
    username: str | None = None
    password: str | None = None
    db: int = 0
    protocol: int = 2
    tracking: bool = False
    clients: int = 50
    requests: int | None = None
    duration_s: float | None = None
    pipeline: int = 1
    keyspace: int | None = None
    keepalive: bool = True
    rate: float | None = None
    arrivals: Arrivals = "poisson"
    seed: int = 1
    digits: int = 3
    payload: int = 3
    cluster: bool = False
    processes: int = 0
    tests: tuple[str, ...] | None = None
    unknown_tests_warning: str = ""  # set if -t names unknown tests
    stdin: bool = False
    loop: bool = False
    idle: bool = False
    quiet: bool = False
    csv: bool = False
    json: bool = False
    report: str = "7.0"
    keep_going: bool = False
    use_tls: bool = False
    tls: dict[str, Any] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    action: str = "run"
    command: list[str] = field(default_factory=list)

    def for_settings(self) -> dict[str, Any]:
        """Return the keyword arguments for `Settings`."""
        names = (
            "host port unix_socket username password db protocol tracking clients duration_s "
            "pipeline keyspace keepalive rate arrivals seed digits"
        )
        values = {name: getattr(self, name) for name in names.split()}
        values["requests"] = self.requests
        if self.requests is None and self.duration_s is None:
            values["requests"] = 100_000
        values["tls"] = Tls(**self.tls) if self.use_tls else None
        values["stop_on_error"] = not self.keep_going
        return values


OptionSetter = Callable[[Options, str], None]


def _value_setter(name: str, convert: Callable[[str], Any]) -> OptionSetter:
    def set_option(options: Options, text: str) -> None:
        setattr(options, name, convert(text))

    return set_option


def _flag_setter(name: str, value: Any = True) -> Callable[[Options], None]:
    return lambda options: setattr(options, name, value)


def _tls_setter(name: str) -> OptionSetter:
    return lambda options, text: options.tls.__setitem__(name, text)


def _integer_parser(low: int, high: int | None = None) -> Callable[[str], int]:
    def convert(text: str) -> int:
        try:
            value = int(text)
        except ValueError:
            raise UsageError(f"needs an integer, not {text!r}") from None
        if value < low or (high is not None and value > high):
            limits = f"at least {low}" if high is None else f"{low} to {high}"
            raise UsageError(f"must be {limits}, not {value}")
        return value

    return convert


_parse_port = _integer_parser(1, 65535)


def _parse_positive(text: str) -> float:
    try:
        value = float(text)
    except ValueError:
        raise UsageError(f"needs a number, not {text!r}") from None
    if not 0 < value < float("inf"):
        raise UsageError(f"must be positive, not {text}")
    return value


def _choice_parser(*choices: str) -> Callable[[str], str]:
    def convert(text: str) -> str:
        if text not in choices:
            raise UsageError(f"must be {' or '.join(choices)}, not {text!r}")
        return text

    return convert


def _uri(options: Options, text: str) -> None:
    """Parse `redis://user:password@host:port/db`; a single word before the @ is the password."""
    scheme, _, rest = text.partition("://")
    if scheme.lower() not in {"redis", "rediss"}:
        raise UsageError("needs a URI that begins with redis:// or rediss://")
    options.use_tls = options.use_tls or scheme.lower() == "rediss"
    login, at, location = rest.rpartition("@")
    if at:
        username, colon, password = login.partition(":")
        options.username = unquote(username) or None if colon else None
        options.password = unquote(password if colon else login)
    address, _, db = location.partition("/")
    found = _ADDRESS.fullmatch(address)
    if found is None:
        raise UsageError(f"needs an address of the form host:port, not {address!r}")
    options.host = found["ipv6"] or found["host"] or options.host
    if found["port"]:
        options.port = _parse_port(found["port"])
    if db:
        options.db = _integer_parser(0)(db)


def _starts_with_test_name(words: list[str]) -> bool:
    return bool(words) and words[0].lower().split(",")[0] in TESTS


def _set_tests(options: Options, text: str) -> None:
    names = [name.strip().lower() for name in text.split(",")]
    unknown = [name for name in names if name and name not in TESTS]
    if unknown:
        quoted = ", ".join(repr(name) for name in unknown)
        options.unknown_tests_warning = (
            f"Option -t: unknown test {quoted}; available: {', '.join(TESTS)}."
        )
    options.tests = tuple(names)


def _set_processes(options: Options, text: str) -> None:
    options.processes = max(0, _integer_parser(-(1 << 31))(text))
    if options.processes > MAX_PROCESSES:
        options.warnings.append(f"Too many threads, limiting threads to {MAX_PROCESSES}.")
        options.processes = MAX_PROCESSES


def _reject_ciphersuites(options: Options, text: str) -> None:
    raise UsageError("cannot be honored: Python's ssl module leaves TLS 1.3 ciphers to OpenSSL")


def _warn_about_obsolete_e_flag(options: Options) -> None:
    options.warnings.append(
        "-e option has no effect. We now immediately exit on error to avoid false results."
    )


_OPTIONS_WITH_ARGUMENT: Mapping[str, OptionSetter] = {
    "-h": _value_setter("host", str),
    "-p": _value_setter("port", _parse_port),
    "-s": _value_setter("unix_socket", str),
    "-a": _value_setter("password", str),
    "--user": _value_setter("username", str),
    "-u": _uri,
    "-c": _value_setter("clients", _integer_parser(1)),
    "-n": _value_setter("requests", _integer_parser(1)),
    "-d": _value_setter(
        "payload", lambda text: min(MAX_PAYLOAD, max(1, _integer_parser(-(1 << 31))(text)))
    ),
    "--dbnum": _value_setter("db", _integer_parser(0)),
    "--threads": _set_processes,
    "-k": _value_setter("keepalive", lambda text: _integer_parser(-(1 << 31))(text) != 0),
    "-r": _value_setter("keyspace", lambda text: max(0, _integer_parser(-(1 << 31))(text))),
    "-P": _value_setter("pipeline", lambda text: max(1, _integer_parser(-(1 << 31))(text))),
    "--precision": _value_setter("digits", lambda text: min(4, _integer_parser(1)(text))),
    "-t": _set_tests,
    "--sni": _tls_setter("sni"),
    "--cacert": _tls_setter("cacert"),
    "--cacertdir": _tls_setter("cacertdir"),
    "--cert": _tls_setter("cert"),
    "--key": _tls_setter("key"),
    "--tls-ciphers": _tls_setter("ciphers"),
    "--tls-ciphersuites": _reject_ciphersuites,
    "--rate": _value_setter("rate", _parse_positive),
    "--arrivals": _value_setter("arrivals", _choice_parser("poisson", "uniform")),
    "--duration": _value_setter("duration_s", _parse_positive),
    "--seed": _value_setter("seed", _integer_parser(-(1 << 63))),
    "--report": _value_setter("report", _choice_parser("7.0", "4.0")),
}

# Spellings that other programs use, for error hints.
_OPTION_BY_FOREIGN_NAME: Mapping[str, str] = {
    "--host": "-h",
    "--port": "-p",
    "--socket": "-s",
    "--pass": "-a",
    "--password": "-a",
    "--url": "-u",
    "--uri": "-u",
    "--db": "--dbnum",
    "--clients": "-c",
    "--requests": "-n",
    "--size": "-d",
    "--pipeline": "-P",
    "--tests": "-t",
    "--quiet": "-q",
    "--username": "--user",
}

# The setter for each option that takes no argument.
_FLAGS: Mapping[str, Callable[[Options], None]] = {
    "-3": _flag_setter("protocol", 3),
    "--cluster": _flag_setter("cluster"),
    "--enable-tracking": _flag_setter("tracking"),
    "-q": _flag_setter("quiet"),
    "--csv": _flag_setter("csv"),
    "-l": _flag_setter("loop"),
    "-I": _flag_setter("idle"),
    "-x": _flag_setter("stdin"),
    "-e": _warn_about_obsolete_e_flag,
    "--tls": _flag_setter("use_tls"),
    "--insecure": lambda options: options.tls.__setitem__("insecure", True),
    "--keep-going": _flag_setter("keep_going"),
    "--json": _flag_setter("json"),
    "--help": _flag_setter("action", "help"),
    "-v": _flag_setter("action", "version"),
    "--version": _flag_setter("action", "version"),
}


def parse(argv: list[str]) -> Options:
    """Parse the command-line arguments.

    Raises:
        UsageError: If an option is unknown, lacks its argument, or is unsupported.
    """
    options = Options()
    words = list(argv)
    while words and words[0].startswith("-"):
        name = words.pop(0)
        if name in _FLAGS:
            _FLAGS[name](options)
        elif name not in _OPTIONS_WITH_ARGUMENT:
            raise UsageError(f'Invalid option "{name}"{_suggestion(name)}')
        elif not words:
            raise UsageError(f"Option {name} requires a value")
        else:
            try:
                text = words.pop(0)
                while name == "-t" and text.endswith(",") and _starts_with_test_name(words):
                    text += words.pop(0)  # `-t set, get`
                _OPTIONS_WITH_ARGUMENT[name](options, text)
            except UsageError as error:
                raise UsageError(f"Option {name} {error}") from None
        if options.action != "run":
            return options
    options.command = words
    _check(options)
    return options


def _suggestion(name: str) -> str:
    """Return a hint with the likely intended spelling of an unknown option, or ""."""
    known = _OPTION_BY_FOREIGN_NAME.get(name.partition("=")[0])
    if known is None and name[:2] in _OPTIONS_WITH_ARGUMENT and name[2:]:
        known = f"{name[:2]} {name[2:]}"
    return f": write {known}" if known else ""


def _check(options: Options) -> None:
    """Reject incompatible options, and add warnings for ineffective ones."""
    if options.rate is not None and not options.keepalive:
        raise UsageError("Option --rate requires keepalive: remove -k 0")
    if options.cluster and options.unix_socket:
        raise UsageError("Option --cluster requires -h and -p, not a Unix socket")
    if options.stdin and not options.command:
        raise UsageError("Option -x requires a command")
    if options.command and options.tests is not None:
        options.warnings.append("Option -t is ignored.")
        options.unknown_tests_warning = ""
    if options.username is not None and options.password is None:
        options.warnings.append("Option --user has no effect without a password (-a).")
    if not options.keepalive and sys.platform == "linux":
        options.warnings.append(
            "Keepalive disabled. Closed connections hold their ports for a minute: for many "
            "requests you probably need 'echo 1 > /proc/sys/net/ipv4/tcp_tw_reuse'"
        )
