"""The followed keys of a view's last frame, checked against its servers."""

from redislab.labs.internals import Internals
from redislab.views.core.followed_keys import VALUE_LENGTH_MAX
from tests.views.lab_facts import Facts


def false_followed_keys(view):
    """Return a sentence for each copy in the last frame that its server doesn't have.

    Call it before any query moves the lab's clock. It checks only a simulation that is still at the
    frame's time, and only servers: a view's own claims cover its other holders.
    """
    frames, lab = view.recording.frames, Facts(view).lab
    followed = frames[-1].state.get("followed") if frames else None
    if not followed or lab is None or lab.closed:
        return []
    if Internals(lab).is_attached:
        return ["an attached lab follows keys"]
    if lab.world != "sim" or abs(lab.now - frames[-1].time) > 1e-6:
        return []
    return [
        f"{name} is shown with {key} as {shown}, but has {actual}"
        for key, copies in followed.items()
        for name, shown in copies.items()
        if name in lab.nodes and not _matches(shown, actual := _ask(lab, name, key))
    ]


def _ask(lab, name, key):
    """Return a server's value and its milliseconds left, by way of the listing that KEYS uses."""
    if lab.backend.state(name) != "running" or Internals(lab).observer.is_paused(name):
        return None
    node = lab.backend.running(name)
    database = node.engine.databases[0]
    listed = database.keys()
    if key.encode() not in listed:
        return None, None
    expires_at = database.expires.get(key.encode())
    return database.values[key.encode()], expires_at and expires_at - node.now_ms()


def _matches(shown, actual):
    if shown is None or actual is None:
        return shown is actual
    value, ttl_ms = actual
    if ttl_ms != (round(1000 * shown["ttl"]) if "ttl" in shown else None):
        return False
    if value is None or shown["value"] is None:
        return value is shown["value"]
    if not isinstance(value, bytes | bytearray):
        return shown["value"] in {"(list)", "(set)", "(hash)", "(zset)", "(stream)"}
    text = value.decode(errors="replace")
    return shown["value"] == text[:VALUE_LENGTH_MAX] + "…" * (len(text) > VALUE_LENGTH_MAX)
