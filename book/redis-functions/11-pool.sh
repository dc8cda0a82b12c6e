# ---- Any twemproxy pool ----

# pool_server NODE COMMAND: run a command on a server, as ADMIN_USER if that is set, or else as a client.
pool_server() {
  ADMIN_PASSWORD=${ADMIN_PASSWORD:-${CLIENTS_PASSWORD-}} cli "${1:?}" ${ADMIN_USER:+--user "$ADMIN_USER"} "${@:2}"
}

# pool_proxy [HOST:]PORT COMMAND: run a command through a proxy, by default one on this host.
pool_proxy() {
  local proxy=${1:?}
  [[ $proxy = *:* ]] || proxy=127.0.0.1:$proxy
  ADMIN_PASSWORD=${CLIENTS_PASSWORD-} cli "$proxy" "${@:2}"
}

# pool_proxies: print this host's proxy, and those that pool_can_grow has noted in this folder or PROXIES lists.
pool_proxies() { { echo 127.0.0.1:22121; cat proxies 2> /dev/null || echo "${PROXIES-}"; } | xargs -n 1 | sort -u; }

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

# pool_restart: restart this host's proxy if its file is valid, and wait for writes.
pool_restart() {
  nutcracker -t -c /etc/nutcracker/nutcracker.yml && systemctl restart nutcracker &&
    wait_until pool_accepts_writes
}

# pool_never_ejects: the proxy doesn't send a missing shard's writes to other shards.
pool_never_ejects() {
  ! grep -q '^ *auto_eject_hosts:.*true' /etc/nutcracker/nutcracker.yml ||
    refuse "ejection would send writes to the wrong shard. Set auto_eject_hosts to false first."
}

# pool_shards: print the address of every server in the proxy's file.
pool_shards() { sed -nE "s/^ *- *[\"']?([^ :]+:[0-9]+):[0-9]+.*/\1/p" /etc/nutcracker/nutcracker.yml; }

# pool_old_shards NEW: the same, except the new one.
pool_old_shards() { pool_shards | grep -vxF "${1:?}"; }

# pool_has_shard NODE: refuse unless the proxy's file has exactly this server.
pool_has_shard() {
  require_address "${1-}" || return
  pool_shards | grep -xF "$1" > /dev/null || refuse "this host's nutcracker.yml has no server $1."
}

# ---- Look at a pool's keys. A list has one key on each line, quoted as redis-cli does. ----

# pool_scan NODE: list a server's keys.
pool_scan() (set -o pipefail; pool_server "$1" --no-raw --scan | LC_ALL=C sort -u)

# pool_each pool_server|pool_proxy ADDRESS LUA: run a script for each key k on stdin, and print
# the replies that aren't nil. A reply must begin with the key, and any other makes this fail.
pool_each() (
  set -o pipefail
  sed "/./!d; s/^/EVAL \"local k = KEYS[1] ${3//$'\n'/ }\" 1 /" | "$1" "$2" --csv 2>&1 |
    awk '/^"/ { print; next } $0 != "NULL" { print > "/dev/stderr"; exit 1 }'
)

# pool_select PROXY from|not-from NODE: list the keys on stdin that a proxy reads, or doesn't read, from a server.
pool_select() {
  local id test='~='
  [ "$2" = from ] || test='=='
  id=$(CLI_LIMIT=5 pool_server "$3" INFO server | grep -o '^run_id:[0-9a-f]*') &&
    [ "$(CLI_LIMIT=5 pool_proxy "$1" PING)" = PONG ] &&
    pool_each pool_proxy "$1" "if redis.call('INFO', 'server'):find('$id') $test nil then return k end" && return
  refuse "can't look up keys of $3 through the proxy $1. Both must be up, and reachable from here."
}

# pool_existing pool_server|pool_proxy ADDRESS: list the keys on stdin that exist.
pool_existing() { pool_each "$1" "$2" "if redis.call('EXISTS', k) == 1 then return k end"; }

# pool_digests NODE: print each key on stdin that a server has, with a hash of its value.
pool_digests() {
  pool_each pool_server "$1" "local kind = redis.call('TYPE', k).ok if kind == 'none' then return end
    local read = {string = {'GET', k}, hash = {'HGETALL', k}, set = {'SMEMBERS', k}, list = {'LRANGE', k, 0, -1},
      zset = {'ZRANGE', k, 0, -1, 'WITHSCORES'}, stream = {'XRANGE', k, '-', '+'}}
    local value = redis.call(unpack(read[kind] or {'TYPE', k}))
    if kind == 'hash' or kind == 'set' then table.sort(value) end
    if kind == 'zset' then for i = 2, #value, 2 do value[i] = tonumber(value[i]) end end
    return {k, redis.sha1hex(cmsgpack.pack(value))}"
}

