"""Catalogs are read as gettext reads them, and Python and scripts translate alike."""

import json
import subprocess
import threading

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab import i18n
from redislab.i18n import messages
from redislab.i18n.catalog import Catalog, CatalogError
from redislab.i18n.spacing import columns, wrap
from tests.conventions.source_files import ROOT

PO = r"""
msgid ""
msgstr ""
"Plural-Forms: nplurals=3; plural=(n==1 ? 0 : n%10>=2 && n%10<=4 && (n%100<10 || n%100>=20)"
" ? 1 : 2);\n"

msgid "{node} is down."
msgstr "{node} 已宕机。"

#, fuzzy
msgid "Reworded."
msgstr "旧译文。"

#, fuzzy
#~ msgid "Gone."
#~ msgstr "没了。"

msgid "Say "
"\"yes\"\n"
msgstr "说“是”"
msgid "Empty."
msgstr ""

msgctxt "verb"
msgid "run"
msgstr "运行"

msgctxt "list separator"
msgid ", "
msgstr "、"

msgctxt "list"
msgid "{others} and {last}"
msgstr "{others} 和 {last}"

msgid "{count} key"
msgid_plural "{count} keys"
msgstr[0] "{count} klucz"
msgstr[1] "{count} klucze"
msgstr[2] "{count} kluczy"
"""

# A function's name in Python and in scripts, its arguments and values, and both results.
CALLS = [
    ("tr", "tr", ["{node} is down."], {"node": "redis-1"}, "redis-1 is down.", "redis-1 已宕机。"),
    ("tr", "tr", ["{node} is down."], {"node": "主 节点"}, "主 节点 is down.", "主 节点已宕机。"),
    ("tr", "tr", ["{node} is down."], {"node": "{node}"}, "{node} is down.", "{node} 已宕机。"),
    ("tr", "tr", ["Reworded."], {}, "Reworded.", "[EN] Reworded."),
    ("tr", "tr", ["Empty."], {}, "Empty.", "[EN] Empty."),
    ("tr", "tr", ["Gone."], {}, "Gone.", "[EN] Gone."),
    ("tr", "tr", ['Say "yes"\n'], {}, 'Say "yes"\n', "说“是”"),
    ("tr", "tr", ["run"], {}, "run", "[EN] run"),
    ("trc", "trc", ["verb", "run"], {}, "run", "运行"),
    ("trn", "trn", ["{count} key", "{count} keys", 1], {}, "1 key", "1 klucz"),
    ("trn", "trn", ["{count} key", "{count} keys", 322], {}, "322 keys", "322 klucze"),
    ("trn", "trn", ["{count} key", "{count} keys", 312], {}, "312 keys", "312 kluczy"),
    ("trn", "trn", ["{count} key", "{count} keys", 301], {}, "301 keys", "301 kluczy"),
    ("tr_label", "trLabel", ["constructor"], {}, "constructor", "constructor"),
    ("join_list", "joinList", [["a", "b", "丙"]], {}, "a, b and 丙", "a、b 和丙"),
    ("join_list", "joinList", [[]], {}, "", ""),
    ("join_sentences", "joinSentences", [["好。", "", "Ok.", "b"]], {}, "好。 Ok. b", "好。Ok. b"),
]


@pytest.fixture
def language(monkeypatch):
    monkeypatch.setitem(messages._catalogs, "xx", Catalog.parse(PO))
    return "xx"


@pytest.mark.parametrize("call", CALLS, ids=lambda call: call[-1])
def test_message_is_translated_or_marked(language, call):
    name, _, arguments, values, english, translated = call
    assert getattr(i18n, name)(*arguments, **values) == english
    with i18n.use_language(language):
        assert getattr(i18n, name)(*arguments, **values) == translated


@pytest.mark.node
def test_scripts_translate_like_python():
    script = (ROOT / "redislab/views/static/i18n.js").read_text(encoding="utf-8")
    script += f"""
    const all = () => {json.dumps(CALLS)}.map(([, name, args, values]) =>
      redislabI18n[name](...args, values));
    const english = all();
    globalThis.redislabMessages = {json.dumps(Catalog.parse(PO).to_plain())};
    console.log(JSON.stringify([english, all()]));
    """
    done = subprocess.run(["node"], input=script, capture_output=True, check=True, encoding="utf-8")
    assert json.loads(done.stdout) == [[call[-2] for call in CALLS], [call[-1] for call in CALLS]]


def test_a_block_changes_the_language_only_in_its_thread(language):
    seen = []
    with i18n.use_language(language):
        thread = threading.Thread(target=lambda: seen.append(i18n.current_language()))
        thread.start()
        thread.join()
        seen.append(i18n.current_language())
    assert [*seen, i18n.current_language()] == ["en", language, "en"]


@pytest.mark.parametrize("typed", ["zh", "zh_CN", " ZH-cn ", "zh-Hans"])
def test_language_is_accepted_as_people_type_it(typed):
    with i18n.use_language(typed):
        assert i18n.current_language() == "zh"


def test_unknown_language_is_refused_with_the_choices():
    with pytest.raises(ValueError, match=r"'\.\./zh'; choose from en, .*zh"):
        i18n.set_language("../zh")
    assert i18n.current_language() == "en"


def test_catalog_saved_on_windows_reads_the_same():
    assert Catalog.parse("\ufeff" + PO.replace("\n", "\r\n")) == Catalog.parse(PO)


@given(st.lists(st.sampled_from([*PO.splitlines(), "msgid", '"', "x"]), max_size=12))
def test_any_lines_give_a_catalog_or_its_own_error(lines):
    try:
        catalog = Catalog.parse("\n".join(lines))
    except CatalogError as problem:
        assert "line" in str(problem) or "Plural-Forms" in str(problem)  # noqa: PT017
    else:
        assert all(forms and all(forms) for forms in catalog.messages.values())


@given(st.text("主节点，。（）“” ab{}\n", max_size=40), st.integers(4, 20))
def test_wrapping_loses_nothing(text, width):
    assert "".join(wrap(text, width)) == text


def test_wrapping_keeps_words_and_punctuation_together():
    assert wrap("主节点，redis-1 已宕机", 8) == ["主节点，", "redis-1 ", "已宕机"]
    assert columns("a 主") == 4
