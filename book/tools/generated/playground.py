"""The form of the playground page: its topologies, their settings, and the run that each starts.

The form is plain HTML, so it needs no Python in the browser. `book/alive/playground.mjs` writes the
chosen values into a topology's run, at each field's path, and opens the run's ordinary view.
A setting that the view has a control for is left out of the form, so each appears once.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from html import escape
from typing import Any

from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.caching.sharded import CACHES_MAX, SHARDING, ShardedView
from redislab.views.core.controls import Value
from redislab.views.core.script import Script
from redislab.views.core.writers import WRITE_RATE
from redislab.views.topologies import settings
from redislab.views.topologies.proxy import LOAD_RATE
from redislab.views.topologies.settings import Setting, numbers

FIRST_TOPOLOGY = "Sentinel"
SEED = Setting(
    "seed", tr_noop("seed"), numbers(0, 9), tr_noop("Another seed gives the same setup other luck")
)
CONTAINERS = Setting(
    "containers",
    tr_noop("containers"),
    (
        (tr_noop("no containers"), ""),
        (tr_noop("known by name"), "names"),
        (tr_noop("known by IP address"), "ips"),
    ),
    tr_noop("Adds controls that restart a node at a new address, and that slow down DNS"),
)


@dataclass(frozen=True)
class Topology:
    """One choice of the playground.

    Attributes:
        title: Its name on the page.
        summary: What it is, and something to try.
        kind: The kind of its view; see `redislab/views/core/registry.py`.
        run: A scenario or a view script without a setup, as JSON.
        live: The settings that the view's controls can also change, or whose nodes they can add.
        fixed: The settings that only a new run can change.
        defaults: The initial value of each setting that is not at Redis's default, by key.
        featured: The controls directly under the picture; by default those of the view.
    """

    title: str
    summary: str
    kind: str
    run: str
    live: Sequence[Setting]
    fixed: Sequence[Setting] = (SEED,)
    defaults: Mapping[str, Value] = field(default_factory=dict)
    featured: Sequence[str] = ()

    @property
    def settings(self) -> list[Setting]:
        """All settings."""
        return [*self.live, *self.fixed]

    @property
    def in_view(self) -> list[Setting]:
        """The settings that have a field in the view: the live ones, except numbers of nodes."""
        return [each for each in self.live if each.hint]

    def default_of(self, setting: Setting) -> Value:
        """Return the value that the form starts with."""
        return 0 if setting is SEED else self.defaults.get(setting.key, setting.redis_default)

    def path_of(self, setting: Setting) -> list[str]:
        """Return the keys that lead to a setting's value in the run."""
        if "made" in json.loads(self.run):
            return ["made", setting.key]
        if setting is SEED:
            return ["seed"]
        return ["setup", *(["config"] if setting.is_directive else []), setting.key]


def _count(key: str, label: str, first: int, last: int) -> Setting:
    """Return a number of nodes. The form translates its label and makes its hint (`_texts`)."""
    return Setting(key, label, numbers(first, last), "")


def _scenario(lab: str, *actions: Action, **setup: Any) -> str:
    return Scenario(setup=setup, actions=actions, lab=lab).to_json()


_WRITER = Action(0.0, "write", rate=WRITE_RATE)
_FAILOVER = {"quorum": 2, "down_after_ms": 2000, "failover_timeout_ms": 10_000}
_PROXY: dict[str, Value] = {"distribution": "ketama", "server_retry_timeout_ms": 5000}

