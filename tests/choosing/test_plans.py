"""Tests of `choose()` with the simplified rules, on which exercise sheet 6 depends."""

import json

import numpy as np
import pytest

from redislab.choosing import RULES, choose
from redislab.choosing.formatting import ANY, format_figure

ZHIHU_REQUIREMENTS = {
    "data_gb": 40_000,
    "data_year_gb": 40_000,
    "reads": 18e6,
    "writes": 2e6,
    "value_bytes": 1000,
    "budget": 1e6,
}


def test_default_needs_fit_only_sentinel():
    plans = choose()
    assert plans.fits == ["sentinel"]
    assert plans["sentinel"]["servers"] == 3
    assert plans["single"].ruled_out.startswith("An outage would last 16 minutes.")
    assert [plan.lesson for plan in plans.plans] == ["2.3", "3.1", "", "1.2", "5.4"]
    # The outage is `down-after-milliseconds` plus two seconds, as in lesson 3.2.
    assert plans["sentinel"]["down_s"] == plans["sentinel"].settings["down-after-milliseconds"] + 2


def test_down_after_is_derived_from_the_allowed_outage():
    for allowed, down_after in ((10, 8), (60, 30), (4, 2)):
        plan = choose(outage_s=allowed)["sentinel"]
        assert plan.settings["down-after-milliseconds"] == down_after
        assert plan["down_s"] <= allowed
    hasty = choose(outage_s=3)["sentinel"]
    assert hasty.ruled_out == "An outage would last 4 seconds. You allow 3 seconds."


def test_no_mode_keeps_every_acknowledged_write():
    none = choose(lost_writes=0, outage_s=86_400, budget=1e6)
    assert none.fits == []
    assert all("would be lost. You allow 0 writes" in plan.ruled_out for plan in none.plans)


def test_zhihu_workload_exceeds_the_cluster_limit_and_fits_a_proxy_only_as_a_cache():
    cache = choose(ZHIHU_REQUIREMENTS, lost_writes=ANY)
    assert cache.fits == ["proxy"]
    assert "The specification suggests about 1,000 nodes at most." in cache["cluster"].ruled_out
    assert choose(ZHIHU_REQUIREMENTS, lost_writes=1e5).fits == []


def test_replicas_scale_reads_but_not_writes():
    more = choose(reads=100_000, writes=1000, on_call=3, outage_s=3600, budget=1e5)
    # 43,000 requests at 57% are 24,510, of which 1,000 are writes: five servers for the reads.
    assert more["replicas"]["replicas"] == 5
    assert more["replicas"].fits
    busy = choose(data_year_gb=1, reads=0.1, writes=30_000, outage_s=3600)
    assert busy["replicas"].ruled_out == (
        "One server would get 30,000 requests a second. It can do 24,510 requests a second."
    )


def test_invalid_needs_and_unknown_names_are_rejected():
    assert choose(writes=np.int64(50)).needs["writes"] == 50
    with pytest.raises(TypeError, match=r"unknown requirement 'write'.* did you mean 'writes"):
        choose(write=5)
    with pytest.raises(TypeError, match="writes must be a number of /s, not None"):
        choose(writes=None)
    with pytest.raises(ValueError, match=r"data_gb \(data now\) must be positive, not -1"):
        choose(data_gb=-1)
    with pytest.raises(KeyError, match="did you mean 'cluster'"):
        choose()["clusters"]
    with pytest.raises(KeyError, match="did you mean 'servers'"):
        choose()["cluster"]["server"]


def test_a_choice_is_plain_data():
    plain = json.loads(json.dumps(choose().to_plain()))
    assert [plan["mode"] for plan in plain["plans"]] == list(RULES.modes)
    assert "Sentinel" in str(choose())
    assert "<td>Sentinel</td>" in choose()._repr_html_()


@pytest.mark.parametrize(
    ("figure", "unit", "words"),
    [
        (900, "s", "15 minutes"),
        (90, "s", "90 seconds"),
        (1, "s", "1 second"),
        (100_000, "s", "28 hours"),
        (0.05, "GB", "50 MB"),
        (43_600, "GB", "43.6 TB"),
        (2e7, "/s", "20 million requests a second"),
        (1, "people", "1 person"),
        (1, "writes", "1 write"),
        (ANY, "writes", "any number of writes"),
    ],
)
def test_figures_are_formatted_with_their_units(figure, unit, words):
    assert format_figure(figure, unit) == words
