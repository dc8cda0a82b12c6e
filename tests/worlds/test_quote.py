"""Tests of quoting a word for a lab server's configuration file."""

import tempfile
from pathlib import Path

import pytest

from redislab.labs.single import SingleLab
from redislab.labs.stack.lab import StackLab
from redislab.worlds.nodes import quote

WORDS = ["a b", "it's", 'a"b\\', "a\\n", "#a", "a\n\r\t\a\b", "\va\f", "\x01\x7f", "\xe9 \xe9"]
LOOK_ALIKES = ["a\xa0b", "\u201ca\u201d", "a\u200bb"]  # our parser would change or reject these


def test_plain_word_is_not_quoted() -> None:
    assert (quote("secret"), quote("")) == ("secret", '""')


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.parametrize("word", WORDS + LOOK_ALIKES, ids=ascii)
def test_server_reads_the_quoted_word_back(world: str, word: str) -> None:
    with SingleLab(world, config={"masterauth": quote(word)}) as lab:
        assert lab.client().config_get("masterauth") == {"masterauth": word}


@pytest.fixture
def odd_folder(monkeypatch: pytest.MonkeyPatch):
    """A temporary folder whose path needs quotes. `tmp_path` is too long for a Unix socket."""
    with tempfile.TemporaryDirectory(prefix="J O'Doe \u5f20") as folder:
        monkeypatch.setattr(tempfile, "tempdir", folder)
        yield Path(folder).resolve()


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.parametrize("write", [str, quote])
def test_a_path_is_one_argument(odd_folder: Path, world: str, write) -> None:
    path = odd_folder / "users.acl"
    path.touch()
    with SingleLab(world, config={"aclfile": write(str(path))}) as lab:
        assert lab.client().config_get("aclfile") == {"aclfile": str(path)}


@pytest.mark.integration
def test_a_stack_finds_its_script_in_any_temporary_folder(odd_folder: Path) -> None:
    with StackLab("live", shards=1, proxies=1, sentinels=1, quorum=1) as lab:
        assert lab.client().set("a", 1)
