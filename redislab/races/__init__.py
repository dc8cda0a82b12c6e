"""Try every order in which the Redis commands of two or three requests can interleave.

```python
from redis import Redis
from redislab.deployment import Deployment
from redislab.races import find_race

with Deployment("single") as deployment:
    client = Redis.from_url(deployment.url)

    def count():
        client.set("visits", int(client.get("visits") or 0) + 1)

    print(find_race(deployment, count, count, check=lambda: client.get("visits") == b"2"))
```

Begin with `search.py`, which chooses the orders. `scheduler.py` runs one of them by holding
commands at the deployment's endpoint, while `actors.py` runs your code in threads. `commands.py`
classifies and formats commands, `mistakes.py` notices a search that proves nothing, and `result.py`
reports what was found. No client is patched, as `caching/interception.py` would do, because your
clients may be in another process or language.
"""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if TYPE_CHECKING:
    from redislab.races.result import Order, RaceResult
    from redislab.races.scheduler import Limits
    from redislab.races.search import find_race, find_race_async

__all__ = ["Limits", "Order", "RaceResult", "find_race", "find_race_async"]

_MODULE_BY_EXPORT = {
    "Limits": "scheduler",
    "Order": "result",
    "RaceResult": "result",
    "find_race": "search",
    "find_race_async": "search",
}

__getattr__, __dir__ = lazy_exports(globals(), _MODULE_BY_EXPORT)
