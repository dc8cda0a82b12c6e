"""Build the command line that runs one failed test again."""

import os
import shlex
import subprocess
from collections.abc import Iterable, Sequence

_OWN_OPTIONS = ("--redislab-seed", "--redislab-seeds", "--redislab-world")


def reproducing_arguments(
    arguments: Iterable[object], paths: Iterable[str], selection: Sequence[str]
) -> str:
    """Return a run's arguments with other tests and seeds, quoted for this system's shell.

    All other options stay, because the failure may depend on them.

    Args:
        arguments: The run's command-line arguments.
        paths: Those of them that select tests.
        selection: The test to run, and its redislab options.
    """
    kept = _without_own_options(map(str, arguments))
    for path in paths:
        places = [index for index, word in enumerate(kept) if word == path]
        if places:  # in `tests --rootdir tests`, the second is an option's value
            del kept[min(places, key=lambda index: (_follows_option(kept, index), -index))]
    words = [*selection, *(word for word in kept if word != "--")]
    return subprocess.list2cmdline(words) if os.name == "nt" else shlex.join(words)


def _without_own_options(arguments: Iterable[str]) -> list[str]:
    kept, words = [], iter(arguments)
    for word in words:
        if word in _OWN_OPTIONS:
            next(words, None)  # its value
        elif word.partition("=")[0] not in _OWN_OPTIONS:
            kept.append(word)
    return kept


def _follows_option(words: Sequence[str], index: int) -> bool:
    return index > 0 and words[index - 1].startswith("-") and "=" not in words[index - 1]
