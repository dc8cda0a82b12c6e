"""Questions of exercise sheet 2: replication, link outages and persistence."""

from collections.abc import Callable

from redislab.experiments.replica_outage import outage
from redislab.i18n import tr
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.single import SingleLab
from redislab.sheets.bridge.function_host import run_program
from redislab.sheets.parsing.forms import Choice, Number, Program
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw

# -- 1: predict the resync after an outage ---------------------------------------------------------

# The multiple-choice options of `resync_kind_question`.
_OUTCOMES = {
    "not noticed": "Just the delayed writes, because neither server notices the outage.",
    "partial": "A partial resync, with only the bytes it missed.",
    "full": "A full resync, with a copy of the whole dataset.",
}


def _generate_resync_kind_params(draw: Draw) -> Numbers:
    timeout = draw.whole(5, 9)
    outcome = draw.pick(tuple(_OUTCOMES))
    seconds = (
        draw.whole(1000, 650 * timeout)
        if outcome == "not noticed"
        else draw.whole(1500 * timeout, 2500 * timeout)
    )
    backlog = draw.whole(300, 900) * 1024
    # Far enough from the threshold that the second needed to reconnect does not matter.
    fill = draw.whole(30, 60) if outcome == "partial" else draw.whole(160, 300)
    return {
        "timeout": timeout,
        "seconds": seconds / 1000,
        "backlog": backlog,
        "rate": round(backlog * fill / seconds * 10),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_resync_kind(numbers: Numbers) -> Solution:
    config = {
        "repl-timeout": numbers["timeout"],
        "repl-ping-replica-period": 1,
        "repl-backlog-size": numbers["backlog"],
    }
    seconds, rate, backlog = numbers["seconds"], numbers["rate"], numbers["backlog"]
    with ReplicationLab(replicas=1, seed=numbers["_seed"], config=config) as lab:
        found = outage(lab, seconds, rate, value_bytes=8000)
    return Solution(
        answer=found.verdict,
        why=tr(
            "An outage shorter than repl-timeout, {timeout} s, goes unnoticed. After a "
            "longer one the replica lacks {seconds:g} s times {rate:,} bytes, or "
            "{missed:,.0f}, and the backlog holds {backlog:,}.",
            timeout=numbers["timeout"],
            seconds=seconds,
            rate=rate,
            missed=seconds * rate,
            backlog=backlog,
        ),
        mistakes=(
            Mistake(
                "not noticed",
                tr("The link was silent for longer than repl-timeout, so both ends closed it."),
            ),
            Mistake(
                "partial",
                tr(
                    "Compare the outage with repl-timeout first. If it is longer, compare the "
                    "bytes that were written meanwhile with the backlog."
                ),
            ),
            Mistake(
                "full",
                tr(
                    "A full copy is needed only if the backlog no longer has the next byte "
                    "that the replica wants."
                ),
            ),
        ),
    )


resync_kind_question = Question(
    name="broken",
    points=3,
    minutes=5,
    form=Choice(_OUTCOMES),
    numbers=_generate_resync_kind_params,
    solve=_solve_resync_kind,
)

# -- 2: size the backlog ---------------------------------------------------------------------------


def _generate_backlog_size_params(draw: Draw) -> Numbers:
    return {
        "seconds": draw.whole(9000, 18_000) / 1000,
        "rate": draw.whole(21_000, 58_000),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_backlog_size(numbers: Numbers) -> Solution:
    missed = numbers["seconds"] * numbers["rate"]
    return Solution(
        answer=round(1.5 * missed),
        why=tr(
            "The replica misses {missed:,.0f} bytes, and some more until it is "
            "connected again. The backlog must hold them all.",
            missed=missed,
        ),
    )


def _judge_backlog_size(numbers: Numbers, answer: float) -> Verdict:
    missed = numbers["seconds"] * numbers["rate"]
    if answer < 16 * 1024:
        return Verdict(0.0, "Redis makes no backlog below 16 kB. The answer is asked for in bytes.")
    if answer > 2.5 * missed:
        return Verdict(0.5, "That is enough, but more than two and a half times what is needed.")
    config = {"repl-timeout": 5, "repl-ping-replica-period": 1, "repl-backlog-size": round(answer)}
    with ReplicationLab(replicas=1, seed=numbers["_seed"], config=config) as lab:
        found = outage(lab, numbers["seconds"], numbers["rate"], value_bytes=8000)
    if found.verdict == "partial":
        return Verdict.right(f"The replica got a partial copy of {found.sent:,} bytes.")
    return Verdict(0.0, f"The replica had missed {found.missed:,} bytes, and got a full copy.")


backlog_size_question = Question(
    name="backlog",
    points=3,
    minutes=6,
    form=Number("bytes", whole=True, rounds=True, bound="lower"),
    numbers=_generate_backlog_size_params,
    solve=_solve_backlog_size,
    trial=_judge_backlog_size,
    learning=True,
)

# -- 3: choose the replica to promote --------------------------------------------------------------


def _generate_best_replica_params(draw: Draw) -> Numbers:
    return {
        "_rate": draw.whole(40, 90),
        "_before": draw.whole(2, 9) / 10,
        "_cuts": tuple(draw.shuffled((0.3, 1.1, 9.0))),
        "prefix": f"order:{draw.whole(10**4, 10**7)}",
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_best_replica(numbers: Numbers) -> Solution:
    """Cut off two of three replicas, one after the other, and then kill the master.

    The third replica has all the data and is the only one that notices the failure. The others
    report their link as up until `repl-timeout` expires.
    """
    with ReplicationLab(replicas=3, seed=numbers["_seed"]) as lab:
        master, *replicas = lab.nodes.values()
        client = lab.client(master)
        order = 0
        cuts = dict(zip(replicas, numbers["_cuts"], strict=True))
        lab.run_for(numbers["_before"])
        start = lab.now
        while lab.now < start + 2.0:
            for replica in [each for each, at in cuts.items() if lab.now >= start + at]:
                lab.cut(master, replica)
                del cuts[replica]
            client.set(f"{numbers['prefix']}:{order}", order)
            order += 1
            lab.run_for(1 / numbers["_rate"])
        lab.kill(master)
        lab.run_for(0.3)
        lines = []
        keys = {}
        for replica in replicas:
            info = lab.client(replica).info("replication")
            keys[replica.port] = lab.client(replica).dbsize()
            lines.append(
                f"{replica.port}  master_link_status:{info['master_link_status']}"
                f"  slave_repl_offset:{info['slave_repl_offset']}"
            )
    best = max(keys, key=keys.__getitem__)
    worst = min(keys, key=keys.__getitem__)
    return Solution(
        answer=best,
        why=tr(
            "The replica with the highest offset has the most data: {kept} of {orders} "
            "orders. The link status only says whether a replica has noticed the "
            "failure.",
            kept=keys[best],
            orders=order,
        ),
        mistakes=(
            Mistake(
                worst, tr("This replica has the smallest offset, so it lacks the most orders.")
            ),
            Mistake(6379, tr("The master is dead.")),
        ),
        shown={"told": "\n".join(lines), "orders": order},
    )


best_replica_question = Question(
    name="heir",
    points=2,
    minutes=4,
    form=Number("port", whole=True),
    numbers=_generate_best_replica_params,
    solve=_solve_best_replica,
)

# -- 4: how long WAIT takes ------------------------------------------------------------------------


def _generate_wait_latency_params(draw: Draw) -> Numbers:
    delays = [
        draw.whole(low * 1000, high * 1000) / 1000 for low, high in ((3, 12), (25, 45), (80, 140))
    ]
    return {"ways": draw.shuffled(delays), "wanted": draw.whole(1, 3)}


def _solve_wait_latency(numbers: Numbers) -> Solution:
    delays, num_replicas = numbers["ways"], numbers["wanted"]
    with ReplicationLab(replicas=3) as lab:
        master, *replicas = lab.nodes.values()
        for replica, delay in zip(replicas, delays, strict=True):
            lab.delay(master, replica, delay / 1000)
        client = lab.client(master)
        lab.run_for(1.0)
        client.set("paid", 1)
        start = lab.now
        client.wait(num_replicas, 10_000)
        took = (lab.now - start) * 1000
    slowest = sorted(delays)[num_replicas - 1]
    return Solution(
        answer=round(took, 1),
        why=tr(
            "WAIT {num_replicas} returns when that many replicas have confirmed. The "
            "last of them is {slowest:g} ms away, and its confirmation takes as long "
            "again.",
            num_replicas=num_replicas,
            slowest=slowest,
        ),
        mistakes=(
            Mistake(slowest, tr("That is the one-way delay. The confirmation must come back too.")),
            *(
                Mistake(
                    2 * delay,
                    tr(
                        "Sort the replicas by delay. WAIT returns after number {num_replicas}.",
                        num_replicas=num_replicas,
                    ),
                )
                for delay in delays
                if delay != slowest
            ),
            Mistake(
                2 * sum(sorted(delays)[:num_replicas]),
                tr("The replicas confirm in parallel, so their delays don't add up."),
            ),
        ),
    )


wait_latency_question = Question(
    name="waiting",
    points=2,
    minutes=4,
    form=Number("ms", within=2.0, share=0.08),
    numbers=_generate_wait_latency_params,
    solve=_solve_wait_latency,
    learning=True,
)

# -- 5: truncate the append-only file --------------------------------------------------------------

_AOF_PATH = "appendonlydir/appendonly.aof.1.incr.aof"


def _generate_aof_truncation_params(draw: Draw) -> Numbers:
    return {
        "invoices": draw.whole(40, 90),
        "first": draw.whole(10**5, 10**8),
        "_after": draw.whole(5, 30),
    }


def _files_after_flushall(numbers: Numbers) -> dict[str, bytes]:
    """Return the server's files after an accidental FLUSHALL."""
    with SingleLab(config={"appendonly": "yes", "appendfsync": "always"}) as lab:
        client = lab.client()
        for number in range(numbers["invoices"]):
            client.set(f"invoice:{numbers['first'] + number}", 100 + number)
        client.flushall()
        for number in range(numbers["_after"]):
            client.set(f"session:{number}", "x")
        return lab.files()


def _solve_aof_truncation(numbers: Numbers) -> Solution:
    log = _files_after_flushall(numbers)[_AOF_PATH]
    at = log.lower().index(b"*1\r\n$8\r\nflushall")
    return Solution(
        answer=at,
        why=tr("All requests up to the one before FLUSHALL must stay, and nothing after them."),
        mistakes=(Mistake(len(log), tr("That is the whole file, and FLUSHALL is in it.")),),
        shown={"log": log, "length": len(log)},
    )


def _judge_aof_truncation(numbers: Numbers, answer: float) -> Verdict:
    files = _files_after_flushall(numbers)
    if not 0 <= answer <= len(files[_AOF_PATH]):
        return Verdict(0.0, tr("The file has {size:,} bytes.", size=len(files[_AOF_PATH])))
    with SingleLab(config={"appendonly": "yes"}) as lab:
        lab.kill()
        lab.put_files(files | {_AOF_PATH: files[_AOF_PATH][: int(answer)]})
        lab.restart()
        lab.run_for(0.5)
        client = lab.client()
        restored = len(list(client.scan_iter("invoice:*", count=1000)))
    expected = numbers["invoices"]
    if restored == expected:
        return Verdict.right(
            tr("A server that loaded these bytes had all {expected} invoices.", expected=expected)
        )
    if restored == 0:
        if b"flushall\r\n" in files[_AOF_PATH][: int(answer)].lower():
            return Verdict(
                0.0, tr("A server that loaded these bytes had no invoice: FLUSHALL is in them.")
            )
        return Verdict(
            0.0,
            tr("A server that loaded these bytes had no invoice: they end before the first one."),
        )
    return Verdict(
        0.5,
        tr(
            "A server that loaded these bytes had {restored} of {expected} invoices.",
            restored=restored,
            expected=expected,
        ),
    )


aof_truncation_question = Question(
    name="rescue",
    points=4,
    minutes=8,
    form=Number("bytes", whole=True),
    numbers=_generate_aof_truncation_params,
    solve=_solve_aof_truncation,
    trial=_judge_aof_truncation,
)

# -- 6: fix a stale read ---------------------------------------------------------------------------


def _generate_read_your_writes_params(draw: Draw) -> Numbers:
    return {
        "way": draw.whole(20_000, 90_000) / 1000,
        "items": draw.whole(3, 6),
        "first": draw.whole(10**3, 10**6),
    }


def _solve_read_your_writes(numbers: Numbers) -> Solution:
    return Solution(
        answer="def basket(master, replica, item, show):\n"
        '    master.rpush("basket", item)\n'
        "    master.wait(1, 1000)\n"
        '    show(replica.lrange("basket", 0, -1))\n',
        why=tr(
            "The replica has the write {way:g} ms later. Wait for it with WAIT, or "
            "read from the master when the data must be current.",
            way=numbers["way"],
        ),
    )


def _judge_read_your_writes(numbers: Numbers, program: Callable[..., object]) -> Verdict:
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.nodes.values()
        lab.delay(master, replica, numbers["way"] / 1000)
        lab.run_for(1.0)
        clients = lab.client(master), lab.client(replica)
        added: list[bytes] = []
        for number in range(numbers["items"]):
            added.append(b"item-%d" % (numbers["first"] + number))
            shown: list[object] = []
            start = lab.now
            try:
                run_program(program, *clients, added[-1], shown.append, sleep=lab.run_for)
            except RuntimeError as failure:
                return Verdict(0.0, f"The program failed: {failure}")
            if not shown:
                return Verdict(0.0, "The program showed nothing: it has to call show().")
            if not isinstance(shown[-1], list) or shown[-1] != added:
                return Verdict(
                    0.0, f"A customer put {len(added)} items in, and saw {shown[-1]!r:.80}."
                )
            if lab.now - start > 1.0:
                return Verdict(0.5, f"The customer waited for {lab.now - start:.1f} s.")
    return Verdict.right("Every customer saw what they had put in.")


read_your_writes_question = Question(
    name="basket",
    points=3,
    minutes=7,
    form=Program("master, replica, item, show"),
    numbers=_generate_read_your_writes_params,
    solve=_solve_read_your_writes,
    trial=_judge_read_your_writes,
    learning=True,
)