# pool_dump NODE: print a RESTORE command for each key on stdin. Unlike MIGRATE, a client may run it.
pool_dump() (
  set -o pipefail
  pool_each pool_server "$1" "local ttl, value = redis.call('PTTL', k), redis.call('DUMP', k)
    if value then return {k, ttl < 0 and 0 or math.max(ttl, 1), value} end" |
    LC_ALL=C sed -E 's/^("([^"\\]|\\.)*"),([0-9]+),/RESTORE \1 \3 /'
)

# pool_without FILE: print the lines on stdin that a file lacks.
pool_without() { LC_ALL=C sort -u | LC_ALL=C comm -23 - <(LC_ALL=C sort -u "$1"); }

# pool_none LIST REASON: refuse unless a list is empty, and show how it begins.
pool_none() { [ -z "$1" ] || refuse "$2 ($(wc -l <<< "$1") keys, such as $(head -n 1 <<< "$1"))"; }

# ---- Withdrawn: add a shard to a pool. These remain for those who copied that runbook. ----

# pool_warn_withdrawn: say that the runbook of the calling function is withdrawn.
pool_warn_withdrawn() {
  echo 'WARNING: this procedure is withdrawn, because it can lose keys. See "Add a shard to a data store".' >&2
}

# pool_can_grow NEW [PROXIES]: every shard accepts writes and has only its own keys, and the new one is empty.
# The file "proxies" tells the later steps whom to ask.
pool_can_grow() (
  set -o pipefail
  pool_warn_withdrawn
  require_address "${1-}" && pool_never_ejects && shards=$(pool_old_shards "$1") || exit
  # Its keys would look like strays on the old shards, which may have their only copies.
  [ "$shards" = "$(pool_shards)" ] ||
    refuse "nutcracker.yml already has $1. If you skipped step 3, go on with steps 2 and 3. Delete no keys." || exit
  if [ $# -gt 1 ]; then
    [ "$2" ] || refuse "list every proxy in PROXIES." || exit
    for proxy in $2; do require_address "$proxy" || exit; done
    echo "$2" > proxies || exit
  fi
  for node in $shards "$1"; do
    reply=$(CLI_LIMIT=5 pool_server "$node" DEL runbook-probe 2>&1)
    [ "$reply" = 0 ] || refuse "$node accepts no writes (${reply:-no reply}). Repair it first." || exit
  done
  [ "$(CLI_LIMIT=5 pool_server "$1" DBSIZE)" = 0 ] ||
    refuse "$1 isn't empty, and its keys would hide the current values. Use an empty server." || exit
  for node in $shards; do
    keys=$(pool_scan "$node") && strays=$(pool_select 22121 not-from "$node" <<< "$keys") || exit
    for proxy in $(pool_proxies | grep -vx 127.0.0.1:22121); do
      theirs=$(pool_select "$proxy" not-from "$node" <<< "$keys") || exit
      [ "$theirs" = "$strays" ] || refuse "$proxy doesn't route keys as this host's proxy does." || exit
    done
    rm -f "strays-$node"
    [ -z "$strays" ] || echo "$strays" > "strays-$node"
    pool_none "$strays" "$node has keys of other shards, listed in strays-$node. Delete them there first." || exit
  done
  pool_ok "$1 is empty, and the other shards accept writes and have no stray keys"
)

# pool_is_stopped: every proxy refuses connections. One that doesn't answer may still serve clients.
pool_is_stopped() {
  local proxy
  for proxy in $(pool_proxies); do
    [[ $(CLI_LIMIT=5 pool_proxy "$proxy" PING 2>&1) = *'Connection refused'* ]] ||
      refuse "stop every proxy first. $proxy is running, or can't be reached." || return
  done
}

# pool_copy_keys NEW: copy the keys that the proxy's file now sends to the new shard. It overwrites none.
pool_copy_keys() {
  local result
  pool_warn_withdrawn
  pool_has_shard "${1-}" && pool_is_stopped || return
  [ ! -e copied-keys ] || [ "$(CLI_LIMIT=5 pool_server "$1" DBSIZE)" = 0 ] ||
    refuse "this step has succeeded before, so go on with step 4." \
      "Another copy would bring back keys that clients have deleted." || return
  [ ! -e private.pid ] || refuse "a private proxy may still be running. End it, and delete private.pid." || return
  # A private proxy with the new file tells which keys have moved.
  (umask 077; sed 's/listen: .*/listen: 127.0.0.1:22122/' /etc/nutcracker/nutcracker.yml > private.yml) &&
    nutcracker -d -c private.yml -p private.pid -o private.log -s 22223 -a 127.0.0.1 &&
    wait_until pool_proxy 22122 PING || return
  pool_copy_moved_keys "$1"
  result=$?
  kill "$(cat private.pid)" && rm -f private.yml private.pid
  return "$result"
}

# pool_copy_moved_keys NEW: the part of pool_copy_keys that needs the private proxy.
pool_copy_moved_keys() (
  set -o pipefail
  declare -A moved
  for node in $(pool_old_shards "$1"); do
    moved[$node]=$(pool_scan "$node" | pool_select 22122 not-from "$node") &&
      lost=$(pool_select 22122 not-from "$1" <<< "${moved[$node]}") &&
      pool_none "$lost" "the new file would lose keys of $node, because it sends them to another server than $1." || exit
  done
  : > copying-keys || exit
  for node in "${!moved[@]}"; do
    echo "Copying $(grep -c . <<< "${moved[$node]}") keys from $node to $1"
    pool_dump "$node" <<< "${moved[$node]}" | pool_server "$1" | sed '/./!d' | sort | uniq -c
    # The copies come first, so that a key that expires meanwhile doesn't count as missing.
    copies=$(pool_digests "$1" <<< "${moved[$node]}") &&
      wrong=$(pool_digests "$node" <<< "${moved[$node]}" | tee -a copying-keys | pool_without <(echo "$copies")) &&
      pool_none "$wrong" "keys of $node are missing on $1, or have other values there." || exit
  done
  pool_is_stopped && mv copying-keys copied-keys &&
    pool_ok "$1 has the same values as the old shards for all $(wc -l < copied-keys) keys that move"
)

# pool_unlink FILE NODE...: delete stray keys, if no proxy reads any of them from these servers.
# Destroys: the listed keys on these servers. It saves them first, in a file of RESTORE commands.
pool_unlink() (
  set -o pipefail
  declare -A found
  [ -f "${1-}" ] && [ $# -gt 1 ] || refuse "name a file of keys in this folder, and a server." || exit
  for node in "${@:2}"; do
    pool_has_shard "$node" && found[$node]=$(pool_existing pool_server "$node" < "$1") || exit
    for proxy in $(pool_proxies); do
      used=$(pool_select "$proxy" from "$node" <<< "${found[$node]}") &&
        pool_none "$used" "the proxy $proxy reads keys of $1 from $node. Nothing has changed." || exit
    done
  done
  umask 077
  for node in "${@:2}"; do
    [ "${found[$node]}" ] || { echo "$node has none of these keys"; continue; }
    saved=$(mktemp "$PWD/deleted-$node-XXXX") && pool_dump "$node" <<< "${found[$node]}" > "$saved" && sync "$saved" || exit
    unique=$(pool_without <(pool_existing pool_proxy 22121 <<< "${found[$node]}") <<< "${found[$node]}" | wc -l)
    ((unique == 0)) || echo "WARNING: no other shard has $unique of these keys, so $saved will be their only copy."
    echo "Deleting $(wc -l < "$saved") keys from $node. To put them back: pool_server $node < $saved"
    pool_each pool_server "$node" "redis.call('UNLINK', k)" <<< "${found[$node]}" || exit
  done
  pool_ok "these keys are gone from ${*:2}, where no proxy reads them"
)

# pool_delete_orphans NEW: delete an old copy if every proxy reads that key from the new shard, which has it.
# Destroys: the old shards' copies of the keys that pool_copy_keys copied. pool_unlink saves them first.
pool_delete_orphans() (
  set -o pipefail
  pool_warn_withdrawn
  pool_has_shard "${1-}" && shards=$(pool_old_shards "$1") || exit
  [ -e copied-keys ] || refuse "this folder has no file copied-keys. Use the folder of step 3." || exit
  keys=$(sed -E 's/,"[0-9a-f]{40}"$//' copied-keys)
  for proxy in $(pool_proxies); do
    wrong=$(pool_select "$proxy" not-from "$1" <<< "$keys") &&
      pool_none "$wrong" "the proxy $proxy doesn't read the copied keys from $1. Nothing has changed." &&
      keys=$(pool_existing pool_proxy "$proxy" <<< "$keys") || exit
  done
  # This also notices a proxy that nobody has listed, if clients have written through it.
  for node in $shards; do
    pool_scan "$node" | pool_select 22121 not-from "$node" | pool_digests "$node" | pool_without copied-keys > "newer-$node" &&
      pool_none "$(cat "newer-$node")" "$node got writes after the copy, listed in newer-$node. Nothing has changed." || exit
    rm "newer-$node"
  done
  # shellcheck disable=SC2086 # one argument for each shard
  echo "$keys" > orphans && pool_unlink orphans $shards || exit
  for node in $shards; do
    kept=$(sed -E 's/,"[0-9a-f]{40}"$//' copied-keys | pool_existing pool_server "$node") || exit
    [ -z "$kept" ] || { echo "$kept" > "strays-$node" &&
      echo "Kept $(wc -l <<< "$kept") keys on $node that $1 no longer has, listed in strays-$node"; } || exit
  done
)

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
