"""Every setting of the playground takes effect, both in a new run and in a running lab."""

import json
import warnings
from contextlib import closing, contextmanager

import pytest
from bs4 import BeautifulSoup

from book.tools.generated.playground import SEED, TOPOLOGIES, playground_form
from redislab.views.core.links import Link
from redislab.views.resume import resume_link, resume_scenario
from tests.tiers import sweep
from tests.views.caption_claims import false_claims
from tests.views.captions import CaptionReader

BY_TITLE = {each.title: each for each in TOPOLOGIES}
LOWEST, HIGHEST = 0, -1
CHANGEABLE_COUNTS = {
    "replicas": "add a replica",
    "masters": "add a server",
    "sentinels": "add a Sentinel",
    "shards": "add a shard",
    "nodes": "add a cache",
}


def extremes(topology, end):
    return {each.key: each.options[end][1] for each in topology.settings}


@contextmanager
def opened(topology, **values):
    """Open a topology's view with these values, as `playground.mjs` does."""
    run = json.loads(topology.run)
    for setting in topology.settings:
        *parents, key = topology.path_of(setting)
        place = run
        for name in parents:
            place = place.setdefault(name, {})
        place[key] = values.get(setting.key, topology.default_of(setting))
    with warnings.catch_warnings():
        # The form allows a quorum or a min-replicas-to-write that can't be met.
        warnings.filterwarnings("ignore", "quorum=|min-replicas-to-write is")
        view = resume_scenario(topology.kind, json.dumps(run))
    with view.watch.lab:
        yield view


def names(view, prefix):
    lab = view.watch.lab
    return [x for x in lab.nodes if x.startswith(prefix) and lab.backend.state(x) == "running"]


def directive(view, key):
    clients = (view.watch.lab._observer.client(name) for name in names(view, "redis"))
    return {each.config_get(key)[key] for each in clients}


def sentinel_field(view, field):
    clients = (view.watch.lab._observer.client(name) for name in names(view, "sentinel"))
    return {int(master[field]) for each in clients for master in each.sentinel_masters().values()}


def proxy_line(view, key):
    nodes = map(view.watch.lab.backend._node, names(view, "proxy"))
    files = (each.disk.files()[each.file] for each in nodes)
    lines = (line.split() for text in files for line in text.decode().splitlines())
    return {words[1].strip('"') for words in lines if words[:1] == [f"{key}:"]}


def roles(view):
    return [view.watch.lab._observer.client(name).info()["role"] for name in names(view, "redis")]


