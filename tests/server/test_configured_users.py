"""Tests of users in the configuration: `requirepass` with `user` lines, and invalid names.

Our nodes are created but not started, which keeps testing many configurations cheap. One test
starts a real Redis for comparison.
"""

from pathlib import Path

import pytest

from redislab.sentinel.configfile import SentinelConfig
from redislab.sentinel.node import SentinelNode
from redislab.server.configuration.config import Config, ConfigError
from redislab.server.configuration.rewrite import rewritten
from redislab.server.main import environment
from redislab.server.node import Node
from tests.servers import Wire, free_port, real_server

REQUIREPASS_LINE = "requirepass pw"
DEFAULT_USER_LINE = "user default on >other ~* &* +@all"


def make_node(text: str, *argv: str) -> Node:
    """Create a node from configuration text without starting it."""
    return Node(
        Config.from_args(["-", *argv], stdin=text.encode), environment(lambda _: None, "node")
    )


def accepted(node: Node) -> list[bytes]:
    """Return the passwords that the default user accepts."""
    return [word for word in (b"pw", b"other", b"third") if node.acl.default.accepts(word)]


@pytest.mark.parametrize(
    ("text", "argv"),
    [
        (f"{REQUIREPASS_LINE}\n{DEFAULT_USER_LINE}\n", []),
        (f"{DEFAULT_USER_LINE}\n{REQUIREPASS_LINE}\n", []),
        (DEFAULT_USER_LINE, ["--requirepass", "pw"]),
        (REQUIREPASS_LINE, ["--user", *DEFAULT_USER_LINE.split()[1:]]),
        ("", ["--requirepass", "pw", "--user", *DEFAULT_USER_LINE.split()[1:]]),
    ],
)
def test_default_user_line_overrides_requirepass(text: str, argv: list[str]) -> None:
    node = make_node(text, *argv)
    assert accepted(node) == [b"other"]
    assert node.config.show("requirepass") == b"pw"
    restarted = make_node(rewritten(node.config, node.user_lines(), text.encode()).decode())
    assert accepted(restarted) == [b"other"]
    assert restarted.user_lines() == node.user_lines()
    node.config.change([("requirepass", b"third")])
    assert accepted(node) == [b"third"]
    restarted = make_node(rewritten(node.config, node.user_lines(), text.encode()).decode())
    assert accepted(restarted) == [b"third"]


@pytest.mark.parametrize(
    ("text", "warns"),
    [
        (f"{REQUIREPASS_LINE}\n{DEFAULT_USER_LINE}", True),
        (f"{REQUIREPASS_LINE}\nuser default on nopass ~* &* +@all", True),
        (f"{REQUIREPASS_LINE}\naclfile users.acl", True),
        (f"{REQUIREPASS_LINE}\nuser default on >pw", False),
        (f"{REQUIREPASS_LINE}\nuser amy on >other", False),
        (DEFAULT_USER_LINE, False),
    ],
)
def test_ignored_requirepass_logs_a_warning(text: str, warns: bool, tmp_path: Path) -> None:
    (tmp_path / "users.acl").write_text("user amy on >other +@all\n")
    log_lines: list[str] = []
    config = Config.from_text(text.encode(), directory=str(tmp_path))
    node = Node(config, environment(log_lines.append, "node"))
    node.acl.start_up()
    assert ["requirepass has no effect" in line for line in log_lines] == [True] * warns


def test_other_users_do_not_affect_requirepass() -> None:
    node = make_node(f"user amy on >other +@all\n{REQUIREPASS_LINE}\n")
    assert accepted(node) == [b"pw"]
    assert node.acl.users[b"amy"].accepts(b"other")
    assert accepted(make_node(f"{REQUIREPASS_LINE}\nuser default off")) == []


def test_a_sentinel_keeps_the_password_of_its_default_user(tmp_path: Path) -> None:
    file = tmp_path / "sentinel.conf"
    file.write_text(f"{REQUIREPASS_LINE}\n{DEFAULT_USER_LINE}\n")
    for _ in range(2):
        config = SentinelConfig.from_args([str(file)], directory=str(tmp_path))
        node = SentinelNode(config, environment(lambda _: None, "node"))
        assert accepted(node) == [b"other"]
        node.state.my_id = "a" * 40  # normally set at startup
        assert node.flush_config()


@pytest.mark.redis
@pytest.mark.parametrize("argv", [["--requirepass", "pw", "--user"], ["--user"]], ids=len)
def test_default_user_matches_redis(argv: list[str]) -> None:
    argv += DEFAULT_USER_LINE.split()[1:]
    with real_server(*argv) as server, Wire(server) as wire:
        wire.call(b"AUTH", b"other")
        expected = [item.text for item in wire.call(b"ACL", b"LIST").items or ()]
    assert [b"user " + line for line in make_node("", *argv).user_lines()] == expected


@pytest.mark.parametrize("name", ['"amy b"', '"amy\\tb"', '"amy\\x00b"', "'amy\\'s cat'"])
@pytest.mark.parametrize("rest", ["on nopass ~* +@all", "+nosuch", ""])
def test_username_with_space_aborts_startup(name: str, rest: str) -> None:
    with pytest.raises(ConfigError) as end:
        make_node(f"user {name} {rest}\nuser ann +nosuch\n")
    assert end.value.log == (
        "Spaces not allowed in ACL usernames\nCritical error while loading ACLs. Exiting."
    )


def test_unclosed_selector_parenthesis_is_rejected() -> None:
    with pytest.raises(ConfigError, match=r"declaration 'amy': Unmatched parenthesis .* '\(\+get'"):
        make_node("user amy on (+get")


def test_rules_with_quotes_survive_config_rewrite() -> None:
    node = make_node("""user amy on >word "~it's" '~a"b' "~\\x01é" +get""")
    amy, default = node.user_lines()
    assert b"~it's" in amy
    assert make_node(rewritten(node.config, [amy, default], b"").decode()).user_lines()[0] == amy


def test_sentinel_config_with_quotes_and_spaces_round_trips(tmp_path: Path) -> None:
    file = tmp_path / "sentinel.conf"
    file.write_text(
        f"port {free_port()}\n"
        'sentinel monitor "my master" 127.0.0.1 1 2\n'
        'sentinel auth-pass "my master" "a b"\n'
        "sentinel auth-user 'my master' \"it's\"\n"
        "sentinel rename-command 'my master' config \"\"\n"
        "sentinel sentinel-pass '\"x\" y'\n"
    )
    for _ in range(2):
        config = SentinelConfig.from_args([str(file)], directory=str(tmp_path))
        node = SentinelNode(config, environment(lambda _: None, "node"))
        master = node.state.masters["my master"]
        assert (master.auth_pass, master.auth_user) == ("a b", "it's")
        assert (master.renamed_commands, node.state.auth_pass) == ({"config": ""}, '"x" y')
        node.state.my_id = "a" * 40
        assert node.flush_config()
