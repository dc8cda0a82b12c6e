"""No procedure in the book loses an acknowledged write without saying so, however slow you are.

These runs are simulated; `test_real_servers.py` has the others.
"""

import re

import pytest

from tests.conventions.source_files import ROOT
from tests.procedures.harness import MARK, PAUSES, marked_passages, scripted_procedures
from tests.tiers import sweep

PROCEDURES = scripted_procedures()


def test_every_marked_procedure_has_a_script_and_states_its_risk():
    passages = marked_passages()
    assert {name for name, _ in passages} == set(PROCEDURES)
    assert [name for name, text in passages if PROCEDURES[name].warning not in text] == []


def test_ci_runs_every_procedure_and_one_of_each_module_on_a_real_server():
    assert [name for name, x in PROCEDURES.items() if not x.in_ci and "sim" not in x.worlds] == []
    on_real_servers = {each.script.__module__ for each in PROCEDURES.values() if each.in_ci}
    assert on_real_servers == {each.script.__module__ for each in PROCEDURES.values()}


def test_the_runbooks_page_links_to_the_steps_of_every_procedure():
    index = (ROOT / "book/runbooks.md").read_text(encoding="utf-8")
    linked = set()
    for page in ROOT.glob("book/runbooks-*.md"):
        for section in page.read_text(encoding="utf-8").split("\n## "):
            anchor = "-".join(re.findall(r"[\w-]+", section.partition("\n")[0].lower()))
            if f"]({page.name}#{anchor})" in index:
                linked.update(MARK.findall(section))
    assert linked == set(PROCEDURES)


@pytest.mark.end_to_end
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("pause", sweep(PAUSES, always=[10]))
@pytest.mark.parametrize("name", [name for name, x in PROCEDURES.items() if "sim" in x.worlds])
def test_procedure_loses_no_write_unless_the_book_warns_of_it(name, pause, record_property):
    record_property("outcome", repr(PROCEDURES[name].check("sim", pause)))
