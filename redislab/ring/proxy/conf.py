"""Parse and validate nutcracker.yml, with nutcracker's error messages.

Like twemproxy, this makes four passes over the file: documents, tokens (no flow style, anchors or
tags), structure (pools, directives, one server list), and finally the values. The first error is
reported. nutcracker gives no location; here the line and column are added if the YAML parser
provides them. Follows `src/nc_conf.c` of twemproxy 0.5.0.

There are three differences. `explain_refusals` is a redislab extension. A pool without `redis:
true`, which twemproxy treats as a memcached pool, is rejected. `client_connections`, which
twemproxy parses but ignores, is enforced.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, Final

import yaml

from redislab.ring.distributions import DISTRIBUTIONS
from redislab.ring.hashes import HASHES
from redislab.ring.proxy.settings import Listen, PoolConfig, ProxyConfig
from redislab.ring.servers import INT_MAX, PORT_MAX, Server, parse_decimal, sort_servers
from redislab.wire.plaintext import TextError, check_utf8, find_smart_quotes, normalize_text

# The levels of mappings in the file: the pools, and each pool's directives.
_DEPTH_MAX: Final = 2
# PyYAML composes documents recursively; with the libyaml loader, deep nesting would crash it.
_COMPOSE_DEPTH_MAX: Final = 50
_PERMISSIONS_MAX: Final = 0o777
_match_octal: Final = re.compile(r"[+-]?[0-7]+").match
_COMMENT: Final = re.compile(rb"(?:^|(?<=\s))#.*")
_INVALID_VALUE_MESSAGE: Final = "has an invalid value"
# Use libyaml, as nutcracker does, if PyYAML was built with it.
_YAML_LOADER: Final[Any] = getattr(yaml, "CLoader", yaml.Loader)
# YAML error types with their libyaml error codes, which appear in nutcracker's messages.
_YAML_ERROR_CODES: Final = (
    (yaml.reader.ReaderError, 2),
    (yaml.scanner.ScannerError, 3),
    (yaml.parser.ParserError, 4),
    (yaml.composer.ComposerError, 5),
)
# Tokens that are not allowed in the file, with their libyaml token numbers.
_DISALLOWED_TOKENS: Final = {
    yaml.DirectiveToken: ("directive", 4),
    yaml.DocumentStartToken: ("document start", 5),
    yaml.DocumentEndToken: ("document end", 6),
    yaml.FlowSequenceStartToken: ("flow sequence start", 10),
    yaml.FlowSequenceEndToken: ("flow sequence end", 11),
    yaml.FlowMappingStartToken: ("flow mapping start", 12),
    yaml.FlowMappingEndToken: ("flow mapping end", 13),
    yaml.FlowEntryToken: ("flow entry", 15),
    yaml.AliasToken: ("alias", 18),
    yaml.AnchorToken: ("anchor", 19),
    yaml.TagToken: ("tag", 20),
}


class ConfError(Exception):
    """An invalid config file. The message is nutcracker's log line plus the error's location.

    Attributes:
        line, column: The location, starting at 1, or 0 if the error concerns the whole file.
    """

    def __init__(self, message: str, mark: yaml.Mark | None = None) -> None:
        self.line = mark.line + 1 if mark is not None else 0
        self.column = mark.column + 1 if mark is not None else 0
        where = f" (line {self.line}, column {self.column})" if mark is not None else ""
        super().__init__(f"conf: {message}{where}")


@dataclass(frozen=True, slots=True)
class _Scalar:
    """A YAML scalar and its location."""

    text: str
    mark: yaml.Mark


@dataclass
class _RawPool:
    """A pool as written in the file: its directive values and its servers."""

    name: _Scalar
    values: dict[str, Any]
    servers: list[Server]


def read_conf(
    text: bytes, file: str, *, resolves: Callable[[str, int], bool] = lambda _host, _port: True
) -> ProxyConfig:
    """Parse and validate a configuration.

    Args:
        text: The content of the file.
        file: The file name, for error messages.
        resolves: Returns whether a listen host (or socket path, with port 0) is usable.

    Raises:
        ConfError: nutcracker would reject the file, or a pool uses the memcached protocol.
    """
    text = _normalize_text(text)
    try:
        _check_documents(text, file)
        _check_tokens(text)
        _check_structure(text, file)
        pools = _read_pools(text, resolves)
    except yaml.YAMLError as failure:
        # Every pass reads the whole file, so this is the first error. nutcracker reports only its
        # code.
        raise _from_yaml_error(failure, "to get next event") from None
    if not pools:
        raise ConfError(f"'{file}' has no pools")
    configs = [_validate_pool(pool) for pool in pools]
    _check_duplicate_pools(configs, file)
    return ProxyConfig(file, tuple(sorted(configs, key=lambda pool: _sort_key(pool.name))))


def _normalize_text(text: bytes) -> bytes:
    """Normalize the file's encoding; raise ConfError for invalid or look-alike characters."""
    try:
        text = normalize_text(text)
        for number, line in enumerate(text.split(b"\n"), 1):
            quotes = find_smart_quotes(_COMMENT.sub(b"", line))
            if quotes is not None:
                mark = yaml.Mark("", 0, number - 1, quotes.column - 1, None, None)
                raise ConfError(f'{quotes.reason}: write "{quotes.value}"', mark)
        check_utf8(text)
    except TextError as error:
        mark = yaml.Mark("", 0, error.line - 1, 0, None, None)
        raise ConfError(f"failed (err 2) to get the next yaml document: {error}", mark) from None
    return text


