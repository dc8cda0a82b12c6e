"""Run in Pyodide: code that spins is interrupted, although there are no signals."""

import asyncio

from redislab import SingleLab
from redislab.caching import Application, ApplicationError, watchdog


async def correct(cache, db, key):
    return await db.read(key)


async def swallows(cache, db, key):
    while True:
        try:
            while True:
                pass
        except BaseException:
            continue


async def spins(cache, db, key):
    while True:
        pass


async def swallows_while_yielding(cache, db, key):
    while True:
        try:
            await asyncio.sleep(0)
        except BaseException:
            continue


def outcome(get):
    """Return the start of the error that a function causes, or its number of failures."""
    with SingleLab() as lab:
        app = Application(lab, get)
        try:
            return len(app.run(1).failures)
        except ApplicationError as error:
            app.deploy(correct)
            assert not app.run(0.2).failures
            return str(error).partition(" in line ")[0]


suspended = swallows_while_yielding(None, None, "key")
suspended.send(None)
watchdog.force_close(suspended)
assert suspended.cr_frame is None

watchdog.SPIN_SECONDS = 0.5
OUTCOMES = {each.__name__: outcome(each) for each in [spins, swallows, swallows_while_yielding]}
