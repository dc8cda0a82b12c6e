"""Parse the `--seeds` option of the command lines."""

SEEDS_MAX = 100_000


def parse_seeds(text: str) -> list[int]:
    """Parse a list of seeds such as "1..5,9"; raise ValueError if it is invalid or empty."""
    found: list[int] = []
    for part in text.split(","):
        first, dots, last = part.partition("..")
        try:
            seeds = range(int(first), int(last if dots else first) + 1)
        except ValueError:
            raise ValueError(
                f"--seeds: expected a form like 7, 1..1000 or 3,5,8, not {text!r}"
            ) from None
        if len(found) + seeds.stop - seeds.start > SEEDS_MAX:
            raise ValueError(f"--seeds: a run takes at most {SEEDS_MAX:,} seeds")
        found += seeds
    if not found:
        raise ValueError(f"--seeds: {text!r} contains no seeds")
    return found
