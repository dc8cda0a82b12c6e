"""A course's settings: their format, and what they take over from the ledger."""

import json
import tarfile
from pathlib import Path

import pytest

from redislab.sheets.course.outputs import LEDGER_FILE
from redislab.sheets.course.settings import Settings


def test_the_ledgers_settings_are_carried_over(tmp_path):
    with tarfile.open(Path(__file__).parents[2] / "stored/files/course-1.tar.xz") as archive:
        for name in (LEDGER_FILE, "course.key"):
            (tmp_path / name).write_bytes(archive.extractfile(f"./{name}").read())
    key, ledger = str(tmp_path / "course.key"), tmp_path / LEDGER_FILE
    assert (Settings.of(key).read(), Settings.of(key).read("5")) == ({}, {"edition": 1})

    old, encodings = (
        json.loads(ledger.read_bytes()),
        {f"tables/{Settings.of(key).key_id}": {"name": "gbk"}},
    )
    ledger.write_text(json.dumps(old | {"format": 3}), "utf-8")
    with pytest.raises(ValueError, match="from a later release"):
        Settings.of(key)
    ledger.write_text(json.dumps(old | {"format": 2, "encodings": encodings}), "utf-8")
    Settings.of(key).update("3", edition=2)
    ledger.unlink()
    settings = Settings.of(key)
    assert settings.sheets() == ["3", "5"]
    assert (settings.read(), settings.read("5")) == ({"encoding": "gbk"}, {"edition": 1})


def test_the_first_format_is_read_and_a_later_or_damaged_one_is_refused(tmp_path):
    settings, path = Settings(tmp_path, "ab"), tmp_path / "hand-ins/settings/sheet-5-ab.json"
    settings.update("5", edition=1, seconds=None)
    assert json.loads(path.read_bytes()) == {"format": 1, "edition": 1}
    assert (settings.read("5"), path.stat().st_mode & 0o777) == ({"edition": 1}, 0o600)
    for text, problem in (('{"format": 2}', "later release"), ("{", "damaged")):
        path.write_text(text, "utf-8")
        with pytest.raises(ValueError, match=problem):
            settings.read("5")
