"""Tests of the lab's virtual IP failover against real keepalived in network namespaces."""

import time
from pathlib import Path

import pytest

from redislab import StackLab
from redislab.labs.stack.virtual_ip import priority_of
from redislab.ring.vrrp import Advertisement
from redislab.ring.vrrp.messages import RESIGN_PRIORITY
from tests.conventions.source_files import ROOT
from tests.namespaces import needs_namespaces
from tests.ring.vrrp.network_segment import Segment
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.integration

KEEPALIVED_CONF = ROOT / "notebooks/06-choosing/stack/keepalived.conf"
FIRST_PROXY_IP, SECOND_PROXY_IP = "192.168.200.11", "192.168.200.12"
PRIORITIES = {FIRST_PROXY_IP: priority_of(0), SECOND_PROXY_IP: priority_of(1)}


def configuration(address: str, check: str) -> str:
    """Return the lesson's keepalived.conf with the lab's priorities."""
    text = KEEPALIVED_CONF.read_text(encoding="utf-8")
    for old, new in (
        ("priority 150", f"priority {PRIORITIES[address]}"),
        ("script_user nobody", "script_user root"),
        ("/usr/local/bin/check-proxy.sh", check),
    ):
        assert old in text
        text = text.replace(old, new)
    return text


def measure_lab_takeover():
    """Return the seconds until the second proxy advertises: after silence, and after resigning."""
    with StackLab(shards=1, replicas=0, sentinels=1, quorum=1) as lab:
        lab.partition(["proxy-1"])
        lab.run_for(5)
        messages = [
            (each.sent, each.source, Advertisement.from_bytes(each.data, PROXY_IPS[each.source]))
            for each in lab.journal.messages
            if each.kind == "datagram" and (each.source != "proxy-1" or each.delivered)
        ]
        silence = next(at for at, sender, _ in messages if sender == "proxy-2")
        silence -= max(at for at, sender, _ in messages if sender == "proxy-1")
        lab.heal()
        lab.run_for(2)
        lab.kill("proxy-1")
        lab.run_for(4)
        messages = [each for each in lab.journal.messages if each.kind == "datagram"]
        resigned = next(each.sent for each in messages if each.data[2] == RESIGN_PRIORITY)
        after = next(e.sent for e in messages if e.sent > resigned and e.source == "proxy-2")
        return silence, after - resigned


PROXY_IPS = {"proxy-1": "192.0.2.11", "proxy-2": "192.0.2.12"}  # in the simulation


def test_failover_timing_matches_keepalived(tmp_path: Path):
    needs_namespaces("keepalived")
    silence, after_resigning = measure_lab_takeover()
    broken = tmp_path / "broken"
    checks = {FIRST_PROXY_IP: tmp_path / "check.sh", SECOND_PROXY_IP: Path("/bin/true")}
    checks[FIRST_PROXY_IP].write_text(f"#!/bin/sh\ntest ! -e {broken}\n")
    checks[FIRST_PROXY_IP].chmod(0o755)
    files = {address: configuration(address, str(check)) for address, check in checks.items()}
    with Segment(tmp_path, files) as segment:
        segment.wait_for(FIRST_PROXY_IP, 150)
        segment.plug(FIRST_PROXY_IP, is_connected=False)
        cut = time.monotonic()
        took = segment.wait_for(SECOND_PROXY_IP, 100, since=cut)
        first_times = [
            at for at, source, _, _ in segment.advertisements() if source == FIRST_PROXY_IP
        ]
        # A timer never fires early, but on a busy machine it can be arbitrarily late.
        assert (
            silence - 0.05
            < took - max(at for at in first_times if at < took)
            < silence + TIMEOUT_SCALE
        )
        segment.plug(FIRST_PROXY_IP, is_connected=True)
        back = segment.wait_for(FIRST_PROXY_IP, 150, since=took)
        broken.touch()
        resigned = segment.wait_for(FIRST_PROXY_IP, RESIGN_PRIORITY, since=back)
        took = segment.wait_for(SECOND_PROXY_IP, 100, since=resigned)
        assert after_resigning - 0.05 < took - resigned < after_resigning + TIMEOUT_SCALE
        broken.unlink()
        segment.wait_for(FIRST_PROXY_IP, 150, since=took)
        for _, source, advertisement, data in segment.advertisements():
            assert advertisement.to_bytes(source) == data
