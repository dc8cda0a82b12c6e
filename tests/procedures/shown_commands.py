"""Check that a runbook's block really sends the Redis commands that its comments show.

    # master> FAILOVER TO 10.0.0.2 6379 TIMEOUT 3000
    # shell> redis-cli --cluster del-node 10.0.0.1:7000 <id>

A shown command must equal a sent one word for word, ignoring case and redis-cli's connection
options. Only an example value stands for any value, and its spelling marks it as one:

    an address, and the port after it    10.0.0.2 6379, 10.0.0.2:6379
    a slot, after a word with "slot"     SETSLOT 866
    a key or a path, with `:` or `/`     user:42, /backup/dump.rdb
    a password, which says so            new-password, >new-password
    anything in angle brackets           <id>, <id>=0

A final `...` stands for any further words. The prompt and the order of the commands aren't checked.
"""

import re
import shlex
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

SHOWN = re.compile(r"(?m)^ *# [\w-]+> (.+)$")

_ADDRESS = r"\d+(?:\.\d+){3}"
_EXAMPLE = re.compile(rf"<[\w-]+>|^{_ADDRESS}$|^[^<>]*[:/].*|[\w-]*password[\w-]*")
_FLAGS = ("-c", "-e", "-2", "-3", "--raw", "--no-raw", "--tls", "--insecure", "--no-auth-warning")
_OPTIONS = ("-h", "-p", "-s", "-n", "-a", "-t", "--user", "--pass", "--cacert", "--cert", "--key")

CHANGING = re.compile(
    r"""(?x)(?<![\w$-])(?:
    ACL\ (?:SETUSER|DELUSER|LOAD|SAVE) | CONFIG\ (?:SET|REWRITE|RESETSTAT) | SLOWLOG\ RESET
    | CLIENT\ (?:KILL|PAUSE|UNPAUSE) | (?:SCRIPT|FUNCTION)\ (?:KILL|FLUSH|LOAD|RESTORE)
    | SENTINEL\ (?:FAILOVER|SET|RESET|REMOVE|MONITOR|FLUSHCONFIG|CONFIG\ SET)
    | CLUSTER\ (?:(?:ADD|DEL|FLUSH)SLOTS\w*|SETSLOT|MEET|FORGET|REPLICATE|FAILOVER|RESET|BUMPEPOCH
        |SET-CONFIG-EPOCH|MIGRATION\ (?:CANCEL|IMPORT)|CANCELSLOTMIGRATIONS|MIGRATESLOTS)
    | --cluster\ (?:create|add-node|del-node|reshard|rebalance|fix)
    | REPLICAOF | SLAVEOF | FAILOVER | SHUTDOWN | BGSAVE | SAVE | BGREWRITEAOF
    | FLUSHALL | FLUSHDB | SWAPDB | MIGRATE | RESTORE | DEL | UNLINK
    )(?![\w=-])"""
)
"""Finds the commands that change a deployment. A check's test write isn't one of them."""


def check_shown(
    block: str,
    sent: Iterable[Sequence[str]],
    *,
    may_skip: Collection[str] = (),
    is_idle: bool = False,
) -> None:
    """Fail unless the block sent every command that it shows.

    Args:
        block: the block's text.
        sent: the words of each command, with or without redis-cli's options before them.
        may_skip: how the shown commands begin that this run didn't need, such as "MIGRATE".
        is_idle: the block had nothing to do this time, so it must have changed nothing.
    """
    commands = [without_options(words) for words in sent]
    lines = dict.fromkeys(shlex.join(words)[:200] for words in commands)
    if is_idle:
        changes = [line for line in lines if CHANGING.match(line)]
        assert not changes, f"{block}\nhad nothing to do, but sent: {changes}"
        return
    missing = [
        " ".join(shown)
        for shown in shown_commands(block)
        if not " ".join(shown).startswith(tuple(may_skip))
        and not any(matches(shown, words) for words in commands)
    ]
    assert not missing, "\n".join([block, f"shows {missing}, but sent only:", *lines])


