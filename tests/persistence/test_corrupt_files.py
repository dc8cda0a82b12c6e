"""Corrupt files are rejected with Redis's log messages and exit code, and stay unchanged."""

import re
from pathlib import Path

import pytest

from redislab.server.persistence.manifest import ManifestError, parse
from redislab.wire.rdb import writer
from redislab.wire.rdb.strings import string
from redislab.wire.resp import request
from tests.persistence.scenarios import log_lines
from tests.persistence.server_process import ServerKind, server

pytestmark = [pytest.mark.redis, pytest.mark.timeout(120)]

RDB_OPTIONS = ("--save", "900 1")
AOF_OPTIONS = ("--save", "", "--appendonly", "yes")
STRICT_AOF_OPTIONS = (*AOF_OPTIONS, "--aof-load-truncated", "no")
AOF_PATH_PREFIX = "appendonlydir/appendonly.aof"
MANIFEST_LINE = b"file appendonly.aof.1.incr.aof seq 1 type i\n"
SET_COMMANDS = b"".join(request((b"SET", b"key%d" % n, b"value")) for n in range(5))


def build_rdb(*keys: bytes) -> bytes:
    pieces = [writer.header(), writer.database_head(0, len(keys), 0)]
    pieces += [writer.key_head(0, key, None, None, None) + string(b"value") for key in keys]
    return b"".join(writer.in_chunks(pieces))


GOOD_RDB = build_rdb(b"one", b"two", b"three")


def increments(*contents: bytes) -> dict[str, bytes]:
    """Return the files of an AOF that consists of these increments."""
    lines = (
        b"file appendonly.aof.%d.incr.aof seq %d type i\n" % (n, n)
        for n in range(1, len(contents) + 1)
    )
    files = {f"{AOF_PATH_PREFIX}.{n}.incr.aof": data for n, data in enumerate(contents, 1)}
    return {f"{AOF_PATH_PREFIX}.manifest": b"".join(lines)} | files


def aof_with_base(
    base: bytes, increment: bytes = SET_COMMANDS, suffix: str = "rdb"
) -> dict[str, bytes]:
    line = f"file appendonly.aof.1.base.{suffix} seq 1 type b\n".encode()
    files = {
        f"{AOF_PATH_PREFIX}.manifest": line + MANIFEST_LINE,
        f"{AOF_PATH_PREFIX}.1.incr.aof": increment,
    }
    return files | {f"{AOF_PATH_PREFIX}.1.base.{suffix}": base}


