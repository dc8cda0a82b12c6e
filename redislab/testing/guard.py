"""Let the Redis clients of this process reach only redislab's servers, and those that are allowed.

Python's audit events show each connection before it happens, in any thread. They don't show
uvloop's or a child process's, so neither may get a variable that leads to another server.
"""

import atexit
import errno
import os
import sys
import threading
from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any, NoReturn

from redislab.testing import callers
from redislab.testing.addresses import (
    DEFAULT_PORTS,
    Address,
    addresses_in,
    is_closed,
    is_lab,
    is_same,
)

_ADVICE = (
    "That server isn't redislab's, and tests could destroy its data. Give your application the"
    " lab's address, with --redislab-env=NAME for each variable that it reads, and let nothing"
    " replace it, such as load_dotenv(override=True) or a local settings file. If the tests are"
    " meant to use that server, add --redislab-allow={address}"
)
_FIELDS = {"url", "reader_url", "sentinels", "nodes", "host", "port"}
# The events that start a program. In the first ones, the last argument is its environment or None.
_STARTS_WITH_ENVIRONMENT = {"subprocess.Popen", "os.exec", "os.posix_spawn", "os.spawn"}
_STARTS = {*_STARTS_WITH_ENVIRONMENT, "os.system", "_posixsubprocess.fork_exec"}
# Every event loop causes this when it starts. Raising at the next, "firstiter", can crash Python.
_LOOP_RUNS = "sys.set_asyncgen_hook_finalizer"
_EVENTS = {"socket.connect", "redislab.connect", "os.putenv", "os.unsetenv", _LOOP_RUNS, *_STARTS}


class Guard:
    """The rule for one run, whose variables have these fields and values of the lab's addresses."""

    def __init__(
        self, fields: dict[str, str], values: dict[str, str], allowed: Iterable[Address]
    ) -> None:
        self.values = {name: values[field] for name, field in fields.items()}
        self.refusals: list[str] = []  # those that no report has shown yet
        self._fields = {name: field for name, field in fields.items() if field in _FIELDS}
        self._allowed = list(allowed)
        self.changes: list[dict[str, str]] = []  # this test's, which a client may have kept
        self._uvloop_threads: set[threading.Thread] = set()
        self._threads: set[threading.Thread] | None = None  # None guards all
        self._old_threads = set(threading.enumerate())

    def start(self) -> None:
        """Lead the variables to the lab, and guard every thread."""
        os.environ.update(self.values)
        self._threads = None
        _guards().add(self)

    def end_run(self) -> None:
        """Release the caller of `pytest.main`, but not the run's threads and exit handlers."""
        self._threads = set(threading.enumerate()) - self._old_threads
        atexit.register(self.start)  # before the application's, which were registered earlier
        atexit.register(_guards().clear)  # an earlier run may have allowed other servers

    def other_server(self, value: str, field: str = "url") -> Address | None:
        """Return a server that a value leads to, if it may be running, and isn't allowed."""
        found = (each for each in addresses_in(value, field) if not self._allows(each))
        return next((each for each in found if not is_closed(each)), None)

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Refuse an audit event with a RuntimeError, which no client retries, or let it pass."""
        if self._threads is not None and threading.current_thread() not in self._threads:
            return
        match event, arguments:
            case "socket.connect", (sock, str() | bytes() as path):
                self._check_connection(sock, Address(os.fsdecode(path), 0))
            case "socket.connect" | "redislab.connect", (sock, (str(host), int(port), *_)):
                self._check_connection(sock, Address(host.lower(), port))
            case _ if event == _LOOP_RUNS and callers.is_uvloop():
                self._uvloop_threads.add(threading.current_thread())
                for each in (os.environ, *self.changes):
                    self._check_variables(each, "to run uvloop")
            case "os.putenv", (name, value):
                self._check_change(os.fsdecode(name), os.fsdecode(value))
            # `patch.dict` deletes every variable for a moment when it ends.
            case "os.unsetenv", (name,) if (
                os.fsdecode(name) in self._fields and not callers.is_mock()
            ):
                self._check_change(os.fsdecode(name), "")
            case _ if event in _STARTS and not callers.is_checked_start(event):
                given = arguments[-1] if event in _STARTS_WITH_ENVIRONMENT else None
                own = {os.fsdecode(name): value for name, value in (given or {}).items()}
                self._check_variables({**os.environ, **own}, "a child process")

    def _allows(self, address: Address) -> bool:
        return is_lab(address) or any(is_same(each, address) for each in self._allowed)

    def _check_connection(self, sock: Any, target: Address) -> None:
        is_client = callers.is_redis_client(target.port)
        if not (is_client or target.port in DEFAULT_PORTS) or self._allows(target):
            return
        if not is_closed(target):
            if sock:
                sock.close()  # which a client does only after an OSError
            self._refuse(f"a connection to {target}", target)
        if is_client:  # a firewall rule, such as Docker's, can forward a port that looks closed
            code = errno.ECONNREFUSED if target.port else errno.ENOENT
            raise OSError(code, os.strerror(code))

    def _check_change(self, name: str, value: str) -> None:
        if name in self._fields and value != self.values[name]:
            if any(map(callers.may_run_a_loop, self._uvloop_threads.copy())):
                self._check_variables(self.values | {name: value}, "a change under uvloop")
            self.changes.append(self.values | {name: value})

    def _check_variables(self, environment: Mapping[str, str | bytes], what: str) -> None:
        for name, field in self._fields.items():
            value = os.fsdecode(environment.get(name, ""))
            if value != self.values[name] and (server := self.other_server(value, field)):
                state = "leads" if value else "is unset, which may lead"
                self._refuse(f"{what}, because {name} {state} to {server}", server)

    def _refuse(self, what: str, address: Address) -> NoReturn:
        self.refusals.append(f"redislab refused {what}. {_ADVICE.format(address=address)}")
        raise RuntimeError(self.refusals[-1])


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
