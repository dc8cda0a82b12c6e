"""The ACL file: ACL LOAD, ACL SAVE, and loading `aclfile` at startup.

Follows `ACLLoadFromFile` and `ACLSaveToFile` in `src/acl.c` of Redis 7.0. A file is loaded
atomically, and all its errors are reported in one line. Loading disconnects the clients of all
users except the default user.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from redislab.engine.errors import CommandError
from redislab.engine.table import Reply, command
from redislab.server.access import users
from redislab.server.access.users import UNKNOWN_COMMAND, RuleError, User
from redislab.server.configuration.value_types import to_bytes
from redislab.server.exits import ExitError
from redislab.server.persistence.disk import error_text, read_file, remove, write_all
from redislab.wire.plaintext import (
    NOT_UTF8,
    TextError,
    check_utf8,
    find_smart_quotes,
    is_utf8,
    normalize_text,
)
from redislab.wire.resp import OK

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.node import Node

_NO_ACL_FILE_ERROR = (
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users "
    "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
    "configuration file set) in order to store users in the Redis configuration."
)
_USERS_AND_ACLFILE_ERROR = (
    "Configuring Redis with users defined in redis.conf and at the same setting an ACL file path "
    "is invalid. This setup is very likely to lead to configuration errors and security holes, "
    "please define either an ACL file or declare users directly in your redis.conf, but not both."
)
_SAVE_FAILED_ERROR = (
    "ERR There was an error trying to save the ACLs. Please check the server logs for more "
    "information"
)
_PASSWORD_RULE = re.compile(rb"[<>]").match
_QUOTED_PASSWORD = re.compile(rb""">(["']).*\1""").fullmatch
_LITERAL_QUOTES_HINT = (
    "the quotes are part of the password, as in Redis: do not quote it in an ACL file"
)
_REQUIREPASS_IGNORED = (
    "WARNING: requirepass has no effect, as in Redis: the users that are configured decide, and "
    "the user default has another password or none."
)
_LOAD_FAILED_WARNING = (
    "WARNING: ACL errors detected, no change to the previously active ACL rules was performed"
)


class AclFileError(Exception):
    """The ACL file cannot be loaded; the message lists all errors in one line."""


def start_up(node: Node) -> None:
    """Load the ACL file at startup, if one is configured.

    Raises:
        ExitError: The file cannot be loaded; the reason is logged.
    """
    if node.config.aclfile:
        _load_at_startup(node)
    password = to_bytes(node.config.requirepass)
    if password and users.hash_password(password) not in node.acl.default.passwords:
        node.log.warning(_REQUIREPASS_IGNORED)


def _load_at_startup(node: Node) -> None:
    if node.config.users:
        node.log.warning(_USERS_AND_ACLFILE_ERROR)
        raise ExitError(1)
    try:
        _load(node)
    except AclFileError as error:
        node.log.warning(f"Aborting Redis startup because of ACL errors: {error}")
        raise ExitError(1) from None


@command("acl|load")
def acl_load(c: Client, args: list[bytes]) -> Reply:
    """ACL LOAD: replace all users with those in the ACL file."""
    if not c.node.config.aclfile:
        raise CommandError(_NO_ACL_FILE_ERROR)
    try:
        _load(c.node)
    except AclFileError as error:
        raise CommandError(f"ERR {error}") from None
    return OK


@command("acl|save")
def acl_save(c: Client, args: list[bytes]) -> Reply:
    """ACL SAVE: write all users to the ACL file."""
    node = c.node
    if not node.config.aclfile:
        raise CommandError(_NO_ACL_FILE_ERROR)
    content = b"".join(b"user %b\n" % line for line in node.user_lines())
    path = node.config.absolute(node.config.aclfile)
    environment = node.environment
    temporary = f"{path}.tmp-{environment.process_id}-{node.now_ms() % 2**31}"
    step = "Opening temp ACL file"
    try:
        file = environment.disk.open(temporary, "create")
        try:
            step = "Writing ACL file"
            write_all(file, content)
        finally:
            file.close()
        step = "Renaming ACL file"
        environment.disk.rename(temporary, path)
    except OSError as failure:
        node.log.warning(f"{step} for ACL SAVE: {error_text(failure)}")
        remove(environment.disk, temporary)
        raise CommandError(_SAVE_FAILED_ERROR) from None
    return OK


def _load(node: Node) -> None:
    """Replace the node's users with those in the ACL file.

    Raises:
        AclFileError: The file is unreadable or invalid; the users are unchanged.
    """
    name = node.config.aclfile
    try:
        content = read_file(node.environment.disk, node.config.absolute(name))
    except OSError as failure:
        raise AclFileError(
            f"Error loading ACLs, opening file '{name}': {error_text(failure)}"
        ) from None
    try:
        content = normalize_text(content)
        # ACL SAVE writes names and patterns in any bytes, but a password only as its hash.
        lines = (line.split(b" ")[2:] for line in content.split(b"\n"))
        check_utf8(b"\n".join(b" ".join(filter(_PASSWORD_RULE, rules)) for rules in lines))
    except TextError as error:
        raise AclFileError(f"{name}:{error.line}: {error}. {_LOAD_FAILED_WARNING}") from None
    for number, line in enumerate(content.split(b"\n"), 1):
        if not is_utf8(line):
            node.log.warning(f"WARNING: line {number} of {name} {NOT_UTF8}")
    new_users: dict[bytes, User] = {}
    errors = []
    for number, line in enumerate(content.split(b"\n"), 1):
        if words := line.strip(b" \t\r\n"):
            errors += _read_user(node, new_users, words.split(b" "), f"{name}:{number}", number)
    if errors:
        raise AclFileError("".join(errors) + _LOAD_FAILED_WARNING)
    node.acl.replace(new_users)


def _read_user(
    node: Node, new_users: dict[bytes, User], words: list[bytes], location: str, number: int
) -> list[str]:
    """Parse one line, add its user to `new_users`, and return the error messages."""
    quotes = find_smart_quotes(b" ".join(words))
    if quotes is not None:
        return [f"{location}: {quotes.reason}: write {quotes.value} without any. "]
    if words[0] != b"user" or len(words) < 2:
        return [f"{location} should start with user keyword followed by the username. "]
    name = words[1]
    shown = _text(name)
    if users.has_spaces(name):
        return [f"'{location}: username '{shown}' contains invalid characters. "]
    if name in new_users:
        return [f"WARNING: Duplicate user '{shown}' found on line {number}. "]
    user = new_users[name] = node.acl.new_user(name)
    rules, unclosed = users.merge_selectors(words[2:])
    if unclosed is not None:
        return [f"{location}: Unmatched parenthesis in selector definition."]
    errors = []
    reported = False
    for rule in (each.strip(b"\t\r\n") for each in rules):
        if _QUOTED_PASSWORD(rule):
            node.log.warning(f"WARNING: {location}: {_LITERAL_QUOTES_HINT}")
        try:
            user.apply(rule)
        except RuleError as error:
            if str(error) == UNKNOWN_COMMAND:
                errors.append(f"{location}: Error in applying operation '{_text(rule)}': {error}. ")
            elif not reported:
                errors.append(f"{location}: {error}. ")
                reported = True
    return errors


def _text(word: bytes) -> str:
    """Decode bytes as UTF-8, preserving invalid bytes as surrogate escapes."""
    return word.decode("utf-8", "surrogateescape")
