"""Tests of the ACL file, on redislab and on real Redis."""

import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path

import pytest

from tests.servers import Address, Wire, free_port, our_server, real_server

ServerFactory = Callable[..., AbstractContextManager[Address]]
ACL_FILE_TEXT = """
user alice on >secret ~cached:* &* +@all -flushall

  user bob off nopass %R~* +get (+set ~own:*)
user default on nopass ~* &* +@all
"""
INVALID_FILES = (
    "alice on\n",
    "user\n",
    "user a b c\n",
    "user a on\nuser a off\n",
    "user a +nosuch +@none ~* ~x &\n",
    "user a ~* ~x\nuser b (+get\nuser c >\n",
    "user a on +get|x +config|none #abc\n",
)


@pytest.fixture(params=["ours", pytest.param("real", marks=pytest.mark.redis)])
def start_server(request: pytest.FixtureRequest) -> ServerFactory:
    """The function that starts a server: ours or real Redis, in turn."""
    return our_server if request.param == "ours" else real_server


@pytest.fixture
def acl_file(tmp_path: Path) -> Iterator[Path]:
    path = tmp_path / "users.acl"
    path.write_text(ACL_FILE_TEXT)
    return path


def call_for_strings(wire: Wire, *words: bytes) -> list[bytes | None]:
    """Send a command and return the items of its array reply as bytes."""
    return [item.text for item in wire.call(*words).items or ()]


def test_acl_save_and_load_round_trip(start_server: ServerFactory, acl_file: Path) -> None:
    with start_server("--aclfile", str(acl_file)) as server, Wire(server) as wire:
        assert call_for_strings(wire, b"ACL", b"USERS") == [b"alice", b"bob", b"default"]
        assert wire.call(b"ACL", b"SETUSER", b"carol", b"on", b">word", b"+ping").text == b"OK"
        assert wire.call(b"ACL", b"SAVE").text == b"OK"
        saved = acl_file.read_text()
        assert saved.splitlines()[-2].startswith("user carol on #")
        assert [path.name for path in acl_file.parent.iterdir()] == ["users.acl"]
        lines = call_for_strings(wire, b"ACL", b"LIST")
        assert wire.call(b"ACL", b"DELUSER", b"alice").text == b"1"
        with Wire(server) as carol:
            assert carol.call(b"AUTH", b"carol", b"word").text == b"OK"
            assert wire.call(b"ACL", b"LOAD").text == b"OK"
            with pytest.raises(ConnectionError):
                carol.call(b"PING")
        assert call_for_strings(wire, b"ACL", b"LIST") == lines
        with Wire(server) as alice:
            assert alice.call(b"AUTH", b"alice", b"secret").text == b"OK"
            assert alice.call(b"ACL", b"LOAD").text == b"OK"
            with pytest.raises(ConnectionError):
                alice.call(b"PING")


def test_invalid_acl_file_changes_nothing(start_server: ServerFactory, acl_file: Path) -> None:
    with start_server("--aclfile", str(acl_file)) as server, Wire(server) as wire:
        before = call_for_strings(wire, b"ACL", b"LIST")
        for content in INVALID_FILES:
            acl_file.write_text(content)
            assert wire.call(b"ACL", b"LOAD").is_error
            assert call_for_strings(wire, b"ACL", b"LIST") == before


@pytest.mark.redis
@pytest.mark.parametrize("content", INVALID_FILES)
def test_acl_load_errors_match_redis(acl_file: Path, content: str) -> None:
    errors = []
    for start in (real_server, our_server):
        acl_file.write_text(ACL_FILE_TEXT)
        with start("--aclfile", str(acl_file)) as server, Wire(server) as wire:
            wire.call(b"PING")  # the port opens before the file is read
            acl_file.write_text(content)
            errors.append(wire.call(b"ACL", b"LOAD").text)
            acl_file.unlink()
            errors.append(wire.call(b"ACL", b"LOAD").text)
    assert errors[:2] == errors[2:]


@pytest.mark.redis
def test_invalid_acl_file_aborts_startup(acl_file: Path) -> None:
    def exit_code_and_error(program: list[str], *options: str) -> tuple[int, str]:
        argv = [*program, "--port", str(free_port()), "--aclfile", str(acl_file), *options]
        done = subprocess.run(argv, capture_output=True, check=False, text=True)
        (line,) = [each for each in done.stdout.splitlines() if "ACL" in each]
        return done.returncode, line.split(" # ")[1]

    our_program = [sys.executable, "-m", "redislab", "server"]
    for content in (None, "user a on\nuser a on\n", ACL_FILE_TEXT):
        if content is None:
            acl_file.unlink()
        else:
            acl_file.write_text(content)
        options = ("--user", "x on") if content == ACL_FILE_TEXT else ()
        assert exit_code_and_error(our_program, *options) == exit_code_and_error(
            ["redis-server"], *options
        )
