"""The page of errors is complete, and quotes the real programs."""

import ast
import re
import shutil
from pathlib import Path

import pytest

from redislab.incidents import incidents
from redislab.worlds.real.ports import free_port
from tests.book.content.error_page import CODE, SECTIONS, section_of
from tests.conventions.source_files import ROOT
from tests.servers import HOST, Wire, real_server, started
from tests.versions.advice import on_every_server
from tests.waiting import until

NODE_PACKAGES = ("cluster", "engine", "ring/proxy", "sentinel", "server")
USAGE = re.compile(r"[A-Z ]+ [<[(]")
"""A line of a command's help."""
NOT_CODES = {
    "AOF", "BGSAVE", "CONFIG", "CONTINUE", "DEBUG", "FAIL", "FAILOVER", "FULLRESYNC",
    "FUNCTION", "INFO", "JSON", "MASTER", "NODE", "PONG", "POSIX", "PSYNC", "RDB", "REPLCONF",
    "REPLICAOF", "SCRIPT", "STORE", "SYNC",
}  # fmt: skip
"""The other words in capitals that begin a text, as in log lines and status replies."""

# Each line is a command, after the section of its error if it has one.
SERVER_STEPS = """
    SET k v
    WRONGTYPE: LPUSH k v
    ERR: NOPE k
    Syntax error: GET
    Syntax error: SET name Ada Lovelace
    Not a number: INCR k
    Not a number: SET k v EX 20s
    Not a number: ZADD scores me 99
    ZADD scores 99 me
    Invalid Lua: EVAL return(1!=2) 0
    EVAL return(1~=2) 0
    ERR: SET k v EX 0
    ERR: SELECT 99
    ERR: RENAME a b
    NOPROTO: HELLO 4
    NOSCRIPT: EVALSHA 0 0
    NOTBUSY: SCRIPT KILL
    BUSYKEY: RESTORE k 0 x
    IOERR: MIGRATE {nowhere} k 0 100
    NOGROUP: XREADGROUP GROUP g c STREAMS s >
    XGROUP CREATE s g $ MKSTREAM
    BUSYGROUP: XGROUP CREATE s g $
    PFADD h a
    APPEND h hello
    INVALIDOBJ: PFCOUNT h
    MULTI
    Syntax error: GET
    EXECABORT: EXEC
    The wrong kind of client: CLUSTER INFO
    CONFIG SET maxmemory 1
    OOM: SET k v
    DEL k
    CONFIG SET maxmemory 0 min-replicas-to-write 1
    NOREPLICAS: SET k v
    REPLICAOF {nowhere}
    READONLY: SET k v
    NOMASTERLINK: SYNC
    CONFIG SET replica-serve-stale-data no
    MASTERDOWN: GET k
    No password is set: AUTH x
    CONFIG SET requirepass secret
    WRONGPASS: AUTH x
    ACL SETUSER app on nopass +get +publish
    AUTH app x
    NOPERM: SET k v
    NOPERM: GET k
    NOPERM: PUBLISH c m
    RESET
    NOAUTH: GET k
    NOAUTH: HELLO 3
"""


def send(wire, line):
    """Send a command, and return the text of its error, or "" if it succeeds."""
    reply = wire.call(*line.encode().split())
    return reply.text.decode() if reply.kind == "-" else ""


def wrong_steps(wire, steps):
    """Run steps, and return those whose reply isn't the one that the page has."""
    wrong = []
    for step in steps.format(nowhere=f"{HOST} {free_port()}").strip().splitlines():
        title, _, command = step.strip().rpartition(": ")
        error = send(wire, command)
        if (error and section_of(error)) != title:
            wrong.append((step, error))
    return wrong


def test_every_code_of_our_servers_has_a_section():
    first_words = {
        found[0]
        for package in NODE_PACKAGES
        for path in (ROOT / "redislab" / package).rglob("*.py")
        if path.name != "later_commands.py"  # its texts are the names of commands and options
        for text in texts_of(path)
        if (found := CODE.match(text.removeprefix("-"))) and not USAGE.match(text)
    }
    assert {"MOVED", "ASK", "MISCONF", "NOQUORUM", "DENIED"} <= first_words
    assert first_words - set(SECTIONS) - NOT_CODES == set()


