"""Writing many files takes linear time, may be interrupted, and leaves no outdated pages."""

import itertools
import json
from contextlib import suppress
from pathlib import Path

import pytest

from redislab.sheets.cli.command import main
from redislab.sheets.course import outputs, privacy
from redislab.sheets.course.outputs import JOURNAL_FILE, LEDGER_FILE, Outputs, blank_handouts
from redislab.sheets.handout import printing


def write_all(paths, about):
    run = Outputs("make", about, force=True)
    run.check(paths)
    for path in paths:
        run.write(path, about.encode())
    run.close()


def test_more_files_need_no_more_git_commands_or_passes_over_the_ledger(tmp_path, monkeypatch):
    calls, counts = [], []

    def count(module, name):
        real = getattr(module, name)
        monkeypatch.setattr(module, name, lambda *a, **k: calls.append(name) or real(*a, **k))

    count(privacy, "run_git")
    count(outputs, "_read_ledger")
    count(outputs, "_write_ledger")
    for size in (2, 20):
        paths = [tmp_path / f"{size}/sheet-1-{n}.ipynb" for n in range(size)]
        write_all(paths, "new")
        assert len(blank_handouts({path.name: path for path in paths})) == size
        assert len(json.loads(paths[0].with_name(LEDGER_FILE).read_bytes())["files"]) == size
        assert not paths[0].with_name(JOURNAL_FILE).exists()
        counts.append(len(calls))
        calls.clear()
    assert counts[0] == counts[1]


def test_every_file_keeps_its_purpose_wherever_a_run_is_interrupted(tmp_path, monkeypatch):
    def interrupt(patch, stop):
        steps = itertools.count()

        def step():
            if next(steps) == stop:
                raise KeyboardInterrupt

        def replace(path, target, real=Path.replace):
            step()
            real(path, target)
            step()

        def append(writer, path, data, real=privacy.PrivateWriter.append):
            real(writer, path, data[:20])
            step()
            real(writer, path, data[20:])

        patch.setattr(Path, "replace", replace)
        patch.setattr(privacy.PrivateWriter, "append", append)

    for stop in itertools.count():
        paths = [tmp_path / str(stop) / name for name in ("a.html", "b.html")]
        journal = paths[0].with_name(JOURNAL_FILE)
        write_all(paths[:1], "old")
        with monkeypatch.context() as patch, suppress(KeyboardInterrupt):
            interrupt(patch, stop)
            write_all(paths, "new")
            break
        assert journal.stat().st_mode & 0o777 == 0o600
        for _ in ("with the journal", "after another run"):
            for path, about in itertools.product(filter(Path.exists, paths), ("old", "new")):
                is_own = Outputs("make", about, force=False).is_own(path)
                assert is_own == (path.read_text("utf-8") == about)
            write_all([journal.with_name("c.html")], "other")
        assert blank_handouts({"c": journal.with_name("c.html")})
    assert stop == 8  # three points for each file, and two for the ledger


@pytest.mark.parametrize("prints_again", [False, True])
def test_a_new_key_leaves_no_unedited_page_of_the_old_one(
    tmp_path, monkeypatch, capsys, prints_again
):
    def make(key, *more):
        Path(f"{key}.key").write_text(key, "utf-8")
        return main(["make", "5", "--student", "7", "--key", f"{key}.key", *more])

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(printing, "find_browser", lambda: "chromium")
    monkeypatch.setattr(printing, "to_pdf", lambda _: b"%PDF")
    page, pdf = Path("sheet-5-7.html"), Path("sheet-5-7.pdf")
    assert make("old", "--print") == make("old", "--force") == 0
    Path("sheet-5-7.ipynb").unlink()
    assert (make("new"), page.exists(), pdf.exists()) == (2, True, True)

    monkeypatch.setattr(printing, "find_browser", lambda: None)
    assert make("new", "--force", *["--print"] * prints_again) == 0
    assert (page.exists(), pdf.exists()) == (prints_again, False)

    page.write_text("My notes", "utf-8")
    assert make("old", "--force") == 0
    assert f"Kept {page}" in capsys.readouterr().out
    assert page.read_text("utf-8") == "My notes"
