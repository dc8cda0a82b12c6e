"""Keep the theme's script running in a browser whose storage is full or blocked.

It uses `localStorage` and `sessionStorage` unguarded, and an exception would end it before it sets
up the menu and the search. The theme has no option for this, so the build gives the script
variables of those names, which no other script sees.
"""

from pathlib import Path

from sphinx.application import Sphinx

SCRIPT = "_static/scripts/pydata-sphinx-theme.js"
_OPENING = """{
const [localStorage, sessionStorage] = ["localStorage", "sessionStorage"].map((name) => {
  const refused = new Map();
  return {
    getItem(key) {
      try { return refused.get(key) ?? window[name].getItem(key); } catch { return null; }
    },
    setItem(key, value) {
      refused.delete(key);
      try { window[name].setItem(key, value); } catch { refused.set(key, value); }
    },
  };
});
"""


def guard_theme_script(app: Sphinx, error: Exception | None) -> None:
    """Put the theme's script into a block with those variables, whenever Sphinx has copied it."""
    script = Path(app.outdir, SCRIPT)
    if error is not None or not script.exists():  # builders other than HTML copy no scripts
        return
    text = script.read_text("utf-8")
    if not text.startswith(_OPENING):
        script.write_text(f"{_OPENING}{text}\n}}\n", encoding="utf-8")
