"""A backup holds all of a server's data, and never harms a file, not even the server's snapshot."""

import re
import shutil
import tempfile
from pathlib import Path

import pytest

from tests.procedures.cluster import SLOT, TAG
from tests.procedures.lab_shell import blocks
from tests.procedures.troubleshooting import PASSWORD, new_host
from tests.servers import HOST
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.integration

BACK_UP, BACK_UP_CLUSTER = blocks("Back up")
LIBRARY = "#!lua name={0}\n-- \"é\" \\\nredis.register_function('{0}', function() return {1} end)"
FIELD_EXPIRY = 4_000_000_000
IN_SLOT_0 = "{06S}precious"
BACKUP_USER = ("+sync", "+replconf", "+config|get", "+info", "+ping")


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        host.has_field_ttls = advice_server != REDIS_7
        yield host


def fill(node):
    """Give a server a library, and a hash whose field has a TTL if the server allows that."""
    node.client.function_load(LIBRARY.format("saved", 1))
    node.call("HSET h a 1 b 2")
    if node.host.has_field_ttls:
        node.call(f"HEXPIREAT h {FIELD_EXPIRY} FIELDS 1 a")


def assert_whole(host, file):
    """Check that a server which loads this snapshot has all that `fill` stored."""
    folder = Path(tempfile.mkdtemp(dir=host.folder))
    shutil.copy(file, folder / "dump.rdb")
    node = host.server(f"dir {folder}")
    node.wait_for_field("loading", 0)
    assert (node.call("FCALL saved 0"), node.call("HGET h b")) == (1, b"2")
    if host.has_field_ttls:
        assert node.call("HEXPIRETIME h FIELDS 1 a") == [FIELD_EXPIRY]


@on_every_server(always=[VALKEY])
def test_a_backup_is_whole_and_harms_no_file(host):
    master = host.server()
    fill(master)
    folder = host.folder / "my backups"
    folder.mkdir()
    file = folder / "first.rdb"

    def back_up(file, prelude="", status=0):
        return host.run(prelude + BACK_UP, BACKUP_SOURCE=master, BACKUP_FILE=file, status=status)

    assert back_up(file).startswith("1 keys of")
    assert_whole(host, file)
    assert file.stat().st_mode & 0o777 == 0o600
    saved = file.read_bytes()
    master.call("SET newer 1")
    assert "never replaces" in back_up(file, status=1)
    assert "never replaces" in back_up(folder, status=1)
    assert "set BACKUP_FILE" in back_up("", status=1)
    new = folder / "second.rdb"
    assert "gave no snapshot" in back_up(new, "ADMIN_PASSWORD=wrong\n", status=1)
    truncating = 'require_diskless() { :; }; cli() { echo REDIS0010 > "$3"; }\n'
    assert "check-rdb rejects" in back_up(new, truncating, status=1)
    assert list(folder.iterdir()) == [file]
    assert file.read_bytes() == saved
    assert "can't be saved" in back_up(new, f"rdb_report() {{ echo rival > '{new}'; }}\n", status=1)
    assert new.read_text() == "rival\n"
    assert "rejects" in host.run(f"check_backup '{new}'", status=1)
    assert "there is no backup" in host.run("check_backup missing", status=1)


@on_every_server(always=[VALKEY])
def test_a_replica_is_backed_up_without_tls_by_a_named_user(host):
    master = host.server()
    fill(master)
    replica = host.replica(master)
    replica.wait_for_field("master_link_status", "up")
    replica.client.execute_command("ACL", "SETUSER", "admin", "on", '>sé "c*', *BACKUP_USER)
    replica.call("CONFIG SET tls-port 0")
    replica.call(f"CONFIG SET port {replica.port}")
    ca = host.folder / "etc/redis/ca.crt"
    hidden = ca.rename(host.folder / "ca.crt")
    file = host.folder / "backup.rdb"
    host.run(f"back_up {replica} {file}", ADMIN_USER="admin", ADMIN_PASSWORD='sé "c*')
    hidden.rename(ca)
    assert_whole(host, file)


