"""What one would type into redis-cli, for a lab: the commands of `%redis` and `%%redis`.

`magics.py` gives them to IPython; a page, which has no IPython, runs them itself.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from redislab.labs.base import Lab
from redislab.labs.talk import talk_to


class NoLabError(LookupError):
    """A notebook has no open lab to speak to."""


def find_lab(namespace: Mapping[str, object]) -> Lab:
    """The open lab of a notebook: the variable `lab`, else the one made last.

    Raises:
        NoLabError: there is none.
    """
    preferred = namespace.get("lab")
    if isinstance(preferred, Lab) and not preferred.closed:
        return preferred
    for value in reversed(list(namespace.values())):
        if isinstance(value, Lab) and not value.closed:
            return value
    raise NoLabError("there is no open lab here; begin with: lab = SingleLab()")


def one_command(lab: Lab, command: str) -> str:
    """Send a command to the lab's first node, and return what redis-cli prints."""
    talk = talk_to(lab, lab.find())
    try:
        return lab.run(talk.answer(command))
    finally:
        lab.run(talk.close())


def session(lab: Lab, node: str, commands: str) -> Iterator[str]:
    """Send a command a line over one connection; yield each with its prompt and its answer.

    Lines that are empty or begin with # are left out. Without a name it is the lab's first node.
    """
    handle = lab.find(node or None)
    talk = talk_to(lab, handle)
    for command in commands.splitlines():
        if command.strip() and not command.lstrip().startswith("#"):
            prompt = f"{handle.host}:{handle.port}> {command.strip()}"
            yield f"{prompt}\n{lab.run(talk.answer(command))}\n"
    lab.run(talk.close())
