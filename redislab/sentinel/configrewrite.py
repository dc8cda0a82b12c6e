"""Rewrite sentinel.conf with the Sentinel's current state.

The file is rewritten as by CONFIG REWRITE (`redislab.server.configuration.rewrite`): comments and
line order are kept, existing lines are replaced in place, and new ones are appended. Follows
`rewriteConfigSentinelOption` in `src/sentinel.c` of Redis 7.0.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from redislab.sentinel.addresses import announced_host, is_same
from redislab.sentinel.instances import current_address
from redislab.sentinel.model import Master, SentinelState
from redislab.sentinel.timing import DEFAULT_PARALLEL_SYNCS
from redislab.server.configuration.rewrite import RewriteState, join_args, put_settings
from redislab.server.configuration.value_types import to_bytes, to_text
from redislab.wire.clitext import quote

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config

# An option's name, its value, and whether to add the line if the file does not have it yet.
Line = tuple[str, str, bool]

# The per-master options, in the order in which they are written.
_MASTER_OPTIONS = (
    "monitor",
    "down-after-milliseconds",
    "failover-timeout",
    "parallel-syncs",
    "notification-script",
    "client-reconfig-script",
    "auth-pass",
    "auth-user",
    "master-reboot-down-after-period",
    "config-epoch",
    "leader-epoch",
    "known-replica",
    "known-sentinel",
    "rename-command",
)


def rewritten(config: Config, users: Iterable[bytes], state: SentinelState, old: bytes) -> bytes:
    """Return the new contents of the configuration file.

    Args:
        config: The server settings.
        users: For each ACL user, the text after `user` on its line.
        state: The Sentinel's state.
        old: The current contents of the file.
    """
    draft = RewriteState(old, is_sentinel=True)
    put_settings(draft, config, users, without={"save"})
    for name, value, needed in lines(state):
        draft.put(f"sentinel {name}", [(to_bytes(value), needed)])
    for name in (*_MASTER_OPTIONS, *_OPTIONAL_GLOBAL_OPTIONS):
        draft.put(f"sentinel {name}", [])
    return draft.content()


def lines(state: SentinelState) -> Iterator[Line]:
    """Yield the `sentinel ...` lines that describe a state."""
    yield "myid", state.my_id, True
    deny = state.deny_scripts_reconfig
    yield "deny-scripts-reconfig", _yes_no(deny), not deny
    yield "resolve-hostnames", _yes_no(state.resolve_hostnames), state.resolve_hostnames
    yield "announce-hostnames", _yes_no(state.announce_hostnames), state.announce_hostnames
    for master in state.masters.values():
        for name, value in _master_lines(state, master):
            yield name, f"{_quote_word(master.name)} {value}", True
    yield "current-epoch", str(state.current_epoch), True
    for name, value in _optional(state):
        if value:
            yield name, value, True


def _quote_word(text: str) -> str:
    """Quote text as one word if needed; Redis does not, and cannot read back its own `a b`."""
    return to_text(join_args([to_bytes(text)]))


def _yes_no(value: bool) -> str:
    return "yes" if value else "no"


_OPTIONAL_GLOBAL_OPTIONS = ("announce-ip", "announce-port", "sentinel-user", "sentinel-pass")


def _optional(state: SentinelState) -> Iterator[tuple[str, str]]:
    """Yield the global options that are written only when set."""
    if state.announce_ip:
        yield "announce-ip", quote(to_bytes(state.announce_ip))
    if state.announce_port:
        yield "announce-port", str(state.announce_port)
    yield "sentinel-user", state.auth_user and _quote_word(state.auth_user)
    yield "sentinel-pass", state.auth_pass and _quote_word(state.auth_pass)


def _master_lines(state: SentinelState, master: Master) -> Iterator[tuple[str, str]]:
    """Yield the lines of one master, as the option name and the text after the master's name."""
    timing = state.timing
    address = current_address(master)
    yield "monitor", f"{announced_host(state, address)} {address.port} {master.quorum}"
    if master.down_after != timing.default_down_after:
        yield "down-after-milliseconds", str(master.down_after)
    if master.failover_timeout != timing.default_failover_timeout:
        yield "failover-timeout", str(master.failover_timeout)
    if master.parallel_syncs != DEFAULT_PARALLEL_SYNCS:
        yield "parallel-syncs", str(master.parallel_syncs)
    for name, value in (
        ("notification-script", master.notification_script),
        ("client-reconfig-script", master.client_reconfig_script),
        ("auth-pass", master.auth_pass),
        ("auth-user", master.auth_user),
    ):
        if value:
            yield name, _quote_word(value)
    if master.reboot_down_after:
        yield "master-reboot-down-after-period", str(master.reboot_down_after)
    yield "config-epoch", str(master.config_epoch)
    yield "leader-epoch", str(master.leader_epoch)
    for replica in master.replicas.values():
        # An already promoted replica is listed as the master, so list the old master instead.
        is_promoted = is_same(state, replica.address, address)
        replica_address = master.address if is_promoted else replica.address
        yield "known-replica", f"{announced_host(state, replica_address)} {replica_address.port}"
    for peer in master.peers.values():
        if peer.run_id:
            endpoint = f"{announced_host(state, peer.address)} {peer.address.port}"
            yield "known-sentinel", f"{endpoint} {peer.run_id}"
    for old, new in master.renamed_commands.items():
        yield (
            "rename-command",
            f"{_quote_word(master.original_spelling.get(old, old))} {_quote_word(new)}",
        )
