"""Press a lab widget's controls at random; detect errors, a stuck clock and false captions.

It talks to the view through a `Channel`, as a page does. `test_random_controls.py` runs a few seeds
on every kind of view. To run more, or the recordings of a built website:

    python -m tests.views.monkey --seeds 1..200 [--only Cluster] [--site _build/html]
"""

import argparse
import json
import logging
import re
import sys
import traceback
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from random import Random

from redislab import RingLab
from redislab.i18n import tr
from redislab.views.core import fault_menu, watch
from redislab.views.core.audit import SETTLE_SECONDS
from redislab.views.core.channel import Channel
from redislab.views.core.errors import UNEXPECTED_ERROR_MESSAGE, describe
from redislab.views.core.recording import Recording
from redislab.views.core.repairs import REPAIR
from redislab.views.core.timed import PLAY_BUTTON_LABEL, TICK_SECONDS
from redislab.views.lessons.partition_rules import QUESTIONS, SIDE_CHOICES
from redislab.views.resume import resume_recording
from tests.views.caption_claims import false_claims
from tests.views.captions import CaptionReader
from tests.views.client_claims import false_clients
from tests.views.followed_claims import false_followed_keys
from tests.views.holding_claims import false_histories, false_holdings
from tests.views.lab_facts import Facts
from tests.views.sample_views import VIEW_FACTORIES

EXCEPTION_NAME_PATTERN = re.compile(r"\b[A-Z]\w*(Error|Exception)\b")
PYTHON_WORDING_PATTERN = re.compile(
    EXCEPTION_NAME_PATTERN.pattern
    + r"|Traceback|\b(lab|view|watch|self)\.\w|\w\(\)|\w=['\"\w]|\b(None|True|False|NoneType)\b"
    + r"|<\w[\w.]* |__\w+__|Errno|\bb'|`"
)
"""Exception names, attribute access, calls, keyword arguments, constants and representations."""

TEXT_INPUTS = [
    "",
    " ",
    "A",
    " B ",
    "x" * 300,
    "a:b c",
    "é日本🙂",
    "{}",
    "<b>",
    "'",
    "\0",
    "\ud83d",
    "-1",
]
NUMBER_INPUTS = [0, 1, 2, 5, 16, -3, 1.5, 1e9, 1e300, None]  # JSON turns a NaN into null
COMMAND_INPUTS = [
    *("SET a 1", "GET a", "LPUSH a x", "nonsense", 'GET "a', "HELLO 3", "QUIT", "SHUTDOWN NOSAVE"),
    *("MULTI", "SUBSCRIBE c", "MONITOR", "BLPOP q 0", "CLIENT REPLY OFF", "RESET", "SYNC", "INFO"),
    *("CONFIG SET requirepass x", "CLIENT PAUSE 9000", "CLIENT KILL SKIPME no", *TEXT_INPUTS),
]
UNEXPECTED_JSON_VALUES = [None, True, -1, 0, 2.5, 60, "", "nobody", "client", [], [1], {}, {"x": 1}]
FORKED = "The lab continues from the moment that you chose."
IMPORTED = "Imported a scenario of {time:.2f} s. The controls now act on it."
SETTLE_SECONDS_MAX = 30
SPEED_MAX = 10  # faster steps run the same code, and only take longer