def delete_a_saved_key(node, key="precious"):
    """Leave a key's only copy in the server's snapshot. Return a test that this file is intact."""
    node.call(f"SET {key} 1")
    node.call("SAVE")
    node.call(f"DEL {key}")
    file = node.data / "dump.rdb"
    saved = file.read_bytes()
    assert key.encode() in saved
    return lambda: file.read_bytes() == saved


def advised_command(refusal):
    return re.search(r'Then run "(.*)"', refusal)[1]


@on_every_server(always=[REDIS_7, REDIS_8, VALKEY])
def test_a_backup_never_makes_a_server_overwrite_its_snapshot(host):
    # Without persistence, this setting also deletes a snapshot that was saved for a download.
    server = host.server('save ""', "rdb-del-sync-files yes", "repl-diskless-sync no")
    fill(server)
    is_intact = delete_a_saved_key(server)
    file = host.folder / "backup.rdb"

    def back_up(status, rules="", prelude=""):
        server.call(f"ACL SETUSER backup reset on >{PASSWORD} {' '.join(BACKUP_USER)} {rules}")
        variables = {"BACKUP_SOURCE": server, "BACKUP_FILE": file, "ADMIN_USER": "backup"}
        output = host.run(prelude + BACK_UP, status=status, **variables)
        assert is_intact()
        assert list(host.folder.glob("backup*")) == ([] if status else [file])
        return output

    copy_first = f"First copy {server.data}/dump.rdb to"
    refusal = back_up(1)
    assert copy_first in refusal
    assert "First copy the dump.rdb in its data folder" in back_up(1, "-config|get")
    host.run(advised_command(refusal))
    refusal = back_up(1, "-replconf")
    assert copy_first in refusal
    assert "allow this user +replconf" in refusal
    # The download from Valkey has a login of its own, which a redefined `cli` doesn't share.
    as_admin = """
        eval "real_$(declare -f cli)"
        cli() { [ "$2" != --rdb ] && ADMIN_USER= real_cli "$@"; }
    """
    assert "gave no snapshot" in back_up(1, "-replconf", as_admin)
    assert server.field("sync_full") == 0

    assert back_up(0).endswith("backup complete\n")
    assert_whole(host, file)
    # The reason for the refusals: the plain command does destroy the snapshot.
    server.call("ACL SETUSER backup -replconf")
    host.run(f"cli {server} --rdb {file}", status=None, ADMIN_USER="backup")
    until(lambda: not (server.data / "dump.rdb").exists())


@on_every_server()
@pytest.mark.parametrize("command", ["CONFIG", "REPLCONF"])
def test_a_server_without_a_needed_command_is_refused(host, command):
    server = host.server(f'rename-command {command} ""')
    is_intact = delete_a_saved_key(server)
    assert "send BGSAVE" in host.run(f"back_up {server} {host.folder}/backup.rdb", status=1)
    assert is_intact()


def two_shards(host):
    first, second = (host.server("cluster-enabled yes", "tls-cluster yes") for _ in range(2))
    first.call("CLUSTER ADDSLOTSRANGE 1 16383")
    second.call("CLUSTER ADDSLOTS 0")
    first.call(f"CLUSTER MEET {HOST} {second.port}")
    until(lambda: all("state:ok" in host.run(f"cli {n} CLUSTER INFO") for n in (first, second)))
    return first, second


def after_the_first_snapshot(script):
    return f"""
        eval "real_$(declare -f back_up)"
        back_up() {{
          real_back_up "$@" || return
          [ "${{is_done-}}" ] || {{ {script}; }}
          is_done=yes
        }}
    """


