"""Unit tests of configuration parsing, CONFIG SET and CONFIG REWRITE, without real Redis."""

import io
import subprocess
import sys
import typing

import pytest

from redislab.server.configuration import value_types
from redislab.server.configuration.config import (
    BufferLimit,
    Config,
    ConfigError,
    ConfigValueError,
    StartupExit,
)
from redislab.server.configuration.directives import ALL_DIRECTIVES, DIRECTIVES
from redislab.server.configuration.file import options_as_lines
from redislab.server.configuration.rewrite import SIGNATURE, rewrite_file, rewritten
from redislab.server.configuration.value_types import format_memory, parse_memory
from redislab.server.configuration.values import Settings
from redislab.server.files import FileSystem
from tests.server.configs import config_from

DEFAULT_USER = b"default on nopass sanitize-payload ~* &* +@all"
PYTHON_TYPE_BY_KIND = {
    value_types.Bool: bool,
    value_types.Text: str,
    value_types.Choice: str,
    value_types.Choices: str,
    value_types.Number: int,
    value_types.SavePoints: tuple[tuple[int, int], ...],
    value_types.BufferLimits: tuple[BufferLimit, BufferLimit, BufferLimit],
    value_types.OomScores: tuple[int, int, int],
    value_types.KeyspaceEvents: str,
    value_types.Addresses: tuple[str, ...],
    value_types.ReplicaOf: tuple[str, int] | None,
    value_types.Percentiles: tuple[float, ...],
    value_types.Directory: str,
}


def config_set(config: Config, *words: str) -> list[str]:
    return config.change([(n, v.encode()) for n, v in zip(words[::2], words[1::2], strict=True)])


def test_typed_attributes_match_the_directive_table():
    typed = typing.get_type_hints(Settings)
    assert typed == {d.attribute: PYTHON_TYPE_BY_KIND[type(d.kind)] for d in ALL_DIRECTIVES}
    assert list(typed) == [d.attribute for d in ALL_DIRECTIVES]


def test_every_default_round_trips_through_config_get():
    config = Config()
    for directive in ALL_DIRECTIVES:
        shown = config.show(directive.name)
        if directive.name == "replicaof":
            assert shown == b""
            continue
        words = shown.split() if directive.kind.multi else [shown]
        value = directive.kind.parse(words, config.value(directive.name), first=None)
        assert value == config.value(directive.name)


def test_aliases_set_the_same_directive():
    config = config_from({"slave-priority": 7, "lua-time-limit": 8})
    assert config.replica_priority == 7
    assert config.show("slave-priority") == config.show("replica-priority") == b"7"
    assert config.busy_reply_threshold == 8


@pytest.mark.parametrize(
    ("word", "size"),
    [
        (b"0", 0),
        (b"1b", 1),
        (b"1k", 1000),
        (b"1kb", 1024),
        (b"2M", 2_000_000),
        (b"2mB", 2 * 2**20),
        (b"3g", 3 * 10**9),
        (b"3gb", 3 * 2**30),
        (b"", 0),
        (b"kb", 0),
        (b"18446744073709551615", -1),
        (b"1tb", None),
        (b"-1", None),
        (b"1.5gb", None),
        (b"1 gb", None),
        (b"0x10", None),
    ],
)
def test_memory_sizes_are_parsed_with_units(word, size):
    assert parse_memory(word) == size


@pytest.mark.parametrize(
    ("size", "shown"),
    [
        (0, b"0"),
        (1000, b"1000"),
        (1024, b"1kb"),
        (2**20, b"1mb"),
        (3 * 2**30, b"3gb"),
        (2**20 + 1, b"1048577"),
    ],
)
def test_sizes_are_written_in_the_largest_unit_that_fits(size, shown):
    assert format_memory(size) == shown


@pytest.mark.parametrize(
    ("argv", "text"),
    [
        (["--port", "6380"], 'port "6380" '),
        (["--port 6380"], "port 6380 "),
        (["--save", "1", "2", "--hz", "5"], 'save "1" "2" \nhz "5" '),
        (["--save", "", "--hz", "5"], 'save "" \nhz "5" '),
        (["--save", "--hz", "5"], 'save ""\nhz "5" '),
        (["--save"], 'save ""'),
        (["--requirepass", "--x"], 'requirepass "--x" '),
        (["--requirepass", 'a"\n\x01'], 'requirepass "a\\"\\n\\x01" '),
        (["-", "--hz", "5"], 'hz "5" '),
        (["--hz", "5", "-"], 'hz "5" '),
        (["--hz", "-", "5"], 'hz "-" "5" '),
    ],
)
def test_command_line_options_are_converted_to_config_lines(argv, text):
    assert options_as_lines(argv).decode() == text


