# ---- Cluster: look ----
# These functions ask SEED_NODE, which is any node that is up, for the others.

# id_of NODE: print a node's ID.
id_of() { cli "${1:?}" CLUSTER MYID | grep -xE '[0-9a-f]{40}'; }

# own_line NODE: print what CLUSTER NODES says about the node itself.
own_line() { cli "${1:?}" CLUSTER NODES | grep myself; }

# seed_view: print the seed node's CLUSTER NODES. If it gives none, say so on standard error, and fail.
seed_view() {
  local seed=${SEED_NODE:?}
  cli "$seed" CLUSTER NODES | grep connected && return
  problem_line "$seed doesn't list its cluster. Check the password, or set SEED_NODE to another node" "A crash" >&2
  return 1
}

# seed_answers: a check calls this first, because without the seed node it would judge an empty list of nodes.
seed_answers() { { CLI_LIMIT=5 seed_view > /dev/null; } 2>&1; }

# nodes [master|slave]: print the addresses of the nodes that aren't flagged as failed.
nodes() {
  seed_view | awk -v role="${1:-.}" '
    NF >= 8 && $3 ~ role && $3 !~ /,fail|noaddr|handshake/ { sub(/@.*/, "", $2); print $2 }' | sort
}

# slots: print each master's address and slots, as it reports them itself.
slots() {
  local node
  for node in $(nodes master); do echo "$node $(own_line "$node" | cut -d' ' -f9-)"; done
}

# each_slot: turn the slot ranges on standard input into one slot per line.
each_slot() { tr ' ' '\n' | awk -F- '/^[0-9-]+$/ { for (s = $1; s <= $NF; s++) print s }'; }

# covers_each_slot_once: the slot map on standard input has no gap and no overlap.
covers_each_slot_once() { [ "$(each_slot | sort | uniq -c | grep -c '^ *1 ')" = 16384 ]; }

# ---- Cluster: conditions to wait for ----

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
  for observer in $(nodes | grep . || echo "${SEED_NODE:?}"); do sees_as "$1" "$2" "$observer" || return; done
}

# is_ready_replica NODE: the node has synced, and all nodes know that it's a replica.
is_ready_replica() { is_synced "$1" && all_see_as slave "$1"; }

# ---- Cluster: checks ----

# all_up: every node answers. Each is asked, because it takes a while to flag a dead one.
all_up() {
  local CLI_LIMIT=5 view id address flags status=0
  { view=$(seed_view 2>&3); } 3>&1 || return
  while read -r id address flags _; do
    [[ $flags != *handshake* ]] || continue
    if [[ $flags =~ ,fail|noaddr ]] || [ "$(id_of "${address%@*}" 2> /dev/null)" != "$id" ]; then
      problem_line "${address%@*} is down ($flags, ID $id)" "A crash"
      status=1
    fi
  done <<< "$view"
  return $status
}

# cluster_members: print the ID, address, flags, master's ID, config epoch and slots of every node, as SEED_NODE sees them.
cluster_members() {
  CLI_LIMIT=5 cli "${SEED_NODE:?}" CLUSTER NODES |
    awk 'NF >= 8 && $3 !~ /handshake/ { sub(/@.*/, "", $2); $5 = $6 = $8 = ""; $0 = $0; $1 = $1; print }'
}

# answers_as ID NODE: the node with this ID is running at this address.
answers_as() { [ "$(CLI_LIMIT=5 id_of "$2" 2> /dev/null)" = "$1" ]; }

# live_replicas ID: print the addresses of a master's replicas that answer.
live_replicas() {
  local id address master
  while read -r id address _ master _; do
    if [ "$master" = "$1" ] && answers_as "$id" "$address"; then echo "$address"; fi
  done <<< "$(cluster_members)"
}

# dead_masters: print the ID and address of each master that has slots and doesn't answer.
dead_masters() {
  local id address ranges
  while read -r id address _ _ _ ranges; do
    [[ $ranges != [0-9]* ]] || answers_as "$id" "$address" || echo "$id $address"
  done <<< "$(cluster_members)"
}

# masters_have_quorum: enough masters answer to elect a replica.
masters_have_quorum() {
  local dead all
  dead=$(dead_masters | wc -l) all=$(cluster_members | awk '$6 ~ /^[0-9]/' | wc -l)
  ((dead == 0 || dead * 2 < all)) && return
  problem_line "$dead of $all masters are down, so no replica can be elected" "Lost quorum"
  return 1
}

# shards_have_nodes: every dead master has a replica that answers.
shards_have_nodes() {
  local id address status=0
  seed_answers || return
  while read -r id address; do
    [[ -z $id || $(live_replicas "$id") ]] ||
      { problem_line "the shard of $address has no node left" "Lost quorum"; status=1; }
  done <<< "$(dead_masters)"
  return $status
}

