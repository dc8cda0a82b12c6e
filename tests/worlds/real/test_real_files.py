"""Reading the logs and data files of real programs while they are running."""

import _strptime
import calendar
import socket
from datetime import datetime
from pathlib import Path

import pytest

from redislab.labs.core.lost_writes import MasterTerm
from redislab.labs.sentinel.writer import master_history_from_logs
from redislab.worlds.base import LogLine, WorldError
from redislab.worlds.real import datafiles
from redislab.worlds.real.datafiles import read_files
from redislab.worlds.real.logs import parse_log_time

GERMAN_MONTHS = [
    "",
    *["Jan", "Feb", "Mär", "Apr", "Mai", "Jun", "Jul", "Aug", "Sep", "Okt", "Nov", "Dez"],
]
ENGLISH_MONTHS = [
    "Jan",
    "Feb",
    "Mar",
    "Apr",
    "May",
    "Jun",
    "Jul",
    "Aug",
    "Sep",
    "Oct",
    "Nov",
    "Dec",
]


@pytest.mark.parametrize("month", range(1, 13))
def test_logs_are_read_in_any_locale(monkeypatch, month):
    monkeypatch.setattr(calendar, "month_abbr", GERMAN_MONTHS)
    monkeypatch.setattr(_strptime, "_getlang", lambda: ("de_DE", "UTF-8"))
    with pytest.raises(ValueError, match="Dec"):
        datetime.strptime("Dec", "%b")  # noqa: DTZ007 - checks that strptime uses the locale
    line = f"4711:M 23 {ENGLISH_MONTHS[month - 1]} 2026 09:00:00.125 * Ready to accept connections"
    assert parse_log_time(line) == datetime(2026, month, 23, 9, 0, 0, 125_000).timestamp()  # noqa: DTZ001


def test_line_without_timestamp_parses_as_none():
    assert parse_log_time("[2026-11-23 09:00:00.125] nc.c:187 nutcracker-0.5.0 built") is not None
    for line in ("", "# Server initialized", "4711:M 23 Mär 2026 09:00:00.125 * Ready", "  _._  "):
        assert parse_log_time(line) is None


def test_files_are_reread_if_one_is_deleted_during_the_read(tmp_path, monkeypatch):
    (tmp_path / "sub").mkdir()
    for name in ("sub/1.aof", "manifest", "redis.log"):
        (tmp_path / name).write_text(name, encoding="utf-8")
    read = Path.read_bytes
    reads = []

    def read_while_files_change(path):
        reads.append(path.name)
        if path.name == "manifest":  # read first; then the node switches to another file
            (tmp_path / "sub" / "1.aof").unlink(missing_ok=True)
            (tmp_path / "sub" / "2.aof").write_text("new", encoding="utf-8")
        return read(path)

    monkeypatch.setattr(Path, "read_bytes", read_while_files_change)
    found = read_files(tmp_path, {"redis.log"})
    assert found == {"manifest": b"manifest", "sub/2.aof": b"new"}
    assert reads == ["manifest", "manifest", "2.aof"]
    assert read_files(tmp_path / "none", ()) == {}


def test_non_regular_files_are_skipped(tmp_path):
    (tmp_path / "dangling").symlink_to(tmp_path / "nowhere")
    (tmp_path / "dump.rdb").write_bytes(b"REDIS")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(tmp_path / "redis.sock"))
        assert read_files(tmp_path, ()) == {"dump.rdb": b"REDIS"}


def test_constantly_changing_files_raise_an_error(tmp_path, monkeypatch):
    (tmp_path / "a").touch()
    monkeypatch.setattr(Path, "lstat", lambda path: path.with_name("gone").stat())
    monkeypatch.setattr(datafiles, "READ_ATTEMPTS_MAX", 3)
    with pytest.raises(WorldError, match="change faster than they can be read"):
        read_files(tmp_path, ())


@pytest.mark.parametrize("word", ["MASTER", "PRIMARY"])
def test_promotion_is_detected_in_redis_and_valkey_logs(word):
    stamp = "23 Nov 2026 09:00:00.125"
    logs = {
        "redis-1": [LogLine(9.0, f"1:S {stamp} * REPLICAOF 127.0.0.1:2 enabled (user request)")],
        "redis-2": [LogLine(5.0, f"2:M {stamp} * {word} MODE enabled (user request from 'id=3')")],
    }
    found = master_history_from_logs("redis-1", logs, [], {"127.0.0.1:2": "redis-2"})
    assert found == [MasterTerm(0.0, "redis-1", 9.0, "redis-2"), MasterTerm(5.0, "redis-2")]
