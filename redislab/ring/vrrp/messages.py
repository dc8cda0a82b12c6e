"""Encode and decode VRRP advertisements.

The master sends an advertisement to all other routers once per interval, as IP protocol 112 to the
multicast group 224.0.0.18. The layout and checksum follow RFC 5798, section 5.2.
"""

import struct
from dataclasses import dataclass
from ipaddress import IPv4Address

MULTICAST_GROUP = "224.0.0.18"
IP_PROTOCOL_NUMBER = 112
RESIGN_PRIORITY = 0
"""The priority with which a master announces that it is giving up the address."""

_VERSION_AND_TYPE = 0x31  # version 3, advertisement
_HEADER = struct.Struct("!BBBBHH")
_PSEUDO_HEADER = struct.Struct("!4s4sBBH")
_INTERVAL_MASK = 0x0FFF


class NotVrrpError(ValueError):
    """The bytes are not a valid VRRP version 3 advertisement. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class Advertisement:
    """A VRRP advertisement, which the master sends to the other routers.

    Attributes:
        router_id: The virtual router ID, 1 to 255 ("virtual_router_id" in keepalived).
        priority: The sender's priority, 1 to 255, or `RESIGN_PRIORITY`.
        interval_cs: The advertisement interval in hundredths of a second.
        addresses: The virtual IP addresses.
    """

    router_id: int
    priority: int
    interval_cs: int
    addresses: tuple[str, ...]

    def to_bytes(self, source: str) -> bytes:
        """Encode the payload of an IP packet sent from `source`."""
        address_bytes = b"".join(IPv4Address(each).packed for each in self.addresses)
        count = len(self.addresses)
        head = (_VERSION_AND_TYPE, self.router_id, self.priority, count, self.interval_cs)
        without_checksum = _HEADER.pack(*head, 0) + address_bytes
        return _HEADER.pack(*head, _checksum(source, without_checksum)) + address_bytes

    @classmethod
    def from_bytes(cls, data: bytes, source: str) -> Advertisement:
        """Decode the payload of an IP packet received from `source`.

        Raises:
            NotVrrpError: The payload has the wrong length, version or checksum.
        """
        if len(data) < _HEADER.size or data[0] != _VERSION_AND_TYPE:
            raise NotVrrpError("not a VRRP version 3 advertisement")
        _, router_id, priority, count, interval, _ = _HEADER.unpack_from(data)
        address_bytes = data[_HEADER.size :]
        if len(address_bytes) != 4 * count:
            raise NotVrrpError(
                f"{count} addresses take {4 * count} bytes, not {len(address_bytes)}"
            )
        if _checksum(source, data):
            raise NotVrrpError("the checksum is wrong")
        addresses = tuple(
            str(IPv4Address(address_bytes[at : at + 4])) for at in range(0, 4 * count, 4)
        )
        return cls(router_id, priority, interval & _INTERVAL_MASK, addresses)


def _checksum(source: str, data: bytes) -> int:
    """Return the Internet checksum of pseudo-header and message; 0 if the message is intact."""
    endpoints = IPv4Address(source).packed, IPv4Address(MULTICAST_GROUP).packed
    covered = _PSEUDO_HEADER.pack(*endpoints, 0, IP_PROTOCOL_NUMBER, len(data)) + data
    total: int = sum(struct.unpack(f"!{len(covered) // 2}H", covered))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF
