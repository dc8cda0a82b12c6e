"""A lab on real sockets with one stable URL, for applications that know nothing of redislab.

```python
from redis import Redis
from redislab.deployment import Deployment

with Deployment() as deployment:
    client = Redis.from_url(deployment.url)
    client.set("greeting", "hello")
    deployment.faults.failover()
    print(client.get("greeting"))
```

Begin with `deployment.py`. Its URL belongs to `worlds/real/endpoint.py`, which outlives the
labs behind it, and its faults are the lab's own (`labs/core/faults`). `access.py` has TLS and
users, `baseline.py` the reset between tests, `kept_keys.py` and `kept_code.py` what a reset puts
back, and `evidence.py` the check that a fault arrived. `command.py` is `redislab up`, which takes
faults on the port in `control.py`. `incident_game.py` is `redislab up --incident`, and
`incident_trials.py` is `redislab incident-test`.
"""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if TYPE_CHECKING:
    from redislab.deployment.deployment import Addresses, Deployment, Fault, FaultCounts, Faults

__all__ = ["Addresses", "Deployment", "Fault", "FaultCounts", "Faults"]

_MODULE_BY_EXPORT = {
    "Addresses": "deployment",
    "Deployment": "deployment",
    "Fault": "deployment",
    "FaultCounts": "deployment",
    "Faults": "deployment",
}

__getattr__, __dir__ = lazy_exports(globals(), _MODULE_BY_EXPORT)
