"""No procedure in the book loses an acknowledged write without saying so, however slow you are.

These runs are simulated; `test_real_servers.py` has the others.
"""

import pytest

from tests.procedures.harness import PAUSES, marked_passages, scripted_procedures
from tests.tiers import sweep

PROCEDURES = scripted_procedures()


def test_every_marked_procedure_has_a_script_and_states_its_risk():
    passages = marked_passages()
    assert {name for name, _ in passages} == set(PROCEDURES)
    assert [name for name, text in passages if PROCEDURES[name].warning not in text] == []


@pytest.mark.end_to_end
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("pause", sweep(PAUSES, always=[10]))
@pytest.mark.parametrize("name", [name for name, x in PROCEDURES.items() if "sim" in x.worlds])
def test_procedure_loses_no_write_unless_the_book_warns_of_it(name, pause, record_property):
    record_property("writes", repr(PROCEDURES[name].check("sim", pause)))
