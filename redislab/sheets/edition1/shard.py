"""Questions of exercise sheet 5: key placement, consistent hashing and the sharding proxy."""

from typing import Any

import redis
import yaml

from redislab.i18n import tr, tr_noop
from redislab.labs.proxy.ring_lab import RingLab
from redislab.ring import Modulo, Ring
from redislab.ring.proxy.conf import ConfError, read_conf
from redislab.sheets.parsing.forms import Name, Number, Text
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import summarize_error
from redislab.worlds.base import CLIENT, NodeSpec, WorldError
from redislab.worlds.proxies import CLIENT_OPTIONS

SERVER_NAMES = ("amber", "basil", "cedar", "dahlia", "elder", "fennel", "ginger", "hazel")

# -- 1 and 2: add a server -------------------------------------------------------------------------


def _generate_added_server_params(draw: Draw) -> Numbers:
    return {
        "servers": draw.whole(4, 9),
        "keys": draw.whole(20_000, 60_000),
        "prefix": f"page:{draw.whole(10**3, 10**6)}",
    }


def _sample_keys(numbers: Numbers) -> list[str]:
    return [f"{numbers['prefix']}:{number}" for number in range(numbers["keys"])]


def _solve_modulo_remapping(numbers: Numbers) -> Solution:
    keys, servers = _sample_keys(numbers), numbers["servers"]
    before = Modulo([f"cache-{number}" for number in range(servers)], hash="murmur")
    moved = before.moved(before.add("cache-new"), keys).moved
    return Solution(
        answer=moved,
        why=tr(
            "A key stays only if its hash is the same modulo {servers} and modulo "
            "{more}. That is one key in {more}.",
            servers=servers,
            more=servers + 1,
        ),
        mistakes=(
            Mistake(
                len(keys) / (servers + 1),
                tr("That many keys stay. The question asks how many move."),
            ),
            Mistake(
                len(keys), tr("Not all of them: some hashes give the same remainder both times.")
            ),
        ),
    )


modulo_remapping_question = Question(
    name="remapped",
    points=2,
    minutes=4,
    form=Number("keys", share=0.05, whole=True),
    numbers=_generate_added_server_params,
    solve=_solve_modulo_remapping,
    learning=True,
)


def _solve_ring_remapping(numbers: Numbers) -> Solution:
    keys, servers = _sample_keys(numbers), numbers["servers"]
    before = Ring([f"cache-{number}" for number in range(servers)], hash="murmur")
    moved = before.moved(before.add("cache-new"), keys).moved
    return Solution(
        answer=moved,
        also=(len(keys) / (servers + 1),),
        why=tr(
            "Keys move to the new server only, and it gets its share: one key in {servers}.",
            servers=servers + 1,
        ),
        mistakes=(
            Mistake(
                len(keys) * servers / (servers + 1),
                tr(
                    "That is the figure for modulo. On a ring, no key moves between the old"
                    " servers."
                ),
            ),
            Mistake(
                len(keys) / 2,
                tr("A new server has many points, and takes a little from every server."),
            ),
        ),
    )


ring_remapping_question = Question(
    name="joined",
    points=2,
    minutes=4,
    form=Number("keys", share=0.3, whole=True),
    numbers=_generate_added_server_params,
    solve=_solve_ring_remapping,
    learning=True,
)

# -- 3 and 4: read a hash ring ---------------------------------------------------------------------


def _generate_ring_params(draw: Draw) -> Numbers:
    names = draw.shuffled(SERVER_NAMES)[:5]
    # One point in each fifth of the ring, none of them close to the next.
    places = [(at * 200 + draw.whole(20, 150)) / 1000 for at in range(5)]
    return {
        "circle": "\n".join(
            f"{place:.3f}  {name}" for place, name in zip(places, names, strict=True)
        ),
        "_places": dict(zip(names, places, strict=True)),
        "key": f"cart:{draw.whole(10**4, 10**7)}",
        "rate": draw.whole(11_000, 98_000),
        "dead": draw.pick(names),
    }


