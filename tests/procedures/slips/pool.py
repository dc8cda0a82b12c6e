"""Drills for the functions that delete keys of a twemproxy pool."""

from contextlib import contextmanager
from subprocess import CompletedProcess

from tests.book.stack.deployment import ADMIN_PASSWORD
from tests.book.stack.pools import (
    PROXY,
    addresses,
    contents,
    edit_pool,
    fill,
    run,
    started_pool,
    wrong_keys,
)
from tests.procedures.slips.drill import Drill


class PoolScene:
    """A call on one host. `wrong` has the value of an argument for each slip that fits it."""

    def __init__(self, pool, function, right, wrong, host=PROXY, **variables):
        self.pool, self.right = pool, right
        self._function, self._wrong, self._host, self._variables = function, wrong, host, variables

    def mistyped(self, argument, slip):
        return self._wrong.get((argument, slip))

    def run(self, arguments):
        call = " ".join([self._function, *(f'"${name}"' for name in arguments)])
        result = run(self.pool, call, host=self._host, **arguments, **self._variables)
        return CompletedProcess(call, result.status, result.output, "")

    def state(self):
        return contents(self.pool)

    def finish(self):
        return wrong_keys(self.pool)


@contextmanager
def stale_cache(folder):
    with started_pool(folder) as pool:
        fill(pool)
        edit_pool(pool, ".* shard-2\n", "")
        fill(pool)
        right, wrong = addresses(pool, 22), {("STALE", "another node"): addresses(pool, 21)}
        login = {"ADMIN_USER": "admin", "ADMIN_PASSWORD": ADMIN_PASSWORD}
        yield PoolScene(pool, "pool_flush", {"STALE": right}, wrong, **login)


DRILLS = {"pool_flush": Drill(stale_cache)}
