"""Whatever redislab writes to an attached lab is under the lab's prefix, and expires."""

import inspect
import re
import signal
from contextlib import contextmanager, suppress

import pytest
import redis

from book.tools.api import public
from redislab import attach
from redislab.attached.keyspace import CommandInfo, Keyspace
from redislab.attached.scripts import guarded
from redislab.caching import Application, Arrival, Workload
from redislab.caching.strategies import STRATEGIES, strategy
from redislab.experiments.stale_reads import stale_reads
from redislab.labs.scenarios.actions import Action
from redislab.server.command_specs import COMMANDS
from redislab.server.command_specs.keys import has_keys
from redislab.worlds.base import WorldError
from tests.attached.servers import PASSWORD, wait_until_replicas_online, write_some
from tests.prerequisites import needs
from tests.waiting import until

FOREIGN = ["product:1", "product:2", "lock:product:1", "order:0", "settled", "key:00000000", "n"]


@contextmanager
def guarded_lab(deployment, add_user):
    """Yield a lab on servers with foreign keys. The ACL log shows even a write that hits no key."""
    masters = [each for each in deployment.servers if each.admin.info()["role"] == "master"]
    for server in deployment.servers:
        add_user(server, "+@all", "-flushall", "-flushdb", "-@admin", "%R~*", "~redislab:*")
        server.send("ACL", "LOG", "RESET")
    with attach(deployment.entry.url, **deployment.options) as owner:
        for key in FOREIGN:
            owner.client().set(key, "real")
    before = [set(each.admin.keys()) for each in masters]
    login = {"username": "eye"}
    if hasattr(deployment, "sentinels"):
        login["sentinel_username"] = "default"
    with attach(deployment.entry.url, **deployment.options, **login, drills=True) as lab:
        yield lab
    assert [row["object"] for each in deployment.servers for row in each.admin.acl_log()] == []
    found, written = {}, {}
    for server, old in zip(masters, before, strict=True):
        keys = set(server.admin.keys())
        written |= {key: server.admin.ttl(key) for key in keys - old}
        found |= {key: server.admin.getdel(key) for key in keys & {*FOREIGN}}
    assert found == dict.fromkeys(FOREIGN, "real")
    assert written
    assert [k for k, ttl in written.items() if ttl == -1 or not k.startswith(lab.keys_prefix)] == []


def takers_of_labs():
    """Return every public function, class and method that takes a lab, by name."""
    imported = [each for names in public.public_modules().values() for each in names.values()]
    found = {each.__name__: each for each in imported if callable(each)}
    for cls in filter(inspect.isclass, [*imported, *public.result_types()]):
        members = inspect.getmembers(cls, inspect.isroutine)
        found |= {f"{cls.__name__}.{name}": each for name, each in members if name[0] != "_"}

    def takes_a_lab(function):
        with suppress(TypeError, ValueError):  # a built-in or a cached property has no signature
            lab = inspect.signature(function).parameters.get("lab")
            return lab is not None and re.search(r"Lab\b", str(lab.annotation))
        return False

    return {name: each for name, each in found.items() if takes_a_lab(each)}


def run(application_or_view):
    app = getattr(application_or_view, "app", application_or_view)
    with app:
        until(lambda: app.run(0.05).requests, "no request has finished")
        if app is not application_or_view:
            press_all(application_or_view)


def press_all(view):
    for control in [each for row in view.rows() for each in row if each.kind == "button"]:
        if not re.search(r"\d|play|pause|failover", control.name):  # these only take time
            view.panel.handle_command({"type": "press", "control": control.name})
    view.close()


