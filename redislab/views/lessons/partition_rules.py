"""Derive the outcome of a network partition from the hosts on each side, without running a lab."""

from dataclasses import dataclass

from redislab.i18n import tr_noop

SIDES = ("A", "B")
SIDE_CHOICES = ("side A", "side B", "both", "neither")
QUESTIONS = {
    "quorum": tr_noop("Which side has a quorum of Sentinels?"),
    "majority": tr_noop("Which side can elect a leader?"),
    "failover": tr_noop("Which side promotes a replica?"),
    "writes": tr_noop("Where do writes succeed 10\N{NO-BREAK SPACE}s later?"),
}


@dataclass(frozen=True)
class Side:
    """The hosts on one side of a partition.

    Attributes:
        sentinels: The number of Sentinels.
        replicas: The number of replicas.
        has_master: Whether the master is on this side.
        has_client: Whether a writing client is on this side.
    """

    sentinels: int
    replicas: int
    has_master: bool
    has_client: bool


@dataclass(frozen=True)
class Rules:
    """The settings that determine the outcome of a partition.

    Attributes:
        voters: The total number of Sentinels.
        quorum: The number of Sentinels that must agree that the master is down.
        min_replicas: The servers' `min-replicas-to-write`.
    """

    voters: int
    quorum: int
    min_replicas: int = 0

    @property
    def majority(self) -> int:
        """The smallest number of Sentinels that is more than half of all of them."""
        return self.voters // 2 + 1


def has_quorum(side: Side, rules: Rules) -> bool:
    """Whether a side has enough Sentinels to agree that a master is down."""
    return side.sentinels >= rules.quorum


def has_majority(side: Side, rules: Rules) -> bool:
    """Whether a side has enough Sentinels to elect a leader."""
    return side.sentinels >= rules.majority


def fails_over(side: Side, rules: Rules) -> bool:
    """Whether a side replaces a master that it cannot see."""
    able = has_quorum(side, rules) and has_majority(side, rules)
    return able and not side.has_master and side.replicas > 0


def takes_writes(side: Side, rules: Rules) -> bool:
    """Whether clients on a side get writes acknowledged once any failover has completed."""
    replicas = side.replicas
    if not side.has_master:
        if not fails_over(side, rules):
            return False
        replicas -= 1  # one of them is the master now
    return side.has_client and replicas >= rules.min_replicas


def expected_answers(a: Side, b: Side, rules: Rules) -> dict[str, str]:
    """Derive the answers to `QUESTIONS` from the hosts on each side."""
    judges = {
        "quorum": has_quorum,
        "majority": has_majority,
        "failover": fails_over,
        "writes": takes_writes,
    }
    return {
        key: side_choice(in_a=judge(a, rules), in_b=judge(b, rules))
        for key, judge in judges.items()
    }


def side_choice(*, in_a: bool, in_b: bool) -> str:
    """Return the entry of `SIDE_CHOICES` that names the sides on which a condition holds."""
    return SIDE_CHOICES[{(True, False): 0, (False, True): 1, (True, True): 2}.get((in_a, in_b), 3)]