TOPOLOGIES = (
    Topology(
        tr_noop("Single server"),
        tr_noop(
            "One server and one client. Write keys until it reaches maxmemory, "
            "then change the policy."
        ),
        "server",
        _scenario("single"),
        settings.SERVER_SETTINGS,
        defaults={"maxmemory": "2mb"},
        featured=("write 1,000 keys", "start a client", "kill -9", "restart"),
    ),
    Topology(
        tr_noop("Replication"),
        tr_noop(
            "A master streams its writes to replicas. Cut a link, and see if the backlog suffices."
        ),
        "replication",
        _scenario("replication"),
        [_count("replicas", "replicas", 0, settings.REPLICAS_MAX), *settings.REPLICATION_SETTINGS],
        defaults={"replicas": 2, "repl-timeout": 15},
        featured=("add a replica", "writes", "heal all"),
    ),
    Topology(
        tr_noop("Sentinel"),
        tr_noop(
            "Sentinels replace a master that fails. Kill it. "
            "Then raise the quorum to 3, kill a Sentinel, and try again."
        ),
        "sentinel",
        _scenario("sentinel", _WRITER),
        [
            _count("replicas", "replicas", 0, settings.REPLICAS_MAX),
            _count("sentinels", "Sentinels", 1, settings.SENTINELS_MAX),
            *settings.SENTINEL_SETTINGS,
        ],
        [CONTAINERS, SEED],
        defaults={"replicas": 2, "sentinels": 3, "containers": "", **_FAILOVER},
    ),
    Topology(
        tr_noop("Cluster"),
        tr_noop("Masters share 16,384 slots, and vote on failovers. How many can you kill?"),
        "cluster",
        _scenario("cluster", _WRITER),
        [
            _count("masters", "masters", 3, 5),
            _count("replicas", "replicas per master", 0, 2),
            *settings.CLUSTER_SETTINGS,
        ],
        defaults={"masters": 3, "replicas": 1, "node_timeout_ms": 2000},
        featured=("add a server", "heal all"),
    ),
    Topology(
        tr_noop("Independent caches"),
        tr_noop(
            "The application picks each key's cache. Add a cache with a ring, and then with modulo."
        ),
        "application",
        Script(float, {}).to_json(view=ShardedView.script_name, buttons=[], until=0.0),
        [_count("nodes", "caches", 1, CACHES_MAX), SHARDING],
        defaults={"nodes": 4, "sharding": "ring"},
    ),
    Topology(
        tr_noop("Proxy ring"),
        tr_noop(
            "A proxy hashes each key to a shard. Kill a shard, with and without auto_eject_hosts."
        ),
        "proxy",
        _scenario("ring", Action(0.0, "load", options={"rate": LOAD_RATE}), hash="md5"),
        [_count("shards", "shards", 1, 8), *settings.RING_SETTINGS],
        defaults={"shards": 3, "auto_eject": True, **_PROXY},
        featured=("add a shard", "heal all"),
    ),
    Topology(
        tr_noop("Whole stack"),
        tr_noop(
            "Proxies behind one address, replicated shards and Sentinels. "
            "Split the racks, then heal."
        ),
        "proxy",
        _scenario("stack", Action(0.0, "load", options={"rate": LOAD_RATE})),
        [
            _count("replicas", "replicas per shard", 0, settings.STACK_REPLICAS_MAX),
            _count("sentinels", "Sentinels", 1, settings.STACK_SENTINELS_MAX),
            *settings.SENTINEL_SETTINGS,
        ],
        [
            _count("shards", "shards", 1, 4),
            _count("proxies", "proxies", 1, 3),
            *settings.RING_SETTINGS,
            SEED,
        ],
        defaults={"replicas": 1, "sentinels": 3, "shards": 2, "proxies": 2, "auto_eject": False}
        | _FAILOVER
        | _PROXY,
        featured=("split the racks", "heal all"),
    ),
)


def playground_form() -> str:
    """Return the page's controls as a Markdown block of HTML."""
    buttons = "".join(
        '<button type="button" class="lab-button"'
        f' aria-pressed="{str(each.title == FIRST_TOPOLOGY).lower()}">'
        f"{escape(tr(each.title))}</button>"
        for each in TOPOLOGIES
    )
    first = next(each for each in TOPOLOGIES if each.title == FIRST_TOPOLOGY)
    group, setup = escape(tr("Topology")), escape(tr("Setup of a new run"))
    status = tr("The lab runs in your browser. Its first start downloads Python.")
    return f"""```{{raw}} html
<div id="playground-app">
<div class="playground-topologies" role="group" aria-label="{group}">{buttons}</div>
<p class="playground-summary">{escape(tr(first.summary))}</p>
<form id="playground-setup" aria-label="{setup}" autocomplete="off">
<details><summary>{setup}</summary><div class="playground-fields">
{"".join(map(_fields, TOPOLOGIES))}
</div></details>
<button type="submit" class="lab-button" disabled>{escape(trc("playground", "Start over"))}</button>
</form>
<div class="playground-lab"><div class="playground-status">
<p role="status">{escape(status)}</p>
<progress aria-label="{escape(tr("Loading the lab"))}"></progress>
</div></div>
</div>
```"""


def _fields(topology: Topology) -> str:
    run = {
        "kind": topology.kind,
        "run": json.loads(topology.run),
        "featured": topology.featured,
        "inView": [
            {
                "control": each.label,
                "path": topology.path_of(each),
                "values": [value for _, value in each.options],
                "initial": topology.default_of(each),
            }
            for each in topology.in_view
        ],
    }
    in_form = [each for each in topology.settings if each not in topology.in_view]
    fields = "".join(_field(topology, each) for each in in_form)
    summary = escape(tr(topology.summary))
    return (
        f'<div data-topology="{escape(json.dumps(run))}" data-summary="{summary}"'
        f"{'' if topology.title == FIRST_TOPOLOGY else ' hidden'}>{fields}</div>\n"
    )


def _field(topology: Topology, setting: Setting) -> str:
    default = topology.default_of(setting)
    options = "".join(
        f'<option value="{escape(json.dumps(value))}"{" selected" if value == default else ""}>'
        f"{escape(tr_label(label))}</option>"
        for label, value in setting.options
    )
    label, hint = _texts(setting)
    return (
        f'<label title="{escape(hint)}"><span>{escape(label)}</span>'
        f'<select class="lab-button" data-path="{"/".join(topology.path_of(setting))}">'
        f"{options}</select></label>"
    )


def _texts(setting: Setting) -> tuple[str, str]:
    """Return a field's label and hint in the current language."""
    if setting.hint:
        return tr_label(setting.label), tr(setting.hint)
    label = {
        "replicas": trc("number of", "replicas"),
        "replicas per master": trc("number of", "replicas per master"),
        "replicas per shard": trc("number of", "replicas per shard"),
        "Sentinels": trc("number of", "Sentinels"),
        "masters": trc("number of", "masters"),
        "caches": trc("number of", "caches"),
        "shards": trc("number of", "shards"),
        "proxies": trc("number of", "proxies"),
    }[setting.label]
    return label, tr("The number of {nodes} at the start", nodes=label)
