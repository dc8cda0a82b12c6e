"""A function in a student's exercise sheet behaves the same in a notebook and in the grader."""

import gc
import inspect
import logging
import sys
import warnings
from dataclasses import replace
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.labs.replication.lab import ReplicationLab
from redislab.sheets import Sheet
from redislab.sheets.bridge.function_host import Host, run_program
from redislab.sheets.bridge.messages import GraderError
from redislab.sheets.questions import Verdict
from redislab.sheets.runner.sandbox import Limits, running
from redislab.sheets.submissions.submission import Submission

# A notebook cell with the imports and helpers that the student functions use.
HELPER_CELL = """
import datetime, functools, time, redis
import time as t
from time import monotonic, sleep
from time import sleep as nap

def pause(seconds, wait=time.sleep): wait(seconds)
def keyword(seconds, *, wait=sleep): wait(seconds)
def closure(wait): return lambda seconds: wait(seconds)
enclosed = closure(time.sleep)
bound = functools.partial(time.sleep, 7)
table = {"wait": [time.sleep]}
class Timer:
    shared = staticmethod(time.sleep)
    def __init__(self): self.own = time.sleep
timer = Timer()
def error_of(action):
    try: action()
    except Exception as error: return [type(error).__module__, type(error).__name__]
def anything(action):
    try: action()
    except: pass
"""

# Each takes seven seconds of the lab's time.
SLEEP_VARIANTS = {
    "module": "time.sleep(7)",
    "imported": "sleep(7)",
    "renamed": "nap(3); t.sleep(4)",
    "local": "from time import sleep as local; local(7)",
    "default": "pause(3); keyword(4)",
    "enclosure": "enclosed(7)",
    "partial": "bound()",
    "container": "table['wait'][0](7)",
    "attributes": "timer.own(3); timer.shared(4)",
    "deadline": "end = time.time() + 6.99\n while time.time() < end: sleep(0.5)",
    "spin": "end = monotonic() + 7\n while monotonic() < end: pass",
    "local_calendar": "from datetime import datetime as moment\n"
    " end = moment.now().timestamp() + 6.9\n"
    " while moment.now().timestamp() < end: sleep(1)",
    "calendar": "end = datetime.datetime.now() + datetime.timedelta(seconds=6.9)\n"
    " while datetime.datetime.now() < end: sleep(1)",
    "blocked": "end = t.perf_counter() + 6.5\n while t.perf_counter() < end: r.blpop('none', 7)",
}

# An expression, and its result with stock redis-py.
CLIENT_CALLS = {
    "wait": ("r.set('a', 1), r.wait(1, 500), r.execute_command('WAIT', 1, 500)", (True, 1, 1)),
    "keywords": ("r.set(name='a', value=1, ex=9), r.wait(num_replicas=1, timeout=9)", (True, 1)),
    "pipeline": ("r.pipeline(False).incr('a').wait(1, 500).execute()", [1, 1]),
    "transaction": ("r.transaction(lambda p: (p.multi(), p.incr('a')), 'a')", [1]),
    "types": ("r.sadd('s', 1), r.smembers('s'), r.scan(0)", (1, {b"1"}, (0, [b"s"]))),
    "duration": ("r.set('a', 1, ex=datetime.timedelta(minutes=1)), r.ttl('a')", (True, 60)),
    "iterator": ("r.mset({'a': 1}), list(r.scan_iter())", (True, [b"a"])),
    "instance": ("isinstance(r, redis.Redis), r.get_connection_kwargs()['port']", (True, 6379)),
    "lock": ("r.lock('l', 2).acquire(), r.lock('l').acquire(blocking_timeout=5)", (True, True)),
    "refused": ("error_of(lambda: copy.set('a', 1))", ["redis.exceptions", "ReadOnlyError"]),
    "invalid": ("error_of(lambda: r.set('a', None))", ["redis.exceptions", "DataError"]),
    "timeout": (
        "error_of(lambda: copy.xread({'s': '$'}, block=0))",
        ["redis.exceptions", "TimeoutError"],
    ),
    "arity": ("error_of(lambda: show(1, 2))", ["builtins", "TypeError"]),
}

ENDLESS_LOOPS = {
    "empty": "while True: pass",
    "counting": "n = 0\n while True:\n  n += 1",
    "asleep": "while True:\n  try: sleep(100)\n  except: pass",
    "forever": "r.blpop('none', 0)",
    "calling": "while True: anything(lambda: show(1))",
}

