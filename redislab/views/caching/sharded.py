"""`ShardedView`: an application that spreads its keys over independent caches by itself.

Nothing fails over here. Requests for a dead cache's keys fail until the reader removes that cache
from the application's list, and each change of the list sends some keys to caches that lack them.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Self

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.strategies import strategy
from redislab.caching.workload import Workload
from redislab.i18n import join_sentences, tr, tr_label, tr_noop, trc
from redislab.i18n.names import unknown_name
from redislab.labs.caches import CacheLab
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.scenarios.validation import require, require_int
from redislab.ring.alternatives import Modulo
from redislab.ring.ring import Ring
from redislab.views.caching.captions import describe_outage
from redislab.views.caching.view import ApplicationView
from redislab.views.caching.watch import ApplicationWatch
from redislab.views.core.controls import Control
from redislab.views.core.recording import Frame, Json
from redislab.views.core.script import scripted
from redislab.views.topologies.settings import Setting, check_room, words

CACHES_MAX = 8
SCHEMES = {tr_noop("ring"): Ring, tr_noop("modulo"): Modulo}
SHARDING = Setting(
    "sharding",
    tr_noop("sharding"),
    words(*SCHEMES),
    tr_noop("How the application picks a key's cache"),
)
_TTL_SECONDS = 3600  # so that only a change of the list causes misses
# 80 queries a second: enough for the misses after a change of the ring, but not of the modulo.
_QUERY_SECONDS = 0.0125


class _Router:
    """The application's list of caches, with a client for each one."""

    def __init__(self, lab: CacheLab, scheme: str) -> None:
        self.lab = lab
        self._clients: dict[str, Any] = {}
        self.use(scheme, list(lab.nodes))

    def use(self, scheme: str, names: Sequence[str]) -> None:
        """Map the keys to these caches from now on."""
        if scheme not in SCHEMES:
            raise ValueError(unknown_name("sharding", scheme, SCHEMES))
        self.scheme, self.names = scheme, list(names)
        self.sharding = SCHEMES[scheme](names, hash="md5")
        for name in (each for each in names if each not in self._clients):
            client = self.lab.async_client(name, decode_responses=True, max_connections=10_000)
            self._clients[name] = Application.trace(client, "cache")

    def client_for(self, key: str) -> Any:
        """Return the client of the cache that a key belongs to."""
        return self._clients[self.sharding.owner(key)]


