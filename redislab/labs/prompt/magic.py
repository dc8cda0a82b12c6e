"""Run redis-cli input against a notebook's lab: the implementation of `%redis` and `%%redis`.

`magics.py` registers it with IPython. The book's web pages run code in the browser without IPython,
and call it directly.
"""

from collections.abc import Iterator, Mapping

from redislab.labs.lab import Lab
from redislab.labs.prompt.resp_client import cli_connection


class NoLabError(LookupError):
    """The notebook has no open lab to send commands to."""


def find_lab(namespace: Mapping[str, object]) -> Lab:
    """Return a notebook's open lab: the variable `lab`, or else the last one defined.

    Raises:
        NoLabError: There is no open lab.
    """
    preferred = namespace.get("lab")
    if isinstance(preferred, Lab) and not preferred.closed:
        return preferred
    for value in reversed(list(namespace.values())):
        if isinstance(value, Lab) and not value.closed:
            return value
    raise NoLabError("no lab is open; create one with: lab = SingleLab()")


def run_command(lab: Lab, command: str) -> str:
    """Send a command to the lab's first node, and return what redis-cli prints."""
    connection = cli_connection(lab, lab.find())
    try:
        return lab.run(connection.run_line(command))
    finally:
        lab.run(connection.close())


def run_session(lab: Lab, node: str, commands: str) -> Iterator[str]:
    """Run one command per line on one connection, and yield each with its prompt and reply.

    Empty lines and lines that start with # are skipped. An empty `node` means the first node.
    """
    handle = lab.find(node or None)
    connection = cli_connection(lab, handle)
    for command in commands.splitlines():
        if command.strip() and not command.lstrip().startswith("#"):
            prompt = f"{handle.host}:{handle.port}> {command.strip()}"
            yield f"{prompt}\n{lab.run(connection.run_line(command))}\n"
    lab.run(connection.close())
