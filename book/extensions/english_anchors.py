"""Give a translated heading the address of the English one.

Links, Present and a reader's stored answers all find a section by its id. A translated heading ends
with its English in a comment (`redislab/i18n/markdown.py`), and the id is derived from that.
"""

import re
from html import unescape
from itertools import chain, count
from typing import Any

from docutils import nodes
from myst_parser.mdit_to_docutils.base import default_slugify
from sphinx.transforms import SphinxTransform

_MARKUP = re.compile(r"^<!-- | -->$|[`*\[]|\](?:\([^)]*\))?")


class EnglishAnchors(SphinxTransform):
    """Replace the id and the MyST slug of each translated section."""

    default_priority = 100  # before anything refers to an id

    def apply(self, **_: Any) -> None:
        """Change the document that Sphinx has just parsed."""
        document = self.document
        slugs = getattr(document, "myst_slugs", {})
        translated = []
        for section in document.findall(nodes.section):
            comment = section[0][-1] if len(section[0]) else None
            if isinstance(comment, nodes.raw) and comment.astext().startswith("<!-- "):
                section[0].remove(comment)
                translated.append((section, unescape(_MARKUP.sub("", comment.astext()))))
                del document.ids[section["ids"][0]]
                slugs.pop(section.get("slug"), None)
        for section, english in translated:
            # Docutils and MyST number the repetitions of a heading like this.
            ids = chain([nodes.make_id(english)], (f"id{number}" for number in count(1)))
            section["ids"][0] = new_id = next(one for one in ids if one and one not in document.ids)
            document.ids[new_id] = section
            document.nameids.update(dict.fromkeys(section["names"], new_id))
            slug = default_slugify(english)
            names = chain([slug], (f"{slug}-{number}" for number in count(1)))
            section["slug"] = next(name for name in names if name not in slugs)
            slugs[section["slug"]] = (section.line, new_id, section[0].astext())
