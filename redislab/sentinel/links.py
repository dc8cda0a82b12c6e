"""A Sentinel's connections to its instances: one for commands and one for Pub/Sub.

Commands are pipelined, and a queue matches each reply to its callback. Consecutive commands are
sent in one write. A peer that sends unsolicited replies or invalid RESP is disconnected, and
reconnected a second later. Follows `sentinelReconnectInstance`, `releaseInstanceLink` and their
neighbors in `src/sentinel.c` of Redis 7.0, and the work that hiredis does for them.
"""

from __future__ import annotations

import asyncio
import os
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, cast

from redislab.sentinel import answers, events, hello
from redislab.sentinel.addresses import ip_of, is_ip, look_up
from redislab.sentinel.crash import CrashError
from redislab.sentinel.model import Address, Instance, Link, Peer, master_of
from redislab.sentinel.reader import Failure, GarbageError, Reply, ReplyReader
from redislab.sentinel.timing import HELLO_CHANNEL
from redislab.wire.resp import bulks

if TYPE_CHECKING:
    from redislab.sentinel.watch import Watch

# The callback for a reply.
Answered = Callable[["Watch", Instance, Reply], None]


class Links:
    """All connections of a Sentinel.

    Attributes:
        watch: The Sentinel that owns them.
        commands, pubsub: The open or connecting connections, by link.
    """

    def __init__(self, watch: Watch) -> None:
        self.watch = watch
        self.commands: dict[Link, Wire] = {}
        self.pubsub: dict[Link, Wire] = {}
        self._unsent: dict[Wire, None] = {}
        self._encoded: dict[bytes, bytes] = {}

    # -- making connections ----------------------------------------------------------------------

    def reconnect(self, instance: Instance, now: int) -> None:
        """Open an instance's missing connections, at most once per second."""
        link = instance.link
        if not instance.address.port:
            return
        if now - link.tried < self.watch.state.timing.ping_period:
            return
        link.tried = now
        if not link.has_commands:
            link.pending = 0
            link.commands_since = now
            link.has_commands = True
            self.commands[link] = wire = Wire(self, instance)
            self._introduce(instance, wire, "cmd")
            answers.send_ping(self.watch, instance, now)
        if not isinstance(instance, Peer) and not link.has_pubsub:
            link.pubsub_since = now
            link.has_pubsub = True
            self.pubsub[link] = wire = Wire(self, instance, is_pubsub=True)
            self._introduce(instance, wire, "pubsub")
            wire.say(bulks((self.name(instance, "SUBSCRIBE"), HELLO_CHANNEL)))
        link.is_disconnected = False

    def _introduce(self, instance: Instance, wire: Wire, kind: str) -> None:
        """Send AUTH if there is a password, and name the connection with CLIENT SETNAME."""
        words = self._credentials(instance)
        if words:
            self._send(wire, instance, "AUTH", words, answers.take_auth)
        name = f"sentinel-{self.watch.state.my_id[:8]}-{kind}"
        self._send(wire, instance, "CLIENT", (b"SETNAME", name.encode()), answers.discard)

    def _credentials(self, instance: Instance) -> tuple[bytes, ...]:
        """Return the AUTH arguments for an instance: user and password, password only, or none."""
        state = self.watch.state
        if isinstance(instance, Peer):
            user, password = state.auth_user, state.auth_pass
            if not password:
                user, password = "", self.watch.host.password
        else:
            master = master_of(instance)
            user, password = master.auth_user, master.auth_pass
        if not password:
            return ()
        words = (user, password) if user else (password,)
        return tuple(word.encode("utf-8", "surrogateescape") for word in words)

    # -- sending commands ------------------------------------------------------------------------

    def send(
        self,
        instance: Instance,
        command: str,
        arguments: tuple[bytes, ...] = (),
        answered: Answered | None = None,
    ) -> bool:
        """Send a command to an instance.

        Args:
            instance: The recipient.
            command: The command name in uppercase, before any renaming.
            arguments: The command's arguments.
            answered: The reply callback; None discards the reply.

        Returns:
            Whether there was a connection to send it on.
        """
        wire = self.commands.get(instance.link)
        if wire is None:
            return False
        self._send(wire, instance, command, arguments, answered or answers.discard)
        return True

    def _send(
        self,
        wire: Wire,
        instance: Instance,
        command: str,
        arguments: tuple[bytes, ...],
        answered: Answered,
    ) -> None:
        name = self.name(instance, command)
        if arguments:
            data = bulks((name, *arguments))
        else:
            data = self._encoded.get(name, b"")
            if not data:
                data = self._encoded[name] = bulks((name,))
        wire.waiting.append((answered, instance))
        instance.link.pending += 1
        wire.say(data)

    def name(self, instance: Instance, command: str) -> bytes:
        """Return a command's name after applying the master's `rename-command` settings."""
        renamed = master_of(instance).renamed_commands
        if renamed:
            command = renamed.get(command.lower(), command)
        return command.encode("utf-8", "surrogateescape")

    def local_host(self, instance: Instance) -> str:
        """Return the local IP address of an instance's connection; empty if not connected."""
        wire = self.commands.get(instance.link)
        if wire is None or wire.transport is None:
            return ""
        return str(wire.transport.get_extra_info("sockname", ("",))[0])

    def flush(self) -> None:
        """Write the queued commands of all connections."""
        if self._unsent:
            unsent, self._unsent = self._unsent, {}
            for wire in unsent:
                wire.flush()

    # -- closing connections ---------------------------------------------------------------------

    def close_commands(self, link: Link) -> None:
        """Close a link's command connection, dropping its pending replies."""
        wire = self.commands.get(link)
        if wire is not None:
            self.lost(wire)
            link.pending = 0
            wire.close()

    def close_pubsub(self, link: Link) -> None:
        """Close a link's Pub/Sub connection."""
        wire = self.pubsub.get(link)
        if wire is not None:
            self.lost(wire)
            wire.close()

    def release(self, instance: Instance) -> None:
        """Release a removed instance's link, and close it unless other instances share it."""
        link = instance.link
        link.owners -= 1
        if link.owners:
            wire = self.commands.get(link)
            if wire is not None:
                wire.forget(instance)
            return
        self.close_commands(link)
        self.close_pubsub(link)

    def share(self, peer: Peer) -> bool:
        """Reuse another master's link to the same Sentinel, and return whether there was one."""
        if not peer.run_id or peer.link.owners > 1:
            return False
        for master in self.watch.state.masters.values():
            twin = master.peers.get(peer.run_id)
            if master is peer.master or twin is None or twin is peer:
                continue
            self.release(peer)
            peer.link = twin.link
            peer.link.owners += 1
            return True
        return False

    def lost(self, wire: Wire) -> None:
        """Remove a connection that has closed or is about to be closed."""
        link = wire.link
        if self.commands.get(link) is wire:
            del self.commands[link]
            link.has_commands = False
            link.is_disconnected = True
        elif self.pubsub.get(link) is wire:
            del self.pubsub[link]
            link.has_pubsub = False
            link.is_disconnected = True

    def unsent(self, wire: Wire) -> None:
        """Mark a connection as having queued data for the next `flush`."""
        self._unsent[wire] = None

    def stop(self) -> None:
        """Close all connections."""
        for link in list(self.commands):
            self.close_commands(link)
        for link in list(self.pubsub):
            self.close_pubsub(link)

    def complain(self, instance: Instance, words: str) -> None:
        """Log a rate-limited warning about an instance."""
        self.watch.complain(f"{events.identify(self.watch.state, instance)} {words}")


