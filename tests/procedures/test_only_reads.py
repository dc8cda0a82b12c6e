"""The shell functions only read: by their source, and as an ACL user that may do nothing else."""

import re

import pytest

from book.tools.shell_code import calls, definitions
from tests.procedures.functions import FUNCTIONS
from tests.procedures.troubleshooting import (
    PASSWORD,
    SENTINEL_PASSWORD,
    in_a_cluster,
    new_host,
    with_sentinel,
)
from tests.versions.advice import VALKEY, on_every_server

LIBRARY = definitions(FUNCTIONS)
CHECKS = ["triage", *(name for name in LIBRARY if name.startswith("check_"))]

SERVER_READS = (
    *("INFO", "PING", "DBSIZE", "CONFIG GET", "ACL LIST", "ACL DRYRUN", "SLOWLOG GET"),
    *("CLIENT LIST", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER MYID"),
    "COMMAND DOCS",  # which redis-cli sends by itself when it reads commands from a pipe
)
VALKEY_READS = ("CLUSTER GETSLOTMIGRATIONS",)
SENTINEL_READS = (
    *("INFO", "PING", "SENTINEL MASTER", "SENTINEL REPLICAS", "SENTINEL SENTINELS"),
    *("SENTINEL CKQUORUM", "SENTINEL GET-MASTER-ADDR-BY-NAME", "CLIENT LIST", "ACL DRYRUN"),
)
READS = (*SERVER_READS, *VALKEY_READS, *SENTINEL_READS, "CLUSTER MIGRATION STATUS")
READING_MODES = ("--rdb", "--cluster check")

# What needs a closer look than a list of commands, as the function and a piece of its source.
REVIEWED = {
    ("cli", '"$CLI" "${options[@]}" "${@:2}"'),
    ("sentinel", 'cli "$@"'),
    ("accepts_writes", "SETRANGE runbook:check 0 ''"),
    ("try_writes", """printf 'SETRANGE runbook:%s 0 ""\\n' {1..50} | CLI_LIMIT=30 cli"""),
    ("triage_sentinel", 'in REPLICAS SENTINELS; do sentinel "$1" SENTINEL "$name"'),
    ("require_diskless", "REPLCONF capa eof 2>&1"),  # which changes only its own connection
    ("predict_sentinel_failover", 'denied_to_sentinels sentinel "$watcher"'),  # only a DRYRUN
    ("back_up", 'rm -f -- "$part"'),
    ("back_up", 'sync_from_valkey "$1" 2>&1 > "$part"'),
    ("back_up", 'mv -nT -- "$part" "$2"'),
    ("back_up_cluster", ' > checksums) && echo "$map" > "$1/slots"'),  # in the folder that it made
    ("sync_from_valkey", 'kill "$tunnel"'),
    ("sync_from_valkey", "exec openssl s_client"),
    ("sync_from_valkey", '<> "/dev/tcp/'),
    ("served_certificate", 'openssl s_client -connect "${1:?}" < /dev/null'),
}
CHANGING_PROGRAMS = (
    *("rm", "rmdir", "unlink", "shred", "truncate", "mv", "cp", "ln", "dd", "tee", "install"),
    *("touch", "chown", "chmod", "find", "tar", "kill", "systemctl", "eval"),
)
OTHER_WAYS = re.compile(
    r'sed -\w*i|\bs_client|/dev/tcp|"\$(CLI|SERVER)"|(redis|valkey)-(cli|server) [-"$]'
    r"""|[ \d]>>? ?(?!/dev/null)("[$/]|/|[a-z.]+(?= *(\)? *(&&|\|\||;)|$)))|\b(rm|mv) -"""
)
SENDS = re.compile(
    r'(?:(?<![\w$=-])(?:cli|sentinel)|"\$(?:ask|client)") "[^"]*"(?: -e| -2| --json)* ?(.*)'
)


def suspects(library):
    """Yield the function and the line of everything that might not only read."""
    for name, source in library.items():
        code = re.sub(r"(?m)(^|\s)# .*", "", source)
        starts = [call.start() for call in calls(code, CHANGING_PROGRAMS)]
        starts += [found.start() for found in OTHER_WAYS.finditer(code)]
        for start in range(len(code)):
            found = SENDS.match(code, start)
            if found and not found[1].startswith((*READS, *READING_MODES)):
                starts.append(start)
        for start in starts:
            yield name, code, start


def unreviewed(library):
    def is_reviewed(name, code, start):
        # A reviewed piece covers a call that begins in it, or that ends with it.
        call = re.match(r'(cli "[^"]*" -e )?', code[start:]).end()
        places = [(code.find(text), len(text)) for each, text in REVIEWED if each == name]
        return any(at >= 0 and at <= start + call < at + size for at, size in places)

    found = [each for each in suspects(library) if not is_reviewed(*each)]
    return [(name, code[start:].partition("\n")[0]) for name, code, start in found]


def test_no_function_sends_a_changing_command_or_touches_another_file():
    assert unreviewed(LIBRARY) == []
    assert [(name, text) for name, text in REVIEWED if text not in LIBRARY[name]] == []


def test_the_download_from_valkey_sends_only_what_a_replica_would():
    code = re.sub(
        r"(?m)#\s.*|\$\{?[A-Z_]+|\w+=|printenv \w+|' EXIT", "", LIBRARY["sync_from_valkey"]
    )
    assert set(re.findall(r"\b[A-Z]{3,}\b", code)) == {"AUTH", "PING", "REPLCONF", "SYNC"}


def test_loading_the_file_only_defines_functions_and_defaults():
    rest = FUNCTIONS
    for source in LIBRARY.values():
        rest = rest.replace(source, "")
    assert re.findall(r"(?m)^(?!#|$)\S+ \S+?(?==)", rest) == [
        "export REDIS_FUNCTIONS_VERSION",
        ': "${SERVER:',
    ]
    assert len(re.findall(r"(?m)^[^#\n]", rest)) == 2


@pytest.mark.parametrize(
    "line",
    [
        'cli "$1" -e CONFIG SET save ""',
        'x=$(cli "$1" INFO; cli "$1" flushall)',
        'echo FLUSHALL | cli "$1"',
        'sentinel "$1" SENTINEL FAILOVER mymaster',
        '"$ask" "$node" "$@"',
        '"$CLI" FLUSHALL',
        'true && rm "$1"',
        'echo > "$1"',
        'sed -i d "$1"',
    ],
)
def test_a_planted_change_is_found(line):
    assert unreviewed({"back_up": f"back_up() {{\n  {line}\n}}"})


def acl_rules(commands):
    return "-@all " + " ".join(f"+{each.lower().replace(' ', '|')}" for each in commands)


@pytest.mark.integration
@pytest.mark.timeout(600)
@on_every_server()
def test_every_check_works_as_a_user_that_may_only_read(advice_server):
    working = set()
    for deploy in (with_sentinel, in_a_cluster):
        with new_host() as host:
            working |= run_as_a_reader(host, deploy, advice_server)
    assert working == set(CHECKS)


def run_as_a_reader(host, deploy, server):
    """Run all checks, and return those that pass while all is well, and then find a problem."""
    master, replica, variables = deploy(host)
    host.run("wait_until triage", **variables)
    backup = host.folder / "backup.rdb"
    host.run(f"back_up {replica} {backup}")

    reads = (*SERVER_READS, *(VALKEY_READS if server == VALKEY else ()), "SETRANGE")
    logs = {}
    for node in host.servers:
        node.call(f"ACL SETUSER reader on >{PASSWORD} ~runbook:* {acl_rules(reads)}")
        logs[f"cli {node}"] = f"ADMIN_USER= cli {node} ACL LOG"
    if sentinel := variables.get("SENTINELS"):
        sentinel.call(f"ACL SETUSER admin on >{SENTINEL_PASSWORD} +@all")
        sentinel.call(f"ACL SETUSER default {acl_rules(SENTINEL_READS)}")
        logs[f"sentinel {sentinel}"] = f"sentinel {sentinel} --user admin ACL LOG"

    def run(script, status=None):
        return host.run(script, status=status, ADMIN_USER="reader", **variables)

    def passing(checks):
        outputs = {
            name: run(f"({name} {backup if name == 'check_backup' else ''}); echo $?")
            for name in checks
        }
        assert "NOPERM" not in str(outputs)
        return {name for name, text in outputs.items() if text.endswith("\n0\n")}, outputs

    healthy, _ = passing(CHECKS)
    # The first shows only in the test write, and the second only in the settings.
    for fault, repair, symptom in [
        ("min-replicas-to-write 2", "min-replicas-to-write 0", "NOREPLICAS"),
        ("masterauth wrong", f"masterauth {PASSWORD}", "would reject the masterauth"),
    ]:
        backup.write_bytes(b"REDIS")
        master.call(f"CONFIG SET {fault}")
        still_passing, outputs = passing(healthy)
        assert still_passing == set()
        for name in healthy:
            assert ("rejects" if name == "check_backup" else symptom) in outputs[name]
        master.call(f"CONFIG SET {repair}")
    assert (master.field("rdb_changes_since_last_save"), master.client.dbsize()) == (0, 0)

    # With a dead master, the checks take other branches.
    assert run(logs.pop(f"cli {master}")).split() == []
    master.stop()
    variables["SEED_NODE"] = replica
    assert passing(healthy)[0] == set()
    for client, log in logs.items():
        assert run(log).split() == []
        assert "NOPERM" in run(f"{client} CLIENT KILL ID 999999")
        assert "client|kill" in run(log)  # so the log does record a refusal
    return healthy
