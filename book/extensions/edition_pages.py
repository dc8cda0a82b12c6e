"""Give each page its edition's language, scripts and labels, and a link to the English.

`book/tools/website/edition_settings.py` puts the facts about the edition into `html_context`.
"""

import re
from typing import Any

from english_anchors import EnglishAnchors
from sphinx.application import Sphinx
from sphinx.config import Config
from sphinx.locale import get_translation

from redislab.i18n import UNTRANSLATED_MARK, set_language, tr
from redislab.i18n.notebook import UNTRANSLATED_TAG

FIRST = 100
"""The priority of scripts that all others may use."""

LAST = 900
"""The priority of a handler that runs after the theme's."""


def set_up_edition(app: Sphinx) -> None:
    """Register everything that editions need with Sphinx."""
    app.add_js_file("edition.js", priority=FIRST)
    app.add_js_file("redislab/i18n.js", priority=FIRST)
    app.add_transform(EnglishAnchors)
    app.connect("config-inited", _set_language)
    app.connect("html-page-context", _add_texts, priority=LAST)


def _set_language(_app: Sphinx, config: Config) -> None:
    set_language(config.html_context["edition"]["language"])


def _add_texts(
    _app: Sphinx, page: str, _template: str, context: dict[str, Any], _tree: Any
) -> None:
    if "theme_labels" not in context:
        return
    # The theme has put its own translations into the buttons already.
    theme = get_translation("booktheme")
    labels = {str(theme(english)): ours for english, ours in context["theme_labels"].items()}
    _translate_buttons(context.get("header_buttons", []), context["theme_labels"] | labels)
    is_original = page in context["original_pages"]
    _point_launch_buttons(
        context.get("header_buttons", []), context["reader_folder"], is_original=is_original
    )
    if is_original:
        return
    if page in context["english_pages"]:
        context["translation_notice"] = tr("This page is only available in English.")
        return
    context["translation_notice"] = tr("This page was translated by a model.")
    context["english_link"] = tr("Read the English original")
    body = context.get("body", "")
    if UNTRANSLATED_MARK in body or f"tag_{UNTRANSLATED_TAG}" in body:
        context["stale_notice"] = tr(
            "Passages marked {mark} have changed, and are in English until they are translated.",
            mark=UNTRANSLATED_MARK.strip(),
        )


def _point_launch_buttons(buttons: list[dict[str, Any]], folder: str, *, is_original: bool) -> None:
    """Make Binder open the translated notebook, which `.binder/postBuild` writes to this folder.

    A hub only clones the repository, which has no translated notebooks, so its button says so.
    """
    for button in buttons:
        _point_launch_buttons(button.get("buttons", []), folder, is_original=is_original)
        if button.get("text") == "Binder":
            button["url"] = re.sub(r"urlpath=(lab/)?tree/", rf"\g<0>{folder}/", button["url"])
        elif button.get("text") == "JupyterHub" and not is_original:
            button["text"] = tr("JupyterHub (in English)")


def _translate_buttons(buttons: list[dict[str, Any]], labels: dict[str, str]) -> None:
    for button in buttons:
        _translate_buttons(button.get("buttons", []), labels)
        for field in {"text", "tooltip"} & button.keys():
            button[field] = labels.get(str(button[field]), button[field])
