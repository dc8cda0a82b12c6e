"""The search gives a pasted message its entry or none, and tells messages from questions."""

import shutil
from pathlib import Path

import pytest

from tests.book.content.error_page import (
    NO_ADDRESS,
    PLACEHOLDER,
    SECTIONS,
    STALE_REPLICA,
    pasted_messages,
    run_search,
    wrong_first_results,
)
from tests.versions.advice import REDIS_7

pytestmark = pytest.mark.node

# Redis 7.0's replies and log lines that have no entry. Most share words with one that has.
OTHER_REPLIES = """
increment or decrement would overflow
value is out of range, must be positive
hash value is not an integer
timeout is not a float or out of range
offset is out of range
min or max is not a float
MOVE is not allowed in cluster mode
FAILOVER not allowed in cluster mode.
WATCH inside MULTI is not allowed
EXEC without MULTI
Background save already in progress
Number of keys can't be greater than number of args
The ID specified in XADD is equal or smaller than the target stream top item
DUMP payload version or checksum are wrong
To set a master the node must be empty and without assigned slots.
Master is down or failed, please use CLUSTER FAILOVER FORCE
This Redis command is not allowed from script
Invalid or out of range slot
Errors trying to SHUTDOWN. Check logs.
Client names cannot contain spaces, newlines or special characters.
""".strip().splitlines()
OTHER_LOG_LINES = """
Short read or OOM loading DB. Unrecoverable error, aborting now.
Unexpected EOF reading RDB file
Unexpected end of file reading the append only file <appendonly.aof>
Error accepting a client connection: <Too many open files>
Error moving temp DB file <temp-7.rdb> on the final destination <dump.rdb>
Can't open the append-only file <appendonly.aof>: <No such file or directory>
Can't persist AOF for fsync error when the AOF fsync policy is 'always': <I/O error>. Exiting...
Error trying to save the DB, can't exit.
Partial resynchronization not possible (no cached master)
Server can't set maximum open files to <10032> because of OS error: <Operation not permitted>.
Wrong signature trying to load DB from file
Failed to configure TLS. Check logs for more info.
Manual failover timed out.
Currently unable to failover: <Failover attempt expired.>
Error loading the extension. Please check the server logs.
""".strip().splitlines()
OTHER_PROGRAMS = [
    "FileNotFoundError: [Errno 2] No such file or directory: 'data.csv'",
    "bash: syntax error near unexpected token `newline'",
    "TypeError: 'coroutine' object is not subscriptable",
    "+reset-master master mymaster 10.0.0.7 6379",
    "PermissionError: [Errno 13] Permission denied: 'dump.rdb'",
]
QUESTIONS = [
    "how many sentinels do i need",
    "can i write to a read only replica",
    "what happens when the cluster is down",
    "how do i avoid too many connections",
    "which commands are not allowed in cluster mode",
    "why does a cluster need at least 3 master nodes",
    "how do i avoid an OOM error in Redis 7",
    "What is the difference between MOVED and ASK in Redis 7?",
    "Can't I just use one Sentinel?",
    "Could a replica lose writes?",
    "is there a max number of clients",
    "Error handling",
    "RDB vs AOF in production",
    "TTL of a key",
    "CLUSTER FAILOVER TAKEOVER",
    "SET key value EX 10",
    "append only file",
    "read only replica",
    "connection pool",
    "hash slot",
    "min-replicas-to-write",
    "哨兵需要几个",
]
NO_ROUTE = "No route to host"
# Pieces of the page's messages, and the forms that other versions and clients give them.
VARIANTS = {
    "MISCONF Redis is configured to save RDB snapshots, but is currently not able to": "MISCONF",
    "stop-writes-on-bgsave-error": "MISCONF",
    "You can't write against a read only slave.": "READONLY",
    "redis.exceptions.ReadOnlyError": "READONLY",
    "server:OutOfMemoryError": "OOM",
    "12182 10.1.2.3:7002": "MOVED",
    "MOVED 0 :7002": "MOVED",
    "MOVED 7 10.1.2.3:7002 from /[0:0:0:0:0:0:0:1]:7000 at 10:00:05": "MOVED",
    "12182 :0": NO_ADDRESS,
    "10ae8a00 :0@0 slave,fail,noaddr - 1799549001995 1799549000674 3 disconnected": NO_ADDRESS,
    "Unable to acquire connection": "The pool is exhausted",
    "远程主机强迫关闭了一个现有的连接": "Connection closed",
    "RedisException: java.io.IOException: 远程主机强迫关闭了一个现有的连接。": "Connection closed",
    "java.io.IOException: 你的主机中的软件中止了一个已建立的连接。": "Connection closed",
    "An existing connection was forcibly closed by the remote host": "Connection closed",
    "An established connection was aborted by the software in your host": "Connection closed",
    "Error 10061 connecting to localhost:6379. 由于目标计算机积极拒绝": "Connection refused",
    "because the target machine actively refused it": "Connection refused",
    "[WinError 10060] 由于连接方在一段时间后没有正确答复": "Timed out",
    "because the connected party did not properly respond after a period of time": "Timed out",
    "ERR Error running script (call to f_1): @user_script:1: -OOM command not allowed": "OOM",
    "ERR Target instance replied with error: BUSYKEY Target key name already exists.": "BUSYKEY",
    "Unable to connect to Redis\nCaused by: NOAUTH Authentication required.": "NOAUTH",
    "QueryTimeoutException: Redis command timed out": "Timed out",
    "RedisCommandTimeoutException: Command timed out after 1 minute(s)": "Timed out",
    "ERR bit offset is not an integer or out of range": "Not a number",
    "Nodes don't agree about configuration!": "The nodes disagree",
    "The following slots are open: 7": "A slot is open",
    "Please fix your cluster problems before resharding": "A slot is open",
    "Currently unable to failover: Disconnected from master for longer than allowed": STALE_REPLICA,
    "ClusterError: TTL exhausted.": "The client gives up on the cluster",
    "i/o timeout": "Timed out",
    "ECONNRESET": "Connection closed",
    "Error: read ECONNRESET at TCP.onStreamRead (node:internal:217:20)": "Connection closed",
    "why do i get Error 111 connecting to localhost:6379. Connection refused": "Connection refused",
    "not known in the cluster view": "Lettuce doesn't know a node",
    "At least two sentinels should be defined": "Too few Sentinels",
    "Could not connect to Redis at 10.0.0.7:6379: No route to host": NO_ROUTE,
    "ConnectionError: Error 113 connecting to 10.0.0.7:6379. No route to host.": NO_ROUTE,
    "dial tcp 10.0.0.7:6379: connect: no route to host": NO_ROUTE,
    "RedisConnectionException: Unable to connect to 10.0.0.7/<unresolved>:6379\n"
    "Caused by: java.net.NoRouteToHostException: No route to host": NO_ROUTE,
    "Unable to connect to Redis": "Connection refused",
    "EHOSTUNREACH": NO_ROUTE,
    r"\xAC\xED": "Garbled keys",
    r'1) "\xac\xed\x00\x05t\x00\tuser:1001"': "Garbled keys",
    r"\xAC\xED\x00\x05t\x00\x04name": "Garbled keys",
}


