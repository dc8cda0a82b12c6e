"""The table of all faults, and of the methods that end them.

It imports no server, because pytest reads it when it loads the plugin.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from redislab.i18n import tr_noop

_PREFIX = "faults."
_DOWN = ("broken_connections", "refused_connections")
# A connection across a cut may never get as far as a command.
_HELD = ("waited", "connections")
_SILENT = (*_HELD, "waiting_connections")


@dataclass(frozen=True, slots=True)
class MenuItem:
    """An item in the menu of a node or a link in a view.

    Attributes:
        label, hint: Its texts, marked with `tr_noop`.
        states: Where it applies, separated by spaces. A node is "running", "paused" or "down", and
            a link "up", "slow" or "cut".
    """

    label: str
    hint: str
    states: str


@dataclass(frozen=True, slots=True)
class FaultType:
    """A method that injects or ends a fault.

    Attributes:
        name: The method's path from the lab, such as "faults.crash". Scenarios store it.
        target: What it acts on. A method of `lab.faults` may be called without its node.
        fields: The field of a scenario's action that stores each argument. Other arguments go into
            the action's options.
        is_repair: Whether it injects nothing.
        is_outage: Whether it lasts, and can make a master look dead to Sentinel or to a cluster.
        needs_sim: Whether only a simulation can do it.
        needs_url: Whether it acts at a deployment's URL, so that a scenario can't hold it.
        arguments: Its arguments on the control port, with the optional ones in brackets.
        summary: What it does. With one, it's a command of the control port and a pytest fixture.
        symptom: The redis-py exception that a client's next write gets, by name; "" for none.
        evidence: The fields of `FaultCounts` that show that a client has met it. One is enough.
        errors: The codes of the errors with which it refuses commands.
        topology: The deployment in which the tests try it, and expect that symptom.
        example: Arguments for that, if it has required ones.
        loses_data: Whether a correct system may lose keys that were written before it.
        event: The kind of its event, unless the cuts, kills and pauses that it causes say it all.
        menu: Its item in a view's menus. A method of `lab.faults` is offered for servers, and
            then needs an `event` for the timeline.
        end_menu: The item that ends it, which replaces `menu` while it is active.
        caption: What a view says about `{node}` while it is active.
        scenario_format: For a method of `lab.faults`, the oldest format that has it.
    """

    name: str
    target: Literal["node", "host", "link", "lab"]
    fields: Mapping[str, str] = field(default_factory=dict)
    is_repair: bool = False
    is_outage: bool = False
    needs_sim: bool = False
    needs_url: bool = False
    arguments: str = ""
    summary: str = ""
    symptom: str = ""
    evidence: tuple[str, ...] = ()
    errors: tuple[str, ...] = ()
    topology: str = "replication"
    example: Mapping[str, object] = field(default_factory=dict)
    loses_data: bool = False
    event: str = ""
    menu: MenuItem | None = None
    end_menu: MenuItem | None = None
    caption: str = ""
    scenario_format: int = 4

    @property
    def method(self) -> str:
        """The method's own name."""
        return self.name.removeprefix(_PREFIX)

    @property
    def is_composite(self) -> bool:
        """Whether it's a method of `lab.faults`, and not of the lab."""
        return self.name.startswith(_PREFIX)


