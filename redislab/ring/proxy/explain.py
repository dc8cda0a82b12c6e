"""`redislab proxy --explain KEY`: show which server owns a key, and why."""

from random import Random

from redislab.ring.placement import Placement
from redislab.ring.proxy.settings import PoolConfig


def explain_key(pool: PoolConfig, key: bytes) -> str:
    """Return a report of how a pool places a key when all servers are live."""
    placement = Placement(
        pool.servers,
        hash=pool.hash,
        distribution=pool.distribution,
        hash_tag=pool.hash_tag,
        random=Random(),
    )
    explanation = placement.explain(key)
    lines = [
        f"pool {pool.name}: {len(pool.servers)} servers, distribution {pool.distribution}",
        f"  key     {_escape(key)}",
    ]
    if pool.distribution == "random":
        lines.append("  server  any; one is chosen at random for each request")
        return "\n".join(lines) + "\n"
    if explanation.hashed != key:
        lines.append(
            f"  hashed  {_escape(explanation.hashed)}, the part inside hash_tag {pool.hash_tag}"
        )
    if explanation.value is None:
        lines.append("  hash    none: the pool has only one server")
    else:
        lines.append(f"  hash    {explanation.value} (0x{explanation.value:08x}), {pool.hash}")
    if explanation.point is not None:
        meaning = (
            "the first point at or after the hash" if pool.distribution == "ketama" else "slot"
        )
        lines.append(f"  point   {explanation.point}, {meaning}")
    label = explanation.server.label.decode("utf-8", "replace")
    lines.append(f"  server  {explanation.server.address}, which is hashed as {label}")
    return "\n".join(lines) + "\n"


def _escape(data: bytes) -> str:
    """Decode bytes for display, escaping unprintable characters."""
    text = data.decode("utf-8", "backslashreplace")
    return "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)
