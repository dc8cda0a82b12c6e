"""Hello messages, by which Sentinels discover each other and spread new configurations.

Every two seconds, a Sentinel publishes its identity and its view of the master on the
`__sentinel__:hello` channel of every master and replica, and to every other Sentinel:

    ip,port,id,current epoch,master name,master ip,master port,master config epoch

A receiver adds unknown Sentinels and adopts a configuration with a higher epoch. Follows
`sentinelProcessHelloMessage` and `sentinelSendHello` in `src/sentinel.c` of Redis 7.0, except that
malformed hellos, and hellos from another Sentinel with our own ID, are logged and ignored.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from redislab.sentinel import events, votes
from redislab.sentinel.addresses import PORT_MAX, announced_host, is_same, is_usable
from redislab.sentinel.instances import (
    add_peer,
    current_address,
    find_peer,
    forget_peer,
    switch_master,
)
from redislab.sentinel.model import Address, Instance, Master, Peer, SentinelState, master_of
from redislab.sentinel.reader import ErrorReply, Reply
from redislab.sentinel.timing import HELLO_CHANNEL

if TYPE_CHECKING:
    from redislab.sentinel.watch import Watch

# IDs are usually hexadecimal, but `sentinel myid` accepts other characters.
_RUN_ID_PATTERN = re.compile(r"[!-~]{40}")
_DECIMAL_PATTERN = re.compile(r"[0-9]{1,19}")
_MAX_LOGGED_CHARS = 200  # of a malformed hello


class Hello(NamedTuple):
    """A parsed hello message.

    Attributes:
        sender: The sending Sentinel's address.
        run_id: Its ID.
        epoch: Its current epoch.
        name: The master's name.
        master: The master's address according to the sender.
        config_epoch: The epoch of that configuration.
    """

    sender: Address
    run_id: str
    epoch: int
    name: str
    master: Address
    config_epoch: int


def parse(state: SentinelState, text: str) -> Hello | None:
    """Parse a hello message; return None if it is malformed."""
    words = text.split(",")
    if len(words) != 8:
        return None
    host, port, run_id, epoch, name, master_host, master_port, config_epoch = words
    numbers = (port, epoch, master_port, config_epoch)
    if (
        not all(map(_DECIMAL_PATTERN.fullmatch, numbers))
        or _RUN_ID_PATTERN.fullmatch(run_id) is None
    ):
        return None
    hello = Hello(
        Address(host, int(port)),
        run_id,
        int(epoch),
        name,
        Address(master_host, int(master_port)),
        int(config_epoch),
    )
    if max(hello.epoch, hello.config_epoch) > votes.EPOCH_MAX:
        return None
    for address in (hello.sender, hello.master):
        if not 0 < address.port <= PORT_MAX or not is_usable(state, address.host):
            return None
    return hello


def on_pubsub_message(watch: Watch, message: list[Reply]) -> None:
    """Handle a message on the hello channel, skipping this Sentinel's own hellos."""
    match message:
        case [b"message", bytes(), bytes(text)]:
            is_ours = watch.state.my_id.encode() in text
            if not is_ours or not text.startswith(tuple(watch.own_prefixes)):
                process(watch, text.decode("utf-8", "surrogateescape"))
        case _:
            return  # the reply to SUBSCRIBE


def process(watch: Watch, text: str) -> None:
    """Process a hello that arrived on a channel or directly through PUBLISH."""
    state, now = watch.state, watch.host.now_ms()
    hello = parse(state, text)
    if hello is None:
        watch.warn_rate_limited(
            f"Ignoring a hello that makes no sense: {repr(text)[:_MAX_LOGGED_CHARS]}"
        )
        return
    master = state.masters.get(hello.name)
    if master is None:
        return  # not monitored by this Sentinel
    if hello.run_id.lower() == state.my_id.lower():
        watch.warn_rate_limited(f"Ignoring the Sentinel at {hello.sender}: it has our own id")
        return
    if not watch.ensure_resolved(
        (hello.sender.host, hello.master.host), lambda: process(watch, text)
    ):
        return
    peer = find_peer(state, master, hello.sender, hello.run_id) or _register_peer(
        watch, master, hello
    )
    if hello.epoch > state.current_epoch:
        votes.raise_epoch(watch, master, hello.epoch)
    if hello.config_epoch > master.config_epoch:
        _adopt_config(watch, master, peer, hello)
    peer.last_hello_time = now


