"""List every test with its tier, as JSON: `python -m tests.inventory FILE`."""

import json
import sys
from pathlib import Path

import pytest


class Inventory:
    """A pytest plugin that describes the collected tests."""

    def __init__(self):
        self.cases = []

    def pytest_collection_finish(self, session):
        from tests.tiers import tier_of  # pytest has to import its plugins first

        for item in session.items:
            self.cases.append({"test": item.nodeid, "tier": tier_of(item)})


if __name__ == "__main__":
    inventory = Inventory()
    exit_code = pytest.main(["--collect-only", "-qqq", "tests"], plugins=[inventory])
    Path(sys.argv[1]).write_text(json.dumps(inventory.cases), encoding="utf-8")
    sys.exit(exit_code)
