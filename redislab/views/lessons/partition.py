"""The partition exercise: the reader splits the hosts into two sides and predicts the result.

The reader puts every server, Sentinel and client on side A or side B, answers four questions, cuts
the network, and heals it. `partition_rules.py` derives the expected answers, and
`partition_watch.py` observes the actual ones. The view reveals them only after the reader has
answered. A recording replays every partition that was tried, and collects the answers itself.
"""

import html
import json
import math
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Self, cast

from redislab.i18n import join_list, tr, tr_noop, trc
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.sentinel.lab import SentinelLab
from redislab.views.core.controls import Control
from redislab.views.core.errors import describe, require_open
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Json, Recording
from redislab.views.core.script import (
    finish_steps,
    replay_script,
)
from redislab.views.lessons.partition_rules import SIDES
from redislab.views.lessons.partition_watch import CLIENTS, PartitionWatch


class PartitionView(LabView[SentinelLab]):
    """The partition exercise, with a toggle that assigns each host to a side.

    Attributes:
        watch: The watch that records the lab and performs the reader's actions.
    """

    watch: PartitionWatch
    featured = ("cut", "heal")
    _may_repair = False
    hint = tr_noop("Click a node to move it to the other side, or to break it.")

    def __init__(self, lab: SentinelLab, watch: PartitionWatch | None = None) -> None:
        watch = PartitionWatch(lab) if watch is None else watch
        super().__init__(watch)
        watch.changed = self._send_rounds

    @classmethod
    def of(cls, lab: Lab) -> Self:
        """Return a view of a lab, with its own watch."""
        return cls(cast("SentinelLab", lab))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> PartitionView:
        """Return the view that results from replaying a script up to a time of the lab's clock."""
        watch = PartitionWatch(_lab_before_clients(script_data))
        # The picture shows a round's final sides from its first frame on.
        steps = finish_steps(script_data["steps"], time, "put")
        replay_script(watch, {"steps": steps}, math.inf)
        if math.isfinite(time):
            watch.advance_to(time)
        return cls(watch.lab, watch)

    def rows(self) -> list[list[Control]]:
        """Return a toggle for each host, and the cut and heal buttons."""
        return [
            [self._side_toggle(host) for host in self.watch.hosts],
            [
                self.button(
                    tr_noop("cut"),
                    self._cut,
                    tr("Separate the two sides"),
                    caption=tr("Cut the network"),
                ),
                self.button(
                    tr_noop("heal"),
                    self._heal,
                    tr("Repair everything, wait for recovery, and look for lost writes"),
                    caption=tr("Heal and count losses"),
                ),
                *self.time_controls(),
            ],
        ]

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step, and record the cut's outcome once it is due."""
        left = self.watch.seconds_left
        super().pass_time(seconds if left is None else min(seconds, left))
        if self.watch.seconds_left == 0:
            self.watch.finish_split()

    @property
    def _actions(self) -> tuple[str, ...]:
        return ("move", *super()._actions)

    def _act(self, target: str, action: str) -> None:
        if action != "move" or target not in self.watch.hosts:
            super()._act(target, action)
            return
        side = "B" if self.watch.rounds[-1].sides[target] == "A" else "A"
        self.watch.put(side, target)
        self.panel[target].value = side

    def receive(self, message: dict[str, Any]) -> None:
        """Submit the reader's answers from the drawing, or handle a time step."""
        if "answers" not in message:
            super().receive(message)
            return
        try:
            require_open(self.watch.lab)
            self.watch.answer(**message["answers"])
        except Exception as error:
            self.show_message(describe(error))

    def _send_rounds(self) -> None:
        """Send the changed rounds to all front ends; frames are sent as they are recorded."""
        for channel in list(self.channels):
            channel.grow()

    def _side_toggle(self, host: str) -> Control:
        def move_host_to_side() -> None:
            if self.watch.rounds[-1].sides[host] == toggle.value:
                return
            self.run_action(host, lambda: self.watch.put(toggle.value, host))
            toggle.value = self.watch.rounds[-1].sides[host]  # revert if the move was refused

        sides = self.watch.rounds[-1].sides
        toggle = Control("toggle", host, move_host_to_side, options=SIDES, value=sides[host])
        return toggle

    def _cut(self) -> None:
        """Cut the network, provided that the reader has answered the questions."""
        if self.watch.rounds[-1].lost is not None:
            self.watch.put("A")  # starts a new round with the same sides
        if self.watch.rounds[-1].answers is None and not self.watch.is_cut:
            raise translated_refusal(
                ValueError, tr_noop("first answer the four questions under the picture")
            )
        if self._steps_time:
            self.watch.start_split()  # the player runs the simulation from here
        else:
            self.watch.split()

    def _heal(self) -> None:
        """Let the cut run its course, and then heal the network."""
        left = self.watch.seconds_left
        if left is not None:
            self.watch.finish_split(left)
        self.watch.heal()


