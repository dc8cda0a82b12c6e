"""Files in a code page are read, each guess is shown, and `--encoding` takes its place."""

import argparse
import json
import subprocess
import sys

import pytest

from redislab.caching.eviction import command as cache_size
from redislab.cli import main
from redislab.sheets.cli import command as sheets
from redislab.sheets.cli import command_grade
from redislab.sheets.roster.classlist import ClassListError, read_roster
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.submission import read
from redislab.textfiles import decode
from tests.sheets.sample_submissions import notebook_json
from tests.sheets.students import COURSE_KEY

NAMES = {
    "gbk": ["王芳", "李娜", "张伟"],
    "big5": ["陳怡君", "林志豪", "黃雅婷"],
    "cp1250": ["Łukasz Wójcik", "Michał Dąbrowski", "Jiří Dvořák"],
    "utf-16-le": ["Ann", "王芳", "Jörg"],
    "utf-16-be": ["Ann", "王芳", "Jörg"],
    "mac-roman": ["Jörg Müller", "José García", "François Lefèvre"],
    "cp932": ["髙橋 一郎", "佐藤 花子", "鈴木 太郎"],
}
OVERRIDES = "student,sheet,question,points,file,reason\n"


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("encoding", NAMES)
def test_names_below_english_headings_are_read(tmp_path, encoding, count):
    names, path = NAMES[encoding][:count], tmp_path / "table.csv"
    rows = "".join(f"{1001 + at},{name}\n" for at, name in enumerate(names))
    path.write_text(f"Student ID,Name\n{rows}", encoding)
    assert [each.name for each in read_roster(path).students] == names
    path.write_text(OVERRIDES + rows.replace(",", ",3,,20,,"), encoding)
    assert [each.reason for each in Overrides(path).rows] == names


def test_an_ambiguous_list_shows_the_names_that_it_may_have_misread(tmp_path):
    names, path = ["José García", "Inés Muñoz", "François Lefèvre"], tmp_path / "class.csv"
    path.write_text("ID,Name\n" + "".join(f"{at},{x}\n" for at, x in enumerate(names)), "cp1252")
    guessed = read_roster(path)
    assert " ".join(each.name for each in guessed.students) in guessed.describe()
    assert [each.name for each in read_roster(path, encoding="cp1252").students] == names


def notebook(comment):
    content = json.loads(notebook_json("1001", "worth 2"))
    content["cells"].append({"cell_type": "code", "source": [f"# {comment}\n", "x = 1"]})
    return json.dumps(content, ensure_ascii=False)


FILES = {
    "class.csv": lambda word: f"Student ID,Name\n1001,{word}\n",
    "overrides.csv": lambda word: f"{OVERRIDES}1001,5,,2,,{word}\n",
    "1001.ipynb": notebook,
    "trace.txt": lambda word: "a\nb\nc\n" * 9 + f"{word}\n",
}
CLASS = ["--students", "class.csv"]
COMMANDS = {
    "sheets make": (["5", *CLASS, "--out", "made"], ["class.csv"]),
    "sheets grade": (["1001.ipynb", *CLASS], ["class.csv", "overrides.csv", "1001.ipynb"]),
    "cache-size": (["trace.txt"], ["trace.txt"]),
}


def commands_that_read_tables_or_traces(parser):
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for each in action.choices.values():
                yield from commands_that_read_tables_or_traces(each)
    if {"students", "overrides", "trace", "encoding"} & {each.dest for each in parser._actions}:
        yield parser.prog.removeprefix("redislab ")


def test_every_command_that_guesses_is_tested():
    parsers = (sheets._parser(), cache_size._parser())
    found = {name for each in parsers for name in commands_that_read_tables_or_traces(each)}
    assert found == set(COMMANDS)


def interrupt(*_):
    raise KeyboardInterrupt


@pytest.mark.parametrize(
    ("command", "file"), [(name, file) for name in COMMANDS for file in COMMANDS[name][1]]
)
def test_a_guess_is_shown_and_can_be_overridden(tmp_path, monkeypatch, capsys, command, file):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command_grade, "_grade_notebooks", interrupt)  # all files are read by then
    (tmp_path / "course.key").write_text(COURSE_KEY, encoding="utf-8")

    def notes(encoding, *options):
        for name, text in FILES.items():
            (tmp_path / name).write_text(text("Müller"), encoding if name == file else "utf-8")
        main([*command.split(), *COMMANDS[command][0], *options])
        output = capsys.readouterr()
        assert "redislab" not in output.err
        return [part.partition(". If")[0] for part in output.out.split("Decoded as ")[1:]]

    assert notes("utf-8") == notes("utf-16") == []
    (guess,) = notes("cp1252")
    assert guess in {'cp1252: "Müller"', 'cp1250: "Müller"'}
    assert notes("cp850", "--encoding", "cp850") == ['cp850: "Müller"']


@pytest.mark.parametrize("name", ["klingon", "hex", "rot13", ""])
def test_an_unknown_encoding_is_refused(capsys, name):
    with pytest.raises(SystemExit):
        main(["cache-size", "trace.txt", "--encoding", name])
    assert "unknown encoding" in capsys.readouterr().err


def test_an_encoding_that_does_not_fit_is_refused_with_the_line(tmp_path):
    path = tmp_path / "class.csv"
    path.write_text("ID,Name\n1,Ann\n2,José\n", "cp1252")
    with pytest.raises(ClassListError, match=r"class\.csv: line 3 is not valid gbk"):
        read_roster(path, encoding="gbk")


@pytest.mark.parametrize("encoding", ["cp1252", "gbk", "utf-16", "utf-8-sig"])
@pytest.mark.parametrize("stray", [b"", b"\x81\x81"])
def test_a_notebook_keeps_its_code_in_any_encoding(tmp_path, encoding, stray):
    word = "café".encode("utf-16-le" if encoding == "utf-16" else encoding.removesuffix("-sig"))
    path = tmp_path / "sheet.ipynb"
    path.write_bytes(notebook("café").encode(encoding).replace(word, stray + word))
    work = read(path)
    assert (work.student, work.cells[-1].splitlines()[-1]) == ("1001", "x = 1")


def test_the_sample_shows_what_is_not_ascii_however_late_it_comes():
    data = ("Ann\n" * 500 + "x" * 500 + "王芳\x1b[2J\n").encode("gbk")
    assert f'gbk: "{"x" * 20}王芳"' in decode(data, "gbk").note


def test_a_page_reads_traces_without_chardet():
    program = """if True:
        import sys
        from redislab.caching import parse_trace
        sys.platform = "emscripten"
        for encoding in ("utf-8", "utf-16", "cp1252"):
            assert list(parse_trace("café\\ncafè\\ncafé\\n".encode(encoding))) == [0, 1, 0]
        assert list(parse_trace(bytes(8) + b"\\xff" + bytes(3))) == [0, 0, 1]
        assert "chardet" not in sys.modules
    """
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
