"""The module spec of an old path, which `python -m` relies on."""

from importlib.util import find_spec

import pytest

from redislab.compat import importer

pytestmark = pytest.mark.old_names


def test_moved_module_has_the_file_and_code_of_the_current_one():
    old = "redislab.chaos.draw"
    current = find_spec(importer.table().modules[old])
    # `find_spec(old)` would take the spec from `sys.modules` if another test has imported it.
    spec = importer._Finder(importer.table()).find_spec(old)
    assert (spec.name, spec.origin) == (old, current.origin)
    assert spec.loader.get_code(old).co_filename == current.origin
