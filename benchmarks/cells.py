"""Compare the CPU time of the lessons' slowest cells in two checkouts.

Each measurement is a new process, which runs the cells that the slow cell needs, and then times
that cell and the drawing of its output. The time includes the cell's imports, and the servers that
it starts. The checkouts take turns, and the fastest run of each counts, because other programs on
the same cores only ever add CPU time.
"""

import argparse
import compileall
import json
import os
import subprocess
import sys
from pathlib import Path

# By a cell's name: its notebook, and the IDs of the cells to run. The last of them is timed.
CELLS = {
    "4.4 opening": ("04-cluster/maintenance", "297d1417 c04cbe7e"),
    "4.4 sorted sets": ("04-cluster/maintenance", "297d1417 8fe1ce03"),
    "3.3 partition_view": ("03-sentinel/how-sentinels-agree", "2f22765d 95e13b8d e98a7465"),
    "3.3 max_lag_figure": ("03-sentinel/how-sentinels-agree", "2f22765d 95e13b8d b107045c"),
    "3.3 threshold_figure": ("03-sentinel/how-sentinels-agree", "2f22765d 95e13b8d d68c4ddc"),
    "7.5 jitter_figure": ("07-caching/stampede", "d0932fd3 4cd8e676 f9e5ffea fb3bf061"),
    "5.1 twelve masters": ("05-sharding/limits-of-gossip", "6231cccd 105d654b e95b1d36"),
    "6.2 racks": ("06-choosing/capstone", "stack-01 stack-02 stack-06 stack-25"),
    "6.2 opening": ("06-choosing/capstone", "stack-01 stack-02"),
    "7.9 queue_figure": ("07-caching/on-call", "d0932fd3 7cd06e3e 2256cca9"),
}

# This runs in the checkout that it measures, which need not have this module.
_TIME_LAST_CELL = """
import json, os, sys
from IPython.core.interactiveshell import InteractiveShell

shell = InteractiveShell.instance()
shell.display_formatter.active_types = shell.display_formatter.format_types
for source in json.load(sys.stdin):
    began = sum(os.times()[:4])
    shell.run_cell(source).raise_error()
print("\\n", sum(os.times()[:4]) - began)
"""


def cpu_seconds(checkout: Path, name: str) -> float:
    """Run one of `CELLS` as it is in a checkout, with that checkout's package."""
    lesson, ids = CELLS[name]
    notebook = json.loads((checkout / "notebooks" / f"{lesson}.ipynb").read_bytes())
    sources = {cell["id"]: "".join(cell["source"]) for cell in notebook["cells"]}
    output = subprocess.check_output(
        [sys.executable, "-c", _TIME_LAST_CELL],
        input=json.dumps([sources[each] for each in ids.split()]),
        cwd=checkout,
        env=os.environ | {"PYTHONPATH": str(checkout)},
        text=True,
    )
    return float(output.split()[-1])


def print_row(name: str, old: float, new: float) -> None:
    print(f"{name:<22} {old:6.2f} {new:6.2f} {new / old:6.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.cells", description=__doc__)
    parser.add_argument("old", type=Path, help="the checkout to compare this one with")
    parser.add_argument("--rounds", type=int, default=5, help="runs of each cell (default 5)")
    parser.add_argument("--only", default="", help="only the cells whose name contains this")
    options = parser.parse_args()
    names = [name for name in CELLS if options.only in name]
    if not names or options.rounds < 1:
        parser.error(f"run at least one round of one of these cells: {', '.join(CELLS)}")
    checkouts = options.old.resolve(), Path(__file__).resolve().parents[1]
    for checkout in checkouts:  # or a new clone's first run would pay for that
        compileall.compile_dir(checkout / "redislab", quiet=1)
    print(f"{'CPU seconds':<22} {'old':>6} {'new':>6} {'ratio':>6}")
    old_total = new_total = 0.0
    for name in names:
        rounds = [[cpu_seconds(each, name) for each in checkouts] for _ in range(options.rounds)]
        old, new = map(min, zip(*rounds, strict=True))
        print_row(name, old, new)
        old_total += old
        new_total += new
    print_row("total", old_total, new_total)


if __name__ == "__main__":
    main()
