# ---- No longer in the runbooks. These remain so that copied blocks keep working. ----

# warn_withdrawn TITLE: warn that the calling step can lose data, and name the current runbook.
warn_withdrawn() {
  echo "WARNING: this step was withdrawn, because it can lose data. See \"$1\" in the current runbooks." >&2
}

# ---- Withdrawn: add a shard to a pool ----

# pool_warn_withdrawn: the warning for the steps of this runbook.
pool_warn_withdrawn() { warn_withdrawn 'Add a shard to a data store'; }

# stack_require_ip NODE: refuse a host name, with which the stack's Sentinels don't start.
stack_require_ip() {
  local byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
  [[ ${1-} =~ ^($byte\.){3}$byte:[1-9][0-9]{0,4}$ && ${1##*:} -le 65535 ]] ||
    refuse "\"${1-}\" is not an IPv4 address with a port. Nothing has changed."
}

# stack_sentinel_starts: start this host's Sentinel, and give it ten seconds to answer.
stack_sentinel_starts() {
  local node _
  node=$(stack_address /etc/redis/sentinel.conf)
  systemctl start redis-sentinel || return
  for _ in {1..50}; do
    [[ $(ADMIN_PASSWORD='' CLI_LIMIT=5 cli "$node" PING 2>&1) =~ PONG|NOAUTH ]] && return
    sleep 0.2
  done
  return 1
}

# stack_monitor NAME MASTER: add a shard to this host's Sentinel, with the settings of its first shard.
# SENTINEL SET can't do that, because it refuses to set a script.
stack_monitor() {
  local file=/etc/redis/sentinel.conf lines before
  pool_warn_withdrawn
  [[ ${1-} =~ ^[A-Za-z0-9._-]+$ ]] || refuse "\"${1-}\" is not a name for a shard." || return
  stack_require_ip "${2-}" || return
  lines=$(awk -v name="$1" -v at="${2%:*} ${2##*:}" '
    $1 != "sentinel" { next }
    $3 == name || $4 " " $5 == at { exit 1 }
    $2 == "monitor" && !first { first = $3; print "sentinel monitor", name, at, $6 }
    $3 == first && $2 ~ /^(auth-user|auth-pass|down-after-milliseconds|failover-timeout|client-reconfig-script)$/ {
      $3 = name; print
    }' "$file") || refuse "this Sentinel already knows $1 or $2. Nothing has changed." || return
  systemctl stop redis-sentinel && before=$(cat "$file") && printf '\n%s\n' "$lines" >> "$file" || return
  if stack_sentinel_starts; then
    echo "This Sentinel has restarted with $1 at $2"
  else
    systemctl stop redis-sentinel && echo "$before" > "$file" && systemctl start redis-sentinel
    refuse "this Sentinel didn't start with $1, so it has its old file again. Its log says why."
  fi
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

# pool_scan NODE: list a server's keys.
pool_scan() (set -o pipefail; pool_server "$1" --no-raw --scan | LC_ALL=C sort -u)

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

# ---- Withdrawn: Lost quorum without a fence ----

# require_lost_master: show the replicas that S could promote. Refuse unless it sees the master as down, and they have synced.
require_lost_master() {
  local CLI_LIMIT=5 node
  warn_withdrawn 'Lost quorum'
  sentinel "${S:?}" INFO sentinel | grep 'status=[so]down' ||
    refuse "the Sentinel $S doesn't report the master as down." || return
  for node in ${SERVERS-}; do
    ! is_replica "$node" &> /dev/null || require_replica_data "$node" || return
  done
}

# field_of NAME: print a field of the first entry in a Sentinel's reply.
field_of() { paste - - | awk -v name="$1" '$1 == name && !seen++ { print $2 }' | grep .; }

# outrank_sentinels MASTER: give the Sentinel S an epoch that no absent Sentinel can match, so that they adopt its master.
# No command sets the epoch, so S gets the hello message that a peer would send. The time exceeds any count of elections.
outrank_sentinels() {
  local CLI_LIMIT=5 peers peer epoch now
  peers=$(sentinel "${S:?}" -e SENTINEL SENTINELS mymaster) &&
    peer=$(field_of ip <<< "$peers"),$(field_of port <<< "$peers"),$(field_of runid <<< "$peers") &&
    epoch=$(sentinel "$S" -e SENTINEL MASTER mymaster | field_of config-epoch) ||
    refuse "$S must be up, and know another Sentinel." || return
  now=$(date +%s) epoch=$((epoch < now ? now : epoch + 1))
  sentinel "$S" -e PUBLISH __sentinel__:hello "$peer,$epoch,mymaster,${1%:*},${1##*:},$epoch" > /dev/null &&
    sentinel "$S" -e SENTINEL FLUSHCONFIG > /dev/null &&
    [ "$(sentinel "$S" -e SENTINEL MASTER mymaster | field_of config-epoch)" = "$epoch" ] ||
    refuse "$S has not taken the epoch $epoch." || return
  echo "$S names $1 with epoch $epoch."
}

# protect_survivor: keep the master in its role when dead hosts return, and keep their data until release_survivor.
# This can't wait for their return, because their services start when they boot.
protect_survivor() {
  local CLI_LIMIT=5 node
  warn_withdrawn 'Lost quorum'
  node=$(master "${S:?}") && is_master "$node" || refuse "the Sentinel $S must be up, and name a running master." || return
  ! { sentinel "$S" -e SENTINEL CKQUORUM mymaster && accepts_writes "$node"; } &> /dev/null ||
    refuse "the Sentinels have a quorum, and $node accepts writes. Nothing has changed." || return
  describe_server "$node"
  cli "$node" -e ACL SETUSER default -sync -psync -replicaof -slaveof > /dev/null &&
    cli "$node" -e CONFIG REWRITE > /dev/null && outrank_sentinels "$node"
}

# has_one_master: the Sentinels agree on a master, and every other server is a replica.
has_one_master() {
  local node master
  master_is_up && master=$(master) || return
  for node in ${SERVERS:?}; do [ "$node" = "$master" ] || is_replica "$node" || return; done
}

# release_survivor: copy every server, and then let the others sync from the master.
release_survivor() {
  warn_withdrawn 'Lost quorum'
  # shellcheck disable=SC2086  # a list of addresses
  require_all_nodes && wait_until has_one_master && safety_copy $SERVERS &&
    servers ACL SETUSER default +sync +psync +replicaof +slaveof > /dev/null
}

# take_over REPLICA: promote a dead master's replica without an election, after copying the master's other replicas.
take_over() {
  local flags master address other others
  warn_withdrawn 'Lost quorum'
  require_address "${1-}" || return
  read -r _ _ flags master _ <<< "$(CLI_LIMIT=5 own_line "$1")"
  [[ $flags != *master* ]] || { echo "$1 is already a master."; return; }
  { [ "$flags" ] && is_loaded "$1"; } || refuse "$1 is down, or still loading. Nothing has changed." || return
  address=$(NODE=$1 cluster_members | awk -v id="$master" '$1 == id { print $2 }')
  ! answers_as "$master" "$address" || refuse "its master $address is running. See \"Planned switchover\". Nothing has changed." || return
  mapfile -t others < <(NODE=$1 live_replicas "$master" | grep -vxF "$1")
  for other in "$1" "${others[@]}"; do describe_candidate "$other"; done
  # -1 means no sync since the node started. If it has keys all the same, they are from an earlier one.
  if has_field "$1" master_link_down_since_seconds -1 > /dev/null; then
    [ "$(cli "$1" DBSIZE)" != 0 ] ||
      refuse "$1 has never finished a sync, so its shard would be empty. Start $address, or promote another replica. Nothing has changed." || return
    echo "$1 hasn't synced since it started, so its keys are as old as its files."
  fi
  # Without its master, a replica gives no snapshot to another host.
  ((${#others[@]} == 0)) || safety_copy "${others[@]}" ||
    refuse "first run safety_copy for each of ${others[*]} on its own host. Nothing has changed." || return
  cli "$1" -e CLUSTER FAILOVER TAKEOVER &&
    echo "Keep $address from starting by itself. rejoin_node copies the writes that only it has, and then starts it."
}

# ---- Replaced by plain commands ----

# describe_candidate NODE: print how much data a replica has.
describe_candidate() {
  local CLI_LIMIT=5
  echo "$1 has $(cli "$1" DBSIZE) keys, at replication offset $(info_field "$1" slave_repl_offset)."
}

# overruled_by NODE: on a stopped node's host, print the running nodes that could take its data in place of their own.
# They are its replicas, and the masters that have any of its slots without a higher config epoch.
overruled_by() {
  local own_id own_epoch own_ranges id address epoch ranges
  read -r own_id _ _ _ _ _ own_epoch _ own_ranges <<< "$(grep -s myself "/var/lib/redis/${1##*:}/nodes.conf")"
  [ "$own_ranges" ] || return 0
  live_replicas "$own_id"
  while read -r id address _ _ epoch ranges; do
    [[ $ranges && $epoch -le $own_epoch ]] || continue
    if grep -qxFf <(each_slot <<< "$own_ranges") <(each_slot <<< "$ranges") && answers_as "$id" "$address"; then echo "$address"; fi
  done <<< "$(cluster_members)"
}

# rejoin_node NODE: on its host, start a dead node, after copying it and every node whose data it could replace.
rejoin_node() {
  local others
  is_on_this_host "${1-}" || return
  ! server_answers "$1" || { echo "$1 is already running, so it's too late to copy its files."; return; }
  [ "$(cluster_members)" ] || refuse "${NODE:-$SEED_NODE} doesn't list its cluster. Set SEED_NODE to a node that is up. Nothing has changed." || return
  systemctl stop "redis-${1##*:}" || return   # or systemd could start it during the copy
  mapfile -t others < <(overruled_by "$1")
  ((${#others[@]} == 0)) || echo "$1 may return as a master, and replace the data of ${others[*]}."
  safety_copy "$1" "${others[@]}" && systemctl start "redis-${1##*:}"
}

# cancel_migrations: cancel every atomic migration. Redis only does that at the target, and Valkey at the source.
cancel_migrations() {
  local node
  for node in $(nodes master); do
    cli "$node" CLUSTER MIGRATION CANCEL ALL
    cli "$node" CLUSTER CANCELSLOTMIGRATIONS
  done > /dev/null
}

# keys_in_rdb FILE: print the number of keys, if the installed version can read the whole file.
keys_in_rdb() {
  local report
  report=$(check_rdb "$1") || { tail -n 8 <<< "$report" >&2; return 1; }
  sed -n 's/^\[info\] \([0-9]*\) keys read$/\1/p' <<< "$report" | grep .
}

# master_is_not NODE: the Sentinel S names another master.
master_is_not() { local node; node=$(master) && [ "$node" != "$1" ]; }

# stack_rejoin: copy this host's server and start it, because a full sync will replace its data.
stack_rejoin() { stack_copy_server && systemctl start redis-server; }

# pool_restart: restart this host's proxy if its file is valid, and wait for writes.
pool_restart() {
  nutcracker -t -c /etc/nutcracker/nutcracker.yml && systemctl restart nutcracker &&
    wait_until pool_accepts_writes
}

# pool_each pool_server|pool_proxy ADDRESS LUA: run a script for each key k on stdin, and print
# the replies that aren't nil. A reply must begin with the key, and any other makes this fail.
pool_each() (
  set -o pipefail
  sed "/./!d; s/^/EVAL \"local k = KEYS[1] ${3//$'\n'/ }\" 1 /" | "$1" "$2" --csv 2>&1 |
    awk '/^"/ { print; next } $0 != "NULL" { print > "/dev/stderr"; exit 1 }'
)

# is_protected NODE: the server refuses syncs, as "Lost quorum" of release 1.1 made it until its last step.
is_protected() { CLI_LIMIT=5 cli "$1" ACL GETUSER default 2> /dev/null | grep -e ' -psync' > /dev/null; }
