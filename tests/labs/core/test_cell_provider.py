"""Without IPython, a callback tells the registry of open labs which notebook cell is running."""

import pytest

from redislab import SingleLab
from redislab.labs.core import registry


def test_second_run_of_a_cell_closes_the_labs_of_the_first(monkeypatch):
    monkeypatch.setattr(registry, "_cell_provider", None)
    monkeypatch.setattr(registry, "_labs_by_cell", {})
    runs = [1]
    registry.set_cell_provider(lambda: ("cell", runs[-1]))
    with SingleLab() as first, SingleLab():
        assert first.client().ping()
        runs.append(2)
        with SingleLab() as second:
            assert second.client().ping()
            with pytest.raises(Exception, match="closed"):
                first.client().ping()