def test_options_override_stdin_which_overrides_the_file(tmp_path):
    (tmp_path / "redis.conf").write_text("hz 11\ntimeout 11\nport 11\n")
    config = Config.from_args(
        ["redis.conf", "--hz", "33", "-"],
        stdin=io.BytesIO(b"timeout 22\nhz 22\n").read,
        directory=str(tmp_path),
    )
    assert (config.port, config.timeout, config.hz) == (11, 22, 33)
    assert config.file == str(tmp_path / "redis.conf")
    assert config.notes == ["Reading config from stdin"]


def test_settings_can_come_from_a_mapping(tmp_path):
    (tmp_path / "redis.conf").write_text("hz 11\nport 11\n")
    settings = {
        "port": 6380,
        "appendonly": True,
        "save": "",
        "requirepass": "-",
        "maxmemory_policy": "allkeys-lru",
        "server_cpulist": "0-1",
        "client-output-buffer-limit": "normal 1kb 2kb 3",
        "proc-title-template": "--x",
    }
    config = config_from(settings, file="redis.conf", directory=str(tmp_path))
    assert (config.port, config.hz, config.appendonly, config.save) == (6380, 11, True, ())
    assert config.requirepass == "-"
    assert config.maxmemory_policy == "allkeys-lru"
    assert config.server_cpulist == "0-1"
    assert config.client_output_buffer_limit[0] == BufferLimit(1024, 2048, 3)
    assert config.proc_title_template == "--x"
    with pytest.raises(ConfigError, match="Bad directive"):
        config_from({"prot": 1})


def test_non_utf8_values_round_trip():
    config = config_from({"requirepass": "\udcff\udc80\x00x"})
    assert config.show("requirepass") == b"\xff\x80\x00x"


def test_default_bind_is_loopback_only():
    assert Config().listen_addresses == [("127.0.0.1", True), ("::1", False)]
    config = config_from({"bind": "* -::* 10.0.0.1"})
    assert config.listen_addresses == [("0.0.0.0", True), ("::", False), ("10.0.0.1", True)]


def test_unimplemented_directive_warns_only_when_changed():
    config = config_from({"io-threads": 4, "tls-session-cache-timeout": 300, "hz": 20})
    (line,) = config.warnings()
    assert "'io-threads'" in line
    assert Config().warnings() == []
    assert Config.from_args(["--loadmodule", "x.so"]).unimplemented() == ["loadmodule"]


def test_commands_can_be_renamed_or_disabled():
    config = Config.from_args(["--rename-command", "GET", "fetch", "--rename-command", "set", ""])
    assert config.renamed_commands == {b"get": b"fetch", b"set": b""}


def test_user_lines_are_stored():
    config = Config.from_args(["--user", "ann", "on", ">p", "(", "+get", "~x", ")"])
    assert config.users == [[b"ann", b"on", b">p", b"( +get ~x )"]]


def test_recursive_include_is_rejected(tmp_path):
    path = tmp_path / "redis.conf"
    path.write_text(f"include {path}\n")
    with pytest.raises(ConfigError, match="Includes are nested"):
        Config.from_args([str(path)])


def test_relative_paths_resolve_against_dir(tmp_path):
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "more.conf").write_text("hz 77\n")
    argv = ["--dir", "sub", "--include", "more.conf"]
    config = Config.from_args(argv, directory=str(tmp_path))
    assert config.dir == str(tmp_path / "sub")
    assert config.hz == 77


@pytest.mark.parametrize(
    ("argv", "code", "where", "text"),
    [
        (["--version"], 0, "stdout", "v=7.0.15 "),
        (["-v"], 0, "stdout", "redislab"),
        (["--help"], 0, "stdout", "Usage: redislab server"),
        (["-h"], 0, "stdout", "--port 7777"),
        (["redis.conf", "--port", "7", "--help"], 0, "stdout", "--port 7777"),
        (["--test-memory"], 1, "stderr", "Please specify the amount of memory"),
        (["--test-memory", "10"], 1, "stderr", "cannot test memory"),
        (["--check-system"], 0, "stdout", "Nothing to check"),
    ],
)
def test_special_options_print_and_exit(argv, code, where, text):
    with pytest.raises(StartupExit) as ended:
        Config.from_args(argv)
    assert ended.value.code == code
    assert text in getattr(ended.value, where)


