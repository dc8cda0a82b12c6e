"""Generate an edition's settings: those of Jupyter Book, the theme's labels, and `edition.js`."""

import json
from collections.abc import Sequence
from datetime import UTC, datetime
from io import BytesIO
from typing import Any
from urllib.parse import urlsplit

import yaml
from babel.messages import Catalog
from babel.messages.mofile import write_mo

from book.tools.editions import Edition
from book.tools.lessons import Lesson, page_name, pages, read_contents
from book.tools.website.dropped import dropped_script_targets
from redislab.i18n import ENGLISH, tr, tr_label, tr_noop, use_language
from redislab.i18n.messages import read_catalog
from redislab.sheets.handout.repository import repository_url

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

EDITION_SCRIPT = "_extra/_static/edition.js"

_NO_DATE = datetime.fromtimestamp(0, UTC)  # a file that differs would cause a full build


def settings_files(
    edition: Edition, published: Sequence[Edition], lessons: Sequence[Lesson] = ()
) -> dict[str, bytes]:
    """Return the files by their paths among Jupyter Book's sources."""
    config, contents = _read_yaml(edition, "_config.yml"), read_contents(edition.root)
    _set_repository(config, repository_url(edition.root))
    if website := edition.website:  # for each page's canonical link
        config["html"]["baseurl"] = website
    sphinx = config["sphinx"]["config"]
    sphinx["project_root"] = str(edition.root)
    logo = sphinx["html_theme_options"]["logo"]
    logo.setdefault("text", config["title"])
    # The theme can fold the sidebar's parts, but it then leaves out those without a caption.
    if all(part.get("caption") for part in contents.get("parts", [])):
        sphinx["html_theme_options"].setdefault("show_navbar_depth", 0)
    is_english = edition.language == ENGLISH
    about: dict[str, Any] = {
        "language": edition.language,
        "root": "./" if is_english else "../",
        "editions": [
            {"language": each.language, "name": each.name, "path": each.path}
            for each in sorted(published, key=lambda each: each.path)
        ],
    }
    sphinx["html_context"]["edition"] = dict(about)
    about["dropped"] = dropped_script_targets(edition.root)
    optional = {lesson.name: lesson.title for lesson in lessons if lesson.optional}
    about["optional"] = list(optional)
    with use_language(edition.language):
        _label_optional(contents, optional)
    files: dict[str, bytes] = {}
    script = ""
    if not is_english:
        with use_language(edition.language):
            labels = {label: tr(label) for label in THEME_LABELS}
            # These may be an instructor's own words, in any language.
            config["title"] = logo["text"] = tr_label(config["title"])
            config["author"] = tr_label(config["author"])
            sphinx["html_theme_options"]["search_bar_text"] = labels["Search the book"]
            for part in contents.get("parts", []):
                if "caption" in part:
                    part["caption"] = tr_label(part["caption"])
        sphinx["language"] = edition.locale
        untranslated = [page for page in pages(edition.root) if not edition.has_translation(page)]
        sphinx["html_context"] |= {
            "theme_labels": labels,
            "english_pages": untranslated,
            "original_pages": [page for page in untranslated if edition.is_original(page)],
            "reader_folder": edition.reader_folder.as_posix(),
        }
        files[f"locales/{edition.locale}/LC_MESSAGES/sphinx.mo"] = _compiled(labels)
        messages = read_catalog(edition.language, "javascript").to_plain()
        script = f"globalThis.redislabMessages = {json.dumps(messages, ensure_ascii=False)};\n"
    script += f"window.redislabEdition = {json.dumps(about, ensure_ascii=False)};\n"
    return files | {
        "_config.yml": yaml.safe_dump(config, sort_keys=False).encode(),
        "_toc.yml": yaml.safe_dump(contents, sort_keys=False).encode(),
        EDITION_SCRIPT: script.encode(),
    }


def book_title(edition: Edition) -> str:
    """Return the title in `_config.yml`, translated if the edition has a translation of it."""
    with use_language(edition.language):
        return tr_label(str(_read_yaml(edition, "_config.yml")["title"]))


def _label_optional(contents: dict[str, Any], titles: dict[str, str]) -> None:
    """Give these lessons a title in the table of contents that says that they are optional."""
    for part in contents.get("parts", [contents]):
        for entry in part.get("chapters", []):
            if title := titles.get(page_name(str(entry.get("file")))):
                entry.setdefault("title", tr("{lesson} (optional)", lesson=title))


def _set_repository(config: dict[str, Any], url: str | None) -> None:
    """Fill in the repository's address, and turn off the buttons that don't work with it."""
    parts = urlsplit(url or "")
    repository = config["repository"] = (config.get("repository") or {}) | {"url": url}
    if parts.path.count("/") >= 2 and any(each in parts.netloc for each in ("github", "gitlab")):
        return
    buttons = ("use_repository_button", "use_issues_button", "use_edit_page_button")
    config["html"] |= dict.fromkeys(buttons, False)
    launch = config.pop("launch_buttons", None) or {}
    if not (launch.get("jupyterhub_url") and parts.netloc and parts.path.strip("/")):
        repository["url"] = ""  # the theme fails on an address of any other service
        return
    # A hub clones from any service. The theme only needs the name of one that it knows.
    config["sphinx"]["config"]["html_theme_options"]["repository_provider"] = "gitlab"
    # Jupyter Book has a default for Binder, which only an empty address turns off.
    config["launch_buttons"] = launch | dict.fromkeys(
        ("binderhub_url", "colab_url", "deepnote_url"), ""
    )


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
