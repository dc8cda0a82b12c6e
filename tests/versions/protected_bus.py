"""An imitation of a Redis whose `cluster-bus-port-protected-mode` defaults to `yes`.

None of the servers that the tests install has that directive, so a script wraps one of them. It
refuses a cluster node that has neither TLS nor the waiver, as described in
https://github.com/redis/redis/pull/15722. It passes the directive on under the name of a harmless
boolean one, so the real parser judges its value.
"""

import shlex
from pathlib import Path

_SCRIPT = """#!/usr/bin/env bash
name=cluster-bus-port-protected-mode
words=("${@/$name/always-show-logo}") settings=$*
if [ -f "$1" ]; then
  settings="$(< "$1") $*" words[0]=$1.imitated
  sed "s/^$name/always-show-logo/" "$1" > "$1.imitated"
fi
case $settings in
  *"$name no"* | *"tls-cluster yes"*) ;;
  *"cluster-enabled yes"*)
    echo "*** FATAL CONFIG FILE ERROR *** $name is enabled but tls-cluster is disabled" >&2
    exit 1 ;;
esac
exec PROGRAM "${words[@]}"
"""


def imitate_protected_bus(path: Path, program: str) -> str:
    """Write a wrapper around a real server to `path`, and return that path."""
    path.write_text(_SCRIPT.replace("PROGRAM", shlex.quote(program)), encoding="utf-8")
    path.chmod(0o755)
    return str(path)