REJECTED_FILE_CASES: dict[str, tuple[dict[str, bytes], tuple[str, ...]]] = {
    "not an RDB file": ({"dump.rdb": b"hello, world"}, RDB_OPTIONS),
    "an empty rdb": ({"dump.rdb": b""}, RDB_OPTIONS),
    "truncated header": ({"dump.rdb": b"REDIS00"}, RDB_OPTIONS),
    "a later version": ({"dump.rdb": b"REDIS0099" + GOOD_RDB[9:]}, RDB_OPTIONS),
    "truncated RDB": ({"dump.rdb": GOOD_RDB[:30]}, RDB_OPTIONS),
    "a wrong checksum": ({"dump.rdb": GOOD_RDB[:-8] + b"foobar00"}, RDB_OPTIONS),
    "an unknown type": (
        {"dump.rdb": GOOD_RDB.replace(b"\x00\x03two", b"\x77\x03two")},
        RDB_OPTIONS,
    ),
    "database index out of range": (
        {"dump.rdb": GOOD_RDB.replace(b"\xfe\x00", b"\xfe\x20")},
        RDB_OPTIONS,
    ),
    "garbage between commands": (increments(SET_COMMANDS + b"!!!" + SET_COMMANDS), AOF_OPTIONS),
    "argument without a length": (increments(SET_COMMANDS + b"*1\r\nPING\r\n"), AOF_OPTIONS),
    "zero argument count": (increments(SET_COMMANDS + b"*0\r\n"), AOF_OPTIONS),
    "an unknown command": (increments(request((b"BLA", b"x"))), AOF_OPTIONS),
    "an unknown subcommand": (increments(request((b"CONFIG", b"bla", b"x"))), AOF_OPTIONS),
    "truncated command": (increments(SET_COMMANDS[:-3]), STRICT_AOF_OPTIONS),
    "truncated transaction": (
        increments(SET_COMMANDS + request((b"MULTI",)) + SET_COMMANDS),
        STRICT_AOF_OPTIONS,
    ),
    "truncated command in an earlier file": (
        increments(SET_COMMANDS[:-3], SET_COMMANDS),
        AOF_OPTIONS,
    ),
    "truncated transaction in an earlier file": (
        increments(SET_COMMANDS + request((b"MULTI",)), SET_COMMANDS),
        AOF_OPTIONS,
    ),
    "truncated RDB base": (aof_with_base(GOOD_RDB[:30]), AOF_OPTIONS),
    "a base with a wrong checksum": (aof_with_base(GOOD_RDB[:-8] + b"foobar00"), AOF_OPTIONS),
    "a base of a later version": (aof_with_base(b"REDIS0099" + GOOD_RDB[9:]), AOF_OPTIONS),
    "truncated command base": (aof_with_base(SET_COMMANDS[:-3], suffix="aof"), AOF_OPTIONS),
    "missing incremental file": ({f"{AOF_PATH_PREFIX}.manifest": MANIFEST_LINE}, AOF_OPTIONS),
    "missing base file": (dict(list(aof_with_base(b"").items())[:2]), AOF_OPTIONS),
}
# Redis truncates these files, and logs that, before noticing that others follow; redislab does not.
TRUNCATED_CASES = {
    "truncated command in an earlier file",
    "truncated transaction in an earlier file",
} | {"truncated command base"}
TRUNCATION_LOG = re.compile("Truncating the AOF|loaded anyway")


def failed_start(
    kind: ServerKind, folder: Path, files: dict[str, bytes], options: tuple[str, ...]
) -> tuple[int, list[str], dict[str, bytes]]:
    """Start a server on files it must reject; return its exit code, log and files."""
    with server(kind, folder, *options) as instance:
        for name, data in files.items():
            path = folder / name
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(data)
        code = instance.run_until_exit()
        left = {name: (folder / name).read_bytes() for name in files}
        return code, log_lines(instance), left


@pytest.mark.parametrize("name", REJECTED_FILE_CASES)
def test_corrupt_files_are_rejected_like_redis(name: str, tmp_path: Path) -> None:
    files, options = REJECTED_FILE_CASES[name]
    real = failed_start("real", tmp_path / "real", files, options)
    ours = failed_start("ours", tmp_path / "ours", files, options)
    if name in TRUNCATED_CASES:
        assert ours[1] == [line for line in real[1] if not TRUNCATION_LOG.search(line)]
    elif "base" in name:
        # Redis runs its checker on a path in the wrong directory.
        assert ours[1][: len(real[1])] == real[1]
    else:
        assert ours[1] == real[1]
    assert ours[0] == real[0] == 1
    assert ours[2] == files
    assert (real[2] == files) == (name not in TRUNCATED_CASES)


def test_duplicate_key_in_rdb_file_aborts_startup(tmp_path: Path) -> None:
    files = {"dump.rdb": build_rdb(b"same", b"same")}
    code, log, left = failed_start("ours", tmp_path, files, RDB_OPTIONS)
    assert (code, left) == (1, files)
    assert log[-1] == "M # RDB has duplicated key 'same' in DB N"  # Redis panics after this


