"""Helpers that read several counters of a simulated server at once."""


def numbers(server, *fields):
    """Return INFO fields as integers, from one INFO reply."""
    lines = (line.partition(":") for line in server("INFO everything").splitlines())
    found = {name: value for name, _, value in lines}
    return [int(found[field]) for field in fields]


def replies(caller, *lines):
    """Send commands one by one, and return their replies."""
    return [caller(line) for line in lines]


def logged(server, text):
    """Return the log lines that contain a text."""
    return [line for line in server.world.log_lines(server.name) if text in line.text]
