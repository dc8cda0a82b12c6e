"""Questions of exercise sheet 1: a single server's protocol, memory use and benchmarks."""

import redis

from redislab.i18n import tr, tr_noop
from redislab.labs.replication.lab import ReplicationLab
from redislab.labs.single import SingleLab
from redislab.server.configuration.file import StartupExit
from redislab.sheets.parsing.forms import Data, Number, Text
from redislab.sheets.questions import Mistake, Numbers, Question, Solution, Verdict
from redislab.sheets.seeds import SEED_MAX, Draw
from redislab.sheets.trials.configs import directives, summarize_error
from redislab.wire.resp import request as encoded
from redislab.worlds.base import CLIENT, WorldError

CITIES = ("Paris", "Lisbon", "Oslo", "Vienna", "Athens", "Dublin", "Warsaw", "Helsinki")

# -- 1: write a request ----------------------------------------------------------------------------


def _generate_resp_request_params(draw: Draw) -> Numbers:
    return {"key": f"city:{draw.whole(10**5, 10**9)}", "city": draw.pick(CITIES)}


def _solve_resp_request(numbers: Numbers) -> Solution:
    return Solution(
        answer=encoded((b"SET", numbers["key"].encode(), numbers["city"].encode())),
        why=tr(
            "A request is an array of strings: *3 for three of them, then each after "
            "its length. Every line ends with CRLF."
        ),
    )


def _judge_resp_request(numbers: Numbers, answer: bytes) -> Verdict:
    with SingleLab() as lab:
        reply = lab.exchange(answer, wait_s=0.2)
        stored = lab.client().get(numbers["key"])
        if stored == numbers["city"].encode():
            return Verdict.right(
                tr("The server replied {reply!r}, and the key is there.", reply=reply)
            )
    if reply.startswith(b"-"):
        return Verdict(
            0.0,
            tr("The server replied: {error}", error=reply[1:200].decode(errors="replace").strip()),
        )
    if b"\r\n" not in answer and b"\n" in answer:
        return Verdict(0.0, tr("Every line ends with CRLF, \\r\\n, and not with \\n alone."))
    if not reply:
        return Verdict(
            0.0, tr("The server waits for more bytes. Is a length too large, or CRLF missing?")
        )
    return Verdict(
        0.0, tr("The server replied {reply!r}, but the key has another value.", reply=reply[:60])
    )


resp_request_question = Question(
    name="request",
    points=3,
    minutes=6,
    form=Data(),
    numbers=_generate_resp_request_params,
    solve=_solve_resp_request,
    trial=_judge_resp_request,
    learning=True,
)

# -- 2: count bytes --------------------------------------------------------------------------------


def _generate_input_bytes_params(draw: Draw) -> Numbers:
    return {
        "count": draw.whole(1100, 9900),
        "key_bytes": draw.whole(11, 60),
        "value_bytes": draw.whole(101, 990),
    }


def _solve_input_bytes(numbers: Numbers) -> Solution:
    count, key, value = numbers["count"], numbers["key_bytes"], numbers["value_bytes"]
    data = encoded((b"SET", b"k" * key, b"v" * value))
    with SingleLab() as lab:
        client = lab.client()

        def input_bytes() -> int:
            return int(client.info("stats")["total_net_input_bytes"])

        before = input_bytes()
        info_bytes = input_bytes() - before  # INFO is a request too
        lab.exchange(data)
        size = input_bytes() - before - 2 * info_bytes
    return Solution(
        answer=size * count,
        why=tr(
            "A request has {size} bytes: {payload} of key and value, and {overhead} for the "
            "array, the lengths, SET, and the line ends.",
            size=size,
            payload=key + value,
            overhead=size - key - value,
        ),
        mistakes=(
            Mistake(
                (key + value) * count,
                tr(
                    "Those are keys and values alone. The request also has the word SET, "
                    "lengths, and line ends."
                ),
            ),
            Mistake(size, tr("That is one request.")),
        ),
    )


