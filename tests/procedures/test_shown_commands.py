"""The check of shown commands accepts other example values, and nothing else."""

import subprocess
from pathlib import Path

import pytest

from tests.procedures.shown_commands import (
    check_shown,
    recording_cli,
    recording_program,
    split_line,
    take_log,
)

FAILOVER = "FAILOVER TO 10.0.0.2 6379 TIMEOUT 3000"
REBALANCE = "redis-cli --cluster rebalance 10.0.0.1:7000 --cluster-weight <id>=0"


def check(shown: str, sent: str) -> None:
    check_shown(f"# On the master\n# master> {shown}\nwork\n", [["PING"], split_line(sent)])


@pytest.mark.parametrize(
    ("shown", "sent"),
    [
        (FAILOVER, "-e FAILOVER TO 127.0.0.1 41234 TIMEOUT 3000"),
        (REBALANCE, "-h a -p 1 --tls --cluster rebalance a:1 --cluster-weight 07c3=0"),
        ("CLUSTER SETSLOT 866 NODE <id>", "cluster setslot 12 node 07c3"),
        ("ACL SETUSER app resetpass >new-password", "ACL SETUSER app resetpass >x/1"),
        ("CONFIG SET tls-cert-file /etc/host.crt", "CONFIG SET tls-cert-file ./a.crt"),
        ('MIGRATE 10.0.0.2 7000 "" 0 60000 KEYS user:1 ...', "MIGRATE b 2 '' 0 60000 KEYS k l m"),
        ("CONFIG REWRITE   # saves it", "CONFIG REWRITE"),
    ],
)
def test_example_values_may_differ(shown: str, sent: str) -> None:
    check(shown, sent)


@pytest.mark.parametrize(
    ("shown", "sent"),
    [
        (FAILOVER, "FAILOVER TO 10.0.0.2 6379 TIMEOUT 5000"),
        (FAILOVER, "FAILOVER TO 10.0.0.2 6379 TIMEOUT 3000 FORCE"),
        (FAILOVER, "FAILOVER TO 10.0.0.2 6379"),
        (REBALANCE, "--cluster rebalance a:1 --cluster-weight 07c3=1"),
        ("REPLICAOF 10.0.0.2 6379", "REPLICAOF NO ONE"),
        ("CLUSTER SETSLOT 866 IMPORTING <id>", "CLUSTER SETSLOT 866 MIGRATING 07c3"),
        ("CLUSTER GETKEYSINSLOT 866 100", "CLUSTER GETKEYSINSLOT 866 10"),
        ("CONFIG SET replica-priority 1", "CONFIG SET replica-priority 100"),
        ("CONFIG SET masterauth new-password", "CONFIG SET requirepass new-password"),
        ("ACL SETUSER app >new-password", "ACL SETUSER app <new-password"),
        ("CLUSTER ADDSLOTS 0 ...", "CLUSTER DELSLOTS 0 1"),
        ("SAVE", "BGSAVE"),
    ],
)
def test_any_other_difference_fails(shown: str, sent: str) -> None:
    with pytest.raises(AssertionError, match="but sent only"):
        check(shown, sent)


def test_only_the_named_commands_may_be_skipped() -> None:
    block = "# replica> REPLICAOF NO ONE\n# replica> CONFIG REWRITE\nwork\n"
    check_shown(block, [["CONFIG", "REWRITE"]], may_skip=["REPLICAOF"])
    with pytest.raises(AssertionError, match=r"shows \['CONFIG REWRITE'\]"):
        check_shown(block, [], may_skip=["REPLICAOF"])


def test_an_idle_block_must_change_nothing() -> None:
    block = "# replica> REPLICAOF NO ONE\nwork\n"
    check_shown(block, [["INFO"], ["CONFIG", "GET", "save"]], is_idle=True)
    with pytest.raises(AssertionError, match="had nothing to do"):
        check_shown(block, [["-e", "CONFIG", "REWRITE"]], is_idle=True)


@pytest.mark.parametrize("recorder", ["function", "program"])
def test_arguments_and_input_are_recorded_and_passed_on(recorder: str, tmp_path: Path) -> None:
    log, real, stand_in = tmp_path / "log", tmp_path / "real", tmp_path / "stand-in"
    real.write_text('#!/bin/bash\necho "$*"; [ $# -gt 3 ] || cat; exit 3\n', encoding="utf-8")
    stand_in.write_text(recording_program(real, log), encoding="utf-8")
    for path in (real, stand_in):
        path.chmod(0o755)
    script = f'cli() {{ {real if recorder == "function" else stand_in} -h "$@"; }}\n'
    if recorder == "function":
        script += recording_cli(log) * 2  # as in a shell that loads it before each block
    script += """cli a -e SET k 'x y' ''; echo $?; printf 'DEL "k 1"\\nPING' | cli a -c; echo $?"""
    output = subprocess.check_output(["bash", "-c", script], encoding="utf-8", timeout=30)
    assert output == '-h a -e SET k x y \n3\n-h a -c\nDEL "k 1"\nPING\n3\n'
    assert take_log(log) == [["SET", "k", "x y", ""], ["DEL", "k 1"], ["PING"]]
    assert take_log(log) == []
