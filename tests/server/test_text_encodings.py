"""Tests of encodings, line endings and typographic quotes in configs, ACL files and scenarios."""

import codecs
import json
from collections.abc import Callable
from pathlib import Path

import pytest

from redislab.chaos.schedule import Schedule
from redislab.labs.scenarios.scenario import Scenario
from redislab.ring.proxy.conf import ConfError, read_conf
from redislab.sentinel.configfile import SentinelConfig
from redislab.server.access.file import AclFileError, _load
from redislab.server.configuration.config import Config, ConfigError
from redislab.server.configuration.rewrite import SIGNATURE, rewrite_file
from redislab.server.configuration.value_types import to_bytes
from redislab.server.files import FileSystem
from redislab.server.main import environment
from redislab.server.node import Node
from redislab.worlds.address_plans import LOOPBACK

REDIS_CONF = 'timeout 7\nrequirepass gehéim\nsave 900 1\nuser amy on ">pé" ~* +@all\n'
SENTINEL_CONF = "port 7\nsentinel monitor m 127.0.0.1 1 2\nsentinel auth-pass m gehéim\n"
ACL_FILE_TEXT = "user amy on >gehéim ~* +@all\nuser bob on >x\n"
NUTCRACKER_YML = """alpha:
  listen: 127.0.0.1:22121
  redis: true
  redis_auth: gehéim
  servers:
   - 127.0.0.1:7601:1 é
"""
SCENARIO_JSON = """{"version": 1,
 "seed": 7, "setup": {"config": {"requirepass": "gehéim"}},
 "actions": []}
"""

# Functions that encode text as various editors and shells save it.
ENCODERS: dict[str, Callable[[str], bytes]] = {
    "unchanged": str.encode,
    "Notepad, UTF-8 with BOM": lambda text: codecs.BOM_UTF8 + text.encode(),
    "Windows": lambda text: text.replace("\n", "\r\n").encode(),
    "an old editor": lambda text: text.replace("\n", "\r").encode(),
    "a web page": lambda text: text.replace(" ", "\u00a0").encode(),
    "a chat": lambda text: ("\u200b" + text.replace("\n", "\u200e\n")).encode(),
}


@pytest.fixture(params=ENCODERS.values(), ids=list(ENCODERS))
def encode_text(request: pytest.FixtureRequest) -> Callable[[str], bytes]:
    encoder: Callable[[str], bytes] = request.param
    return encoder


def node_with_acl_file(tmp_path: Path, users: bytes) -> Node:
    (tmp_path / "users.acl").write_bytes(users)
    config = Config.from_args(["--aclfile", "users.acl"], directory=str(tmp_path))
    return Node(config, environment(lambda _: None, "node"))


def test_every_parser_accepts_utf8_as_editors_save_it(
    encode_text: Callable[[str], bytes], tmp_path: Path
) -> None:
    file = tmp_path / "redis.conf"
    file.write_bytes(encode_text(REDIS_CONF))
    for config in (
        Config.from_args(["redis.conf"], directory=str(tmp_path)),
        Config.from_args(["-"], stdin=lambda: encode_text(REDIS_CONF)),
        Config.from_args(["--include", str(file)]),
        Config.from_text(encode_text(REDIS_CONF)),
    ):
        assert (config.timeout, config.requirepass, config.save) == (7, "gehéim", ((900, 1),))
        assert config.users == [[b"amy", b"on", ">pé".encode(), b"~*", b"+@all"]]
        assert not config.notes[1:]

    watched = SentinelConfig.from_text(encode_text(SENTINEL_CONF)).initial_state(0).masters["m"]
    assert (watched.quorum, watched.auth_pass) == (2, "gehéim")

    node = node_with_acl_file(tmp_path, encode_text(ACL_FILE_TEXT))
    _load(node)
    assert list(node.acl.users) == [b"default", b"amy", b"bob"]
    assert node.acl.users[b"amy"].accepts("gehéim".encode())

    (pool,) = read_conf(encode_text(NUTCRACKER_YML), "nutcracker.yml").pools
    assert (pool.redis_auth, pool.servers[0].name) == ("gehéim".encode(), "é")

    scenario = Scenario(7, 0.0, {"config": {"requirepass": "gehéim"}}, addresses=LOOPBACK)
    assert Scenario.from_json(encode_text(SCENARIO_JSON)) == scenario


def test_a_file_is_rewritten_as_plain_text(
    encode_text: Callable[[str], bytes], tmp_path: Path
) -> None:
    file = tmp_path / "redis.conf"
    file.write_bytes(encode_text("# schön\ntimeout 7\nhz 20\n"))
    config = Config.from_args(["redis.conf"], directory=str(tmp_path))
    rewrite_file(config, [], FileSystem())
    assert file.read_text(encoding="utf-8").startswith("# schön\ntimeout 7\nhz 20\n")