FAULT_TYPES = {
    each.name: each
    for each in (
        FaultType(
            "kill",
            "node",
            menu=MenuItem(
                tr_noop("Kill"), tr_noop("kill -9: the process dies at once"), "running paused"
            ),
        ),
        FaultType("power_off", "node", {"unsynced_fraction": "kept"}, needs_sim=True),
        FaultType(
            "pause",
            "node",
            menu=MenuItem(
                tr_noop("Freeze"), tr_noop("SIGSTOP: it hangs, but stays connected"), "running"
            ),
        ),
        FaultType(
            "resume",
            "node",
            is_repair=True,
            menu=MenuItem(
                tr_noop("Resume"), tr_noop("SIGCONT: it continues where it froze"), "paused"
            ),
        ),
        FaultType(
            "restart",
            "node",
            {"wipe": "wipe"},
            is_repair=True,
            menu=MenuItem(
                tr_noop("Restart"), tr_noop("Start it again from its files"), "running down"
            ),
        ),
        FaultType(
            "cut",
            "link",
            {"direction": "direction"},
            menu=MenuItem(
                tr_noop("Cut"), tr_noop("Block all traffic until you heal the link"), "up slow"
            ),
        ),
        FaultType(
            "delay",
            "link",
            {"seconds": "seconds", "jitter": "jitter"},
            menu=MenuItem(tr_noop("Delay"), tr_noop("Add 200 ms in each direction"), "up"),
        ),
        FaultType(
            "heal",
            "link",
            is_repair=True,
            menu=MenuItem(tr_noop("Heal"), tr_noop("Restore this link"), "cut slow"),
        ),
        FaultType("drift", "host", {"rate": "rate"}, needs_sim=True),
        FaultType("jump", "host", {"seconds": "seconds"}, needs_sim=True),
        FaultType("drop", "link"),
        FaultType("partition", "lab", {"sides": "sides", "between": "between"}),
        FaultType(
            "faults.failover",
            "node",
            arguments="[node] [NOWAIT]",
            summary="kill a master; wait for its successor",
            evidence=_DOWN,
            symptom="ConnectionError",
        ),
        FaultType(
            "faults.switchover",
            "node",
            arguments="[node]",
            summary="swap a master and its replica, as planned",
            evidence=("refused", "broken_connections"),
            errors=("READONLY", "MOVED", "UNBLOCKED"),
            symptom="ReadOnlyError",
            event=tr_noop("switchover"),
        ),
        FaultType(
            "faults.crash",
            "node",
            is_outage=True,
            arguments="[node]",
            summary="kill a node",
            evidence=_DOWN,
            symptom="ConnectionError",
            loses_data=True,
        ),
        FaultType(
            "faults.freeze",
            "node",
            is_outage=True,
            arguments="[node]",
            summary="suspend a node; its connections stay open",
            evidence=_SILENT,
            symptom="TimeoutError",
        ),
        FaultType(
            "faults.partition",
            "node",
            arguments="[side] [node]",
            summary="cut off a side: client, replicas, master",
            evidence=("commands", *_SILENT),
            symptom="TimeoutError",
        ),
        FaultType(
            "faults.latency",
            "lab",
            arguments="milliseconds",
            summary="slow every round trip down",
            evidence=_HELD,
            symptom="TimeoutError",
            example={"seconds": 60},
        ),
        FaultType(
            "faults.lose_reply",
            "lab",
            needs_url=True,
            arguments="[command] [key]",
            summary="apply the next write; lose its reply",
            evidence=("lost_replies",),
            symptom="ConnectionError",
        ),
        FaultType(
            "faults.full_memory",
            "lab",
            summary="refuse writes with OOM",
            evidence=("refused",),
            errors=("OOM",),
            symptom="OutOfMemoryError",
            event=tr_noop("full memory"),
        ),
        FaultType(
            "faults.full_disk",
            "node",
            is_outage=True,
            arguments="[node]",
            summary="fill a server's disk; writes get MISCONF",
            evidence=("refused",),
            errors=("MISCONF",),
            symptom="ResponseError",
            event=tr_noop("full disk"),
            menu=MenuItem(
                tr_noop("Fill disk"), tr_noop("Saving fails, and writes get MISCONF"), "running"
            ),
            end_menu=MenuItem(
                tr_noop("Free disk"),
                tr_noop("It can save its data again"),
                "running paused down",
            ),
            caption=tr_noop(
                "The disk of {node} is full, and by default Redis then refuses writes with MISCONF."
            ),
        ),
        FaultType(
            "faults.slow_restart",
            "node",
            is_outage=True,
            arguments="[node]",
            summary="restart a server, which answers LOADING",
            evidence=("refused", *_DOWN),
            errors=("LOADING",),
            symptom="BusyLoadingError",
            event=tr_noop("loading"),
        ),
        FaultType(
            "faults.reshard",
            "lab",
            arguments="[key]",
            summary="leave slots half migrated, with ASK redirects",
            evidence=("refused",),
            errors=("ASK", "TRYAGAIN"),
            topology="cluster",
            event=tr_noop("resharding"),
        ),
        FaultType(
            "faults.cold_cache",
            "lab",
            summary="delete every key",
            evidence=("commands",),
            loses_data=True,
            event=tr_noop("cold cache"),
        ),
        FaultType(
            "faults.force_failover",
            "node",
            arguments="[node] [NOWAIT]",
            summary="send SENTINEL FAILOVER, which loses writes",
            evidence=("commands", "broken_connections"),
            errors=("READONLY", "UNBLOCKED"),
            topology="sentinel",
            event=tr_noop("forced failover"),
            scenario_format=5,
        ),
        FaultType(
            "faults.restart_node",
            "node",
            arguments="[node]",
            summary="kill a node, and start it again at once",
            symptom="ConnectionError",
            evidence=_DOWN,
            loses_data=True,
            scenario_format=5,
        ),
        FaultType(
            "faults.partition_sentinels",
            "lab",
            summary="cut the client off from the Sentinels only",
            evidence=_SILENT,
            topology="sentinel",
            scenario_format=5,
        ),
        FaultType(
            "faults.reschedule",
            "node",
            needs_sim=True,
            evidence=_DOWN,
            loses_data=True,
            event=tr_noop("new address"),
            scenario_format=5,
        ),
        FaultType(
            "faults.slow_dns",
            "lab",
            needs_sim=True,
            evidence=_HELD,
            event=tr_noop("slow DNS"),
            scenario_format=5,
        ),
        FaultType("faults.end", "lab", is_repair=True),
        FaultType("faults.end_all", "lab", is_repair=True),
        FaultType("faults.heal", "lab", is_repair=True),
        # It queries the nodes, which a replay has to repeat.
        FaultType("faults.masters", "lab", is_repair=True),
    )
}

COMMAND_FAULTS = tuple(each for each in FAULT_TYPES.values() if each.summary)
"""The faults that are commands of the control port, and pytest fixtures."""

REPAIR_EVENT = tr_noop("repair")
"""The kind of the event that ends a fault with an `event`, whose kind is then the detail."""
LOST_REPLY_EVENT = tr_noop("lost reply")
"""The kind of the event whose detail is the command that `lose_reply` has hit."""
FAULT_EVENTS = (*(each.event for each in FAULT_TYPES.values() if each.event), LOST_REPLY_EVENT)
"""The kinds of the events that the methods of `lab.faults` record when they inject a fault."""
