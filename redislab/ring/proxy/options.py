"""The command-line options of `redislab proxy`: nutcracker's, plus `--explain`.

They are parsed like getopt_long: short options can be combined (-dt) or have their value attached
(-s22222), and long options can be abbreviated (--conf). Follows `nc_get_options` in `src/nc.c` of
twemproxy 0.5.0 and uses its error messages.
"""

import getopt
from dataclasses import dataclass
from typing import Final

from redislab.ring.proxy import log
from redislab.ring.proxy.settings import MBUF_SIZE
from redislab.ring.servers import INT_MAX, PORT_MAX, parse_decimal

MBUF_MIN, MBUF_MAX = 512, 16777216
_LONG_OPTIONS: Final = {
    "help": "h",
    "version": "V",
    "test-conf": "t",
    "daemonize": "d",
    "describe-stats": "D",
    "verbose=": "v",
    "output=": "o",
    "conf-file=": "c",
    "stats-port=": "s",
    "stats-interval=": "i",
    "stats-addr=": "a",
    "pid-file=": "p",
    "mbuf-size=": "m",
    "explain=": "explain",
}
_VALUE_DESCRIPTION_BY_OPTION: Final = (
    dict.fromkeys("ocp", "a file name") | dict.fromkeys("mvsi", "a number") | {"a": "a string"}
)


class OptionError(Exception):
    """An invalid command-line option. The message names the option and the problem."""


@dataclass
class Options:
    """The parsed command-line options.

    Attributes:
        explain: The keys to explain, in order. If there are any, the proxy does not start.
    """

    help: bool = False
    version: bool = False
    test_conf: bool = False
    describe_stats: bool = False
    daemonize: bool = False
    verbose: int = log.DEFAULT_LEVEL
    output: str = ""
    conf_file: str = "conf/nutcracker.yml"
    stats_port: int = 22222
    stats_addr: str = "127.0.0.1"
    pid_file: str = ""
    mbuf_size: int = MBUF_SIZE
    explain: tuple[str, ...] = ()


def read_options(argv: list[str]) -> Options:
    """Parse a command line.

    Raises:
        OptionError: An option is invalid (with nutcracker's message), or there is a positional
            argument.
    """
    options = Options()
    try:
        pairs, rest = getopt.gnu_getopt(argv, "hVtdDv:o:c:s:i:a:p:m:", list(_LONG_OPTIONS))
    except getopt.GetoptError as error:
        raise OptionError(_getopt_message(error)) from None
    if rest:
        raise OptionError(
            f"unexpected argument '{rest[0]}'; for a configuration file, write -c {rest[0]}"
        )
    for flag, value in pairs:
        long = flag.removeprefix("--")
        name = flag[1:] if long == flag else _LONG_OPTIONS.get(long) or _LONG_OPTIONS[f"{long}="]
        _apply_option(options, name, value)
    return options


def _apply_option(options: Options, name: str, value: str) -> None:
    if name == "h":
        options.help = options.version = True
    elif name == "V":
        options.version = True
    elif name == "t":
        options.test_conf = True
    elif name == "D":
        options.describe_stats = options.version = True
    elif name == "d":
        options.daemonize = True
    elif name == "v":
        options.verbose = min(max(_parse_number(name, value), log.MIN_LEVEL), log.MAX_LEVEL)
    elif name == "s":
        options.stats_port = _parse_number(name, value)
        if not 0 < options.stats_port <= PORT_MAX:
            raise OptionError(f"option -s value {options.stats_port} is not a valid port")
    elif name == "i":
        _parse_number(name, value)  # validated but ignored: the stats are always current
    elif name == "m":
        options.mbuf_size = _mbuf_size(value)
    elif name == "o":
        options.output = value
    elif name == "c":
        options.conf_file = value
    elif name == "a":
        options.stats_addr = value
    elif name == "p":
        options.pid_file = value
    else:
        options.explain += (value,)


def _mbuf_size(value: str) -> int:
    size = parse_decimal(value)
    if not size:
        raise OptionError("option -m requires a non-zero number")
    if not MBUF_MIN <= size <= MBUF_MAX:
        raise OptionError(f"mbuf chunk size must be between {MBUF_MIN} and {MBUF_MAX} bytes")
    return size


def _parse_number(name: str, value: str) -> int:
    number = parse_decimal(value)
    if number is None or number > INT_MAX:
        raise OptionError(f"option -{name} requires a number")
    return number


def _getopt_message(error: getopt.GetoptError) -> str:
    """Return nutcracker's message for an unknown option or a missing value."""
    name = error.opt
    short = (
        name
        if len(name) == 1
        else next(
            (letter for long, letter in _LONG_OPTIONS.items() if long.removesuffix("=") == name), ""
        )
    )
    if "requires argument" in error.msg and short in _VALUE_DESCRIPTION_BY_OPTION:
        return f"option -{short} requires {_VALUE_DESCRIPTION_BY_OPTION[short]}"
    if "requires argument" in error.msg:
        return f"option --{name} requires a key"
    return f"invalid option -- '{name}'"
