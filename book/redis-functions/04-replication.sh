# ---- A master and its replicas ----
# These use SERVERS, the addresses of all servers, and DIR and CONF, the paths of this host's.

# require_servers NODE...: refuse unless SERVERS is a list of addresses that has each of these.
require_servers() {
  local node
  for node in "$@" ${SERVERS:?}; do
    require_address "$node" || return
    tr -s '[:space:]' '\n' <<< "$SERVERS" | grep -xF -- "$node" > /dev/null ||
      refuse "$node is not one of SERVERS, $SERVERS. Nothing has changed." || return
  done
}

# own_server: print the address of this host's server. A shell that has no ME names it in NODE.
own_server() {
  if [[ ${ME-} && (" ${SERVERS-} " = *" $ME:6379 "* || -z ${NODE-}) ]]; then echo "$ME:6379"; else echo "${NODE-}"; fi
}

# require_own_server NODE: refuse unless this is the server that systemctl controls here.
require_own_server() {
  require_servers "${1-}" || return
  [ "$1" = "$(own_server)" ] || refuse "this host's server is $(own_server), not $1. Nothing has changed."
}

# require_own_files: refuse unless DIR and CONF belong to this host's server, whether it runs or not.
require_own_files() {
  local CLI_LIMIT=5 node folder
  node=$(own_server) && require_servers "$node" || return
  [[ -d ${DIR-} && -f ${CONF-} ]] || refuse "set DIR and CONF to this host's paths. Nothing has changed." || return
  folder=$(sed -n 's|^dir "\?\(/[^"]*\).*|\1|p' "$CONF" | tail -n 1)
  if server_answers "$node"; then
    [ "$(info_field "$node" config_file)" -ef "$CONF" ] || refuse "$node doesn't use $CONF. Nothing has changed." || return
    folder=$(cli "$node" CONFIG GET dir | tail -n 1)
  fi
  [ "${folder:-$DIR}" -ef "$DIR" ] || refuse "the data of $node is in $folder, not in $DIR. Nothing has changed."
}

# count_keys NODE: print the number of keys in all databases.
count_keys() {
  local info
  info=$(CLI_LIMIT=5 cli "$1" -e INFO keyspace) && awk -F'[=,]' '/^db/ { keys += $2 } END { print keys + 0 }' <<< "$info"
}

# server_problems [MASTER]: print what is wrong with the servers. MASTER is the Sentinels' choice.
server_problems() {
  local CLI_LIMIT=5 node info reply title master=${1-} master_nodes=()
  local -A follows=() link=()
  for node in ${SERVERS:?}; do
    info=$(cli "$node" INFO replication 2>&1 | tr -s '\r\n' ' ')
    if [[ $info =~ master_host:([^[:space:]]+).master_port:([0-9]+).master_link_status:([a-z]+) ]]; then
      follows[$node]=${BASH_REMATCH[1]}:${BASH_REMATCH[2]} link[$node]=${BASH_REMATCH[3]}
    elif [[ $info == *role:master* ]]; then
      master_nodes+=("$node")
    else
      problem_line "the server $node is down (${info:-no answer})" "A crash"
    fi
  done
  : "${master:=${master_nodes[0]-}}"
  if ((${#master_nodes[@]} > 1)); then
    problem_line "more than one server is a master: ${master_nodes[*]}" "Two masters"
    return
  elif [ -z "$master" ] || [ "${master_nodes[0]-}" != "$master" ]; then
    problem_line "${master:-every server} is down or a replica, so clients have no master" "A crash"
    return
  fi
  for node in "${!follows[@]}"; do
    if [ "${follows[$node]}" != "$master" ]; then
      problem_line "$node follows ${follows[$node]}, and not the master $master" "A crash"
    elif [ "${link[$node]}" != up ]; then
      problem_line "the link of the replica $node is down" "A replica never finishes its sync"
    fi
  done
  reply=$(accepts_writes "$master" 2>&1) && return
  case $reply in
    *NOREPLICAS*) title="A crash" ;;
    *OOM* | *MISCONF* | *READONLY*) title="Rejected commands" ;;
    *) title="Redis is slow" ;;
  esac
  problem_line "a write to $master failed (${reply:-no answer})" "$title"
}

# replication_works: one server is the master and accepts a write, and the others follow it.
replication_works() {
  local problems
  problems=$(server_problems) && ! grep . <<< "$problems"
}

