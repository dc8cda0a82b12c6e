"""Parse redis:// URLs, credentials and TLS options.

Any part of a malformed address may be a password, so no error quotes the input, and a string that
can be read in two ways is refused: the wrong reading would send a password to the name server.
General URL parsers guess in such cases, which is why none is used here.
"""

import ipaddress
import re
import ssl
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import unquote, unquote_plus

from redislab import paths
from redislab.benchmark.settings import Tls
from redislab.worlds.base import Address

DEFAULT_PORT = 6379
# redis-py's TLS options that take text, and the fields of `Tls` for them.
_TLS_FIELD_BY_OPTION = {
    "ssl_ca_certs": "cacert",
    "ssl_ca_path": "cacertdir",
    "ssl_certfile": "cert",
    "ssl_keyfile": "key",
    "ssl_ciphers": "ciphers",
}
TLS_OPTIONS = (
    *_TLS_FIELD_BY_OPTION,
    "ssl_cert_reqs",
    "ssl_check_hostname",
    "ssl_password",
    "ssl_min_version",
)
# An application's URL may tune its redis-py client. The lab has its own settings for these.
_IGNORED_OPTIONS = (
    *("client_name", "decode_responses", "encoding", "encoding_errors", "health_check_interval"),
    *("legacy_responses", "max_connections", "protocol", "retry_on_error", "retry_on_timeout"),
    *("socket_connect_timeout", "socket_keepalive", "socket_read_size", "socket_timeout"),
    "timeout",
)
_URL_OPTIONS = ("db", "username", "password", *TLS_OPTIONS, *_IGNORED_OPTIONS)
_UNSUPPORTED_SCHEMES = ("http", "https", "tcp", "unix", "valkey", "valkeys", "redis+sentinel")
_VERIFY_BY_CERT_REQS = {"none": False, "optional": True, "required": True}
_FALSE_WORDS = ("0", "f", "false", "n", "no")

_HOST_AND_PORT = re.compile(r"(?:\[(?P<v6>[^\]]+)\]|(?P<name>[\w.-]*))(?::(?P<port>[0-9]{0,5}))?")
_DB_NUMBER = re.compile(r"[0-9]{1,9}")
# Text before an "@" that looks like a host with something after it, and not like a login.
_NOT_A_USER = re.compile(r"[/#,;=\s\[]")
# An unescaped "://" suggests a second URL, but "://" at the very start is an empty user name and a
# password that begins with two slashes, as a Base64 password can.
_NOT_A_PASSWORD = re.compile(r".://|@.*[,;&\s]\s*\w+\s*=", re.DOTALL)
_PORT_OR_OPTIONS_TEXT = re.compile(
    r"[0-9]+[/#,;&:\s]|.*(?:password|pwd)\s*=", re.DOTALL | re.IGNORECASE
)
_ESCAPE_HINT = "Write special characters in a password as %-escapes, or pass it as password=..."


class AddressError(ValueError):
    """An address or an option cannot be used. The message never quotes it."""


@dataclass(frozen=True, slots=True)
class Access:
    """The login, the TLS settings and the database for a connection.

    Attributes:
        username: None for the default user. Hidden from `repr`, because redis-cli reads the lone
            word in "redis://word@host" as a password.
        password: None if there is none.
        tls: None for plain TCP.
        db: The database number.
    """

    username: str | None = field(default=None, repr=False)
    password: str | None = field(default=None, repr=False)
    tls: Tls | None = field(default=None, repr=False)
    db: int = 0

    def with_login(self, username: str | None, password: str | None) -> Access:
        """Return a copy with different credentials."""
        return replace(
            self, username=_validate_credential(username), password=_validate_credential(password)
        )


def format_address(address: Address) -> str:
    """Format an address as host:port."""
    host, port = address
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def parse_addresses(
    texts: Iterable[str], tls: Mapping[str, Any], **credentials: str | None
) -> tuple[list[Address], Access]:
    """Parse the arguments of `attach`.

    Args:
        texts: URLs like "redis://user:password@host:port/db?option=value". Commas separate several
            hosts, and everything but the host is optional.
        tls: redis-py's `ssl_...` options.
        credentials: `username` and `password`, which override those in the URLs.

    Raises:
        AddressError: If an address is malformed, or two addresses have conflicting settings.
        TypeError: If an address is not a string, or a TLS option is unknown.
    """
    for name in tls:
        if name not in TLS_OPTIONS:
            known = ", ".join(TLS_OPTIONS)
            raise TypeError(f"unknown argument {name!r} for attach; TLS options: {known}")
    found: dict[Address, None] = {}
    accesses = []
    for text in texts:
        is_secure, hosts, options = _parse(text)
        found |= dict.fromkeys(hosts)
        options |= {name: value for name, value in credentials.items() if value}
        secured = {name: options[name] for name in TLS_OPTIONS if name in options} | dict(tls)
        if secured and not is_secure:
            raise AddressError("TLS options require a rediss:// address")
        if not _DB_NUMBER.fullmatch(db := options.get("db", "0")):
            raise _parse_error("the database is not a number")
        access = Access(tls=_parse_tls(secured) if is_secure else None, db=int(db))
        accesses.append(access.with_login(options.get("username"), options.get("password")))
    if not found:
        raise AddressError("attach requires an address, such as redis://127.0.0.1:6379")
    if any(each != accesses[0] for each in accesses):
        raise AddressError(
            "all addresses must have the same user, password, database and scheme, because"
            " they belong to one deployment"
        )
    return list(found), accesses[0]


