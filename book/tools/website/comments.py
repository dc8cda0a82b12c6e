"""Leave the comments out of the published scripts and stylesheets, to save a quarter.

This is no minifier, because a build must work without Node.js. Every line keeps its number, so an
error in a browser's console still leads to the source.
"""

import re

# Only what begins a line, and inline JSDoc, is distinguishable from a string without a parser.
_OMITTED = re.compile(r"^[ \t]*(?://.*|/\*(?s:.*?)\*/)|/\*\* @.*?\*/", re.MULTILINE)


def without_comments(text: str) -> str:
    """Return a script or a stylesheet without most of its comments."""
    return _OMITTED.sub(lambda found: "\n" * found[0].count("\n"), text)
