"""The checkers and figures of lesson 4.2, Finding a Key."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from redis.crc import key_slot

from redislab import ClusterLab
from redislab.experiments.cluster_commands import send_commands
from redislab.experiments.cluster_steps import migration_steps
from redislab.i18n import join_list, tr, trc
from redislab.lessons.cluster.common import ask_owner, store_and_follow, type_at_prompt
from redislab.views import Boxes, ClusterView, Figure, Outcome, Slider, exercise, require
from redislab.views.exercises import result_of
from redislab.views.lessons.key_slot import KeySlotFigure
from redislab.views.sliders import Color, Link, Network, Node
from redislab.worlds.base import NodeHandle

__all__ = [
    "check_key_names",
    "check_replica_read",
    "check_split_read",
    "ensure_half_migrated",
    "key_figure",
    "migration_figure",
    "migration_view",
    "opening_view",
]

_REPLY_COLORS: dict[str, Color] = {"value": "teal", "ASK": "amber", "MOVED": "violet"}


def opening_view(seed: int) -> ClusterView:
    """Record a client that goes from a key to its slot, and straight to that slot's master."""
    with ClusterLab(replicas=0, seed=seed) as stage:
        values = {"age": "41", "city": "Paris"}
        store_and_follow(stage, values)
        view = stage.view()
        view.watch.run_for(1)
        for key in values:
            view.watch.followed_keys = (key,)
            ask_owner(view, key)
            view.watch.run_for(0.25)
            view.open_at(stage.now)
            view.watch.run_for(2)
        view.recorder.set_meta(opening={"omit": ["routine", "legend"], "flags": []})
        view.feature("find a key", "start a client")
        view.guide("redirects")
    return view


def key_figure() -> KeySlotFigure:
    """Let the reader look up any key in a new cluster of three masters."""
    return KeySlotFigure(
        [(0, 5460, "redis-1"), (5461, 10922, "redis-2"), (10923, 16383, "redis-3")],
        ["order:{42}", "invoice:{42}", "order:42", "city", "{}{42}", "{{42}}", "café"],
    )


def ensure_half_migrated(lab: ClusterLab, key: str, source: NodeHandle, target: NodeHandle) -> None:
    """If the key's slot has reached the target, move it back and migrate only this key again."""
    slot = key_slot(key.encode())
    if lab.owner(slot) != target:
        return
    lab.wait_until(lambda cluster: cluster.settled, timeout=60)
    lab.reshard(source, [slot])
    lab.wait_until(lambda cluster: cluster.settled, timeout=60)
    lab.cluster_command(target, "SETSLOT", slot, "IMPORTING", lab.id_of(source))
    lab.cluster_command(source, "SETSLOT", slot, "MIGRATING", lab.id_of(target))
    with lab.client(source) as client:
        client.migrate(target.host, target.port, key, 0, timeout=5000)


def migration_figure(seed: int) -> Figure:
    """Show what both ends of a migration reply for four keys, step by step."""
    steps = migration_steps(4, seed=seed)
    step_names = [
        trc("migration", "opened"),
        *(tr("{moved} of 4 keys moved", moved=moved) for moved in range(1, 5)),
        tr("slot reassigned"),
    ]

    def draw(step: int) -> Outcome:
        source, target = steps[step].source, steps[step].target
        if "MOVED" in source:
            sentence = tr(
                "SETSLOT NODE has made the target the owner, so it serves every key, and the "
                "source redirects with MOVED."
            )
        else:
            sentence = tr(
                "The source serves {served} of the 4 keys, and replies ASK for {asked}. It still "
                "owns the slot, so the target replies MOVED, whichever keys it holds.",
                served=source.count("value"),
                asked=source.count("ASK") or trc("number of keys", "none"),
            )
        return Outcome(
            sentence,
            _reply_boxes(trc("migration", "source"), source),
            _reply_boxes(trc("migration", "target"), target),
            _migration_network(source),
        )

    return Figure(
        tr("Who answers for a migrating slot?"),
        draw,
        Slider(trc("slider", "migration"), range(6), start=2, unit=step_names.__getitem__),
        source=tr("Simulated. The boxes are the replies to a plain GET of the keys a to d."),
    )


def migration_view(seed: int) -> ClusterView:
    """Record the lesson's migration of two keys, with a GET during it and one after it."""
    slot = key_slot(b"{paris}")
    with ClusterLab(replicas=0, seed=seed) as stage:
        source, target = stage.find("redis-3"), stage.find("redis-1")
        source_id, target_id = stage.id_of(source), stage.id_of(target)
        store_and_follow(stage, {"{paris}:hotels": "1600", "{paris}:trains": "7"})
        view = stage.view()
        view.watch.run_for(1)
        migrate, read = f"MIGRATE {target.host} {target.port}", "GET {paris}:hotels"
        for step in (
            [
                (target, f"CLUSTER SETSLOT {slot} IMPORTING {source_id}"),
                (source, f"CLUSTER SETSLOT {slot} MIGRATING {target_id}"),
            ],
            [(source, f"{migrate} {{paris}}:hotels 0 5000")],
            [(source, read)],
            [(source, f"{migrate} {{paris}}:trains 0 5000")],
            [(node, f"CLUSTER SETSLOT {slot} NODE {target_id}") for node in (target, source)],
            [(source, read)],
        ):
            for node, command in step:
                if command == read:
                    type_at_prompt(view, node, command)
                else:
                    stage.cli(command, node)
            view.watch.run_for(1.5)
            if step == [(source, read)] and stage.topology().migrations():
                view.open_at(stage.now - 0.2)  # the source has replied ASK
        view.feature("start a client")
        view.guide("migration")
    return view