def _from_yaml_error(failure: yaml.YAMLError, action: str, text: bytes = b"") -> ConfError:
    """Convert a PyYAML error to a ConfError with nutcracker's message."""
    number = next((number for kind, number in _YAML_ERROR_CODES if isinstance(failure, kind)), 1)
    mark = getattr(failure, "problem_mark", None) or getattr(failure, "context_mark", None)
    return ConfError(
        f"failed (err {number}) {action}{_yaml_detail(failure)}{_tab_hint(text, mark)}", mark
    )


def _tab_hint(text: bytes, mark: yaml.Mark | None) -> str:
    """Return a hint if the error is at a tab, which is easily mistaken for spaces."""
    if mark is None or mark.line >= text.count(b"\n") + 1:
        return ""
    char = text.split(b"\n")[mark.line].decode()[mark.column :][:1]
    return "; use spaces instead of a tab" if char == "\t" else ""


def _yaml_detail(failure: yaml.YAMLError) -> str:
    """Return the YAML parser's own description of the error, which nutcracker omits."""
    problem = getattr(failure, "problem", None) or getattr(failure, "reason", None)
    return f": {problem}" if problem else ""


# -- the four passes -------------------------------------------------------------------------------


def _check_documents(text: bytes, file: str) -> None:
    """Check that there is exactly one document. Later passes reject deeply nested input."""
    try:
        if _depth(text) > _COMPOSE_DEPTH_MAX:
            return
        count = sum(1 for node in yaml.compose_all(text, _YAML_LOADER) if node is not None)
    except yaml.YAMLError as failure:
        raise _from_yaml_error(failure, "to get the next yaml document", text) from None
    if count != 1:
        raise ConfError(f"'{file}' must contain only 1 document; found {count} documents")


def _depth(text: bytes) -> int:
    """Return the maximum nesting depth of mappings and lists."""
    depth = deepest = 0
    for event in yaml.parse(text, _YAML_LOADER):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
            deepest = max(deepest, depth)
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
    return deepest


def _check_tokens(text: bytes) -> None:
    """Check that the file has only block-style mappings, lists and scalars."""
    for token in yaml.scan(text, _YAML_LOADER):
        if type(token) in _DISALLOWED_TOKENS:
            name, number = _DISALLOWED_TOKENS[type(token)]
            if isinstance(token, yaml.DirectiveToken) and token.name == "YAML":
                name, number = "version directive", 3
            elif isinstance(token, yaml.DirectiveToken):
                name = "tag directive"
            raise ConfError(f"{name} token ({number}) is disallowed", token.start_mark)


