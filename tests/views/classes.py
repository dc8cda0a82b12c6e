"""Find the package's view and watch classes, for tests that cover them all."""

import pkgutil
from importlib import import_module

import redislab


def our_subclasses(base):
    """Return every class in the package that inherits from `base`."""
    for module in pkgutil.walk_packages(redislab.__path__, "redislab."):
        if not module.name.endswith("__main__"):
            import_module(module.name)
    return {each for each in _descendants(base) if each.__module__.startswith("redislab.")}


def _descendants(kind):
    return {each for child in kind.__subclasses__() for each in (child, *_descendants(child))}
