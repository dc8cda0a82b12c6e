"""The captions of the book's first lab, which assume that the reader has never seen Sentinel."""

from collections.abc import Sequence
from dataclasses import dataclass

from redislab.i18n import join_sentences, tr, tr_noop, trn
from redislab.labs.sentinel.snapshot import SentinelSnapshot, SentinelStatus
from redislab.views.core.writers import WriteSpan
from redislab.views.topologies.sentinel_obstacles import is_cut
from redislab.worlds.base import CLIENT, Event

_FAULTS = frozenset({"kill", "stop", "crash", "pause", "cut", "partition", "delay"})
_IN_FLIGHT_MAX = 2  # writes that may be acknowledged while a snapshot is taken
_RECONNECT_SECONDS = 0.5  # a client that takes longer to find the new master has its own problem


@dataclass(frozen=True)
class IntroductionStep:
    """One step of the lab's introduction. Its texts are English, and are translated when recorded.

    Attributes:
        name: What the step adds, for the button that leads to it.
        roles: The roles of the nodes that appear in this step.
        words: The caption; "{master}" stands for the master's name.
    """

    name: str
    roles: tuple[str, ...]
    words: str


INTRODUCTION = (
    IntroductionStep(
        tr_noop("the master"),
        ("client", "master"),
        tr_noop("A client writes to one server: {master}, the master."),
    ),
    IntroductionStep(
        tr_noop("the replicas"), ("replica",), tr_noop("Two replicas copy every write.")
    ),
    IntroductionStep(
        tr_noop("the Sentinels"),
        ("sentinel",),
        tr_noop("Three Sentinels watch the master, ready to replace it. Now kill it."),
    ),
)


@dataclass(frozen=True)
class Moment:
    """Everything that a caption depends on.

    Attributes:
        snapshot: The state of the servers and Sentinels.
        spans: The outcomes of the client's writes so far.
        episode_since: When the last verdict was given, if another is due; otherwise None.
        down_after_seconds: How long the Sentinels wait for a silent master.
        events: The faults and the Sentinels' log events so far.
        obstacle: Why the Sentinels can't replace the master; "" if they can, or needn't.
        refusal: The sentence about the error reply that the client gets; "" if it gets none.
    """

    snapshot: SentinelSnapshot
    spans: Sequence[WriteSpan]
    episode_since: float | None
    down_after_seconds: float
    events: Sequence[Event] = ()
    obstacle: str = ""
    refusal: str = ""

    def count(self, outcome: str) -> int:
        """Return the number of writes with an outcome: "acknowledged", "failed" or "lost"."""
        return sum(span.count for span in self.spans if span.outcome == outcome)

    @property
    def writes_to(self) -> str:
        """The server that acknowledged the last write; "" if that write failed."""
        return self.spans[-1].node if self.spans else ""


def caption(moment: Moment) -> str:
    """Return one or two sentences that say what is happening, and why."""
    now = moment.snapshot
    outages = []
    if not any(each.up for each in now.nodes):
        outages.append(tr("No server answers. Nobody can take over until you start or resume one."))
    if not now.master_name:
        no_sentinel = tr(
            "No Sentinel answers, so nobody can replace a master, or tell a client where it is."
        )
        outages.append(moment.obstacle or no_sentinel)
    if outages:
        return join_sentences(outages)
    if moment.obstacle:
        return moment.obstacle
    return _failover_caption(moment) or _two_masters_caption(moment) or _steady_caption(moment)


def _failover_caption(moment: Moment) -> str:
    """Describe the stages from the master's failure to a promotion; "" at any other time."""
    now = moment.snapshot
    old = now.master_name
    watching = [each for each in now.sentinels if each.up and each.master == old]
    leader = next((each for each in watching if each.failover not in {"", "wait_start"}), None)
    if leader is not None:
        return _leader_caption(leader)
    if any(each.s_down for each in watching):
        silence = trn(
            "{count:g} second of silence.",
            "{count:g} seconds of silence.",
            moment.down_after_seconds,
        )
        reaction = tr("The Sentinels ask each other if the master is down, and elect a leader.")
        return join_sentences([silence, reaction])
    if not now.master.up:
        fault = {
            "paused": tr("{master} is frozen.", master=old),
            "killed": tr("{master} is killed.", master=old),
        }.get(now.master.state, tr("{master} is silent.", master=old))
        writes = "" if moment.writes_to in now.masters else tr("Writes fail.")
        return join_sentences([fault, writes, tr("The Sentinels wait: it may only be slow.")])
    if all(is_cut(now, each.name, old) for each in watching):
        is_alone = moment.writes_to == old and not is_cut(now, CLIENT, old) and not _copying(now)
        client = tr("The client still gets OK, but no replica gets a copy.") if is_alone else ""
        return join_sentences([tr("{master} is cut off from the Sentinels.", master=old), client])
    return ""