@on_every_server(always=[VALKEY])
def test_a_clusters_backup_is_whole_or_fails(host):
    first, second = two_shards(host)
    fill(first)

    def back_up(name, prelude="", status=0):
        folder = host.folder / name
        return host.run(
            prelude + BACK_UP_CLUSTER, SEED_NODE=first, BACKUP_FOLDER=folder, status=status
        )

    assert back_up("whole").endswith("backup complete\n")
    saved = host.folder / f"whole/{first}.rdb"
    assert_whole(host, saved)
    assert "exists" in back_up("whole", status=1)
    shutil.copy(host.folder / f"whole/{second}.rdb", saved)
    assert "is not the one" in host.run(f"check_backup {saved.parent}", status=1)

    move = after_the_first_snapshot(f"cli {first} CLUSTER SETSLOT 1 MIGRATING $(id_of {second})")
    assert "began during the backup" in back_up("moved", move, status=1)
    assert "no complete slot map" in host.run(f"check_backup {host.folder}/moved", status=1)
    assert "slot 1 is open" in back_up("open", status=1)


@on_every_server()
def test_a_clusters_backup_starts_on_no_master_unless_all_keep_their_snapshots(host):
    first, second = masters = two_shards(host)
    snapshots = [delete_a_saved_key(first), delete_a_saved_key(second, IN_SLOT_0)]
    folder = host.folder / "backup"

    def back_up(status):
        output = host.run(BACK_UP_CLUSTER, SEED_NODE=first, BACKUP_FOLDER=folder, status=status)
        assert all(is_intact() for is_intact in snapshots)
        return output

    for master in masters:
        master.call("CONFIG SET repl-diskless-sync no")
        refusal = back_up(1)
        assert f"First copy {master.data}/dump.rdb to" in refusal
        assert not folder.exists()
        host.run(advised_command(refusal))
    assert [master.field("sync_full") for master in masters] == [0, 0]
    assert back_up(0).endswith("backup complete\n")


@on_every_server(always=[REDIS_8])
def test_the_search_for_multiple_owners_finds_a_stranded_key_except_on_redis_8(host, advice_server):
    first, second = two_shards(host)
    second.call(f"SET {IN_SLOT_0} 1")
    check = f"cli {first} --cluster check {first}"
    host.run(f"""
        cli {first} -e CLUSTER SETSLOT 0 IMPORTING $(id_of {second}) &&
          cli {second} -e CLUSTER SETSLOT 0 MIGRATING $(id_of {first}) &&
          cli {second} -e MIGRATE {HOST} {first.port} {IN_SLOT_0} 0 60000 AUTH {PASSWORD} &&
          cli {first} -e CLUSTER SETSLOT 0 STABLE && cli {second} -e CLUSTER SETSLOT 0 STABLE &&
          {check}""")
    report = host.run(f"{check} --cluster-search-multiple-owners", status=None)
    # Redis 8.8 counts no keys in a slot that the node doesn't own.
    assert ("No multiple owners" if advice_server == REDIS_8 else "Slot 0 has 2 owners") in report
    assert first.client.dbsize() == 1


@pytest.mark.parametrize("advice_server", sweep([REDIS_8, VALKEY]), indirect=True)
def test_an_atomic_migration_is_reported_and_fails_a_backup_even_if_canceled(host, advice_server):
    first, second = two_shards(host)
    first.client.mset({f"{TAG}{number}": 1 for number in range(100)})
    if advice_server == VALKEY:
        start = (
            f"cli {first} -e CLUSTER MIGRATESLOTS SLOTSRANGE {SLOT} {SLOT} NODE $(id_of {second})"
        )
        cancel = "CLUSTER CANCELSLOTMIGRATIONS"
    else:
        start = f"cli {second} -e CLUSTER MIGRATION IMPORT {SLOT} {SLOT}"
        cancel = "CLUSTER MIGRATION CANCEL ALL"
    script = f"""
        cli {first} CONFIG SET rdb-key-save-delay 1000000; {start}; slots_are_stable
        cli {first} {cancel}; cli {second} {cancel}; wait_until no_migration_runs
        cli {first} CONFIG SET rdb-key-save-delay 0"""
    output = host.run(
        after_the_first_snapshot(script) + BACK_UP_CLUSTER,
        SEED_NODE=first,
        BACKUP_FOLDER=host.folder / "backup",
        status=1,
    )
    assert "PROBLEM: an atomic migration is running" in output
    assert "began during the backup" in output
