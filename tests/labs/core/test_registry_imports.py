"""A lab can be created while another thread imports IPython, as happens in the book build."""

import sys
from types import ModuleType

from redislab import SentinelLab


def test_lab_starts_while_ipython_is_partly_imported(monkeypatch):
    monkeypatch.setitem(sys.modules, "IPython", ModuleType("IPython"))
    with SentinelLab(replicas=1, sentinels=3, seed=1) as lab:
        assert lab.nodes
