"""However long a lab runs, a reader who rewinds sees what the lab was then, also in a fork."""

import math
from bisect import bisect_right
from contextlib import ExitStack
from itertools import pairwise
from random import Random

import pytest

from redislab.incidents import incidents
from redislab.views.core.thinning import CHANGES_PER_FRAME_MAX
from redislab.views.core.timed import PLAY_BUTTON_LABEL
from redislab.views.lessons.incident import IncidentView
from redislab.views.topologies.sentinel import SentinelView
from tests.views.monkey import Monkey
from tests.views.sample_views import VIEW_FACTORIES

# What a reader looks for in a picture, chosen without regard to `thinning.py`.
LOOKED_AT = {"state", "role", "master", "follows", "link", "cuts", "shares", "up", "phase", "step"}
pytestmark = pytest.mark.end_to_end
FAULTS = 12
FORKS = 2


def incident_factory(name):
    def make(keep, seed):
        view = IncidentView(name, seed)
        keep(view.game)
        return view

    return make


SIMULATED = {x.__name__: make for x, make in VIEW_FACTORIES.items() if "Attached" not in x.__name__}
FACTORIES = SIMULATED | {name: incident_factory(name) for name in incidents()}


def looked_at(value):
    if isinstance(value, dict):
        found = {k: x if k in LOOKED_AT else looked_at(x) for k, x in value.items()}
        return {name: each for name, each in found.items() if each not in (None, [], {})}
    if isinstance(value, list | tuple):
        return [each for each in map(looked_at, value) if each]
    return None


