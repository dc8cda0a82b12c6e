"""The claims that the cluster's captions make about resharding; see `caption_claims.py`."""

from redislab.labs.prompt.sessions import CliSessions


def is_cli_running(f):
    return any(x.is_streaming and "--cluster re" in x.line for x in CliSessions.of(f.lab).entries)


def is_open_between(f, slot, *ends):
    """Whether each end that answers has the slot open. `migrations` needs only one of them."""
    answering = [f.members[name] for name in ends if name in f.members]
    return (slot, *ends) in f.now.migrations() and all(
        slot in dict((*own.migrating, *own.importing)) for own in answering
    )


RESHARDING = {
    "redis-cli is moving slots": is_cli_running,
    "now has \\S+ slots?|is open only on|broke off|was stopped": lambda f: not is_cli_running(f),
    "@ now has # slots?": lambda f, name, count: f.is_out(name) or f.members[name].count == count,
    "Resharding is moving # slots? to @": lambda f, total, name: (
        (total, name) == (len(f.lab.resharding.slots), f.lab.resharding.target)
        and 0 <= f.slots_resharded - f.lab.resharding.moved <= 1  # a slot may be finishing
    ),
    "Resharding (was stopped|broke off) after # of # slots?": lambda f, how, moved, total: (
        (
            f.lab.resharding.state,
            max(f.lab.resharding.moved, f.slots_resharded),
            len(f.lab.resharding.slots),
        )
        == ("stopped" if how == "was stopped" else "failed", moved, total)
    ),
    "when redis-cli couldn't reach @": lambda f, name: f.lab.resharding.error.startswith(
        f"Could not connect to Redis at {f.lab.find(name).host}:{f.lab.find(name).port}"
    ),
    "when @ replied with an error \\((\\w+)\\)": lambda f, name, code: (
        f":{f.lab.find(name).port} replied with error:\n{code}" in f.lab.resharding.error
    ),
    "Slot # is open between @ and @": is_open_between,
    "On your own servers, finish with MIGRATE": lambda f: bool(f.now.migrations()),
    "No slot is open now": lambda f: not f.now.migrations(),
    "@ is a master without slots": lambda f, name: f.is_master(name) and name not in f.owners,
}
