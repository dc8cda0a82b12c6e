"""Keep the process from every address that a variable of `--redislab-env` has had, but the lab's.

Python's audit events show each change to a variable and each connection before it happens, in any
thread. They don't show uvloop's connections or a child process's. So the change itself is refused
too, unless it is a test's own monkeypatch.
"""

from __future__ import annotations

import atexit
import os
import sys
import threading
import traceback
from functools import cache
from typing import TYPE_CHECKING, Any, NoReturn

import pytest

from redislab.testing.addresses import Address, is_lab, is_same, other_addresses

if TYPE_CHECKING:
    from redislab.deployment import Deployment

_ADVICE = (
    "Tests could destroy real data there. Only a test, or a fixture in its own file, may change"
    " the variable, with monkeypatch, and must reload a module that has kept the change. Elsewhere,"
    " use os.environ.setdefault, load_dotenv without override=True, pytest-env's prefix D:, and no"
    " env_override_existing_values for pytest-dotenv. Another database number is fine."
)
_FIELDS = {"url", "reader_url", "sentinels", "nodes", "host", "port"}
_EVENTS = {"os.putenv", "os.unsetenv", "exec", "socket.getaddrinfo", "socket.connect"}
_PATCHERS = {pytest.MonkeyPatch.__module__, "unittest.mock"}
_CLIENTS = {"redis", "valkey"}


class Guard:
    """The addresses that one run must not reach."""

    def __init__(self, fields: dict[str, str], deployment: Deployment) -> None:
        self._deployment, self._first = deployment, deployment.addresses
        self._fields = {name: field for name, field in fields.items() if field in _FIELDS}
        self.values = {name: self._first.as_text()[field] for name, field in fields.items()}
        self.real: dict[Address, str] = {}  # never open, each with the cause
        self.borrower: object = None  # the test or its own fixture, while that is running
        self.lent: dict[Address, object] = {}  # patched in; open until the borrower is None
        self.refusals: list[str] = []  # those that no report has shown yet
        self._import_cause = ""
        self._threads: set[threading.Thread] | None = None  # None guards all
        self._old_threads = set(threading.enumerate())
        for name in self._fields:
            for each in self._elsewhere(name, os.environ.get(name, "")):
                self.real[each] = f"{name} had that address before the run"

    def start(self) -> None:
        """Lead the variables to the lab, and guard every thread."""
        os.environ.update(self.values)
        self._threads = None
        _guards().add(self)

    def end_run(self) -> None:
        """Release the caller of `pytest.main`, but not the run's threads and exit handlers."""
        self._threads = set(threading.enumerate()) - self._old_threads
        atexit.register(self.start)  # before the application's, which were registered earlier
        atexit.register(_guards().clear)  # a later run's guard would refuse this run's lab

    def restore(self, borrower: object) -> None:
        """Close the addresses that a borrower has patched in, and lead the variables to the lab."""
        self.lent |= {each: None for each, owner in self.lent.items() if owner is borrower}
        for name in self._fields:
            if not (value := os.environ.get(name)) or self._elsewhere(name, value):
                os.environ[name] = self.values[name]

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Follow an audit event, or refuse it with a RuntimeError, which no client retries."""
        if self._threads is not None and threading.current_thread() not in self._threads:
            return
        match event, arguments:
            case "os.putenv" | "os.unsetenv", (name, *_) if os.fsdecode(name) in self._fields:
                self._check_change(*map(os.fsdecode, arguments))
            case "exec", _ if name := self._unset():
                self._import_cause = f"a module was imported while {name} was unset"
            case "socket.connect", (_, str() | bytes() as path) if "\0" not in os.fsdecode(path):
                self._check_connection(Address(os.fsdecode(path), 0))
            case "socket.connect", (_, (str(host), int(port), *_)) if port:
                self._check_connection(Address(host.lower(), port))
            case "socket.getaddrinfo", (str(host), int(port), *_) if port:  # it may not resolve
                self._check_connection(Address(host.lower(), port))

    def _check_change(self, name: str, value: str = "") -> None:
        caller = next((each for each in _callers() if each not in {"os", "collections.abc"}), "")
        addresses = [each for each in self._elsewhere(name, value) if not self.lent.get(each)]
        if addresses and (self.borrower is None or caller not in _PATCHERS):
            self.real |= dict.fromkeys(addresses, f"{name} was about to get that address")
            self._refuse(f"a change that would lead {name} to {addresses[0]}")
        self.lent |= dict.fromkeys(addresses, self.borrower)
        # `patch.dict` deletes every variable for a moment when it ends.
        if self.borrower is None and self.values[name] and not value and caller != "unittest.mock":
            self._refuse(f"a change that would lead {name} to the application's default server")

    def _check_connection(self, target: Address) -> None:
        cause = self._cause(target)
        if cause and not any(is_lab(target, x) for x in (self._first, self._deployment.addresses)):
            self._refuse(f"a connection to {target}, because {cause}")

    def _cause(self, target: Address) -> str:
        """Return why a connection must not open, or ""."""
        for known, cause in self.real.copy().items():
            if is_same(known, target):
                return cause
        if owners := [x for known, x in self.lent.copy().items() if is_same(known, target)]:
            return "" if any(owners) else "the monkeypatch that set that address has ended"
        # The application's default could be any address, so only the client gives it away.
        cause = f"{name} is unset" if (name := self._unset()) else self._import_cause
        return f"it may be a default server: {cause}" if cause and _is_client() else ""

    def _elsewhere(self, name: str, value: str) -> list[Address]:
        found = other_addresses(value, self._fields[name], self._first)
        return [each for each in found if not is_lab(each, self._deployment.addresses)]

    def _unset(self) -> str:
        return next((x for x in self._fields if self.values[x] and not os.environ.get(x)), "")

    def _refuse(self, what: str) -> NoReturn:
        self.refusals.append(message := f"redislab refused {what}. {_ADVICE}")
        raise RuntimeError(message)


@cache
def _guards() -> set[Guard]:
    """Return the guards of all runs in this process. They share a hook, as none can be removed."""
    guards: set[Guard] = set()

    def hook(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _EVENTS:
            for guard in guards.copy():
                guard.audit(event, arguments)

    sys.addaudithook(hook)
    return guards


def _callers() -> list[str]:
    """Return the modules that have caused the current event, beginning with the innermost."""
    names = (str(frame.f_globals.get("__name__")) for frame, _ in traceback.walk_stack(None))
    return [name for name in names if name != __name__]


def _is_client() -> bool:
    """Return whether a Redis client is connecting, and not for the lab itself."""
    roots = (name.partition(".")[0] for name in _callers())
    packages = [each for each in roots if each not in sys.stdlib_module_names]
    user = next((each for each in packages if each not in _CLIENTS), "")
    return bool(packages) and packages[0] in _CLIENTS and user != "redislab"
