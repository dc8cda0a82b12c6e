"""The flash sale and the rate limiter, with the rules that they must keep."""

from collections import Counter
from functools import partial, reduce
from typing import Any

from redislab.experiments.flash_sale.actor import Function
from redislab.experiments.flash_sale.runs import SERVER, Run, Scenario, Step
from redislab.experiments.flash_sale.search import Stage
from redislab.i18n import join_list, tr
from redislab.labs.core.arguments import WorldName
from redislab.labs.replication.lab import ReplicationLab

_SYNC_SECONDS = 30.0


def sale(stock: int = 1, customers: tuple[str, ...] = ("alice", "bob")) -> Scenario:
    """Return a sale in which each customer calls `buy(cache, order)`, with their name as the order.

    The key `stock` counts the items, and the list `orders` must have an entry for each one sold.
    """
    requests = {name: (name,) for name in customers}
    return Scenario(requests, (f"SET stock {stock}",), partial(_judge_sale, stock), "stock")


def limiter(limit: int = 2) -> Scenario:
    """Return a scenario in which one user calls `allow(cache, user)` once more than the limit."""
    requests = {f"request {number + 1}": ("alice",) for number in range(limit + 1)}
    return Scenario(requests, (), partial(_judge_limiter, limit))


def run_failover(
    buy: Function, world: WorldName = "sim", *, replicas: int = 1, seed: int = 0
) -> Run:
    """Let alice buy the last item, replace the master with a lagging replica, and let bob try.

    The other replicas go down with the master. Before bob arrives, the old master is back as a
    replica of the new one. The run goes wrong only if both customers are told yes.

    Args:
        buy: An async function of a redis-py client and an order.
        world: Where the servers run.
        replicas: The number of replicas. The last one falls behind, and is the one promoted.
        seed: The lab's seed.

    Raises:
        ValueError: There is no replica.
    """
    if replicas < 1:
        raise ValueError("a failover needs at least one replica")
    run = Run()
    with ReplicationLab(world, replicas=replicas, seed=seed, config={"save": '""'}) as lab:
        master, *others, lagging = lab.nodes
        before = Stage(lab, buy, sale(1, ("alice",)), master)
        lab.run(before.reset())
        lab.wait_until(lambda now: now.in_sync, timeout=_SYNC_SECONDS)
        lab.cut(master, lagging)
        remark = tr("replica {number} falls behind", number=replicas)
        run.steps.append(Step(SERVER, "", remark, "stock: 1"))
        lab.run(before.resume(run, [], ""))
        for node in (master, *others):
            lab.kill(node)
        lab.promote(lagging)
        _rejoin(lab, master, lagging)
        shown = f"stock: {lab.client(lagging, decode_responses=True).get('stock')!s}"
        remark = tr("the master dies, and replica {number} takes over", number=replicas)
        run.steps += [
            Step(SERVER, "", remark, shown),
            Step(SERVER, "", tr("the old master comes back as its replica"), shown),
        ]
        lab.run(Stage(lab, buy, sale(1, ("bob",)), lagging).resume(run, [], ""))
    run.problem = run.problem or _oversold(1, run)
    return run


def _rejoin(lab: ReplicationLab, old: str, new: str) -> None:
    """Restart the old master as a replica, and wait until it acknowledges writes."""
    lab.heal()
    lab.restart(old)
    lab.follow(old, new)
    client: Any = lab.client(new)

    def has_acknowledged(_: object) -> bool:
        pipeline = client.pipeline(transaction=False).set("probe", 1).delete("probe").wait(1, 100)
        return bool(pipeline.execute()[-1])

    # The first probe may arrive with the snapshot, up to a second before later writes flow.
    for _ in range(2):
        lab.wait_until(has_acknowledged, timeout=_SYNC_SECONDS)


def _oversold(stock: int, run: Run) -> str:
    buyers = sorted(name for name, answer in run.answers.items() if answer)
    if len(buyers) > stock:
        names = reduce(lambda others, last: join_list([others, last]), buyers)
        return tr(
            "Oversold: the stock was {stock}, and {buyers} got a yes.", stock=stock, buyers=names
        )
    return ""


def _judge_sale(stock: int, run: Run) -> str:
    if problem := _oversold(stock, run):
        return problem
    left, orders = int(run.data.get("stock", 0)), Counter(run.data.get("orders", []))
    for name, count in orders.items():
        if count > 1:
            return tr(
                "Sold twice: {customer} asked for one item, and has {count} orders.",
                customer=name,
                count=count,
            )
    for name, answer in run.answers.items():
        if answer and name not in orders:
            return tr("Wrong answer: {customer} got a yes, but has no order.", customer=name)
        if not answer and name in orders:
            return tr("Wrong answer: {customer} got a no, but has an order.", customer=name)
    if left < 0 or left + len(orders) != stock:
        return tr(
            "The stock went from {stock} to {left}, but the order count is {orders}.",
            stock=stock,
            left=left,
            orders=len(orders),
        )
    if left and not all(run.answers.values()):
        return tr("A customer was refused, although the stock is still {left}.", left=left)
    return ""


def _judge_limiter(limit: int, run: Run) -> str:
    allowed = sum(run.answers.values())
    if allowed > limit:
        return tr(
            "{allowed} requests were allowed, but the limit is {limit}.",
            allowed=allowed,
            limit=limit,
        )
    for key, ttl in run.ttls.items():
        if ttl == -1:
            return tr("{key} has no TTL, so it will never be reset.", key=key)
    if allowed < limit < len(run.answers):
        return tr(
            "Only {allowed} got through, but the limit is {limit}.", allowed=allowed, limit=limit
        )
    return ""
