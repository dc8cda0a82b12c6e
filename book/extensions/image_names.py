"""Find images whose names have spaces or letters outside ASCII.

Docutils removes the spaces from the path in a directive or an `<img>`, and MyST percent-encodes the
path in Markdown's own syntax. Sphinx then looks for a file of that name.
"""

from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from docutils import nodes
from sphinx.transforms import SphinxTransform


class ImageNames(SphinxTransform):
    """Give each image that Sphinx wouldn't find the path that its author wrote."""

    default_priority = 100  # before Sphinx collects the images

    def apply(self, **_: Any) -> None:
        """Change the document that Sphinx has just parsed."""
        source = Path(self.env.srcdir)
        for image in self.document.findall(nodes.image):
            if urlsplit(image["uri"]).scheme:
                continue
            wanted, _absolute = self.env.relfn2path(unquote(image["uri"]))
            if not (source / wanted).is_file():
                names = (path.relative_to(source).as_posix() for path in sorted(source.rglob("*")))
                same = (name for name in names if _without_spaces(name) == _without_spaces(wanted))
                wanted = next(same, wanted)
            if wanted != self.env.relfn2path(image["uri"])[0]:
                image["uri"] = f"/{wanted}"


def _without_spaces(name: str) -> str:
    return "".join(name.split())
