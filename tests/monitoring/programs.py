"""Run the real redis_exporter and the real Prometheus, with the settings that readers get.

The variable TESTS_EXPORTER selects another exporter.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

import pytest
import yaml

from redislab.experiments.monitoring import SCRAPE_SECONDS
from redislab.worlds.real.ports import free_port
from tests.conventions.source_files import ROOT
from tests.monitoring.promtool import RULES, Series, used_metrics
from tests.servers import HOST
from tests.waiting import until

EXPORTER = os.environ.get("TESTS_EXPORTER", "prometheus-redis-exporter")
PAGE = (ROOT / "book/alerts.md").read_text(encoding="utf-8")
PASSWORD = "for-the-exporter"
SERVER_USER, SENTINEL_USER = re.findall(
    r"(?m)^user exporter .*", PAGE.replace("$EXPORTER_PASSWORD", PASSWORD)
)
CONFIG = RULES.with_name("prometheus.yml")
SETTINGS = dict(
    word.split("=", 1)
    for word in shlex.split(RULES.with_name("exporter.env").read_text("utf-8"), comments=True)
) | {"REDIS_PASSWORD": PASSWORD}
# Recordings leave out the other labels of redis_instance_info, which describe the machine.
INFO_LABELS = {"job", "instance", "usage", "role", "run_id", "maxmemory_policy"}
_OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))

needs_programs = pytest.mark.needs(EXPORTER, "prometheus")


class Program:
    """A process with a port and a folder of its own, which is killed when `stack` closes."""

    def __init__(self, stack: ExitStack) -> None:
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redislab-")))
        self.port = free_port(with_bus=True)
        self.address = f"{HOST}:{self.port}"
        self.command: list[str] = []
        self.env: dict[str, str] = {}
        self.process: subprocess.Popen | None = None
        stack.callback(self.kill)

    def start(self) -> None:
        log, env = self.folder / "log", os.environ | self.env
        with log.open("ab") as sink:
            self.process = subprocess.Popen(
                self.command, cwd=self.folder, env=env, stdout=sink, stderr=sink
            )
        until(self.is_ready, log.read_text, seconds=60)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def is_ready(self) -> bool:
        return True


class WebProgram(Program):
    READY_PATH = ""

    def get(self, path: str) -> str:
        with _OPENER.open(f"http://{self.address}{path}", timeout=120) as reply:
            return reply.read().decode()

    def is_ready(self) -> bool:
        try:
            return bool(self.get(self.READY_PATH))
        except urllib.error.HTTPError as reply:
            reply.close()
            return False
        except OSError:
            return False


class Exporter(WebProgram):
    """The exporter of one node. `settings` replace those of `exporter.env`."""

    READY_PATH = "/health"

    def __init__(self, stack: ExitStack, url: str, **settings: str) -> None:
        super().__init__(stack)
        addresses = {"REDIS_ADDR": url, "REDIS_EXPORTER_WEB_LISTEN_ADDRESS": self.address}
        self.env = SETTINGS | addresses | settings
        self.command = [EXPORTER, *self.env["ARGS"].split()]
        self.start()

    def target(self, instance: str, **labels: str) -> dict:
        """Return an entry for Prometheus's `static_configs`."""
        return {"targets": [self.address], "labels": {"instance": instance, **labels}}


class Prometheus(WebProgram):
    """Prometheus with the book's configuration and rules, and these targets for each job."""

    READY_PATH = "/-/ready"

    def __init__(
        self, stack: ExitStack, jobs: Mapping[str, Sequence[dict]], settings: dict | None = None
    ) -> None:
        super().__init__(stack)
        config = yaml.safe_load(CONFIG.read_text(encoding="utf-8"))
        config["scrape_configs"] = [{"job_name": x, "static_configs": jobs[x]} for x in jobs]
        (self.folder / CONFIG.name).write_text(
            json.dumps(config | (settings or {})), encoding="utf-8"
        )
        shutil.copy(RULES, self.folder)
        self.command = ["prometheus", f"--config.file={CONFIG.name}", "--storage.tsdb.path=data"]
        self.command.append(f"--web.listen-address={self.address}")
        self.start()

    def query(self, query: str) -> list[dict[str, str]]:
        """Return the labels of each series that a query finds now."""
        return [each["metric"] for each in self._api("query", query=query)["result"]]

    def rule_errors(self) -> list[str]:
        (group,) = self._api("rules")["groups"]
        return [rule["lastError"] for rule in group["rules"] if rule.get("lastError")]

    def alerts(self, job: str, start: int, seconds: int) -> dict[str, int]:
        """Return how long after `start`, a Unix time, each of a job's alerts first fired."""
        query = f'group by (alertname) (ALERTS{{job="{job}",alertstate="firing"}})'
        found = self._api("query_range", query=query, start=start, end=start + seconds, step=1)
        return {x["metric"]["alertname"]: x["values"][0][0] - start for x in found["result"]}

    def series(self, job: str, start: int, seconds: int) -> Series:
        """Return a job's series of the metrics that the rules use, with a value for each scrape."""
        query = f'{{job="{job}",__name__=~"{"|".join(used_metrics())}",db=~"|db0"}}'
        times = range(start, start + seconds + 1, SCRAPE_SECONDS)
        found = self._api("query_range", query=query, start=start, end=times[-1], step=times.step)
        series = {}
        for each in found["result"]:
            labels = each["metric"] | {"job": "redis"}
            metric = labels.pop("__name__")
            kept = [x for x in labels if metric != "redis_instance_info" or x in INFO_LABELS]
            pairs = ",".join(f"{label}={json.dumps(labels[label])}" for label in kept)
            values = {time: json.loads(value) for time, value in each["values"]}
            series[f"{metric}{{{pairs}}}"] = [values.get(time) for time in times]
        return series

    def _api(self, name: str, **parameters: object) -> dict:
        return json.loads(self.get(f"/api/v1/{name}?{urllib.parse.urlencode(parameters)}"))["data"]
