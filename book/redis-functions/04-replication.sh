# ---- A master and its replicas ----
# These use SERVERS, the addresses of all servers.

# server_problems [MASTER]: print what is wrong with the servers. MASTER is the Sentinels' choice.
# It tries no write on the servers in UNWRITABLE, whose reason triage has already found.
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
  [[ " ${UNWRITABLE-} " != *" $master "* ]] || return 0
  reply=$(accepts_writes "$master" 2>&1) && return
  case $reply in
    *NOREPLICAS*) title="A crash" ;;
    *OOM* | *MISCONF* | *READONLY*) title="Rejected commands" ;;
    *) title="Redis is slow" ;;
  esac
  problem_line "a write to $master failed (${reply:-no answer})" "$title"
}

# check_replication [--upgrading]: judge servers that have no Sentinels.
check_replication() {
  local problems
  # shellcheck disable=SC2086  # a list of addresses
  problems=$(server_problems && failover_risks "$@" $SERVERS) || return
  echo "${problems:-OK: of $SERVERS, one is the master and accepts writes, and the others follow it with their links up. Their data was not compared, and nothing here replaces a failed master.}"
  [ -z "$problems" ]
}
