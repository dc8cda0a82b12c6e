"""A lesson widget for sizing a cache: the miss-ratio curve of a given or the reader's trace.

The drawing sends a file or pasted text as {"type": "trace", "name", "data" (base64), "offset",
"size"}, in one or more parts. A recording holds the curve, but never the trace.
"""

import base64
import io
import sys
from collections.abc import Hashable, Iterable, Mapping
from typing import Any, Self

from redislab.caching.eviction.curve import MissRatioCurve, miss_ratio_curve
from redislab.caching.eviction.streams import TraceError, excerpt
from redislab.caching.eviction.trace import FORMATS, Trace, read_trace
from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.scenarios.validation import require, require_int, require_number
from redislab.views.core.controls import Control, well_formed
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Json, Recorder, Recording
from redislab.views.core.script import Script

UPLOAD_BYTES_MAX = 100_000_000

_POINTS = 80
_DEFAULT_NAME = tr_noop("The trace")
_ERROR_LABEL = tr_noop("your trace")


class CacheSizeView(View):
    """The miss-ratio curve of a trace, and a form to paste another trace or choose a file.

    Args:
        trace: The requested keys, in order.
        name: What to call the trace.

    Raises:
        ValueError: The trace is empty.
    """

    def __init__(self, trace: Iterable[Hashable], name: str = _DEFAULT_NAME) -> None:
        self._open(_summary(tr_label(name), trace, miss_ratio_curve(trace)))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], _time: float) -> Self:
        """Return a view of a recorded curve; raise ValueError if it is not one."""
        made = script_data["made"]
        summary: dict[str, Json] = {name: str(made[name]) for name in ("name", "description")}
        for name in ("points", "rows"):  # a link may hold anything, and the drawing trusts these
            summary[name] = [
                [require_int(size, "a size", 1, sys.maxsize), min(require_number(ratio, name), 1.0)]
                for size, ratio in made[name]
            ]
            require(summary[name], f"the curve has no {name}")
        view = cls.__new__(cls)
        view._open(summary)
        return view

    def rows(self) -> list[list[Control]]:
        """Return the options for reading a trace, which apply to the latest one at once."""

        def reread() -> None:
            if self._upload is not None:
                self.run_action(_ERROR_LABEL, self._read_upload)

        key_hint = tr("For a table: the name or the number of the column with the keys")
        op_hint = tr('The column with get, set and so on; "none" counts every row')
        count_hint = tr('The column with the requests per row; "none" counts each row once')
        headers = [
            (trc("header row", "auto"), None),
            (trc("header row", "yes"), True),
            (trc("header row", "no"), False),
        ]
        return [
            [
                Control("text", tr_noop("key column"), reread, value="", hint=key_hint),
                Control("choice", tr_noop("format"), reread, options=FORMATS),
                Control("choice", tr_noop("header row"), reread, options=headers),
            ],
            [
                Control("text", tr_noop("op column"), reread, value="", hint=op_hint),
                Control("text", tr_noop("count column"), reread, value="", hint=count_hint),
            ],
        ]

    def receive(self, message: dict[str, Any]) -> None:
        """Take a part of the reader's trace; raise ValueError for any other message."""
        if message.get("type") == "trace":
            self.run_action(_ERROR_LABEL, lambda: self._take_part(message))
        else:
            super().receive(message)

    def _open(self, summary: dict[str, Json]) -> None:
        self._summary = summary
        self._parts = bytearray()
        self._upload: tuple[str, bytes] | None = None
        recorder = Recorder(
            "cache-size",
            tr("How large must the cache be?"),
            now=lambda: 0.0,
            sample=lambda: self._summary,
            meta={"bytes_max": UPLOAD_BYTES_MAX},
            late_meta=lambda: {"scenario": Script(float, self._summary).to_json()},
            frames_max=2,
        )
        super().__init__(recorder)
        recorder.sample()

    def _take_part(self, part: Mapping[str, Any]) -> None:
        if part["size"] > UPLOAD_BYTES_MAX:
            problem = tr_noop("the limit is {limit} MB; compress it, or use its first part")
            raise translated_refusal(ValueError, problem, limit=UPLOAD_BYTES_MAX // 10**6)
        del self._parts[part["offset"] :]
        self._parts += base64.b64decode(part["data"])
        if len(self._parts) >= part["size"]:
            self._upload = (excerpt(well_formed(part["name"])), bytes(self._parts))
            self._parts.clear()
            self._read_upload()

    def _read_upload(self) -> None:
        assert self._upload is not None
        name, data = self._upload
        try:
            trace = read_trace(
                io.BytesIO(data),
                column=self.panel["key column"].value,
                format=self.panel["format"].value,
                header=self.panel["header row"].value,
                op_column=self.panel["op column"].value,
                count_column=self.panel["count column"].value,
                progress=lambda count: self._report(tr("Reading: {count:,} requests", count=count)),
            )
            curve = miss_ratio_curve(
                trace,
                progress=lambda share: self._report(
                    tr("Computing the curve: {share:.0%}", share=share)
                ),
            )
        except TraceError as error:
            raise refusal(error, error.reason) from None
        except MemoryError as error:
            raise refusal(error, tr("it doesn't fit into memory; use its first part")) from None
        finally:
            self._report("")
        self._summary = _summary(name[1:-1], trace, curve)
        self.recorder.sample()

    def _report(self, text: str) -> None:
        self.send({"type": "progress", "text": text})


def _summary(name: str, trace: object, curve: MissRatioCurve) -> dict[str, Json]:
    """Return a frame's state. "points" and "rows" are pairs of a size and its miss ratio."""
    sizes = sorted({round(curve.distinct_keys ** (step / _POINTS)) for step in range(_POINTS + 1)})
    counts = tr(
        "Requests: {requests:,}. Distinct keys: {keys:,}.",
        requests=curve.requests,
        keys=curve.distinct_keys,
    )
    return {
        "name": name,
        "description": str(trace) if isinstance(trace, Trace) else counts,
        "points": [[size, round(curve.miss_ratio(size), 5)] for size in sizes],
        "rows": [[size, round(curve.miss_ratio(size), 5)] for size in curve.round_sizes(6)],
    }


@fallback_for("cache-size")
def _cache_size_fallback(recording: Recording) -> str:
    pairs: Any = recording.frames[-1].state["rows"]
    rows = [(f"{size:,}", f"{ratio:.1%}") for size, ratio in pairs]
    return table_html((tr("keys in the cache"), tr("miss ratio")), rows, numbers=(0, 1))
