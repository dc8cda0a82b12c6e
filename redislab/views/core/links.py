"""The format of a link to a lab's run, which `book/run.md` opens without a server.

The whole run is in the fragment of the address:

    run.html#v1-14.5-eNqrVsrOzEtRslIqTs0ryc...

Its parts are the format's version, the moment in seconds of the lab's clock, and base64url of
zlib-compressed JSON: {"kind": the recording's kind, "run": its scenario or script, "controls": the
featured controls and suggested commands, "begins": the time of the first frame}. The checksum of
zlib reveals a damaged link. The moment stands outside, so that the page of a recording can fill it
in without Python.

Version 2 adds what the reader changed in the drawing alone, such as a dragged point or the time
that they have "rewound" to, and under "look" a lesson's choice of picture. That is packed like the
run, and comes before it with a period between them: `v2-14.5-DRAWING.RUN`. Python never sees the
reader's changes, so `static/copy-link.js` adds this part. A link that needs none has version 1.

People store links, so a change needs a new version, and `Link.parse` has to read the old ones.
"""

import base64
import json
import re
import zlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self
from urllib.parse import unquote

from redislab.i18n import tr, tr_noop
from redislab.labs.scenarios.validation import read_json
from redislab.views.core.link_limits import SECONDS_MAX, LinkError, check_run
from redislab.views.core.recording import TIME_DIGITS, Json, Recording

LINK_FORMAT_VERSION = 2
LINK_CHARACTERS_MAX = 64_000  # Safari, the strictest browser, takes about 80,000
INFLATED_BYTES_MAX = 2_000_000

_VERSION = re.compile(r"v([0-9]{1,6})-")
_MOMENT = r"(?P<time>[0-9]{1,12}(?:\.[0-9]{1,12})?)"
_PACKED = r"[A-Za-z0-9_-]+"
_FRAGMENTS = {
    1: re.compile(rf"v1-{_MOMENT}-(?P<run>{_PACKED})"),
    2: re.compile(rf"v2-{_MOMENT}-(?P<drawing>{_PACKED})\.(?P<run>{_PACKED})"),
}
_BEFORE_THE_RUN = re.compile(rf"v[12]-[0-9.]*-?|v2-{_MOMENT}-{_PACKED}\.?")
_KIND = re.compile(r"[a-z][a-z-]{0,39}")
_FOREIGN = re.compile(r"[^A-Za-z0-9_.-]")
_LIST_ITEMS_MAX = 50
_DAMAGED = tr_noop("The link is damaged: it was changed after it was copied.")
_TRUNCATED = tr_noop(
    "The link is incomplete: its end is missing. Some programs cut long links short."
)
_REAL_SERVERS = tr_noop("It ran on real servers, and only a simulation can be repeated exactly.")
_OWN_CODE = tr_noop("It uses your own code, data or servers, or it has too much traffic to record.")


@dataclass(frozen=True)
class Link:
    """A moment of a run that is within the limits of `link_limits.py`.

    Attributes:
        kind: The kind of the recording, which selects the view.
        run: The scenario or the view script, as JSON data.
        time: The moment, in seconds of the lab's clock.
        controls: The input of `View.restore_controls`, as in a recording's `meta["controls"]`.
        begins: The time at which the timeline begins, in seconds of the lab's clock.
        drawing: The reader's changes to the drawing, which only the kind's JavaScript understands.

    Raises:
        LinkError: The run is invalid or exceeds a limit.
    """

    kind: str
    run: Mapping[str, Any]
    time: float
    controls: Mapping[str, Any] = field(default_factory=dict)
    begins: float = 0.0
    drawing: Mapping[str, Any] = field(default_factory=dict)

    def __post_init__(self) -> None:
        check_run(self.run, self.time)
        if type(self.begins) not in {int, float} or not 0 <= self.begins <= SECONDS_MAX:
            raise LinkError(tr(_DAMAGED))

    @classmethod
    def of(cls, recording: Recording, time: float | None = None) -> Self:
        """Return the link to a moment of a recording; None means its end.

        Raises:
            LinkError: The run can't be linked. The message says why.
        """
        scenario, controls = recording.meta.get("scenario"), recording.meta.get("controls")
        if isinstance(controls, Mapping) and controls.get("real_time"):
            raise LinkError(tr(_REAL_SERVERS))
        if not scenario:
            raise LinkError(tr(_OWN_CODE))
        run = _read_object(str(scenario))
        times = [frame.time for frame in recording.frames] or [0.0]
        if time is None:
            time = max(times[-1], run.get("seconds", 0.0))
        time, begins = (round(each, TIME_DIGITS) for each in (time, times[0]))
        return cls(recording.kind, run, time, _stored_controls(controls or {}), begins)

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read a link, or just its fragment. The text may come from anybody.

        Raises:
            LinkError: The link is damaged, of a later version, or exceeds a limit.
        """
        fragment = text.rpartition("#")[2]
        _check_length(fragment)
        # Mail programs wrap long lines, and chat programs include the rest of the sentence. zlib
        # knows where its data ends, and whether it is intact.
        fragment = _FOREIGN.sub("", unquote(fragment))
        version = _VERSION.match(fragment)
        if version is None:
            raise LinkError(tr("This is not a link to a run, or its beginning is damaged."))
        if int(version[1]) not in _FRAGMENTS:
            raise LinkError(
                tr(
                    "The link has format {found}, and this edition of the book reads only"
                    " up to format {supported}. Open it in the edition that made it.",
                    found=int(version[1]),
                    supported=LINK_FORMAT_VERSION,
                )
            )
        parts = _FRAGMENTS[int(version[1])].match(fragment)
        if parts is None:
            raise LinkError(tr(_TRUNCATED if _BEFORE_THE_RUN.fullmatch(fragment) else _DAMAGED))
        content = _read_object(_inflate(parts["run"]))
        packed_drawing = parts.groupdict().get("drawing")
        drawing = _read_drawing(packed_drawing) if packed_drawing else {}
        kind, run = content.get("kind"), content.get("run")
        if not (isinstance(kind, str) and _KIND.fullmatch(kind) and isinstance(run, dict)):
            raise LinkError(tr(_DAMAGED))
        controls = _stored_controls(content.get("controls", {}))
        return cls(kind, run, float(parts["time"]), controls, content.get("begins", 0.0), drawing)

    def look(self) -> dict[str, Any]:
        """Return what a lesson had chosen to draw, as a recording's metadata."""
        given = self.drawing.get("look", {})
        if not isinstance(given, dict) or not all(
            isinstance(x, int | float) for x in given.values()
        ):
            raise LinkError(tr(_DAMAGED))
        meta = {name: given[name] for name in ("log_names", "link_alert_seconds") if name in given}
        opening = {name: given[name] for name in ("ring", "growth") if name in given}
        return meta | ({"opening": opening} if opening else {})

    def fragment(self) -> str:
        """Return the part of the address after "#"; raise LinkError if it would be too long."""
        content = {name: getattr(self, name) for name in ("kind", "run", "controls", "begins")}
        plain = json.dumps(content, separators=(",", ":")).encode()
        _check_inflated(plain)
        # Chat programs take a final "-" or "_" for punctuation, and leave it out of the link.
        while (packed := _deflate(plain)).endswith(("-", "_")):
            plain += b" "
        moment = f"{self.time:.{TIME_DIGITS}f}".rstrip("0").rstrip(".")
        fragment = f"v1-{moment}-{packed}"
        if self.drawing:
            fragment = f"v2-{moment}-{_deflate(json.dumps(self.drawing).encode())}.{packed}"
        _check_length(fragment)
        return fragment


