"""A Sentinel's parsing and processing of valid and invalid INFO replies."""

import pytest

from redislab.sentinel import info
from redislab.sentinel.model import Address, FailoverState, Reconf, Role
from tests.sentinel.fake_host import MASTER_ADDRESS, NOW_MS, OWN_ID, FakeHost

RUN_ID = "9" * 40
MASTER_INFO = (
    f"# Server\r\nrun_id:{RUN_ID}\r\n# Replication\r\nrole:master\r\nconnected_slaves:2\r\n"
    "slave0:ip=10.0.1.1,port=6380,state=online,offset=14,lag=1\r\n"
    "slave1:10.0.1.1,6381,online\r\n"
).encode()


def replica_info(**fields):
    shown = {
        "role": "slave",
        "master_host": MASTER_ADDRESS.host,
        "master_port": MASTER_ADDRESS.port,
        "master_link_status": "up",
        "slave_repl_offset": 77,
        "slave_priority": 90,
        "replica_announced": 1,
    } | fields
    return "".join(f"{name}:{value}\r\n" for name, value in shown.items()).encode()


def test_master_info_is_parsed():
    report = info.parse(MASTER_INFO)
    assert report.role is Role.MASTER
    assert report.run_id == RUN_ID
    assert report.replicas == [Address("10.0.1.1", 6380), Address("10.0.1.1", 6381)]


def test_replica_info_is_parsed():
    report = info.parse(replica_info(master_link_down_since_seconds=12, master_link_status="down"))
    assert (report.role, report.master_host, report.master_port) == (Role.REPLICA, *MASTER_ADDRESS)
    assert (report.link_is_up, report.link_down_ms) == (False, 12_000)
    assert (report.offset, report.priority, report.announced) == (77, 90, True)


def test_replica_fields_are_ignored_for_a_master():
    report = info.parse(replica_info(role="master"))
    assert (report.role, report.master_host, report.offset) == (Role.MASTER, None, None)


# An INFO line, the report field that it sets, and the parsed value.
NUMERIC_FIELD_CASES = [
    ("slave_repl_offset:-5", "offset", 0),
    ("slave_repl_offset:99999999999999999999999999", "offset", 2**63 - 1),
    ("slave_repl_offset:12abc", "offset", 12),
    ("slave_repl_offset:abc", "offset", 0),
    ("slave_repl_offset:", "offset", 0),
    ("slave_priority:-5", "priority", -5),
    ("slave_priority:99999999999", "priority", 2**31 - 1),
    ("master_port:\x00", "master_port", 0),
    ("master_link_down_since_seconds:-1", "link_down_ms", -1000),
    ("run_id:tooshort", "run_id", None),
]


@pytest.mark.parametrize(("line", "field", "value"), NUMERIC_FIELD_CASES)
def test_malformed_and_out_of_range_values(line, field, value):
    assert getattr(info.parse(b"role:slave\r\n" + line.encode()), field) == value


def test_replicas_are_discovered_from_master_info():
    host = FakeHost()
    master = host.master(replicas=0)
    info.process(host.watch, master, MASTER_INFO)
    info.process(host.watch, master, MASTER_INFO)
    assert list(master.replicas) == ["10.0.1.1:6380", "10.0.1.1:6381"]
    assert master.run_id == RUN_ID
    assert host.published == [
        ("+slave", f"slave 10.0.1.1:{port} 10.0.1.1 {port} @ mymaster 10.0.0.1 6379")
        for port in (6380, 6381)
    ]
    assert host.saved == 2


@pytest.mark.parametrize(
    "line",
    [
        "slave0:ip=10.0.1.1,port=66000,state=online",
        "slave0:ip=10.0.1.1,port=-1,state=online",
        "slave0:ip=no.such.host,port=6390,state=online",
        "slave0:ip=10.0.1.1\nsentinel monitor x,port=6390,state=online",
        "slave0:ip=,port=6390,state=online",
        "slave0:\x00\xff,\x00,",
    ],
)
def test_replica_with_an_invalid_address_is_logged_and_ignored(line):
    host = FakeHost()
    master = host.master(replicas=0)
    for _ in range(3):
        info.process(host.watch, master, f"role:master\r\n{line}\r\n".encode())
    assert (master.replicas, host.published, host.saved) == ({}, [], 0)
    assert len(host.lines) == 1
    assert "\n" not in host.lines[0]


@pytest.mark.parametrize("line", ["slave0:", "slave0:ip=10.0.1.1", "slave0:10.0.1.1,6380", "slave"])
def test_incomplete_replica_line_is_ignored(line):
    host = FakeHost()
    master = host.master(replicas=0)
    info.process(host.watch, master, f"role:master\r\n{line}\r\n".encode())
    assert (master.replicas, host.lines) == ({}, [])


@pytest.mark.parametrize("text", [b"", b"\x00\xff" * 99, b"role:king\r\n", b"run_id:" + b"5" * 40])
def test_info_without_a_role_is_ignored(text):
    host = FakeHost()
    master = host.master()
    for instance in (master, *master.replicas.values()):
        before = instance.role_reported, instance.run_id
        info.process(host.watch, instance, text)
        info.process(host.watch, instance, text)
        assert (instance.role_reported, instance.run_id) == before
    assert (host.published, len(host.lines)) == ([], 3)