def _register_peer(watch: Watch, master: Master, hello: Hello) -> Peer:
    """Register a Sentinel that is new or has changed its address."""
    state = watch.state
    has_moved = forget_peer(watch, master, hello.run_id)
    if has_moved:
        words = f" ip {hello.sender.host} port {hello.sender.port} for {hello.run_id}"
        events.emit_for(watch, events.NOTICE, "+sentinel-address-switch", master, words)
    else:
        other = find_peer(state, master, hello.sender, "")
        if other is not None:
            # Two Sentinels cannot share an address, so drop the old one.
            events.emit_for(watch, events.NOTICE, "+sentinel-invalid-addr", other)
            for each in state.masters.values():
                forget_peer(watch, each, other.run_id)
    peer = add_peer(state, master, hello.sender, hello.run_id, watch.host.now_ms())
    if not has_moved:
        events.emit_for(watch, events.NOTICE, "+sentinel", peer)
    watch.links.share(peer)
    if has_moved:
        _update_address_in_all_masters(watch, peer)
    watch.host.flush_config()
    return peer


def _update_address_in_all_masters(watch: Watch, peer: Peer) -> None:
    """Apply a Sentinel's new address to its entries under all masters, and reconnect."""
    moved = 0
    for master in watch.state.masters.values():
        same_peer = master.peers.get(peer.run_id)
        if same_peer is None:
            continue
        watch.links.close_commands(same_peer.link)
        watch.links.close_pubsub(same_peer.link)
        if same_peer is not peer:
            same_peer.address = peer.address
            moved += 1
    if moved:
        words = f" {moved} additional matching instances"
        events.emit_for(watch, events.NOTICE, "+sentinel-address-update", peer, words)


def _adopt_config(watch: Watch, master: Master, peer: Peer, hello: Hello) -> None:
    """Adopt another Sentinel's newer configuration for a master."""
    master.config_epoch = hello.config_epoch
    if is_same(watch.state, master.address, hello.master):
        return
    before = master.address
    events.emit_for(watch, events.WARNING, "+config-update-from", peer)
    emit_switch_master(watch, master, hello.master)
    switch_master(watch, master, hello.master)
    watch.scripts.reconfigure_clients(master, "observer", before, master.address)


def emit_switch_master(watch: Watch, master: Master, address: Address) -> None:
    """Emit `+switch-master` with the master's old and new address."""
    state, before = watch.state, master.address
    words = (
        f"{master.name} {announced_host(state, before)} "
        f"{before.port} {announced_host(state, address)} {address.port}"
    )
    events.emit(watch, events.WARNING, "+switch-master", words, master)


# -- sending hellos ------------------------------------------------------------------------------


def send(watch: Watch, instance: Instance) -> bool:
    """Publish a hello to an instance, and return whether it could be sent."""
    state, master = watch.state, master_of(instance)
    if instance.link.is_disconnected:
        return False
    host = state.announce_ip or watch.links.local_host(instance)
    if not host:
        return False
    port = state.announce_port or watch.host.port
    address = current_address(master)
    prefix = f"{host},{port},".encode()
    watch.own_prefixes[prefix] = None
    words = (
        f"{state.my_id},{state.current_epoch},"
        f"{master.name},{announced_host(state, address)},{address.port},{master.config_epoch}"
    )
    text = prefix + words.encode("utf-8", "surrogateescape")
    return watch.links.send(instance, "PUBLISH", (HELLO_CHANNEL, text), on_publish_reply)


def on_publish_reply(watch: Watch, instance: Instance, reply: Reply) -> None:
    """Record that a hello was published; after an error, the next timer run sends it again."""
    if not isinstance(reply, ErrorReply):
        instance.hello_sent = watch.host.now_ms()


def force_update(watch: Watch, master: Master) -> None:
    """Make a hello due for a master and all its replicas and Sentinels on the next timer run."""
    late = watch.state.timing.publish_period + 1
    for instance in (master, *master.peers.values(), *master.replicas.values()):
        instance.hello_sent = max(0, instance.hello_sent - late)
