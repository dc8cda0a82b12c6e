"""A Sentinel with a script that never ends, or a config file that it cannot write."""

import errno
import os
import re

import pytest

from redislab.sentinel.configfile import SentinelConfig
from redislab.server.configuration.file import ConfigError
from tests.sentinel.processes import OUR_SENTINEL, sentinel
from tests.servers import HOST, Wire, real_server
from tests.waiting import until


@pytest.mark.redis
def test_script_is_killed_after_its_maximum_runtime(tmp_path):
    script, log = tmp_path / "notify.sh", tmp_path / "log"
    # It ends by itself if the Sentinel exits first.
    script.write_text("#!/bin/sh\nwhile kill -0 $PPID; do sleep 0.2; done\n")
    script.chmod(0o700)
    with real_server() as master:
        text = (
            f"logfile {log}\nloglevel debug\nsentinel monitor m {HOST} {master.port} 1\n"
            f"sentinel notification-script m {script}\n"
        )
        with sentinel(OUR_SENTINEL, text) as address, Wire(address) as wire:
            assert wire.call(b"SENTINEL", b"DEBUG", b"script-max-runtime", b"100").text == b"OK"
            until(lambda: re.search(r"-script-child \d+ 0 9", log.read_text()), log.read_text)
    assert "-script-timeout" in log.read_text()


def test_read_only_config_file_is_rejected(tmp_path, monkeypatch):
    def deny(*_):
        raise PermissionError(errno.EACCES, "denied")

    file = tmp_path / "sentinel.conf"
    file.write_text("port 26379\n")
    # File permissions would not stop root.
    with monkeypatch.context() as patch:
        patch.setattr(os, "access", lambda *_: False)
        patch.setattr(os, "open", deny)
        with pytest.raises(ConfigError) as failure:
            SentinelConfig.from_args([str(file)])
    assert f"{file} is not writable: Permission denied. Exiting..." in str(failure.value.log)