def _leader_caption(leader: SentinelStatus) -> str:
    """Describe the Sentinel that runs a failover, which may also have been forced."""
    if leader.o_down:
        role = tr("{sentinel} has won the vote.", sentinel=leader.name)
    else:
        role = tr("{sentinel} leads the failover.", sentinel=leader.name)
    return join_sentences([role, tr("It promotes a replica, and then tells the others.")])


def _two_masters_caption(moment: Moment) -> str:
    """Describe a split brain; "" if there is none."""
    now = moment.snapshot
    new = now.master_name
    others = [name for name in now.masters if name != new]
    if not others or new not in now.masters:
        return ""
    old = moment.writes_to if moment.writes_to in others else others[0]
    if not any(
        each.up and each.master == new and not is_cut(now, each.name, old) for each in now.sentinels
    ):
        if moment.writes_to == old:
            return tr(
                "Now there are two masters. {old} doesn't know about {new}, and keeps saying OK.",
                old=old,
                new=new,
            )
        return tr(
            "Now there are two masters. The Sentinels that chose {new} can't reach {old}.",
            new=new,
            old=old,
        )
    if moment.writes_to != old:
        return tr("{old} thinks it's a master, too. The Sentinels will soon demote it.", old=old)
    faults = [each.kind for each in moment.events if each.kind in {*_FAULTS, "heal"}]
    if faults[-1:] == ["heal"] and not now.cuts:
        lead = tr("The network has healed, but {old} still says OK.", old=old)
    else:
        lead = tr("The Sentinels have chosen {new}, but {old} still says OK.", new=new, old=old)
    delay = tr("Watch its writes as the Sentinels demote it.")
    return join_sentences([lead, delay])


def _steady_caption(moment: Moment) -> str:
    now, spans = moment.snapshot, moment.spans
    master = now.master_name
    if master not in now.masters:
        return tr(
            "The Sentinels name {master} as the master, but it doesn't act as one.", master=master
        )
    if is_cut(now, CLIENT, master):
        return tr("{master} is the master, but the client is cut off from it.", master=master)
    if moment.refusal:
        return join_sentences([tr("{master} is the master.", master=master), moment.refusal])
    if demoted := _just_demoted(moment):
        return tr(
            "{old} is a replica now, so it replaces its own data with {master}'s.",
            old=demoted,
            master=master,
        )
    if spans and moment.writes_to != master:
        if all(is_cut(now, CLIENT, each.name) for each in now.sentinels if each.up):
            return tr(
                "{master} is the master, but the client can't reach a Sentinel to find that out.",
                master=master,
            )
        no_reply = tr(
            "{master} is the master, but the client has no OK from it yet.", master=master
        )
        has_timed_out = "Timeout" in spans[-1].detail  # in the name of the exception's class
        return join_sentences([no_reply, tr("Its last write timed out.") if has_timed_out else ""])
    before = next((each for each in reversed(spans[:-1]) if each.node), None)
    # The check of the writes ends the story of an interruption.
    if before is not None and before.node != master and _is_fresh(moment):
        return tr("{master} is the new master, and the client writes again.", master=master)
    is_due = moment.episode_since is not None
    if is_due and now.master.keys < moment.count("acknowledged") - _IN_FLIGHT_MAX:
        return tr(
            "{master} is still the master, but it has fewer keys than the client has written.",
            master=master,
        )
    copies = _copies_sentence(len(_copying(now)))
    return join_sentences([tr("{master} is the master.", master=master), copies])


def _is_fresh(moment: Moment) -> bool:
    """Return whether the client has just moved to its master, and the verdict is still to come."""
    return moment.episode_since is not None and moment.spans[-1].since > moment.episode_since


def _just_demoted(moment: Moment) -> str:
    """Return the client's previous master while its demotion is the news, or else ""."""
    now = moment.snapshot
    has_moved = moment.writes_to == now.master_name
    spans = moment.spans[:-1] if has_moved else moment.spans
    before = next((each for each in reversed(spans) if each.node), None)
    if before is None or not _is_following(now, before.node):
        return ""
    is_news = _is_fresh(moment) if has_moved else now.time - before.until < _RECONNECT_SECONDS
    return before.node if is_news else ""


def _copies_sentence(replicas: int) -> str:
    """Say how many replicas receive the master's stream."""
    match replicas:
        case 0:
            return tr("A client writes to it, and no replica copies the writes.")
        case 1:
            return tr("A client writes to it, and one replica copies every write.")
        case 2:
            return tr("A client writes to it, and two replicas copy every write.")
    return tr("A client writes to it, and {count} replicas copy every write.", count=replicas)


def _copying(now: SentinelSnapshot) -> list[str]:
    """Return the replicas that get the master's writes. A cut link stays "up" for a minute."""
    return [
        each.name
        for each in now.followers
        if (each.master, each.link) == (now.master_name, "up")
        and not is_cut(now, each.name, each.master)
    ]


def _is_following(now: SentinelSnapshot, name: str) -> bool:
    """Return whether a server is a replica of the master, and can reach it."""
    masters = {each.name: each.master for each in now.followers}
    return masters.get(name) == now.master_name and not is_cut(now, name, now.master_name)
