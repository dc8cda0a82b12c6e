"""Invalid nutcracker.yml files by name, one for each kind of error."""

VALID_CONFIG = """\
alpha:
  listen: 127.0.0.1:22121
  hash: fnv1a_64
  distribution: ketama
  auto_eject_hosts: true
  redis: true
  server_retry_timeout: 2000
  server_failure_limit: 1
  servers:
   - 127.0.0.1:7601:1
   - 127.0.0.1:7602:1
   - 127.0.0.1:7603:1
"""


def _with_directive(directive: str) -> str:
    """Return the valid config with one extra line."""
    return VALID_CONFIG.replace("  servers:", f"  {directive}\n  servers:")


def _with_listen(address: str) -> str:
    return VALID_CONFIG.replace("127.0.0.1:22121", address)


def _with_server(text: str) -> str:
    return f"{VALID_CONFIG}   - {text}\n"


INVALID_CONFIGS = {
    # Invalid YAML.
    "a tab": "alpha:\n\tlisten: 127.0.0.1:22121\n",
    "unterminated quote": 'alpha:\n  hash_tag: "{}\n',
    "mapping ends prematurely": "alpha:\n  listen: a\n beta: c\n",
    "not UTF-8": "alpha:\n  listen: \udcff\n",
    "a control character": "alpha:\n  listen: \x01\n",
    "undefined alias": "alpha:\n  listen: *x\n",
    "a bracket": "alpha: ]\n",
    # Documents.
    "nothing": "",
    "a comment": "# nothing\n",
    "two documents": f"{VALID_CONFIG}---\n{VALID_CONFIG}",
    # Tokens.
    "YAML version directive": f"%YAML 1.1\n---\n{VALID_CONFIG}",
    "a tag directive": f"%TAG ! tag:x:\n---\n{VALID_CONFIG}",
    "a document start": f"---\n{VALID_CONFIG}",
    "a document end": f"{VALID_CONFIG}...\n",
    "a flow list": _with_directive("hash: [a]"),
    "a flow mapping": _with_directive("hash: {a: b}"),
    "an anchor": _with_directive("hash_tag: &a '{}'"),
    "a tag": _with_directive("timeout: !!int 400"),
    # Structure.
    "a scalar": "alpha\n",
    "a list": "- alpha\n",
    "a pool that is a scalar": "alpha: beta\n",
    "a pool that is a list": "alpha:\n  - beta\n",
    "empty pool": "alpha:\n",
    "mapping nested too deeply": "alpha:\n  listen:\n    a: b\n",
    "deeply nested block lists": f"{'- ' * 900}a\n",
    "deeply nested flow lists": f"alpha:\n  servers: {'[' * 900}\n",
    "no list of servers": "alpha:\n  listen: 127.0.0.1:22121\n",
    "two lists": f"{VALID_CONFIG}  servers:\n   - 127.0.0.1:7604:1\n",
    "a list in a list": "alpha:\n  servers:\n   - - a\n",
    "list as a mapping key": "alpha:\n  ? - a\n  : b\n",
    # Directives.
    "unknown directive": _with_directive("hsh: md5"),
    "capitalized directive": _with_directive("Timeout: 4"),
    "listen twice": _with_directive("listen: 127.0.0.1:22122"),
    "hash twice": _with_directive("hash: md5"),
    "distribution twice": _with_directive("distribution: ketama"),
    "redis twice": _with_directive("redis: true"),
    "numeric directive twice": _with_directive("server_failure_limit: 3"),
    "hash_tag twice": _with_directive('hash_tag: "{}"\n  hash_tag: "{}"'),
    "redis_auth twice": _with_directive("redis_auth: a\n  redis_auth: b"),
    "an unknown hash": VALID_CONFIG.replace("fnv1a_64", "sha1"),
    "an unknown distribution": VALID_CONFIG.replace("ketama", "rendezvous"),
    "non-numeric timeout": _with_directive("timeout: soon"),
    "a negative number": _with_directive("timeout: -1"),
    "fractional number": _with_directive("timeout: 1.5"),
    "boolean given as yes": _with_directive("preconnect: yes"),
    "capitalized boolean": _with_directive("preconnect: True"),
    "one-character hash tag": _with_directive('hash_tag: "{"'),
    "three-character hash tag": _with_directive('hash_tag: "{}{"'),
    "listen without a port": _with_listen("127.0.0.1"),
    "listen on port 0": _with_listen("127.0.0.1:0"),
    "listen on port 65536": _with_listen("127.0.0.1:65536"),
    "listen on a non-numeric port": _with_listen("127.0.0.1:redis"),
    "listen on an invalid host name": _with_listen("no such host:22121"),
    "socket permissions out of range": _with_listen("/tmp/nutcracker.sock 1777"),
    "negative permissions": _with_listen("/tmp/nutcracker.sock -1"),
    "a path too long for a socket": _with_listen(f"/{'x' * 107}"),
    "a server without weight": _with_server("127.0.0.1:7604"),
    "NUL byte in listen": _with_listen('"127.0.0.1\\0:22121"'),
    "NUL byte in a server": _with_server('"127.0.0.1:7604\\0:1"'),
    "server without port or weight": _with_server("redis"),
    "a server of weight 0": _with_server("127.0.0.1:7604:0"),
    "non-numeric server weight": _with_server("127.0.0.1:7604:one"),
    "a server on port 0": _with_server("127.0.0.1:0:1"),
    "a server on a very large port": _with_server(f"127.0.0.1:{'9' * 5000}:1"),
    "a server on port 65536": _with_server("127.0.0.1:65536:1"),
    "non-numeric server port": _with_server("127.0.0.1:redis:1"),
    "socket path without weight": _with_server("/tmp/redis.sock"),
    # Missing or conflicting values.
    "no listen": "alpha:\n  redis: true\n  servers:\n   - 127.0.0.1:7601:1\n",
    "zero server_connections": _with_directive("server_connections: 0"),
    "a password for memcached": VALID_CONFIG.replace("redis: true", "redis_auth: a"),
    "a server twice": _with_server("127.0.0.1:7601:2"),
    "a name twice": _with_server("127.0.0.1:7604:1 a\n   - 127.0.0.1:7605:1 a"),
    "an address twice": VALID_CONFIG + VALID_CONFIG.replace("alpha", "beta"),
    "a pool twice": VALID_CONFIG + VALID_CONFIG.replace("22121", "22122"),
}