# check_replication [--upgrading]: judge servers that have no Sentinels.
check_replication() {
  local problems
  # shellcheck disable=SC2086  # a list of addresses
  problems=$(server_problems && failover_risks "$@" $SERVERS) || return
  echo "${problems:-OK: of $SERVERS, one is the master and accepted a write, and the others follow it with their links up. Their data was not compared.}"
  [ -z "$problems" ]
}

# require_healthy CHECK...: refuse unless that check passes.
require_healthy() { "$@" || refuse "fix these problems first. Nothing has changed."; }

# has_writes_of MASTER REPLICA: the master has the replica's replication history, up to the replica's offset.
has_writes_of() {
  local CLI_LIMIT=5 offset history
  offset=$(info_field "$2" master_repl_offset) && history=$(info_field "$2" master_replid) || return
  has_field "$1" master_replid "$history" > /dev/null ||
    { has_field "$1" master_replid2 "$history" > /dev/null && ((offset < $(info_field "$1" second_repl_offset))); }
}

# describe_server NODE: print its number of keys and its offset.
describe_server() {
  local keys
  keys=$(count_keys "${1:?}") && echo "$1 has $keys keys, at offset $(CLI_LIMIT=5 info_field "$1" master_repl_offset)"
}

# require_replica_data NODE: describe a replica, and refuse one that is empty because it never finished a sync.
require_replica_data() {
  require_address "${1-}" && describe_server "$1" || return
  [ "$(count_keys "$1")" != 0 ] || ! has_field "$1" master_link_down_since_seconds -1 > /dev/null ||
    refuse "$1 never finished a sync. Promote another replica, or restore a backup. Nothing has changed."
}

# repoint REPLICA MASTER [discard]: make a replica follow another server, also after a restart.
# Destroys: the replica's data, in a full sync. The master must have all its writes, unless you say discard, which takes a safety copy.
repoint() {
  local CLI_LIMIT=5 keys master_keys
  require_servers "${1-}" "${2-}" || return
  is_master "$2" || refuse "$2 must be a running master. Nothing has changed." || return
  is_replica "$1" || refuse "$1 must be a running replica. If it is a master, see \"Two masters\"." || return
  keys=$(count_keys "$1") && master_keys=$(count_keys "$2") || return
  if ((keys == 0)) || has_writes_of "$2" "$1"; then
    echo "$2 ($master_keys keys) has every write of $1 ($keys keys)."
  elif [ "${3-}" = discard ]; then
    safety_copy "$1" || return
    echo "Replacing the $keys keys of $1 with the $master_keys of $2."
    [ "$SAFETY_COPY" ] || echo "There is no way back."
  else
    refuse "$1 ($keys keys) may have writes that $2 ($master_keys keys) lacks. Nothing has changed." \
      "To keep them only in a safety copy, run: repoint $1 $2 discard" || return
  fi
  cli "$1" -e REPLICAOF "${2%:*}" "${2##*:}" > /dev/null && cli "$1" -e CONFIG REWRITE > /dev/null &&
    echo "$1 follows $2 now, also after a restart."
}

# rejoin_as_replica MASTER: start this host's stopped server as a replica.
# Destroys: this host's data, in a full sync. BEFORE is its safety copy.
rejoin_as_replica() {
  local CLI_LIMIT=5 node
  node=$(own_server) && require_servers "${1-}" && require_own_files || return
  ! server_answers "$node" || refuse "$node is running. Go to the old master's host, and fence it first." || return
  is_master "$1" || refuse "$1 must be a running master. Nothing has changed." || return
  safety_copy "$node" && BEFORE=${SAFETY_COPY:+$SAFETY_COPY/${node/:/-}} &&
    echo "Replacing the data of $node with the $(count_keys "$1") keys of $1." &&
    printf '\nreplicaof %s %s\n' "${1%:*}" "${1##*:}" >> "$CONF" && systemctl enable --now redis-6379 &&
    echo "$node has started as a replica of $1.${BEFORE:+ Its old data is in BEFORE=$BEFORE}"
}

# swap_roles MASTER REPLICA [TIMEOUT_MS]: pause writes until the replica has caught up, and make it the master.
swap_roles() {
  require_masterauth "${1:?}" "${2:?}" && cli "$1" -e FAILOVER TO "${2%:*}" "${2##*:}" TIMEOUT "${3:-5000}" &&
    WAIT_INTERVAL=0.2 wait_until has_field "$1" master_failover_state no-failover &&
    { is_master "$2" || refuse "$2 didn't catch up in time, so $1 is still the master."; }
}