FUNCTION_BODIES = {
    **SLEEP_VARIANTS,
    **ENDLESS_LOOPS,
    **{name: f"show(repr(({code})))" for name, (code, _) in CLIENT_CALLS.items()},
    "files": "r.set('a', 1); r.save(); r.bgrewriteaof(); sleep(1)\n"
    " show([error_of(lambda: r.execute_command(*words.split())) for words in ("
    "'CONFIG SET dir .', 'DEBUG RELOAD', 'MODULE LOAD x', 'EVAL io.open(\"x\",\"w\") 0')])",
}
NOTEBOOK_CELLS = (
    HELPER_CELL,
    *(f"def f_{name}(r, copy, show):\n {body}" for name, body in FUNCTION_BODIES.items()),
)


@pytest.fixture(scope="module", params=["notebook", "grader"])
def functions(request):
    """The student functions by name, defined as in a notebook or in the grader's sandbox."""
    if request.param == "notebook":
        names = {"__name__": "__main__"}
        exec("\n".join(NOTEBOOK_CELLS), names)
        yield {name: names[f"f_{name}"] for name in FUNCTION_BODIES}
        return
    work = Submission(Path("x"), NOTEBOOK_CELLS, "1", 1, "", "")
    with running(work, {f"f_{name}": "" for name in FUNCTION_BODIES}, Limits()) as sandbox:
        yield {name: sandbox.values[f"f_{name}"][-1].answer for name in FUNCTION_BODIES}


def run(function):
    """Return what a function shows, and how long it takes on the lab's clock."""
    shown = []
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.nodes.values()
        clients = [
            lab.client(node, socket_timeout=timeout, retry=Retry(NoBackoff(), 0))
            for node, timeout in ((master, None), (replica, 1))
        ]
        began = lab.now
        run_program(function, *clients, shown.append, sleep=lab.run_for)
        return shown, lab.now - began


@pytest.mark.parametrize("name", SLEEP_VARIANTS)
def test_waiting_advances_the_lab_clock(functions, name):
    assert run(functions[name])[1] == pytest.approx(7, abs=0.2)


@pytest.mark.parametrize("name", CLIENT_CALLS)
def test_client_behaves_like_stock_redis_py(functions, name):
    assert run(functions[name])[0] == [repr(CLIENT_CALLS[name][1])]


@pytest.mark.parametrize("name", ENDLESS_LOOPS)
def test_endless_loop_is_stopped_and_reported(functions, name, monkeypatch):
    monkeypatch.setattr("redislab.sheets.bridge.function_host.REQUESTS_MAX", 500)
    monkeypatch.setattr("redislab.sheets.bridge.function_host.SECONDS_MAX", 30)
    tracer = sys.gettrace()
    with pytest.raises(RuntimeError, match="endless loop"):
        run(functions[name])
    assert sys.gettrace() is tracer


def test_commands_do_not_reach_real_files(functions, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run(functions["files"])[0] == [[["redis.exceptions", "ResponseError"]] * 4]
    assert list(tmp_path.iterdir()) == []


def test_host_rejects_client_method_names_as_requests():
    with ReplicationLab(replicas=0) as lab:
        host = Host(lab.run_for)
        host.start_message((lab.client(),))
        methods = [name for name, _ in inspect.getmembers(redis.Redis, callable)]
        requests = [{"do": name, "with": [0]} for name in methods]
        requests += [{}, {"do": "call", "with": [0, [], {"pairs": []}]}, {"do": "next", "with": 5}]
        assert [each for each in requests if "error" not in host.handle(each)] == []


@pytest.mark.end_to_end
def test_a_failure_of_the_lab_is_not_blamed_on_the_function():
    def buggy_lab_call():
        raise RuntimeError("a bug in the trial")

    def program_catching_failure(ask):
        with pytest.raises(BaseException, match="the lab failed"):
            ask()

    with pytest.raises(GraderError, match="a bug in the trial"):
        run_program(program_catching_failure, buggy_lab_call, sleep=lambda _: None)
    assert sys.exception() is None, "later exceptions would be chained to this one"


@pytest.mark.end_to_end
def test_trial_warnings_logs_and_prints_stay_off_stderr(capsys):
    async def never_awaited():
        pass

    def trial(numbers, answer):
        cycle = [never_awaited()]  # warns when it is collected
        cycle.append(cycle)
        warnings.warn("a warning", stacklevel=1)
        logger.error("a log line")
        sys.stderr.write("a print")
        return Verdict(1.0, "Right.")

    logger = logging.getLogger(__name__)
    logger.addHandler(handler := logging.StreamHandler())
    sheet = Sheet("3")
    sheet.questions["patience"] = replace(sheet.question("patience"), trial=trial)
    with warnings.catch_warnings(record=True, action="always") as caught:
        assert sheet.check("patience", 5000).state == "right"
        assert sheet.grade("patience", 5000) == sheet.question("patience").points
        gc.collect()
    logger.error("afterwards")
    logger.removeHandler(handler)
    assert (caught, capsys.readouterr().err) == ([], "afterwards\n")
