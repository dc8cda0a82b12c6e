"""`Internals`: all that other packages may use of a lab beyond its public API."""

from collections.abc import Callable, Mapping
from typing import Any, cast

from redislab.labs.core.faults.injector import FaultInjector
from redislab.labs.core.observer import Observer
from redislab.labs.lab import Lab
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.base import WorldRecord


class Internals:
    """The interface between a lab and the rest of redislab, as in `Internals(lab).observer`.

    It has no state of its own, and users can't rely on it.
    """

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    @property
    def is_attached(self) -> bool:
        """Whether the servers are someone else's. Then the last section doesn't apply."""
        return self._lab._is_attached

    @property
    def is_recorded(self) -> bool:
        """Whether the lab has scenarios."""
        return not self.is_attached and self._lab._kind is not None

    def require_drills(self, action: str) -> None:
        """Raise DrillsOffError if the lab is attached, and may not disturb its servers' users."""
        self._lab._require_drills(action)

    def confine[T](self, client: T) -> T:
        """Keep a client's keys under the prefix of an attached lab, and return the client.

        Every client with which redislab writes to a user's lab must pass through here.
        """
        return self._lab._confine(client)

    def brief_snapshot(self) -> Any:
        """Return a cheaper snapshot, with only the INFO fields that a view needs."""
        return self._lab._brief_snapshot()

    def run_without_polling(self, seconds: float) -> None:
        """Run the lab for a number of seconds, without polling its proxies."""
        self._lab._run_without_polling(seconds)

    def read_scenario(self, scenario: Scenario | str | bytes) -> Scenario:
        """Parse a scenario for this type of lab; raise ValueError as `from_scenario` does."""
        return self._lab._read_scenario(scenario)

    def adopt(self, other: Lab) -> None:
        """Close another lab when this one closes."""
        self._lab._adopt(other)

    def attachment[LabT: Lab, T](self, cls: Callable[[LabT], T]) -> T:
        """Return the lab's one instance of a class, creating it from the lab on first use."""
        return cast("T", self._lab._attachment(cls, self._lab))

    # -- only for a lab that has started its servers ---------------------------------------------

    @property
    def observer(self) -> Observer:
        """The lab's own connections to its nodes, which no fault affects."""
        return self._lab._observer

    @property
    def injector(self) -> FaultInjector:
        """What applies the lab's faults, and knows what each has done to the clients."""
        return self._lab._injector

    @property
    def record(self) -> WorldRecord:
        """The world's read-only state. Unlike `lab.backend`, it works in any thread, and closed."""
        return self._lab._world_record

    @property
    def arguments(self) -> Mapping[str, Any]:
        """The constructor's arguments, with what `configure` or `reload` has changed since."""
        return self._lab._changes.current_arguments

    @property
    def directives(self) -> Mapping[str, Any]:
        """The redis.conf directives that the lab starts its servers with."""
        return self._lab._directives

    def password_of(self, node: str) -> str | None:
        """Return the password that a node requires."""
        return self._lab._password_of(node)
