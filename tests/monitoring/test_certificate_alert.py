"""The real Prometheus warns of a certificate that a real server presents, as the page says."""

import subprocess
from contextlib import ExitStack

import pytest
import yaml

from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.conventions.test_documents import anchors
from tests.monitoring.programs import PAGE, Program, Prometheus, WebProgram
from tests.monitoring.promtool import RULES
from tests.servers import HOST
from tests.waiting import until

PROBER = "prometheus-blackbox-exporter"
RULE_FILE = RULES.with_name("certificate-alerts.yml")
MODULES, JOB = section_blocks(PAGE, "Certificates", "yaml")


def test_the_rule_links_to_its_runbook():
    [rule] = yaml.safe_load(RULE_FILE.read_text(encoding="utf-8"))["groups"][0]["rules"]
    path, anchor = rule["annotations"]["runbook"].split("#")
    assert anchor in anchors(ROOT / path)


def server_with_certificate(stack, days):
    server = Program(stack)
    sign = f"openssl req -x509 -nodes -subj /CN=host -days {days} -keyout host.key -out host.crt"
    subprocess.run(sign.split(), cwd=server.folder, check=True, capture_output=True)
    options = "--tls-cert-file host.crt --tls-key-file host.key --tls-auth-clients no"
    server.command = (
        f"redis-server --bind {HOST} --port 0 --tls-port {server.port} {options}".split()
    )
    server.start()
    return server


@pytest.mark.integration
@pytest.mark.needs(PROBER, "prometheus", "openssl")
def test_a_certificate_that_expires_within_30_days_or_a_dead_prober_raises_the_alert():
    with ExitStack() as stack:
        expiring, valid = (server_with_certificate(stack, days) for days in (29, 31))
        prober = WebProgram(stack)
        (prober.folder / "blackbox.yml").write_text(MODULES, encoding="utf-8")
        prober.command = [PROBER, "--config.file=blackbox.yml"]
        prober.command.append(f"--web.listen-address={prober.address}")
        prober.start()
        [job] = yaml.safe_load(JOB.replace("127.0.0.1:9115", prober.address))
        job["static_configs"] = [{"targets": [expiring.address, valid.address]}]
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(RULE_FILE)],
            "scrape_configs": [job],
        }
        prometheus = Prometheus(stack, {}, config)

        def alerts():
            return [each.get("instance") for each in prometheus.query("ALERTS")]

        def probed():
            return prometheus.query("probe_ssl_earliest_cert_expiry offset 2s")

        # Until the first probe, the alert is pending without an instance.
        until(lambda: len(probed()) == 2 and any(alerts()), alerts, 120)
        assert [each for each in alerts() if each] == [expiring.address]
        prober.kill()
        until(lambda: alerts() == [None], alerts, 120)
