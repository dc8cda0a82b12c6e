"""Parse the command line of `redis-cli --cluster`."""

import math
import re
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from redislab.labs.cluster.migration import MIGRATE_BATCH_SIZE, MIGRATE_TIMEOUT_SECONDS
from redislab.labs.cluster.reshard import THRESHOLD_PERCENT

USAGE = """\
Cluster Manager Commands:
  create         host1:port1 ... hostN:portN
                 --cluster-replicas <arg>
  check          host:port
                 --cluster-search-multiple-owners
  info           host:port
  fix            host:port
                 --cluster-search-multiple-owners
                 --cluster-fix-with-unreachable-masters
  reshard        host:port
                 --cluster-from <arg> --cluster-to <arg> --cluster-slots <arg>
                 --cluster-timeout <arg> --cluster-pipeline <arg> --cluster-replace
  rebalance      host:port
                 --cluster-weight <node1=w1...nodeN=wN> --cluster-use-empty-masters
                 --cluster-threshold <arg> --cluster-simulate
                 --cluster-timeout <arg> --cluster-pipeline <arg> --cluster-replace
  add-node       new_host:new_port existing_host:existing_port
                 --cluster-slave --cluster-master-id <arg>
  del-node       host:port node_id
  help

Cluster Manager Options:
  --cluster-yes  Automatic yes to cluster commands prompts
  -a <password>  The password of the nodes

In a lab, a node's name, such as redis-1, can stand for its address or its ID.
On Redis 8 and Valkey 9, redis-cli's own fix can delete the keys of an open slot.
There, MIGRATE the remaining keys yourself, and then send CLUSTER SETSLOT NODE."""

_INTEGER_MAX = 2**31 - 1
# The field of `Options` that each option sets.
_FLAGS = {
    "--cluster-yes": "yes",
    "--cluster-slave": "slave",
    "--cluster-replace": "replace",
    "--cluster-simulate": "simulate",
    "--cluster-use-empty-masters": "use_empty_masters",
    "--cluster-search-multiple-owners": "search_multiple_owners",
    "--cluster-fix-with-unreachable-masters": "fix_with_unreachable_masters",
}
_TEXTS = {
    "--cluster": "subcommand",
    "--cluster-from": "sources",
    "--cluster-to": "target",
    "--cluster-master-id": "master_id",
}
_INTEGERS = {  # with the minimum
    "--cluster-replicas": ("replicas", 0),
    "--cluster-slots": ("slots", 1),
    "--cluster-timeout": ("timeout_ms", 1),
    "--cluster-pipeline": ("pipeline", 1),
}


class ManagerError(Exception):
    """A subcommand cannot continue; the message is what to print."""


@dataclass(frozen=True, slots=True)
class Options:
    """A parsed command line. Most fields are named after their option, without `--cluster-`.

    Attributes:
        subcommand: The word after `--cluster`.
        arguments: The addresses and IDs that follow it.
        sources: `--cluster-from`: "all", or node IDs separated by commas.
        target: `--cluster-to`.
        weights: `--cluster-weight`, as (node ID or its prefix, weight).
    """

    subcommand: str = ""
    arguments: list[str] = field(default_factory=list)
    sources: str = ""
    target: str = ""
    master_id: str = ""
    replicas: int = 0
    slots: int = 0
    timeout_ms: int = round(1000 * MIGRATE_TIMEOUT_SECONDS)
    pipeline: int = MIGRATE_BATCH_SIZE
    threshold: float = THRESHOLD_PERCENT
    weights: list[tuple[str, float]] = field(default_factory=list)
    yes: bool = False
    slave: bool = False
    replace: bool = False
    simulate: bool = False
    use_empty_masters: bool = False
    search_multiple_owners: bool = False
    fix_with_unreachable_masters: bool = False

    def confirm(self, question: str) -> None:
        """Raise ManagerError with a yes-or-no question, unless `--cluster-yes` has answered it."""
        if not self.yes:
            raise unanswered(question, "--cluster-yes")


def unanswered(question: str, option: str) -> ManagerError:
    """Return the error that stands in for one of redis-cli's questions."""
    return ManagerError(f"{question}\n*** redis-cli would wait for an answer here. Add {option}")


def parse_options(words: Sequence[bytes]) -> Options:
    """Parse words such as `--cluster check HOST:PORT`, without the options of all modes.

    Raises:
        ManagerError: An option is unknown, or its value is missing or invalid.
    """
    rest = deque(word.decode(errors="replace") for word in words)
    found: dict[str, Any] = {"arguments": [], "weights": []}
    while rest:
        word = rest.popleft()
        if not word.startswith("-"):
            found["arguments"].append(word)
        elif word in _FLAGS:
            found[_FLAGS[word]] = True
        elif word in _TEXTS and rest:
            found[_TEXTS[word]] = rest.popleft()
        elif word in _INTEGERS and rest:
            name, minimum = _INTEGERS[word]
            found[name] = _integer(word, rest.popleft(), minimum)
        elif word == "--cluster-threshold" and rest:
            found["threshold"] = _number(word, rest.popleft())
        elif word == "--cluster-weight" and rest and "=" in rest[0]:
            while rest and "=" in rest[0] and not rest[0].startswith("--"):
                node, _, weight = rest.popleft().partition("=")
                found["weights"].append((node, _number(word, weight)))
        else:
            raise ManagerError(f"Unrecognized option or bad number of args for: '{word}'")
    return Options(**found)


def _integer(option: str, text: str, minimum: int) -> int:
    if not re.fullmatch(r"[0-9]{1,10}", text) or not minimum <= int(text) <= _INTEGER_MAX:
        raise ManagerError(
            f"[ERR] {option} takes an integer from {minimum} to {_INTEGER_MAX}, not '{text}'"
        )
    return int(text)


def _number(option: str, text: str) -> float:
    try:
        value = float(text)
    except ValueError:
        value = math.nan
    if not 0 <= value <= _INTEGER_MAX:
        raise ManagerError(f"[ERR] {option} takes a number from 0 to {_INTEGER_MAX}, not '{text}'")
    return value