def test_another_run_id_is_a_reboot():
    host = FakeHost()
    master = host.master(replicas=0)
    info.process(host.watch, master, MASTER_INFO)
    assert "+reboot" not in host.events
    info.process(host.watch, master, MASTER_INFO.replace(b"9" * 40, b"8" * 40))
    assert (host.events[-1], master.run_id, master.rebooted) == ("+reboot", "8" * 40, False)
    master.reboot_down_after = 1000
    info.process(host.watch, master, MASTER_INFO)
    assert (master.rebooted, master.rebooted_since) == (True, NOW_MS)


def test_role_change_is_reported_once():
    host = FakeHost()
    master = host.master()
    replica = next(iter(master.replicas.values()))
    host.now += 5
    for text in (b"role:master\r\n", b"role:master\r\n", replica_info()):
        info.process(host.watch, replica, text)
    prefix = "slave 10.0.1.1:6380 10.0.1.1 6380 @ mymaster 10.0.0.1 6379 new reported role is"
    assert host.published == [
        ("-role-change", f"{prefix} master"),
        ("+role-change", f"{prefix} slave"),
    ]
    # It is logged only at the verbose level.
    assert [line[0] for line in host.lines] == ["-", "-"]
    assert replica.role_reported_time == replica.conf_changed == NOW_MS + 5


def test_master_reporting_the_replica_role_is_not_immediately_down():
    host = FakeHost()
    master = host.master()
    info.process(host.watch, master, replica_info(master_host="10.9.9.9"))
    assert (host.events, master.role_reported) == (["-role-change"], Role.REPLICA)
    assert (master.address, master.s_down, master.in_failover) == (MASTER_ADDRESS, False, False)


def test_only_the_selected_replica_confirms_the_promotion():
    """Another replica that reports the master role does not end the wait."""
    host = FakeHost()
    master = host.master(state=FailoverState.WAIT_PROMOTION, failover_epoch=3)
    first, second = master.replicas.values()
    master.promoted, first.is_promoted = first, True
    info.process(host.watch, second, b"role:master\r\n")
    assert (master.state, master.config_epoch) == (FailoverState.WAIT_PROMOTION, 0)
    info.process(host.watch, first, b"role:master\r\n")
    assert (master.state, master.config_epoch) == (FailoverState.RECONF_REPLICAS, 3)
    assert host.events[-2:] == ["+promoted-slave", "+failover-state-reconf-slaves"]


def test_tilt_records_info_but_takes_no_action():
    host = FakeHost(tilt=True)
    master = host.master(state=FailoverState.WAIT_PROMOTION)
    replica = next(iter(master.replicas.values()))
    master.promoted, replica.is_promoted = replica, True
    info.process(host.watch, replica, b"role:master\r\n")
    assert (master.state, replica.role_reported) == (FailoverState.WAIT_PROMOTION, Role.MASTER)


def test_replica_reconfiguration_progress():
    host = FakeHost()
    master = host.master(state=FailoverState.RECONF_REPLICAS)
    chosen, other = master.replicas.values()
    master.promoted, chosen.is_promoted = chosen, True
    other.reconf = Reconf.SENT
    info.process(host.watch, other, replica_info())
    assert other.reconf is Reconf.SENT
    moved = {"master_host": chosen.address.host, "master_port": chosen.address.port}
    info.process(host.watch, other, replica_info(**moved, master_link_status="down"))
    assert other.reconf is Reconf.IN_PROGRESS
    info.process(host.watch, other, replica_info(**moved))
    assert other.reconf is Reconf.DONE
    assert host.events == ["+slave-reconf-inprog", "+slave-reconf-done"]


def test_reconfiguration_can_start_and_finish_in_one_info():
    host = FakeHost()
    master = host.master(state=FailoverState.RECONF_REPLICAS)
    chosen, other = master.replicas.values()
    master.promoted, chosen.is_promoted, other.reconf = chosen, True, Reconf.SENT
    text = replica_info(master_host=chosen.address.host, master_port=chosen.address.port)
    info.process(host.watch, other, text)
    assert host.events == ["+slave-reconf-inprog", "+slave-reconf-done"]


def test_conditions_for_a_master_to_look_sane():
    host = FakeHost()
    master = host.master()
    master.info_time = NOW_MS - 19_999
    assert info.looks_sane(host.watch, master, NOW_MS)
    for field, value in (
        ("role_reported", Role.REPLICA),
        ("s_down", True),
        ("o_down", True),
        ("info_time", NOW_MS - 20_000),
    ):
        before = getattr(master, field)
        setattr(master, field, value)
        assert not info.looks_sane(host.watch, master, NOW_MS)
        setattr(master, field, before)


def test_info_may_report_our_own_id():
    host = FakeHost()
    master = host.master()
    info.process(host.watch, master, f"run_id:{OWN_ID}\r\nrole:master\r\n".encode())
    assert (master.run_id, host.published) == (OWN_ID, [])
