
# ---- Cluster: look ----
# These functions ask NODE, which is any node that is up, for the others.

# id_of NODE: print a node's ID.
id_of() { cli "${1:?}" CLUSTER MYID | grep -xE '[0-9a-f]{40}'; }

# own_line NODE: print what CLUSTER NODES says about the node itself.
own_line() { cli "${1:?}" CLUSTER NODES | grep myself; }

# nodes [master|slave]: print the addresses of the nodes that aren't flagged as failed.
nodes() {
  cli "${NODE:?}" CLUSTER NODES | awk -v role="${1:-.}" '
    NF >= 8 && $3 ~ role && $3 !~ /,fail|noaddr|handshake/ { sub(/@.*/, "", $2); print $2 }' | sort
}

# slots: print each master's address and slots, as it reports them itself.
slots() {
  local node
  for node in $(nodes master); do echo "$node $(own_line "$node" | cut -d' ' -f9-)"; done
}

# each_slot: turn the slot ranges on standard input into one slot per line.
each_slot() { tr ' ' '\n' | awk -F- '/^[0-9-]+$/ { for (s = $1; s <= $NF; s++) print s }'; }

# claimed_by NODE: print the slots that a node claims.
claimed_by() { own_line "$1" | cut -d' ' -f9- | each_slot; }

# covers_each_slot_once: the slot map on standard input has no gap and no overlap.
covers_each_slot_once() { [ "$(each_slot | sort | uniq -c | grep -c '^ *1 ')" = 16384 ]; }

# keys_in_slot NODE SLOT: print up to 100 keys, quoted as redis-cli reads them.
keys_in_slot() { cli "$1" --no-raw CLUSTER GETKEYSINSLOT "$2" 100 | grep -o '".*"'; }

# migrations: print the node, ID, state and slots of each running or recent atomic migration.
migrations() {
  local node
  for node in $(nodes master); do
    # A server knows at most one of the two commands.
    { cli "$node" CLUSTER MIGRATION STATUS ALL; cli "$node" CLUSTER GETSLOTMIGRATIONS; } |
      awk -v node="$node" '
        field ~ /^(id|name)$/ { id = $0 }
        field ~ /^(slots|slot_ranges)$/ { slots = $0 }
        field == "state" { print node, id, $0, slots }
        { field = $0 }'
  done
}

# ---- Cluster: conditions to wait for ----

# has_state_ok NODE: the node serves requests.
has_state_ok() { cli "${1:?}" CLUSTER INFO | grep -q cluster_state:ok; }

# all_have_state_ok: every node that is up serves requests.
all_have_state_ok() {
  local node
  for node in "$NODE" $(nodes); do has_state_ok "$node" || { echo "$node is not ok"; return 1; }; done
}

# sees_as ROLE NODE OBSERVER...: each observer lists the node at its address, as a healthy master or slave.
sees_as() {
  local id observer
  id=$(id_of "$2") || return
  for observer in "${@:3}"; do
    cli "$observer" CLUSTER NODES | grep -qE "^$id $2@[^ ]* (myself,)?$1(,nofailover)? " ||
      { echo "$observer doesn't see $2 as a $1"; return 1; }
  done
}

# all_see_as ROLE NODE: the same for every node that is up.
all_see_as() {
  local observer
  for observer in $(nodes | grep . || echo "$NODE"); do sees_as "$1" "$2" "$observer" || return; done
}

# is_ready_replica NODE: the node has synced, and all nodes know that it's a replica.
is_ready_replica() { is_synced "$1" && all_see_as slave "$1"; }

# all_know_epoch NODE: every node that is up has this master's config epoch right.
all_know_epoch() {
  local id epoch observer
  read -r id _ _ _ _ _ epoch _ <<< "$(own_line "$1")"
  for observer in "$NODE" $(nodes); do
    cli "$observer" CLUSTER NODES | grep -q "^$id .* $epoch connected" || return
  done
}

# ---- Cluster: checks ----

