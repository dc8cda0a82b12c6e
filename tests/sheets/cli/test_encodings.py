"""A table that isn't Unicode is asked about, once. Other guesses are shown."""

import argparse
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from redislab.caching.eviction import command as cache_size
from redislab.cli import main
from redislab.sheets.cli import command as sheets
from redislab.sheets.roster.classlist import read_roster
from redislab.sheets.roster.table import TableError
from redislab.sheets.submissions.submission import read
from redislab.textfiles import EncodingError, decode, decode_table
from tests.sheets.sample_submissions import notebook_json
from tests.sheets.students import COURSE_KEY

NAMES = {
    "gbk": ["王芳", "李娜", "张伟"],
    "big5": ["陳怡君", "林志豪", "黃雅婷"],
    "cp1250": ["Łukasz Wójcik", "Michał Dąbrowski", "Jiří Dvořák"],
    "cp1252": ["Jörg Müller", "José García", "Zoë Lefèvre"],
    "cp1251": ["Иван Петров", "Анна Смирнова", "Юлия Попова"],
    "mac-roman": ["Jörg Müller", "José García", "François Lefèvre"],
    "cp932": ["髙橋 一郎", "佐藤 花子", "鈴木 太郎"],
}
OVERRIDES = "student,sheet,question,points,file,reason\n"
WESTERN = ["Inés Muñoz", "Raúl Ibáñez", "Ana Peña"]  # which chardet takes for cp1250


def table(names, encoding):
    rows = "".join(f"{1001 + at},{name}\n" for at, name in enumerate(names))
    return f"Student ID,Name\n{rows}".encode(encoding)


def choices(question):
    return dict(re.findall(r"^  --encoding (\S+) +(.+)$", str(question), re.MULTILINE))


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("encoding", NAMES)
def test_the_question_shows_a_name_beside_the_option_that_reads_it(encoding, count):
    names = NAMES[encoding][:count]
    data = table(names, encoding)
    with pytest.raises(EncodingError) as question:
        decode_table(data, None)
    offered, words = choices(question.value), " ".join(names).split()
    assert len(set(offered.values())) == len(offered) > 1
    (option,) = (x for x, shown in offered.items() if set(shown.split()) <= set(words))
    assert decode_table(data, option).content == data.decode(encoding)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32"])
@pytest.mark.parametrize("remembered", [None, "gbk"])
def test_unicode_needs_no_question(encoding, remembered):
    data = table(["Ann", "Jörg Müller", "José García"], encoding)
    assert decode_table(data, remembered).content == data.decode(encoding)


@pytest.fixture
def make(tmp_path, monkeypatch, capsys):
    """Run `make` in a new course, and return its error, or else the names on the sheets."""
    monkeypatch.chdir(tmp_path)

    def run(names, encoding, *options):
        Path("class.csv").write_bytes(table(names, encoding))
        if main(["sheets", "make", "5", *CLASS, "--out", "made", *options]):
            return capsys.readouterr().err
        made = "".join(str(json.loads(x.read_bytes())) for x in Path("made").glob("*.ipynb"))
        return [name for name in names if name in made]

    return run


def test_turkish_is_not_taken_for_icelandic():
    with pytest.raises(EncodingError) as question:
        decode_table(table(["Jörg Müller", "José García", "Can Y\u0131lmaz"], "cp1254"), None)
    assert any("Y\u0131lmaz" in each for each in choices(question.value).values())


def test_the_first_make_asks_and_the_course_remembers(make):
    offered = choices(make(WESTERN, "cp1252"))
    assert "ñ" in offered["cp1252"]
    assert "ń" in offered["cp1250"]
    assert not Path("course.key").exists()
    assert make(WESTERN, "cp1252", "--encoding", "cp1252") == WESTERN
    joined = [*WESTERN, "Zoë Lefèvre"]
    assert make(joined, "cp1252") == joined


def test_a_western_list_is_offered_the_encoding_that_also_reads_later_names(make):
    assert choices(make(["Jörg Müller"], "cp1252"))["cp1252"] == "Jörg Müller"


def test_a_later_option_replaces_a_wrong_answer(make):
    assert make(WESTERN, "cp1252", "--encoding", "cp1250") == []
    assert make(WESTERN, "cp1252", "--encoding", "cp1252") == WESTERN
    assert make(WESTERN, "cp1252") == WESTERN


def test_an_answer_that_led_to_an_error_is_not_remembered(make):
    assert make(["Ann"], "utf-8") == ["Ann"]
    assert "not valid gbk" in make(["José"], "cp1252", "--encoding", "gbk")
    assert "no column" in make(["王芳"], "gbk", "--encoding", "gbk", "--id-column", "nothing")
    assert "gb18030" in choices(make(["王芳"], "gbk"))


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


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("command", "file"), [(name, file) for name in COMMANDS for file in COMMANDS[name][1]]
)
def test_an_encoding_is_asked_for_or_shown(tmp_path, monkeypatch, capsys, command, file):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "course.key").write_text(COURSE_KEY, encoding="utf-8")

    def notes(encoding, *options):
        for name, text in FILES.items():
            (tmp_path / name).write_text(text("Müller"), encoding if name == file else "utf-8")
        main([*command.split(), *COMMANDS[command][0], *options])
        output = capsys.readouterr()
        if "redislab" in output.err:
            return choices(output.err)
        return [part.partition(". If")[0] for part in output.out.split("Decoded as ")[1:]]

    assert notes("utf-8") == notes("utf-16") == []
    if file.endswith(".csv"):
        assert "Müller" in notes("cp1252").values()
    else:
        assert notes("cp1252") in (['cp1252: "Müller"'], ['cp1250: "Müller"'])
    assert notes("cp850", "--encoding", "cp850") == ['cp850: "Müller"']
    if file.endswith(".csv"):
        assert notes("cp850") == ['cp850: "Müller"']


@pytest.mark.parametrize("name", ["klingon", "hex", "rot13", ""])
def test_an_unknown_encoding_is_refused(capsys, name):
    with pytest.raises(SystemExit):
        main(["cache-size", "trace.txt", "--encoding", name])
    assert "unknown encoding" in capsys.readouterr().err


def test_an_encoding_that_does_not_fit_is_refused_with_the_line(tmp_path):
    path = tmp_path / "class.csv"
    path.write_text("ID,Name\n1,Ann\n2,José\n", "cp1252")
    with pytest.raises(TableError, match=r"class\.csv: line 3 is not valid gbk"):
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
