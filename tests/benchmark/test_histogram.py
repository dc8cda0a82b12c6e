"""The histogram matches exact statistics within its configured precision."""

from random import Random

import pytest

from redislab.benchmark import Histogram

PERCENTILES = (1.0, 25.0, 50.0, 90.0, 99.0, 99.9, 100.0)


def _lognormal_samples(seed: int) -> list[int]:
    random = Random(seed)
    return [int(random.lognormvariate(6, 2)) for _ in range(5000)]


@pytest.mark.parametrize("digits", [1, 2, 3, 4])
def test_percentiles_are_accurate_to_the_configured_significant_digits(digits: int) -> None:
    values = sorted(_lognormal_samples(digits))
    histogram = Histogram.of(values, digits)
    assert histogram.total == len(values)
    for percentile in PERCENTILES:
        exact = values[max(1, int(percentile / 100 * len(values) + 0.5)) - 1]
        found = histogram.percentile_us(percentile)
        assert exact <= found <= exact * (1 + 10**-digits) + 1


def test_small_values_are_exact() -> None:
    values = [value % 2000 for value in _lognormal_samples(1)]
    histogram = Histogram.of(values)
    assert histogram.min_us == min(values)
    assert histogram.max_us == max(values)
    assert histogram.mean_us == pytest.approx(sum(values) / len(values))


def test_adding_histograms_is_adding_their_values() -> None:
    one, other = _lognormal_samples(1), _lognormal_samples(2)
    assert Histogram.of(one) + Histogram.of(other) == Histogram.of(one + other)


def test_rebinning_equals_building_the_coarser_histogram() -> None:
    values = _lognormal_samples(3)
    assert Histogram.of(values).rebinned(3, 10) == Histogram.of(values, 3, 10)


def test_iterations_end_at_the_total_count() -> None:
    histogram = Histogram.of(_lognormal_samples(4), 3, 10)
    by_percentile = list(histogram.by_percentile())
    by_value = list(histogram.by_value(100, 2000, 1000))
    assert by_percentile[0].percentile == 0.0
    assert by_percentile[-1].percentile == 100.0
    assert by_percentile[-1].cumulative == by_value[-1].cumulative == histogram.total
    shares = [step.percentile for step in by_percentile]
    assert shares == sorted(shares)


def test_round_trip_through_plain_data() -> None:
    histogram = Histogram.of(_lognormal_samples(5))
    assert Histogram.from_dict(histogram.to_dict()) == histogram


def test_invalid_digits_and_negative_values_are_rejected() -> None:
    with pytest.raises(ValueError, match="digits"):
        Histogram.of([1], 9)
    with pytest.raises(ValueError, match="negative"):
        Histogram.of([-1])


def test_percentile_is_the_value_at_the_nearest_rank() -> None:
    histogram = Histogram.of([10, 20, 30])
    expected = {0: 10, 1: 10, 49: 10, 50: 20, 83: 20, 84: 30, 100: 30, 200: 30}
    assert {each: histogram.percentile_us(each) for each in expected} == expected
    assert [histogram.count_below(each) for each in (10, 11, 30, 31)] == [0, 1, 2, 3]


def test_statistics_use_the_ends_and_the_middle_of_a_bucket() -> None:
    wide, empty = Histogram.of([19], lowest_us=10), Histogram()  # the bucket is 16 to 23
    for histogram, expected in ((wide, (16, 16, 20, 23, 23)), (empty, (0, 0, 0, 0, 0))):
        lowest, median = histogram.percentile_us(0), histogram.percentile_us(50)
        assert (histogram.min_us, lowest, histogram.mean_us, median, histogram.max_us) == expected


def test_percentile_steps_halve_the_distance_to_100() -> None:
    steps = [(each.percentile, each.value_us) for each in Histogram.of(range(1, 9)).by_percentile()]
    assert steps == [(0, 1), (50, 4), (75, 6), (87.5, 7), (93.75, 8), (100, 8)]
