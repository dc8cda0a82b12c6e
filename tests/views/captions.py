"""Read the caption that a view shows now, by running its JavaScript in Node.js."""

import json
import re
import subprocess
from dataclasses import asdict
from pathlib import Path

from redislab.views.core import assets

STATIC = Path(assets.__file__).parents[1] / "static"
KINDS = {each.stem.removeprefix("kind-") for each in STATIC.glob("kind-*.js")}
KINDS_WITH_CAPTION = {
    kind
    for kind in KINDS
    if re.search(
        r"networkPicture|captionLine|figureCaption|\bfigure\(|kind-application\.js",
        (STATIC / f"kind-{kind}.js").read_text(encoding="utf-8"),
    )
}
"""The kinds of view whose drawing uses one of the helpers that show a caption."""


class CaptionReader:
    """A Node.js process that turns recordings into captions.

    Attributes:
        shown: All that show_caption.mjs has reported about the last view.
    """

    def __init__(self):
        self.shown = {}
        script = Path(__file__).with_name("show_caption.mjs")
        self.process = subprocess.Popen(
            ["node", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"
        )

    def read(self, view):
        """Return the caption and the verdict ("good", "bad" or "") of a view's last frame."""
        recording, self.shown = view.recording, {}
        if not recording.frames or recording.kind not in KINDS_WITH_CAPTION:
            return "", ""
        if recording.kind == "on-call":  # the game shows the alert, and its replay the caption
            state = recording.frames[-1].state
            return f"{state['alert']} {state['caption']}", state["verdict"]
        plain = {
            "kind": recording.kind,
            "frames": [{"time": each.time, "state": each.state} for each in recording.frames],
            "events": [asdict(each) for each in recording.events],
            "meta": recording.meta,
        }
        print(json.dumps(plain), file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, f"kind-{recording.kind}.js has failed"
        shown = self.shown = json.loads(answer)
        return shown.get("caption", ""), shown.get("verdict", "")

    def close(self):
        self.process.communicate()
