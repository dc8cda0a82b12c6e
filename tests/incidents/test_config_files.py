"""The check reads a real server's file as that server does."""

from types import SimpleNamespace

import pytest

from redislab import ReplicationLab
from redislab.incidents.config_files import settings_in_file
from redislab.server.configuration.file import ConfigError
from tests.versions.advice import REDIS_7, VALKEY, on_every_server

pytestmark = pytest.mark.redis


@on_every_server(always=[VALKEY])
def test_file_is_read_with_the_servers_own_directives_and_defaults(advice_server):
    with ReplicationLab("redis", replicas=1) as lab:
        node = lab.replicas[0].name
        lab.client(node).config_rewrite()
        running, rewritten = lab.client(node).config_get("*"), lab.backend.config_file(node)

        def read(line):
            lab.backend.put_config_file(node, rewritten + line.encode())
            return settings_in_file(SimpleNamespace(lab=lab), node)

        for name in ("replicaof", "repl-backlog-size", "lazyfree-lazy-user-del"):
            assert read("")[name] == running[name]
        assert read("maxclients 1")["maxclients"] == "1"
        assert read("requirepass secret") == read("") | {"requirepass": "secret"}
        invalid = ["maxmemory plenty", "maxmemroy 1mb", "cluster-enabled yes", "user x +nothing"]
        if advice_server == REDIS_7:
            invalid.append("set-max-listpack-entries 7")
        else:
            assert read("set-max-listpack-entries 7")["set-max-listpack-entries"] == "7"
        for line in invalid:
            with pytest.raises(ConfigError):
                read(line)
        assert lab.client(lab.master).info()["sync_full"] == 1
