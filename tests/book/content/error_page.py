"""The messages of `book/errors.md`, and the forms in which clients print them."""

import re

from redis.connection import DefaultParser

from tests.conventions.source_files import ROOT

PLACEHOLDER = re.compile(r"<([^<>]+)>")
CODE = re.compile(r"[A-Z]{3,}(?= )")
SECTIONS = {
    title: (block.splitlines(), text)
    for title, block, text in re.findall(
        r"### ([^\n]+)\n\n```text\n(.*?)```(.*?)(?=\n##|\Z)",
        (ROOT / "book/errors.md").read_text(encoding="utf-8"),
        re.DOTALL,
    )
}
MESSAGES = {message: title for title, (messages, _) in SECTIONS.items() for message in messages}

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


def section_of(reply):
    """Return the title of the section that has this exact message, or None."""
    for message, title in MESSAGES.items():
        if re.fullmatch(".*".join(map(re.escape, PLACEHOLDER.split(message)[::2])), reply):
            return title
    return None


def pasted_messages():
    """Return every message in every form, with the title of its section."""
    return {
        query: title
        for message, title in MESSAGES.items()
        for turn, values in enumerate(_VALUES)
        for query in _printed(_filled(message, values))[turn :: len(_VALUES)]
    }


def _filled(message, values):
    return PLACEHOLDER.sub(lambda name: values.get(name[1], values[""]), message)


def _printed(message):
    if not CODE.match(message) or message.startswith("TTL "):
        return [form.format(message) for form in _CLIENT_FORMS]
    error = DefaultParser.parse_error(message)
    in_python = f"redis.exceptions.{type(error).__name__}: {error}"
    return [in_python, *(form.format(message) for form in _SERVER_FORMS)]
