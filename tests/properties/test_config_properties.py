"""Configuration files: values survive a round trip, and any bytes give a value or a clear error."""

import contextlib
import json

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from redislab.ring.distributions import DISTRIBUTIONS
from redislab.ring.hashes import HASHES
from redislab.ring.proxy.conf import ConfError, read_conf
from redislab.sentinel import configrewrite
from redislab.sentinel.configfile import SentinelConfig
from redislab.server.configuration.config import Config, ConfigError
from redislab.server.configuration.directives import ALL_DIRECTIVES
from redislab.server.configuration.rewrite import rewritten
from redislab.server.persistence import manifest
from redislab.wire.clitext import quote
from tests.properties.strategies import EDGE_CASE_WORDS, any_input

REDIS_CONF = b"""\
bind 127.0.0.1 -::1
port 6380
save 900 1 300 10
maxmemory 100mb
maxmemory-policy allkeys-lru
requirepass "two words"
replicaof 127.0.0.1 6381
client-output-buffer-limit replica 256mb 64mb 60
notify-keyspace-events KEA
latency-tracking-info-percentiles 50 99.9
oom-score-adj-values 0 200 800
rename-command FLUSHALL ""
user app on >secret ~cache:* (+get ~other:*) +@read
"""
SENTINEL_CONF = b"""\
port 26380
sentinel myid aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
sentinel monitor cache 127.0.0.1 6380 2
sentinel down-after-milliseconds cache 5000
sentinel failover-timeout cache 60000
sentinel parallel-syncs cache 2
sentinel auth-pass cache secret
sentinel auth-user cache watcher
sentinel rename-command cache CONFIG HIDDEN
sentinel config-epoch cache 3
sentinel leader-epoch cache 3
sentinel known-replica cache 127.0.0.1 6381
sentinel known-sentinel cache 127.0.0.1 26381 bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
sentinel announce-ip 127.0.0.1
sentinel announce-port 26380
sentinel sentinel-pass secret
sentinel current-epoch 3
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return str(tmp_path_factory.mktemp("config"))


def without_paths(text):
    """Reading a configuration creates its log file, which must stay in the test's folder."""
    return text.replace(b"/", b"_")


def directive_values(config):
    return {directive.name: config.show(directive.name) for directive in ALL_DIRECTIVES}


def check_redis_conf(text, folder):
    """Check that the text is rejected with a message, or CONFIG REWRITE keeps its values."""
    try:
        config = Config.from_text(text, directory=folder)
    except ConfigError as error:
        assert error.stderr or error.log  # noqa: PT017 - only if it is refused
        return
    assert directive_values(
        Config.from_text(rewritten(config, [], b""), directory=folder)
    ) == directive_values(config)


@given(any_input(st.just(REDIS_CONF)).map(without_paths))
@example(b'bind "\\n" "\\x00" ::1')
@example(b'replicaof "host\\nport" 1')
def test_any_redis_conf_is_refused_or_survives_a_rewrite(folder, text):
    check_redis_conf(text, folder)


def test_every_directive_accepts_or_rejects_every_awkward_word(folder):
    names = [
        *(directive.name for directive in ALL_DIRECTIVES),
        "include",
        "user",
        "user a",
        "rename-command a",
    ]
    for name in names:
        for word in EDGE_CASE_WORDS:
            with contextlib.suppress(ConfigError):
                Config.from_text(name.encode() + b" " + word, directory=folder)
    assert len(names) > 150


@given(st.binary(min_size=1) | st.text(min_size=1).map(str.encode))
def test_any_password_survives_a_rewrite(folder, password):
    config = Config.from_text(f"requirepass {quote(password)}".encode(), directory=folder)
    reloaded = Config.from_text(rewritten(config, [], b""), directory=folder)
    assert reloaded.show("requirepass") == password


@settings(max_examples=max(200, settings.default.max_examples))
@given(any_input(st.just(SENTINEL_CONF)).map(without_paths))
def test_any_sentinel_conf_is_refused_or_survives_a_rewrite(folder, text):
    try:
        config = SentinelConfig.from_text(text, directory=folder)
    except ConfigError as error:
        assert error.stderr or error.log  # noqa: PT017 - only if it is refused
        return
    state = config.initial_state(0)
    state.my_id = state.my_id or "c" * 40  # a Sentinel draws one before it writes its file
    reloaded = SentinelConfig.from_text(
        configrewrite.rewritten(config, [], state, b""), directory=folder
    )
    assert list(configrewrite.lines(reloaded.initial_state(0))) == list(configrewrite.lines(state))


pool_settings = st.fixed_dictionaries(
    {
        "hash": st.sampled_from(sorted(HASHES)),
        "distribution": st.sampled_from(sorted(DISTRIBUTIONS)),
        "hash_tag": st.sampled_from(["{}", "::", "$$"]),
        "timeout": st.integers(0, 2**31 - 1),
        "server_failure_limit": st.integers(0, 2**31 - 1),
        "auto_eject_hosts": st.booleans(),
        "redis": st.just(value=True),
    }
)
weights = st.lists(st.integers(1, 100), min_size=1, max_size=4)


def nutcracker_yml(pool, weights):
    lines = ["cache:", "  listen: 127.0.0.1:22121"]
    lines += [f"  {name}: {json.dumps(value)}" for name, value in pool.items()]
    lines += ["  servers:"]
    lines += [f"   - 127.0.0.1:{7000 + n}:{weight} shard-{n}" for n, weight in enumerate(weights)]
    return "\n".join(lines).encode() + b"\n"


@given(pool_settings, weights)
def test_nutcracker_pool_round_trips(pool, weights):
    [read] = read_conf(nutcracker_yml(pool, weights), "nutcracker.yml").pools
    assert {name: getattr(read, name) for name in pool} == pool
    assert [server.weight for server in read.servers] == weights


@given(any_input(st.builds(nutcracker_yml, pool_settings, weights)))
def test_any_nutcracker_yml_gives_pools_or_a_conf_error(text):
    with contextlib.suppress(ConfError):
        assert all(pool.servers for pool in read_conf(text, "nutcracker.yml").pools)


@st.composite
def manifests(draw):
    name = draw(st.text(st.characters(codec="utf-8", exclude_characters="/\\\0"), max_size=20))
    original = manifest.Manifest().with_base(name, "rdb")
    for _ in range(draw(st.integers(0, 3))):
        original = original.with_increment(name)
    return original


def manifest_bytes(original):
    return original.text().encode("utf-8", "surrogateescape")


@given(manifests())
def test_aof_manifest_round_trips(original):
    assert manifest.parse(manifest_bytes(original)) == original


@given(any_input(manifests().map(manifest_bytes)))
def test_any_aof_manifest_gives_files_or_a_manifest_error(text):
    with contextlib.suppress(manifest.ManifestError):
        assert all(file.name for file in manifest.parse(text).data_files)
