"""Lua in WebAssembly, under Pyodide and Node.js, against lupa."""

import json
from pathlib import Path
from zipfile import ZipFile

import pytest

from book.tools.runtime import bundle
from book.tools.runtime.alive import lua_archive
from tests.browser import lua_programs
from tests.browser.packages import RUNTIME
from tests.browser.test_pyodide import ROOT, run_command
from tests.differential.harness import read_cases

pytestmark = [pytest.mark.end_to_end, pytest.mark.node, pytest.mark.timeout(300)]

HERE = Path(__file__).parent
SCRIPTING_COMMANDS = (b"EVAL", b"FCALL", b"FUNCTION", b"SCRIPT")
SCRIPTING_CALLS_MIN = 1000

# What could go wrong only in WebAssembly: bytes, numbers beyond 32 bits, and long lists.
EVERY_BYTE = bytes(range(256))
FORMATS = (
    *("%d", "%i", "%5d", "%-22d|", "%022d", "%+d", "%.15d", "%u"),
    *("%o", "%#o", "%x", "%#X", "%#020x", "%%d%d", "%s", "%.0f"),
)
NUMBERS = (
    *("0", "-1", "-0.5", "2^31", "-2^31-1", "1735689600123.9"),
    *("2^53", "2^63", "-2^63", "2^64", "1/0", "'4294967296'"),
)


def script(source, *arguments):
    return (b"EVAL", source.encode("latin-1"), b"0", *arguments)


PLATFORM_CALLS = [
    script("return {ARGV[1], ARGV[2]:reverse(), #ARGV[2]}", EVERY_BYTE, EVERY_BYTE * 99),
    script("redis.call('set', ARGV[1], ARGV[1]) return redis.call('get', ARGV[1])", EVERY_BYTE),
    script("return cmsgpack.unpack(cmsgpack.pack(ARGV[1]))", EVERY_BYTE),
    script("return '\xff\xfe'"),
    script("return redis.call('rpush', 'long', unpack(ARGV))", *[b"x"] * 7900),
    script("return #ARGV", *[b"x"] * 9000),
    script("return coroutine.wrap(function() return redis.call('echo', 'in') end)()"),
    *(script(f"return {{{n}, tostring({n}), redis.call('echo', {n})}}") for n in NUMBERS),
    *(script(f"return string.format('{form}', {n})") for form in FORMATS for n in NUMBERS),
    *(
        script(f"return tostring(tonumber('{numeral}', {base}))")
        for numeral in ("ff", "123456789abc", " 0x100000000 ", "-1", "f" * 17, "1" * 40, "z")
        for base in (2, 16, 36)
    ),
]

KILLED = "Script killed: it ran for more than 0.3 seconds in the browser"
RUNAWAY_SCRIPTS = {
    "while true do end": KILLED,
    "while true do redis.call('ping') end": KILLED,
    "while true do pcall(function() while true do end end) end": KILLED,
    "local function f() while true do end end while true do xpcall(f, f) end": KILLED,
    "local function f() return 1 + f() end return f()": "stack overflow",
    "local function f() string.gsub('a', 'a', f) end f()": "stack overflow",
    "return string.find(('a'):rep(1e6), ('a?'):rep(1e6))": "call stack",
}

PROGRAM = """
import json, pathlib
import lua_programs
from book.alive import lua

attempts = []
def download():
    attempts.append(1)
    if len(attempts) == 1:
        raise ConnectionError
    return pathlib.Path("/packages/lua.bin").read_bytes()

lua.install(download)
given = json.loads(pathlib.Path("/packages/given.json").read_text())
found = {"plain": lua_programs.raw_replies([["PING\\r\\n", "INFO\\r\\n"]]), "before": len(attempts)}
found["offline"] = lua_programs.each_then_another(["return 2"])
found["locks"] = lua_programs.locks()
found["replies"] = lua_programs.raw_replies(given["cases"])
found["alive"] = lua_programs.objects_after_garbage_collection()
lua.SCRIPT_SECONDS_MAX = 0.3
found["runaway"] = lua_programs.each_then_another(given["runaway"])
import pyodide_hangs
found["hangs"] = pyodide_hangs.OUTCOMES
json.dumps(found | {"downloads": len(attempts)})
"""


def is_scripting(words):
    return words[0].upper().startswith(SCRIPTING_COMMANDS)


