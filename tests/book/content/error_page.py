"""The messages of `book/errors.md`, and the forms in which clients print them."""

import json
import re
import subprocess

from redis.connection import DefaultParser

from tests.conventions.source_files import ROOT

PLACEHOLDER = re.compile(r"<([^<>]+)>")
CODE = re.compile(r"[A-Z]{3,}(?= )")
SETUP_SECTIONS, SECTIONS, LOG_SECTIONS = (
    {
        title: (block.splitlines(), text)
        for title, block, text in re.findall(
            r"### ([^\n]+)\n\n```text\n(.*?)```(.*?)(?=\n##|\Z)", part, re.DOTALL
        )
    }
    for part in re.split(
        r"\n## (?:Memory and disk|Lines in the log)\n", (ROOT / "book/errors.md").read_text("utf-8")
    )
)
MESSAGES = {message: title for title, (messages, _) in SECTIONS.items() for message in messages}
LOG_LINES = {line: title for title, (lines, _) in LOG_SECTIONS.items() for line in lines}
SETUP_LINES = {line: title for title, (lines, _) in SETUP_SECTIONS.items() for line in lines}
STALE_REPLICA = "A replica is too stale to take over"
UNRUN_CELL = "A cell hasn't run"
NO_SERVICE = "The Spring Boot service isn't running"
NO_ADDRESS = "A node has no address"

_VALUES = (
    {"Redis": "Redis", "slot": "3999", "host": "127.0.0.1", "port": "6381", "": "10.0.0.7:6379"},
    {"Redis": "Valkey", "slot": "0", "host": "cache-2.example", "port": "7000", "": " my-shop "},
)
_SERVER_FORMS = (
    "{}",
    "(error) {}",
    "redis.clients.jedis.exceptions.JedisDataException: {}\n\tat redis.clients.jedis.Protocol.read",
    "io.lettuce.core.RedisCommandExecutionException: {}",
    (
        "org.springframework.data.redis.RedisSystemException: Error in execution\n"
        "Caused by: io.lettuce.core.RedisCommandExecutionException: {}"
    ),
    "[ioredis] Unhandled error event: ReplyError: {}",
    "panic: {}",
    "集群报错{}怎么办",
)
_CLIENT_FORMS = ("{}", "Error: {}", "redis.exceptions.ConnectionError: {}", "哨兵报错{}怎么办")
_LOG_FORMS = (
    "{}",
    "4711:M 03 Jan 2027 01:31:19.042 # {}",
    "redis-1  | 1:S 28 Feb 2027 23:59:59.999 * {}",
    "Jan 03 01:31:19 host1 redis-server[812]: 812:X 03 Jan 2027 01:31:19.042 # {}",
)


def section_of(reply):
    """Return the title of the section that has this exact message, or None."""
    for message, title in MESSAGES.items():
        if re.fullmatch(pattern_of(message), reply):
            return title
    return None


def log_section_of(logged):
    """Return the title of the section that has most of this line of a real log, or None."""
    found = [line for line in LOG_LINES if re.search(pattern_of(line), logged)]
    return LOG_LINES[max(found, key=len)] if found else None


def pattern_of(message):
    return ".*".join(map(re.escape, PLACEHOLDER.split(message)[::2]))


def pasted_log_lines(lines):
    """Return these lines in every form of a log, with the titles of their sections."""
    return {
        form.format(_filled(line, _VALUES[turn % len(_VALUES)])): title
        for line, title in lines.items()
        for turn, form in enumerate(_LOG_FORMS)
    }


def pasted_messages():
    """Return every message and log line in every form, with the title of its section."""
    return pasted_log_lines(SETUP_LINES | LOG_LINES) | {
        query: title
        for message, title in MESSAGES.items()
        for turn, values in enumerate(_VALUES)
        for query in _printed(_filled(message, values))[turn :: len(_VALUES)]
    }


def wrong_first_results(expected, translations=None):
    """Run the search's script, and return the queries that find another section first.

    Args:
        expected: The English title of a section for each query.
        translations: The titles of another edition, by their English.
    """
    found = run_search("redislabFindErrors(sections, query)[0]?.english", expected, translations)
    return {query: title for query, title in found.items() if title != expected[query]}


def run_search(expression, queries, translations=None):
    """Return the value of a JavaScript expression of `sections` and `query`, for each query."""
    sections = [
        {
            "english": title,
            "title": translations[title] if translations else title,
            "messages": messages,
            "isLog": title in LOG_SECTIONS,
            "isSetup": title in SETUP_SECTIONS,
        }
        for title, (messages, _) in (SETUP_SECTIONS | SECTIONS | LOG_SECTIONS).items()
    ]
    script = f"""
        const [sections, queries] = JSON.parse(require("fs").readFileSync(0, "utf8"));
        console.log(JSON.stringify(queries.map((query) => {expression})));
    """
    source = (ROOT / "book/static/search-errors.js").read_text(encoding="utf-8")
    found = subprocess.check_output(
        ["node", "-e", source + script], input=json.dumps([sections, list(queries)]), text=True
    )
    return dict(zip(queries, json.loads(found), strict=True))


def _filled(message, values):
    return PLACEHOLDER.sub(lambda name: values.get(name[1], values[""]), message)


def _printed(message):
    if not CODE.match(message) or message.startswith("TTL "):
        return [form.format(message) for form in _CLIENT_FORMS]
    error = DefaultParser.parse_error(message)
    in_python = f"redis.exceptions.{type(error).__name__}: {error}"
    return [in_python, *(form.format(message) for form in _SERVER_FORMS)]