@pytest.mark.redis
def test_nothing_that_takes_a_lab_writes_outside_its_prefix(replicated, add_user):
    with guarded_lab(replicated, add_user) as lab:
        get, update = strategy("write, then set")
        small = Workload(keys=2, rate=500, writes=0.5)
        writes = {
            "Application": lambda it: run(it(lab, get, update, workload=small)),
            "ApplicationView.start": lambda it: run(it(lab, workload=small)),
            "FixedWriter": lambda it: until(lambda w=it(lab, lab.master): w.acknowledged),  # noqa: B008
            "Site": lambda it: it(lab, speed=20).app.close(),
            "wait_for_replication": lambda it: it(lab, lab.master),
        }
        # The others are called with these arguments, and may refuse.
        arguments = {
            "lab": lab,
            "self": Action(0, "cli", "redis-1", options={"command": "DEL n"}),
            "get": get,
            "update": update,
            "trace": ["a"],
            "size": 1,
            **dict.fromkeys(("run", "name", "main")),
        }
        takers = takers_of_labs()
        assert len(takers) > 30
        assert writes.keys() <= takers.keys()
        for name, taker in takers.items():
            if name in writes:
                writes[name](taker)
                continue
            parameters = inspect.signature(taker).parameters.values()
            required = [each.name for each in parameters if each.default is each.empty]
            given = {each: arguments[each] for each in [*required, "lab"]}
            result = None
            with suppress(TypeError, ValueError, AttributeError, WorldError):
                result = taker(**given)
            if hasattr(result, "rows"):
                press_all(result)
        assert stale_reads(lab, seconds=0.05).reads  # the meter stops earlier, at `lab.delay`


@pytest.mark.redis
def test_no_strategy_or_writer_touches_foreign_keys(deployment, add_user):
    async def busy(cache, db, key, value):
        await db.write(key, value)
        await cache.pipeline().incr("n").delete(key).execute()
        await cache.delete(key, "order:0")
        await other.set("settled", value)
        async with cache.pipeline(transaction=True) as pipeline:
            await pipeline.watch(key)
            pipeline.multi()
            await pipeline.set(key, value).execute()

    with guarded_lab(deployment, add_user) as lab:
        other = Application.trace(lab.async_client(), "other")
        plan = [Arrival(0, "get", "product:1"), Arrival(0, "update", "product:2")]
        with Application(lab, *strategy("cache-aside"), workload=Workload(keys=2)) as app:
            for functions in [*map(strategy, STRATEGIES), (None, busy)]:
                app.deploy(*functions)
                assert not app.play(plan).failures
                lab.run(app.cache.delete("product:1"))
        assert lab.client().get(f"{lab.keys_prefix}n") == b"1"
        assert write_some(lab).missing() == []
        assert lab.measure("SET", duration_s=0.02).errors == {}


@pytest.mark.redis
def test_close_names_the_keys_that_it_cannot_expire(start):
    server = start()
    lab = attach(server.url)
    lab._confine(lab.client()).set("a", 1)
    server.close()
    with pytest.raises(WorldError, match=f"1 keys that begin with {lab.keys_prefix}"):
        lab.close()
    assert lab.closed


def keyspace():
    found = Keyspace(lambda name: CommandInfo(name, -4, ["write"], 1, -1, 3))
    found.prefix = "p:"
    return found


@pytest.mark.parametrize(
    ("command", "sent"),
    [
        ("MSET a a p:b b", "MSET p:a a p:b b"),
        ("SORT a STORE b", "SORT p:a STORE p:b"),
        ("XGROUP CREATE a a 0", "XGROUP CREATE p:a a 0"),
        ("SCAN 0 COUNT 9 MATCH a*", "SCAN 0 COUNT 9 MATCH p:a*"),
        ("JSON.MSET a $ 1 b $ 2", "JSON.MSET p:a $ 1 p:b $ 2"),
        ("SCAN 0 COUNT 9", "SCAN 0 MATCH p:* COUNT 9"),
        ("SORT a BY nosort GET #", "SORT p:a BY nosort GET #"),
    ],
)
def test_only_keys_get_the_prefix(command, sent):
    words = keyspace().rewrite(command.split())
    assert " ".join(each if isinstance(each, str) else each.decode() for each in words) == sent


def test_a_script_gets_one_guard_and_its_keys_get_the_prefix():
    once = keyspace().rewrite(["EVAL", "a", 1, "a", "a"])
    assert once == keyspace().rewrite(once) == ("EVAL", guarded(b"a"), 1, "p:a", "a")


