"""The claims of the stepper, and of the views of eviction and a cache's size."""

import re
from contextlib import closing
from functools import cache

from redislab.views import EvictionView


@cache
def dip_of_a_lone_scan(policy, room):
    """Return the points of hit rate that a scan costs a warm cache, in a run with nothing else."""
    with closing(EvictionView(policy, room)) as view:
        view.run_for(10)
        before = view.hit_rate
        view.scan()
        view.run_for(4)
        return 100 * (before - view.hit_rate)


def reference_dip(f, policy):
    return dip_of_a_lone_scan(policy, f.view._room)


def has_earlier_action(f):
    steps = f.view.script.steps
    return len(steps) > 1 or steps[0]["at"] < 4  # the cache is still filling


def kettle_prices(f):
    """Return the price that the last frame's pages started with, and the database's price."""
    state = f.view.recorder.last.state
    texts = (state["trails"][0][1][0][0], state["holds"]["database"][0])
    return tuple(int(text.rpartition("$")[2]) for text in texts)


def stale_pages(f):
    trails = f.view.recorder.last.state["trails"]
    old, _ = kettle_prices(f)
    return sum(places[-1][0].endswith(f"Kettle ${old}") for _, places in trails)


STEPPER = {
    "price changes from \\$# to \\$#": lambda f, old, new: kettle_prices(f) == (old, new),
    "# other pages contain the kettle": lambda f, count: stale_pages(f) == count,
    "No page is stale, and the lamp's page is still cached": lambda f: stale_pages(f) == 0,
    "The database has a price of (\\S+),": lambda f, price: f.view.stepper.stored == price,
    "writes (\\S+) to the database": lambda f, price: f.view.stepper.stored == price,
    "The cache says (.*) and the database (\\S+),": lambda f, cached, stored: (
        f.view.stepper.cached().value[:40] == str(cached) != stored == f.view.stepper.stored
    ),
    "The order of the commands: (.*?)\\.": lambda f, order: (
        order.split(", ") == [each.actor for each in f.view.run.steps if each.target]
    ),
    "sets the price to \\$#": lambda f, price: f.view.price == price,
    "The (old|new) worker still shows \\$#": lambda f, age, price: (
        f.view.copies["v1 key" if age == "old" else "v2 key"] == price != f.view.price
    ),
    "Every customer sees \\$#": lambda f, price: all(
        f.view.copies[key] == price == f.view.price
        for key in ("v1 key", "v2 key")[: 1 + f.view.is_deployed]
    ),
    "Oversold: the stock was #": lambda f, stock: len(f.view.run.data["orders"]) > stock,
    "The cache agrees": lambda f: f.view.stepper.cached().value == f.view.stepper.stored,
    "(?:caches|finds) (\\S+)(?:\\.| in the cache)": lambda f, value: (
        f.view.stepper.cached().value == value
    ),
    "gets (\\S+) from the database": lambda f, value: any(
        step.arguments[0] == "read" and step.result and step.result[0] == value
        for request in f.view.stepper.latest.values()
        for step in request.steps
    ),
    "so (\\S+) isn't cached": lambda f, _: "lease" in f.view.script.init_args["strategy"],
    "which makes # stale reads": lambda f, count: (
        count == sum(bool(x.stale) for x in f.view.stepper.app.requests)
    ),
    "[Tt]he cache is empty(?:, so it holds nothing stale)?": lambda f: (
        f.view.stepper.cached().value is None
    ),
    "gets \\S+, a stale read": lambda f: any(x.stale for x in f.view.stepper.latest.values()),
    "Press “(.*)” under Explore": lambda f, label: (
        label.lower() in f.view.panel and label.lower() not in f.view.featured
    ),
    "^A read returned .*": lambda f: f.view.interleaving.summary.startswith("A read returned"),
}

EVICTION = {
    "pushes out another one": lambda f: f.now.node.info["maxmemory_policy"].startswith("allkeys"),
    "memory is full, ([a-z-]+) (?:frees|evicts)": lambda f, name: (
        f.now.node.info["maxmemory_policy"] == name
    ),
    "too low even for an empty cache": lambda f: not f.lab.client().dbsize(),
    "reads # other keys": lambda f, count: 0 < f.view._scan_end - f.view._scanned <= count,
    "Under ([a-z-]+), keys that nobody": lambda f, policy: reference_dip(f, policy) > 0,
    "Under ([a-z-]+), the hit rate was": lambda f, policy: reference_dip(f, policy) < 25,
    "still recovering from an earlier action": has_earlier_action,
    "hit rate (?:fell from|was) #%.*? #%": lambda f, before, lowest: (
        f.view._scanned and before >= lowest
    ),
}

CACHE_SIZE = {
    "Requests: #\\. Distinct keys: #": lambda f, requests, keys: (
        (requests, keys) == (len(f.trace), len(set(f.trace)))
    ),
    "starting with (.*?)\\.(?: |$)": lambda f, keys: (
        re.findall(r"['\"](.*?)['\"]", keys) == [*dict.fromkeys(f.trace)][:3]
    ),
}
