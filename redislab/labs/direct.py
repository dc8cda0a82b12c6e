"""`DirectLab`: the base class of labs whose clients connect to the servers, without proxies."""

from abc import abstractmethod
from collections.abc import Mapping
from typing import Any, ClassVar

from redislab.i18n.names import unknown_name
from redislab.labs.core.writer import NumberedWriter
from redislab.labs.lab import Lab
from redislab.labs.scenarios.kinds import LabKind
from redislab.worlds.base import CLIENT, check_rate, host_name


class DirectLab[WriterT: NumberedWriter](Lab):
    """A lab with writers and settings for its servers.

    Args:
        arguments: `locals()` at the start of a subclass's constructor, plus its extra options.
        options: As for `Lab`.
    """

    _kind: ClassVar[LabKind]

    def __init__(self, arguments: Mapping[str, Any], **options: Any) -> None:
        self._keep_arguments(arguments)
        super().__init__(arguments["world"], arguments["seed"], **options)
        self._writers: list[WriterT] = []

    def writer(self, *, rate: float = 10.0, at: str = CLIENT, **options: Any) -> WriterT:
        """Start a client that writes numbered keys and records the outcome of each write.

        Args:
            rate: Writes per second.
            at: The host that the client runs on.
            options: Arguments for redis-py.

        Raises:
            ValueError: The rate is not positive.
        """
        check_rate(rate, "writes")
        at = host_name(at)
        host = "" if at == CLIENT else at
        self._recorder.known_hosts.add(at)
        with self._recorder.before("write", host, rate=rate, options=options):
            name = f"write-{len(self._writers) + 1}"
            writer = self._new_writer(name, rate=rate, at=at, **options)
        self._writers.append(writer)
        return writer

    @abstractmethod
    def _new_writer(self, name: str, **options: Any) -> WriterT:
        """Create and start a writer for this kind of lab."""

    @property
    def writers(self) -> tuple[WriterT, ...]:
        """The clients that `writer` has started, in order."""
        return tuple(self._writers)

    def writer_of(self, name: str) -> WriterT:
        """Return a writer by its name. The first one is "write-1".

        Raises:
            KeyError: There is no such writer.
        """
        for writer in self._writers:
            if writer.name == name:
                return writer
        raise KeyError(unknown_name("client", name, (each.name for each in self._writers)))

    def configure(self, config: Mapping[str, Any]) -> list[str]:
        """Change redis.conf directives with `CONFIG SET` and `CONFIG REWRITE` on every server.

        Args:
            config: The directives by name, such as {"maxmemory": "10mb"}.

        Returns:
            The names of the servers that did not answer, which keep their old settings.

        Raises:
            redis.ResponseError: A server rejects a directive or its value.
        """
        with self._recorder.after("configure", config=config):
            return self._changes.set_config(self._changes.current_nodes, config)
