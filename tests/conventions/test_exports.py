"""Importing a submodule does not shadow a public name of its package."""

import importlib
import pkgutil
from types import ModuleType

import redislab


def test_no_submodule_replaces_a_public_name():
    found = pkgutil.walk_packages(redislab.__path__, "redislab.")
    packages = [
        redislab,
        *(importlib.import_module(module_info.name) for module_info in found if module_info.ispkg),
    ]
    clashes = [
        (package, module.name)
        for package in packages
        for module in pkgutil.iter_modules(package.__path__)
        if module.name in getattr(package, "_HOMES", ())
    ]
    assert clashes
    for package, name in clashes:
        module = importlib.import_module(f"{package.__name__}.{name}")
        public = getattr(package, name)
        assert not isinstance(public, ModuleType), module
        assert callable(public)


def test_the_failover_module_stays_reachable_as_an_attribute():
    module = importlib.import_module("redislab.views.lessons.failover_demo")
    assert redislab.views.lessons.failover_demo.record_failover is module.record_failover
