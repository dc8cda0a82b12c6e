"""Generate the reference of the command line from each command's own `--help`."""

import contextlib
import io
import os
import re
from collections.abc import Iterator
from functools import cache
from unittest import mock

from redislab import cli

# The path of the generated page, without a file extension.
PAGE = "book/command-line"
TITLE = "Command Line"

INTRODUCTION = """\
Installing the package adds the command `redislab`, which is the same as `python -m redislab`. This
page shows what each command prints for `--help`."""

# argparse lists subcommands below their metavar, indented by four spaces.
_SUBCOMMANDS = re.compile(r"(?m)^  COMMAND\n((?: {4}.*\n)+)")


@cache
def command_page() -> str:
    """Return the page as MyST Markdown."""
    blocks = [f"# {TITLE}", INTRODUCTION, _console([], help_text([]))]
    for command in cli.COMMANDS:
        blocks += _sections([command])
    return "\n\n".join(blocks) + "\n"


def help_text(words: list[str]) -> str:
    """Return what `redislab WORDS --help` prints. Raises RuntimeError if the command fails."""
    output = io.StringIO()
    # argparse wraps at the terminal's width, which must not change the page.
    with (
        mock.patch.dict(os.environ, COLUMNS="78", NO_COLOR="1"),
        contextlib.redirect_stdout(output),
    ):
        try:
            code: object = cli.main([*words, "--help"])
        except SystemExit as stop:
            code = stop.code
    if code or not output.getvalue():
        raise RuntimeError(f"redislab {' '.join(words)} --help failed with the exit code {code}")
    return output.getvalue()


def _sections(words: list[str]) -> Iterator[str]:
    """Yield the heading and help text of a command, and recursively of its subcommands."""
    text = help_text(words)
    yield f"#{'#' * len(words)} redislab {' '.join(words)}"
    yield _console(words, text)
    for listing in _SUBCOMMANDS.findall(text):
        for subcommand in re.findall(r"(?m)^ {4}(\S+)", listing):
            yield from _sections([*words, subcommand])


def _console(words: list[str], text: str) -> str:
    """Format a `--help` invocation and its output as a Markdown code block."""
    return f"```text\n$ {' '.join(['redislab', *words])} --help\n{text.rstrip()}\n```"
