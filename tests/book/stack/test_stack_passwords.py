"""No program of the stack starts while one of its passwords is still a placeholder."""

import re
from pathlib import Path
from typing import ClassVar

import pytest

from tests.book.stack.deployment import NEEDS_PROGRAMS, PLACEHOLDER, STACK_FOLDER, Deployment
from tests.versions.advice import on_every_server

FILES = {file.name: file.read_text(encoding="utf-8") for file in sorted(STACK_FOLDER.iterdir())}
SETTINGS = [name for name in FILES if not name.endswith(".sh")]
PASSWORD_SETTING = re.compile(
    r"(?m)^(?:user .* >|masterauth |requirepass |sentinel (?:sentinel-pass|auth-pass \S+) "
    r"| *redis_auth: |\w*PASSWORD=')(.*)"
)
WITH_PASSWORDS = [name for name in SETTINGS if PASSWORD_SETTING.search(FILES[name])]


def test_every_password_is_a_placeholder() -> None:
    for name in SETTINGS:
        found = PASSWORD_SETTING.findall(FILES[name])
        assert [value for value in found if not PLACEHOLDER.match(value)] == [], name
        assert len(found) == len(PLACEHOLDER.findall(FILES[name])), name


def readers(name: str, file: Path) -> list[list[str | Path]]:
    """Return the commands that read a file. A string names one of the stack's scripts."""
    [before_start] = re.findall(
        r"ExecStartPre=.* -c '(.*) /\S+'", FILES["nutcracker.override.conf"]
    )
    return {
        "redis.conf": [[Path("redis-server"), file]],
        "sentinel.conf": [[Path("redis-sentinel"), file]],
        "nutcracker.yml": [[Path("/bin/sh"), "-c", f"{before_start} {file}"]],
        "sentinels.env": [["ask-sentinels.sh", "shard-1"], ["sync-shards.sh"]],
    }[name]


class TestRealPrograms:
    pytestmark: ClassVar = [pytest.mark.integration, *NEEDS_PROGRAMS]

    @on_every_server()
    @pytest.mark.parametrize("name", WITH_PASSWORDS)
    def test_each_placeholder_stops_the_program_and_is_named(self, name, tmp_path) -> None:
        with Deployment(tmp_path) as hosts:
            file = hosts.path(21, name)
            text = file.read_text()
            passwords = list(re.finditer(r"secret-(\w+)", text))
            assert len(passwords) == len(PLACEHOLDER.findall(FILES[name]))
            for password in passwords:
                placeholder = f"[CHANGE ME: {password[1]}]"
                file.write_text(text[: password.start()] + placeholder + text[password.end() :])
                for command in readers(name, file):
                    result = hosts.run(21, *command)
                    assert (result.status, placeholder in result.output) == (1, True), result

    def test_nutcracker_rejects_the_placeholder_without_systemd(self, tmp_path) -> None:
        with Deployment(tmp_path) as hosts:
            file = hosts.path(11, "nutcracker.yml")
            check = (Path("nutcracker"), "-t", "-c", file)
            assert hosts.run(11, *check).ok
            file.write_text(file.read_text().replace("secret-clients", "[CHANGE ME: clients]"))
            assert "syntax is invalid" in hosts.run(11, *check).output
