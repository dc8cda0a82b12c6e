"""The book's incidents, one in each file of this package.

Their texts go through `tr`, except for the docstrings of drills, fixes and shortcuts, which
`book/tools/generated/incidents.py` lists for the catalogs.
"""

import pkgutil
from importlib import import_module

from redislab.i18n import tr_noop
from redislab.incidents.incident import Incident, incident_in
from redislab.labs.core.refusals import translated_refusal


def incidents() -> dict[str, type[Incident]]:
    """Return the book's incidents by name, in the order of the lessons that they build on."""
    modules = [import_module(f"{__name__}.{each.name}") for each in pkgutil.iter_modules(__path__)]
    found = sorted(map(incident_in, modules), key=lambda each: (each.lesson, each.name))
    return {each.name: each for each in found}


def find_incident(name: str) -> type[Incident]:
    """Return one of the book's incidents.

    Raises:
        ValueError: There is none of this name.
    """
    available = incidents()
    if name not in available:
        message = tr_noop("no incident {name!r}; available: {names}")
        raise translated_refusal(ValueError, message, name=name, names=", ".join(available))
    return available[name]