def test_bad_directive_prints_redis_report_and_exits_with_1(tmp_path):
    (tmp_path / "redis.conf").write_text("port 0\n\nprot 6379\n")
    done = subprocess.run(
        [sys.executable, "-m", "redislab", "server", "redis.conf"],
        cwd=tmp_path,
        env={"PYTHONPATH": ":".join(sys.path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1
    assert done.stderr == (
        "\n*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***\n"
        "Reading the configuration file, at line 3\n"
        ">>> 'prot 6379'\n"
        "Bad directive or wrong number of arguments\n"
    )


# -- changes -------------------------------------------------------------------------------------


def test_callbacks_run_only_for_changed_directives():
    config = Config()
    calls: list[str] = []
    config.on_change("hz", lambda: calls.append(f"hz {config.hz}"))
    config.on_change("slave-priority", lambda: calls.append("priority"))
    config.on_change("timeout", lambda: calls.append("timeout"))
    assert config_set(config, "hz", "20", "timeout", "0", "replica-priority", "7") == [
        "hz",
        "replica-priority",
    ]
    assert calls == ["hz 20", "priority"]


def test_failing_callback_rolls_back_all_changes():
    config = Config()
    seen: list[int] = []

    def reject_port() -> None:
        raise ConfigValueError("Unable to listen on this port. Check server logs.")

    config.on_change("hz", lambda: seen.append(config.hz))
    config.on_change("port", reject_port)
    with pytest.raises(ConfigValueError, match=r"argument 'port'\) - Unable to listen"):
        config_set(config, "hz", "20", "port", "7000", "timeout", "5")
    assert (config.hz, config.port, config.timeout) == (10, 6379, 0)
    assert seen == [20, 10]


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["hz", "20", "nosuch", "1"], "Unknown option or number of arguments"),
        (["hz", "20", "databases", "1"], "can't set immutable config"),
        (["hz", "20", "hz", "30"], "duplicate parameter"),
        (["hz", "20", "maxmemory", "x"], "argument must be a memory value"),
        (["hz", "20", "dir", "/"], "can't set protected config"),
    ],
)
def test_config_set_is_atomic(words, message):
    config = Config()
    with pytest.raises(ConfigValueError, match=message):
        config_set(config, *words)
    assert config.hz == 10


def test_protected_directives_can_be_enabled_for_local_clients(tmp_path):
    config = config_from({"enable-protected-configs": "local"})
    pairs = [("dir", str(tmp_path).encode())]
    with pytest.raises(ConfigValueError, match="protected"):
        config.change(pairs, local=False)
    assert config.change(pairs, local=True) == ["dir"]
    assert config.dir == str(tmp_path)


def test_hidden_directives_are_shown_by_their_exact_name_only():
    config = Config()
    hidden = [d.name.encode() for d in ALL_DIRECTIVES if d.hidden]
    assert hidden
    assert not set(hidden) & set(config.matching([b"*"]))
    assert list(config.matching(hidden)) == hidden
    assert len(config.matching([b"*"])) == len(DIRECTIVES) - len(hidden)


# -- rewriting -----------------------------------------------------------------------------------


def test_a_rewritten_file_keeps_comments_and_order_and_appends_the_rest():
    config = config_from({"hz": 20, "timeout": 5, "requirepass": 'a "b"', "save": ""})
    old = b"# mine\n\n\n\ntimeout 1\ntimeout 2\n# end\nbogus 1\nslave-priority 3\n"
    lines = rewritten(config, [DEFAULT_USER], old).decode().split("\n")
    assert lines[:6] == ["# mine", "", "timeout 5", "", "# end", "# ??? bogus 1"]
    assert lines[6:8] == ["replica-priority 100", ""]
    appended = lines[lines.index(SIGNATURE.decode()) + 1 :]
    assert 'requirepass "a \\"b\\""' in appended
    assert {'save ""', "hz 20", f"user {DEFAULT_USER.decode()}"} <= set(appended)


def test_a_rewritten_file_reads_back_as_the_same_settings(tmp_path):
    path = tmp_path / "redis.conf"
    path.write_text("save 900 1\nclient-output-buffer-limit pubsub 1mb 1mb 1\n")
    config = Config.from_args(["redis.conf", "--maxmemory", "5gb"], directory=str(tmp_path))
    config_set(config, "latency-tracking-info-percentiles", "50 99.5", "save", "1 2 3 4")
    config_set(config, "masterauth", "é\x01", "maxmemory-clients", "7%", "bind", "127.0.0.1")
    rewrite_file(config, [DEFAULT_USER], FileSystem())
    reloaded = Config.from_args([str(path)], directory=str(tmp_path))
    for directive in ALL_DIRECTIVES:
        assert reloaded.value(directive.name) == config.value(directive.name), directive.name
    rewrite_file(config, [DEFAULT_USER], FileSystem())
    assert path.read_bytes().count(SIGNATURE) == 1
    assert [entry.name for entry in tmp_path.iterdir()] == ["redis.conf"]