# no_migration_runs: no atomic slot migration is under way.
no_migration_runs() {
  local CLI_LIMIT=5 node running
  seed_answers || return
  running=$(
    for node in $(nodes master); do
      # Redis counts its migrations, including a failed import that it will retry. Valkey lists them.
      { cli "$node" CLUSTER INFO; cli "$node" CLUSTER GETSLOTMIGRATIONS; } | awk -v node="$node" '
        /slot_migration_active_tasks:[1-9]/ || (last == "state" && !/^(success|cancell?ed|failed)$/) { print node }
        { last = $0 }'
    done
  )
  [ "$running" ] || return 0
  problem_line "an atomic migration is running on $(sort -u <<< "$running" | xargs)" "Rebalance"
  return 1
}

# slots_are_stable: each slot has one master that answers, and none is moving.
slots_are_stable() {
  local CLI_LIMIT=5 map slot status=0
  seed_answers || return
  map=$(slots 2> /dev/null)
  covers_each_slot_once <<< "$map" ||
    { problem_line "some slots have no master, or two" "A crash"; status=1; }
  for slot in $(grep -oE '\[[0-9]+' <<< "$map" | tr -d '[' | sort -u); do
    problem_line "slot $slot is open, which is normal only while a reshard is running" "Close an open slot"
    status=1
  done
  no_migration_runs 2> /dev/null && return $status
}

# masters_have_replicas: every replica is connected, and every master with slots has one.
masters_have_replicas() {
  local CLI_LIMIT=5 node id flags master ranges followed='' idle='' status=0
  local -A masters=()
  for node in $(nodes); do
    read -r id _ flags master _ _ _ _ ranges <<< "$(own_line "$node" 2> /dev/null)"
    [ "$id" ] || continue   # it is down, which another line reports
    if [[ $flags != *slave* ]]; then
      if [ "$ranges" ]; then masters[$node]=$id; else idle=". $node has no slots, and could become one"; fi
    elif has_field "$node" master_link_status up > /dev/null; then
      followed+=" $master"
    else
      problem_line "replica $node isn't connected to its master, which is normal only while it's syncing" "A crash"
      status=1
    fi
  done
  for node in "${!masters[@]}"; do
    [[ $followed = *${masters[$node]}* ]] ||
      { problem_line "master $node has no connected replica$idle" "Add a node"; status=1; }
  done
  return $status
}

# nodes_agree: all nodes have the same slot map.
nodes_agree() {
  local seed=${SEED_NODE:?}
  CLI_LIMIT=5 cli "$seed" --cluster check "$seed" > /dev/null 2>&1 && return
  seed_answers || return
  problem_line "the nodes disagree about the slots, which is normal only for a few seconds" "Check the deployment"
  return 1
}

# cluster_is_whole: print every problem of the nodes, the slots and the replicas.
cluster_is_whole() {
  local status=0
  seed_answers || return
  all_up || status=1
  slots_are_stable || status=1
  masters_have_replicas || status=1
  return $status
}

# try_writes: try an empty write, which stores nothing, in 50 slots that spread over the masters.
try_writes() {
  local replies
  replies=$(printf 'SETRANGE runbook:%s 0 ""\n' {1..50} | CLI_LIMIT=30 cli "${SEED_NODE:?}" -c 2>&1) || true
  [ "$(grep -cxE '[0-9]+' <<< "$replies")" != 50 ] || return 0
  replies=$(grep -m 1 -vE '^[0-9]*$|Redirected' <<< "$replies") || replies='no answer'
  problem_line "a write to the Cluster failed ($replies)" "Rejected commands"
  return 1
}

# cluster_problems: print what is wrong with the nodes, slots and replicas, and fail if anything is.
cluster_problems() {
  if cluster_is_whole; then nodes_agree; return; fi
  masters_have_quorum || true
  shards_have_nodes || true
  return 1
}

# check_cluster [--upgrading] [--switching]: print each problem with the section that explains it, or else what was checked.
check_cluster() {
  local status=0 up problems verdict="A failover wasn't checked."
  seed_answers || return
  problems=$(cluster_problems) || status=1
  mapfile -t up < <(CLI_LIMIT=5 nodes)
  problems+=$'\n'$(SENTINELS='' failover_risks "$@" "${up[@]}") || return
  ! redirect_if_quorum_lost <<< "$problems" | grep . && ((status == 0)) || return 1
  try_writes || return
  if [[ $* != *--switching* ]]; then
    problems=$(predict_cluster_failover) || return
    [ -z "$problems" ] || echo "$problems"
    [[ $problems != PROBLEM* ]] || return 1
    verdict=$(losses_survived "${up[@]}")
  fi
  echo "OK: all $(nodes | wc -l) nodes answer and agree, each slot has one master and isn't moving," \
    "each master has a connected replica, and 50 slots accept writes. $verdict The data was not compared."
}