class Reader(Monkey):
    """Keeps the frames that a page has, and beside them the whole truth, which is never thinned."""

    def __init__(self, view, seed):
        self.page = []  # the times of the page's frames
        self.truth = [(x.time, x, None) for x in view.recording.frames]
        self.count = 0
        super().__init__(view, seed)

    def on_message(self, message):
        super().on_message(message)
        if message["type"] in {"open", "all"}:
            self.page = [frame["time"] for frame in message["recording"]["frames"]]
        elif message["type"] == "grow" and message["frames"]:
            frame = self.view.recorder.last
            self.truth.append((frame.time, frame, self.lab_state()))
            self.count += 1
            self.page += [each["time"] for each in message["frames"]]
            if "kept" in message:
                kept = set(message["kept"])
                self.page = [time for time in self.page if time in kept]

    def lab_state(self):
        lab = getattr(getattr(self.view, "watch", None), "lab", None)
        return lab and ({name: lab.backend.state(name) for name in lab.nodes}, sorted(lab.cuts))

    @property
    def is_timed(self):
        return PLAY_BUTTON_LABEL in self.view.panel

    def cause_a_fault(self):
        if self.describe("actions") and hasattr(self.view, "watch"):
            node = self.random.choice([*self.view.watch.lab.nodes])
            is_running = self.view.watch.lab.backend.state(node) == "running"
            self.send(type="act", target=node, action="kill" if is_running else "restart")
        elif self.describe("actions"):
            self.use_model_menu()
        elif isinstance(self.view, IncidentView):
            node = self.random.choice([*self.view.game.hosts.nodes])
            self.send(
                type="cli", node="ops", line=f"{self.random.choice(['stop', 'start'])} {node}"
            )
        else:
            self.press(self.random.choice(self.buttons()))

    def describe(self, ability):
        return self.view.describe_controls().get(ability)

    def buttons(self):
        names = [x.name for row in self.view.panel.rows for x in row if x.kind == "button"]
        ending = self.describe("ends_game") or ()
        return [x for x in names if x not in {PLAY_BUTTON_LABEL, *ending} and "over" not in x]

    def record(self, count):
        """Let the view record more frames: by playing, or else by the steps of a ring."""
        goal = self.count + count
        for _ in range(20 * count):
            if self.count >= goal:
                return
            if self.is_timed:
                self.play_steps(1)
            elif "extra" in self.view.ring.nodes:
                self.view.remove("extra")
            else:
                self.view.add("extra")
        pytest.fail(f"the view stopped recording after {self.count} frames")

    def rewind_and_fork(self):
        before = self.view.recording.frames
        moment = self.random.choice(before[len(before) // 2 :]).time
        self.send(type="fork", time=moment)
        after = self.view.recording.frames
        past = [frame for frame in before if frame.time < moment]
        if self.is_timed:
            assert [frame for frame in after if frame.time < moment] == past
        else:  # the ring repeats its steps, so more of them may fit again
            assert [frame for frame in after if frame.time < moment][-len(past) :] == past
        known = {id(frame) for _, frame, _ in self.truth}
        earlier = [each for each in self.truth if each[0] <= moment] if self.is_timed else []
        self.truth = earlier + [(x.time, x, None) for x in after if id(x) not in known]

    def check_past(self, limit):
        frames = self.view.recording.frames
        times = [frame.time for frame in frames]
        assert len(frames) <= (CHANGES_PER_FRAME_MAX + 1) * limit + 1
        assert sorted(set(self.page)) == sorted({round(time, 6) for time in times})
        gaps = [later - time for time, later in pairwise(times)]
        true_times = [time for time, *_ in self.truth]
        sampling = max(later - time for time, later in pairwise(true_times))
        whole = times[-1] - self.view.recorder.meta.get("origin", times[0])
        assert max(gaps) <= sampling + 10 * max(whole, self.longest) / limit
        lab_states = {id(frame): state for _, frame, state in self.truth}
        for _ in range(200):
            moment = self.random.uniform(times[0], times[-1])
            shown = frames[bisect_right(times, moment) - 1]
            _, then, lab_then = self.truth[bisect_right(true_times, moment) - 1]
            assert looked_at(dict(shown.state)) == looked_at(dict(then.state)), moment
            if lab_then and (lab_shown := lab_states.get(id(shown))):
                assert lab_shown == lab_then, moment

    @property
    def longest(self):
        """The duration of the longest run so far, from which a fork inherits its detail."""
        self._longest = max(getattr(self, "_longest", 0), self.truth[-1][0] - self.truth[0][0])
        return self._longest


def can_outgrow_its_recorder(view):
    """Other views end after a few steps, or repeat a measurement of a fixed length."""
    return PLAY_BUTTON_LABEL in view.panel or view.recording.kind == "ring"


def long_lived_labs():
    for name, make in FACTORIES.items():
        with ExitStack() as labs:
            view = make(labs.enter_context, 1)
            labs.callback(view.close)
            if can_outgrow_its_recorder(view):
                yield name


def check_long_run(name, times_the_limit, seed=1):
    """Play a view with faults, rewinds and forks, and check its past after each."""
    with ExitStack() as labs:
        view = FACTORIES[name](labs.enter_context, seed)
        labs.callback(view.close)
        reader, limit = Reader(view, seed), view.recorder._frames_max
        forks = Random(seed).sample(range(FAULTS // 2, FAULTS - 1), FORKS)
        for turn in range(FAULTS):
            if reader.is_timed:
                reader.cause_a_fault()
            reader.record(math.ceil(times_the_limit * limit / FAULTS))
            reader.check_past(limit)
            if turn in forks and reader.describe("forks"):
                reader.rewind_and_fork()
                reader.check_past(limit)
        assert reader.count >= times_the_limit * limit


def test_a_failover_is_still_there_after_the_recorder_has_made_room():
    check_long_run(SentinelView.__name__, times_the_limit=3)


@pytest.mark.exhaustive
@pytest.mark.timeout(3600)
def test_every_lab_keeps_a_true_past_at_ten_times_its_limit(subtests):
    names = list(long_lived_labs())
    assert {SentinelView.__name__, *incidents()} < set(names)
    for name in names:
        with subtests.test(name):
            check_long_run(name, times_the_limit=10)