def _solve_key_owner(numbers: Numbers) -> Solution:
    ring = Ring.placed(numbers["_places"])
    place, answer = ring.place(numbers["key"]) / 2**32, ring.owner(numbers["key"])
    names = list(numbers["_places"])
    before = names[names.index(answer) - 1]
    return Solution(
        answer=answer,
        # The sheet shows three digits, so a key just past a point seems to be on it.
        also=tuple(name for name, at in numbers["_places"].items() if at == round(place, 3)),
        why=tr(
            "A key belongs to the next point clockwise. After {place:.3f} that is "
            "{answer}; after the last point the ring wraps around.",
            place=place,
            answer=answer,
        ),
        mistakes=(
            Mistake(before, tr("That is the previous point. A key belongs to the next one.")),
        ),
        shown={"place": f"{place:.3f}"},
    )


key_owner_question = Question(
    name="owner",
    points=2,
    minutes=3,
    form=Name(tr_noop("a server")),
    numbers=_generate_ring_params,
    solve=_solve_key_owner,
    names=lambda numbers: sorted(numbers["_places"]),
)


def _solve_inherited_load(numbers: Numbers) -> Solution:
    before = Ring.placed(numbers["_places"])
    left = {name: at for name, at in numbers["_places"].items() if name != numbers["dead"]}
    after = Ring.placed(left)
    shares, rate = before.shares(), numbers["rate"]
    successor = max(left, key=lambda name: after.shares()[name] - shares[name])
    return Solution(
        answer=round(rate * after.shares()[successor]),
        why=tr(
            "{successor} is the next point after {dead} and inherits all of its part, "
            "on top of its own. With one point per server, no other server takes any "
            "of it.",
            successor=successor,
            dead=numbers["dead"],
        ),
        mistakes=(
            Mistake(
                rate * shares[successor],
                tr("That is what {successor} had before.", successor=successor),
            ),
            Mistake(
                rate * shares[numbers["dead"]],
                tr("That is only what {successor} inherits.", successor=successor),
            ),
            Mistake(rate / 4, tr("The servers' shares of the ring are not equal.")),
        ),
    )


inherited_load_question = Question(
    name="burden",
    points=3,
    minutes=6,
    form=Number("requests a second", share=0.02),
    numbers=_generate_ring_params,
    solve=_solve_inherited_load,
    learning=True,
)

# -- 5: a shard that hangs -------------------------------------------------------------------------


def _generate_ejection_time_params(draw: Draw) -> Numbers:
    return {
        "timeout": draw.whole(120, 900),
        "limit": draw.whole(2, 5),
        "retry": draw.whole(20_000, 60_000),
        "key": f"page:{draw.whole(10**4, 10**6)}",
    }


def _solve_ejection_time(numbers: Numbers) -> Solution:
    timeout, limit = numbers["timeout"], numbers["limit"]
    with RingLab(
        shards=2,
        timeout_ms=timeout,
        server_failure_limit=limit,
        server_retry_timeout_ms=numbers["retry"],
    ) as lab:
        client = lab.client()
        client.set(numbers["key"], "x")
        lab.pause(lab.owner(numbers["key"]))
        start = lab.now
        for _ in range(10 * limit):
            try:
                client.get(numbers["key"])
            except redis.RedisError:
                continue
            break
        took = (lab.now - start) * 1000
    return Solution(
        answer=round(took),
        why=tr(
            "Each request waits for {timeout} ms, and the proxy ejects the server "
            "after {limit} failures.",
            timeout=timeout,
            limit=limit,
        ),
        mistakes=(
            Mistake(
                timeout, tr("The proxy ejects a server only after server_failure_limit failures.")
            ),
            Mistake(
                numbers["retry"], tr("That is how long an ejected server stays out of the pool.")
            ),
            Mistake((limit - 1) * timeout, tr("The last failure also takes a full timeout.")),
        ),
    )


ejection_time_question = Question(
    name="ejected",
    points=2,
    minutes=4,
    form=Number("ms", within=15, share=0.03),
    numbers=_generate_ejection_time_params,
    solve=_solve_ejection_time,
    learning=True,
)

# The gap between user IDs. Some hashes do badly on keys that differ only in the last digit.
_USER_ID_STRIDE = 7919

# -- 6: write nutcracker.yml -----------------------------------------------------------------------


