"""A Sentinel's file is read and written without loss, and bad lines get Redis 7.0's messages."""

import pytest

from redislab.sentinel import configrewrite
from redislab.sentinel.configfile import SentinelConfig
from redislab.server.configuration.file import ConfigError

MONITOR = "monitor m 10.0.0.1 6379 2"
MY_ID, PEER_ID = "a" * 40, "b" * 40
EVERYTHING = [
    f"myid {MY_ID}",
    "deny-scripts-reconfig no",
    "resolve-hostnames yes",
    "announce-hostnames yes",
    MONITOR,
    "down-after-milliseconds m 1500",
    "failover-timeout m 9000",
    "parallel-syncs m 3",
    'auth-pass m "two words"',
    "auth-user m watcher",
    "master-reboot-down-after-period m 700",
    "config-epoch m 4",
    "leader-epoch m 5",
    "known-replica m 10.0.0.2 6380",
    f"known-sentinel m 10.0.0.3 26379 {PEER_ID}",
    "rename-command m CONFIG hidden",
    "current-epoch 6",
    'announce-ip "10.0.0.9"',
    "announce-port 7",
    "sentinel-user peer",
    "sentinel-pass secret",
]


def state_of(*lines):
    text = "".join(f"sentinel {line}\n" for line in lines)
    return SentinelConfig.from_text(text.encode()).initial_state(0)


def written(state):
    return [f"{name} {value}" for name, value, needed in configrewrite.lines(state) if needed]


@pytest.mark.parametrize("order", [list, reversed])
def test_every_setting_is_written_back(order):
    state = state_of(*order(EVERYTHING))
    assert written(state) == EVERYTHING
    master = state.masters["m"]
    others = (*master.replicas.values(), *master.peers.values())
    assert [each.down_after for each in others] == [1500, 1500]


def test_defaults_are_left_out_and_the_epoch_is_the_greatest():
    defaults = (
        "down-after-milliseconds m 30000",
        "failover-timeout m 180000",
        "parallel-syncs m 1",
    )
    state = state_of(f"myid {MY_ID}", MONITOR, *defaults, "config-epoch m 9", "current-epoch 2")
    assert written(state)[1:] == [
        MONITOR,
        "config-epoch m 9",
        "leader-epoch m 0",
        "current-epoch 9",
    ]


def test_second_rewrite_changes_nothing_and_drops_a_removed_master():
    old = "".join(f"sentinel {line}\n" for line in EVERYTHING).encode()
    config = SentinelConfig.from_text(old)
    state = config.initial_state(0)
    first = configrewrite.rewritten(config, [], state, old)
    assert configrewrite.rewritten(config, [], state, first).rstrip() == first.rstrip()
    state.masters.clear()
    assert b" m " not in configrewrite.rewritten(config, [], state, first)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("monitor n 10.0.0.1 6379 0", "Quorum must be 1 or greater."),
        (MONITOR, "Duplicate master name."),
        ("down-after-milliseconds m 0", "negative or zero time parameter."),
        ("master-reboot-down-after-period m -1", "negative time parameter."),
        ("parallel-syncs other 1", "No such master with specified name."),
        ("parallel-syncs m", "Unrecognized sentinel configuration statement."),
        (f"myid {MY_ID}a", "Malformed Sentinel id in myid option."),
        ("resolve-hostnames 1", "Please specify yes or no for the resolve-hostnames option."),
    ],
)
def test_invalid_line_is_rejected(line, message):
    with pytest.raises(ConfigError) as raised:
        state_of(MONITOR, line)
    assert str(raised.value).rstrip().endswith(f">>> 'sentinel {line}'\n{message}")
