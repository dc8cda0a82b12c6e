"""An archive that is split for labs gets the rest of its modules when one is imported."""

import sys
from importlib import import_module
from zipfile import PyZipFile

import pytest

from book.alive.deferred import PartialArchive
from book.tools.runtime.alive import split

MODULES = {"__init__": "parcel", "early": "parcel.early", "late": "parcel.late"}


@pytest.fixture
def parts(tmp_path, monkeypatch):
    """Put a package without its module `late` on the path; return that path and the rest."""
    (tmp_path / "parcel").mkdir()
    for name in MODULES:
        (tmp_path / "parcel" / f"{name}.py").write_text(f"NAME = {name!r}", encoding="utf-8")
    path = tmp_path / "parcel.zip"
    with PyZipFile(path, "w") as archive:
        archive.writepy(tmp_path / "parcel")
    first, rest = split(path, {"parcel", "parcel.early"})
    path.write_bytes(first)
    monkeypatch.syspath_prepend(path)
    monkeypatch.setattr(sys, "meta_path", list(sys.meta_path))
    yield str(path), rest
    for name in MODULES.values():
        sys.modules.pop(name, None)


def test_only_a_deferred_module_causes_a_download(parts):
    path, rest = parts
    on_server = [rest]
    archive = PartialArchive(path, on_server.pop)
    assert import_module("parcel.early").NAME == "early"
    with pytest.raises(ModuleNotFoundError):
        import_module("parcel.unknown")
    assert on_server
    assert import_module("parcel.late").NAME == "late"
    assert not on_server
    archive.complete(rest)
    with PyZipFile(path) as files:
        assert files.namelist().count("parcel/late.pyc") == 1


def test_a_failed_download_is_reported_and_repeated_by_the_next_import(parts):
    path, rest = parts
    on_server = []

    def download():
        if not on_server:
            raise ConnectionError
        return on_server.pop()

    PartialArchive(path, download)
    with pytest.raises(ImportError, match="check your connection"):
        import_module("parcel.late")
    on_server.append(rest)
    assert import_module("parcel.late").NAME == "late"
