"""Calibrate the simulation's command costs on real Redis, and check them on other sizes.

    python -m benchmarks.costs measure   # time redis-server, and write the data and the rates
    python -m benchmarks.costs check     # compare the simulation with the data's held-out part

Measuring takes about three minutes.
"""

import argparse
import json
import platform
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

import redis

from benchmarks import servers
from benchmarks.cost_probes import (
    FITTED,
    UNFITTED,
    Probe,
    command_microseconds,
    expiry_microseconds,
    load,
    series_microseconds,
)

ROOT = Path(__file__).resolve().parent.parent
DATA_FILE = ROOT / "benchmarks" / "calibration" / "command-costs.json"
RATES_FILE = ROOT / "redislab" / "server" / "costs" / "rates.py"
FITTED_SIZES = (1_000, 10_000, 100_000, 500_000)
HELD_OUT_SIZES = (3_000, 30_000, 250_000)
REPEATS = 3
TOLERANCE = 3.0
"""The factor by which a simulated duration may differ from a held-out measurement."""
METHOD = (
    "Each figure is the microseconds of one probe according to the server's INFO commandstats "
    "(INFO stats for the expire cycle), capped by the server's CPU time around the command. It is "
    f"the minimum of {REPEATS} runs, because other processes can only add time. Names have 9 to 14 "
    "bytes and values 16. The rates come from 'fitted' alone; 'held_out' only checks them."
)

# Microseconds by probe name, then by size.
Timings = dict[str, dict[str, float]]


def time_probes(
    client: Any,
    probes: Iterable[Probe],
    sizes: Iterable[int],
    sleep: Callable[[float], object],
    *,
    is_real: bool,
) -> Timings:
    """Time each probe at each size once."""
    timings: Timings = {}
    for size in sizes:
        loaded = ""
        for probe in sorted(probes, key=lambda each: (each.data, each.changes_data)):
            if probe.timed not in {"expiry", "filling"} and loaded != probe.data:
                load(client, probe.data, size)
            if probe.timed == "expiry":
                duration = expiry_microseconds(client, size, sleep, cap_by_cpu=is_real)
            elif probe.timed == "call":
                duration = command_microseconds(client, probe.command, cap_by_cpu=is_real)
            else:
                duration = series_microseconds(client, probe, size, cap_by_cpu=is_real)
            loaded = "" if probe.changes_data else probe.data
            timings.setdefault(probe.name, {})[str(size)] = round(duration, 1)
    return timings


def measure() -> dict[str, Any]:
    """Time all probes on a new redis-server, and return the content of the data file."""
    with (
        servers.real("--enable-debug-command", "local") as (port, _),
        redis.Redis(servers.HOST, port, protocol=2, socket_timeout=60) as client,
    ):
        info: Any = client.info()
        fitted: Timings = {}
        held_out: Timings = {}
        # A probe's runs are far apart, so that one busy moment cannot spoil them all.
        for size in sorted(FITTED_SIZES + HELD_OUT_SIZES) * REPEATS:
            is_fitted = size in FITTED_SIZES
            part, probes = (fitted, FITTED) if is_fitted else (held_out, FITTED + UNFITTED)
            for name, timing in time_probes(
                client, probes, [size], time.sleep, is_real=True
            ).items():
                best, duration = part.setdefault(name, {}), timing[str(size)]
                best[str(size)] = min(duration, best.get(str(size), duration))
    return {
        "server": f"Redis {info['redis_version']}, {info['mem_allocator']}",
        "machine": f"{platform.system()} on {platform.machine()}",
        "method": METHOD,
        "fitted": fitted,
        "held_out": held_out,
    }


def rates_source(data: dict[str, Any]) -> str:
    """Return the source of `rates.py` for the measured data."""
    lines = [
        f'"""What each kind of work costs on {data["server"]}.',
        "",
        "`python -m benchmarks.costs measure` writes this file. Its data and method are in",
        "`benchmarks/calibration/command-costs.json`.",
        '"""',
        "",
        f"SIZES = {FITTED_SIZES}",
        '"""The numbers of elements or keys at which the rates were measured."""',
        "",
        "NANOSECONDS = {",
    ]
    for probe in FITTED:
        timings = data["fitted"][probe.name]
        rates = (1000 * timings[str(size)] / size for size in FITTED_SIZES)
        lines.append(f'    "{probe.name}": {tuple(round(rate, 1) for rate in rates)},')
    lines += ["}", '"""The cost of one element, at each of `SIZES`."""', ""]
    return "\n".join(lines)


def compare(data: dict[str, Any], sizes: Sequence[int]) -> list[tuple[str, int, float, float]]:
    """Return (probe, size, real microseconds, simulated microseconds) for held-out sizes."""
    from redislab import SingleLab, Work

    config = {"enable-debug-command": "yes", "save": ""}
    with SingleLab(work=Work(element_scale=1), config=config, messages_max=1) as lab:
        # The observer's traffic is not recorded, which saves memory.
        client = lab.client(at="observer", protocol=2, socket_timeout=60)
        simulated = time_probes(client, FITTED + UNFITTED, sizes, lab.run_for, is_real=False)
    return [
        (name, size, real[str(size)], simulated[name][str(size)])
        for name, real in data["held_out"].items()
        for size in sizes
    ]


def error_factor(real: float, simulated: float) -> float:
    """Return the factor between two durations in microseconds, which are rounded down."""
    return (max(real, simulated) + 1) / (min(real, simulated) + 1)


def main() -> int:
    """Run the command line; `check` fails if a duration is beyond the tolerance."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["measure", "check"])
    if parser.parse_args().action == "measure":
        data = measure()
        DATA_FILE.write_text(json.dumps(data, indent=1) + "\n", encoding="utf-8")
        RATES_FILE.write_text(rates_source(data), encoding="utf-8")
        return 0
    factors = []
    data = json.loads(DATA_FILE.read_text(encoding="utf-8"))
    for name, size, real, simulated in compare(data, HELD_OUT_SIZES):
        factors.append(error_factor(real, simulated))
        print(f"{name:24}{size:8,} real {real:8.0f} us, sim {simulated:8.0f} us {factors[-1]:5.2f}")
    print(
        f"{len(factors)} comparisons: median factor {statistics.median(factors):.2f}, "
        f"worst {max(factors):.2f}, {sum(each <= 2 for each in factors)} within a factor of 2"
    )
    return int(max(factors) > TOLERANCE)


if __name__ == "__main__":
    raise SystemExit(main())