class ShardedWatch(ApplicationWatch):
    """Runs cache-aside on a `CacheLab`, with steps that change the list of caches."""

    title = tr_noop("An application and its independent caches")
    lab: CacheLab

    def __init__(self, app: Application, router: _Router) -> None:
        self._router = router
        super().__init__(app)
        self.strategy = "cache-aside"

    @classmethod
    def create(
        cls,
        nodes: int = 4,
        sharding: str = "ring",
        seed: int = 0,
        rate: float = 200,
        keys: int = 1000,
    ) -> Self:
        """Start a simulation with warm caches.

        Args:
            nodes: The number of caches, 1 to 8.
            sharding: "ring" or "modulo".
            seed: The seed for all random choices.
            rate: Requests per second.
            keys: The number of rows.
        """
        lab = CacheLab(caches=require_int(nodes, "nodes", 1, CACHES_MAX), seed=seed)
        router, cache_aside = _Router(lab, sharding), strategy("cache-aside", _TTL_SECONDS)

        async def get(_cache: Any, db: Database, key: str) -> Any:
            return await cache_aside.get(router.client_for(key), db, key)

        app = Application(
            lab,
            get,
            workload=Workload(rate=rate, keys=keys),
            database=Database(workers=1, latency=_QUERY_SECONDS),
            cache=router.client_for(""),
        )
        app.warm()
        watch = cls(app, router)
        watch.script.init_args = {"nodes": nodes, "sharding": sharding, "seed": seed}
        watch.script.init_args |= {"rate": rate, "keys": keys}
        return watch

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any]) -> Self:
        """Return the watch as it was before the first step of a script, in a new simulation."""
        return cls.create(**script_data["made"])

    @property
    def caches(self) -> list[str]:
        """The names of the caches that the application uses."""
        return list(self._router.names)

    @scripted
    def add_cache(self) -> None:
        """Start an empty cache, and add it to the application's list."""
        check_room(len(self.caches), CACHES_MAX, trc("room for", "caches"))
        with self.app._guarded():
            name = self.lab.add_cache().name
        news = self._reshard(self._router.scheme, [*self.caches, name])
        self.mark("add", name)
        self._announce(news, disturbs=True)

    @scripted
    def remove_cache(self, name: str) -> None:
        """Take a cache off the application's list, and stop it."""
        require(name in self.caches, f"{name} is not one of the application's caches")
        if self.caches == [name]:
            problem = tr_noop("{node} is the only cache, and the application needs one.")
            raise translated_refusal(ValueError, problem, node=name)
        news = self._reshard(self._router.scheme, [each for each in self.caches if each != name])
        self.mark("remove", name)
        if self.lab.backend.state(name) in {"running", "paused"}:
            self.kill(name)
        self._announce(news, disturbs=True)

    @scripted
    def shard_by(self, scheme: str) -> None:
        """Switch to "ring" or "modulo", which sends most keys to other caches."""
        news = self._reshard(scheme, self.caches)
        self.mark("deploy", tr_label(scheme))
        self._announce(news, disturbs=True)

    @scripted
    def warm(self) -> None:
        """Fill the caches with all rows, or refuse if the application can't reach one of them."""
        if problem := describe_outage(self._node_states(), self._cuts):
            advice = tr("Repair that, or remove the cache first.")
            raise refusal(ValueError(join_sentences([problem, advice])))
        super().warm()

    def control_values(self) -> dict[str, Any]:
        """Return the current value of each field by name, so that the fields follow a replay."""
        return super().control_values() | {SHARDING.label: self._router.scheme}

    def _reshard(self, scheme: str, names: Sequence[str]) -> str:
        """Map the keys to these caches, and return a sentence about how many that affects."""
        before = self._router.sharding
        self._router.use(scheme, names)
        moved = before.moved(self._router.sharding, self.app.workload.all_keys())
        return tr("Now {share:.0%} of the keys map to another cache.", share=moved.share)

    def _execute(self, words: Sequence[str]) -> object:
        require(len(words) > 1, "a command needs a key, which selects the cache")
        self.app.cache = self._router.client_for(words[1])
        return super()._execute(words)

    def _node_states(self) -> list[Any]:
        return [each for each in super()._node_states() if each["name"] in self._router.names]

    def _script_meta(self) -> dict[str, Json]:
        return {"scenario": self.script.to_json(until=self.lab.now, **self.view_settings)}


class ShardedView(ApplicationView):
    """A view of an application with independent caches, which the reader adds and removes."""

    watch: ShardedWatch
    watch_class, script_name = ShardedWatch, "sharded"
    featured = ("add a cache", "node", "remove this node", SHARDING.label)

    def own_controls(self) -> list[Control]:
        """Return the controls for the list of caches."""
        watch = self.watch
        return [
            self.button(
                tr_noop("add a cache"),
                watch.add_cache,
                tr("Start an empty one, and add it to the list"),
            ),
            self.node_choice(),
            self.button(
                tr_noop("remove this node"),
                lambda: watch.remove_cache(self.node),
                tr("Take the selected cache off the application's list"),
                caption=tr("Remove it"),
            ),
            self.field(SHARDING.label, SHARDING.options, watch.shard_by, tr(SHARDING.hint)),
        ]

    def _node_choices(self) -> list[str]:
        return self.watch.caches

    def _update_fields(self, frame: Frame) -> None:
        super()._update_fields(frame)
        if self._panel is not None and self._panel["node"].values != self.watch.caches:
            self.update_choices()
