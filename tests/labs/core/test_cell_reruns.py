"""Running a notebook cell again closes the labs of its earlier run."""

import pytest

from redislab import SingleLab
from redislab.labs.core import registry


def test_second_run_of_a_cell_closes_the_labs_of_the_first(monkeypatch):
    monkeypatch.setattr(registry, "_labs_by_cell", {})
    runs = [1]
    monkeypatch.setattr(registry, "_cell", lambda: ("cell", runs[-1]))
    with SingleLab() as first, SingleLab():
        assert first.client().ping()
        runs.append(2)
        with SingleLab() as second:
            assert second.client().ping()
            with pytest.raises(Exception, match="closed"):
                first.client().ping()
