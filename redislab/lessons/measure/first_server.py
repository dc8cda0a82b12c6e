"""The checkers and figures of lesson 1.1, Your First Server."""

import re
from collections.abc import Iterable, Sequence
from typing import Any

import redis

from redislab import SingleLab
from redislab.i18n import join_list, tr, trc
from redislab.views import (
    Bar,
    Figure,
    Outcome,
    Slider,
    WireView,
    exercise,
    expect,
    require,
)
from redislab.views.sliders import Color

__all__ = [
    "check_allowed",
    "check_pipeline",
    "compare_replies",
    "expect_refusals",
    "key_bytes_figure",
    "opening_view",
    "requests_view",
    "try_city_requests",
]

_SAMPLE_KEY = "user:0000042"
_SAMPLE_REQUESTS = (
    b"PING\r\n",
    b"SET a 1\r\n",
    b"INCR a\r\n",
    b"LPUSH a x\r\n",
    b"GET nothing\r\n",
    b"SETEX a 0 x\r\n",
    b"FOO bar\r\n",
    b"CONFIG SET maxmemory lots\r\n",
    b"*1\r\nhello\r\n",
)


def opening_view() -> WireView:
    """Show the bytes of a SET, and the memory that its key takes."""
    lab = SingleLab("sim")
    view = WireView(lab)
    key, value = "greeting", "hello"
    view.say(["SET", key, value])
    total: Any = lab.client().memory_usage(key)
    view.conversation.add_memory(key, _key_parts(len(value), total))
    view.open_at(view.recording.frames[-1].time)
    return view


def key_bytes_figure(seed: int) -> Figure:
    """Split the memory of a key into its parts, for each length of its value."""
    totals: dict[int, Any] = {}
    with SingleLab("sim", seed=seed) as lab:
        client = lab.client()
        for length in range(5, 251, 5):
            client.set(_SAMPLE_KEY, "x" * length)
            totals[length] = client.memory_usage(_SAMPLE_KEY)

    def draw(length: int) -> Outcome:
        total = totals[length]
        bars, start = [], 0
        for label, size, color in _key_parts(length, total):
            bars.append(Bar(label, size, tr("{size} bytes", size=size), color, start=start))
            start += size
        return Outcome(
            tr(
                "With a value of {length} bytes, the key takes {total} bytes, so {overhead:.0%} "
                "of its memory goes to the name, bookkeeping and rounding.",
                length=length,
                total=total,
                overhead=1 - length / total,
            ),
            *bars,
        )

    return Figure(
        tr("Where do a key's bytes go?"),
        draw,
        Slider(tr("value length"), list(totals), start=10, unit=tr("bytes")),
        unit=tr("bytes"),
        source=tr("MEMORY USAGE on our server, which reports what Redis 7.0 uses."),
    )


def try_city_requests(lab: SingleLab, client: redis.Redis, requests: Sequence[str]) -> list[str]:
    """Print the reply to each request, and return the requests that set `city` to Paris.

    The requests spell their line endings with backslashes, as a question's choices do.
    """
    stored = []
    for number, request in enumerate(requests, start=1):
        client.delete("city")
        reply = lab.exchange(request.replace(r"\r\n", "\r\n").encode(), wait_s=0.5).decode().strip()
        if client.get("city") in ("Paris", b"Paris"):
            stored.append(request)
        print(f"{number}.", reply or tr("(no reply: the server is still waiting)"))
    expect(len(stored) == 1)  # as the lesson's text says
    return stored


def expect_refusals(client: redis.Redis) -> None:
    """Check that the server has refused the stranger twice, and a new number of databases."""
    errors: Any = client.info("errorstats")
    settings: Any = client.config_get("databases")
    has_refused = {"errorstat_NOAUTH", "errorstat_WRONGPASS"} <= errors.keys()
    expect(has_refused and settings["databases"] == "16")


