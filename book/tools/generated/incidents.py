"""The list of incidents on `book/incidents.md`, which `book/alive/incidents.mjs` makes playable."""

import inspect
from collections.abc import Iterator
from html import escape
from pathlib import Path

import redislab
from redislab.i18n import ENGLISH, tr, use_language
from redislab.incidents import incidents

# It runs before the first paint, which CSS's `:target` misses. incidents.css then keeps room.
_MARK_LINKED = """
document.currentScript.parentElement.toggleAttribute("data-is-linked",
  Boolean(document.getElementById(location.hash.slice(1))?.closest(".incident-list")));"""


def incident_list() -> str:
    """Return a link for each incident, and the place for its game, as a Markdown block of HTML."""
    items = "\n".join(
        f'<li id="{escape(name)}"><a href="#{escape(name)}" data-incident="{escape(name)}">'
        f"<span>{escape(tr(incident.title))}</span><small></small></a></li>"
        for name, incident in incidents().items()
    )
    status = tr("Choose an incident. It runs in your browser; the first one downloads Python.")
    label, loading = tr("Incidents"), tr("Loading the incident")
    return f"""```{{raw}} html
<div id="incident-page" data-state="idle">
<ul class="incident-list" aria-label="{escape(label)}">
{items}
</ul>
<script>{_MARK_LINKED}</script>
<div class="incident-game"><div class="incident-status">
<p role="status">{escape(status)}</p>
<progress aria-label="{escape(loading)}"></progress>
</div></div>
</div>
```"""


def move_texts() -> Iterator[tuple[str, str]]:
    """Yield the file and the text of each drill, fix and shortcut, for the catalogs.

    Players read these docstrings, which `tr_noop` can't mark.
    """
    root = Path(redislab.__file__).parents[1]
    for incident in incidents().values():
        file = Path(inspect.getfile(incident)).relative_to(root).as_posix()
        with use_language(ENGLISH):
            moves = [x for role in ("drill", "fix", "shortcut") for x in incident(0).moves(role)]
        yield from ((file, move.text) for move in moves)