class Monkey(logging.Handler):
    """Sends random commands to a view, and raises AssertionError at the first problem."""

    def __init__(self, view, seed, captions=None):
        super().__init__(logging.ERROR)
        self.view, self.random = view, Random(seed)
        self.captions = captions  # a `CaptionReader`; without one, captions are not checked
        self.sent, self.messages, self.logged = [], [], []
        self.turn = self.exported = None
        self.has_caption = False
        self.counts_checked = []  # each count of lost writes that was held against the lab
        self.lanes_checked = 0
        self.channel = Channel(view, self.on_message)
        self.on_message(self.channel.opening())
        self.send(type="hello")

    def emit(self, record):
        """Collect a log record (the `logging.Handler` hook)."""
        self.logged.append(self.format(record))

    def on_message(self, message):
        json.dumps(message, allow_nan=False)  # or the page could not parse it
        if message["type"] == "clock":
            self.turn = message["turn"]
        elif message["type"] == "scenario":
            self.exported = message.get("scenario")
        elif message["type"] in {"tell", "complaint"} and message["text"]:
            self.messages.append(message["text"])

    def send(self, **command):
        """Send a command, check the answers, and return them."""
        self.sent.append(command)
        before = len(self.messages)
        logging.getLogger().addHandler(self)
        try:
            self.channel.take(command)
        except Exception as error:  # the page's worker does the same
            self.messages.append(describe(error))
            self.check(command["type"] == "set", f"raised {error!r}")
        finally:
            logging.getLogger().removeHandler(self)
        answers = self.messages[before:]
        self.check(not self.logged, "\n".join(self.logged))
        for text in answers:
            self.check(
                tr(UNEXPECTED_ERROR_MESSAGE) not in text
                and not PYTHON_WORDING_PATTERN.search(text),
                f"the reader saw: {text}",
            )
        return answers

    def check(self, holds, problem):
        """Assert a condition; on failure, show the problem and the last commands sent."""
        assert holds, f"{problem}\nafter {[f'{[*each.values()]}'[:60] for each in self.sent[-12:]]}"

    def check_caption(self):
        """Check each claim of the view's caption against its lab, and return the caption."""
        if self.captions is None:
            return ""
        self.check_drawn_data()
        self.check_lost_writes()
        caption, verdict = self.captions.read(self.view)
        self.has_caption |= bool(caption)
        problems = false_clients(self.view, self.captions.shown)
        problems += false_claims(self.view, caption, verdict)
        self.check(not problems, f"{problems} in: {caption}")
        return caption

    def check_drawn_data(self):
        """Hold the writes and the values that the picture shows against the servers."""
        keys = false_followed_keys(self.view)  # first, because the other check takes lab time
        self.check(not keys, keys)
        problems, lanes = false_holdings(self.view)
        self.lanes_checked += lanes
        problems += false_histories(self.view)
        self.check(not problems, problems)

    def check_lost_writes(self):
        """Hold a count that the view shows as current against the data, read over the network."""
        facts = Facts(self.view)
        result = facts.result if self.view.recorder.last else None
        is_shown = isinstance(result, dict) and result["lost"] is not None
        if is_shown and result["as_of"] is None and facts.is_current:
            count = len(facts.missing)
            self.check(result["lost"] == count, f"{result['lost']} lost, instead of {count}")
            self.counts_checked.append(count)

    def check_settled_lab_shows_a_count(self):
        """Repair the lab, and if it then settles by its own definition, expect a current count."""
        lab = self.view.watch.lab
        self.view.watch.heal()
        for name in lab.roles.named():
            state = lab.backend.state(name)
            if state != "running":
                self.send(
                    type="act", target=name, action="resume" if state == "paused" else "restart"
                )
        calm = 0
        for _ in range(SETTLE_SECONDS_MAX):
            self.view.watch.advance_time(1)
            self.check_caption()
            now = lab.snapshot()
            is_calm = getattr(now, "settled", None) or (
                not hasattr(now, "settled") and not now.ejected and all(x.up for x in now.shards)
            )
            is_open = hasattr(now, "migrations") and now.migrations()
            calm = calm + 1 if is_calm and not is_open and not lab.faults.active else 0
            if calm > SETTLE_SECONDS + 1:
                self.view.watch.sample()
                result = Facts(self.view).result
                self.check(result["lost"] is not None and result["as_of"] is None, "no count")
                return True
        return False

    # -- moves -----------------------------------------------------------------------------------

    def play(self, count):
        """Make `count` random moves, then check the clock and the recording.

        The moves that provoke a false explanation are made only if the captions are checked.
        """
        controls = [each for row in self.view.panel.rows for each in row if each.kind != "progress"]
        moves = [partial(self.use_control, each) for each in controls]
        moves += {
            "choosing": [self.set_needs],
            "partition": [self.answer_partition_questions] * 3,
            "predict": [self.submit_prediction],
            "wire": [self.type_command],
        }.get(self.view.recording.kind, [])
        if self.hosts():
            moves += [self.click_random_target] * 3
        if PLAY_BUTTON_LABEL in self.view.panel:
            moves += [self.check_clock] * 3
        abilities = self.view.describe_controls()
        if "actions" in abilities:
            moves += [self.use_menu if hasattr(self.view, "watch") else self.use_model_menu] * 3
        if "cli" in abilities:
            moves += [self.use_prompt] * 3
        if self.captions and "actions" in abilities and hasattr(self.view, "watch"):
            moves += [self.take_next_step]
        if self.captions and any(each.kind == "button" for each in controls):
            moves += [self.press_in_quick_succession] * 3
        if self.has_forks:
            moves += [self.fork, self.import_scenario]
        for _ in range(count if moves else 0):
            self.random.choice(moves)()
            self.check_caption()
        self.finish()

    def press_on_every_node(self, label):
        """Press a button for each node (to kill all, say), and check the clock after each."""
        has_selector = "node" in self.view.panel
        for node in self.view.panel["node"].values if has_selector else list(self.view.lab.nodes):
            if has_selector:
                self.send(type="set", control="node", value=node)
                self.press(label)
            else:  # use the node's menu
                self.send(type="act", target=node, action=label.split()[0])
            self.check_clock()

    def press_every_button(self):
        for row in self.view.panel.rows:
            for control in row:
                if control.kind == "button":
                    self.press(control.name)
        self.finish()

    def finish(self):
        """Run the final checks: time advances, and the view renders without exception names."""
        self.check_clock()
        self.check_caption()
        recording = self.view.recording
        meta = {name: each for name, each in recording.meta.items() if name in {"writes", "errors"}}
        drawn = EXCEPTION_NAME_PATTERN.search(json.dumps(meta))
        self.check(not drawn, f"the drawing shows {drawn}")
        assert self.view.html

    def use_control(self, control):
        """Press a button, or set any other control to a random value."""
        if control.kind == "button":
            self.press(control.name)
            return
        odd = {"text": TEXT_INPUTS, "number": NUMBER_INPUTS, "check": [True, False]}.get(
            control.kind
        )
        values = odd or [*control.values, "one that was offered a moment ago"]
        if control.name == "speed":
            values = [each for each in control.values if each <= SPEED_MAX]
        self.send(type="set", control=control.name, value=self.random.choice(values))

    def press(self, label):
        run_match = re.fullmatch(r"run (\d+) s", label)
        before, runs = self.now, self.can_run
        self.send(type="press", control=label)
        if run_match and runs:
            self.check(
                self.now >= before + int(run_match[1]) - 1e-6, f"{label} left the clock behind"
            )

    def hosts(self):
        """Return the names that a click on the drawing can send."""
        fields = [self.view.panel[name] for name in ("node", "server") if name in self.view.panel]
        if self.view.recording.kind == "failover":
            return [*self.view.watch.lab.nodes]
        return [name for field in fields for name in field.values]

    def use_model_menu(self):
        """Choose any action for a node of a view that shows a model instead of a lab."""
        target = self.random.choice([*self.hosts(), "nobody"])
        self.send(type="act", target=target, action=self.random.choice(fault_menu.NODE_ACTIONS))

    def click_random_target(self):
        a, b = (self.random.choice([*self.hosts(), "client"]) for _ in range(2))
        self.send(type="pick", target=self.random.choice([a, a, f"{a} - {b}"]))

    def use_menu(self):
        """Choose any action for a node or a link, including those that do not apply."""
        a, b = (self.random.choice([*self.view.watch.lab.nodes, "client"]) for _ in range(2))
        offered = self.view.describe_controls()["actions"]
        actions = dict.fromkeys([*fault_menu.NODE_ACTIONS, *fault_menu.LINK_ACTIONS, *offered])
        action = self.random.choice([*actions])
        fitting = f"{a} - {b}" if action in fault_menu.LINK_ACTIONS else a
        self.send(type="act", target=self.random.choice([fitting] * 5 + [b]), action=action)

    def harm_a_master(self):
        """Do what loses writes, which clicks at random rarely do."""
        lab, facts = self.view.watch.lab, Facts(self.view)
        masters = [x.name for x in lab.shards] if type(lab) is RingLab else []
        masters = masters or [name for name in facts.servers if facts.is_master(name)]
        if not masters:
            return
        master, how = self.random.choice(masters), self.random.randrange(3)
        if how == 0:
            self.send(type="cli", node=master, line="FLUSHALL")
        elif how == 1:
            self.send(type="act", target=master, action="kill")
            self.send(type="act", target=master, action="restart")
        else:
            self.view.watch.do(lambda: lab.partition([master, "client"]))

    def press_in_quick_succession(self):
        """Do two or three things with hardly any time in between, and follow what comes of it."""
        buttons = [x.name for row in self.view.panel.rows for x in row if x.kind == "button"]
        buttons = [x for x in buttons if x != PLAY_BUTTON_LABEL and not x.startswith("run 1")]
        featured = [x for x in self.view.describe_controls()["featured"] if x in buttons]
        for _ in range(self.random.choice([2, 3]) if buttons else 0):
            self.press(self.random.choice(buttons + featured * len(buttons)))
            self.check_caption()
            self.play_steps(self.random.choice([0, 2]))
        for _ in range(3):
            self.play_steps(6)
            self.check_caption()

    def play_steps(self, count):
        """Play some steps of a simulation, as a page does after an action."""
        if count and PLAY_BUTTON_LABEL in self.view.panel:
            self.send(type="play")
            for _ in range(count):
                if self.turn is not None:
                    self.send(type="step", turn=self.turn)
            self.send(type="hold")

    def take_next_step(self):
        """Press what the view offers in place of its main button. Return whether it offers any."""
        step = self.view.next_step()
        if step == REPAIR:
            self.send(type="act", target="", action=step)
        elif step:
            self.press(step)
        return bool(step)

    def press_any_button(self):
        rows = self.view.panel.rows
        self.press(self.random.choice([x.name for row in rows for x in row if x.kind == "button"]))

    def use_prompt(self):
        """Enter a command at the redis-cli prompt, which must never hold up the lab."""
        lab = getattr(getattr(self.view, "watch", self.view), "lab", None)  # a model has none
        node = self.random.choice([*(lab.nodes if lab else self.hosts()), "nobody"])
        line = self.random.choice(COMMAND_INPUTS)
        self.send(type="cli", node=node, line=line)
        if line.startswith("CLIENT PAUSE") and lab and lab.world == "sim" and not lab.closed:
            lab.run_for(10)  # until the pause ends, every frame waits for this node in lab time

    def answer_partition_questions(self):
        self.send(
            type="commit", answers={key: self.random.choice(SIDE_CHOICES) for key in QUESTIONS}
        )

    def submit_prediction(self):
        guesses = [*self.view.question.choices, *TEXT_INPUTS, "3", "1e999"]
        self.send(type="commit", guess=self.random.choice(guesses))

    def type_command(self):
        self.send(type="command", command=self.random.choice(COMMAND_INPUTS))

    def set_needs(self):
        """Set each requirement slider of the deployment chooser to a random value."""
        needs = {
            need["name"]: self.random.choice(
                [need["from"], need["to"], 0 if need.get("zero") else need["is"]]
            )
            for need in self.view.recording.meta["rules"]["needs"]
        }
        self.send(type="needs", needs=needs)

    def fork(self):
        """Fork the run at its start, its end or a random time."""
        frames = self.view.recording.frames
        first, last = frames[0].time, frames[-1].time
        moment = self.random.choice([first, last, self.random.uniform(first, last)])
        answers = self.send(type="fork", time=moment)
        if self.view.cell_thread_only:
            self.check(answers[-1] == tr(FORKED), f"no fork: {answers}")

    def import_scenario(self):
        """Import the run so far, which must work, or a damaged copy of it."""
        self.send(type="scenario")
        if self.exported and self.random.random() < 0.25:
            answers = self.send(type="load", text=self.exported)
            if self.view.cell_thread_only:
                self.check(answers[-1] == tr(IMPORTED, time=self.now), f"no import: {answers}")
        else:
            self.check(
                self.send(type="load", text=self.corrupt_scenario(self.exported)), "no answer"
            )

    def corrupt_scenario(self, text):
        if not text or self.random.random() < 0.3:
            return self.random.choice([*TEXT_INPUTS, "[]", '{"version": 9}', (text or "")[:50]])
        scenario = json.loads(text)
        parts = [scenario, scenario["setup"], *scenario["actions"][-4:]]
        part = self.random.choice([each for each in parts if each])
        part[self.random.choice(list(part))] = self.random.choice(UNEXPECTED_JSON_VALUES)
        return json.dumps(scenario)

    # -- the clock -------------------------------------------------------------------------------

    @property
    def now(self):
        return getattr(self.view.watch.lab if hasattr(self.view, "watch") else self.view, "now", 0)

    @property
    def round_trip(self):
        """The time that the slowest of the client's links adds to a request."""
        delays = self.view.watch.lab.delays if hasattr(self.view, "watch") else ()
        return 2 * max((seconds for *ends, seconds in delays if "client" in ends), default=0)

    @property
    def has_forks(self):
        return getattr(self.view, "_forks", None) is not None

    @property
    def can_run(self):
        """Whether time must advance: a closed lab may refuse unless its view can fork it."""
        closed = hasattr(self.view, "watch") and self.view.watch.lab.closed
        return not closed or (self.has_forks and self.view.cell_thread_only)

    def check_clock(self):
        """Play at least four steps. Each must ask for the next one, and the clock must follow."""
        if PLAY_BUTTON_LABEL not in self.view.panel or not self.can_run:
            return
        if self.turn is not None:
            self.send(type="step", turn=self.turn)  # which pauses time if the lab was closed
        if self.turn is None:
            self.send(type="play")
        before = self.now
        speed = self.view.panel["speed"].value
        steps = max(4, round(1 / speed))  # the gossip model moves in tenths of a second
        for _ in range(steps):
            turn = self.turn
            self.send(type="step", turn=turn)
            self.check(self.turn not in {None, turn}, f"time stopped: {self.messages[-1:]}")
        due = steps * TICK_SECONDS * speed
        self.check(self.now > before, "the clock is stuck")
        # A step can't end before its last batch of writes has been answered.
        waited = max(steps, due / TICK_SECONDS) * self.round_trip
        jump = self.now - before
        self.check(jump < due + waited + 1, f"the clock jumped by {jump} s")