def shown_commands(block: str) -> list[list[str]]:
    """Return the words of each command that a block shows."""
    return [without_options(shlex.split(line, comments=True)) for line in SHOWN.findall(block)]


def matches(shown: Sequence[str], sent: Sequence[str]) -> bool:
    """Return whether a sent command is the shown one, apart from its example values."""
    if shown[-1] == "...":
        shown, sent = shown[:-1], sent[: len(shown) - 1]
    return len(shown) == len(sent) and all(
        re.fullmatch(pattern, word, re.IGNORECASE | re.DOTALL)
        for pattern, word in zip(word_patterns(shown), sent, strict=True)
    )


def word_patterns(shown: Sequence[str]) -> list[str]:
    """Return a regular expression for each word of a shown command."""
    return [
        r"\d+"
        if word.isdigit() and re.fullmatch(rf"(?i){_ADDRESS}|.*slot.*", previous)
        else ".*".join(map(re.escape, _EXAMPLE.split(word)))
        for previous, word in zip(["", *shown], shown, strict=False)
    ]


def without_options(words: Sequence[str]) -> list[str]:
    """Drop `redis-cli` and its connection options from the start of a command."""
    rest = list(words)
    while rest and rest[0] in ("redis-cli", *_FLAGS, *_OPTIONS):
        del rest[: 2 if rest[0] in _OPTIONS else 1]
    return rest


# -- recording what a shell sends -----------------------------------------------------------------

# Each line of input is logged before it is passed on, so the log is complete when the client ends.
_RECORD = rf"""
record_arguments() {{   # fails if there is no command, so that redis-cli will read its input
  while (($#)); do
    case $1 in
      {" | ".join(_FLAGS)}) shift ;;
      {" | ".join(_OPTIONS)}) shift; shift ;;
      *) local IFS=$'\037'; printf 'A%s\036' "$*" >> "$SENT_LOG"; return 0 ;;
    esac
  done
  return 1
}}
record_input() {{
  local line
  while IFS= read -r line || [ "$line" ]; do
    printf 'I%s\036' "$line" >> "$SENT_LOG"
    printf '%s\n' "$line"
  done 2> /dev/null
}}
"""


def recording_cli(log: Path | str) -> str:
    """Return Bash code that makes the function `cli`, as defined so far, append to a log."""
    return f"""{_RECORD}
SENT_LOG={shlex.quote(str(log))}
[[ $(declare -f cli) == *record_arguments* ]] || eval "unrecorded_$(declare -f cli)"
cli() {{
  if record_arguments "${{@:2}}"; then unrecorded_cli "$@"
  else unrecorded_cli "$@" < <(record_input); fi
}}
"""


def recording_program(program: Path | str, log: Path | str) -> str:
    """Return a script that stands in for redis-cli: it appends to a log, and runs `program`."""
    real = shlex.quote(str(program))
    return f"""#!/bin/bash{_RECORD}
SENT_LOG={shlex.quote(str(log))}
if record_arguments "$@"; then exec {real} "$@"; fi
exec {real} "$@" < <(record_input)
"""


def parse_log(text: str) -> list[list[str]]:
    """Return the commands in the text of a log."""
    return [
        record[1:].split("\x1f") if record[0] == "A" else split_line(record[1:])
        for record in text.split("\x1e")[:-1]
    ]


def take_log(log: Path) -> list[list[str]]:
    """Return the commands in a log on this machine, and empty it for the next block."""
    if not log.exists():
        return []
    text = log.read_text(encoding="utf-8", errors="replace")
    log.write_bytes(b"")
    return parse_log(text)


def split_line(line: str) -> list[str]:
    """Return the words of a line that redis-cli reads from its input."""
    try:
        return shlex.split(line)
    except ValueError:  # redis-cli allows \' between single quotes
        return line.split()