def _check_structure(text: bytes, file: str) -> None:
    """Check that the file is a mapping of pools, each with directives and one server list."""
    depth = 0
    counts = [0] * (_DEPTH_MAX + 1)
    has_list = False
    for event in yaml.parse(text, _YAML_LOADER):
        problem = ""
        if isinstance(event, yaml.MappingStartEvent):
            if depth == 1 and counts[depth] != 1:
                problem = f'has more than one "key:value" at depth {depth}'
            elif depth >= _DEPTH_MAX:
                problem = f"has a depth greater than {_DEPTH_MAX}"
            depth += 1
        elif isinstance(event, yaml.MappingEndEvent):
            if depth == _DEPTH_MAX:
                if not has_list:
                    problem = f"missing sequence directive at depth {depth}"
                has_list = False
            depth -= 1
            counts[depth] = 0
        elif isinstance(event, yaml.SequenceStartEvent):
            if has_list:
                problem = "has more than one sequence directive"
            elif depth != _DEPTH_MAX:
                problem = f"has sequence at depth {depth} instead of {_DEPTH_MAX}"
            elif counts[depth] != 1:
                problem = f'has invalid "key:value" at depth {depth}'
            has_list = True
        elif isinstance(event, yaml.SequenceEndEvent):
            counts[depth] = 0
        elif isinstance(event, yaml.ScalarEvent):
            if depth == 0:
                problem = f'has invalid empty "key:" at depth {depth}'
            elif depth == 1 and counts[depth] != 0:
                problem = f'has invalid mapping "key:" at depth {depth}'
            elif depth == _DEPTH_MAX and counts[depth] == 2:
                counts[depth] = 0  # a directive and its value are complete
            counts[depth] += 1
        if problem:
            raise ConfError(f"'{file}' {problem}", event.start_mark)


def _read_pools(text: bytes, resolves: Callable[[str, int], bool]) -> list[_RawPool]:
    """Parse the directives of all pools; raise ConfError at the first invalid one."""
    pools: list[_RawPool] = []
    for name, directives in _iter_pools(yaml.parse(text, _YAML_LOADER)):
        if not name.text:
            raise ConfError("a pool has no name", name.mark)
        pool = _RawPool(name, {}, [])
        pools.append(pool)
        for key, value in directives:
            for scalar in (key, value):
                if not scalar.text:
                    raise ConfError("a directive or its value is empty", scalar.mark)
            setter = _DIRECTIVES.get(key.text)
            if setter is None:
                raise ConfError(f'directive "{key.text}" is unknown', key.mark)
            try:
                setter(pool, key.text, value.text)
            except ValueError as error:
                raise ConfError(f'directive "{key.text}" {error}', value.mark) from None
            if key.text == "listen" and not _resolves(pool.values["listen"], resolves):
                raise ConfError(f'directive "{key.text}" {_INVALID_VALUE_MESSAGE}', value.mark)
    return pools


def _iter_pools(
    events: Iterable[yaml.Event],
) -> Iterator[tuple[_Scalar, Iterator[tuple[_Scalar, _Scalar]]]]:
    """Yield each pool's name and (directive, value) pairs from a structurally valid file.

    A server list yields one pair per server. Consume a pool's pairs before moving to the next pool.
    """
    rest = iter(events)
    for event in rest:
        if isinstance(event, yaml.ScalarEvent):
            next(rest)  # the pool's mapping begins
            yield _to_scalar(event), _iter_directives(rest)


def _to_scalar(event: yaml.ScalarEvent) -> _Scalar:
    """Convert a scalar event, truncating it at the first NUL like twemproxy's C strings."""
    return _Scalar(event.value.partition("\0")[0], event.start_mark)


def _iter_directives(rest: Iterator[yaml.Event]) -> Iterator[tuple[_Scalar, _Scalar]]:
    key: _Scalar | None = None
    is_list = False
    for event in rest:
        if isinstance(event, yaml.MappingEndEvent):
            return
        if isinstance(event, yaml.SequenceStartEvent):
            is_list = True
        elif isinstance(event, yaml.SequenceEndEvent):
            key, is_list = None, False
        elif isinstance(event, yaml.ScalarEvent):
            scalar = _to_scalar(event)
            if key is None:
                key = scalar
                continue
            yield key, scalar
            if not is_list:
                key = None


# -- directives ------------------------------------------------------------------------------------


def _reject_duplicate(pool: _RawPool, key: str) -> None:
    if key in pool.values:
        raise ValueError("is a duplicate")


