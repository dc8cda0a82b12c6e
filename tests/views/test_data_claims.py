"""A caption that says that data is there, safe or lost is held against the lab."""

import re
from pathlib import Path

import pytest

from book.tools.translation.sources import catalog_sources
from redislab import RingLab
from tests.views.caption_claims import CLAIMS, claims_of, false_claims, matches
from tests.views.data_claims import DATA_WORDS, NO_CLAIMS
from tests.views.test_captions_under_faults import Reader

ROOT = Path(__file__).parents[2]
NUMBERS = {"count", "total", "seconds", "stale", "reads", "price", "slot"}
SAMPLES = {"process": "app-1", "keys": "2 keys", "reads": "2 reads"}


def sample_of(placeholder):
    name = placeholder[1]
    return SAMPLES.get(name, "2" if name in NUMBERS else "redis-1")


def unchecked_words(sentence):
    patterns = {pattern for kind in CLAIMS for pattern in claims_of(kind)}
    patterns.update(*NO_CLAIMS.values())
    spans = [match.span() for pattern in patterns for match in matches(pattern, sentence)]
    return [
        word[0]
        for word in DATA_WORDS.finditer(sentence)
        if not any(start <= word.start() < end for start, end in spans)
    ]


def sentences_about_data():
    sources = catalog_sources(ROOT, "zh")
    package = ROOT / "redislab/locale/zh"
    messages = [*sources[package / "python.po"](), *sources[package / "javascript.po"]()]
    texts = {each.text for each in messages if each.file.startswith("redislab/views/")}
    filled = (re.sub(r"\{(\w+)[^}]*\}", sample_of, text) for text in texts if text.endswith("."))
    return sorted(filter(DATA_WORDS.search, filled))


def test_every_sentence_about_data_has_a_check_or_a_reason_to_have_none():
    sentences = sentences_about_data()
    assert len(sentences) > 80
    assert {each: words for each in sentences if (words := unchecked_words(each))} == {}
    assert unchecked_words("redis-1 is down. The shards still have their data.")


@pytest.mark.node
@pytest.mark.end_to_end
def test_restarted_shard_is_not_said_to_have_its_data(captions):
    with RingLab(hash="crc32a") as lab:
        reader = Reader(lab.view(), captions)
        lab.cli("SET color red")
        assert "has ejected redis-2" in reader.do("kill redis-2", 0.2)
        assert reader.do("restart redis-2", 2.4) == "redis-2 is back on the ring."
        caption = reader.do("kill proxy-1", "restart redis-2", 0.4)
        assert caption == "proxy-1 is down, so its clients can't reach any shard."


@pytest.mark.node
@pytest.mark.end_to_end
def test_stale_read_is_explained_after_a_restart_of_the_proxy(captions):
    with RingLab(hash="crc32a", config={"appendonly": "yes"}) as lab:
        reader = Reader(lab.view(), captions)
        lab.cli("SET color red")
        reader.do(0.2, "kill redis-2", 0.2)
        lab.cli("SET color blue")
        reader.do(0.2, "restart redis-2", "restart proxy-1", 0.4)
        assert lab.cli("GET color") == '"red"'
        caption = reader.do(0.2)
        assert "A read of color goes to redis-2, where it's “red”" in caption
        assert false_claims(reader.view, caption.replace("red”", "green”"), "")
