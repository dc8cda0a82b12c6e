"""Helpers that several lessons of chapter 3 use."""

from typing import Any

import redis

from redislab import SentinelLab
from redislab.i18n import tr
from redislab.views import require
from redislab.worlds.base import Event

# The passwords of the labs in lessons 3.4 and 3.5.
PASSWORD, SENTINEL_PASSWORD = "123456", "sentry"


def events_since(lab: SentinelLab, start: float) -> list[Event]:
    """Return the Sentinels' log events after a time, in order."""
    events = (event for event in lab.log_events() if event.time > start)
    return sorted(events, key=lambda event: event.time)


def send_answer(trial: SentinelLab, command: str, node: str) -> str:
    """Send a reader's command to a node, and return the reply. An error ends the check."""
    reply = trial.cli(command, node)
    require(not reply.startswith("(error)"), tr("{node} said: {reply}", node=node, reply=reply))
    return reply


def master_setting(sentinel: redis.Redis, name: str) -> int:
    """Return one of a Sentinel's numeric settings for `mymaster`, such as "failover-timeout"."""
    settings: Any = sentinel.sentinel_master("mymaster")
    return int(settings[name])
