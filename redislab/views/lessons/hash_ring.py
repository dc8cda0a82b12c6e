"""The hash ring widget: compare consistent hashing with modulo hashing as nodes change.

`RingView` replaces its `Ring` on each change by the reader and records one frame per change: the
positions of the points, the owner of each arc, each node's share of a large key sample, and which
of the drawn keys moved. For comparison, the same keys are also placed by their hash modulo the
number of nodes, in the order in which the nodes are listed.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from redislab.i18n import tr, tr_label, tr_noop, trc, trn
from redislab.i18n.names import unknown_name
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.ring.alternatives import Modulo
from redislab.ring.distributions import CIRCLE_SIZE, points_of
from redislab.ring.ring import Ring
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.tables import Table

# The default number of keys that are drawn on the ring.
KEYS_DRAWN = 24
# The default number of sample keys for measuring each node's share and the keys that move.
KEYS_COUNTED = 10_000
POINTS_CHOICES = (1, 2, 3, 4, 8, 16, 40, 80, 160)
POINTS_MAX = 1000
WEIGHT_MAX = 10
NAME_LENGTH_MAX = 64  # characters
NODES_MAX = 64
FRAMES_MAX = 120
TITLE = tr_noop("A hash ring compared with modulo hashing")


@dataclass(frozen=True, slots=True)
class RingStep:
    """One change to the ring's nodes, and the number of keys that it moved.

    Attributes:
        what: A description of the change.
        nodes: The number of nodes afterward.
        keys: The number of keys sampled.
        ring_moved: The number of keys that changed owner on the ring.
        modulo_moved: The number of keys that changed owner under modulo hashing.
        only_points: Whether only the number of points changed. Modulo hashing has no points, so
            there is nothing to compare.
    """

    what: str
    nodes: int
    keys: int
    ring_moved: int
    modulo_moved: int
    only_points: bool = False


class RingView(View):
    """An interactive hash ring.

    Args:
        nodes: Node names, weights by name, or a ring whose hash and points are then used.
        hash: The key hash function, by its nutcracker name.
        points_per_weight: The number of points on the circle per unit of a node's weight.
        places: Each node's position as a fraction of the circle in [0, 1), used while every node
            has exactly one point. Other points are placed by MD5.
        keys: The keys to draw, or the number of keys to generate.
        sample: The number of keys to count, whether drawn or not.
        title: The title, also used by screen readers.

    Attributes:
        ring: The current ring.
        modulo: The same nodes under modulo hashing.
        steps: The changes so far.
        script: The log of the steps performed on the view so far.

    Raises:
        ValueError: There are no nodes or too many, the hash is unknown, or a number is out of
            range.
    """

    featured = ("add", "chosen", "remove", "points")

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int] | Ring = ("A", "B", "C"),
        *,
        hash: str = "md5",  # noqa: A002 - as nutcracker's file calls it
        points_per_weight: int = 1,
        places: Mapping[str, float] | None = None,
        keys: Sequence[str] | int = KEYS_DRAWN,
        sample: int = KEYS_COUNTED,
        title: str = TITLE,
    ) -> None:
        self._places = dict(places or {})
        self._is_custom_ring = isinstance(nodes, Ring)
        if isinstance(nodes, Ring):
            self.ring = nodes
        else:
            given = nodes if isinstance(nodes, Mapping) else list(nodes)
            self.ring = Ring(given, hash=hash, points_per_weight=_checked_points(points_per_weight))
            self.ring = self._build_ring(self.ring.weights)
        if len(self.ring.nodes) > NODES_MAX:
            raise ValueError(f"there is room for {NODES_MAX} nodes, not {len(self.ring.nodes)}")
        self.modulo = Modulo(self.ring.weights, hash=self.ring.hash)
        self.steps: list[RingStep] = []
        self._drawn = [f"key:{n + 1}" for n in range(keys)] if isinstance(keys, int) else [*keys]
        self._sample = [f"key:{n}" for n in range(sample)]
        self._lookup_key = ""
        self._names: dict[str, None] = {}
        self._points: dict[str, list[int]] = {}
        pairs: list[Json] = [[key, self.ring.place(key)] for key in self._drawn]
        self.cell_thread_only = True
        init_args = {
            "nodes": dict(self.ring.weights),
            "hash": self.ring.hash,
            "points_per_weight": self.ring.points_per_weight,
            "places": self._places,
            "keys": self._drawn,
            "sample": sample,
            "title": title,
        }
        self.script = Script(lambda: 1.0 + self._time, init_args)
        meta: dict[str, Json] = {
            "keys": pairs,
            "sample": sample,
            "hash": self.ring.hash,
            "pace": "steps",
            "speed": 0.25,  # four seconds to read each step's caption
        }
        super().__init__(self._new_recorder(tr_label(title), meta))
        self._first = self.ring, self.modulo, meta
        self._record(tr("at first"))

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        return super()._abilities(live=live) | {"forks": live}

    def _handle_command(self, command: dict[str, Any]) -> None:
        if command.get("type") == "fork":
            self.run_action("fork", lambda: self._go_back_to(float(command["time"])))
            return
        # A reader who has gone back chooses among that step's nodes, and forks only afterward.
        if command.get("control") == "chosen" and str(command.get("value")) in self._names:
            self.panel["chosen"].set_options(dict.fromkeys([*self.ring.nodes, command["value"]]))
        super()._handle_command(command)

    def _go_back_to(self, time: float) -> None:
        """Discard the steps after this one, by starting over and repeating the earlier ones."""
        script_data = {"steps": self.script.steps}
        self.ring, self.modulo, meta = self._first
        self.steps, self._lookup_key, self._names, self._points = [], "", {}, {}
        self.script = Script(lambda: 1.0 + self._time, self.script.init_args)
        # Front ends cannot draw a run without frames, so they get the new one when it is complete.
        self.recorder.forget(self._send)
        self.recorder = self._new_recorder(self.recorder.recording.title, meta)
        self._record(tr("at first"))
        replay_script(self, script_data, time)
        self.recorder.listen(self._send)
        self.show(self.recorder)
        self._sync_controls()

    def _new_recorder(self, title: str, meta: Mapping[str, Json]) -> Recorder:
        return Recorder(
            "ring",
            title,
            now=lambda: float(len(self.steps)),
            sample=dict,
            meta=dict(meta),
            late_meta=self._scenario_meta,
            frames_max=FRAMES_MAX,
        )

    @property
    def _time(self) -> float:
        """The time of the last frame; each step has one frame."""
        last = self.recorder.last
        return 0.0 if last is None else last.time

    def _scenario_meta(self) -> dict[str, Json]:
        """Return the script as metadata, unless the ring was passed in and cannot be rebuilt."""
        return {} if self._is_custom_ring else {"scenario": self.script.to_json()}

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> RingView:
        """Return the view that results from replaying a script up to a step."""
        view = cls(**script_data["made"])
        replay_script(view, script_data, time)
        return view

    def advance_to(self, _time: float) -> None:
        """Do nothing, because the ring does not change between steps."""

    # -- what a reader does ----------------------------------------------------------------------

    @scripted
    def add(self, node: str, weight: int = 1) -> RingStep:
        """Add a node to the ring.

        Raises:
            ValueError: The node exists, its name is empty or too long, its weight is out of range,
                or there are too many nodes.
        """
        name = node.strip()
        if not name:
            raise refusal(ValueError("a node needs a name"), tr("Type a name for the node first."))
        if len(name) > NAME_LENGTH_MAX:
            reason = tr_noop("a name is limited to {limit} characters, not {length}")
            raise translated_refusal(ValueError, reason, limit=NAME_LENGTH_MAX, length=len(name))
        if len(self.ring.nodes) >= NODES_MAX:
            raise translated_refusal(
                ValueError, tr_noop("there is room for {count} nodes"), count=NODES_MAX
            )
        ring = self.ring.add(name, _checked_weight(weight))
        return self._step(
            trc("hash ring", "add {node}", node=name),
            {"kind": "add", "node": name},
            ring if self._is_custom_ring else self._build_ring(ring.weights),
        )

    @scripted
    def remove(self, node: str) -> RingStep:
        """Remove a node from the ring.

        Raises:
            ValueError: There is no such node, or it is the last one.
        """
        self._require_node(node)
        if len(self.ring.nodes) == 1:
            error = ValueError(f"{node} is the last node: no node would be left to hold the keys")
            raise refusal(
                error, tr('"{node}" is the last node, so it can\'t be removed.', node=node)
            )
        ring = self.ring.remove(node)
        return self._step(
            trc("hash ring", "remove {node}", node=node),
            {"kind": "remove", "node": node},
            ring if self._is_custom_ring else self._build_ring(ring.weights),
        )

    @scripted
    def weigh(self, node: str, weight: int) -> RingStep:
        """Change a node's weight; raise ValueError for an unknown node or an invalid weight."""
        self._require_node(node)
        weights = {**self.ring.weights, node: _checked_weight(weight)}
        self._is_custom_ring = False
        return self._step(
            tr("weight of {node}: {weight}", node=node, weight=weight),
            {"kind": "weight", "node": node, "count": weight},
            self._build_ring(weights),
        )

    @scripted
    def set_points(self, points_per_weight: int) -> RingStep:
        """Set the number of points per unit of weight; raise ValueError if it is out of range."""
        ring = self._build_ring(self.ring.weights, _checked_points(points_per_weight))
        self._is_custom_ring = False
        count = points_per_weight
        if set(ring.weights.values()) == {1}:
            kind = "points_per_node"
            description = trn("{count} point for each node", "{count} points for each node", count)
        else:
            kind = "points_per_weight"
            description = trn(
                "{count} point for each unit of weight",
                "{count} points for each unit of weight",
                count,
            )
        return self._step(description, {"kind": kind, "count": count}, ring)

    @scripted
    def find(self, key: str) -> str:
        """Show where a key is placed and return its owner; raise ValueError for an empty key."""
        if not key:
            raise translated_refusal(ValueError, tr_noop("a key needs at least one character"))
        self._lookup_key = key
        self._record(tr("find {key}", key=key))
        return self.ring.owner(key)

    @property
    def table(self) -> Table:
        """A table of all steps so far, with the share of keys that moved."""
        rows = tuple(
            (
                each.what,
                each.nodes,
                f"{each.ring_moved / each.keys:.1%}",
                "-" if each.only_points else f"{each.modulo_moved / each.keys:.1%}",
            )
            for each in self.steps
        )
        head = (
            trc("hash ring", "step"),
            tr("nodes afterward"),
            tr("moved on the ring"),
            tr("moved by modulo"),
        )
        return Table(head, rows, caption=tr("Keys that moved"))

    # -- in a notebook ---------------------------------------------------------------------------

    def rows(self) -> list[list[Control]]:
        """Return the controls for nodes, points and key lookup."""
        points = self.ring.points_per_weight
        return [
            [
                Control(
                    "text",
                    tr_noop("node"),
                    caption=tr("New node's name"),
                    hint=tr("Leave it empty for the next letter"),
                    value="",
                    width="190px",
                ),
                self.button(
                    tr_noop("add"),
                    self._add,
                    tr("Put a new node on the ring"),
                    caption=tr("Add a node"),
                ),
                Control(
                    "choice",
                    tr_noop("chosen"),
                    caption=tr("Node"),
                    options=self.ring.nodes,
                    width="190px",
                ),
                self.button(
                    tr_noop("remove"), self._remove, tr("Take the selected node off the ring")
                ),
                Control(
                    "number",
                    tr_noop("weight"),
                    value=1,
                    minimum=1,
                    maximum=WEIGHT_MAX,
                    width="190px",
                ),
                self.button(
                    tr_noop("weigh"),
                    self._set_selected_weight,
                    tr("Give the selected node this weight"),
                    caption=tr("Set weight"),
                ),
            ],
            [
                Control(
                    "slider",
                    tr_noop("points"),
                    self._apply_points_slider,
                    caption=tr("Points per node"),
                    options=sorted({*POINTS_CHOICES, points}),
                    value=points,
                ),
                Control("text", tr_noop("key"), value="user:7", width="190px"),
                self.button(
                    tr_noop("find"),
                    self._look_up_key,
                    tr("Show which node owns this key"),
                    caption=tr("Find key"),
                ),
            ],
        ]

    def _add(self) -> None:
        name = self.panel["node"].value.strip() or self._unused_name()
        if name in self.ring.nodes:
            reason = tr_noop('There is already a node "{name}". Type another name.')
            raise translated_refusal(ValueError, reason, name=name)
        self.add(name)

    def _remove(self) -> None:
        self.remove(self.panel["chosen"].value)

    def _set_selected_weight(self) -> None:
        self.weigh(self.panel["chosen"].value, self.panel["weight"].value)

    def _look_up_key(self) -> None:
        self.find(self.panel["key"].value)

    def _apply_points_slider(self) -> None:
        points = self.panel["points"].value
        if points != self.ring.points_per_weight:
            self.run_action("points", lambda: self.set_points(points))

    def _sync_controls(self) -> None:
        """Update the fields to match the current ring."""
        self.panel["chosen"].set_options(self.ring.nodes)
        points = self.panel["points"]
        points.set_options(sorted({*points.values, self.ring.points_per_weight}))
        points.value = self.ring.points_per_weight
        if self.panel["node"].value.strip() in self.ring.nodes:
            self.panel["node"].value = ""

    def _unused_name(self) -> str:
        """Return a name that no node has had: the next letter, or a numbered name after Z."""
        letters = [chr(ord("A") + number) for number in range(26)]
        numbers = [f"N{number}" for number in range(1, len(self._names) + 1)]
        return next(name for name in (*letters, *numbers) if name not in self._names)

    # -- internals -------------------------------------------------------------------------------

    def _require_node(self, node: str) -> None:
        if node not in self.ring.nodes:
            raise ValueError(unknown_name("node", node, self.ring.nodes))

    def _build_ring(self, weights: Mapping[str, int], points_per_weight: int | None = None) -> Ring:
        """Build a ring with these weights, with points placed by MD5 or at the given places."""
        points = points_per_weight or self.ring.points_per_weight
        if self._places and points == 1 and set(weights.values()) == {1}:
            return Ring.placed(
                {node: self._places.get(node, _by_md5(node)) for node in weights},
                hash=self.ring.hash,
            )
        return Ring(weights, hash=self.ring.hash, points_per_weight=points)

    def _step(self, description: str, change: Json, ring: Ring) -> RingStep:
        """Replace the ring, and record how many keys moved. The caption is made from `change`."""
        before, self.ring = (self.ring, self.modulo), ring
        self.modulo = Modulo(ring.weights, hash=ring.hash)
        moved = before[0].moved(ring, self._sample)
        by_modulo = before[1].moved(self.modulo, self._sample)
        only_points = before[0].weights == ring.weights
        step = RingStep(
            description, len(ring.nodes), moved.keys, moved.moved, by_modulo.moved, only_points
        )
        self.steps.append(step)
        flows = list(moved.flows)
        movement: dict[str, Json] = {
            "change": change,
            "ring": moved.moved,
            "modulo": None if only_points else by_modulo.moved,
            "from": list(dict.fromkeys(source for source, _ in flows)),
            "to": list(dict.fromkeys(target for _, target in flows)),
        }
        self._record(description, before, movement)
        self._sync_controls()
        return step

    def _record(
        self,
        description: str,
        before: tuple[Ring, Modulo] | None = None,
        moved: dict[str, Json] | None = None,
    ) -> None:
        """Record a frame of the current nodes, compared with their state before a change."""
        ring, modulo = before or (self.ring, self.modulo)
        lists, old_lists = self._point_list_names(self.ring), self._point_list_names(ring)
        self._names |= dict.fromkeys(self.ring.nodes)
        points: dict[str, Json] = {name: list(places) for name, places in self._points.items()}
        self.recorder.set_meta(names=list(self._names), points=points)
        on_ring, by_modulo = self.ring.counts(self._sample), self.modulo.counts(self._sample)
        total = sum(self.ring.weights.values())
        owners, modulos = self.ring.owners(self._drawn), self.modulo.owners(self._drawn)
        nodes: list[Json] = [
            {
                "name": node,
                "weight": weight,
                "points": lists[node],
                "keys": on_ring[node],
                "modulo": by_modulo[node],
                "fair": weight / total,
            }
            for node, weight in self.ring.weights.items()
        ]
        state: dict[str, Json] = {
            "step": description,
            "nodes": nodes,
            "before": [[node, name] for node, name in old_lists.items()],
            "owners": [*owners],
            "modulo": [*modulos],
            "ring_moved": _differing_indexes(ring.owners(self._drawn), owners),
            "modulo_moved": _differing_indexes(modulo.owners(self._drawn), modulos),
            "moved": moved,
            "looked": self._lookup_state(),
            "control_values": {"points": self.ring.points_per_weight},
            "control_options": {"chosen": [[node, node] for node in self.ring.nodes]},
        }
        last = self.recorder.last
        self.recorder.add(Frame(0.0 if last is None else last.time + 1, state))

    def _point_list_names(self, ring: Ring) -> dict[str, str]:
        """Return a name for each node's list of points; equal lists share a name across frames."""
        places: dict[str, list[int]] = {node: [] for node in ring.nodes}
        for point in ring.points:
            places[point.node].append(point.place)
        found = {}
        for node, node_places in places.items():
            name = f"{node} {len(node_places)}"
            while self._points.setdefault(name, node_places) != node_places:
                name += "'"
            found[node] = name
        return found

    def _lookup_state(self) -> dict[str, Json] | None:
        """Return the placement of the key that was looked up, or None if there is none."""
        if not self._lookup_key:
            return None
        point = self.ring.point(self._lookup_key)
        return {
            "key": self._lookup_key,
            "hash": self.ring.place(self._lookup_key),
            "point": point.place,
            "node": point.node,
            "modulo": self.modulo.owner(self._lookup_key),
        }