def texts_of(path):
    """Yield the strings and bytes in a module's code, without docstrings."""
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Redirect":
            yield f"{ast.literal_eval(node.args[0])} "
        for child in () if isinstance(node, ast.Expr) else ast.iter_child_nodes(node):
            if isinstance(child, ast.Constant):
                value = child.value
                yield value.decode("latin-1") if isinstance(value, bytes) else str(value)


def test_every_section_leads_on_and_incidents_have_their_titles():
    assert [title for title, (_, text) in SECTIONS.items() if "](" not in text] == []
    page = "".join(text for _, text in SECTIONS.values())
    named = set(re.findall(r"\[([^]]+)\]\(incidents\.md\)", page))
    assert set() < named <= {incident.title for incident in incidents().values()}


@pytest.mark.redis
@on_every_server()
def test_every_code_in_the_real_program_has_a_section_with_its_text():
    """This covers the errors that are hard to cause, too."""
    program = Path(shutil.which("redis-server")).read_bytes()
    found = re.findall(rb"\0-([A-Z]{3,} [ -~]+)", program)
    # A C string may end before the part that varies.
    texts = [
        each.decode() for each in found if not each.startswith((b"NOPERM", b"NOQUORUM", b"ERR"))
    ]
    codes = {text.split()[0] for text in texts}
    assert {"DENIED", "LOADING", "MISCONF", "UNKILLABLE"} <= codes
    assert codes - set(map(section_of, texts)) == set()


@pytest.mark.redis
@on_every_server()
def test_real_server_sends_these_texts():
    with real_server() as address, Wire(address) as wire:
        assert wrong_steps(wire, SERVER_STEPS) == []


@pytest.mark.redis
@on_every_server()
def test_real_sentinel_sends_these_texts(tmp_path):
    port, config = free_port(), tmp_path / "sentinel.conf"
    config.write_text(f"bind {HOST}\nport {port}\n", encoding="utf-8")
    steps = """
        No master found: SENTINEL MASTER m
        SENTINEL MONITOR m {nowhere} 2
        NOQUORUM: SENTINEL CKQUORUM m
        NOGOODSLAVE: SENTINEL FAILOVER m
        ERR: GET k
    """
    with (
        started(["redis-server", str(config), "--sentinel"], port) as address,
        Wire(address) as wire,
    ):
        assert wrong_steps(wire, steps) == []


@pytest.mark.redis
@on_every_server()
def test_real_cluster_sends_these_texts():
    options, bus = ("--cluster-enabled", "yes", "--cluster-port"), free_port()
    with (
        real_server(*options, str(free_port())) as first,
        real_server(*options, str(bus)) as second,
        Wire(first) as owner,
        Wire(second) as other,
    ):
        steps = f"""
            CLUSTERDOWN: GET a
            CLUSTER ADDSLOTSRANGE 0 16383
            CLUSTER MEET {HOST} {second.port} {bus}
        """
        assert wrong_steps(owner, steps) == []
        until(lambda: section_of(send(other, "GET a")) == "MOVED", "no redirect")
        until(lambda: not send(owner, "SET a 1"), "the cluster is down")
        migrate = f"CLUSTER SETSLOT 15495 MIGRATING {other.call(b'CLUSTER', b'MYID').text.decode()}"
        until(lambda: not send(owner, migrate), "the nodes haven't met")
        steps = "CROSSSLOT: MGET a b\nASK: GET {{a}}2\nTRYAGAIN: MGET a {{a}}2"
        assert wrong_steps(owner, steps) == []


@pytest.mark.nutcracker
def test_real_proxy_sends_these_texts(tmp_path):
    port, config = free_port(), tmp_path / "nutcracker.yml"
    settings = [f"listen: {HOST}:{port}", "redis: true", "redis_auth: secret", "servers:"]
    config.write_text("\n  ".join(["pool:", *settings, f" - {HOST}:{free_port()}:1"]), "utf-8")
    command = ["nutcracker", "-c", str(config), "-a", HOST, "-s", str(free_port())]
    steps = "WRONGPASS: AUTH x\nAUTH secret\nThe proxy has lost a shard: GET k"
    with started(command, port) as address, Wire(address) as wire:
        assert wrong_steps(wire, steps) == []
