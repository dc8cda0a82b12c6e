"""Backward compatibility: keep the module, class and function names of earlier releases working.

`old_names.json` is the only place that knows an old name. It has two sections:

- `modules` maps an old import path to the current one.
- `names` maps a current module to its old names. A key is `Name`, `Class.attribute`,
  `function(keyword)` or `Class.method(keyword)`, where only the last part is old. The value is the
  current spelling of that part, or `module:Name` for a name that lives in another module.

`importer.py` serves the table through an import hook, which `redislab/__init__.py` installs. It
applies the aliases of `aliases.py` to a module as soon as that module has been executed. Old names
work without a warning, and `dir()` leaves them out, so they stay out of tab completion.
`dir()` of a class does so only if its metaclass is `HidesOldNames`, as for labs and views.

Reading, assigning, overriding and patching an old name all reach the current one, with two limits.
Replacing an old attribute on an existing class, rather than on an instance or in a subclass,
affects only code that uses the old name. And the package passes current keywords to an override.

To rename something that was released, add a row to the table.
"""

from redislab.compat.aliases import HidesOldNames, listeners, without_aliases
from redislab.compat.importer import install, table

__all__ = ["HidesOldNames", "install", "listeners", "table", "without_aliases"]