def messages_without_an_entry():
    replies = ("ERR {}", "(error) ERR {}", "redis.exceptions.ResponseError: {}")
    lines = [PLACEHOLDER.sub(r"\1", line) for line in OTHER_LOG_LINES]
    return [
        *(form.format(reply) for reply in OTHER_REPLIES for form in replies),
        *(f"4711:M 03 Jan 2027 01:31:19.042 # {line}" for line in lines),
        *OTHER_PROGRAMS,
    ]


def test_every_message_finds_its_section_first():
    codes = {title: title for title in SECTIONS if title.isupper()}
    assert wrong_first_results(pasted_messages() | VARIANTS | codes) == {}


def test_a_message_without_an_entry_finds_none():
    assert wrong_first_results(dict.fromkeys(messages_without_an_entry())) == {}


@pytest.mark.redis
@pytest.mark.parametrize("advice_server", [REDIS_7], indirect=True)
def test_the_messages_without_an_entry_are_real(advice_server):
    program = Path(shutil.which("redis-server")).read_bytes().decode("latin-1")
    parts = [
        part for each in OTHER_REPLIES + OTHER_LOG_LINES for part in PLACEHOLDER.split(each)[::2]
    ]
    assert [part for part in parts if part not in program] == []


def test_a_question_is_not_a_pasted_message():
    found = run_search("redislabFindErrors(sections, query).some(({ words }) => words)", QUESTIONS)
    assert [query for query in QUESTIONS if found[query]] == []


def test_messages_look_like_errors_and_questions_do_not():
    messages = messages_without_an_entry()
    found = run_search("redislabLooksLikeError(query)", messages + QUESTIONS)
    assert [query for query in messages if not found[query]] == []
    assert [query for query in QUESTIONS if found[query]] == []