@pytest.mark.redis
@pytest.mark.parametrize("program", ["redis-server", "redis-8.8", "valkey-9.1.0"])
def test_no_script_touches_foreign_keys(start, program):
    server = start(program=needs(program))
    server.admin.set("product:1", "real")
    by_tag = "for _,k in ipairs(redis.call('smembers',KEYS[1])) do redis.call('del',k) end"
    by_argument = "return redis.call('get',ARGV[1])"
    refused = [
        ("EVAL", by_tag),
        ("EVAL", f"#!lua\n{by_tag}"),
        ("EVAL", "redis.pcall('del',KEYS[1],ARGV[1])"),
        ("EVAL", "server.call('del',ARGV[1])"),
        ("EVAL", "table.insert(KEYS,ARGV[1]) redis.call('del',unpack(KEYS))"),
        ("EVAL", "redis.call('set',KEYS[1]..':would-never-expire',1)"),
        ("EVAL", "redis.call('flushall')"),
        ("EVAL", "redis.call('move',KEYS[1],1)"),
        ("EVAL", "redis.call('copy',KEYS[1],KEYS[1],'db',1)"),
        ("EVAL", "return redis.call('sort',KEYS[1],'by','nosort','get','*')"),
        ("EVAL_RO", by_argument),
        ("EVALSHA", server.admin.script_load(by_tag)),
        ("EVALSHA_RO", server.admin.script_load(by_argument)),
        ("FCALL", "f"),
        ("FCALL_RO", "f"),
    ]
    with attach(server.url) as lab:
        client = lab._confine(lab.client())
        client.sadd("tag", "product:1")
        for command in refused:
            words = (*command, 1, "tag", "product:1")
            with pytest.raises((WorldError, redis.ResponseError), match='keys_prefix = ""'):
                client.execute_command(*words)
            with pytest.raises((WorldError, redis.ResponseError), match='keys_prefix = ""'):
                client.pipeline().execute_command(*words).execute()
        allowed = "redis.call('time') redis.pcall('incr',KEYS[1]) redis.call('set',KEYS[2],7)"
        assert client.eval(f"{allowed} return redis.status_reply('A')", 2, "tag", "n") == b"A"
    assert server.admin.get("product:1") == "real"
    assert server.admin.get(f"{lab.keys_prefix}n") == "7"
    assert server.admin.dbsize() == 3


def test_writes_without_keys_are_refused():
    keyless = [name for name, x in COMMANDS.items() if "write" in x.flags and not has_keys(x)]
    assert {b"flushall", b"swapdb", b"function|flush"} <= {*keyless}
    for command in [*keyless, b"eval|a|0|a", b"config|set|maxmemory|1", b"publish|a|a"]:
        with pytest.raises(WorldError, match="beyond"):
            keyspace().rewrite(command.split(b"|"))


@pytest.mark.redis
def test_commands_of_redis_8_are_confined_and_counted(start, monkeypatch):
    server = start(program=needs("redis-8.8"))

    async def use(client):
        await client.execute_command("HSETEX", "h", "EX", 60, "FIELDS", 1, "h", "h")
        await client.execute_command("HGETEX", "h", "EX", 60, "FIELDS", 1, "h")

    with attach(server.url) as lab:
        client = lab._confine(lab.async_client())
        monkeypatch.setattr(lab._backend, "run_for", lambda _: lab.run(use(client)))
        measured = lab.needs()
        assert (measured["writes"] > 0, measured["reads"]) == (True, 0)
        assert server.admin.hgetall(f"{lab.keys_prefix}h") == {"h": "h"}
        server.send("ACL", "SETUSER", "eye", "on", f">{PASSWORD}", "+ping", "+info")
    with attach(server.url, username="eye") as lab:
        monkeypatch.setattr(lab._backend, "run_for", lambda _: server.send("DELEX", "a"))
        with pytest.raises(WorldError, match="what DELEX does, because COMMAND INFO failed"):
            lab.needs()


@pytest.mark.redis
def test_needs_raises_unless_it_sees_every_server_with_traffic(start):
    master = start()
    replica = start(f"replicaof 127.0.0.1 {master.port}")
    wait_until_replicas_online(master, 1)
    with attach(master.url, follow=False) as lab:
        with pytest.raises(ConnectionError, match="reads at a replica"):
            lab.needs(0.01)
        assert lab.needs(0.01, replicas=False)["reads"] == 0
    refused = pytest.raises(ConnectionError, match="can't reach a master")
    with attach(replica.url, follow=False) as lab, refused:
        lab.needs(0.01)
    with attach(master.url) as lab:
        replica.close()
        assert lab.needs(0.01)["reads"] == 0
        master.process.send_signal(signal.SIGSTOP)
        with pytest.raises(ConnectionError, match=f"traffic of 127.0.0.1:{master.port}"):
            lab.needs(0.01)