def _by_md5(node: str) -> float:
    """Return the MD5 position of a node's single point, as a fraction of the circle."""
    return points_of(node.encode(), 1)[0] / CIRCLE_SIZE


def _differing_indexes(before: Sequence[str], now: Sequence[str]) -> list[Json]:
    """Return the indexes at which two lists differ."""
    return [at for at, (a, b) in enumerate(zip(before, now, strict=True)) if a != b]


def _checked_weight(weight: int) -> int:
    if not 1 <= weight <= WEIGHT_MAX:
        raise ValueError(f"a weight must be an integer from 1 to {WEIGHT_MAX}, not {weight}")
    return weight


def _checked_points(count: int) -> int:
    """Return a number of ring points per unit of weight; raise ValueError if out of range."""
    if not 1 <= count <= POINTS_MAX:
        raise ValueError(f"points per weight must be from 1 to {POINTS_MAX}, not {count}")
    return count


@fallback_for("ring")
def _ring_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    sample = recording.meta["sample"]
    total = sample if isinstance(sample, int) else 0
    steps = []
    for frame in recording.frames:
        moved = frame.state["moved"]
        if isinstance(moved, dict):
            shares = [_format_percent(moved[name], total) for name in ("ring", "modulo")]
            steps.append([str(frame.state["step"]), *shares])
    last = recording.frames[-1].state["nodes"]
    listed = last if isinstance(last, list) else []
    rows = [
        [
            cell_text(node["name"]),
            cell_text(node["weight"]),
            _format_percent(node["keys"], total),
            _format_percent(node["modulo"], total),
        ]
        for node in listed
        if isinstance(node, dict)
    ]
    head = (tr("node"), tr("weight"), tr("keys on the ring"), tr("keys by modulo"))
    moves = (trc("hash ring", "step"), tr("moved on the ring"), tr("moved by modulo"))
    return (table_html(moves, steps, numbers=(1, 2)) if steps else "") + table_html(
        head, rows, numbers=(1, 2, 3)
    )


def _format_percent(count: Json, total: int) -> str:
    return f"{count / total:.1%}" if isinstance(count, int) and total else ""
