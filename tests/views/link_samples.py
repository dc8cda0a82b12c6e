"""Helpers for tests of links, and the links that earlier editions made.

A stored link never changes. After you add a kind of view or lab, store a link for it:

    python -m tests.views.link_samples
"""

import base64
import json
import zlib
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from redislab.labs.scenarios.kinds import LAB_KIND_BY_NAME
from redislab.views import resume
from redislab.views.core.links import Link
from redislab.views.core.registry import VIEW_TYPES
from redislab.views.core.watch import SAMPLE_SECONDS
from tests.views.monkey import Monkey
from tests.views.sample_views import VIEW_FACTORIES

STORED_FILE = Path(__file__).with_name("stored_links.json")
STORED = json.loads(STORED_FILE.read_text(encoding="utf-8"))
ALL_KINDS = {
    *(f"view {name}" for name in (*resume.VIEWS, *resume.SCRIPTED_VIEWS)),
    *(f"lab {name}" for name in LAB_KIND_BY_NAME),
}
# These count or time the view's own polls, which not every lab records.
_SAMPLING_FIELDS = {"commands", "ops", "links", "sent", "timers", "lag"}
_RESUMABLE = {each.class_name for each in VIEW_TYPES if each.resumes}
LINKABLE_VIEWS = {
    kind.__name__: make for kind, make in VIEW_FACTORIES.items() if kind.__name__ in _RESUMABLE
}


def kinds_of(fragment):
    """Return the members of `ALL_KINDS` that a link exercises."""
    link = Link.parse(fragment)
    lab = link.run.get("lab")
    return {f"view {link.run.get('view', link.kind)}", f"lab {lab}"} & ALL_KINDS


def packed(content, time="1"):
    """Return a fragment with any content, without the checks of `Link`."""
    plain = content if isinstance(content, bytes) else json.dumps(content).encode()
    return f"v1-{time}-{base64.urlsafe_b64encode(zlib.compress(plain)).decode().rstrip('=')}"


def lab_of(view):
    return getattr(getattr(view, "watch", view), "lab", None)


@contextmanager
def opened(fragment):
    """Open a link, and close its view and lab afterward."""
    view = resume.resume_link(fragment)
    try:
        yield view
    finally:
        if lab_of(view) is not None:
            lab_of(view).close()
        view.close()


def assert_same_state(frames, expected):
    """Compare a frame with the closest of the last frames, since opening a view adds some."""
    last = [each for each in frames if each.time > frames[-1].time - SAMPLE_SECONDS]
    frame = min(reversed(last), key=lambda each: abs(each.time - expected.time))
    got, wanted = (dict(_leaves(each.state)) for each in (frame, expected))
    differences = [
        f"{path} is {got.get(path)!r}, not {wanted.get(path)!r}"
        for path in got | wanted
        if got.get(path) != pytest.approx(wanted.get(path), abs=0.02)
    ]
    assert not differences, "; ".join(differences)


def _leaves(value, path=""):
    if not isinstance(value, dict | list | tuple):
        yield path, value
        return
    for key, each in value.items() if isinstance(value, dict) else enumerate(value):
        if key not in _SAMPLING_FIELDS:
            yield from _leaves(each, f"{path}/{key}")


def facts(view):
    """Return what must be the same in every edition, however the view words or draws it."""
    recording, lab = view.recording, lab_of(view)
    run = json.loads(recording.meta["scenario"])
    done = [each["do"] for each in run.get("steps", run.get("actions"))]
    return {
        "time": round(recording.frames[-1].time) if recording.frames else 0,
        "done": " ".join(each for each in done if each not in {"look", "ask", "say"}),
        "events": " ".join(sorted({f"{each.node}:{each.kind}" for each in recording.events})),
        "nodes": {name: lab.backend.state(name) for name in lab.nodes} if lab else {},
    }


def main():
    """Store links for the kinds that have none."""
    covered = {kind for each in STORED for kind in kinds_of(each["link"])}
    for name, make in LINKABLE_VIEWS.items():
        with ExitStack() as labs:
            view = make(labs.enter_context, 2)
            Monkey(view, 2).play(12)
            link = Link.of(view.recording).fragment()
            if not kinds_of(link) <= covered:
                covered |= kinds_of(link)
                with opened(link) as linked:
                    STORED.append({"name": name, "link": link, "facts": facts(linked)})
    STORED_FILE.write_text(json.dumps(STORED, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
