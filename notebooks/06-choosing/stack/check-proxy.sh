#!/bin/sh
# On a proxy, for keepalived: check-proxy.sh [--allow-stale]
# Succeeds if the proxy answers, at least one of its masters is up, and (without
# --allow-stale) it has missed no failover. One dead shard is no failure: it is
# dead for both proxies, and the other shards still need the address.
set -u
file=${FILE:-/etc/nutcracker/nutcracker.yml}
fail() { echo "check-proxy.sh: $1" >&2; exit 1; }
# YAML allows quotes and Windows line ends; neither is part of a value.
plain() { tr -d "\"'\r" <"$file"; }
setting() { plain | awk -v key="$1:" '$1 == key { print $2; exit }'; }
ask() { timeout 0.5 redis-cli -h "$1" -p "$2" "$3" | head -n 1; }

# Unlike `redis-cli -a`, this keeps the password out of `ps`.
export REDISCLI_AUTH="${PASSWORD:-$(setting redis_auth)}"
port=${PORT:-$(setting listen | cut -d: -f2)}
[ "$(ask 127.0.0.1 "$port" PING)" = PONG ] || fail "the proxy does not answer"

# nutcracker answers PING itself, so ask the servers too, all at once.
# Both variables hold lines of "<shard> <ip> <port>".
servers=$(plain | awk '$1 == "-" { split($2, at, ":"); print $3, at[1], at[2] }')
up=$(echo "$servers" | while read -r shard ip port; do
  [ "$(ask "$ip" "$port" ROLE)" = master ] && echo "$shard $ip $port" &
done)
[ -n "$up" ] || fail "no master answers"
[ "${1:-}" = --allow-stale ] && exit 0

[ ! -e "$file.pending" ] || fail "the proxy has not loaded its new file"
# shellcheck disable=SC2046 # one argument per shard
masters=$("$(dirname "$0")/ask-sentinels.sh" $(echo "$servers" | cut -d' ' -f1)) ||
  fail "the proxy would miss the next failover"
echo "$servers" | while read -r shard address; do
  # The Sentinels decide. If they have no majority, believe the server itself.
  master=$(printf '%s\n' "$masters" "$up" | grep -m 1 "^$shard ")
  [ "$master" = "$shard $address" ] || fail "$shard may have moved"
done