def _lab_before_clients(script_data: Mapping[str, Any]) -> SentinelLab:
    """Recreate a script's lab without the two clients, which a new watch starts again."""
    scenario = Scenario.from_json(json.dumps(script_data["lab"]))
    actions = [each for each in scenario.actions if each.do != "write" or each.a not in CLIENTS]
    return cast("SentinelLab", replace(scenario, actions=tuple(actions)).play(world="sim"))


@fallback_for("partition")
def _partition_fallback(recording: Recording) -> str:
    rounds = recording.meta["rounds"]
    questions = dict(_as_text_pairs(recording.meta["questions"]))
    parts = []
    for number, each in enumerate(_as_dict_list(rounds), 1):
        where = "".join(f"<br>{html.escape(_side_text(side, each['sides']))}" for side in SIDES)
        foretold, outcome = _answer_labels(each["foretold"]), _answer_labels(each["outcome"])
        rows = [
            (text, foretold.get(key, ""), outcome.get(key, "")) for key, text in questions.items()
        ]
        heading = tr("Partition {number}", number=number)
        losses = tr("Acknowledged writes lost: {count}.", count=each["total"])
        parts.append(
            f"<p><b>{heading}</b>{where}</p><details><summary>{tr('Outcome')}</summary>"
            + table_html((tr("question"), tr("expected"), tr("observed")), rows)
            + (f"<p>{losses}</p>" if each["lost"] is not None else "")
            + "</details>"
        )
    return "".join(parts)


def _side_text(side: str, sides: Json) -> str:
    """Return a side's name and its hosts."""
    hosts = [host for host, at in _as_text_items(sides) if at == side]
    listed = join_list(hosts, conjunction=False) or trc("partition", "empty")
    return tr("Side {side}: {hosts}", side=side, hosts=listed)


def _answer_labels(answers: Json) -> dict[str, str]:
    """Return each question's answer, one of `SIDE_CHOICES`, in the reader's language."""
    labels = {
        "side A": trc("partition", "side A"),
        "side B": trc("partition", "side B"),
        "both": trc("partition", "both"),
        "neither": trc("partition", "neither"),
    }
    return {key: labels.get(choice, choice) for key, choice in _as_text_items(answers)}


def _as_dict_list(listed: Json) -> list[dict[str, Json]]:
    return [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []


def _as_text_items(mapping: Json) -> list[tuple[str, str]]:
    """Return a JSON object's items with their values as text; [] for any other value."""
    return [(k, str(v)) for k, v in mapping.items()] if isinstance(mapping, dict) else []


def _as_text_pairs(listed: Json) -> list[tuple[str, str]]:
    """Return a JSON list of pairs as tuples of strings; [] for any other value."""
    found: Iterable[Json] = listed if isinstance(listed, list) else ()
    return [(str(pair[0]), str(pair[1])) for pair in found if isinstance(pair, list | tuple)]