# all_up: every node answers. Each is asked, because it takes a while to flag a dead one.
all_up() {
  local CLI_LIMIT=5 view id address flags status=0
  view=$(cli "${NODE:?}" CLUSTER NODES | grep connected) ||
    { echo "PROBLEM: $NODE doesn't list its cluster. Set NODE to another node, and see \"A crash\"."; return 1; }
  while read -r id address flags _; do
    [[ $flags != *handshake* ]] || continue
    if [[ $flags =~ ,fail|noaddr ]] || [ "$(id_of "${address%@*}" 2> /dev/null)" != "$id" ]; then
      echo "PROBLEM: ${address%@*} is down ($flags, ID $id). See \"A crash\"."
      status=1
    fi
  done <<< "$view"
  return $status
}

# no_migration_runs: no atomic slot migration is under way.
no_migration_runs() {
  local CLI_LIMIT=5 node running
  running=$(
    migrations | awk '$3 !~ /^(completed|success|cancell?ed|failed)$/ { print $1 }'
    for node in $(nodes master); do   # Redis retries an import that has failed
      cli "$node" CLUSTER INFO | grep -q 'slot_migration_active_tasks:[1-9]' && echo "$node"
    done
  )
  [ "$running" ] || return 0
  echo "PROBLEM: an atomic migration is running on $(sort -u <<< "$running" | xargs). See \"Atomic migrations\"."
  return 1
}

# slots_are_stable: each slot has one master that answers, and none is moving.
slots_are_stable() {
  local CLI_LIMIT=5 map slot status=0
  map=$(slots 2> /dev/null)
  covers_each_slot_once <<< "$map" ||
    { echo 'PROBLEM: some slots have no master, or two. See "A crash", and then "Lost quorum".'; status=1; }
  for slot in $(grep -oE '\[[0-9]+' <<< "$map" | tr -d '[' | sort -u); do
    echo "PROBLEM: slot $slot is open. Unless a reshard is running, see \"Close an open slot\"."
    status=1
  done
  no_migration_runs 2> /dev/null && return $status
}

# no_stray_keys: no master has keys of another's slot, as an abandoned migration leaves them.
no_stray_keys() {
  local node used slot status=0
  for node in $(nodes master); do
    [ "$(cli "$node" DBSIZE)" != 0 ] || continue
    # Redis 8.8 counts no keys in another master's slot, but DBSIZE includes them.
    used=$(cli "$node" EVAL_RO "local used, left = {}, redis.call('DBSIZE') for slot = 0, 16383 do \
      local keys = redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) left = left - keys \
      if keys > 0 then used[#used + 1] = slot end end if left > 0 then used[#used + 1] = 'unknown' end return used" 0)
    ! grep '[A-Z]' <<< "$used" || return
    for slot in $(grep -vxFf <(claimed_by "$node") <<< "$used" | xargs); do
      echo "PROBLEM: $node has stray keys in slot $slot. See \"Close an open slot\"."
      status=1
    done
  done
  return $status
}

# masters_have_replicas: every replica is connected, and every master with slots has one.
masters_have_replicas() {
  local CLI_LIMIT=5 node id flags master ranges followed='' status=0
  local -A masters=()
  for node in $(nodes); do
    read -r id _ flags master _ _ _ _ ranges <<< "$(own_line "$node" 2> /dev/null)"
    if [[ $flags != *slave* ]]; then
      [ -z "$ranges" ] || masters[$node]=$id
    elif has_field "$node" master_link_status up > /dev/null; then
      followed+=" $master"
    else
      echo "PROBLEM: replica $node isn't connected to its master. Unless it's syncing, see \"A crash\"."
      status=1
    fi
  done
  for node in "${!masters[@]}"; do
    [[ $followed = *${masters[$node]}* ]] ||
      { echo "PROBLEM: master $node has no connected replica. See \"Add a node\"."; status=1; }
  done
  return $status
}

# nodes_agree: all nodes have the same slot map.
nodes_agree() {
  CLI_LIMIT=5 cli "$NODE" --cluster check "$NODE" > /dev/null 2>&1 && return
  echo "PROBLEM: the nodes disagree about the slots. If that lasts, see \"Check the deployment\"."
  return 1
}

