"""Warn that Lua is missing, because libraries often swallow the server's own error."""

from importlib.util import find_spec


def missing_lua(world: str) -> str:
    """Return the warning if this world's servers can't run scripts, and otherwise ""."""
    if world != "redis" and find_spec("lupa") is None:
        return "Lua scripts will fail, and so will most locks and Celery: pip install lupa"
    return ""