class Wire(asyncio.Protocol):
    """One connection to an instance, from the start of the connection attempt.

    Args:
        links: The owning registry.
        instance: The instance to connect to.
        is_pubsub: Whether this is the Pub/Sub connection.

    Attributes:
        link: The link that it belongs to.
        transport: None until TCP has connected.
        waiting: The callback and instance for each pending reply.
    """

    def __init__(self, links: Links, instance: Instance, *, is_pubsub: bool = False) -> None:
        self.links = links
        self.instance = instance
        self.link = instance.link
        self.is_pubsub = is_pubsub
        self.transport: asyncio.Transport | None = None
        self.waiting: deque[tuple[Answered, Instance]] = deque()
        self._outgoing: list[bytes] = []
        self._reader = ReplyReader()
        self._is_closed = False
        self._dialing = links.watch.host.loop.create_task(
            self._dial(instance.address), name="dial an instance"
        )

    async def _dial(self, address: Address) -> None:
        watch = self.links.watch
        loop, source = watch.host.loop, watch.host.source_address
        try:
            if not is_ip(address.host):
                await look_up(loop, watch.state, address.host)
            await loop.create_connection(
                lambda: self,
                ip_of(watch.state, address.host),
                address.port,
                local_addr=(source, 0) if source else None,
            )
        except OSError as failure:
            kind = "-pubsub-link-reconnection" if self.is_pubsub else "-cmd-link-reconnection"
            reason = os.strerror(failure.errno) if failure.errno else str(failure)
            if not self._is_closed:
                events.about(watch, events.DEBUG, kind, self.instance, f" #{reason}")
            self._end()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Send the data that was queued while connecting."""
        self.transport = cast("asyncio.Transport", transport)
        if self._is_closed:
            self.transport.abort()
        else:
            self.flush()

    def connection_lost(self, exc: Exception | None) -> None:
        """Unregister the connection, whatever the cause of the disconnect."""
        self._end()

    def say(self, data: bytes) -> None:
        """Queue bytes for the next `flush`."""
        self._outgoing.append(data)
        self.links.unsent(self)

    def flush(self) -> None:
        """Write the queued data, if connected."""
        if self.transport is not None and self._outgoing and not self._is_closed:
            self.transport.write(b"".join(self._outgoing))
            self._outgoing.clear()

    def forget(self, instance: Instance) -> None:
        """Discard the pending replies of a removed instance."""
        self.waiting = deque(
            (answers.discard if whose is instance else answered, whose)
            for answered, whose in self.waiting
        )

    def close(self) -> None:
        """Close the connection, or cancel the connection attempt."""
        if self._is_closed:
            return
        self._is_closed = True
        if self.transport is None:
            self._dialing.cancel()
        else:
            self.transport.abort()

    def _end(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self.links.lost(self)

    def data_received(self, data: bytes) -> None:
        """Parse and dispatch replies and Pub/Sub messages; close the connection on invalid data."""
        watch = self.links.watch
        try:
            for reply in self._reader.feed(data):
                self._take(watch, reply)
                if self._is_closed:
                    break
        except GarbageError as garbage:
            self.links.complain(self.instance, f"sends {garbage}")
            self._hang_up()
        except CrashError:
            return
        self.links.flush()

    def _take(self, watch: Watch, reply: Reply) -> None:
        if self.waiting:
            answered, instance = self.waiting.popleft()
            if self.link.pending:
                self.link.pending -= 1
            answered(watch, instance, reply)
        elif self.is_pubsub and isinstance(reply, list):
            self.link.pubsub_heard = watch.host.now_ms()
            hello.hear(watch, reply)
        elif isinstance(reply, Failure):
            # The instance has reached maxclients, or has rejected SUBSCRIBE.
            self._hang_up()
        else:
            raise GarbageError("what it was not asked for")

    def _hang_up(self) -> None:
        (self.links.close_pubsub if self.is_pubsub else self.links.close_commands)(self.link)