# cluster_is_whole: run the checks that an upgrade depends on, and print every problem.
cluster_is_whole() {
  local status=0
  all_up || status=1
  slots_are_stable || status=1
  masters_have_replicas || status=1
  return $status
}

# try_writes: write 50 keys, which spread over the masters and expire after a minute.
try_writes() {
  local replies
  replies=$(printf 'SET runbook:%s 1 EX 60\n' {1..50} | CLI_LIMIT=30 cli "$NODE" -c 2>&1 | grep -v Redirected | sort -u)
  echo "writes: $replies"
  [ "$replies" = OK ]
}

# check_cluster: print each problem with the runbook that helps, or else "writes: OK".
check_cluster() {
  cluster_is_whole && nodes_agree || return
  try_writes || { echo 'PROBLEM: writes fail. For CLUSTERDOWN, see "Lost quorum"; else look up the error.'; return 1; }
}

# ---- Cluster: nodes ----

# on_all COMMAND: send a command to every node, or to none if one is down.
on_all() {
  local node members
  members=$(nodes)
  { all_up && [ "$members" = "$(nodes)" ]; } || refuse "a node would miss this. Bring it back, or have the others forget it." || return
  for node in $members; do cli "$node" -e "$@" || return; done
}

# forget_node ID: have the nodes that are up forget a dead one.
forget_node() {
  local node
  for node in $(nodes); do CLI_LIMIT=5 cli "$node" CLUSTER FORGET "${1:?}"; done
}

# is_on_this_host NODE: refuse to touch the files of another host's node.
is_on_this_host() { [ "${1%:*}" = "$ME" ] || refuse "$1 is not on this host, $ME."; }

