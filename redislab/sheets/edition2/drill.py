"""The timed manual failover task of exercise sheet 3 (Sentinel), second edition."""

from dataclasses import replace

from redislab.i18n import tr
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicationLab
from redislab.sheets.edition1 import drill as first
from redislab.sheets.edition1.drill import Drill, offsets_of, replay
from redislab.sheets.questions import Numbers, Solution, Verdict
from redislab.sheets.seeds import Draw
from redislab.views.lessons.manual_failover import QUIET_SECONDS, Incident, ManualFailoverWatch

_REPLICAS = ("redis-6380", "redis-6381", "redis-6382")


class _TwoLaggingReplicas(ManualFailoverWatch):
    """Cuts two replicas off before the master dies, one after the other."""

    def __init__(self, numbers: Numbers) -> None:
        config = {"appendonly": "yes"}
        lab = ReplicationLab(replicas=len(_REPLICAS), seed=numbers["_seed"], config=config)
        super().__init__(lab, rate=numbers["rate"])
        self._behind: list[str] = numbers["_behind"]

    def begin(self, behind: NodeRef | None = None, behind_seconds: float | None = None) -> Incident:
        """Start an incident. Only the first one is the drill."""
        return super().begin(behind if self.incidents else self._behind[1], behind_seconds)

    def _resync_all(self) -> str:
        master = super()._resync_all()
        if not self.incidents:
            self.lab.after(QUIET_SECONDS / 2, self.lab.cut, master, self._behind[0])
        return master


def _generate_drill_params(draw: Draw) -> Numbers:
    return {**first.failover_drill_question.numbers(draw), "_behind": draw.shuffled(_REPLICAS)[:2]}


def _solve_drill(numbers: Numbers) -> Solution:
    watch = _TwoLaggingReplicas(numbers)
    with watch.lab:
        watch.begin()
        offsets = offsets_of(watch)
    *others, best = sorted(offsets, key=offsets.__getitem__)
    follow = "".join(f"{12 + at} follow {name} {best}\n" for at, name in enumerate(others))
    table = "\n".join(f"{name}  slave_repl_offset:{offset}" for name, offset in offsets.items())
    return Solution(
        answer=f"5 look\n9 promote {best}\n10 point {best}\n{follow}",
        why=tr(
            "{best} has the highest offset, so it has the most data. Point the client "
            "at it before you repair anything else, because the client is waiting.",
            best=best,
        ),
        shown={"offsets": table},
    )


def _judge_drill(numbers: Numbers, answer: str) -> Verdict:
    return replay(_TwoLaggingReplicas(numbers), numbers["allowed"], answer, wrong_replica=0.0)


def _make_view(numbers: Numbers) -> Drill:
    return Drill(_TwoLaggingReplicas(numbers))


failover_drill_question = replace(
    first.failover_drill_question,
    numbers=_generate_drill_params,
    solve=_solve_drill,
    trial=_judge_drill,
    stage=_make_view,
)
