"""Reading zip files of submitted exercise sheets: limits, damage, and the encodings of names."""

import io
import tempfile
import unicodedata
import zipfile

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions import archives
from redislab.sheets.submissions.archives import DEPTH_MAX, UPLOAD_MAX, Quota, collect
from tests.sheets.sample_submissions import (
    gradebook,
    match_and_grade,
    moodle_path,
    notebook_json,
    write_files,
    zipped,
)

SAMPLE_NOTEBOOK = notebook_json("1", "worth 2")
VALID_ZIP = zipped({"x.ipynb": SAMPLE_NOTEBOOK})


def nested_zips(depth):
    return {"x.ipynb": SAMPLE_NOTEBOOK} if depth == 0 else {"inner.zip": nested_zips(depth - 1)}


def patched(offset, data):
    """Return VALID_ZIP with a field of its central directory changed."""
    at = VALID_ZIP.index(b"PK\x01\x02") + offset
    return VALID_ZIP[:at] + data + VALID_ZIP[at + len(data) :]


@pytest.mark.parametrize(
    ("upload", "reason"),
    [
        (VALID_ZIP[:-30], "damaged or incomplete"),
        (b"", "damaged or incomplete"),
        ({}, "is empty"),
        (patched(8, b"\x01"), "encrypted"),
        (patched(10, b"\x0c"), "unusual method"),
        (patched(16, b"\0\0\0\0"), "data in the zip is damaged"),
        (patched(24, b"\xff\xff\xff\x7f"), "larger than 50 MB"),
        (nested_zips(DEPTH_MAX - 1), "nested more than"),
        ({f"{n}.pdf": b"" for n in range(UPLOAD_MAX.files + 1)}, "more than 1,000 files"),
        ({"x.rar": b"Rar!"}, "only zip archives"),
        ({".x.ipynb": SAMPLE_NOTEBOOK}, "hidden"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_bad_upload_is_explained_and_affects_only_its_sender(tmp_path, upload, reason):
    files = {
        moodle_path("Ada", 1, "a.zip"): upload,
        moodle_path("Bo", 2): notebook_json("2", "worth 1"),
    }
    write_files(tmp_path, {"all.zip": files})
    batch, grades = match_and_grade(tmp_path / "all.zip", [Student("1", "Ada"), Student("2", "Bo")])
    assert gradebook(grades) == {"1": None, "2": 1}
    ((name, found),) = batch.strays.items()
    assert name.startswith(moodle_path("Ada", 1, "a.zip"))
    assert reason in found


def test_the_deepest_allowed_zip_is_read(tmp_path):
    (file,) = collect(write_files(tmp_path, nested_zips(DEPTH_MAX)))
    assert (file.name, file.work.student) == ("inner.zip/" * DEPTH_MAX + "x.ipynb", "1")


def test_nested_zips_share_the_upload_size_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(archives, "UPLOAD_MAX", Quota(10, 1))
    half = {"x.txt": b"x" * 600_000}
    files = {
        moodle_path("A", 1, "a.zip"): {"1.zip": half, "2.zip": half},
        moodle_path("B", 2, "b.zip"): half,
    }
    first, second = collect(write_files(tmp_path, files))
    assert first.reason == "the zip file unpacks to more than 1 MB"
    assert second.parts[-1] == "x.txt"


def test_a_damaged_download_is_an_error(tmp_path):
    with pytest.raises(ValueError, match=r"all\.zip: the zip file is damaged"):
        collect(write_files(tmp_path, {"all.zip": VALID_ZIP[:50]}) / "all.zip")


@pytest.mark.parametrize(
    ("name", "encoding"),
    [
        ("Jörg Müller", "cp437"),
        ("Søren João", "cp850"),
        ("王小明", "gbk"),
        ("表 太郎", "cp932"),  # the second byte of 表 is a backslash
        ("Мария Иванова", "cp866"),
        (unicodedata.normalize("NFD", "김민준 Jörg"), "utf-8"),
    ],
)
def test_names_without_the_utf8_flag_are_matched_to_students(tmp_path, name, encoding):
    raw = name.encode(encoding)
    data = zipped({moodle_path("Q" * len(raw), 1): SAMPLE_NOTEBOOK}).replace(b"Q" * len(raw), raw)
    name = unicodedata.normalize("NFC", name)
    _, grades = match_and_grade(
        write_files(tmp_path, {"all.zip": data}) / "all.zip", [Student("1", name)]
    )
    assert (grades["1"].points, grades["1"].file) == (2, moodle_path(name, 1))


def test_every_file_but_litter_is_reported_and_nothing_extracted_remains(tmp_path, monkeypatch):
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(scratch))
    inside = {
        "../../up.ipynb": SAMPLE_NOTEBOOK,
        "a\\b.ipynb": SAMPLE_NOTEBOOK,
        "__MACOSX/a": b"",
        "__MACOSX/b": b"",
    }
    write_files(tmp_path / "in", {"z.zip": inside, "n.pdf": b"", "renamed.ipynb": VALID_ZIP})
    assert {each.name: bool(each.work) for each in collect(tmp_path / "in")} == {
        "n.pdf": False,
        "renamed.ipynb/x.ipynb": True,
        "z.zip/a/b.ipynb": True,
        "z.zip/up.ipynb": True,
    }
    assert list(scratch.iterdir()) == list(tmp_path.rglob("up.ipynb")) == []


def test_zip_members_with_duplicate_names_are_both_read(tmp_path):
    out = io.BytesIO(VALID_ZIP)
    with zipfile.ZipFile(out, "a") as archive, pytest.warns(UserWarning, match="Duplicate"):
        archive.writestr("x.ipynb", notebook_json("2"))
    found = collect(write_files(tmp_path, {"all.zip": out.getvalue()}))
    assert len({each.origin for each in found}) == len({each.work.student for each in found}) == 2


@given(st.integers(0, len(VALID_ZIP) - 1), st.binary(min_size=1, max_size=4))
def test_any_corruption_gives_a_sheet_or_a_reason(tmp_path_factory, at, data):
    folder = tmp_path_factory.getbasetemp() / "corrupt"
    found = collect(
        write_files(folder, {"a.zip": VALID_ZIP[:at] + data + VALID_ZIP[at + len(data) :]})
    )
    assert found
    assert all(each.work or each.reason for each in found)
