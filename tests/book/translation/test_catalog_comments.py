"""A catalog keeps an entry's previous English text only until the entry is translated again."""

from io import StringIO

import pytest
from babel.messages.pofile import read_po

from book.tools.translation.catalogs import write


@pytest.mark.parametrize(("flags", "is_kept"), [("#, fuzzy\n", True), ("", False)])
def test_previous_text_stays_only_while_the_entry_is_fuzzy(tmp_path, flags, is_kept):
    entry = f'# A note\n{flags}#| msgid "Old text"\nmsgid "New text"\nmsgstr "文本"\n'
    path = tmp_path / "page.po"
    write(path, read_po(StringIO(entry), locale="zh"))
    text = path.read_text(encoding="utf-8")
    assert ("Old text" in text) == is_kept
    assert "# A note" in text
