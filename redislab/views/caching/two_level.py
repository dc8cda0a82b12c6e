"""The opening lab of lesson 7.10: three processes with a local copy of one price, before Redis.

The designs are built in, because a recording carries no code. It always runs in a simulation. Tasks
in the lab poll the nodes, so recording a frame changes nothing and a replay is exact.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import redis

from redislab.experiments.two_level.copies import (
    ExpiringCopies,
    HeartbeatCopies,
    InvalidatedCopies,
)
from redislab.experiments.two_level.shop import (
    PRICE_KEY,
    SENTINEL,
    Design,
    Process,
    Shop,
    start_lab,
)
from redislab.i18n import join_list, tr, tr_label, tr_noop, trc
from redislab.i18n.names import unknown_name
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.sentinel.lab import SentinelLab
from redislab.views.core import fault_menu
from redislab.views.core.controls import Control
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.message_text import Decoded, decode_reply
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.scripted_lab import ScriptedLabWatch
from redislab.views.core.traffic import Traffic
from redislab.views.core.watch import SAMPLES_MAX
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT, OBSERVER

if TYPE_CHECKING:
    from redislab.worlds.sim.journal import Segment

TTL_SECONDS = 3.0
DESIGNS = {
    tr_noop("short TTL"): Design(partial(ExpiringCopies, TTL_SECONDS)),
    tr_noop("pub/sub"): Design(InvalidatedCopies, "pubsub"),
    tr_noop("tracking"): Design(InvalidatedCopies, "tracking"),
    tr_noop("tracking + heartbeat"): Design(HeartbeatCopies, "tracking"),
}
RECONNECT_SECONDS = 3.0
FRAME_SECONDS = 0.1
FRAMES_MAX = 300
_SUGGESTIONS = (f"GET {PRICE_KEY}", f"SET {PRICE_KEY} 99", "PUBSUB NUMSUB invalidations")
_POLL_SECONDS = 0.2
_NEWS_SECONDS = 2.0
# The picture shows a write and then its invalidation in slow motion, so a copy has to last until
# the second of them lands. Both together take HOLD_SECONDS (`core/traffic.py`).
_FLIGHT_SECONDS = 0.03
_HANDLING_SECONDS = 0.055


class _ShopTraffic(Traffic):
    """Shows each change of the price with its invalidations, and leaves out the monitoring."""

    _change: Segment | None = None

    def _read_segment(self, segment: Segment) -> None:
        connection = self._connections.get(segment.connection)
        if connection is None or segment.kind in {"fin", "rst"}:
            super()._read_segment(segment)
        elif segment.source == CLIENT and b"\r\nPUBLISH\r\n" in segment.data:
            self._change = segment
            text = f"SET {PRICE_KEY}, PUBLISH {PRICE_KEY}"
            self._keep(segment, connection, Decoded("control", text, "SET"))
        elif segment.target.startswith("app-") and b"\r\nmessage\r\n" in segment.data:
            if segment.lost and not self._is_lost(segment, connection, only_blocked=True):
                connection.stuck[segment.source] = segment
            message = decode_reply(segment.data, Decoded("request", ""), self.names)
            is_caused = self._change and segment.sent - self._change.sent < _FLIGHT_SECONDS
            shown = Decoded("invalidation", message.text if message else "")
            self._keep(segment, connection, shown, self._change if is_caused else None)
        elif connection.client.startswith("app-") and SENTINEL not in {
            segment.source,
            segment.target,
        }:
            super()._read_segment(segment)


class TwoLevelWatch(ScriptedLabWatch):
    """Runs a shop with three processes on a simulated master and replica, and records its frames.

    Args:
        seed: The seed for all random choices.

    Attributes:
        shop: The processes and the writer.
        design: The key in `DESIGNS` of what the processes run.
        master: The server that the Sentinel last named as the master.
        prices: What each server last held as the price.
        recorder: The recorder of the view's frames.
    """

    lab: SentinelLab

    def __init__(self, seed: int = 0) -> None:
        super().__init__(start_lab("sim", seed))
        self.script = Script(lambda: self.lab.now, {"seed": seed})
        self.shop = Shop(
            self.lab, [], products=1, read_seconds=0.5, reconnect_seconds=RECONNECT_SECONDS
        )
        self.design = "pub/sub"
        self.master = self.lab.master.name
        self.prices: dict[str, str | None] = {each.name: None for each in self.lab.servers}
        self.recorder = Recorder(
            "two-level",
            tr("Three processes with local copies of a price"),
            now=lambda: self.lab.now,
            sample=dict,
            late_meta=lambda: {"scenario": self.script.to_json()},
            frames_max=FRAMES_MAX,
        )
        self._traffic = _ShopTraffic(self.lab)
        self._traffic.intervals["ping"] = 0.45
        self._changed_at = self._refused_at = -math.inf
        self._stale_since: dict[str, float] = {}
        self._observers: dict[str, Any] = {
            name: self.lab.async_client(
                name,
                at=OBSERVER,
                socket_timeout=1,
                decode_responses=True,
                encoding_errors="replace",
            )
            for name in self.lab.nodes
        }
        self._pollers: list[asyncio.Task[None]] = []
        self.lab.run(self._start_polling())
        self._deploy()
        self.lab.run_for(1.0)
        self.sample()

    @scripted
    def change_price(self) -> None:
        """Raise the price by one, and publish its key."""

        async def change() -> None:
            if await self.shop.try_change([PRICE_KEY]):
                self._changed_at, self._refused_at = self.lab.now, -math.inf
                await self._poll(self.master)
            else:
                self._refused_at = self.lab.now

        async def start() -> None:
            self.shop.spawn(change())

        self.do(lambda: self.lab.run(start()))
        for _ in range(2):
            self.advance_time(_FLIGHT_SECONDS)

    @scripted
    def disconnect(self) -> None:
        """Reset the connections of the last process.

        Raises:
            ValueError: It has none.
        """
        process = self.shop.processes[-1]
        if process.server is None:
            message = tr_noop("{process} is already disconnected.")
            raise translated_refusal(ValueError, message, process=process.name)
        self.drop(process.name, process.server)
        self.advance_time(FRAME_SECONDS)

    def miss_change(self) -> None:
        """Change the price while the last process is disconnected."""
        if self.shop.processes[-1].server is not None:
            self.disconnect()
        self.change_price()

    @scripted
    def set_design(self, design: str) -> None:
        """Restart the processes with another of `DESIGNS`.

        Raises:
            ValueError: There is no such design.
        """
        if design not in DESIGNS:
            raise ValueError(unknown_name("design", design, DESIGNS))
        self.design, self._changed_at = design, -math.inf
        self._deploy()
        self.advance_time(FRAME_SECONDS)

    heal = scripted(ScriptedLabWatch.heal)

    def advance_time(self, seconds: float) -> None:
        """Advance the lab's clock, recording ten frames a second."""
        self.advance_to(self.lab.now + seconds)

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to exactly this time."""
        step = max(FRAME_SECONDS, (moment - self.lab.now) / SAMPLES_MAX)
        while self.lab.now < moment:
            self.lab.run_until(min(self.lab.now + step, moment))
            self.sample()

    def copy_of(self, process: Process) -> str | None:
        """Return the copy that a process would serve now, if any."""
        copy: str | None = process.copies.peek(PRICE_KEY, self.shop.loop.time())
        return copy

    @any_thread()
    def sample(self) -> None:
        """Record a frame now."""
        self.shop.raise_error()
        self._traffic.record(self.recorder)
        price, now = self.prices[self.master], self.lab.now
        self._stale_since = {
            each.name: self._stale_since.get(each.name, now)
            for each in self.shop.processes
            if self.copy_of(each) not in {None, price}
        }
        caption, verdict = self._caption()
        can_press = {
            "kill the master": self.lab.backend.state(self.master) in {"running", "paused"},
            "disconnect app-3": self.shop.processes[-1].server is not None,
        }
        state: dict[str, Json] = {
            "processes": [self._process_state(each) for each in self.shop.processes],
            "nodes": [
                {"name": name, "state": self.lab.backend.state(name), "price": self._shown(name)}
                for name in self.lab.nodes
            ],
            "master": self.master,
            "unavailable": [name for name, can in can_press.items() if not can],
            "caption": caption,
            "verdict": verdict,
            "cuts": [list(pair) for pair in self.lab.cuts],
            "delays": [list(delay) for delay in self.lab.delays],
        }
        self.add(self.recorder, Frame(round(now, 6), state))
        for process in self.shop.processes:  # only a trial needs the past
            for log in (process.reads, process.commands, process.invalidations, process.outages):
                log.clear()

    def _deploy(self) -> None:
        self.shop.deploy([DESIGNS[self.design]] * 3)
        for process in self.shop.processes:
            process.handling_seconds = _HANDLING_SECONDS

    def _shown(self, node: str) -> str | None:
        return (price := self.prices.get(node)) and price[:8]

    def _process_state(self, process: Process) -> Json:
        copy, since = self.copy_of(process), self._stale_since.get(process.name)
        return {
            "name": process.name,
            "server": process.server,
            "copy": copy and copy[:8],
            "stale_since": since and round(since, 3),
            "awaits_invalidation": since is not None and self.design != "short TTL",
        }

    def _caption(self) -> tuple[str, str]:
        """Return what is happening, and "good", "bad" or ""."""
        now, processes = self.lab.now, self.shop.processes
        stale = [x for x in processes if now - self._stale_since.get(x.name, now) > _POLL_SECONDS]
        if now - self._refused_at < _NEWS_SECONDS:
            return tr("The writer got an error instead of an acknowledgment."), ""
        if stale:
            return self._why_stale(stale[0])
        if self.lab.backend.state(self.master) != "running":
            return tr("The master doesn't answer. A process can only show a copy that it has."), ""
        if offline := [each.name for each in processes if each.server is None]:
            return tr("No connection to Redis: {processes}.", processes=join_list(offline)), ""
        if self.design == "short TTL":
            return tr("Each process keeps its copy for a few seconds, and then asks again."), ""
        if now - self._changed_at < _NEWS_SECONDS:
            return tr(
                "The price has changed. An invalidation tells a process to drop its copy, and "
                "its next read fetches the new price."
            ), ""
        if math.isfinite(self._changed_at) and not self._stale_since:
            return tr("The price has changed, and no process has a stale copy."), "good"
        return tr("A process that has a copy of the price answers from its own memory."), ""

    def _why_stale(self, process: Process) -> tuple[str, str]:
        name, server = process.name, process.server
        is_cut = any({name, server} == set(pair) for pair in self.lab.cuts)
        if self.design == "short TTL":
            text = tr_noop("{process} shows a stale price until its copy expires.")
        elif server is None:
            text = tr_noop("{process} is disconnected, so it has missed the change.")
        elif server != self.master:
            text = tr_noop("{process} shows a stale price, and still listens to the old master.")
        elif is_cut or self.lab.backend.state(server) != "running":
            text = tr_noop("{process} shows a stale price. It hears nothing, but sees no error.")
        elif any({name, server} == set(delay[:2]) for delay in self.lab.delays):
            text = tr_noop("{process} shows a stale price, and its link is slow.")
        else:
            return tr(
                "{process} is connected, but has had no invalidation, so it still shows a stale "
                "price.",
                process=name,
            ), "bad"
        return tr(text, process=name), ""

    async def _start_polling(self) -> None:
        async def keep_polling(name: str) -> None:
            while True:
                await self._poll(name)
                await asyncio.sleep(_POLL_SECONDS)

        self._pollers = [asyncio.create_task(keep_polling(name)) for name in self.lab.nodes]

    async def _poll(self, name: str) -> None:
        with suppress(redis.RedisError):
            if name != SENTINEL:
                self.prices[name] = await self._observers[name].get(PRICE_KEY)
                return
            question = ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self.lab.service)
            address = await self._observers[name].execute_command(*question)
            for server in self.lab.servers:
                if [server.host, str(server.port)] == address:
                    self.master = server.name


class TwoLevelView(LabView[Lab]):
    """Three processes with local copies of a price, in front of a master and its replica.

    Args:
        seed: The seed for all random choices.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: TwoLevelWatch
    featured = ("make app-3 miss a change", "change the price", "kill the master", "design")
    hint = tr_noop("Click a link to cut it, or a server to freeze or restart it.")

    def __init__(self, seed: int = 0) -> None:
        super().__init__(TwoLevelWatch(seed))
        self._prompt.keep_suggesting(
            lambda frame: [(str(frame.state["master"]), line) for line in _SUGGESTIONS]
        )

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> TwoLevelView:
        """Return the view that results from replaying a script up to a time of the lab's clock."""
        view = cls(script_data["made"]["seed"])
        try:
            replay_script(view.watch, script_data, time)
        except BaseException:
            view.close()
            raise
        return view

    def rows(self) -> list[list[Control]]:
        """Return the change, the faults, the choice of design and the time controls."""
        watch = self.watch

        def switch_design() -> None:
            if design.value != watch.design:
                self.run_action("design", lambda: watch.set_design(design.value))

        options = [(tr_label(name), name) for name in DESIGNS]
        design = Control(
            "choice", tr_noop("design"), switch_design, options=options, value=watch.design
        )
        return [
            [
                self.button(
                    tr_noop("make app-3 miss a change"),
                    watch.miss_change,
                    tr("Disconnect it, and change the price before it is back"),
                ),
                self.button(
                    tr_noop("change the price"), watch.change_price, tr("SET, and then PUBLISH")
                ),
                self.button(
                    tr_noop("disconnect app-3"),
                    watch.disconnect,
                    tr("It reconnects after {seconds:g} s", seconds=RECONNECT_SECONDS),
                ),
                self.button(
                    tr_noop("kill the master"),
                    lambda: fault_menu.act_on_node(watch, watch.master, "kill"),
                    tr("Sentinel promotes the replica"),
                ),
                design,
            ],
            [
                self.button(
                    tr_noop("heal all"),
                    watch.heal,
                    tr("Undo every cut"),
                    caption=tr("Heal all links"),
                ),
                *self.time_controls(),
                *self.run_buttons(),
            ],
        ]

    def refresh(self) -> None:
        """Sample a frame and update the choice after a cell, which may have changed the lab."""
        super().refresh()
        self.panel["design"].value = self.watch.design

    def close(self) -> None:
        """Stop updating the output, and close the lab."""
        super().close()
        self.watch.lab.close()


@fallback_for("two-level")
def _two_level_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state: Any = recording.frames[-1].state
    rows = [(each["name"], cell_text(each["copy"])) for each in state["processes"]]
    rows += [(x["name"], cell_text(x["price"])) for x in state["nodes"] if x["name"] != SENTINEL]
    return table_html((trc("heading", "who"), trc("heading", "price")), rows)
