"""A figure in which the reader types a key, and sees its hash tag, slot and node.

`static/kind-keyslot.js` computes the slot, so the figure needs no Python in the browser.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from redis.crc import key_slot

from redislab.i18n import tr
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Json, Recording
from redislab.views.core.static_html import recording_html


@dataclass(frozen=True)
class KeySlotFigure:
    """The way from a key to its node.

    Attributes:
        ranges: The first slot, last slot and owner of each range. They cover all slots, in order.
        examples: Keys to offer as buttons. The figure opens with the first.
    """

    ranges: Sequence[tuple[int, int, str]]
    examples: Sequence[str]

    @property
    def recording(self) -> Recording:
        """The figure as plain data, for `page_html`."""
        meta: dict[str, Json] = {"ranges": [*self.ranges], "examples": [*self.examples]}
        return Recording("keyslot", tr("Where does your key live?"), meta=meta)

    def __str__(self) -> str:
        return "\n".join([self.recording.title, *map(" -> ".join, _rows(self.recording))])

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self), "text/html": recording_html(self.recording)}


def _rows(recording: Recording) -> list[tuple[str, str, str]]:
    """Return each example with its slot and node."""
    meta: Any = recording.meta
    return [
        (key, str(slot), node)
        for key in meta["examples"]
        for first, last, node in meta["ranges"]
        if first <= (slot := key_slot(key.encode())) <= last
    ]


@fallback_for("keyslot")
def _key_slot_fallback(recording: Recording) -> str:
    return table_html((tr("key"), tr("slot"), tr("node")), _rows(recording))
