"""The server's side of TLS on a connection whose first bytes have already been read.

asyncio's own TLS has to know in advance, but a node's relay takes clients with and without it.
"""

import asyncio
import ssl
from contextlib import suppress

_HANDSHAKE_RECORD = b"\x16\x03"  # its type and major version, with which no command begins
_READ_BYTES = 256 * 1024


def is_client_hello(data: bytes) -> bool:
    """Return whether a connection's first bytes are TLS."""
    return data.startswith(_HANDSHAKE_RECORD)


class TlsSession:
    """Decrypts what a client sends, and encrypts what is written to its transport."""

    def __init__(self, context: ssl.SSLContext, transport: asyncio.Transport) -> None:
        self._transport = transport
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)

    def decrypt(self, data: bytes) -> bytes:
        """Take bytes from the client, and return the plain text so far. Bad TLS closes it."""
        self._incoming.write(data)
        parts, has_failed = [], False
        try:
            while part := self._tls.read(_READ_BYTES):  # which also performs the handshake
                parts.append(part)
        except ssl.SSLWantReadError, ssl.SSLZeroReturnError:
            pass
        except ssl.SSLError:
            has_failed = True
        self._flush()
        if has_failed:
            self._transport.close()
        return b"".join(parts)

    def write(self, data: bytes) -> None:
        """Send plain text to the client."""
        with suppress(ssl.SSLError):  # the session has ended
            self._tls.write(data)
        self._flush()

    def notify_close(self) -> None:
        """Tell the client that nothing follows, without waiting for its answer."""
        with suppress(ssl.SSLError):
            self._tls.unwrap()
        self._flush()

    def _flush(self) -> None:
        if (data := self._outgoing.read()) and not self._transport.is_closing():
            with suppress(RuntimeError):  # the transport has sent its EOF
                self._transport.write(data)
