"""Who can reach a deployment, and how: the address, TLS, and the application's ACL user."""

import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import sha256
from ipaddress import IPv4Address
from pathlib import Path
from secrets import token_hex
from typing import Any

from redislab.worlds.base import ProgramMissingError
from redislab.worlds.real.ports import LOCALHOST

ALL_RIGHTS = "~* &* +@all"
HOST_NAMES = (
    *(LOCALHOST, "localhost"),
    *("host.docker.internal", "host.containers.internal", "172.17.0.1"),
)
"""What clients call this machine, also inside Docker or Podman, or on Docker's default bridge."""


@dataclass(frozen=True)
class Access:
    """The options of `Deployment` that stay the same for all of its labs.

    Raises:
        ValueError: The address or the user is invalid.
    """

    bind: str = LOCALHOST
    user: str = ""
    acl: str = ""

    def __post_init__(self) -> None:
        try:
            IPv4Address(self.bind)
        except ValueError:
            raise ValueError(f"bind takes an IPv4 address, not {self.bind!r}") from None
        if self.acl and not self.user:
            raise ValueError("ACL rules need a user")
        if self.user == "default" or not re.fullmatch(r"[\w.@+-]*", self.user):
            raise ValueError(
                f"a user's name has letters, digits and .@+-, and isn't 'default': {self.user!r}"
            )

    @property
    def is_exposed(self) -> bool:
        """Whether other hosts can connect."""
        return not IPv4Address(self.bind).is_loopback

    @property
    def host(self) -> str:
        """The address at which this machine reaches the URL."""
        return LOCALHOST if IPv4Address(self.bind).is_unspecified else self.bind

    def lab_arguments(self, topology: str, settings: Mapping[str, Any]) -> dict[str, Any]:
        """Return a lab's arguments. With a user, the lab's own password is one that nobody knows.

        Raises:
            ValueError: A password is missing, or the topology can't do what is asked.
        """
        password = settings.get("password")
        if self.is_exposed and not password:
            raise ValueError(f"other hosts can reach {self.bind}, so it needs a password")
        if self.is_exposed and topology == "cluster":
            raise ValueError("a cluster sends its clients to loopback, so other hosts can't use it")
        if not self.user:
            return dict(settings)
        config = dict(settings.get("config") or {})
        if not password:
            raise ValueError(f"the user {self.user} needs a password")
        if topology in {"ring", "stack"}:
            raise ValueError("like twemproxy, a proxy has only a password, and no users")
        if not config.keys().isdisjoint({"user", "aclfile"}):
            raise ValueError("define a user either with the option or in the settings, not both")
        rules = " ".join((self.acl or ALL_RIGHTS).split())
        config["user"] = f"{self.user} on #{sha256(password.encode()).hexdigest()} {rules}"
        return {**settings, "config": config, "password": token_hex(16)}

    def make_tls(self, ca_file: Path) -> ssl.SSLContext:
        """Write the certificate of a new CA, and return a server context that it has signed.

        Raises:
            ProgramMissingError: The package trustme is missing.
        """
        try:
            import trustme
        except ImportError:
            raise ProgramMissingError("TLS needs a package: pip install trustme") from None
        authority, context = trustme.CA(), ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        names = dict.fromkeys((*HOST_NAMES, self.host))
        authority.issue_cert(*names).configure_cert(context)
        ca_file.write_bytes(authority.cert_pem.bytes())
        return context