def test_typographic_quotes_are_rejected_with_character_and_line(tmp_path: Path) -> None:
    hint = "“ (U+201C) is not an ASCII quote: write "
    with pytest.raises(ConfigError) as conf:
        Config.from_text("hz 20\nrequirepass “secret”\n".encode())
    assert "at line 2\n>>> 'requirepass “secret”'\n" + hint + '"secret"\n' in conf.value.stderr
    with pytest.raises(ConfigError) as sentinel:
        SentinelConfig.from_text(f"{SENTINEL_CONF}sentinel auth-pass m “secret”".encode())
    assert hint + '"secret"\n' in sentinel.value.stderr
    node = node_with_acl_file(tmp_path, "\nuser amy on >“secret” ~*\n".encode())
    with pytest.raises(AclFileError, match=r"users\.acl:2: “ .* write secret "):
        _load(node)
    with pytest.raises(ConfError) as pool:
        read_conf(NUTCRACKER_YML.replace("gehéim", "“secret”  # “so”").encode(), "nutcracker.yml")
    assert str(pool.value) == f'conf: {hint}"secret" (line 4, column 15)'
    with pytest.raises(
        ValueError, match=r"line 2 column 2 .*; “ \(U\+201C\) is not an ASCII quote"
    ):
        Scenario.from_json(SCENARIO_JSON.replace('"seed"', "“seed”"))
    assert Config.from_text('requirepass "“x”"'.encode()).requirepass == "“x”"


def test_bytes_that_a_server_wrote_are_kept(tmp_path: Path) -> None:
    assert Config.from_text("# schön\nhz 20\n".encode("cp1252")).hz == 20
    written = SIGNATURE + b"\n" + SENTINEL_CONF.encode("cp1252")
    config = SentinelConfig.from_text(written)
    assert to_bytes(config.initial_state(0).masters["m"].auth_pass) == b"geh\xe9im"
    assert any("line 4 of the configuration is not UTF-8" in note for note in config.notes)
    node = node_with_acl_file(tmp_path, b"user >\xe9 on nopass ~\xff* +@all\n")
    log_lines: list[str] = []
    node.environment.log = log_lines.append
    _load(node)
    assert b">\xe9" in node.acl.users
    assert "line 1 of users.acl is not UTF-8 text" in log_lines[0]


def test_a_password_in_a_code_page_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"(?s)at line 3\n.*the file is not UTF-8 text: save it"):
        Config.from_text("# schön\nhz 20\nrequirepass gehéim\n".encode("cp1252"))
    with pytest.raises(AclFileError, match=r"users\.acl:1: the file is not UTF-8 text"):
        _load(node_with_acl_file(tmp_path, ACL_FILE_TEXT.encode("cp1252")))
    with pytest.raises(ConfError, match=r"not UTF-8 text: save .* \(line 4, column 1\)"):
        read_conf(NUTCRACKER_YML.encode("cp1252"), "nutcracker.yml")
    for reader in (Scenario.from_json, Schedule.from_json):
        with pytest.raises(ValueError, match="line 2: the file is not UTF-8 text: save"):
            reader(SCENARIO_JSON.encode("cp1252"))


def test_mixed_encodings_are_rejected_with_the_line_number(tmp_path: Path) -> None:
    mixed = b"hz 20\n" + "timeout 7\n".encode("utf-16-le") + b"save 1 1\n"
    with pytest.raises(ConfigError, match=r"at line 2\n.*\nthe file is not UTF-8 text: save it"):
        Config.from_text(mixed)
    with pytest.raises(AclFileError, match=r"users\.acl:2: the file is not UTF-8 text"):
        _load(node_with_acl_file(tmp_path, mixed))


def test_windows_path_in_double_quotes_gets_a_hint() -> None:
    with pytest.raises(ConfigError, match=r"No such file .*\nA backslash starts an escape .* C:/"):
        Config.from_text(b'hz 20\ndir "C:\\temp"\n')
    (note,) = Config.from_text(b'hz 20\naclfile "C:\\users.acl"\n').notes
    assert "line 2 of the configuration: A backslash starts an escape" in note
    for line in (b"aclfile C:\\users.acl", b'aclfile "C:\\\\users.acl"', b'requirepass "a:"'):
        assert not Config.from_text(line).notes


def test_quotes_in_an_acl_file_are_part_of_the_password(tmp_path: Path) -> None:
    node = node_with_acl_file(tmp_path, b'user amy on >"pw" ~*\nuser bob on >it\'s\n')
    log_lines: list[str] = []
    node.environment.log = log_lines.append
    _load(node)
    assert node.acl.users[b"amy"].accepts(b'"pw"')
    (line,) = log_lines
    assert "users.acl:1: the quotes are part of the password" in line


def test_a_scenario_or_a_schedule_that_powershell_saved_opens() -> None:
    assert Scenario.from_json(SCENARIO_JSON.encode("utf-16")) == Scenario.from_json(SCENARIO_JSON)
    text = json.dumps({"seed": 3, "seconds": 5})
    assert Schedule.from_json(codecs.BOM_UTF16_LE + text.encode("utf-16-le")).seed == 3
