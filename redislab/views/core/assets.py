"""Load the JavaScript and CSS of the views (the widgets that show a lab) as text.

`static/` holds the core module (`redislab-view.js`), one module for each kind of view
(`kind-server.js` ...), the frame around the picture (`shell.js` and the files that it imports), and
stylesheets.
A website serves them as files. A notebook cannot serve files, so there they are sent as text: the
widget includes them in its state, and an HTML fragment embeds them compressed (deflate, base64) in
a script element. `linker.js` turns the texts back into modules.
"""

import base64
import json
import re
import zlib
from functools import cache
from importlib.resources import files

from redislab.i18n.messages import ENGLISH, current_language, read_catalog

CORE_SCRIPT = "redislab-view.js"
LINKER_SCRIPT = "linker.js"
STYLESHEET = "redislab-view.css"
# An import (as in linker.js) or a call of `useStyle`.
_DEPENDENCY = re.compile(
    r'^(?:(?:import [^";]*|export [^";]* from )"\./|useStyle\(")([^"]+)"\)?;', re.MULTILINE
)


@cache
def asset(name: str) -> str:
    """Return the text of a static file; raise FileNotFoundError if there is no such file."""
    return files("redislab.views").joinpath("static", name).read_text(encoding="utf-8")


def modules(kind: str) -> dict[str, str]:
    """Return the files that draw this kind of recording and those that they use, keyed by name.

    In a language other than English, `language.js` contains the scripts' translations.
    """
    texts: dict[str, str] = {}
    pending = [f"kind-{kind}.js", CORE_SCRIPT, STYLESHEET]
    while pending:
        name = pending.pop(0)
        if name not in texts:
            texts[name] = asset(name)
            pending += _DEPENDENCY.findall(texts[name])
    if (language := current_language()) != ENGLISH:
        catalog = read_catalog(language, "javascript").to_plain()
        texts["language.js"] = (
            f"export const language = {json.dumps(language_tag())};\n"
            f"const catalog = {json.dumps(catalog, ensure_ascii=False)};\n"
            "export const currentCatalog = () => catalog;\n"
        )
    return texts


def language_tag() -> str:
    """Return the current language as HTML's `lang` attribute has it, such as "zh-CN"."""
    language = current_language()
    return read_catalog(language, "javascript").headers.get("Language", language).replace("_", "-")


def packed_assets(kind: str) -> str:
    """Return all assets for one kind of view, packed for a page without static files.

    The result is base64 of deflated JSON {file name: text}, and is deterministic.
    """
    return _packed_assets(kind, current_language())


@cache
def _packed_assets(kind: str, _language: str) -> str:
    texts = {LINKER_SCRIPT: asset(LINKER_SCRIPT), **modules(kind)}
    plain = json.dumps(texts, sort_keys=True)
    return base64.b64encode(zlib.compress(plain.encode(), 9)).decode()
