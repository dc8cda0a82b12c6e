"""Render recorded lab runs as standalone HTML, for the website, executed notebooks and files.

A fragment has three layers, and a page uses the best one that it can:

1. The static fallback (`fallback`): a table and, where useful, an SVG picture. This is what GitHub,
   nbconvert without scripts, print, and browsers without JavaScript show.
2. The recording as JSON, replayed by the site's JavaScript module. The module is located relative
   to the page: Sphinx writes the path to the site's root into `<html data-content_root>`, and the
   files of `redislab/views/static/` are served below it at `STATIC_PATH`.
3. The same module embedded in the fragment, for pages without those files (a notebook opened in
   JupyterLab, an HTML export). `fragment(..., inline=False)` or `for_site` omits it.

Fragments have no id, so the same view can appear twice on a page. The short script at the end of
each fragment mounts all fragments that are not mounted yet.
"""

import html
import json
import re
from collections.abc import MutableMapping
from typing import Any

from redislab.i18n import ENGLISH, current_language, tr
from redislab.views.core.assets import language_tag, packed_assets
from redislab.views.core.fallback import fallback_html
from redislab.views.core.links import link_offer
from redislab.views.core.recording import Recording

STATIC_PATH = "_static/redislab/"
WIDGET_MIME_TYPE = "application/vnd.jupyter.widget-view+json"
HAS_SAVED_COPY = "redislab_has_saved_copy"
"""The metadata key of a widget's output if the next output is its saved copy."""

_PACKED_ASSETS_TAG = '<script type="text/plain" data-redislab-modules>'
# A saved notebook may have the notice as a paragraph.
_SAVED_COPY = re.compile(
    r'<div class="rl-saved" [^>]*>.*? class="rl-notice">.*?</(?:details|p)>(.*)</div>', re.DOTALL
)
# A page of nbconvert has no cells to run. These are its templates "lab" and "classic".
_HIDE_NOTICE_IN_EXPORTS = (
    "<style>:is(body.jp-Notebook, body > main > #notebook) .rl-notice { display: none; }</style>"
)

# Use the site's modules if there is a site, or else those that follow each fragment. A fragment is
# marked at once, so that another script, saved in the same notebook, leaves it alone.
_BOOTSTRAP_JS = """\
const root = document.documentElement.dataset.content_root;
async function unpack(packed) {
  const fragment = packed.previousElementSibling;
  packed.dataset.used = fragment.dataset.mounted = "";
  const bytes = Uint8Array.from(atob(packed.textContent), (letter) => letter.charCodeAt(0));
  const plain = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"));
  const files = await new Response(plain).json();
  const linker = new Blob([files["linker.js"]], { type: "text/javascript" });
  const { link } = await import(URL.createObjectURL(linker));
  (await link(files)).mountFragments([fragment]);
}
if (root === undefined) {
  document.querySelectorAll("script[data-redislab-modules]:not([data-used])").forEach(unpack);
} else {
  (await import(new URL(root + "%(path)sredislab-view.js", location.href).href)).mountAll();
}
"""


def recording_html(recording: Recording, *, inline: bool = True) -> str:
    """Return an HTML fragment that replays the recording.

    With `inline`, the fragment embeds the JavaScript and works on any page.
    Without it, the fragment works on a site that serves the static files at `STATIC_PATH`, and
    shows the static fallback elsewhere.
    """
    data = recording.to_json().replace("<", "\\u003c")  # no "</script>" inside the script
    packed = f"{_PACKED_ASSETS_TAG}{packed_assets(recording.kind)}</script>" if inline else ""
    label = html.escape(_aria_label(recording))
    attributes = _language_attribute() + _link_attribute(recording)
    return (
        f'<div class="redislab-view" role="group" aria-label="{label}"{attributes}>'
        f"{fallback_html(recording)}"
        f'<script type="application/json">{data}</script></div>'
        f'{packed}<script type="module">{_BOOTSTRAP_JS % {"path": STATIC_PATH}}</script>'
    )


def page_html(recording: Recording) -> str:
    """Return a complete, self-contained HTML page with one replay."""
    return (
        f'<!doctype html><html lang="{language_tag()}"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        f"<title>{html.escape(recording.title)}</title>"
        "<style>:root{color-scheme:light dark}body{max-width:60rem;margin:1rem auto;padding:0 1rem;"
        "font-family:system-ui,sans-serif}</style></head><body>"
        f"<main>{recording_html(recording)}</main></body></html>\n"
    )


def saved_copy_html(fragment: str, widget_id: str) -> str:
    """Return a fragment as a notebook's stand-in for a widget, which hides it while it is there."""
    content = _HIDE_NOTICE_IN_EXPORTS + _no_widget_notice() + fragment
    return f'<div class="rl-saved" data-widget="{widget_id}">{content}</div>'


def no_kernel_notice() -> str:
    """Return the text above a view whose kernel is gone."""
    return tr(
        "This is only a recording, because its kernel has stopped or restarted. Run the cells"
        " above, and then run this cell again."
    )


def for_site(notebook: MutableMapping[str, Any]) -> None:
    """Prepare an executed notebook (nbformat 4, as parsed JSON) for the website, in place.

    Widgets would not work without their kernel, so only their HTML is kept, whether it is a saved
    copy or in the same output. The widget state and the scripts embedded in fragments are removed.
    """
    notebook.get("metadata", {}).pop("widgets", None)
    for cell in notebook.get("cells", []):
        outputs = cell.get("outputs", [])
        outputs[:] = [each for each in outputs if HAS_SAVED_COPY not in each.get("metadata", {})]
        for output in outputs:
            data = output.get("data", {})
            page = data.get("text/html")
            if page is None:
                continue
            data.pop(WIDGET_MIME_TYPE, None)
            text = "".join(page) if isinstance(page, list) else page
            copy = _SAVED_COPY.fullmatch(text)
            data["text/html"] = _without_packed(copy[1] if copy else text)


def _no_widget_notice() -> str:
    """Return the HTML above a saved copy, which shows whenever its widget isn't drawn.

    The kernel can't know why, and an untrusted notebook runs no script that could find out.
    """
    summary = tr(
        "This is only a recording. Run the cells above, then run this cell again. Didn't help?"
    )
    rest = tr(
        "Then the Jupyter server probably lacks anywidget or the widgets' extension. Run “pip"
        " install anywidget ipywidgets plotly” in the server's environment, which may not be the"
        " kernel's, and reload this page. On a JupyterHub, ask its administrator."
    )
    content = f"<summary>{html.escape(summary)}</summary>{html.escape(rest)}"
    return f'<details class="rl-notice">{content}</details>'


def _without_packed(text: str) -> str:
    """Cut the packed assets out of a page's fragments."""
    head, *rest = text.split(_PACKED_ASSETS_TAG)
    return head + "".join(part.partition("</script>")[2] for part in rest)


def _language_attribute() -> str:
    """Return the `lang` attribute of a fragment that isn't English."""
    return "" if current_language() == ENGLISH else f' lang="{language_tag()}"'


def _link_attribute(recording: Recording) -> str:
    """Return the attribute from which `static/copy-link.js` takes a resumable recording's link."""
    if not recording.meta.get("scenario"):
        return ""
    return f' data-link="{html.escape(json.dumps(link_offer(recording)))}"'


def _aria_label(recording: Recording) -> str:
    """Return a view's screen reader label: its title, and its question if it has one."""
    question = recording.meta.get("question")
    if not isinstance(question, str):
        return recording.title
    return tr("{label}: {text}", label=recording.title, text=question)