input_bytes_question = Question(
    name="received",
    points=3,
    minutes=6,
    form=Number("bytes", share=0.002, whole=True),
    numbers=_generate_input_bytes_params,
    solve=_solve_input_bytes,
    learning=True,
)

# -- 3: predict memory usage -----------------------------------------------------------------------


def _generate_memory_usage_params(draw: Draw) -> Numbers:
    return {
        "value_bytes": draw.whole(60, 400),
        "first": 1000,
        "more": draw.whole(3100, 5900),
        "prefix": f"user:{draw.whole(10**4, 10**6)}",
    }


def _solve_memory_usage(numbers: Numbers) -> Solution:
    with SingleLab() as lab:
        client = lab.client()

        def used_memory() -> int:
            return int(client.info("memory")["used_memory"])

        def write_keys(begin: int, end: int) -> None:
            value = "x" * numbers["value_bytes"]
            client.mset({f"{numbers['prefix']}:{n:06d}": value for n in range(begin, end)})

        empty = used_memory()
        write_keys(0, numbers["first"])
        begun = used_memory()
        write_keys(numbers["first"], numbers["more"])
        full = used_memory()
    bytes_per_key = (begun - empty) / numbers["first"]
    return Solution(
        answer=round(full / 1000),
        why=tr(
            "A key takes {bytes_per_key:.0f} bytes, overhead included. Add that for "
            "every key to what the empty server uses.",
            bytes_per_key=bytes_per_key,
        ),
        mistakes=(
            Mistake(
                begun * numbers["more"] / numbers["first"] / 1000,
                tr(
                    "The server uses memory without any key. That part does not grow with the keys."
                ),
            ),
            Mistake(
                (empty + numbers["more"] * numbers["value_bytes"]) / 1000,
                tr("A key takes more than its value. Take the difference of the two measurements."),
            ),
        ),
        shown={"empty": empty, "begun": begun},
    )


memory_usage_question = Question(
    name="memory",
    points=3,
    minutes=6,
    form=Number("kB", share=0.04),
    numbers=_generate_memory_usage_params,
    solve=_solve_memory_usage,
    learning=True,
)

# -- 4: read a benchmark report --------------------------------------------------------------------


def _generate_client_count_params(draw: Draw) -> Numbers:
    return {
        "_clients": draw.whole(12, 98),
        "payload": draw.whole(3, 900),
        "requests": draw.whole(10**5, 10**8),
        "_seed": draw.whole(1, SEED_MAX),
    }


def _solve_client_count(numbers: Numbers) -> Solution:
    count = numbers["_clients"]
    with SingleLab(seed=numbers["_seed"]) as lab:
        found = lab.measure("SET", clients=count, requests=12 * count, payload=numbers["payload"])
    rate, latency = round(found.throughput, 1), round(found.mean_ms, 4)
    return Solution(
        answer=count,
        why=tr(
            "Requests in flight = throughput times latency (Little's law), and each "
            "client has one in flight."
        ),
        mistakes=(
            Mistake(
                count * 1000,
                tr("The latency is in milliseconds, but the throughput is per second."),
            ),
            Mistake(rate / 1000, tr("That leaves out how long a request takes.")),
        ),
        shown={"rate": rate, "latency": latency},
    )


client_count_question = Question(
    name="clients",
    points=3,
    minutes=5,
    form=Number("clients", share=0.08),
    numbers=_generate_client_count_params,
    solve=_solve_client_count,
)

# -- 5: time saved by pipelining -------------------------------------------------------------------


def _generate_pipeline_time_params(draw: Draw) -> Numbers:
    return {
        "way": draw.whole(5100, 48_900) / 1000,
        "commands": draw.whole(210, 790),
        "batch": draw.whole(11, 49),
    }


