"""axe-core finds no violation on any page, in the light theme or the dark one."""

import pytest

from book.tools.lessons import pages
from tests.book.conftest import ROOT
from tests.browser.packages import AXE
from tests.tiers import sweep

pytestmark = pytest.mark.browser

PAGES = [f"{page}.html" for page in pages(ROOT)] + ["search.html?q=MOVED", "genindex.html"]
ONE_PAGE_OF_EACH_KIND = [
    *(f"book/{name}.html" for name in ("welcome", "how-to-run", "solve-a-sheet", "api-ring")),
    "notebooks/03-sentinel/automatic-failover.html",
    "notebooks/06-choosing/which-mode.html",
    "book/incidents.html",
    "book/playground.html",
    "search.html?q=MOVED",
]
# One template makes the API reference's hundreds of entries, so the first three of a list will do.
REPEATED_ENTRIES = "dl.py ~ dl.py ~ dl.py ~ dl.py"
COLOR_RULES = ["color-contrast", "link-in-text-block"]

AUDIT_SCRIPT = """
const [runOnly, done] = arguments;
// The second rule is experimental, so it is off by default.
const rules = { region: { enabled: true }, 'label-content-name-mismatch': { enabled: true } };
axe.run(document, { resultTypes: ['violations'], ...(runOnly ? { runOnly } : { rules }) }).then(
  ({ violations }) => done(violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id}: ${node.html.slice(0, 120)} ${node.any[0]?.message ?? ''}`))),
  (error) => done([String(error)]),
);
"""

UNFOLD_SCRIPT = """
document.querySelectorAll('.lab-solution').forEach((fold) => { fold.open = true; });
document.querySelector('.lab-cover button')?.click();
document.querySelector('.rl-verdict button')?.click();
// A color that is still fading would be measured halfway.
document.head.append(Object.assign(document.createElement('style'),
  { textContent: '* { transition: none !important; }' }));
"""


@pytest.fixture(scope="session")
def axe_source():
    return (AXE.require() / "node_modules" / "axe-core" / "axe.min.js").read_text(encoding="utf-8")


@pytest.mark.parametrize("page", sweep(PAGES, always=ONE_PAGE_OF_EACH_KIND))
def test_page_has_no_accessibility_violations(reader, axe_source, page):
    reader.open(page)
    if page.startswith("search.html"):
        reader.wait("return document.querySelector('.search li')")
    reader.run(axe_source)
    reader.run(UNFOLD_SCRIPT)
    reader.browser.set_script_timeout(120)
    # Removing them is much faster than making axe-core skip them.
    reader.run(f"document.querySelectorAll('{REPEATED_ENTRIES}').forEach((one) => one.remove())")
    in_light = reader.browser.execute_async_script(AUDIT_SCRIPT, None)
    reader.turn_to("dark")  # only the colors differ
    in_dark = reader.browser.execute_async_script(AUDIT_SCRIPT, COLOR_RULES)
    assert not in_light + in_dark, "\n".join(["light:", *in_light, "dark:", *in_dark])
