"""A fault that can't take effect on a dead node raises an error."""

import pytest

from redislab import SingleLab
from redislab.deployment import Faults


@pytest.mark.parametrize("fault", ["freeze", "cold_cache"])
def test_a_fault_on_a_dead_master_raises(fault):
    with SingleLab("sim") as lab:
        faults = Faults(lab)
        faults.crash()
        with pytest.raises(RuntimeError, match="is dead"):
            getattr(faults, fault)()
