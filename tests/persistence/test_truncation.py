"""Recovery from truncated RDB, AOF and manifest files.

Small files are truncated at every byte and large ones at random offsets. A sample of truncations is
also compared with real Redis.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path
from random import Random

import pytest

from redislab.server.persistence.records import select
from tests.persistence.crashlab import CrashLab, crash_lab
from tests.persistence.server_process import server
from tests.tiers import sweep

pytestmark = [pytest.mark.end_to_end, pytest.mark.timeout(300)]

AOF_CONFIG = {"appendonly": "yes", "auto-aof-rewrite-percentage": "0"}
PERSISTENCE_CONFIGS = {
    "rdb base": AOF_CONFIG,
    "command base": AOF_CONFIG | {"aof-use-rdb-preamble": "no"},
    "timestamps": AOF_CONFIG | {"aof-timestamp-enabled": "yes"},
    "strict": AOF_CONFIG | {"aof-load-truncated": "no"},
    "rdb": {"save": "3600 1"},
}
MANIFEST_PATH = "appendonlydir/appendonly.aof.manifest"


def write_files(crash: CrashLab, form: str, count: int) -> dict[str, bytes]:
    """Write items before and after a rewrite, or before a save; return the node's files."""
    for number in range(count):
        crash.push(str(number))
    if form == "rdb":
        assert crash.client.save()
    else:
        assert crash.client.bgrewriteaof()
        crash.lab.run_for(1)
        for number in range(count, 2 * count):
            crash.push(str(number))
        crash.push("transaction.0", "transaction.1")
        crash.push("last")
    files = crash.lab.files()
    assert len(files) == (1 if form == "rdb" else 3)
    return files


def truncation_points(files: Mapping[str, bytes]) -> Iterator[tuple[str, int]]:
    for name, data in files.items():
        for size in range(len(data)):
            yield name, size


def is_undetectable_truncation(name: str, data: bytes, size: int) -> bool:
    """Return whether a truncated base or manifest still looks complete to any server.

    A crash cannot cause this, because these files are renamed into place only when complete.
    """
    if name.endswith(".manifest"):
        return data[:size].endswith(b"\n")
    return ".base." in name and data[:size] in {b"", data[: len(select(0))]}


@pytest.mark.parametrize("form", sweep(PERSISTENCE_CONFIGS, always=["rdb"]))
def test_each_file_truncated_at_each_byte(form: str) -> None:
    outcomes: dict[tuple[str, bool], int] = {}
    with crash_lab(PERSISTENCE_CONFIGS[form]) as crash:
        files = write_files(crash, form, 6)
        whole = crash.start_on(files)
        assert whole is not None
        crash.check(whole, len(crash.acked))
        for name, size in truncation_points(files):
            cut = dict(files) | {name: files[name][:size]}
            found = crash.start_on(cut)
            outcomes[name, found is not None] = outcomes.get((name, found is not None), 0) + 1
            if found is None:
                assert crash.lab.files() == cut, "rejected files must stay unchanged"
                continue
            if not name.endswith(".incr.aof"):
                assert is_undetectable_truncation(name, files[name], size), (
                    f"loaded a partial {name}"
                )
                continue
            crash.check(found, 6)
            # Writes after the recovery must survive the next restart too.
            assert crash.push(f"after {size}")
            crash.lab.kill()
            assert crash.restart() == [*found, f"after {size}"]
            crash.acked = {k: v for k, v in crash.acked.items() if v[0] in whole}
    increment = [n for (name, ok), n in outcomes.items() if name.endswith("incr.aof") and ok]
    if form == "rdb":
        assert outcomes == {("dump.rdb", False): len(files["dump.rdb"])}
    elif form == "strict":
        assert increment == [9]  # command boundaries, except those inside the transaction
    else:
        ((name, data),) = ((n, d) for n, d in files.items() if n.endswith("incr.aof"))
        assert increment == [len(data)], name


def test_large_files_truncated_at_random_offsets() -> None:
    random = Random(7)
    with crash_lab(AOF_CONFIG, seed=3) as crash:
        files = write_files(crash, "large", 1500)
        for _ in range(60):
            name = random.choice(sorted(files))
            size = random.randrange(len(files[name]))
            found = crash.start_on(dict(files) | {name: files[name][:size]})
            if name.endswith(".incr.aof"):
                assert found is not None
                crash.check(found, 1500)
            else:
                assert (found is None) != is_undetectable_truncation(name, files[name], size), (
                    name,
                    size,
                )


@pytest.mark.redis
@pytest.mark.parametrize("form", PERSISTENCE_CONFIGS)
def test_truncation_recovery_matches_redis(form: str, tmp_path: Path) -> None:
    random = Random(form)
    config = PERSISTENCE_CONFIGS[form]
    options = [word for name, value in config.items() for word in (f"--{name}", value)]
    if "save" not in config:
        options += ["--save", ""]
    with crash_lab(config) as crash:
        files = write_files(crash, form, 6)
        sample = random.sample(list(truncation_points(files)), 14)
        for number, (name, size) in enumerate(sample):
            cut = dict(files) | {name: files[name][:size]}
            ours = crash.start_on(cut)
            folder = tmp_path / str(number)
            with server("real", folder, *options) as real:
                for path, data in cut.items():
                    (folder / path).parent.mkdir(exist_ok=True)
                    (folder / path).write_bytes(data)
                if ours is None:
                    assert real.run_until_exit() == 1, (name, size)
                    continue
                real.start()
                items = real.call("LRANGE", "log", "0", "-1").items or ()
                assert [(item.text or b"").decode() for item in items] == ours, (name, size)
