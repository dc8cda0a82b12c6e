"""Generate a trace in which a few keys get most of the requests."""

from itertools import accumulate
from random import Random


def zipf_trace(requests: int, keys: int, zipf: float = 1.0, *, seed: int = 0) -> list[str]:
    """Return independent requests for "key:1" to "key:<keys>", of which "key:1" is the hottest.

    Args:
        requests: The length of the trace.
        keys: The number of keys to choose from.
        zipf: The skew. Key number n is requested in proportion to 1 / n**zipf, so 0 is uniform.
        seed: The seed for the random choices.

    Raises:
        ValueError: There are no keys, or a number is negative.
    """
    if keys < 1 or requests < 0 or not zipf >= 0:
        raise ValueError(
            f"keys must be at least 1, and requests and zipf at least 0: got {keys=}, {requests=}, "
            f"{zipf=}"
        )
    ranks = range(1, keys + 1)
    weights = list(accumulate(rank**-zipf for rank in ranks))
    return Random(seed).choices([f"key:{rank}" for rank in ranks], cum_weights=weights, k=requests)