BAD_MANIFESTS = {
    "empty": b"",
    "no final newline": MANIFEST_LINE[:-1],
    "an empty line": MANIFEST_LINE + b"\n",
    "a blank line": b"  \n" + MANIFEST_LINE,
    "too few fields": b"file appendonly.aof.1.incr.aof seq 1\n",
    "odd number of fields": MANIFEST_LINE[:-1] + b" more\n",
    "non-numeric sequence number": b"file appendonly.aof.1.incr.aof seq x type i\n",
    "a path": b"file ../appendonly.aof.1.incr.aof seq 1 type i\n",
    "an unknown type": b"file appendonly.aof.1.incr.aof seq 1 type x\n",
    "two bases": b"file a seq 1 type b\nfile b seq 2 type b\n",
    "decreasing sequence numbers": b"file a seq 2 type i\nfile b seq 1 type i\n",
    "a long line": b"file " + b"x" * 1100 + b" seq 1 type i\n",
    "unterminated quote": b'file "a seq 1 type i\n',
    "garbage": bytes(range(256)),
    "NUL byte": b"file a\0 seq 1 type i\n",
}
GOOD_MANIFESTS = {
    "a comment": b"# comment\n" + MANIFEST_LINE,
    "upper case": MANIFEST_LINE.replace(b"file", b"FILE").replace(b"seq", b"SEQ"),
    "quotes": b'file "appendonly.aof.1.incr.aof" seq 1 type i\n',
    "unknown extra fields": MANIFEST_LINE[:-1] + b" later version\n",
    "tabs and CRLF": MANIFEST_LINE.replace(b" ", b"\t").replace(b"\n", b"\r\n"),
    "history": b"file gone seq 1 type h\n" + MANIFEST_LINE,
}


@pytest.mark.parametrize("name", BAD_MANIFESTS)
def test_invalid_manifests_are_rejected_like_redis(name: str, tmp_path: Path) -> None:
    files = increments(SET_COMMANDS) | {f"{AOF_PATH_PREFIX}.manifest": BAD_MANIFESTS[name]}
    real = failed_start("real", tmp_path / "real", files, AOF_OPTIONS)
    with pytest.raises(ManifestError) as bad:
        parse(BAD_MANIFESTS[name])
    assert any(str(bad.value) in line for line in real[1]), (str(bad.value), real[1])
    shown = bad.value.line
    assert (shown is not None) == any("at line" in line for line in real[1]), (shown, real[1])
    assert real[0] == 1


def test_invalid_manifest_aborts_startup(tmp_path: Path) -> None:
    files = increments(SET_COMMANDS) | {
        f"{AOF_PATH_PREFIX}.manifest": BAD_MANIFESTS["decreasing sequence numbers"]
    }
    real = failed_start("real", tmp_path / "real", files, AOF_OPTIONS)
    assert failed_start("ours", tmp_path / "ours", files, AOF_OPTIONS) == real


@pytest.mark.parametrize("name", GOOD_MANIFESTS)
def test_valid_manifests_are_parsed(name: str, tmp_path: Path) -> None:
    manifest = parse(GOOD_MANIFESTS[name])
    assert [file.name for file in manifest.increments] == ["appendonly.aof.1.incr.aof"]
    with server("real", tmp_path, *AOF_OPTIONS) as instance:
        for path, data in increments(SET_COMMANDS).items():
            (tmp_path / path).parent.mkdir(exist_ok=True)
            (tmp_path / path).write_bytes(data)
        (tmp_path / f"{AOF_PATH_PREFIX}.manifest").write_bytes(GOOD_MANIFESTS[name])
        assert instance.start().text("DBSIZE") == "5"


def test_file_names_with_special_characters_are_quoted() -> None:
    manifest = parse(MANIFEST_LINE).with_base('na"me of it', "rdb").with_increment("x\ty")
    assert manifest.text() == (
        'file "na\\"me of it.1.base.rdb" seq 1 type b\n'
        "file appendonly.aof.1.incr.aof seq 1 type i\n"
        'file "x\\ty.2.incr.aof" seq 2 type i\n'
    )
    assert parse(manifest.text().encode()) == manifest