def has_effect(view, setting, value):
    """Return whether the nodes themselves report a setting's value."""
    if setting.is_directive:
        unit = {"kb": 2**10, "mb": 2**20}.get(str(value)[-2:])
        return directive(view, setting.key) == {str(int(value[:-2]) * unit if unit else value)}
    return {
        "containers": lambda: (
            {"": "192.0.2.1", "names": "redis-1", "ips": "198.51.100.1"}[value]
            in view.lab.cli("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "sentinel-1")
        ),
        "seed": lambda: view.watch.lab.seed == value,
        "replicas": lambda: roles(view).count("slave") == value * roles(view).count("master"),
        "masters": lambda: roles(view).count("master") == value,
        "shards": lambda: roles(view).count("master") == value,
        "sentinels": lambda: len(names(view, "sentinel")) == value,
        "proxies": lambda: len(names(view, "proxy")) == value,
        "nodes": lambda: len(names(view, "cache")) == value,
        "sharding": lambda: type(view.watch._router.sharding).__name__.lower() == value,
        "quorum": lambda: sentinel_field(view, "quorum") == {value},
        "down_after_ms": lambda: sentinel_field(view, "down-after-milliseconds") == {value},
        "failover_timeout_ms": lambda: sentinel_field(view, "failover-timeout") == {value},
        "node_timeout_ms": lambda: directive(view, "cluster-node-timeout") == {str(value)},
        "distribution": lambda: proxy_line(view, "distribution") == {value},
        "auto_eject": lambda: proxy_line(view, "auto_eject_hosts") == {str(value).lower()},
        "server_retry_timeout_ms": lambda: proxy_line(view, "server_retry_timeout") == {str(value)},
    }[setting.key]()


def use(view, control, **value):
    """Press a button or set a field, and return the error that the visitor sees."""
    view.take({"type": "set" if value else "press", "control": control, **value})
    return view.panel.last_error[1]


@pytest.mark.parametrize("topology", TOPOLOGIES, ids=BY_TITLE)
def test_form_offers_the_settings_that_the_view_lacks(topology):
    forms = BeautifulSoup(playground_form(), "html.parser").select("[data-topology]")
    paths = [each["data-path"] for each in forms[TOPOLOGIES.index(topology)].select("select")]
    for setting in topology.settings:
        assert topology.default_of(setting) in [value for _, value in setting.options]
        is_in_view = setting in topology.live and setting.key not in CHANGEABLE_COUNTS
        assert ("/".join(topology.path_of(setting)) in paths) != is_in_view
    assert SEED in topology.fixed


@pytest.mark.parametrize(
    "end", [LOWEST, pytest.param(HIGHEST, marks=pytest.mark.end_to_end)], ids=["low", "high"]
)
@pytest.mark.parametrize("topology", TOPOLOGIES, ids=BY_TITLE)
def test_extremes_take_effect_at_the_start_and_on_the_running_lab(topology, end):
    values, others = extremes(topology, end), extremes(topology, -1 - end)
    with opened(topology, **values) as view:
        assert all(name in view.panel for name in topology.featured)
        assert [x.key for x in topology.settings if not has_effect(view, x, values[x.key])] == []
        for setting in (each for each in topology.live if each.key not in CHANGEABLE_COUNTS):
            assert view.panel[setting.label].value == values[setting.key]
            assert use(view, setting.label, value=others[setting.key]) == ""
            assert has_effect(view, setting, others[setting.key]), setting.key


@pytest.mark.end_to_end
@pytest.mark.parametrize("title", sweep(list(BY_TITLE), always=["Sentinel", "Independent caches"]))
def test_nodes_can_be_added_and_removed_and_a_link_repeats_that(title):
    topology = BY_TITLE[title]
    with opened(topology) as view:
        lab = view.watch.lab
        initial = names(view, "")
        for setting in (each for each in topology.live if each.key in CHANGEABLE_COUNTS):
            assert use(view, "node", value=initial[0]) == ""
            assert use(view, CHANGEABLE_COUNTS[setting.key]) == ""
            (added,) = set(names(view, "")) - set(initial)
            assert added in json.dumps(view.recording.frames[-1].state)
            assert use(view, "run 1 s") == ""
            assert use(view, "node", value=added) == ""
            assert use(view, next(x for x in view._control_names() if x.startswith("remove"))) == ""
            assert names(view, "") == initial
            assert added not in view.panel["node"].values
        assert use(view, "run 1 s") == ""
        again = resume_link(Link.of(view.recording).fragment())
        with again.watch.lab as other:
            assert (list(other.nodes), names(again, "")) == (list(lab.nodes), initial)


@pytest.mark.end_to_end
def test_fork_shows_the_settings_of_its_moment():
    with opened(BY_TITLE["Sentinel"]) as view:
        before = view.lab.now
        use(view, "run 1 s")
        use(view, "quorum", value=3)
        view.fork(before)
        assert view.panel["quorum"].value == 2
        assert sentinel_field(view, "quorum") == {2}


def test_no_node_is_removed_while_the_master_is_down():
    with opened(BY_TITLE["Sentinel"]) as view:
        use(view, "kill the master")
        use(view, "node", value="redis-3")
        assert use(view, "remove this node").startswith("Wait until every master works again")
        assert "redis-3" in names(view, "redis")


@pytest.mark.end_to_end
def test_refusal_names_the_sentinel_that_missed_the_failover():
    with opened(BY_TITLE["Sentinel"]) as view:
        for control in ("kill the master", "add a Sentinel", "run 10 s"):
            use(view, control)
        use(view, "node", value="redis-1")
        assert use(view, "remove this node").startswith("sentinel-4 still takes redis-1 for")
        view.lab.kill("sentinel-4")
        assert use(view, "remove this node") == ""


CAPTIONS = [
    (
        "Proxy ring",
        [("kill -9", {}), ("run 1 s", {}), ("remove this shard", {}), ("run 1 s", {})],
        "redis-1 was removed",
    ),
    ("Sentinel", [("add a replica", {}), ("run 1 s", {})], "hasn't found every replica"),
    ("Sentinel", [("add a Sentinel", {})], "hasn't heard from every other Sentinel"),
    ("Sentinel", [("min-replicas-to-write", {"value": 3}), ("run 1 s", {})], "NOREPLICAS"),
    (
        "Sentinel",
        [("quorum", {"value": 4}), ("kill the master", {}), ("run 10 s", {})],
        "It takes 4 Sentinels",
    ),
    ("Replication", [("min-replicas-to-write", {"value": 3}), ("run 1 s", {})], "NOREPLICAS"),
    ("Whole stack", [("min-replicas-to-write", {"value": 2}), ("run 1 s", {})], "NOREPLICAS"),
    ("Whole stack", [("add a replica", {}), ("run 1 s", {})], "hasn't found every replica"),
    ("Single server", [("maxmemory", {"value": "1mb"}), *[("write 1,000 keys", {})] * 3], "OOM"),
    (
        "Single server",
        [
            ("maxmemory", {"value": "1mb"}),
            ("maxmemory-policy", {"value": "allkeys-lru"}),
            *[("write 1,000 keys", {})] * 3,
        ],
        "has evicted",
    ),
]


@pytest.mark.end_to_end
@pytest.mark.node
@pytest.mark.parametrize(("title", "moves", "words"), CAPTIONS)
def test_caption_explains_a_change(title, moves, words):
    with opened(BY_TITLE[title]) as view, closing(CaptionReader()) as captions:
        for control, value in moves:
            use(view, control, **value)
        caption, verdict = captions.read(view)
        assert words in caption
        assert false_claims(view, caption, verdict) == []


def test_failover_button_is_in_the_row_of_the_node_that_it_asks():
    with opened(BY_TITLE["Sentinel"]) as view:
        (row,) = (each for each in view.panel.rows if view.panel["failover"] in each)
        assert view.panel["node"] in row


@pytest.mark.end_to_end
@pytest.mark.node
def test_shortage_caption_counts_a_restarted_replica_until_its_master_notices():
    topology = BY_TITLE["Replication"]
    with (
        opened(topology, **{"min-replicas-to-write": 3}) as view,
        closing(CaptionReader()) as reader,
    ):
        use(view, "run 1 s")
        use(view, "node", value="redis-6380")
        use(view, "restart")
        caption, verdict = reader.read(view)
        assert "it has 2 replicas" in caption
        assert false_claims(view, caption, verdict) == []
        use(view, "run 1 s")
        assert false_claims(view, caption.replace("has 2", "has 1"), verdict) != []
