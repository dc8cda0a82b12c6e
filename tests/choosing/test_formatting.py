"""Figures as people read them, and settings as Redis reads them."""

import math

import pytest

from redislab.choosing.formatting import ANY, distinguishing_decimals, format_figure
from redislab.choosing.templates import parse_settings, timer_settings
from tests.choosing.samples import EXCESSES


@pytest.mark.parametrize(
    ("value", "unit", "text"),
    [
        (0.125, "money", "0.13"),
        (12.34, "money", "12.3"),
        (99.96, "money", "100"),
        (1234.5, "money", "1,235"),
        (1e6, "/s", "1 million requests a second"),
        (1, "s", "1 second"),
        (119, "s", "119 seconds"),
        (120, "s", "2 minutes"),
        (570, "s", "9.5 minutes"),
        (630, "s", "11 minutes"),
        (7200, "s", "2 hours"),
        (172_800, "s", "2 days"),
        (0.5, "GB/s", "500 MB/s"),
        (0.999, "GB", "1 GB"),
        (1000, "GB", "1 TB"),
        (1, "proxies", "1 proxy"),
        (1, "writes", "1 write"),
        (0, "writes", "0 writes"),
        (ANY, "writes", "any number of writes"),
        (math.inf, "servers", "infinitely many servers"),
    ],
)
def test_figure_is_formatted_with_its_unit(value, unit, text):
    assert format_figure(value, unit) == text


@pytest.mark.parametrize(("figure", "most", "unit", "texts"), EXCESSES)
def test_figure_over_its_limit_never_reads_like_the_limit(figure, most, unit, texts):
    decimals = distinguishing_decimals(figure, most, unit)
    assert [format_figure(each, unit, decimals) for each in (figure, most)] == texts


@pytest.mark.parametrize(("size", "text"), [(0.21, "3mb"), (0.1 + 0.2, "3mb"), (0.31, "4mb")])
def test_setting_is_rounded_up_except_for_float_error(size, text):
    line = {"set": "maxmemory", "to": "{size * 10}mb", "when": "cache"}
    (setting,) = parse_settings({"config": {"redis.conf": [line]}})
    assert (setting.value({"size": size}), setting.names()) == (text, {"size", "cache"})


def test_timers_are_in_milliseconds_except_for_the_replica_lag():
    figures = {"down": {"called": "down-after-milliseconds"}, "lag": {"called": "max-lag"}}
    settings = timer_settings({"figures": figures, "settings": ["down", "lag"]})
    assert [each.value({"down": 2, "lag": 2}) for each in settings] == ["2000", "2"]
