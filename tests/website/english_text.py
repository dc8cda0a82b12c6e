"""Find English sentences and raw Markdown in what a translated page shows."""

import re
from functools import cache
from pathlib import Path

import redis

from book.tools.translation import catalogs
from book.tools.translation.sources import catalog_sources
from redislab.i18n import UNTRANSLATED_MARK
from tests.conventions.source_files import ROOT

# Code, what Redis itself replies and logs, and the titles of other pages, such as the reference.
STAYS_ENGLISH = (
    "script, style, code, kbd, math, [lang=en], .cell_input, .highlight-default, .cm-editor,"
    " div[class*=highlight-]:not(.output), .lab-source, .rl-cli-reply, .rl-cli-error,"
    " .rl-incident-quote, .bd-links a, .prev-next-title"
)

# Collects into the set `seenTexts`, now and whenever the page changes, so that no caption escapes.
OBSERVE_SCRIPT = """
const skipped = arguments[0];
window.seenTexts = new Set();
function collect(node) {
  const element = node instanceof Element ? node : node.parentElement;
  if (!element || element.closest(skipped)) return;
  if (node instanceof Text) {
    const block = element.closest("p, li, dd, tr, h1, h2, h3, h4");
    if (!block?.textContent.includes("[EN]")) seenTexts.add(node.data);
    return;
  }
  for (const name of ["aria-label", "title", "placeholder", "alt"]) {
    if (node.getAttribute?.(name)) seenTexts.add(node.getAttribute(name));
  }
  node.childNodes.forEach(collect);
}
collect(document.body);
new MutationObserver((changes) => {
  for (const { type, target, addedNodes } of changes) {
    (type === "childList" ? addedNodes : [target]).forEach(collect);
  }
}).observe(document.body, {
  subtree: true, childList: true, characterData: true, attributeFilter: ["aria-label", "title"],
});
"""

_PROGRAM_OUTPUT = re.compile(
    r"""
      \(error\)  # Redis's error replies
    | (?<![A-Z])(ERR|WRONG[A-Z]+|MISCONF|NOREPLICAS|READONLY|CLUSTERDOWN|MASTERDOWN|OOM)\ [A-Za-z]
    | keys\ in\ the\ keyspace | hot\ key\ found | \(avg\ len\ \d | of\ keys,\ avg\ size  # redis-cli
    | \w(Error|Exception):  # Python
    | =\ FAILURES\ = | --redislab-seed= | ^Failed\ with\ seed\ \d | ^assert\ not\ failed,  # pytest
    | Starting\ a\ failover\ election  # Redis's log
    """,
    re.VERBOSE,
)
_WORDS = re.compile(r"\b[A-Za-z][a-z']*(?:,? [A-Za-z][a-z']*){2,}\b")
_FUNCTION_WORD = re.compile(
    r"(?i)\b(the|an?|is|are|was|were|of|to|and|or|in|on|for|with|from|it|its|has|have|no|not|you)\b"
)


def english_in(texts, language):
    """Return the texts that have raw `**`, or English that a translator hasn't chosen to keep.

    A text that has changed since it was translated doesn't count, so this blocks no English edit.
    """
    return sorted(
        text
        for text in texts
        if re.search(r"(?<!\*)\*\*(?!\*)", text)
        or (
            UNTRANSLATED_MARK not in text
            and not _PROGRAM_OUTPUT.search(text)
            and any(
                _FUNCTION_WORD.search(words) and words.lower() not in _excused(language)
                for words in _WORDS.findall(text)
            )
        )
    )


@cache
def _excused(language):
    """Return redis-py's errors, all translations with what they quote, and untranslated texts."""
    texts = [
        message
        for file in Path(redis.__file__).parent.glob("*.py")
        for message in re.findall(r'Error\(\s*f?"(.*?)"', file.read_text(encoding="utf-8"))
    ]
    for path, find in catalog_sources(ROOT, language).items():
        catalog = catalogs.read(path)
        texts += [form for forms in catalog.messages.values() for form in forms]
        texts += [message.text for message in catalogs.missing(catalog, find())]
    return "\n".join(texts).lower()