def _set_number(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    pool.values[key] = number = _parse_int(text)
    if number is None:
        raise ValueError("is not a number")


def _set_bool(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    if text not in {"true", "false"}:
        raise ValueError('is not "true" or "false"')
    pool.values[key] = text == "true"


def _set_password(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    pool.values[key] = text.encode()


def _set_hash(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    if text not in HASHES:
        raise ValueError("is not a valid hash")
    pool.values[key] = text


def _set_distribution(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    if text not in DISTRIBUTIONS:
        raise ValueError("is not a valid distribution")
    pool.values[key] = text


def _set_hash_tag(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    if len(text.encode()) != 2:
        raise ValueError("is not a valid hash tag string with two characters")
    pool.values[key] = text


def _set_listen(pool: _RawPool, key: str, text: str) -> None:
    _reject_duplicate(pool, key)
    pool.values[key] = _parse_listen(text)


def _parse_listen(text: str) -> Listen:
    if text.startswith("/"):
        path, space, digits = text.rpartition(" ")
        if not space:
            return Listen(text, text, 0)
        # Like strtol, stop at the first character that is not an octal digit.
        octal = _match_octal(digits)
        permissions = int(octal[0], 8) if octal is not None else 0
        if not 0 <= permissions <= _PERMISSIONS_MAX:
            raise ValueError(
                'has an invalid file permission in "socket_path permission" format string'
            )
        return Listen(text, path, 0, permissions)
    host, colon, digits = text.rpartition(":")
    if not colon:
        raise ValueError('has an invalid "hostname:port" format string')
    port = _parse_int(digits)
    if port is None or not 0 < port <= PORT_MAX:
        raise ValueError('has an invalid port in "hostname:port" format string')
    return Listen(text, host, port)


def _resolves(listen: Listen, resolves: Callable[[str, int], bool]) -> bool:
    """Return whether a pool's listen address passes the given resolver check."""
    return resolves(listen.host, listen.port)


def _add_server(pool: _RawPool, key: str, text: str) -> None:
    pool.servers.append(Server.parse(text))


def _parse_int(text: str) -> int | None:
    """Parse a decimal number that fits in a C int; return None otherwise."""
    number = parse_decimal(text)
    return None if number is None or number > INT_MAX else number


# The function that parses and stores each pool directive, by directive name.
_DIRECTIVES: Final[dict[str, Callable[[_RawPool, str, str], None]]] = {
    "listen": _set_listen,
    "hash": _set_hash,
    "hash_tag": _set_hash_tag,
    "distribution": _set_distribution,
    "timeout": _set_number,
    "backlog": _set_number,
    "client_connections": _set_number,
    "redis": _set_bool,
    "tcpkeepalive": _set_bool,
    "redis_auth": _set_password,
    "redis_db": _set_number,
    "preconnect": _set_bool,
    "auto_eject_hosts": _set_bool,
    "server_connections": _set_number,
    "server_retry_timeout": _set_number,
    "server_failure_limit": _set_number,
    "servers": _add_server,
    "explain_refusals": _set_bool,
}


# -- cross-checks ----------------------------------------------------------------------------------


def _validate_pool(pool: _RawPool) -> PoolConfig:
    """Build a pool config with defaults; raise ConfError for missing or conflicting values."""
    name, values, mark = pool.name.text, pool.values, pool.name.mark
    if "listen" not in values:
        raise ConfError('directive "listen:" is missing', mark)
    if values.get("server_connections") == 0:
        raise ConfError('directive "server_connections:" cannot be 0', mark)
    if "redis_auth" in values and not values.get("redis"):
        raise ConfError('directive "redis_auth:" is only valid for a redis pool', mark)
    if not pool.servers:
        raise ConfError(f"pool '{name}' has no servers", mark)
    servers = sort_servers(pool.servers)
    for first, second in pairwise(servers):
        if first.label == second.label:
            label = first.label.decode("utf-8", "surrogateescape")
            raise ConfError(f"pool '{name}' has servers with same name '{label}'", mark)
    config = PoolConfig(name, values.pop("listen"), servers)
    config = replace(config, **values)
    if not config.redis:
        raise ConfError(
            f"pool '{name}' uses the memcached protocol, which this proxy does not support; "
            'set "redis: true"',
            mark,
        )
    return config


def _check_duplicate_pools(configs: list[PoolConfig], file: str) -> None:
    """Check that no two pools share a listen address or a name."""
    by_address = sorted(configs, key=lambda pool: _sort_key(pool.listen.text))
    for first, second in pairwise(by_address):
        if first.listen.text == second.listen.text:
            raise ConfError(
                f"pools '{first.name}' and '{second.name}' have the same listen address "
                f"'{first.listen.text}'"
            )
    by_name = sorted(configs, key=lambda pool: _sort_key(pool.name))
    for first, second in pairwise(by_name):
        if first.name == second.name:
            raise ConfError(f"'{file}' has pools with same name {first.name}'")


def _sort_key(text: str) -> tuple[int, bytes]:
    """Return nutcracker's sort key for a string: its length, then its bytes."""
    data = text.encode()
    return len(data), data
