"""A floating address: which holder a host's ARP cache sends it to."""

from redislab.worlds.base import NodeHandle
from redislab.worlds.floating_ip import ARP_TIMEOUT_SECONDS, FloatingAddress


def held_by(*hosts):
    address = FloatingAddress(NodeHandle("vip", "10.0.0.100", 1))
    for host in hosts:
        address.take(host)
    return address


def route(address, now, source="app", unreachable=""):
    return address.route(source, lambda _source, target: target != unreachable, now)


def test_new_host_finds_the_latest_reachable_holder():
    assert route(held_by("a", "b", "a"), 0) == "a"
    assert route(held_by("a", "b"), 0, unreachable="b") == "a"
    assert route(held_by(), 0) == ""


def test_stale_entry_drops_traffic_until_it_times_out_after_its_last_use():
    address = held_by("a")
    route(address, 0)
    address.take("b")
    assert route(address, 100) == "a"
    address.release("a")
    assert route(address, 99.9 + ARP_TIMEOUT_SECONDS) == ""
    assert route(address, 100 + ARP_TIMEOUT_SECONDS) == "b"


def test_gratuitous_arp_redirects_only_the_hosts_that_receive_it():
    address = held_by("a", "b")
    address.announce("a", ["app", "far"], 0)
    address.announce("b", ["app"], 1)
    assert [route(address, 2, source) for source in ("app", "far")] == ["b", "a"]
