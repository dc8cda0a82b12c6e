"""Generate an edition's settings: those of Jupyter Book, the theme's labels, and `edition.js`."""

import json
from collections.abc import Sequence
from datetime import UTC, datetime
from io import BytesIO
from typing import Any

import yaml
from babel.messages import Catalog
from babel.messages.mofile import write_mo

from book.tools.editions import Edition
from book.tools.lessons import pages
from redislab.i18n import ENGLISH, tr, tr_noop, use_language
from redislab.i18n.messages import read_catalog

THEME_LABELS = (
    tr_noop("Back to top"),
    tr_noop("Color mode"),
    tr_noop("Download source file"),
    tr_noop("Download this page"),
    tr_noop("Launch interactive content"),
    tr_noop("Launch on Binder"),
    tr_noop("Link to this heading"),
    tr_noop("Link to this term"),
    tr_noop("Open an issue"),
    tr_noop("Open issue"),
    tr_noop("Print to PDF"),
    tr_noop("Repository"),
    tr_noop("Search the book"),
    tr_noop("Skip to main content"),
    tr_noop("Source repositories"),
    tr_noop("Source repository"),
    tr_noop("The redislab authors"),
)
"""The theme's texts that its own catalogs lack or get wrong."""

_NO_DATE = datetime.fromtimestamp(0, UTC)  # a file that differs would cause a full build


def settings_files(edition: Edition, published: Sequence[Edition]) -> dict[str, bytes]:
    """Return the files by their paths among Jupyter Book's sources."""
    config, contents = (_read_yaml(edition, name) for name in ("_config.yml", "_toc.yml"))
    sphinx = config["sphinx"]["config"]
    is_english = edition.language == ENGLISH
    about = {
        "language": edition.language,
        "root": "./" if is_english else "../",
        "editions": [
            {"language": each.language, "name": each.name, "path": each.path}
            for each in sorted(published, key=lambda each: each.path)
        ],
    }
    sphinx["html_context"]["edition"] = dict(about)
    files: dict[str, bytes] = {}
    script = ""
    if not is_english:
        with use_language(edition.language):
            labels = {label: tr(label) for label in THEME_LABELS}
            config["title"] = sphinx["html_theme_options"]["logo"]["text"] = tr(config["title"])
            config["author"] = tr(config["author"])
            sphinx["html_theme_options"]["search_bar_text"] = labels["Search the book"]
            for part in contents.get("parts", []):
                part["caption"] = tr(part["caption"])
        sphinx["language"] = edition.locale
        untranslated = [page for page in pages(edition.root) if not edition.has_translation(page)]
        sphinx["html_context"] |= {
            "theme_labels": labels,
            "english_pages": untranslated,
            "reader_folder": edition.reader_folder.as_posix(),
        }
        files[f"locales/{edition.locale}/LC_MESSAGES/sphinx.mo"] = _compiled(labels)
        about["search"] = _read_yaml(edition, f"book/locale/{edition.language}/search.yml")
        messages = read_catalog(edition.language, "javascript").to_plain()
        script = f"globalThis.redislabMessages = {json.dumps(messages, ensure_ascii=False)};\n"
    script += f"window.redislabEdition = {json.dumps(about, ensure_ascii=False)};\n"
    return files | {
        "_config.yml": yaml.safe_dump(config, sort_keys=False).encode(),
        "_toc.yml": yaml.safe_dump(contents, sort_keys=False).encode(),
        "_extra/_static/edition.js": script.encode(),
    }


def _read_yaml(edition: Edition, name: str) -> Any:
    path = edition.root / name
    return yaml.safe_load(path.read_text(encoding="utf-8")) if path.exists() else {}


def _compiled(labels: dict[str, str]) -> bytes:
    """Return a .mo file, which Sphinx prefers to its own catalog and to the theme's."""
    catalog = Catalog(creation_date=_NO_DATE, revision_date=_NO_DATE)
    for english, translation in labels.items():
        catalog.add(english, translation)
    file = BytesIO()
    write_mo(file, catalog)
    return file.getvalue()
