"""Handle the signals that would end a command line before it has stopped its servers."""

import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

_SIGNALS = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT")


class Signals(ExitStack):
    """Handles the signals that would end this process, so that none can cut the cleanup short.

    Attributes:
        received: The signals so far.
        action: What to do with the next signal, besides recording it.
    """

    def __init__(self) -> None:
        super().__init__()
        self.received: list[int] = []
        self.action: Callable[[int], None] | None = None
        for name in filter(lambda each: hasattr(signal, each), _SIGNALS):
            number = getattr(signal, name)
            if name != "SIGHUP" or signal.getsignal(number) != signal.SIG_IGN:  # under nohup
                self.callback(signal.signal, number, signal.signal(number, self._handle))

    @contextmanager
    def interrupting(self) -> Iterator[None]:
        """Raise KeyboardInterrupt for the first signal in this block."""

        def interrupt(_: int) -> None:
            self.action = None
            raise KeyboardInterrupt

        self.action = interrupt
        try:
            yield
        finally:
            self.action = None

    def _handle(self, number: int, _: object) -> None:
        self.received.append(number)
        if self.action is not None:
            self.action(number)
