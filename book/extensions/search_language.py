"""Search Chinese text by pairs of characters.

Sphinx splits Chinese pages into words with a dictionary, but the browser doesn't split a query in
the same way, so most terms aren't found. Overlapping pairs need no dictionary on either side.
"""

import re

from sphinx.search.en import SearchEnglish

_HAN = "\u3400-\u9fff"


class SearchChinese(SearchEnglish):
    """Index each Chinese character and each pair of them, and English words as usual."""

    lang = "zh"
    language_name = "Chinese"
    # Sphinx doesn't insist on terms of one or two characters, so the stemmers pad them.
    js_stemmer_code = f"""{SearchEnglish.js_stemmer_code}
const EnglishStemmer = Stemmer;
Stemmer = function () {{
  const english = new EnglishStemmer();
  this.stemWord = (word) => (/^[{_HAN}]/.test(word) ? `_${{word}}_` : english.stemWord(word));
}};
"""
    js_splitter_code = f"""
function splitQuery(query) {{
  const words = window.redislabInBookTerms(query).match(/[{_HAN}]+|[a-z0-9_]+/g) ?? [];
  const pairs = (word) => [...word.slice(1)].map((last, at) => word[at] + last);
  return words
    .flatMap((word) => (/^\\w/.test(word) ? word : window.redislabSplitWords(word)))
    .flatMap((word) => (/^\\w|^.$/.test(word) ? word : pairs(word)));
}}
"""

    def split(self, input: str) -> list[str]:  # noqa: A002 the base class's name
        """Return the terms of a text."""
        pairs = re.findall(f"(?=([{_HAN}]{{2}}))", input)
        return [*pairs, *re.findall(f"[{_HAN}]|[A-Za-z0-9_]+", input)]

    def stem(self, word: str) -> str:
        """Return the form of a term that the index has."""
        return super().stem(word) if word.isascii() else f"_{word}_"
