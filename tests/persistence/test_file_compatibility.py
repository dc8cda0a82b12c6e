"""redislab and Redis load each other's files, and Redis's checkers accept redislab's files."""

import subprocess
from pathlib import Path

import pytest

from tests.persistence.dataset import describe_dataset, fill
from tests.persistence.server_process import SERVER_KINDS, Server, ServerKind, server
from tests.prerequisites import needs
from tests.tiers import sweep

pytestmark = [pytest.mark.redis, pytest.mark.timeout(120)]

RDB_OPTIONS = ("--save", "900 1")
PERSISTENCE_OPTIONS = {
    "rdb": RDB_OPTIONS,
    "rdb plain": (*RDB_OPTIONS, "--rdbcompression", "no", "--rdbchecksum", "no"),
    "increments": ("--save", "", "--appendonly", "yes"),
    "timestamps": ("--save", "", "--appendonly", "yes", "--aof-timestamp-enabled", "yes"),
    "rdb base": ("--save", "", "--appendonly", "yes"),
    "command base": ("--save", "", "--appendonly", "yes", "--aof-use-rdb-preamble", "no"),
}
REWRITTEN_AOF_CASES = {"rdb base", "command base"}


def write(kind: ServerKind, folder: Path, form: str) -> tuple[str, list[str]]:
    """Have a server write its files and exit; return its digest and dataset description."""
    with server(kind, folder, *PERSISTENCE_OPTIONS[form]) as writer:
        writer.start()
        with writer.connect() as wire:
            fill(wire)
        if form in REWRITTEN_AOF_CASES:
            writer.call("BGREWRITEAOF")
            writer.wait_for("aof_rewrite_in_progress", "0")
            writer.call("SET", "after", "the rewrite")
        seen = digest_and_description(writer)
        assert writer.stop() == 0
    return seen


def digest_and_description(instance: Server) -> tuple[str, list[str]]:
    with instance.connect() as wire:
        return instance.debug_digest(), describe_dataset(wire)


@pytest.mark.parametrize("form", sweep(PERSISTENCE_OPTIONS, always=["rdb", "command base"]))
@pytest.mark.parametrize("reader", SERVER_KINDS)
@pytest.mark.parametrize("writer", SERVER_KINDS)
def test_dataset_round_trips_between_servers(
    writer: ServerKind, reader: ServerKind, form: str, tmp_path: Path
) -> None:
    if writer == reader == "real":
        pytest.skip("would only test Redis itself")
    digest, seen = write(writer, tmp_path, form)
    with server(reader, tmp_path, *PERSISTENCE_OPTIONS[form]) as restarted:
        restarted.start()
        found_digest, found = digest_and_description(restarted)
        assert found == seen
        assert found_digest == digest
        # The reader continues with the same files, and the writer must load its changes too.
        restarted.call("SET", "more", "data")
        digest = restarted.debug_digest()
        assert restarted.stop() == 0
    with server(writer, tmp_path, *PERSISTENCE_OPTIONS[form]) as once_more:
        once_more.start()
        assert once_more.debug_digest() == digest


def test_redis_checkers_accept_our_files(tmp_path: Path) -> None:
    for form in PERSISTENCE_OPTIONS:
        folder = tmp_path / form.replace(" ", "-")
        write("ours", folder, form)
        if form.startswith("rdb") and form not in REWRITTEN_AOF_CASES:
            output = run_checker("redis-check-rdb", folder / "dump.rdb")
            assert "RDB looks OK" in output, output
        else:
            output = run_checker(
                "redis-check-aof", folder / "appendonlydir" / "appendonly.aof.manifest"
            )
            assert "All AOF files and manifest are valid" in output, output


def run_checker(name: str, path: Path) -> str:
    done = subprocess.run([needs(name), str(path)], capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.parametrize("reader", SERVER_KINDS)
@pytest.mark.parametrize("preamble", ["yes", "no"])
def test_legacy_single_file_aof_is_upgraded(
    preamble: str, reader: ServerKind, tmp_path: Path
) -> None:
    options = ("--save", "", "--appendonly", "yes", "--aof-use-rdb-preamble", preamble)
    digest, _ = write("ours", tmp_path, "rdb base" if preamble == "yes" else "command base")
    directory = tmp_path / "appendonlydir"
    parts = [*directory.glob("*.base.*"), *directory.glob("*.incr.*")]
    (tmp_path / "appendonly.aof").write_bytes(b"".join(part.read_bytes() for part in parts))
    for path in directory.iterdir():
        path.unlink()
    with server(reader, tmp_path, *options) as restarted:
        restarted.start()
        assert restarted.debug_digest() == digest
        assert "Successfully migrated an old-style AOF file" in restarted.log()
        assert {path.name for path in directory.iterdir()} == {
            "appendonly.aof",
            "appendonly.aof.1.incr.aof",
            "appendonly.aof.manifest",
        }
        restarted.call("BGREWRITEAOF")
        restarted.wait_for("aof_rewrite_in_progress", "0")
        assert restarted.info("aof_last_bgrewrite_status") == "ok"


@pytest.mark.parametrize("kind", SERVER_KINDS)
def test_expired_keys_are_not_loaded(kind: ServerKind, tmp_path: Path) -> None:
    with server(kind, tmp_path, *RDB_OPTIONS) as writer:
        writer.start()
        writer.call("DEBUG", "SET-ACTIVE-EXPIRE", "0")
        writer.call("SET", "short", "lived", "PX", "1")
        writer.call("SET", "long", "lived", "PX", "1000000")
        assert writer.stop() == 0
    with server(kind, tmp_path, *RDB_OPTIONS) as restarted:
        restarted.start()
        assert restarted.info("rdb_last_load_keys_expired") == "1"
        assert restarted.info("rdb_last_load_keys_loaded") == "1"
        assert restarted.text("DBSIZE") == "1"