def waits_for_the_clock(words):
    """Whether a script loops until TIME changes, which never happens during a command in sim."""
    return any(b"while true do local u = redis.call('time')" in word for word in words)


def conversations():
    """Return every differential case that uses scripts, in both protocols, and PLATFORM_CALLS."""
    cases = [case for case in read_cases() if any(is_scripting(each.words) for each in case.calls)]
    return [PLATFORM_CALLS] + [
        [(b"HELLO", b"%d" % protocol), (b"FLUSHALL",)]
        + [
            call.words
            for call in case.calls
            if call.protocol in {None, protocol} and not waits_for_the_clock(call.words)
        ]
        for protocol in (2, 3)
        for case in cases
    ]


def encoded(cases):
    def request(words):
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)

    return [[request(words).decode("latin-1") for words in calls] for calls in cases]


@pytest.fixture(scope="module")
def cases():
    return conversations()


@pytest.fixture(scope="module")
def in_pyodide(tmp_path_factory, cases):
    """Run PROGRAM with the packages that the website's lock file pins, and return its findings."""
    source, modules = ROOT / "book" / "alive", RUNTIME.require() / "node_modules"
    files = bundle.own_files(ROOT) | bundle.installed_files(bundle.library_distributions())
    files["lua.bin"] = lua_archive(source, modules)
    files["lua_programs.py"] = (HERE / "lua_programs.py").read_bytes()
    files["pyodide_hangs.py"] = (HERE / "pyodide_hangs.py").read_bytes()
    given = {"cases": encoded(cases), "runaway": list(RUNAWAY_SCRIPTS)}
    files["given.json"] = json.dumps(given).encode()
    folder = tmp_path_factory.mktemp("lua")
    with ZipFile(folder / "packages.zip", "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    (folder / "program.py").write_text(PROGRAM, encoding="utf-8")
    pyodide = modules / "pyodide"
    printed = run_command(
        "node", HERE / "pyodide_lab.mjs", pyodide, folder / "program.py", folder / "packages.zip"
    )
    return json.loads(printed.rstrip("\n").rpartition("\n")[2])


def test_every_script_of_the_differential_tests_gets_the_same_bytes_as_with_lupa(
    in_pyodide, cases, record_property
):
    expected = lua_programs.raw_replies(encoded(cases))
    compared = [
        (words, with_lupa, with_webassembly)
        for case in zip(cases, expected, in_pyodide["replies"], strict=True)
        for words, with_lupa, with_webassembly in zip(*case, strict=True)
    ]
    answered = [words for words, reply, _ in compared if is_scripting(words) and reply]
    record_property("scripting calls", len(answered))
    assert len(answered) >= SCRIPTING_CALLS_MIN
    different = [f"{w!r:.200}: {a!r:.200} != {b!r:.200}" for w, a, b in compared if a != b]
    assert not different, "\n".join(different)


def test_redis_py_locks_work_and_leave_the_same_history_as_with_lupa(in_pyodide):
    assert in_pyodide["locks"][:2] == [[False, 15, 0, "expired"], [False, 15, 0]]
    assert in_pyodide["locks"] == lua_programs.locks()


def test_interpreter_is_downloaded_for_the_first_script_and_again_only_after_a_failure(in_pyodide):
    assert in_pyodide["plain"][0][0] == "+PONG\r\n"
    assert in_pyodide["before"] == 0
    [[failed, retried]] = in_pyodide["offline"]
    assert "the Lua interpreter could not be loaded" in failed
    assert retried == "(integer) 1"
    assert in_pyodide["downloads"] == 2


def test_runaway_scripts_end_with_an_error_and_the_next_script_runs(in_pyodide):
    for cause, (error, after) in zip(RUNAWAY_SCRIPTS.values(), in_pyodide["runaway"], strict=True):
        assert error.startswith("(error) ERR")
        assert cause in error
        assert after == "(integer) 1"


def test_python_objects_are_freed_when_lua_has_collected_them(in_pyodide):
    assert in_pyodide["alive"] == 1


def test_hanging_cache_code_is_interrupted(in_pyodide):
    """This needs no Lua, but shares the start of Pyodide."""
    outcomes = in_pyodide["hangs"]
    assert len(outcomes) == 3
    assert outcomes == {name: f"{name}() never finishes" for name in outcomes}