@exercise
def check_replica_read(commands: Iterable[str]) -> str:
    """Check the commands that read a key from a replica on one connection."""
    with ClusterLab() as trial:
        trial.cli("SET city Paris", "redis-3")
        trial.run_for(0.5)
        replies = " ".join(_reply_words(trial, "redis-6", commands))
        trial.run_for(2)
        require(
            trial.find("redis-6") in trial.replicas_of("redis-3"),
            tr(
                "That node is no longer a replica of its master. One read shouldn't change the "
                "cluster."
            ),
        )
    require(
        "Paris" in replies,
        tr(
            "The replica answered: {replies}. It redirects reads until the connection says that "
            "stale data is acceptable.",
            replies=replies,
        ),
    )
    return tr("The replica answered Paris.")


@exercise
def check_split_read(to_source: Iterable[str], to_target: Iterable[str]) -> str:
    """Check the commands that read one key from each end of a migration."""
    with ClusterLab(masters=1, replicas=0) as trial:
        trial.add_master()
        target = trial.nodes["redis-2"]
        slot = trial.cluster_command("redis-1", "KEYSLOT", "rome")
        send_commands(
            trial,
            [
                ("redis-1", "MSET {rome}:hotels many {rome}:trains few"),
                ("redis-2", f"CLUSTER SETSLOT {slot} IMPORTING <redis-1>"),
                ("redis-1", f"CLUSTER SETSLOT {slot} MIGRATING <redis-2>"),
                ("redis-1", f"MIGRATE {target.host} {target.port} {{rome}}:hotels 0 5000"),
            ],
        )
        for role, node, commands, value in (
            (trc("migration", "source"), "redis-1", to_source, "few"),
            (trc("migration", "target"), "redis-2", to_target, "many"),
        ):
            words = _reply_words(trial, node, commands)
            require(
                value in words,
                tr(
                    "The {role} didn't return the value it holds. It answered: {replies}",
                    role=role,
                    replies=" ".join(words) or trc("reply", "nothing"),
                ),
            )
    return tr("You got both values, one from each node.")


@exercise
def check_key_names(name_of: Callable[[int, str], str]) -> str:
    """Check key names that keep a customer's keys together and spread the customers."""
    pairs = [
        (result_of(name_of, customer, "cart"), result_of(name_of, customer, "orders"))
        for customer in range(10_000)
    ]
    require(
        len({name for pair in pairs for name in pair}) == 20_000,
        tr("Some names collide. Use both the customer and the field."),
    )
    slots = []
    for cart, orders in pairs:
        slots.append(key_slot(cart.encode()))
        require(
            slots[-1] == key_slot(orders.encode()),
            tr("MGET {cart} {orders} would fail with CROSSSLOT.", cart=cart, orders=orders),
        )
    per_master = Counter(slot * 3 // 16384 for slot in slots)
    shares = tr(
        "{first:,}, {second:,} and {third:,} customers",
        first=per_master[0],
        second=per_master[1],
        third=per_master[2],
    )
    require(
        max(per_master.values()) < 4000,
        tr("The masters get {shares}. Too many keys share a hash tag.", shares=shares),
    )
    fullest_slot = max(Counter(slots).values())
    require(
        fullest_slot <= 100,
        tr(
            "One slot holds {count:,} customers, and no resharding can split a slot. Use a "
            "narrower hash tag.",
            count=fullest_slot,
        ),
    )
    return tr("The masters get {shares}.", shares=shares)


def _reply_boxes(label: str, replies: Sequence[str]) -> Boxes:
    """Return a row with one node's reply for each of the keys a to d."""
    boxes = []
    for key, reply in zip("abcd", replies, strict=True):
        text = trc("reply", "value") if reply == "value" else reply
        boxes.append((tr("{label}: {text}", label=key, text=text), _REPLY_COLORS[reply]))
    return Boxes(label, boxes, tr("serves {count}", count=replies.count("value")))


def _reply_words(lab: ClusterLab, node: str, commands: Iterable[str]) -> list[str]:
    """Send commands on one connection, and return the words of the raw replies."""
    request = "".join(f"{command}\r\n" for command in commands).encode()
    return lab.exchange(request, node).decode().split()


def _migration_network(source_replies: Sequence[str]) -> Network:
    """Draw both ends of the migration, with the keys that each one holds."""
    kept = [key for key, reply in zip("abcd", source_replies, strict=True) if reply == "value"]
    moved = [key for key in "abcd" if key not in kept]

    def node(name: str, x: float, keys: list[str]) -> Node:
        held = tr("holds {keys}", keys=join_list(keys, conjunction=False))
        return Node(name, "master", x, 0, held if keys else tr("holds no keys"))

    ends = node(trc("migration", "source"), 0.2, kept), node(trc("migration", "target"), 0.8, moved)
    link = Link(*ends) if "MOVED" in source_replies else Link(*ends, "amber", "arrow")
    return Network(tr("The two ends of the migration."), ends, [link])