def exercise(make, seed, moves, captions=None):
    """Create a view and use it at random; then close its lab, as a lesson does, and continue."""
    with ExitStack() as labs:
        view = make(labs.enter_context, seed)
        try:
            monkey = Monkey(view, seed, captions)
            monkey.play(moves)
            labs.close()
            monkey.play(moves // 5)
        finally:
            view.close()
    return monkey


def recordings_in(site):
    """Yield the name and recording of every resumable recording on a built website."""
    pattern = re.compile(r"<script type=.application/json.>(.*?)</script>", re.DOTALL)
    for page in sorted([*site.glob("notebooks/*/*.html"), *site.glob("book/*.html")]):
        for number, text in enumerate(pattern.findall(page.read_text(encoding="utf-8"))):
            if '"scenario":"' in text:
                yield f"{page.stem}#{number}", Recording.from_json(text)


def resumed_view(recording, keep, seed):
    """Resume a recording: at its end for seed 1, at its start for seed 2, else at random."""
    times = [frame.time for frame in recording.frames]
    view = resume_recording(
        recording, {1: times[-1], 2: times[0]}.get(seed, Random(seed).choice(times))
    )
    if hasattr(view, "watch"):
        keep(view.watch.lab)
    return view


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", default="1..20")
    parser.add_argument("--moves", type=int, default=40)
    parser.add_argument("--only", default="", help="a regular expression for the views' names")
    parser.add_argument("--site", type=Path)
    options = parser.parse_args()
    sys.stdout.reconfigure(errors="backslashreplace")
    first, last = map(int, options.seeds.split(".."))
    watch.TICK_WORK_SECONDS = float("inf")
    makers = {kind.__name__: make for kind, make in VIEW_FACTORIES.items()}
    if options.site:
        makers = {name: partial(resumed_view, each) for name, each in recordings_in(options.site)}
    runs = failures = commands = 0
    captions = CaptionReader()
    for seed in range(first, last + 1):
        for name in filter(re.compile(options.only).search, makers):
            runs += 1
            try:
                commands += len(exercise(makers[name], seed, options.moves, captions).sent)
            except Exception as error:
                failures += 1
                print(f"=== {name}, seed {seed}: {error}", flush=True)  # noqa: T201
                if not isinstance(error, AssertionError):
                    traceback.print_exc()
        print(f"seed {seed}: {runs} runs, {commands} commands, {failures} failed", flush=True)  # noqa: T201
    captions.close()
    return failures > 0


if __name__ == "__main__":
    sys.exit(main())
