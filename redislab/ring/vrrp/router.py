"""A VRRP router, which runs the state machine of `table.py` with timers on a network segment."""

import asyncio
from contextvars import copy_context
from dataclasses import dataclass
from typing import Protocol

from redislab.ring.vrrp.messages import RESIGN_PRIORITY, Advertisement, NotVrrpError
from redislab.ring.vrrp.table import (
    TRANSITIONS,
    Action,
    Event,
    State,
    classify_advertisement,
    master_down_seconds,
    skew_seconds,
)


@dataclass(frozen=True, slots=True)
class Settings:
    """A router's configuration, with names close to those in keepalived.conf.

    Attributes:
        source: The router's own address.
        address: The virtual IP address.
        priority: 1 to 254. The router with the highest priority gets the address.
        router_id: The virtual router ID, the same for all routers that share the address.
        interval: Seconds between advertisements ("advert_int").
        preempts: Whether the router takes the address from a master of lower priority.
        refresh: Seconds between the master's gratuitous ARPs ("garp_master_refresh"); 0 disables
            the refresh.
    """

    source: str
    address: str
    priority: int = 100
    router_id: int = 51
    interval: float = 1.0
    preempts: bool = True
    refresh: float = 0.0


class Segment(Protocol):
    """A router's network segment, and its host's interface to that network."""

    def send(self, data: bytes) -> None:
        """Send an advertisement to all other routers."""
        ...

    def add_address(self) -> None:
        """Add the virtual IP address to the host."""
        ...

    def remove_address(self) -> None:
        """Remove the virtual IP address from the host."""
        ...

    def announce(self) -> None:
        """Send gratuitous ARP, which directs traffic for the virtual IP address to this host."""
        ...

    def log(self, text: str) -> None:
        """Write a line to the log."""
        ...


class Router:
    """A VRRP router.

    Args:
        settings: The router's configuration.
        segment: The network that the router is on.

    Attributes:
        state: The current state.
    """

    def __init__(self, settings: Settings, segment: Segment) -> None:
        self.settings = settings
        self.state = State.INIT
        self._segment = segment
        self._timer: asyncio.TimerHandle | None = None
        self._refresh: asyncio.TimerHandle | None = None
        # Messages arrive without a context of their own, so run the timers that they start in this
        # router's context.
        self._context = copy_context()

    def __repr__(self) -> str:
        return f"<Router {self.settings.source}, {self.state.value}>"

    def handle_event(self, event: Event) -> None:
        """Apply an event's transition; ignore events that have none in the current state."""
        transition = TRANSITIONS[self.state].get(event)
        if transition is None:
            return
        before, self.state = self.state, transition.target
        if transition.target is not before:
            self._cancel_timers()
            if transition.target is not State.INIT:
                self._segment.log(f"Entering {transition.target.value} STATE")
        for action in transition.actions:
            self._perform(action)

    def receive(self, data: bytes, source: str) -> None:
        """Handle a packet from `source`; ignore it if invalid or for another virtual router."""
        try:
            advertisement = Advertisement.from_bytes(data, source)
        except NotVrrpError:
            return
        if advertisement.router_id != self.settings.router_id:
            return
        own = self.settings.priority, self.settings.source
        other = advertisement.priority, source
        self.handle_event(
            classify_advertisement(self.state, own, other, preempts=self.settings.preempts)
        )

    def crash(self) -> None:
        """Stop silently, as if the host had crashed."""
        self._cancel_timers()
        self.state = State.INIT

    # -- internals -------------------------------------------------------------------------------

    def _perform(self, action: Action) -> None:
        """Carry out one action of a state transition."""
        settings, segment = self.settings, self._segment
        match action:
            case Action.TAKE:
                segment.add_address()
                self._schedule_refresh()
            case Action.LEAVE:
                segment.remove_address()
            case Action.ADVERTISE:
                self._advertise(settings.priority)
                self._start_timer(settings.interval, Event.DUE)
            case Action.RESIGN:
                self._advertise(RESIGN_PRIORITY)
            case Action.ANNOUNCE:
                segment.announce()
            case Action.WAIT:
                self._start_timer(
                    master_down_seconds(settings.priority, settings.interval), Event.SILENCE
                )
            case Action.WAIT_A_BIT:
                self._start_timer(skew_seconds(settings.priority, settings.interval), Event.SILENCE)

    def _advertise(self, priority: int) -> None:
        settings = self.settings
        message = Advertisement(
            settings.router_id, priority, round(settings.interval * 100), (settings.address,)
        )
        self._segment.send(message.to_bytes(settings.source))

    def _start_timer(self, seconds: float, event: Event) -> None:
        if self._timer is not None:
            self._timer.cancel()
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(seconds, self.handle_event, event, context=self._context)

    def _schedule_refresh(self) -> None:
        """Schedule the next gratuitous ARP, if periodic refreshes are configured."""
        if self.settings.refresh:
            loop = asyncio.get_running_loop()
            call, seconds = self._repeat_gratuitous_arp, self.settings.refresh
            self._refresh = loop.call_later(seconds, call, context=self._context)

    def _repeat_gratuitous_arp(self) -> None:
        self._segment.announce()
        self._schedule_refresh()

    def _cancel_timers(self) -> None:
        for timer in (self._timer, self._refresh):
            if timer is not None:
                timer.cancel()
        self._timer = self._refresh = None
