"""The IPython magics `%redis` and `%%redis`, which run redis-cli commands in a notebook.

    %load_ext redislab
    %redis SET greeting hello

    %%redis redis-6379
    SET visits 41
    INCR visits

The line magic runs one command and prints the reply as redis-cli would. The cell magic runs one
command per line over a single connection to the node named on its first line, and echoes each
command after a prompt. Both use the notebook's lab: the variable `lab` if it holds an open lab, or
else the last one defined.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from IPython.core.error import UsageError
from IPython.core.magic import Magics, line_cell_magic, magics_class

from redislab.i18n import (
    tr,
    tr_noop,
)
from redislab.labs.cells.advice import explain_errors
from redislab.labs.prompt.magic import NoLabError, find_lab, run_command, run_session

if TYPE_CHECKING:
    from IPython.core.interactiveshell import InteractiveShell

USAGE = tr_noop("%redis COMMAND [ARGUMENT ...], or %%redis [NODE] with a command on every line")


@magics_class
class RedisMagics(Magics):
    """The IPython magics of the redislab extension."""

    @line_cell_magic
    def redis(self, line: str, cell: str | None = None) -> None:
        """Send commands to a node of the notebook's lab, and print what redis-cli prints.

        %redis COMMAND [ARGUMENT ...]     one command to the lab's first node
        %%redis [NODE]                    one command per line of the cell; NODE is a name

        Quoting works as in redis-cli. Empty lines and lines that start with # are skipped.
        """
        try:
            lab = find_lab(self.shell.user_ns if self.shell else {})
        except NoLabError:
            raise UsageError(tr("no lab is open; create one with: lab = SingleLab()")) from None
        if cell is not None:
            for answer in run_session(lab, line.strip(), cell):
                sys.stdout.write(answer)
        elif line.strip():
            sys.stdout.write(f"{run_command(lab, line)}\n")
        else:
            raise UsageError(tr(USAGE))


def complete_command(shell: InteractiveShell, event: object) -> list[str]:
    """Return the command names that complete the word after `%redis`."""
    from redislab.server.command_specs import COMMANDS

    symbol = str(getattr(event, "symbol", ""))
    names = [name.decode().upper() for name in COMMANDS if b"|" not in name]
    matching = [name for name in names if name.startswith(symbol.upper())]
    return matching if symbol.isupper() or not symbol else [name.lower() for name in matching]


def load_ipython_extension(shell: InteractiveShell) -> None:
    """Register the magics, their completer and the advice for failed cells."""
    explain_errors()
    shell.register_magics(RedisMagics)
    shell.set_hook(  # type: ignore[no-untyped-call]
        "complete_command", complete_command, re_key=r"%{1,2}redis"
    )
