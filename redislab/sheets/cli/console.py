"""Terminal output of `redislab sheets`, the command that makes and grades exercise sheets."""

import sys


def print_line(text: str = "") -> None:
    """Print a line. A name that the terminal cannot encode must not end the command."""
    encoding = sys.stdout.encoding or "utf-8"
    sys.stdout.write(text.encode(encoding, "backslashreplace").decode(encoding) + "\n")
    sys.stdout.flush()


def plural(number: int, noun: str) -> str:
    """Return "1 file" or "2 files"."""
    return f"{number} {noun}{'' if number == 1 else 's'}"


class Progress:
    """Reports progress on stderr: in place on a terminal, and otherwise a line per tenth."""

    def __init__(self, verb: str, total: int) -> None:
        self._verb = verb
        self._total = total
        self._done = 0
        self._in_place = sys.stderr.isatty()

    def step(self) -> None:
        """Count one finished item."""
        self._done += 1
        if self._total == 1:
            return
        line = f"{self._done} of {self._total} {self._verb}"
        if self._in_place:
            sys.stderr.write("\r\x1b[K" + (line if self._done < self._total else ""))
        elif self._done == 1 or 10 * self._done % self._total < 10:
            sys.stderr.write(f"{line}\n")
        sys.stderr.flush()
