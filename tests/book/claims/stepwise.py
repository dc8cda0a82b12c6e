"""Run a lesson's function one Redis command or SQL statement at a time, in the order of a test."""

from functools import partial
from queue import SimpleQueue
from types import SimpleNamespace

STEP_SECONDS_MAX = 30  # a failed test takes no more steps


class Request:
    """Runs `function(cache, db, *arguments)` in a thread, and hands each step to the test's thread.

    Attributes:
        next: The step that `step` takes, or None once the function has ended.
    """

    def __init__(self, pool, function, cache, db, *arguments):
        self.db = db
        self._steps, self._replies = SimpleQueue(), SimpleQueue()
        self.future = pool.submit(function, _Cache(self, cache), _Database(self, db), *arguments)
        self.future.add_done_callback(lambda _: self._steps.put(None))
        self.next = self._steps.get(timeout=STEP_SECONDS_MAX)

    def call(self, run, *, writes=False, commits=False):
        """Wait in the request's thread until the test has called `run`, and return its result."""
        self._steps.put(SimpleNamespace(run=run, writes=writes, commits=commits))
        reply = self._replies.get(timeout=STEP_SECONDS_MAX)
        if isinstance(reply, Exception):
            raise reply
        return reply

    def step(self):
        try:
            self._replies.put(self.next.run())
        except Exception as error:  # the request raises it, and so does its future
            self._replies.put(error)
        self.next = self._steps.get(timeout=STEP_SECONDS_MAX)


class _Cache:
    def __init__(self, request, client):
        self._call, self._client = request.call, client

    def __getattr__(self, name):
        command = getattr(self._client, name)
        return lambda *args, **kwargs: self._call(partial(command, *args, **kwargs))


class _Database:
    def __init__(self, request, connection):
        self._call, self._connection = request.call, connection

    def execute(self, sql, values=()):
        return self._call(
            lambda: _Rows(self._connection.execute(sql, values)),
            writes=not sql.startswith("SELECT"),
        )

    def commit(self):
        self._call(self._connection.commit, commits=True)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self._call(partial(self._connection.__exit__, *error), commits=True)


class _Rows(list):
    def fetchall(self):
        return self

    def fetchone(self):
        return self[0]