# empty_node NODE: on its host, stop a node, and move its data and identity to /var/lib/redis/old-*.
empty_node() {
  local port=${1##*:}
  is_on_this_host "$1" && systemctl stop "redis-${port:?}" &&
    mv "/var/lib/redis/$port" "$(mktemp -d /var/lib/redis/old-XXXXXX)" &&
    install -d -m 750 -o redis -g redis "/var/lib/redis/$port"
}

# ---- Cluster: move slots ----

# rebalance MASTER WEIGHT: give a master its share of the slots. Other empty masters stay empty.
rebalance() {
  local id donor
  { all_up && slots_are_stable && no_stray_keys && nodes_agree; } || refuse "solve that first. No slot has moved." || return
  { id=$(id_of "$1") && sees_as master "$1" "$NODE"; } || refuse "$1 is not a master of this cluster." || return
  [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || refuse "the weight must be a number, such as 1." || return
  # With --cluster-use-empty-masters, even a master of weight 0 can get the slots left by rounding.
  # So an empty master gets one slot first, which makes it count without that option.
  if [[ $2 = *[1-9]* && -z $(claimed_by "$1") ]]; then
    donor=$(for donor in $(nodes master); do echo "$(claimed_by "$donor" | wc -l) $donor"; done | sort -n | tail -n 1)
    cli "$NODE" --cluster reshard "$NODE" --cluster-from "$(id_of "${donor#* }")" --cluster-to "$id" \
      --cluster-slots 1 --cluster-yes > /dev/null || return
    wait_until nodes_agree
  fi
  cli "$NODE" --cluster rebalance "$NODE" --cluster-weight "$id=$2"
}

# move_slot SLOT TARGET: move a slot's keys and then the slot, or finish such a move.
move_slot() {
  local slot=${1:?} target=${2:?} map source target_id keys reply db
  no_migration_runs || refuse "let it finish, or cancel it." || return
  { target_id=$(id_of "$target") && is_master "$target"; } || refuse "$target is not a master." || return
  map=$(slots)
  ! grep -F "[$slot-<-" <<< "$map" | grep -v "^$target " || refuse "that node is importing the slot, so it must be the target." || return
  source=$(awk -v slot="$slot" '{
    for (i = 2; i <= NF; i++) { n = split($i, r, "-"); if (n < 3 && r[1] <= slot && slot <= r[n]) print $1 } }' <<< "$map")
  [ "$(wc -w <<< "$source")" = 1 ] || refuse "slot $slot has no master, or two. Run check_cluster." || return
  if [ "$source" = "$target" ]; then   # a move may have missed only its last command
    source=$(grep -F "[$slot->-$target_id]" <<< "$map" | cut -d' ' -f1 | grep .) || refuse "$target already owns slot $slot." || return
  else
    echo "Moving slot $slot from $source to $target"
    # The first command corrects a target that has missed a failover.
    cli "$target" -e CLUSTER SETSLOT "$slot" NODE "$(id_of "$source")" && wait_until has_state_ok "$target" &&
      cli "$target" -e CLUSTER SETSLOT "$slot" IMPORTING "$(id_of "$source")" &&
      cli "$source" -e CLUSTER SETSLOT "$slot" MIGRATING "$target_id" || return
    while keys=$(keys_in_slot "$source" "$slot"); do
      reply=$(cli "$source" <<< "MIGRATE ${target/:/ } '' 0 60000 AUTH2 default '${ADMIN_PASSWORD-}' KEYS ${keys//$'\n'/ }")
      [[ $reply = OK || $reply = NOKEY ]] || { echo "$reply"; break; }
    done
  fi
  # The source deletes whatever it still has when it loses the slot. Valkey can have several databases.
  for db in 0 $(cli "$source" INFO keyspace | sed -n 's/^db\([1-9][0-9]*\):.*/\1/p'); do
    [ "$(cli "$source" -n "$db" CLUSTER COUNTKEYSINSLOT "$slot")" = 0 ] && continue
    keys_in_slot "$source" "$slot" | head
    refuse "slot $slot stays open, because $source still has keys in database $db. See \"Close an open slot\"."
    return
  done
  cli "$target" -e CLUSTER SETSLOT "$slot" NODE "$target_id" || return
  # A source that gave away its last slot may already be a replica.
  cli "$source" -e CLUSTER SETSLOT "$slot" NODE "$target_id" || is_replica "$source"
}

# asking NODE LINE: run a command on a node's own copy of a key in an open slot.
asking() { printf 'ASKING\n%s\n' "${2:?}" | cli "$1" | tail -n +2; }

# cancel_migrations: cancel every atomic migration. Redis only does that at the target, and Valkey at the source.
cancel_migrations() {
  local node
  for node in $(nodes master); do
    cli "$node" CLUSTER MIGRATION CANCEL ALL
    cli "$node" CLUSTER CANCELSLOTMIGRATIONS
  done > /dev/null
}

# ---- Cluster: back up and restore ----

# slot_history: print what changes whenever a slot starts to move, even if it ends up where it was.
slot_history() {
  local CLI_LIMIT=5 node
  for node in $(nodes master); do own_line "$node" | cut -d' ' -f1,7,9- | grep ' .* '; done
  migrations | cut -d' ' -f1,2
}

# keys_in_rdb FILE: print the number of keys, if the installed version can read the whole file.
keys_in_rdb() {
  local report
  report=$("${SERVER%server}check-rdb" "$1" 2>&1) || { tail -n 8 <<< "$report" >&2; return 1; }
  sed -n 's/^\[info\] \([0-9]*\) keys read$/\1/p' <<< "$report" | grep .
}

# check_backup FOLDER: the backup is complete, and the installed version can read it.
check_backup() {
  local saved keys
  { [ -f "${1:?}/slots" ] && covers_each_slot_once < "$1/slots"; } || refuse "$1 has no complete slot map. Use another backup." || return
  while read -r saved _; do
    keys=$(keys_in_rdb "$1/$saved.rdb") || refuse "this version can't read $1/$saved.rdb. Use another backup." || return
    echo "$saved: $keys keys"
  done < "$1/slots"
  echo 'backup complete'
}

# back_up_cluster FOLDER: save each master's snapshot, and last the slot map, unless a slot has moved.
back_up_cluster() {
  local history map node
  history=$(slot_history)
  slots_are_stable || refuse "a backup would miss keys. Solve that first." || return
  map=$(CLI_LIMIT=5 slots | grep ' [0-9]')
  mkdir -m 700 "${1:?}" || return
  for node in $(cut -d' ' -f1 <<< "$map" | xargs); do cli "$node" --rdb "$1/$node.rdb" || return; done
  [ "$(slot_history)" = "$history" ] || refuse "a migration or failover began during the backup. Delete $1, and repeat it." || return
  echo "$map" > "$1/slots" && check_backup "$1"
}

# drop_stray_slots NODE SLOT...: delete a restored node's keys in other masters' slots, and give the slots up.
drop_stray_slots() {
  local coverage slot keys
  coverage=$(cli "$1" CONFIG GET cluster-require-full-coverage | tail -n 1)
  cli "$1" -e CONFIG SET cluster-require-full-coverage no > /dev/null && wait_until has_state_ok "$1" || return
  for slot in "${@:2}"; do
    echo "Dropping stray keys in slot $slot: $(cli "$1" CLUSTER COUNTKEYSINSLOT "$slot")"
    while keys=$(keys_in_slot "$1" "$slot"); do
      # They expire, so that has_keys_of finds them in expired_keys.
      ! awk '{ print "PEXPIRE", $0, 1, "LT" }' <<< "$keys" | cli "$1" | grep '[A-Z]' || return
    done
  done
  cli "$1" -e CONFIG SET cluster-require-full-coverage "$coverage" > /dev/null &&
    cli "$1" -e CLUSTER DELSLOTS "${@:2}" > /dev/null
}

# restore_master NODE FOLDER SAVED: on its host, give an emptied node the keys and slots that SAVED had.
restore_master() {
  local data=/var/lib/redis/${1##*:} saved claimed stray missing
  is_on_this_host "$1" || return
  { saved=$(grep "^${3:?} " "$2/slots" | each_slot | grep .) && [ -f "$2/$3.rdb" ]; } || refuse "$2 has no backup of $3." || return
  [[ -d $data && -z $(ls -A "$data") ]] || refuse "$1 has files. Run empty_node first." || return
  # A server reads only one of the two names, and with an AOF it moves that file into appendonlydir.
  install -m 600 -o redis -g redis "$2/$3.rdb" "$data/appendonly.aof" && ln "$data/appendonly.aof" "$data/dump.rdb" &&
    systemctl start "redis-${1##*:}" && wait_until is_loaded "$1" && rm -f "$data/appendonly.aof" || return
  # The node has claimed every slot in which it found a key. If it kept another master's, that one could lose its keys.
  claimed=$(claimed_by "$1")
  mapfile -t stray < <(grep -vxFf <(echo "$saved") <<< "$claimed" | grep .)
  mapfile -t missing < <(grep -vxFf <(echo "$claimed") <<< "$saved")
  ((${#stray[@]} == 0)) || drop_stray_slots "$1" "${stray[@]}" || return
  ((${#missing[@]} == 0)) || cli "$1" -e CLUSTER ADDSLOTS "${missing[@]}"
}

# saved_as NODE FOLDER: print the address that has exactly this node's slots in the saved map.
saved_as() {
  awk -v own="$(own_line "$1" | cut -d' ' -f9-)" '$0 == $1 " " own { print $1 }' "$2/slots" | grep .
}

# has_keys_of NODE FILE COUNT: a restored master has as many keys as its snapshot, but for those that expired.
has_keys_of() {
  local keys expired
  read -r keys expired <<< "$(cli "$1" INFO | awk -F'[:=,]' '
    /^db[0-9]+:/ { keys += $3 }
    /^(expired_keys|rdb_last_load_keys_expired):/ { expired += $2 }
    END { print keys + 0, expired + 0 }')"
  echo "$1 has $keys keys, and $expired expired or were stray. $2 has $3."
  ((keys + expired >= $3)) || { echo "PROBLEM: $1 lacks keys. Repeat \"Back up and restore\" from step 2."; return 1; }
}

# join_restored FOLDER MASTER...: introduce masters that match the saved map, and compare their keys with the backup's.
join_restored() {
  local node map status=0
  local -A files=() counts=()
  for node in "${@:2}"; do
    files[$node]=$1/$(saved_as "$node" "$1").rdb || refuse "the slots of $node aren't those of the saved map. Empty and restore it again." || return
    counts[$node]=$(keys_in_rdb "${files[$node]}") || return
    map+=" $(own_line "$node" | cut -d' ' -f9-)"
  done
  covers_each_slot_once <<< "$map" || refuse "each snapshot needs exactly one master." || return
  for node in "${@:2}"; do cli "$node" -e CLIENT PAUSE 60000 WRITE || return; done > /dev/null   # new keys would hide a loss
  for node in "${@:3}"; do cli "$2" -e CLUSTER MEET "${node%:*}" "${node##*:}" || return; done > /dev/null
  for node in "${@:2}"; do wait_until has_state_ok "$node"; done
  for node in "${@:2}"; do has_keys_of "$node" "${files[$node]}" "${counts[$node]}" || status=1; done
  for node in "${@:2}"; do cli "$node" CLIENT UNPAUSE; done > /dev/null
  return $status
}

# ---- Cluster: new addresses ----

# current_masters FILE...: print the IDs that have the highest config epoch for a slot in these copies of nodes.conf.
current_masters() {
  awk 'function last(range) { sub(/.*-/, "", range); return range + 0 }
    $3 ~ /master/ {
      for (i = 9; i <= NF; i++) if ($i !~ /^\[/) for (s = last($i); s >= $i + 0; s--) {
        if (!(s in epoch) || $7 + 0 > epoch[s]) { epoch[s] = $7 + 0; owners[s] = "" }
        if ($7 + 0 == epoch[s] && !index(owners[s], $1)) owners[s] = owners[s] $1 "\n"
      }
    }
    END { for (s in owners) printf "%s", owners[s] }' "$@" | sort -u | grep .
}

# empty_unless_master NODE FOLDER: on its host, empty a replica, or a master that another has replaced.
empty_unless_master() {
  local masters id flags ranges
  is_on_this_host "$1" || return
  masters=$(current_masters "${2:?}"/*.nodes) || refuse "$2 has no copies of nodes.conf." || return
  for id in $masters; do
    grep -qE "^$id [^ ]+ myself,master" "$2"/*.nodes || refuse "$2 lacks the nodes.conf of master $id. Collect every host's." || return
  done
  read -r id _ flags _ _ _ _ _ ranges <<< "$(grep myself "/var/lib/redis/${1##*:}/nodes.conf")"
  grep -qE "^${id:-none} [^ ]+ myself" "$2"/*.nodes || refuse "$1 is already empty, or $2 lacks its nodes.conf." || return
  if [[ $flags = *master* && ($masters = *$id* || $ranges != [0-9]*) ]]; then
    echo "$1 is a master: start it"
  else
    empty_node "$1" && echo "$1 is empty now: add it as a replica later"
  fi
}

# meet_masters MASTER...: introduce moved masters to each other, and have them forget all other nodes.
meet_masters() {
  local NODE=${1:?} node other ids id
  for node; do wait_until is_loaded "$node"; done
  for node; do for other; do cli "$node" -e CLUSTER MEET "${other%:*}" "${other##*:}" > /dev/null || return; done; done
  for node; do wait_until sees_as master "$node" "$@"; done
  for node; do wait_until has_state_ok "$node"; done
  ids=$(for node; do id_of "$node"; done)
  for id in $(for node; do cli "$node" CLUSTER NODES; done | awk 'NF == 8 { print $1 }' | sort -u | grep -vxF "$ids"); do
    for node; do cli "$node" CLUSTER FORGET "$id"; done > /dev/null
  done
  # After an address was reused, a master can have another's epoch wrong, and would refuse to vote for its replica.
  for node; do cli "$node" -e CLUSTER BUMPEPOCH > /dev/null && wait_until all_know_epoch "$node" || return; done
}
