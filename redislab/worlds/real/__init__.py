"""The `live` and `redis` worlds, which use real time and real sockets. Start with `world.py`."""