def compare_replies() -> None:
    """Print whether the installed Redis and our server give the same replies."""
    with SingleLab("redis") as real, SingleLab("sim") as ours:
        print(tr("The real server is {server}", server=real.server))
        for request in _SAMPLE_REQUESTS:
            reply = real.exchange(request)
            is_same = reply == ours.exchange(request)
            verdict = trc("replies", "same") if is_same else trc("replies", "differs").upper()
            command = request.decode().strip().replace("\r\n", " ")
            print(f"{verdict:7} {command:25} {reply.decode().strip():.44}")
            expect(reply)  # other versions word some replies differently, but none stays silent


def requests_view(lab: SingleLab) -> WireView:
    """Show six requests and their replies, byte by byte."""
    view = WireView(lab)
    requests = (
        "SET visits 41",
        "INCR visits",
        "GET greeting",
        "GET nothing",
        "LPUSH greeting oops",
        "MGET greeting visits nothing",
    )
    replies = [view.say(request) for request in requests]
    expect(all(replies) and replies[4].startswith(b"-WRONGTYPE"))  # as the lesson's text says
    return view


@exercise
def check_pipeline(payload: bytes) -> str:
    """Check the bytes of a pipeline of three `INCR n` commands."""
    require(isinstance(payload, bytes), tr('Hand in bytes, written b"...".'))
    require(payload.startswith(b"*"), tr("A RESP request is an array, so it starts with *."))
    with SingleLab("sim") as trial:
        received = trial.exchange(payload)
        counter = trial.client().get("n")
    require(b"-ERR" not in received, tr("The server replied {received}.", received=received))
    replies = received.count(b"\r\n")
    require(
        replies >= 3,
        tr(
            "You got {replies} of 3 replies, and the server is waiting for more bytes. Check the "
            "count, the lengths and the line endings.",
            replies=replies,
        ),
    )
    require(
        received == b":1\r\n:2\r\n:3\r\n" and counter == b"3",
        tr("The server replied {received}, but n should count up to 3.", received=received),
    )
    require(
        re.fullmatch(rb"(\*\d\r\n(\$\d+\r\n\w+\r\n)+){3}", payload),
        tr(
            "The server counted to 3, but these bytes aren't exactly three RESP arrays. Is there "
            "an inline command, or something extra?"
        ),
    )
    return tr("One write, three replies: {received}", received=received)


@exercise
def check_allowed(commands: Iterable[str]) -> str:
    """Check a list of the commands that work before a client has authenticated."""
    require(not isinstance(commands, str), tr("Hand in a list of strings."))
    chosen = {command.upper() for command in commands}
    offered = ["PING", "INFO", "AUTH", "QUIT", "DBSIZE", "RESET"]
    require(
        chosen <= set(offered),
        tr("Choose from {offered}.", offered=join_list(offered, conjunction=False)),
    )
    with SingleLab("sim", config={"requirepass": "x"}) as trial:
        replies = {command: trial.exchange(f"{command}\r\n".encode()) for command in offered}
    allowed = {command for command, reply in replies.items() if b"NOAUTH" not in reply}
    require(
        chosen <= allowed,
        tr(
            "The server answered {commands} with NOAUTH.",
            commands=join_list(sorted(chosen - allowed), conjunction=False),
        ),
    )
    require(
        chosen == allowed,
        tr(
            "You're missing {count}. Which commands affect nothing but the stranger's own "
            "connection?",
            count=len(allowed - chosen),
        ),
    )
    return tr("A stranger can log in, start over or leave.")


def _key_parts(length: int, total: int) -> list[tuple[str, int, Color]]:
    """Split the MEMORY USAGE of a string with a short name, whose value has `length` bytes."""
    return [
        (tr("table entry"), 24, "gray"),
        (trc("of a key", "name"), 16, "gray"),
        (tr("object header"), 16, "gray"),
        (tr("your value"), length, "blue"),
        (tr("length, rounding"), total - 56 - length, "amber"),
    ]
