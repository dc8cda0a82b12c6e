# ---- Any twemproxy pool ----

# pool_server NODE COMMAND: run a command on a server, as ADMIN_USER if that is set, or else as a client.
pool_server() {
  ADMIN_PASSWORD=${ADMIN_PASSWORD:-${CLIENTS_PASSWORD-}} cli "${1:?}" "${@:2}"
}

# pool_proxy [HOST:]PORT COMMAND: run a command through a proxy, by default one on this host.
pool_proxy() {
  local proxy=${1:?}
  [[ $proxy = *:* ]] || proxy=127.0.0.1:$proxy
  ADMIN_USER='' ADMIN_PASSWORD=${CLIENTS_PASSWORD-} cli "$proxy" "${@:2}"
}

# pool_proxies: print this host's proxy, and those that PROXIES lists.
pool_proxies() { echo "127.0.0.1:22121 ${PROXIES-}" | xargs -n 1 | sort -u; }

# pool_ok WHAT: end a step by saying what it checked, and with which proxies.
pool_ok() {
  echo "OK: $1. Proxies asked: $(pool_proxies | xargs)"
  [ "$(pool_proxies | wc -l)" != 1 ] || echo "Not checked: any proxy on another host. If there is one, list all in PROXIES."
}

# pool_accepts_writes: 100 writes succeed through this host's proxy, which is enough to reach every shard.
pool_accepts_writes() {
  local replies
  replies=$(seq -f 'SET %g:runbook-probe 1 EX 1' 100 | pool_proxy 22121 2>&1)
  [ "$(grep -cx OK <<< "$replies")" = 100 ] || { grep -vx -m 1 OK <<< "$replies"; return 1; }
  echo ok
}

# pool_never_ejects: the proxy doesn't send a missing shard's writes to other shards.
pool_never_ejects() {
  ! grep -q '^ *auto_eject_hosts:.*true' /etc/nutcracker/nutcracker.yml ||
    refuse "ejection would send writes to the wrong shard. Set auto_eject_hosts to false first."
}

# ---- Look at a pool's keys. A list has one key on each line, quoted as redis-cli does. ----

# pool_select PROXY from|not-from NODE: list the keys on stdin that a proxy reads, or doesn't read, from a server.
pool_select() {
  local - id test='~='
  set -o pipefail
  [ "$2" = from ] || test='=='
  id=$(CLI_LIMIT=5 pool_server "$3" INFO server | grep -o '^run_id:[0-9a-f]*') &&
    [ "$(CLI_LIMIT=5 pool_proxy "$1" PING)" = PONG ] &&
    sed "/./!d; s/^/EVAL \"if redis.call('INFO', 'server'):find('$id') $test nil then return KEYS[1] end\" 1 /" |
    pool_proxy "$1" --csv 2>&1 | awk '/^"/ { print; next } $0 != "NULL" { print > "/dev/stderr"; exit 1 }' && return
  refuse "can't look up keys of $3 through the proxy $1. Both must be up, and reachable from here."
}

# ---- Let a cache server rejoin ----

# pool_flush NODES: empty cache servers. Unless the pool uses modula, no proxy may be reading from them.
# Destroys: every key on these servers. There is no way back.
pool_flush() (
  set -o pipefail
  proxies=$(grep -q '^ *distribution:.*modula' /etc/nutcracker/nutcracker.yml || pool_proxies)
  for node in ${1:?list the servers to flush}; do
    require_address "$node" || exit
    for proxy in $proxies; do
      used=$(seq -f '"%g:runbook-probe"' 1000 | pool_select "$proxy" from "$node") || exit
      [ -z "$used" ] || refuse "the proxy $proxy reads from $node, so it isn't out of the pool. Nothing has changed." || exit
    done
  done
  for node in $1; do
    echo "Flushing $(pool_server "$node" DBSIZE) keys from $node, with no way back"
    pool_server "$node" -e FLUSHALL ASYNC > /dev/null || exit
  done
  [ "$proxies" ] || { echo "OK: flushed $1. With modula, no proxy was asked."; exit; }
  pool_ok "flushed $1, which no proxy reads from"
)
