"""Recognize what later versions have added to Redis 7.0, so that a test's report can name it.

The lists are the difference in `COMMAND LIST` to Valkey 9.1 and Redis 8.8, without what clients
send when they connect and get along without.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.server.environment import Environment


def _names(text: str) -> frozenset[str]:
    return frozenset(name.replace("|", " ") for name in text.split())


IN_VALKEY = _names(
    "CLIENT|IMPORT-SOURCE CLIENT|NO-TOUCH CLUSTER|CANCELSLOTMIGRATIONS CLUSTER|FLUSHSLOT"
    " CLUSTER|GETSLOTMIGRATIONS CLUSTER|MIGRATESLOTS CLUSTER|MYSHARDID CLUSTER|SLOT-STATS"
    " CLUSTER|SYNCSLOTS CLUSTERSCAN COMMANDLOG DELIFEQ HEXPIRE HEXPIREAT HEXPIRETIME HGETDEL HGETEX"
    " HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HSETEX HTTL MSETEX SCRIPT|SHOW WAITAOF"
    " HSCAN|NOVALUES SET|IFEQ ZRANK|WITHSCORE ZREVRANK|WITHSCORE ZSCAN|NOSCORES"
)
"""The commands, subcommands and options that the Valkey of the extra `server` has."""

ONLY_IN_REDIS = _names(
    "ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET"
    " ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET CLUSTER|MIGRATION DELEX DIGEST HOTKEYS INCREX"
    " TRIMSLOTS VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM"
    " VSETATTR VSIM XACKDEL XCFGSET XDELEX XIDMPRECORD XNACK SET|IFNE SET|IFDEQ SET|IFDNE"
)
"""Those that need Redis 8."""

_LATER = IN_VALKEY | ONLY_IN_REDIS
_MODULES = ("BF.", "CF.", "CMS.", "FT.", "JSON.", "TDIGEST.", "TOPK.", "TS.")
_REFUSALS = ("err unknown", "err syntax error", "err wrong number of arguments")
_WORD_BYTES_MAX = 32
_WORDS_MAX = 10


def report_if_later(environment: Environment, args: Sequence[bytes], error: str) -> None:
    """Tell the environment if a command has failed because it's newer than this server."""
    if args and error.lower().startswith(_REFUSALS):
        name, *words = (x[:_WORD_BYTES_MAX].decode("latin-1").upper() for x in args[:_WORDS_MAX])
        found = (each for each in (name, *(f"{name} {word}" for word in words)) if each in _LATER)
        if later := next(found, name if name.startswith(_MODULES) else ""):
            environment.on_later_command(later)