def _solve_pipeline_time(numbers: Numbers) -> Solution:
    delay, left, batch = numbers["way"], numbers["commands"], numbers["batch"]
    with ReplicationLab(replicas=0) as lab:
        lab.delay(CLIENT, lab.master, delay / 1000)
        client = lab.client()
        client.ping()  # connected
        start = lab.now
        trips = 0
        while left > 0:
            pipe = client.pipeline(transaction=False)
            for number in range(min(batch, left)):
                pipe.incr(f"visits:{number}")
            pipe.execute()
            left -= batch
            trips += 1
        took = lab.now - start
    total = numbers["commands"]
    return Solution(
        answer=took,
        why=tr(
            "{total} commands in batches of {batch} are {trips} round trips of {round_trip:g} ms.",
            total=total,
            batch=batch,
            trips=trips,
            round_trip=2 * delay,
        ),
        mistakes=(
            Mistake(took / 2, tr("A round trip takes twice the one-way delay.")),
            Mistake(
                total * 2 * delay / 1000,
                tr("That is without a pipeline. A batch takes one round trip."),
            ),
            Mistake(2 * delay / 1000, tr("That is one batch.")),
        ),
    )


pipeline_time_question = Question(
    name="pipeline",
    points=3,
    minutes=5,
    form=Number("s", within=0.008, share=0.05),
    numbers=_generate_pipeline_time_params,
    solve=_solve_pipeline_time,
    learning=True,
)

# -- 6: write a configuration file -----------------------------------------------------------------


def _generate_cache_config_params(draw: Draw) -> Numbers:
    return {
        "password": f"{draw.pick(('maple', 'birch', 'cedar', 'alder'))}-{draw.whole(10**4, 10**6)}",
        "megabytes": draw.whole(2, 5),
    }


def _solve_cache_config(numbers: Numbers) -> Solution:
    return Solution(
        answer=f"""
requirepass {numbers["password"]}
maxmemory {numbers["megabytes"]}mb
maxmemory-policy allkeys-lru
""",
        why=tr(
            "Without maxmemory-policy the server keeps all keys and refuses writes "
            "when the memory is full. With a policy for volatile keys only those with "
            "an expiry can go."
        ),
    )


def _judge_cache_config(numbers: Numbers, answer: str) -> Verdict:
    limit = numbers["megabytes"] * 1024 * 1024
    try:
        lab = SingleLab(config=directives(answer))
    except (StartupExit, WorldError, ValueError) as refusal:
        return Verdict.refused(f"Redis does not start with this file: {summarize_error(refusal)}")
    with lab:
        anonymous_reply = lab.cli("GET page:1")
        if "NOAUTH" not in anonymous_reply:
            return Verdict(0.0, "The server does not require a password.")
        client = lab.client(password=numbers["password"])
        pages = limit // 40_000 * 2
        try:
            client.set("page:used", "x")
            for number in range(pages):
                client.set(f"page:{number}", "x" * 40_000)
                client.get("page:used")
                lab.run_for(0.25)  # the LRU clock counts whole seconds
        except redis.AuthenticationError:
            return Verdict(0.0, "It asks for a password, but not for this one.")
        except redis.OutOfMemoryError:
            return Verdict(
                0.5, "When the memory was full, it refused new pages. A cache drops old ones."
            )
        used, key_count = int(client.info("memory")["used_memory"]), client.dbsize()
        hot_page_exists = bool(client.exists("page:used"))
    if key_count > pages or used > 1.1 * limit:
        return Verdict(0.5, f"It used {used / 2**20:.1f} MB, and dropped nothing.")
    if used < 0.7 * limit:
        return Verdict(0.5, f"It used no more than {used / 2**20:.1f} MB.")
    if not hot_page_exists:
        return Verdict(0.5, "It dropped a page that was read all the time.")
    return Verdict.right(f"The lab wrote {pages} pages, and {key_count} were left.")


cache_config_question = Question(
    name="cache",
    points=4,
    minutes=9,
    form=Text(tr_noop("a redis.conf")),
    numbers=_generate_cache_config_params,
    solve=_solve_cache_config,
    trial=_judge_cache_config,
    learning=True,
)
