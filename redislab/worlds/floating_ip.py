"""A floating IP address that moves between hosts, and each host's ARP cache entry for it.

On an Ethernet segment, a host resolves an IP address by broadcast (ARP) and caches the answer. A
host that takes over an address broadcasts that unsolicited (gratuitous ARP). Hosts that miss the
broadcast keep sending to the old host. If that host does not respond, the kernel resolves the
address again, but only after a delay.
"""

from collections.abc import Callable, Iterable

from redislab.worlds.base import NodeHandle

# Linux trusts an entry for 30 s (randomly 15 to 45), waits 5 s more, and then probes the old host
# three times before it broadcasts.
ARP_TIMEOUT_SECONDS = 30.0 + 5.0 + 3.0
"""The time for which a kernel keeps sending to a host that does not respond."""


class FloatingAddress:
    """A floating IP address.

    Args:
        handle: Its name and the address itself.

    Attributes:
        holders: The hosts that currently hold the address, most recent last. Two holders mean split
            brain.
    """

    def __init__(self, handle: NodeHandle) -> None:
        self.handle = handle
        self.holders: dict[str, None] = {}
        # For each host: the holder that it sends to, and when that holder last responded.
        self._arp_cache: dict[str, tuple[str, float]] = {}

    def take(self, host: str) -> None:
        """Assign the address to a host, without notifying other hosts."""
        self.holders.pop(host, None)
        self.holders[host] = None

    def release(self, host: str) -> None:
        """Remove the address from a host, without notifying other hosts."""
        self.holders.pop(host, None)

    def announce(self, host: str, receivers: Iterable[str], now: float) -> None:
        """Apply a gratuitous ARP from `host` to the caches of the hosts that receive it."""
        for each in receivers:
            self._arp_cache[each] = host, now

    def route(self, source: str, reaches: Callable[[str, str], bool], now: float) -> str:
        """Return the host that receives what `source` sends to the address, or "" if none does.

        Args:
            source: The sending host.
            reaches: Returns whether two hosts can reach each other in both directions.
            now: The current time in seconds, on a monotonic clock.
        """
        host, confirmed_at = self._arp_cache.get(source, ("", 0.0))
        if host in self.holders and reaches(source, host):
            self._arp_cache[source] = host, now
            return host
        if host and now - confirmed_at < ARP_TIMEOUT_SECONDS:
            return ""
        for other in reversed(self.holders):
            if reaches(source, other):
                self._arp_cache[source] = other, now
                return other
        return ""
