"""The data that the proxy and stack views draw: a few named keys, and the writes of one shard.

`TypedCommands` follows the keys of the latest `SET` and `GET` commands that were typed at a proxy,
and reads from the journal where they went. `ShardFocus` chooses the shard whose writes get lanes.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import TYPE_CHECKING

from redislab.labs.prompt.sessions import request_words
from redislab.labs.proxy.base import ProxyLab
from redislab.views.core.recording import Json
from redislab.wire import resp

if TYPE_CHECKING:
    from redislab.worlds.sim.journal import Segment

KEYS_MAX = 3
COMMANDS_MAX = 20  # the latest, which are looked for in the journal
REJECTION_SECONDS = 4.0  # for which a rejected command, or the reply to a GET, is shown
FOCUS_SECONDS = 3.0  # for which a shard stays in focus after its trouble, to show the outcome
_NOTHING = (-math.inf, "", "")


class TypedCommands:
    """Follows the commands of `lab.cli` and of the prompt through the proxies.

    Attributes:
        keys: The keys to follow, oldest first.
    """

    def __init__(self, lab: ProxyLab) -> None:
        self._lab = lab
        self.keys: list[str] = []
        self._words: dict[bytes, list[str]] = {}  # by the bytes of the request
        self._routes: dict[str, str] = {}
        self._written: dict[str, str] = {}
        self._rejected = self._read = _NOTHING

    def update(self) -> None:
        """Read the latest commands from the lab's history."""
        actions = [each for each in self._lab.actions if each.do == "cli"][-COMMANDS_MAX:]
        proxies = {each.name for each in self._lab.proxies}
        self._words, keys = {}, []
        for action in actions:
            if request := request_words(action.options["command"]):
                name, *arguments = (each.decode(errors="replace") for each in request)
                self._words[resp.request(request)] = [name.upper(), *arguments]
                if name.upper() in {"SET", "GET"} and action.a in proxies:
                    keys += arguments[:1]
        latest = list(dict.fromkeys(reversed(keys)))[:KEYS_MAX]
        self.keys = [key for key in dict.fromkeys(keys) if key in latest]

    def name_of(self, request: bytes) -> str:
        """Return the name of the command that was typed as this request; "" if none was."""
        return self._words.get(request, [""])[0]

    def note_delivery(self, segment: Segment, *, is_forwarded: bool) -> None:
        """Note where a typed command went, if this segment to a server carries one."""
        for request, (name, *arguments) in self._words.items():
            if name in {"SET", "GET"} and arguments and request in segment.data:
                if is_forwarded:
                    self._routes[arguments[0]] = segment.target
                if name == "SET":
                    self._written[arguments[0]] = segment.target

    def note_reply(self, request: Segment, value: str) -> None:
        """Note the value with which a proxy has answered a request; "" if there was none."""
        if words := self._words.get(request.data):
            is_read = words[0] == "GET" and value
            self._read = (request.sent, words[1], value) if is_read else _NOTHING

    def note_rejection(self, request: Segment) -> None:
        """Note that a proxy has answered a typed command by closing the connection."""
        self._rejected = (request.sent, request.target, self.name_of(request.data))
        self._read = _NOTHING

    def state(self, ejected: Mapping[str, object]) -> dict[str, Json]:
        """Return what to add to a frame; `static/proxy-model.js` describes it.

        Args:
            ejected: Whether each shard is off the ring.
        """
        routes: dict[str, Json] = {}
        if self._lab.placement.is_deterministic:  # otherwise a lookup would draw a number
            for key in (each for each in self.keys if each in self._routes):
                owner, shard = self._lab.shard_of(key), self._routes[key]
                # An ejection, a return or a change to the pool outdates a route.
                if not ejected.get(shard) and (shard == owner or ejected.get(owner)):
                    routes[key] = shard
        time, proxy, command = self._rejected
        read_at, key, value = self._read
        is_read = key in routes and self._lab.now < read_at + REJECTION_SECONDS
        state: dict[str, Json] = {
            "read": [key, value] if is_read else None,
            "routes": routes,
            "written": {key: self._written[key] for key in self.keys if key in self._written},
            "rejected": [proxy, command] if self._lab.now < time + REJECTION_SECONDS else None,
        }
        return {name: value for name, value in state.items() if value}


class ShardFocus:
    """Chooses the shard where the most is happening, without jumping between equals.

    Attributes:
        shard: The latest choice.
    """

    def __init__(self, shard: str = "") -> None:
        self.shard = shard
        self._troubled_at = -math.inf
        self._severity = 0

    def update(self, severities: Mapping[str, int], now: float) -> str:
        """Return the shard to show, given how bad each one's trouble is; 0 means none."""
        if self.shard not in severities:
            self.shard, self._severity = next(iter(severities)), 0
        own = severities[self.shard]
        if own >= self._severity or now >= self._troubled_at + FOCUS_SECONDS:
            self._severity, self._troubled_at = own, now
        worst = max(severities, key=severities.__getitem__)
        if severities[worst] > self._severity:
            self.shard, self._severity, self._troubled_at = worst, severities[worst], now
        return self.shard
