"""The guide's table of a lab's methods and `lab.faults` matches the code."""

import inspect
import re

from redislab import labs
from redislab.deployment import Faults
from tests.conventions.source_files import ROOT

GUIDE = (ROOT / "book/use-the-package.md").read_text(encoding="utf-8")
PAIRS = re.findall(r"^\| `(\w+)[^`]*` \| `(\w+)[^`]*` \|", GUIDE, re.MULTILINE)
LAB_CLASSES = [getattr(labs, name) for name in labs.__all__ if name.endswith("Lab")]


def test_the_table_has_every_method_name_that_both_use():
    methods = {name for name, _ in inspect.getmembers(Faults, inspect.isfunction) if name[0] != "_"}
    shared = {name for name in methods for cls in LAB_CLASSES if hasattr(cls, name)}
    assert shared == {own for own, fault in PAIRS if own == fault}
