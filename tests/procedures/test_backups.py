"""Backups and safety copies hold all of a server's data, and a backup never harms a file."""

import re
from pathlib import Path

import pytest

from tests.procedures.lab_shell import blocks
from tests.procedures.troubleshooting import new_host
from tests.servers import HOST
from tests.versions.advice import REDIS_7, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.integration

BACK_UP = blocks("replication", "Back up and restore")[0]
LIBRARY = "#!lua name={0}\n-- \"é\" \\\nredis.register_function('{0}', function() return {1} end)"
FIELD_EXPIRY = 4_000_000_000
ODD_NAMES = ["dbfilename data.rdb", "AppendDirName 'the log'", 'appendfilename "writes.aof"']


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        host.has_field_ttls = advice_server != REDIS_7
        yield host


def fill(node, db=0):
    """Give a server a library, and a hash whose field has a TTL if the server allows that."""
    node.client.function_load(LIBRARY.format("saved", 1))
    node.call("HSET h a 1 b 2")
    if node.host.has_field_ttls:
        node.call(f"HEXPIREAT h {FIELD_EXPIRY} FIELDS 1 a")
    if db:
        node.call(f"MOVE h {db}")


def assert_whole(host, client, db=0):
    """Check that a redis-cli command reaches all that `fill` stored."""
    script = f"{client} FCALL saved 0; {client} -n {db} HGET h b"
    expected = ["1", "2"]
    if host.has_field_ttls:
        script += f"; {client} -n {db} HEXPIRETIME h FIELDS 1 a"
        expected.append(str(FIELD_EXPIRY))
    assert host.run(script).split() == expected


def safety_copy(host, node, prelude=""):
    output = host.run(f"{prelude}safety_copy {node}")
    return Path(re.search("To read them: read_copy (.*)", output)[1])


@on_every_server(in_ci=[VALKEY])
def test_a_backup_is_whole_and_harms_no_file(host):
    master = host.server()
    fill(master)
    folder = host.folder / "my backups"
    folder.mkdir()
    file = folder / "first.rdb"

    def back_up(file, prelude="", status=0):
        return host.run(prelude + BACK_UP, BACKUP_SOURCE=master, BACKUP_FILE=file, status=status)

    assert back_up(file).startswith("1 keys of")
    assert_whole(host, f"read_copy '{file}'")
    assert file.stat().st_mode & 0o777 == 0o600
    saved = file.read_bytes()
    master.call("SET newer 1")
    assert "never replaces" in back_up(file, status=1)
    assert "never replaces" in back_up(folder, status=1)
    assert "set BACKUP_FILE" in back_up("", status=1)
    new = folder / "second.rdb"
    assert "gave no snapshot" in back_up(new, "ADMIN_PASSWORD=wrong\n", status=1)
    assert "rejects" in back_up(new, 'cli() { echo REDIS0010 > "$3"; }\n', status=1)
    assert list(folder.iterdir()) == [file]
    assert file.read_bytes() == saved
    assert "can't be saved" in back_up(new, f"check_rdb() {{ echo rival > '{new}'; }}\n", status=1)
    assert new.read_text() == "rival\n"


@on_every_server(in_ci=[VALKEY])
@pytest.mark.parametrize("diskless", ["yes", "no"])
def test_a_replica_is_backed_up_without_tls_by_a_named_user(host, diskless):
    master = host.server()
    fill(master)
    replica = host.replica(master, f"repl-diskless-sync {diskless}")
    replica.wait_for_field("master_link_status", "up")
    replica.client.execute_command("ACL", "SETUSER", "admin", "on", '>sé "c*', "+@all")
    replica.call("CONFIG SET tls-port 0")
    replica.call(f"CONFIG SET port {replica.port}")
    (host.folder / "etc/redis/ca.crt").unlink()
    file = host.folder / "backup.rdb"
    host.run(f"back_up {replica} {file}", ADMIN_USER="admin", ADMIN_PASSWORD='sé "c*')
    assert_whole(host, f"read_copy {file}")


