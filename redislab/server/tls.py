"""TLS configuration: certificates, peer verification and protocol versions.

There are three kinds of connections: clients on `tls-port`; incoming cluster bus links, which must
always present a certificate; and outgoing connections to the master, other cluster nodes and
MIGRATE targets. All settings come from the `tls-*` directives, and a change applies to new
connections. Follows `src/tls.c` of Redis 7.0, except that settings Python cannot control
(`tls-ciphersuites`, the session cache) keep their OpenSSL defaults.
"""

from __future__ import annotations

import ssl
import warnings
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.server.configuration.value_types import ConfigValueError
from redislab.server.exits import ExitError

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config
    from redislab.server.node import Node

# The directives that turn TLS on for some kind of connection.
_ENABLING_DIRECTIVES = ("tls-port", "tls-cluster", "tls-replication")
# The directives from which the SSL contexts are built.
_CONTEXT_DIRECTIVES = (
    "tls-auth-clients",
    "tls-ca-cert-dir",
    "tls-ca-cert-file",
    "tls-cert-file",
    "tls-ciphers",
    "tls-client-cert-file",
    "tls-client-key-file",
    "tls-client-key-file-pass",
    "tls-dh-params-file",
    "tls-key-file",
    "tls-key-file-pass",
    "tls-prefer-server-ciphers",
    "tls-protocols",
)
_VERIFY_MODES = {"no": ssl.CERT_NONE, "optional": ssl.CERT_OPTIONAL, "yes": ssl.CERT_REQUIRED}
_PROTOCOLS = {
    "tlsv1": ssl.OP_NO_TLSv1,
    "tlsv1.1": ssl.OP_NO_TLSv1_1,
    "tlsv1.2": ssl.OP_NO_TLSv1_2,
    "tlsv1.3": ssl.OP_NO_TLSv1_3,
}
_DEFAULT_PROTOCOLS = "tlsv1.2 tlsv1.3"


class TlsError(Exception):
    """Invalid TLS directives or files; the message is written to the log."""


@dataclass(frozen=True, slots=True)
class Contexts:
    """The SSL context for each kind of connection."""

    clients: ssl.SSLContext
    nodes: ssl.SSLContext
    outgoing: ssl.SSLContext


MakeContexts = Callable[["Config"], Contexts]


