"""A figure of a Sentinel deployment's five kinds of connections, while one password is wrong.

`read_logins` asks the nodes which connections work. `LoginsView` gives a replica a wrong
`masterauth`, later drops its connection, and records the answers along the way.
"""

from collections.abc import Callable
from typing import Any

from redis import RedisError

from redislab.i18n import tr
from redislab.labs import SentinelLab
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Frame, Json, Recorder, Recording

_SECONDS = 10
_TYPO_AT = 2
_DISCONNECT_AT = 6


def read_logins(lab: SentinelLab) -> dict[str, Json]:
    """Return the state of the five connections, with the first replica and the first Sentinel.

    Returns:
        "up": Whether each connection works, in the order of lesson 3.5: client to server, replica
        to master, Sentinel to server, Sentinel to Sentinel, and client to Sentinel.
        "typo": Whether the replica's `masterauth` differs from the master's `requirepass`.
        "refused": The logins that the master has refused.
    """
    master: Any = lab.client(lab.master, decode_responses=True)
    replica: Any = lab.client(lab.replicas[0], decode_responses=True)
    sentinel: Any = lab.client(lab.sentinels[0], decode_responses=True)
    ((service, monitored),) = sentinel.sentinel_masters().items()
    servers = [monitored, *sentinel.sentinel_slaves(service)]
    up: list[Json] = [
        _succeeds(lambda: master.set("city", "Paris")),
        replica.info("replication")["master_link_status"] == "up",
        all(map(_is_reachable, servers)),
        all(map(_is_reachable, sentinel.sentinel_sentinels(service))),
        _succeeds(sentinel.ping),
    ]
    sent = replica.config_get("masterauth")["masterauth"]
    return {
        "up": up,
        "typo": sent != master.config_get("requirepass")["requirepass"],
        "refused": sum(each["count"] for each in master.acl_log() if each["reason"] == "auth"),
    }


class LoginsView(View):
    """Tells the story of a wrong `masterauth`, on a lab whose servers require a password."""

    def __init__(self, lab: SentinelLab) -> None:
        title = tr("Five connections, and one wrong password")
        recorder = Recorder("logins", title, now=float, sample=dict)
        start = lab.now
        for second in range(_SECONDS + 1):
            lab.run_for(max(0, start + second - lab.now))
            if second == _TYPO_AT:
                lab.client(lab.replicas[0]).config_set("masterauth", "654321")
            elif second == _DISCONNECT_AT:
                lab.client(lab.replicas[0]).client_kill_filter(_type="master")
                lab.run_for(0.01)  # for the replica to try again
            recorder.add(Frame(second, read_logins(lab)))
        super().__init__(recorder)


def _succeeds(command: Callable[[], object]) -> bool:
    try:
        return bool(command())
    except RedisError:
        return False


def _is_reachable(instance: dict[str, Any]) -> bool:
    return not (instance["is_sdown"] or instance["is_disconnected"])


@fallback_for("logins")
def _logins_fallback(recording: Recording) -> str:
    names = (
        tr("client to server"),
        tr("replica to master"),
        tr("Sentinel to server"),
        tr("Sentinel to Sentinel"),
        tr("client to Sentinel"),
    )
    state: Any = recording.frames[-1].state
    words = [tr("logged in") if is_up else tr("not logged in") for is_up in state["up"]]
    return table_html((tr("connection"), tr("state")), list(zip(names, words, strict=True)))