@on_every_server(in_ci=[VALKEY])
@pytest.mark.parametrize("appendonly", ["yes", "no"])
def test_a_backup_is_restored_whatever_the_names_of_the_files(host, appendonly):
    server = host.server(f"appendonly {appendonly}", "databases 32", *ODD_NAMES)
    fill(server, db=20)
    file = host.folder / "backup.rdb"
    host.run(f"back_up {server} {file}")
    server.call("FLUSHALL")
    server.call("FUNCTION FLUSH")
    server.call("SAVE")
    server.stop()
    as_any_user = 'install() { cp "${@: -2}"; }; require_own_files() { :; }'
    variables = {"NODE": server, "SERVERS": server, "DIR": server.data, "CONF": server.config}
    host.run(f"{as_any_user}\nreplace_data {file}", **variables)
    server.start()
    assert_whole(host, f"cli {server}", db=20)
    assert "has all 1 keys" in host.run(f"compare_with_backup {server} {file}")


@on_every_server(in_ci=[VALKEY])
def test_a_cluster_is_backed_up_and_each_master_gets_the_libraries_back(host):
    first, second = (host.server("cluster-enabled yes", "tls-cluster yes") for _ in range(2))
    first.call("CLUSTER ADDSLOTSRANGE 1 16383")
    second.call("CLUSTER ADDSLOTS 0")
    first.call(f"CLUSTER MEET {HOST} {second.port}")
    until(lambda: all("state:ok" in host.run(f"cli {n} CLUSTER INFO") for n in (first, second)))
    fill(first)
    folder = host.folder / "backup"
    assert "backup complete" in host.run(f"back_up_cluster {folder}", SEED_NODE=first)
    copy = safety_copy(host, first, "is_local_address() { false; }\n")
    assert_whole(host, f"read_copy {copy}")
    first.call("FLUSHALL")
    first.call("FUNCTION FLUSH")
    assert host.run(f"put_back {folder}/{first}.rdb {second}").endswith("libraries: saved\n")
    for node in (first, second):
        assert_whole(host, f"cli {node} -c")


@on_every_server(in_ci=[VALKEY])
def test_a_safety_copy_is_whole_however_it_was_taken(host):
    included = host.folder / "included.conf"
    included.write_text("\r\n".join(["appendonly yes", "databases 300", *ODD_NAMES]))
    source = host.server(f"include {included}", "appendfsync always")
    fill(source, db=299)
    by_keys = safety_copy(host, source, "is_local_address() { false; }\n")
    source.stop()
    from_files = safety_copy(host, source)
    assert (from_files.parent / "files/the log/writes.aof.manifest").exists()
    assert_whole(host, f"read_copy {from_files}", db=299)

    target = host.server("databases 300")
    assert host.run(f"put_back {by_keys} {target}").endswith("libraries: saved\n")
    assert_whole(host, f"cli {target}", db=299)


@on_every_server(in_ci=[VALKEY])
def test_put_back_replaces_no_library_and_reports_one_that_it_cannot_load(host):
    source, target = host.server(), host.server()
    fill(source)
    file = safety_copy(host, source)
    target.client.function_load(LIBRARY.format("saved", 2))
    assert "libraries" not in host.run(f"put_back {file} {target}")
    assert target.call("FCALL saved 0") == 2
    target.call("FUNCTION FLUSH")
    target.client.function_load(LIBRARY.format("saved", 3).replace("name=saved", "name=other"))
    assert "Function saved already exists" in host.run(f"put_back {file} {target}", status=1)


@on_every_server(in_ci=[VALKEY])
def test_a_copy_that_would_lack_the_libraries_is_refused(host):
    source = host.server()
    fill(source)
    source.call("ACL SETUSER default -function")
    script = f"is_local_address() {{ false; }}\nsafety_copy {source}"
    assert "no safety copy" in host.run(script, status=1)
