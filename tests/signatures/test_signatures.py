"""A user's function may name a type that is imported only under `TYPE_CHECKING`."""

import re

from book.alive.completion import complete
from redislab import SingleLab
from redislab.caching import Application, Arrival
from redislab.incidents.loading import load_incident
from redislab.incidents.mistakes import _checked
from redislab.lessons.caching._locating import call_and_locate
from redislab.races.search import _takes_argument
from tests.conventions.source_files import project_files, relative_name
from tests.incidents.test_guide import SOURCE

USER_SOURCE = """
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from decimal import Decimal

async def get(cache: Decimal, db, key) -> Decimal | None:
    return await db.read(key)

def double(price: Decimal) -> list[Decimal]:
    return 2 * price

class Shop:
    @property
    def total(self) -> Decimal: ...
"""
USER = {"__name__": "user"}
exec(USER_SOURCE, USER)

# They read only the signatures of redislab's own classes and methods.
OWN_SIGNATURES = {
    "redislab/signatures.py",
    "redislab/deployment/topologies.py",
    "redislab/labs/core/arguments.py",
    "redislab/labs/core/faults/faults.py",
    "redislab/labs/scenarios/kinds.py",
    "redislab/labs/scenarios/options.py",
    "redislab/worlds/__init__.py",
}


def test_everything_else_reads_signatures_through_the_helper():
    paths = [*project_files(".py", under="redislab"), *project_files(".py", under="book/alive")]
    direct = [x for x in paths if re.search(r"\bsignature\(", x.read_text(encoding="utf-8"))]
    assert set(map(relative_name, direct)) == OWN_SIGNATURES


def test_an_application_and_a_checker_run_the_function():
    with SingleLab("sim") as lab:
        app = Application(lab, USER["get"])
        app.play([Arrival(0, "get", "product:1")])
        assert len(app.database.queries) == 1
        assert call_and_locate(lab, USER["double"], 2)[0] == 4


def test_a_race_passes_it_an_argument():
    assert _takes_argument(USER["double"])


def test_an_incident_calls_it(tmp_path):
    (tmp_path / "leak.py").write_text(SOURCE, encoding="utf-8")
    assert _checked(load_incident(str(tmp_path / "leak.py")), "helper", USER["double"])(2) == 4


def test_the_editor_completes_its_parameters():
    assert [each["label"] for each in complete(USER, "double(pric")[1]] == ["price="]
    assert complete(USER | {"shop": USER["Shop"]()}, "shop.total.")[1] == []
