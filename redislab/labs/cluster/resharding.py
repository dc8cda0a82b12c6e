"""`Resharding`: a migration of many slots that runs in the background and can be interrupted."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Literal

from redislab.i18n import tr_noop
from redislab.labs.cluster import reshard as plans
from redislab.labs.cluster.manager.nodes import SLOT_OPEN_SECONDS, Manager, Node, NodeError
from redislab.labs.cluster.manager.options import Options
from redislab.labs.cluster.snapshot import ClusterSnapshot
from redislab.labs.prompt.resp_client import CliConnection
from redislab.worlds.tasks import cancel_task

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

State = Literal["running", "stopped", "failed", "done"]


class Resharding:
    """The progress of `ClusterLab.start_reshard`.

    Like redis-cli, it runs on the host "client", and stops at the first error.

    Attributes:
        target: The name of the master that receives the slots.
        slots: The slots to migrate, in order.
        moved: How many of them have been migrated.
        state: "running", "stopped", "failed" or "done".
        error: If it has failed, what redis-cli would print.
        failed_node: If it has failed, the node that was unreachable or replied with an error.
        error_reply: That node's error reply; empty if it was unreachable.
        ended_at: The lab time at which it last stopped running; None while it runs.
    """

    def __init__(self, lab: ClusterLab, target: str, slots: Sequence[int]) -> None:
        self.target = target
        self.slots = tuple(slots)
        self.moved = 0
        self.state: State = "stopped"
        self.error = self.failed_node = self.error_reply = ""
        self.ended_at: float | None = None
        self._lab = lab
        self._task: asyncio.Task[None] | None = None

    def __repr__(self) -> str:
        progress = f"{self.moved} of {len(self.slots)} slots"
        return f"<Resharding to {self.target}, {self.state}: {progress}>"

    def _start(self, now: ClusterSnapshot) -> None:
        """Migrate the slots that the target lacks; raise ValueError if redis-cli would refuse."""
        lab = self._lab
        plans.check_master(now, self.target, tr_noop("take slots"))
        plans.check_healthy(now)
        owned = now.claims()
        missing = [slot for slot in self.slots if not owned.get(self.target, 0) >> slot & 1]
        plan = plans.reshard_plan(missing, self.target, None, owned)
        plans.check_ownership_agreed(now, plan, self.target)
        plans.check_known(now, self.target)
        template = CliConnection(lab.nodes[self.target], lab._password, peers=lab.nodes.values)
        manager = Manager(template, Options(), lambda _: None, SLOT_OPEN_SECONDS)
        masters = {name: Node(lab.nodes[name], lab.id_of(name)) for name in [*owned, self.target]}
        manager.nodes = list(masters.values())
        self.moved, self.state, self.ended_at = len(self.slots) - len(plan), "running", None
        self.error = self.failed_node = self.error_reply = ""

        async def start() -> None:
            self._task = asyncio.create_task(self._migrate(manager, masters, plan))

        lab.run(start())

    def _stop(self) -> None:
        if self._task is not None:
            self._lab.run(cancel_task(self._task))
        if self.state == "running":  # in real time, it may have ended meanwhile
            self._end("stopped")

    async def _migrate(
        self, manager: Manager, masters: Mapping[str, Node], plan: Sequence[tuple[int, str]]
    ) -> None:
        try:
            for slot, source in plan:
                await manager.migrate_slot(slot, masters[source], masters[self.target])
                self.moved += 1
        except NodeError as failure:
            self.error, self.error_reply = str(failure), failure.reply
            self.failed_node = failure.node
            self._end("failed")
        else:
            self._end("done")
        finally:
            await manager.close()

    def _end(self, state: State) -> None:
        self.state, self.ended_at = state, self._lab.now