def _parse(text: object) -> tuple[bool, list[Address], dict[str, str]]:
    """Split one URL into: whether it asks for TLS, its hosts, and its options."""
    if not isinstance(text, str):
        raise TypeError("an address must be a string, such as 'redis://127.0.0.1:6379'")
    scheme, has_scheme, rest = text.strip().partition("://")
    scheme, rest = (scheme.lower(), rest) if has_scheme else ("redis", scheme)
    if scheme not in {"redis", "rediss"}:
        instead = f", not with {scheme}://" if scheme in _UNSUPPORTED_SCHEMES else ""
        raise AddressError(f"an address must begin with redis:// or rediss://{instead}")
    rest, _, query = rest.partition("?")
    options = _parse_query(query)
    login, has_login, location = rest.rpartition("@")
    if has_login:
        options |= _parse_login(login)
    hosts, _, path = location.partition("/")
    if path.strip("/"):
        options.setdefault("db", path.strip("/"))
    if "=" in hosts:
        raise _parse_error("options such as password= or ssl= cannot follow the host after a comma")
    found = [_parse_host(each.strip()) for each in hosts.split(",") if each.strip()]
    if not found and rest:
        raise _parse_error("it has no host")
    return scheme == "rediss", found, options


def _parse_login(text: str) -> dict[str, str]:
    user, _, password = text.partition(":")
    if (
        _NOT_A_USER.search(user)
        or _NOT_A_PASSWORD.search(text)
        or (user and _PORT_OR_OPTIONS_TEXT.match(password))
    ):
        raise _parse_error("it is unclear where the password ends and the host begins")
    found = {"username": unquote(user), "password": unquote(password)}
    return {name: value for name, value in found.items() if value}


def _parse_query(text: str) -> dict[str, str]:
    options: dict[str, str] = {}
    for pair in filter(None, text.split("&")):
        name, has_value, value = pair.partition("=")
        if not has_value or name not in _URL_OPTIONS:
            raise _parse_error("unknown option in the query string")
        if value:
            options.setdefault(name, unquote_plus(value))
    return options


def _parse_host(text: str) -> Address:
    found = _HOST_AND_PORT.fullmatch(text)
    if found is None or (found["v6"] and not _is_ipv6(found["v6"])):
        raise _parse_error("a host or its port is malformed")
    port = int(found["port"] or DEFAULT_PORT)
    if not 0 < port < 2**16:
        raise _parse_error("a port is out of range")
    return found["v6"] or found["name"].lower() or "127.0.0.1", port


def _is_ipv6(text: str) -> bool:
    try:
        ipaddress.IPv6Address(text)
    except ValueError:
        return False
    return True


def _parse_error(reason: str) -> AddressError:
    return AddressError(
        f"invalid address: {reason}. Expected redis://user:password@host:6379/0, or"
        f" rediss://... for TLS. {_ESCAPE_HINT}"
    )


def _validate_credential(value: object) -> str | None:
    """Validate a user name or password early, because a later encoding error would quote it."""
    if isinstance(value, bytes):
        value = value.decode(errors="surrogateescape")
    if not isinstance(value, str | None):
        raise TypeError("the user name and password must be strings")
    if value and re.search("[\ud800-\udfff]", value):
        raise AddressError("a user name or password is not valid UTF-8")
    return value or None


def _parse_tls(options: Mapping[str, Any]) -> Tls:
    """Translate redis-py's options, given as values or as text from a URL."""
    cert_reqs = options.get("ssl_cert_reqs", "required")
    if isinstance(cert_reqs, int) and cert_reqs in list(ssl.VerifyMode):
        cert_reqs = ssl.VerifyMode(cert_reqs).name
    verifies = _VERIFY_BY_CERT_REQS.get(str(cert_reqs).lower().removeprefix("cert_"))
    if verifies is None:
        raise AddressError("ssl_cert_reqs must be 'required', 'optional' or 'none'")
    versions = {key: int(each) for each in ssl.TLSVersion for key in (each.name, str(int(each)))}
    version = options.get("ssl_min_version")
    if version is not None and str(version) not in versions:
        raise AddressError("ssl_min_version must be an ssl.TLSVersion, such as TLSv1_3")
    password = options.get("ssl_password")
    texts: dict[str, Any] = {
        field_name: str(options[name])
        for name, field_name in _TLS_FIELD_BY_OPTION.items()
        if options.get(name)
    }
    # The files are read for later connections, too, when the working directory may have changed.
    texts |= {name: str(paths.absolute(path)) for name, path in texts.items() if name != "ciphers"}
    return Tls(
        **texts,
        insecure=not verifies,
        check_hostname=str(options.get("ssl_check_hostname")).lower() not in _FALSE_WORDS,
        # Without a password, OpenSSL would prompt on the terminal.
        key_password=_validate_credential(password() if callable(password) else password) or "",
        min_version=versions.get(str(version)),
    )