def link_offer(recording: Recording, time: float | None = None) -> dict[str, Json]:
    """Return what "Copy link" needs: {"fragment": ...}, or {"problem": why there is none}."""
    try:
        return {"fragment": Link.of(recording, time).fragment()}
    except LinkError as error:
        return {"problem": tr("This run can't be linked. {reason}", reason=error)}


def _check_length(fragment: str) -> None:
    if len(fragment) > LINK_CHARACTERS_MAX:
        raise LinkError(
            tr(
                "The link is too long: it has {length:,} characters, and the limit is {limit:,}.",
                length=len(fragment),
                limit=LINK_CHARACTERS_MAX,
            )
        )


def _check_inflated(plain: bytes) -> None:
    if len(plain) > INFLATED_BYTES_MAX:
        raise LinkError(
            tr("The run is too large: the limit is {limit:,} bytes.", limit=INFLATED_BYTES_MAX)
        )


def _deflate(plain: bytes) -> str:
    return base64.urlsafe_b64encode(zlib.compress(plain, 9)).decode().rstrip("=")


def _inflate(packed: str) -> bytes:
    """Unpack base64url without padding, but never more than the limit."""
    if len(packed) % 4 == 1:  # a single character is less than a byte
        packed = packed[:-1]
    inflater = zlib.decompressobj()
    try:
        plain = inflater.decompress(base64.urlsafe_b64decode(packed + "=="), INFLATED_BYTES_MAX + 1)
    except zlib.error:
        raise LinkError(tr(_DAMAGED)) from None
    _check_inflated(plain)
    if not inflater.eof:
        raise LinkError(tr(_TRUNCATED))
    return plain


def _read_object(text: str | bytes) -> dict[str, Any]:
    try:
        content = read_json(text)
    except ValueError as error:
        raise LinkError(tr("The run is invalid: {problem}.", problem=error)) from None
    if not isinstance(content, dict):
        raise LinkError(tr("The run is invalid: it is not a JSON object."))
    return content


def _read_drawing(packed: str) -> dict[str, Any]:
    drawing = _read_object(_inflate(packed))
    try:
        json.dumps(drawing, allow_nan=False)  # or the page could not read the view's messages
    except ValueError:
        raise LinkError(tr(_DAMAGED)) from None
    return drawing


def _stored_controls(controls: Any) -> dict[str, Any]:
    """Return the part of a recording's controls that a link keeps; raise LinkError if malformed."""
    if not isinstance(controls, Mapping) or not isinstance(controls.get("cli", {}), Mapping):
        raise LinkError(tr(_DAMAGED))
    kept = {name: _texts(controls.get(name, [])) for name in ("featured", "selected")}
    suggestions = [_texts(each) for each in _items(controls.get("cli", {}).get("suggestions", []))]
    if any(len(each) != len(("node", "line")) for each in suggestions):
        raise LinkError(tr(_DAMAGED))
    stored = {
        **kept,
        "guided": controls.get("guided") is True,
        "topic": "".join(_texts([controls.get("topic", "")])),
        "cli": {"suggestions": suggestions} if suggestions else {},
    }
    return {name: each for name, each in stored.items() if each}


def _items(value: object) -> list[Any]:
    if not isinstance(value, list | tuple) or len(value) > _LIST_ITEMS_MAX:
        raise LinkError(tr(_DAMAGED))
    return list(value)


def _texts(value: object) -> list[str]:
    items = [each for each in _items(value) if each is not None]  # a selector without options
    if not all(isinstance(each, str) for each in items):
        raise LinkError(tr(_DAMAGED))
    return items
