"""A crash test harness: one simulated node whose disk can fail, and checks of what it recovers.

Every write appends a unique item to one list. After a crash, the recovered list must be a prefix of
what was written, contain every item that should be durable, and have no partial transaction.
"""

import contextlib
import itertools
from collections.abc import Iterator, Mapping

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import SingleLab
from redislab.worlds.base import WorldError

LIST_KEY = "log"


class CrashLab:
    """A node and a client, with a record of which list items were sent and acknowledged.

    Attributes:
        acked: The acknowledged items and their times, by list index.
        sent: All items that were sent, acknowledged or not.
        numbers: A counter for naming items.
    """

    def __init__(self, config: Mapping[str, str], seed: int = 0) -> None:
        self.lab = SingleLab("sim", seed=seed, config={"save": ""} | dict(config))
        self.acked: dict[int, tuple[str, float]] = {}
        self.sent: dict[str, None] = {}
        self.numbers = itertools.count()
        self.client = self._client()

    def _client(self) -> redis.Redis:
        retry = Retry(NoBackoff(), 0)  # a retry would append twice
        return self.lab.client(socket_timeout=5, decode_responses=True, retry=retry)

    def push(self, *items: str) -> bool:
        """Append items, in a transaction if there are several; return whether that succeeded.

        A rejected write or a crashed node returns False instead of raising.
        """
        self.sent |= dict.fromkeys(items)
        try:
            if len(items) == 1:
                lengths = [self.client.rpush(LIST_KEY, items[0])]
            else:
                pipe = self.client.pipeline(transaction=True)
                for item in items:
                    pipe.rpush(LIST_KEY, item)
                lengths = pipe.execute()
        except redis.RedisError:
            return False
        for length, item in zip(lengths, items, strict=True):
            self.acked[length - 1] = item, self.lab.now
        return True

    def restart(self) -> list[str] | None:
        """Restart the node with a healthy disk; return the list, or None if startup fails."""
        self.lab.disk().faults.clear()
        self.lab.disk().capacity_bytes = None
        try:
            self.lab.restart()
        except WorldError:
            return None
        self.client = self._client()
        items: list[str] = self.client.lrange(LIST_KEY, 0, -1)
        return items

    def start_on(self, files: Mapping[str, bytes]) -> list[str] | None:
        """Restart the node with only these data files; see `restart`."""
        self.lab.kill()
        disk = self.lab.disk()
        settings = {path: data for path, data in disk.files().items() if path.endswith(".conf")}
        disk.wipe()
        disk.put(settings)
        self.lab.put_files(files)
        return self.restart()

    def check(self, found: list[str], promised: int) -> None:
        """Assert that a list is a prefix of the history and has all durable items.

        Args:
            found: The list after recovery.
            promised: The minimum number of items that must survive.
        """
        for index, item in enumerate(found):
            acked = self.acked.get(index)
            assert acked is None or acked[0] == item, (index, item, acked)
            assert item in self.sent, f"{item} was never sent"
        assert len(set(found)) == len(found), "an item was appended twice"
        assert len(found) >= promised, f"expected at least {promised} items, got {len(found)}"
        # A transaction is all or nothing; its items are named like 7.0, 7.1, 7.2.
        parts: dict[str, list[str]] = {}
        for item in self.sent:
            if "." in item:
                parts.setdefault(item.partition(".")[0], []).append(item)
        there = set(found)
        for whole in parts.values():
            assert len(there.intersection(whole)) in {0, len(whole)}, whole

    def reset_history(self, found: list[str]) -> None:
        """Make these items the history that later checks compare against."""
        self.acked = {index: (item, self.lab.now) for index, item in enumerate(found)}
        self.sent = dict.fromkeys(found)

    def acked_before(self, time: float) -> int:
        """Return the length of the list up to the last item acknowledged by `time`."""
        return max((index + 1 for index, (_, at) in self.acked.items() if at <= time), default=0)

    def close(self) -> None:
        self.lab.close()


@contextlib.contextmanager
def crash_lab(config: Mapping[str, str], seed: int = 0) -> Iterator[CrashLab]:
    crash = CrashLab(config, seed)
    try:
        yield crash
    finally:
        crash.close()
