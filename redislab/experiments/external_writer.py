"""Run an external program, such as a Node.js client, as a writer and collect its results.

Like the client that `lab.writer()` starts, the program writes numbered keys to the master that the
Sentinels report, or to a cluster. It prints the outcome of each write as a line of JSON, so that
the two clients can be compared. The book and the tests run
`notebooks/03-sentinel/ioredis/writer.cjs` and `notebooks/03-sentinel/ioredis/cluster.cjs`. Such a
program needs real sockets, so the lab must be in "live" or "redis".
"""

from __future__ import annotations

import contextlib
import json
import shutil
import subprocess
import threading
import time
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from redislab.i18n import (
    tr,
)
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.core.lost_writes import LostWrite, explain_loss, restarts_of
from redislab.labs.core.writer import Write, find_missing_writes
from redislab.worlds.base import OBSERVER, Event

if TYPE_CHECKING:
    from redislab.labs.sentinel.lab import SentinelLab

# How long the program may take to connect to the master.
_READY_SECONDS = 20.0
# Time to finish the write in flight; a write to an unresponsive server would never finish.
_STOP_SECONDS = 1.0


def missing_program(script: Path) -> str:
    """Return a sentence naming what a Node.js script needs installed, or "" if it can run."""
    if shutil.which("node") is None:
        return tr("This needs Node.js, which is not installed here.")
    if not (script.parent / "node_modules").exists():
        return tr("This needs npm packages: run `npm ci` once in {folder}.", folder=script.parent)
    return ""


class ExternalWriter:
    """A Node.js process that writes numbered keys from when it connects until it is stopped.

    Args:
        lab: The Sentinel or Cluster lab to write to, in "live" or "redis".
        script: The path of the program.
        options: Settings to pass in addition to the addresses and the master name, such as
            passwords and client library options.
        name: The writer's name, used as the key prefix.

    Attributes:
        writes: All completed writes, in order.
        events: The events that the client library reported.
        name: The writer's name.

    Raises:
        RuntimeError: The program is missing a dependency, exited at once, or cannot reach the
            master. The message gives the reason.
    """

    def __init__(
        self,
        lab: SentinelLab | ClusterLab,
        script: Path,
        options: Mapping[str, Any] | None = None,
        *,
        name: str = "outside",
    ) -> None:
        node = shutil.which("node")
        if node is None or not (script.parent / "node_modules").exists():
            raise RuntimeError(missing_program(script))
        self.name = name
        self.writes: list[Write] = []
        self.events: list[Event] = []
        self._lab = lab
        settings = {**_connection_settings(lab), "prefix": name, **(options or {})}
        # The program reports wall-clock times; lab time starts at zero.
        self._began = time.time() - lab.now
        self._ports = {each.port: each.name for each in lab.nodes.values()}
        self._process = subprocess.Popen(
            [node, str(script), json.dumps(settings)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self._is_ready = threading.Event()
        self._reader = threading.Thread(target=self._read_output, name=name, daemon=True)
        self._reader.start()
        self._is_ready.wait(_READY_SECONDS)
        if not any(event.kind == "ready" for event in self.events):
            self.stop()
            raise RuntimeError(f"{script.name} did not find its master in time")

    @property
    def acknowledged(self) -> list[Write]:
        """The writes that a server has acknowledged."""
        return [write for write in self.writes if write.acknowledged]

    @property
    def failed(self) -> list[Write]:
        """The writes that ended without an OK. A server may still have applied them."""
        return [write for write in self.writes if not write.acknowledged]

    def stop(self) -> None:
        """Stop the program and read its remaining output. This method is idempotent.

        Raises:
            RuntimeError: The program exited with an error. The message is its stderr.
        """
        process = self._process
        assert process.stdin is not None, "stdin is a pipe"
        assert process.stderr is not None, "stderr is a pipe"
        if process.stdin.closed:
            return
        with contextlib.suppress(BrokenPipeError):
            process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(_STOP_SECONDS)
        process.kill()
        self._reader.join()
        with process.stderr as stderr:
            errors = stderr.read()
        if process.wait() > 0:
            raise RuntimeError(errors.strip())

    def missing(self) -> list[Write]:
        """Return the acknowledged writes that were lost.

        Raises:
            redis.RedisError: The master does not respond, or a slot is not served.
        """
        expected = self.acknowledged
        if isinstance(self._lab, ClusterLab):
            values = self._lab.run(self._lab.read_all([write.key for write in expected]))
            pairs = zip(expected, values, strict=True)
            return [write for write, value in pairs if value != str(write.number)]
        return find_missing_writes(self._lab.client(at=OBSERVER, decode_responses=True), expected)

    def lost(self) -> list[LostWrite]:
        """Return the acknowledged writes that were lost, each with the cause (Sentinel only).

        Raises:
            redis.RedisError: The master does not respond.
            TypeError: The lab is a cluster, whose clients do not report which node replied.
        """
        if isinstance(self._lab, ClusterLab):
            raise TypeError("the client does not report which node accepted a write: use missing()")
        missing = self.missing()
        history = self._lab.master_history()
        restarts = restarts_of(self._lab)
        return [explain_loss(write, history, restarts) for write in missing]

    def _read_output(self) -> None:
        """Read the program's output until it exits."""
        assert self._process.stdout is not None, "stdout is a pipe"
        with self._process.stdout as lines:
            for line in lines:
                # A killed process may leave an incomplete last line.
                with contextlib.suppress(json.JSONDecodeError):
                    self._handle_record(json.loads(line))
        self._is_ready.set()

    def _handle_record(self, record: Mapping[str, Any]) -> None:
        """Store one JSON line of the program's output as an event or a write."""
        at = record["at"] / 1000 - self._began
        node = self._ports.get(record.get("port", 0), "")
        if "event" in record:
            self.events.append(
                Event(at, node or self.name, record["event"], record.get("detail", ""))
            )
            if record["event"] == "ready":
                self._is_ready.set()
            return
        self.writes.append(
            Write(
                f"{self.name}:{record['number']}",
                record["number"],
                record["sent"] / 1000 - self._began,
                at,
                acknowledged=record["ok"],
                node=node,
                error=record.get("detail", ""),
            )
        )


def _connection_settings(lab: SentinelLab | ClusterLab) -> dict[str, Any]:
    """Return the addresses that the program needs to find its master."""
    if isinstance(lab, ClusterLab):
        return {"nodes": [{"host": each.host, "port": each.port} for each in lab.nodes.values()]}
    sentinels = [{"host": each.host, "port": each.port} for each in lab.sentinels]
    return {"sentinels": sentinels, "name": lab.service}
