"""Find the address of the course's repository, which pages and exercise sheets tell readers."""

import ipaddress
import re
from pathlib import Path
from urllib.parse import urlsplit

import yaml

import redislab
from redislab.sheets.course.privacy import run_git

_SCP_FORM = re.compile(r"([^/@:]+@[^/@:]+):/?(.+)")
_CREDENTIALS = re.compile(r"(?i)(?<=^http://).*@|(?<=^https://).*@")
_DOMAIN = re.compile(r"(?:[a-z0-9-]+\.)+([a-z]{2,}|xn--[a-z0-9-]+)")
_PRIVATE_DOMAINS = frozenset({
    "arpa", "corp", "home", "internal", "intranet", "invalid", "lan", "local", "localdomain",
    "localhost", "private", "test",
})  # fmt: skip
_PATH = re.compile(r"(?:/[\w.~%-]+)+")


def repository_url(root: Path | None = None) -> str | None:
    """Return the repository's address without credentials, or None if it has none.

    The address is `repository.url` in `_config.yml`. If that is empty, it is the clone's remote
    `origin`, provided that its host is public. `url: false` means that there is none.

    Args:
        root: The project's folder. By default, the one that this package comes from. A package
            that was installed from a wheel has a copy of `_config.yml`, and no remote.
    """
    if root is None:
        package = Path(redislab.__file__).parent
        sources = package / "sheets" / "sources"
        root = sources if sources.is_dir() else package.parent
    file = root / "_config.yml"
    if not file.is_file():
        return None
    config = yaml.safe_load(file.read_text(encoding="utf-8")) or {}
    configured = (config.get("repository") or {}).get("url")
    if isinstance(configured, str) and (configured := configured.strip()):
        # An instructor may name a host that only the class can reach.
        return public_url(configured) or _CREDENTIALS.sub("", configured)
    return None if configured is False else public_url(_origin(root))


def public_url(remote: str) -> str | None:
    """Return the web address of a Git remote, or None if it is local or on a private host."""
    if found := _SCP_FORM.fullmatch(remote):
        remote = f"ssh://{found[1]}/{found[2]}"
    try:
        parts = urlsplit(remote)
        host, port = parts.hostname or "", parts.port
    except ValueError:
        return None
    path = parts.path.rstrip("/").removesuffix(".git")
    if not _is_public(host) or not _PATH.fullmatch(path):
        return None
    if parts.scheme in {"http", "https"}:
        return f"{parts.scheme}://{host}{f':{port}' if port else ''}{path}"
    # Git services share the user "git". Any other is a login on a machine that may have no website.
    if parts.scheme in {"ssh", "git+ssh"} and parts.username == "git":
        # Services offer SSH on port 443 under these prefixes.
        return f"https://{host.removeprefix('ssh.').removeprefix('altssh.')}{path}"
    return None


def _is_public(host: str) -> bool:
    try:
        return ipaddress.IPv4Address(host).is_global
    except ValueError:
        found = _DOMAIN.fullmatch(host)
        return found is not None and found[1] not in _PRIVATE_DOMAINS


def _origin(root: Path) -> str:
    """Return the address of the remote `origin`, or ""."""
    if not (root / ".git").exists():  # Git would go on to a repository around this folder
        return ""
    return (run_git(root, "remote", "get-url", "origin") or "").strip()