def _generate_pool_config_params(draw: Draw) -> Numbers:
    return {
        "service": f"{draw.pick(('pages', 'users', 'carts'))}-{draw.whole(10**3, 10**5)}",
        "timeout": draw.whole(150, 600),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_pool_config(numbers: Numbers) -> Solution:
    return Solution(
        answer=f"""
{numbers["service"]}:
  listen: 127.0.0.1:22121
  redis: true
  hash: murmur
  hash_tag: "{{}}"
  distribution: ketama
  timeout: {numbers["timeout"]}
  auto_eject_hosts: true
  server_failure_limit: 1
  servers:
    - 127.0.0.1:6379:1 first
    - 127.0.0.1:6380:1 second
    - 127.0.0.1:6381:1 third
""",
        why=tr(
            "Without hash_tag the whole key is hashed, braces and all. Without timeout "
            "a server that hangs never fails, and without auto_eject_hosts its keys "
            "never move."
        ),
    )


def proxy_spec(text: str, service: str) -> tuple[str, NodeSpec]:
    """Return a pool of a nutcracker.yml as a lab's proxy: the one named `service`, or the first.

    Raises:
        ConfError: nutcracker would refuse the file.
    """
    read_conf(text.encode(), "nutcracker.yml")
    pools = yaml.safe_load(text)
    found = service if service in pools else next(iter(pools))
    config: dict[str, Any] = {
        name: tuple(map(str, value)) if isinstance(value, list) else _yaml_value_text(value)
        for name, value in pools[found].items()
        if name != "listen"
    }
    return str(found), NodeSpec("proxy-mine", config, program="proxy")


def _yaml_value_text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def keys_by_user(lab: RingLab, client: redis.Redis) -> dict[str, set[str]]:
    """Write two keys for each of 30 users through a proxy; return the servers that got them."""
    for user in range(0, 30 * _USER_ID_STRIDE, _USER_ID_STRIDE):
        for suffix in ("name", "cart"):
            client.set(f"{{user:{user}}}:{suffix}", "x")
    servers_by_user: dict[str, set[str]] = {}
    for shard in lab.shards:
        for key in lab.client(shard, decode_responses=True).scan_iter(count=1000):
            servers_by_user.setdefault(key.partition("}")[0], set()).add(shard.name)
    return servers_by_user


def _judge_pool_config(numbers: Numbers, answer: str) -> Verdict:
    timeout = numbers["timeout"]
    with RingLab(shards=3, seed=numbers["_seed"]) as lab:
        try:
            name, spec = proxy_spec(answer, numbers["service"])
            lab.backend.start(spec)
        except (ConfError, WorldError, ValueError, AttributeError, TypeError) as refusal:
            words = f"The proxy does not start with this file: {summarize_error(refusal)}"
            # A pool without `redis: true` is a valid file that misses a requirement.
            return Verdict(0.0, words, is_understood="memcached protocol" in str(refusal))
        if name != numbers["service"]:
            return Verdict(0.0, f"The file has no pool named {numbers['service']}.")
        client = lab.backend.client("proxy-mine", CLIENT, **CLIENT_OPTIONS)
        try:
            servers_by_user = keys_by_user(lab, client)
        except redis.RedisError as failure:
            return Verdict(0.0, f"A write through the proxy failed: {failure}")
        if len(set.union(*servers_by_user.values())) < 3:
            return Verdict(0.25, "Not all three servers got keys.")
        if any(len(each) > 1 for each in servers_by_user.values()):
            return Verdict(0.5, "The keys of one user are on different servers.")
        victim = next(iter(servers_by_user["{user:0"]))
        lab.pause(victim)
        start = lab.now
        for _ in range(2):
            try:
                client.set("{user:0}:name", "y")
            except redis.RedisError:
                continue
            break
        else:
            return Verdict(0.5, "A server hung, and a client got an error twice.")
        took = (lab.now - start) * 1000
    if took > timeout + 30:
        return Verdict(0.75, f"A server hung, and a client waited for {took:.0f} ms.")
    return Verdict.right("One server hung, and another one took its keys.")


pool_config_question = Question(
    name="pool",
    points=4,
    minutes=10,
    form=Text(tr_noop("a nutcracker.yml")),
    numbers=_generate_pool_config_params,
    solve=_solve_pool_config,
    trial=_judge_pool_config,
    learning=True,
)
