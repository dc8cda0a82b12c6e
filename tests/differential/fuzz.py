"""Differential fuzzer: send random command sequences to real Redis and to our server.

```console
$ python -m tests.differential.fuzz --seed 1 --seconds 600
$ python -m tests.differential.fuzz --seed 4711 --count 1      # replay the sequence of one seed
$ python -m tests.differential.fuzz --families streams,groups
```

A sequence that shows a difference is shrunk, call by call and argument by argument, as long as the
same kind of difference remains. The result is printed. `fuzz_generator.py` generates the sequences,
and `fuzz_runner.py` runs one and compares the servers.
"""

import argparse
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from tests.differential.fuzz_generator import DATA_FAMILIES, Plan, StepGroup, plan
from tests.differential.fuzz_runner import SERVER_HANGS, Difference, Runner, format_step
from tests.servers import our_server, real_server

SERVER_OPTIONS = ("--proto-max-bulk-len", "1mb")  # so that a huge offset cannot exhaust memory
SHRINK_ATTEMPTS_MAX = 400


@dataclass(frozen=True)
class Finding:
    """A difference, and the smallest sequence that shows it."""

    plan: Plan
    kind: str
    text: str

    def __str__(self) -> str:
        protocols = " ".join(map(str, self.plan.protocols))
        lines = [f"seed {self.plan.seed}: {self.text}", f"  protocols of the clients: {protocols}"]
        lines += [f"  CONFIG SET {name} {value}" for name, value in self.plan.settings.items()]
        for atom in self.plan.atoms:
            for step in atom:
                wait = f"   (then {step.wait_ms} ms pass)" if step.wait_ms else ""
                lines.append(f"  {step.mark or ' '} {format_step(step)}{wait}")
        return "\n".join(lines)


def search(runner: Runner, sequence: Plan) -> Finding | None:
    """Run a sequence, and return the shrunk difference that it shows, or None."""
    difference = runner.run(sequence)
    if difference is None:
        return None
    if difference[0] == SERVER_HANGS:
        return Finding(sequence, *difference)
    return shrink(runner, sequence, difference)


def search_all(
    runner: Runner, plans: Iterable[Plan], seconds: float, findings_max: int = 5
) -> None:
    """Run sequences until time is up or enough differences are found, and print them."""
    deadline = time.monotonic() + seconds
    found = ran = 0
    for sequence in plans:
        if time.monotonic() > deadline or found >= findings_max:
            break
        finding = search(runner, sequence)
        ran += 1
        if finding is not None:
            found += 1
            print(finding, "\n", flush=True)  # noqa: T201 - command-line output
            if finding.kind == SERVER_HANGS:
                break
    print(f"{ran} sequences, {runner.calls} calls, {found} differences")  # noqa: T201


def shrink(runner: Runner, sequence: Plan, difference: Difference) -> Finding:
    """Return the smallest sequence found that shows the same kind of difference."""
    best = Finding(sequence, *difference)
    tries = 0

    def still_fails(candidate: Plan) -> bool:
        nonlocal best, tries
        tries += 1
        found = runner.run(candidate) if tries <= SHRINK_ATTEMPTS_MAX else None
        if found is None or found[0] != best.kind:
            return False
        best = Finding(candidate, *found)
        return True

    _shrink_step_groups(lambda atoms: still_fails(replace(sequence, atoms=atoms)), sequence.atoms)
    for name in list(sequence.settings):
        settings = {key: value for key, value in best.plan.settings.items() if key != name}
        still_fails(replace(best.plan, settings=settings))
    for index in range(len(best.plan.atoms)):
        _shrink_arguments(still_fails, best, index)
    return best


def _shrink_step_groups(
    still_fails: Callable[[tuple[StepGroup, ...]], bool], atoms: tuple[StepGroup, ...]
) -> None:
    """Remove halves, quarters, eighths and so on, as long as the difference remains."""
    size = max(len(atoms) // 2, 1)
    while size:
        at = 0
        while at < len(atoms):
            fewer = atoms[:at] + atoms[at + size :]
            if fewer and still_fails(fewer):
                atoms = fewer
            else:
                at += size
        size //= 2


def _shrink_arguments(still_fails: Callable[[Plan], bool], found: Finding, index: int) -> None:
    """Remove arguments from an atom that consists of a single call."""
    if len(found.plan.atoms[index]) > 1:
        return
    words = found.plan.atoms[index][0].words
    at = len(words) - 1
    while at > 0:
        fewer = words[:at] + words[at + 1 :]
        atoms = list(found.plan.atoms)
        atoms[index] = (replace(atoms[index][0], words=fewer),)
        if still_fails(replace(found.plan, atoms=tuple(atoms))):
            words = fewer
            found = Finding(replace(found.plan, atoms=tuple(atoms)), found.kind, found.text)
        at -= 1


def main() -> None:
    """Run the fuzzer from the command line."""
    parser = argparse.ArgumentParser(description="Search for differences from real Redis.")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--count", type=int, default=10**9, help="the number of seeds")
    parser.add_argument("--seconds", type=float, default=60, help="the time limit")
    parser.add_argument("--families", default="", help="comma-separated families to use")
    parser.add_argument("--without", default="", help="leave these families out")
    parser.add_argument("--findings", type=int, default=5, help="stop after this many")
    options = parser.parse_args()
    families = tuple(filter(None, options.families.split(",")))
    for name in filter(None, options.without.split(",")):
        DATA_FAMILIES.remove(name)
    with real_server(*SERVER_OPTIONS) as real, our_server(*SERVER_OPTIONS) as ours:
        runner = Runner(real, ours)
        seeds = range(options.seed, options.seed + options.count)
        plans = (plan(seed, families) for seed in seeds)
        search_all(runner, plans, options.seconds, options.findings)
        runner.close()


if __name__ == "__main__":
    main()
