"""Read the AUX fields of an RDB file, such as its replication offset, without loading its keys."""

from contextlib import suppress

from redislab.wire.rdb.faults import RdbError
from redislab.wire.rdb.reader import RdbReader

_FIELDS_BYTES_MAX = 1024  # they precede the keys


def aux_fields(file: bytes) -> dict[bytes, bytes]:
    """Return the AUX fields by name. Of a damaged file, return those before the damage."""
    sink = _AuxSink()
    with suppress(RdbError):
        RdbReader(sink).feed(file[:_FIELDS_BYTES_MAX])
    return sink.fields


class _AuxSink:
    def __init__(self) -> None:
        self.fields: dict[bytes, bytes] = {}

    def aux(self, name: bytes, value: bytes) -> None:
        self.fields[name] = value

    def _ignore(self, *args: object, **kwargs: object) -> None:
        pass

    select = key = empty = resize = library = _ignore
