"""The repository's address comes from `_config.yml` or a public remote, without credentials."""

import subprocess

import pytest

from redislab.i18n import UNTRANSLATED_MARK, languages
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks, repository
from redislab.sheets.handout.repository import public_url, repository_url

ADDRESS = "https://git.example.org/me/course"


@pytest.mark.parametrize(
    "remote",
    [
        ADDRESS,
        "https://git.example.org/me/course.git/",
        "https://token@git.example.org/me/course.git",
        "https://me:p@ss@Git.Example.org/me/course?private_token=secret#secret",
        "git@git.example.org:me/course.git",
        "git@git.example.org:/me/course",
        "ssh://git@git.example.org:2222/me/course.git",
        "ssh://git:secret@ssh.git.example.org:443/me/course.git",
    ],
)
def test_a_public_remote_becomes_a_web_address(remote):
    assert public_url(remote) == ADDRESS


@pytest.mark.parametrize(
    "remote",
    [
        *("", "/srv/course", "../course.git", "C:\\course", "file:///srv/git/course"),
        *(
            f"https://{host}/me/course"
            for host in (
                *("localhost:3000", "git.localhost", "127.0.0.1", "127.1", "[::1]", "gitserver"),
                *("10.1.2.3", "192.168.0.7", "172.16.0.1", "git.local", "git.corp.internal"),
            )
        ),
        "git@work:me/course.git",
        "git@example.org-work:me/course.git",
        "ada@login.example.org:courses/redis.git",
        "https://me:pa/ss@git.example.org/me/course",
        "https://to.ken/x@git.example.org/me/course",
        "https://git.example.org",
    ],
)
def test_any_other_remote_gives_no_address(remote):
    assert public_url(remote) is None


@pytest.mark.parametrize(
    ("configured", "remote", "expected"),
    [
        ('""', "git@git.example.org:me/course.git", ADDRESS),
        ("", "https://me:secret@git.example.org/me/course", ADDRESS),
        ('""', "/srv/course", None),
        ('""', None, None),
        ("false", ADDRESS, None),
        (ADDRESS, "https://example.org/other/course", ADDRESS),
        ("https://me:secret@gitserver/course.git", ADDRESS, "https://gitserver/course.git"),
    ],
)
def test_the_configuration_comes_before_the_remote(tmp_path, configured, remote, expected):
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    if remote:
        subprocess.run(["git", "remote", "add", "origin", remote], cwd=tmp_path, check=True)
    inner = tmp_path / "unpacked"
    inner.mkdir()
    (inner / "_config.yml").write_text("title: A copy in another repository", encoding="utf-8")
    (tmp_path / "_config.yml").write_text(f"repository:\n  url: {configured}", encoding="utf-8")
    assert repository_url(tmp_path) == expected
    assert repository_url(inner) is None


@pytest.mark.translated
@pytest.mark.parametrize("language", languages())
@pytest.mark.parametrize("entry", SHEETS.values(), ids=lambda each: each.name)
def test_a_sheet_says_how_to_install_with_and_without_an_address(monkeypatch, entry, language):
    def instructions(address):
        monkeypatch.setattr(repository, "repository_url", lambda: address)
        cell = notebooks.source(entry, language=language)["cells"][1]
        return notebooks.fill_in_repository(notebooks.text_of(cell), language)

    clone = f"git clone {ADDRESS} redislab-course\ncd redislab-course"
    assert f"```console\n{clone}\npython3 -m venv" in instructions(ADDRESS)
    without = instructions(None)
    assert "```console\npython3 -m venv" in without
    assert ' pip install ".[scripts]" ' in without
    assert without.count("\n\n") == instructions(ADDRESS).count("\n\n") + 1  # where to run it
    assert not any(each in without for each in ("clone", "ADDRESS", UNTRANSLATED_MARK))
