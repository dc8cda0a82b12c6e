"""Cut the theme's Font Awesome script down to the icons that the book shows.

Every page loads that script, and its 2,000 icons take three seconds at 4 Mbit/s.
"""

import re
from pathlib import Path

from sphinx.application import Sphinx

SCRIPT = "_static/scripts/fontawesome.js"
ICONS = frozenset({
    "angle-left", "angle-right", "arrow-up", "bars", "circle-half-stroke", "download", "file",
    "file-pdf", "github", "gitlab", "lightbulb", "list", "magnifying-glass", "moon", "rocket",
    "sun", "xmark",
})  # fmt: skip
"""The icons to keep. A test of the website finds any that a page uses and that is missing here."""

ICON_ENTRY = re.compile(r'(?<=[{,])"?([\w-]+)"?:\[\d+,\d+,\[[^\]]*\],"[0-9a-f]+","[^"]*"\],?')
"""An icon in the script's tables: name: [width, height, aliases, code point, SVG path]."""


def subset(script: str) -> str:
    """Return the script without the icons that are not in `ICONS`."""
    return ICON_ENTRY.sub(lambda entry: entry[0] if entry[1] in ICONS else "", script)


def subset_built_script(app: Sphinx, error: Exception | None) -> None:
    """Replace the script in the output folder, once Sphinx has copied it there."""
    if error is None:
        path = Path(app.outdir, SCRIPT)
        path.write_text(subset(path.read_text(encoding="utf-8")), encoding="utf-8")
