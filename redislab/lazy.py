"""Import a package's public names on first use (PEP 562)."""

from collections.abc import Callable, Mapping
from importlib import import_module
from typing import Any


def lazy_exports(
    namespace: dict[str, Any],
    module_by_export: Mapping[str, str] | None = None,
    *,
    hide_internals: bool = False,
) -> tuple[Callable[[str], Any], Callable[[], list[str]]]:
    """Return the `__getattr__` and `__dir__` functions for a package.

    Args:
        namespace: The package's `globals()`, including `__all__`.
        module_by_export: The module that defines each lazy name, relative to the package. If None,
            the names in `__all__` are themselves submodules.
        hide_internals: Whether `dir()` lists only the names in `__all__`.
    """
    package = namespace["__name__"]

    def get_attribute(name: str) -> Any:
        """Import a public name; raise AttributeError for any other name."""
        try:
            if module_by_export is None:
                if name in namespace["__all__"]:
                    return import_module(f"{package}.{name}")
            elif name in module_by_export:
                return getattr(import_module(f"{package}.{module_by_export[name]}"), name)
        except AttributeError as error:
            # `from package import name` would take it for a missing name, and discard its cause.
            raise ImportError(f"importing {package}.{name} failed: {error}") from error
        raise AttributeError(f"module {package!r} has no attribute {name!r}")

    def list_names() -> list[str]:
        """List the package's names, imported or not."""
        return sorted({*namespace["__all__"], *(() if hide_internals else namespace)})

    return get_attribute, list_names
