"""An HDR histogram of latencies, with buckets whose width grows with the value.

A latency of 80 µs and one of 3 s fit in the same histogram with the same relative error, at most
one in `10 ** digits`, and empty buckets cost nothing. Percentiles of merged histograms are correct,
unlike averages of percentiles, so windows, processes and runs are merged by adding counts.

The bucket layout is HdrHistogram's (Gil Tene), and so are the two iterations that redis-benchmark
prints: by percentile, halving the distance to 100% at each step, and by value in steps of 0.1 ms.
redis-benchmark uses a lowest discernible value of 10 µs, which gives 8 µs buckets; `rebinned`
converts a finer histogram to that layout exactly.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate
from typing import Any

# The maximum precision of a histogram, in significant decimal digits.
MAX_DIGITS = 5


@dataclass(frozen=True)
class Step:
    """One step of an iteration over a histogram.

    Attributes:
        percentile: The percentage of values up to this step.
        value_us: The highest value in this step's bucket, in µs.
        cumulative: The number of values at or below it.
    """

    percentile: float
    value_us: int
    cumulative: int


@dataclass(frozen=True)
class Histogram:
    """Counts of latencies in µs.

    Attributes:
        counts: (lowest value of the bucket in µs, count) pairs, ascending, without empty buckets.
        digits: The number of significant decimal digits, 1 to 5.
        lowest_us: The resolution near zero in µs, rounded down to a power of two.
    """

    counts: tuple[tuple[int, int], ...] = ()
    digits: int = 3
    lowest_us: int = 1

    @classmethod
    def of(cls, values_us: Iterable[int], digits: int = 3, lowest_us: int = 1) -> Histogram:
        """Build a histogram from individual values."""
        raw: dict[int, int] = {}
        for value in values_us:
            raw[value] = raw.get(value, 0) + 1
        return cls.from_counts(raw, digits, lowest_us)

    @classmethod
    def from_counts(cls, raw: Mapping[int, int], digits: int = 3, lowest_us: int = 1) -> Histogram:
        """Build a histogram from a mapping of values in µs to counts.

        Raises:
            ValueError: If digits is not 1 to 5, lowest_us is not positive, or a value is negative.
        """
        if not 1 <= digits <= MAX_DIGITS:
            raise ValueError(f"digits must be 1 to {MAX_DIGITS}, not {digits}")
        if lowest_us < 1:
            raise ValueError(f"lowest_us must be positive, not {lowest_us}")
        if raw and min(raw) < 0:
            raise ValueError("a latency cannot be negative")
        layout = cls((), digits, lowest_us)
        bits, floor = layout._precision_bits, layout._min_shift
        bins: dict[int, int] = {}
        for value, count in raw.items():
            shift = max(floor, value.bit_length() - bits)
            start = value >> shift << shift
            bins[start] = bins.get(start, 0) + count
        return cls(tuple(sorted(bins.items())), digits, lowest_us)

    def __add__(self, other: Histogram) -> Histogram:
        """Return the merged histogram, in this histogram's layout."""
        merged = dict(self.counts)
        for value, count in other.counts:
            merged[value] = merged.get(value, 0) + count
        return Histogram.from_counts(merged, self.digits, self.lowest_us)

    def rebinned(self, digits: int, lowest_us: int) -> Histogram:
        """Convert to a coarser layout; exact if each new bucket is a union of old ones."""
        return Histogram.from_counts(dict(self.counts), digits, lowest_us)

    @cached_property
    def total(self) -> int:
        """The number of values."""
        return sum(count for _, count in self.counts)

    @property
    def min_us(self) -> int:
        """The smallest value: the lower end of its bucket, in µs; 0 if there is none."""
        return self.counts[0][0] if self.counts else 0

    @property
    def max_us(self) -> int:
        """The greatest value: the upper end of its bucket, in µs; 0 if there is none."""
        return self.highest_equivalent(self.counts[-1][0]) if self.counts else 0

    @cached_property
    def mean_us(self) -> float:
        """The mean of the buckets' middles, in µs; 0.0 if there is no value."""
        if not self.counts:
            return 0.0
        weighted_sum = sum(
            count * (start + ((1 << self._bucket_shift(start)) >> 1))
            for start, count in self.counts
        )
        return weighted_sum / self.total

    def percentile_us(self, percentile: float) -> int:
        """Return the value at a percentile (0 to 100), in µs.

        Returns:
            The upper end of the bucket (its lower end for percentile 0); 0 if there is no value.
        """
        if not self.counts:
            return 0
        rank = max(1, int(min(percentile, 100.0) / 100.0 * self.total + 0.5))
        for (start, _), cumulative in zip(self.counts, self._cumulative_counts, strict=True):
            if cumulative >= rank:
                return start if percentile == 0.0 else self.highest_equivalent(start)
        return self.max_us

    def count_below(self, value_us: int) -> int:
        """Return the number of values in buckets that begin below `value_us`."""
        return sum(count for start, count in self.counts if start < value_us)

    def by_percentile(self) -> Iterator[Step]:
        """Iterate toward 100%, halving the remaining distance at each step, and end at 100%."""
        target = 0.0
        for (start, _), cumulative in zip(self.counts, self._cumulative_counts, strict=True):
            highest = self.highest_equivalent(start)
            share = 100.0 * cumulative / self.total
            while target <= share:
                yield Step(target, highest, cumulative)
                target += 100.0 / 2 ** ((int(100.0 / (100.0 - target))).bit_length())
                if cumulative == self.total:
                    yield Step(100.0, highest, cumulative)
                    return

    def by_value(self, step_us: int, coarse_after_us: int, coarse_step_us: int) -> Iterator[Step]:
        """Iterate in steps of `step_us`, and of `coarse_step_us` beyond `coarse_after_us`."""
        level, value, seen, passed = step_us, 0, 0, 0
        while True:
            level_start = self._bucket_start(level)
            if passed >= self.total and value + (1 << self._bucket_shift(value)) <= level_start:
                return
            value = max(value, level_start)
            while seen < len(self.counts) and self.counts[seen][0] <= value:
                passed += self.counts[seen][1]
                seen += 1
            highest = self.highest_equivalent(value)
            yield Step(100.0 * passed / self.total if self.total else 0.0, highest, passed)
            level += step_us
            if highest > coarse_after_us:
                step_us = coarse_step_us

    def highest_equivalent(self, value_us: int) -> int:
        """Return the upper end, in µs, of the bucket that holds a value."""
        shift = self._bucket_shift(value_us)
        return (value_us >> shift << shift) + (1 << shift) - 1

    def to_dict(self) -> dict[str, Any]:
        """Return JSON-compatible data that `from_dict` accepts."""
        return {
            "digits": self.digits,
            "lowest_us": self.lowest_us,
            "counts": [list(pair) for pair in self.counts],
        }

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Histogram:
        """Build a histogram from the output of `to_dict`.

        Raises:
            KeyError: If a key is missing.
        """
        counts = tuple((int(start), int(count)) for start, count in data["counts"])
        return cls(counts, int(data["digits"]), int(data["lowest_us"]))

    @property
    def _precision_bits(self) -> int:
        # The first power of two that holds 2 * 10 ** digits distinct values.
        return (2 * int(10**self.digits) - 1).bit_length()

    @property
    def _min_shift(self) -> int:
        """The base-2 logarithm of the narrowest bucket's width."""
        return self.lowest_us.bit_length() - 1

    def _bucket_shift(self, value_us: int) -> int:
        """Return the base-2 logarithm of the width of the bucket that holds a value."""
        return max(self._min_shift, value_us.bit_length() - self._precision_bits)

    def _bucket_start(self, value_us: int) -> int:
        shift = self._bucket_shift(value_us)
        return value_us >> shift << shift

    @cached_property
    def _cumulative_counts(self) -> tuple[int, ...]:
        return tuple(accumulate(count for _, count in self.counts))