class Tls:
    """The TLS state of one node.

    Attributes:
        contexts: The contexts for new connections; None until a directive enables TLS.
        changed: Callbacks that run after the contexts are rebuilt.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.contexts: Contexts | None = None
        self.changed: list[Callable[[], None]] = []
        for name in (*_ENABLING_DIRECTIVES, *_CONTEXT_DIRECTIVES):
            node.config.on_change(name, self._on_config_change)

    def start(self) -> None:
        """Load the certificates.

        Raises:
            ExitError: TLS cannot be configured.
        """
        if not self._configure():
            self.node.log.warning("Failed to configure TLS. Check logs for more info.")
            raise ExitError(1)

    def outgoing(self, *, enabled: bool) -> ssl.SSLContext | None:
        """Return the context for an outgoing connection, or None for plaintext."""
        return self.contexts.outgoing if enabled and self.contexts is not None else None

    def _configure(self) -> bool:
        """Build the SSL contexts if TLS is enabled; log the error and return False on failure."""
        config, make = self.node.config, self.node.environment.make_tls
        if not (config.tls_port or config.tls_cluster or config.tls_replication):
            return True
        if make is None:
            self.node.log.warning("There is no TLS in a simulation.")
            return False
        try:
            self.contexts = make(config)
        except TlsError as error:
            self.node.log.warning(str(error))
            return False
        return True

    def _on_config_change(self) -> None:
        """Rebuild the contexts after CONFIG SET changes a TLS directive."""
        if not self._configure():
            raise ConfigValueError("Unable to update TLS configuration. Check server logs.")
        for call in self.changed:
            call()


# -- loading from local files - --------------------------------------------------------------------


def make_contexts(config: Config) -> Contexts:
    """Build the SSL contexts from the configured certificates and keys.

    Raises:
        TlsError: A directive or file is missing or invalid.
    """
    if not config.tls_cert_file:
        raise TlsError("No tls-cert-file configured!")
    if not config.tls_key_file:
        raise TlsError("No tls-key-file configured!")
    verifies_peers = config.tls_auth_clients != "no" or config.tls_cluster or config.tls_replication
    if verifies_peers and not (config.tls_ca_cert_file or config.tls_ca_cert_dir):
        raise TlsError(
            "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, "
            "tls-replication or tls-auth-clients are enabled!"
        )
    clients = _context(config, ssl.PROTOCOL_TLS_SERVER)
    clients.verify_mode = _VERIFY_MODES[config.tls_auth_clients]
    return Contexts(
        clients,
        _context(config, ssl.PROTOCOL_TLS_SERVER),
        _context(config, ssl.PROTOCOL_TLS_CLIENT),
    )


def _context(config: Config, side: ssl._SSLMethod) -> ssl.SSLContext:
    """Create a context that requires a certificate from the peer."""
    context = ssl.SSLContext(side)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    disabled = _disabled_protocols(config.tls_protocols or _DEFAULT_PROTOCOLS)
    with warnings.catch_warnings():
        # Python prefers a version range, but the configuration may skip a version.
        warnings.filterwarnings("ignore", "ssl.OP_NO_SSL", DeprecationWarning, __name__)
        context.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
        context.options |= disabled
    _load_certificate(context, config, outgoing=side is ssl.PROTOCOL_TLS_CLIENT)
    if config.tls_ca_cert_file or config.tls_ca_cert_dir:
        try:
            context.load_verify_locations(
                _path(config, config.tls_ca_cert_file), _path(config, config.tls_ca_cert_dir)
            )
        except (OSError, ssl.SSLError) as failure:
            raise TlsError(
                f"Failed to configure CA certificate(s) file/directory: {failure}"
            ) from failure
    if config.tls_ciphers:
        try:
            context.set_ciphers(config.tls_ciphers)
        except ssl.SSLError as failure:
            raise TlsError(f"Failed to configure ciphers: {config.tls_ciphers}") from failure
    if side is ssl.PROTOCOL_TLS_SERVER:
        if config.tls_prefer_server_ciphers:
            context.options |= ssl.OP_CIPHER_SERVER_PREFERENCE
        else:
            context.options &= ~ssl.OP_CIPHER_SERVER_PREFERENCE
        if config.tls_dh_params_file:
            try:
                context.load_dh_params(config.absolute(config.tls_dh_params_file))
            except (OSError, ssl.SSLError) as failure:
                raise TlsError(
                    f"Failed to load {config.tls_dh_params_file}: {failure}"
                ) from failure
    return context


def _load_certificate(context: ssl.SSLContext, config: Config, *, outgoing: bool) -> None:
    """Load the node's certificate, or its client certificate for outgoing connections if set."""
    certificate, key = config.tls_cert_file, config.tls_key_file
    password = config.tls_key_file_pass
    if outgoing and config.tls_client_cert_file and config.tls_client_key_file:
        certificate, key = config.tls_client_cert_file, config.tls_client_key_file
        password = config.tls_client_key_file_pass
    try:
        # Without a password, OpenSSL would ask for it on the terminal.
        context.load_cert_chain(
            config.absolute(certificate), config.absolute(key), lambda: password or ""
        )
    except (OSError, ValueError, ssl.SSLError) as failure:
        raise TlsError(f"Failed to load certificate: {certificate}: {failure}") from failure


def _path(config: Config, path: str) -> str | None:
    """Return a configured path as an absolute path, or None if it is empty."""
    return config.absolute(path) if path else None


def _disabled_protocols(words: str) -> int:
    """Return the OpenSSL options that disable all protocol versions not listed."""
    enabled = words.lower().split()
    if not set(enabled) <= set(_PROTOCOLS):
        raise TlsError(
            "Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' "
            "and 'TLSv1.3'."
        )
    options = 0
    for name, option in _PROTOCOLS.items():
        if name not in enabled:
            options |= option
    return options
