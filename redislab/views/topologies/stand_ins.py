"""Move a suggested command from a node that is down to one that has its role now."""

from collections.abc import Mapping
from typing import Any

from redislab.views.core.prompt import Prompt, owns_its_servers
from redislab.views.core.suggestions import Suggestion, is_possible


def stand_in(name: str, state: Mapping[str, Any]) -> str:
    """Return the node to ask instead of this one in a frame; itself if it runs or none fits."""
    for group in (state["nodes"], state.get("sentinels", ())):
        node = next((each for each in group if each["name"] == name), None)
        if node is None or node["state"] == "running":
            continue
        role = node.get("role")  # a server that is down keeps its last one; a Sentinel has none
        alike = [x["name"] for x in group if x["state"] == "running" and x.get("role") == role]
        return str(state["master"] if state["master"] in alike else next(iter(alike), name))
    return name


class StandInPrompt(Prompt):
    """The prompt of a replication or Sentinel view, whose suggestions survive a failover."""

    _noted: list[Suggestion] | None = None

    def note_frame(self) -> None:
        """Publish the suggestions if the latest frame has moved one."""
        super().note_frame()
        if (moved := self._moved()) != self._noted:
            self._noted = moved
            self.publish()

    def _offered(self) -> list[Suggestion]:
        lab = self._lab()
        if lab.closed or not owns_its_servers(lab):
            return super()._offered()
        return [each for each in self._moved() if is_possible(lab, each)]

    def _moved(self) -> list[Suggestion]:
        last = self._view.recorder.last
        state: Any = last.state if last else {"nodes": ()}
        return list(dict.fromkeys((stand_in(node, state), line) for node, line in self.suggestions))
