"""Let a Markdown link lead to an `<a id>`, such as the old anchor of a heading that is gone."""

import re
from typing import Any

from docutils import nodes
from sphinx.transforms import SphinxTransform

_ANCHOR = re.compile(r'<a id="([^"]+)"')


class HtmlAnchors(SphinxTransform):
    """Add each `<a id>` to the targets that MyST knows, which are otherwise only the headings."""

    default_priority = 110  # after `EnglishAnchors`, and before links are resolved

    def apply(self, **_: Any) -> None:
        """Change the document that Sphinx has just parsed."""
        slugs = getattr(self.document, "myst_slugs", {})
        for raw in self.document.findall(nodes.raw):
            for anchor in _ANCHOR.findall(raw.astext()):
                slugs.setdefault(anchor, (raw.line, anchor, anchor))
