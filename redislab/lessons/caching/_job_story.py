"""Workers that take jobs from a list one step at a time, with a record of where each job is."""

from collections.abc import Mapping
from typing import Any

from redislab import SingleLab
from redislab.caching.wording import actor_label
from redislab.i18n import tr, trc
from redislab.views.core.recording import Json
from redislab.views.diagrams.sequence import OrderView

_SERVER = "Redis"
_QUEUE = "jobs"
_WORKERS = ("worker 1", "worker 2")


class JobStory:
    """A shop and two workers. Each step adds a row to a sequence diagram, with its caption.

    Args:
        lab: The lab whose server has the queue.
        jobs: The label of each job, by the name that it has in the queue.
    """

    def __init__(self, lab: SingleLab, jobs: Mapping[str, str]) -> None:
        self._labels = jobs
        self._shop: Any = lab.client(decode_responses=True)
        self._clients: dict[str, Any] = {x: lab.client(decode_responses=True) for x in _WORKERS}
        self._held: dict[str, str | None] = dict.fromkeys(_WORKERS)  # by each living worker
        self._done: list[str] = []
        self._trails: dict[str, list[Json]] = {job: [] for job in jobs}
        self._rows: list[tuple[str, ...]] = []
        self._details: list[dict[str, Json]] = []

    @property
    def lost(self) -> list[str]:
        """The jobs that are not done, and that neither Redis nor a worker has."""
        kept = {*self._queued(), *self._held.values(), *self._done}
        return [job for job in self._labels if job not in kept]

    def push(self, caption: str) -> None:
        """Let the shop queue all jobs."""
        length = self._shop.rpush(_QUEUE, *self._labels)
        command = " ".join(["RPUSH", _QUEUE, *self._labels])
        self._record((tr("shop"), _SERVER, f"{command} -> {length}"), caption)

    def pop(self, worker: str, caption: str) -> None:
        """Let a worker take the next job."""
        job = self._held[worker] = self._clients[worker].lpop(_QUEUE)
        self._record((worker, _SERVER, f"LPOP {_QUEUE} -> {job or 'nil'}"), caption)

    def finish(self, worker: str, text: str, caption: str) -> None:
        """Let a worker do the job that it holds."""
        if job := self._held[worker]:
            self._done.append(job)
        self._held[worker] = None
        self._record((worker, "", text), caption)

    def crash(self, worker: str, caption: str) -> None:
        """End a worker, with its connection and its memory."""
        self._clients.pop(worker).close()
        del self._held[worker]
        self._record((worker, "", trc("request", "crashes"), "crash"), caption)

    def view(self, title: str) -> OrderView:
        """Return the diagram of the steps so far."""
        summary = str(self._details[-1]["caption"])
        lines = [tr("{actor}: {step}", actor=actor_label(x[0]), step=x[2]) for x in self._rows]
        return OrderView(
            [tr("shop"), _SERVER, *_WORKERS],
            self._rows,
            summary,
            has_failed=bool(self.lost),
            text="\n".join([*lines, summary]),
            title=title,
            details=self._details,
        )

    def _queued(self) -> list[str]:
        return list(self._shop.lrange(_QUEUE, 0, -1))

    def _record(self, row: tuple[str, ...], caption: str) -> None:
        queued = self._queued()
        places: dict[str | None, Json] = {job: [tr("in Redis"), "ink"] for job in queued}
        places |= {job: [actor_label(worker), "ink"] for worker, job in self._held.items()}
        places |= {job: ["✓ " + trc("job", "done"), "teal"] for job in self._done}
        for job, trail in self._trails.items():
            place = places.get(job, ["✗ " + trc("job", "lost, never done"), "red"])
            if place not in trail[-1:]:
                trail.append(place)
        holds: dict[str, Json] = {_SERVER: [f"[{', '.join(queued)}]", "ink"]}
        for worker in _WORKERS:
            holds[worker] = [self._held.get(worker) or trc("worker", "no job"), "ink"]
            if worker not in self._held:
                holds[worker] = [trc("worker", "crashed"), "red"]
        trails: list[Json] = [[self._labels[job], [*each]] for job, each in self._trails.items()]
        self._rows.append(row)
        self._details.append({"holds": holds, "trails": trails, "caption": caption})
