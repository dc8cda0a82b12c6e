"""What a search is asked to run, and what it finds."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from redislab.caching.wording import actor_label, padded
from redislab.i18n import join_sentences, tr, trc, trn
from redislab.i18n.spacing import columns

SERVER = "Redis"
_LINES_MAX = 20


@dataclass(frozen=True)
class Scenario:
    """A few concurrent requests, and the rule that they must keep.

    Attributes:
        requests: For each actor's name, the arguments that the function gets after the client.
        setup: The commands that create the data, such as "SET stock 1".
        judge: Returns what is wrong with a finished run, or "".
        shown_key: A string key whose value is recorded after each step, for a diagram.
        first: An actor that finishes, without a fault, before the others begin.
        rivals: Actors that arrive in this order, each at any point, and run without a fault or an
            interruption unless they poll. That reaches a second conflict in dozens of runs, where
            all interleavings of three requests would be thousands.
        lockstep: Whether the actors take one step each in turn. That is a single run, in which
            every request conflicts with all the others.
    """

    requests: Mapping[str, tuple[Any, ...]]
    setup: tuple[str, ...]
    judge: Callable[[Run], str]
    shown_key: str = ""
    first: str = ""
    rivals: tuple[str, ...] = ()
    lockstep: bool = False


@dataclass(frozen=True)
class Step:
    """One line of a run.

    Attributes:
        actor: Who acted.
        target: "Redis" for a command, and "" for a remark.
        text: The command and its reply, or the remark.
        shown: The scenario's shown key and its value after this step, or "".
    """

    actor: str
    target: str
    text: str
    shown: str = ""

    @property
    def caption(self) -> str:
        """The actor and the text, in one line."""
        return tr("{actor}: {step}", actor=actor_label(self.actor), step=self.text)


@dataclass(repr=False)
class Run:
    """One interleaving and its outcome. It prints as a table.

    Attributes:
        steps: What happened, in order.
        answers: Whether each actor's function returned a true value. An actor that crashed, or
            that ended with a connection error or a timeout, has no entry.
        data: The strings, lists and hashes in Redis at the end.
        ttls: The TTL of every key at the end, in seconds; -1 if it has none.
        problem: What went wrong, or "".
    """

    steps: list[Step] = field(default_factory=list)
    answers: dict[str, bool] = field(default_factory=dict)
    data: dict[str, Any] = field(default_factory=dict)
    ttls: dict[str, int] = field(default_factory=dict)
    problem: str = ""

    @property
    def verdict(self) -> str:
        """The problem, or a sentence that says that there is none."""
        return self.problem or tr("Nothing went wrong.")

    @property
    def story(self) -> str:
        """The problem and the steps in one paragraph, for an exercise's feedback."""
        separator = trc("clause separator", "; ")
        captions = [each.caption for each in self.steps]
        if len(captions) > _LINES_MAX:  # the problem usually shows at the end
            captions[_LINES_MAX // 2 : -_LINES_MAX // 2] = ["..."]
        steps = separator.join(captions)
        return join_sentences([self.verdict, tr("The run: {steps}", steps=steps)])

    def __repr__(self) -> str:
        width = max((columns(actor_label(each.actor)) for each in self.steps), default=0)
        lines = [
            f"  {padded('' if number else actor_label(step.actor), width)}  {line}"
            for step in self.steps[:_LINES_MAX]
            for number, line in enumerate(_lines_of(step))
        ]
        more = ["  ..."] if len(self.steps) > _LINES_MAX else []
        return "\n".join([*lines, *more, self.verdict])


@dataclass(frozen=True, repr=False)
class Search:
    """The runs of a search. It prints a count, and the shortest run that went wrong.

    Attributes:
        runs: All the runs that were tried.
        is_complete: Whether there are no others.
    """

    runs: tuple[Run, ...]
    is_complete: bool

    @property
    def failure(self) -> Run | None:
        """The shortest run that went wrong, if any did."""
        failures = (each for each in self.runs if each.problem)
        return min(failures, key=lambda run: len(run.steps), default=None)

    @property
    def summary(self) -> str:
        """One sentence that says how many runs went wrong."""
        count = sum(bool(each.problem) for each in self.runs)
        total = len(self.runs)
        runs = (
            trn("{count} possible run", "{count} possible runs", total)
            if self.is_complete
            else trn("the first {count} run", "the first {count} runs", total)
        )
        if count:
            return tr("{count} of {runs} went wrong.", count=count, runs=runs)
        return tr("None of {runs} went wrong.", runs=runs)

    def __repr__(self) -> str:
        if self.failure is None:
            return self.summary
        return "\n".join([join_sentences([self.summary, tr("The shortest:")]), str(self.failure)])


def _lines_of(step: Step) -> list[str]:
    """Give each command of a transaction a line, so that EXEC's reply fits on a phone."""
    if not step.text.startswith("MULTI, "):
        return [step.text]
    sent, arrow, reply = step.text.partition(" -> ")
    *queued, last = sent.split(", ")
    return [*queued, f"{last}{arrow}{reply}"]
