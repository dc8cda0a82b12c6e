# ---- Troubleshoot ----

# triage [NODE...]: print each node's role, a line for each problem, and what was checked. It changes nothing.
# Name the nodes of one Cluster, or one master with its replicas and Sentinels. The default is
# every port that has a file in /etc/redis, on the guide's three hosts.
triage() {
  local CLI_LIMIT=${CLI_LIMIT:-5} examined=("$@") file host node facts problems checked
  echo "Version of the functions: ${REDIS_FUNCTIONS_VERSION-unknown}"
  (($#)) || for host in ${HOST1-} ${HOST2-} ${HOST3-}; do
    for file in /etc/redis/*.conf; do
      [[ ! $file =~ /([0-9]+)\.conf$ ]] || examined+=("$host:${BASH_REMATCH[1]}")
    done
  done
  ((${#examined[@]})) || { refuse "name the nodes, as in: triage 10.0.0.1:6379 10.0.0.2:6379"; return; }
  for node in "${examined[@]}"; do require_address "$node" || return; done
  facts=$(triage_nodes "${examined[@]}")
  fact_lines node
  facts+=$'\n'$(triage_together; triage_deployment; triage_risks)
  grep -q ^PROBLEM <<< "$facts" || facts+=$'\n'$(triage_failover)
  problems=$(awk '/^PROBLEM/ && !seen[$0]++' <<< "$facts" | grep -vFf <(fact_lines explains)) || true
  problems=$(redirect_if_quorum_lost <<< "$problems")
  checked=$(fact_lines checked | awk '!seen[$0]++ { printf "; %s", $0 }')
  checked="which nodes answer ($(fact_lines id | wc -l) of $(fact_lines node | wc -l))$checked."
  grep ^NOTE <<< "$facts" || true
  [ "$problems" ] || { echo "OK: found no problem. Checked $checked"; return; }
  echo "$problems"
  [[ $facts != *'gave no answer in'* ]] || echo 'NOTE: a silent node may only be cut off, and still take writes.' \
    'Run triage on its host before you repair the network. If both sides have a master, see' "$(section "Two masters")."
  echo "Checked $checked"
  return 1
}

# fact_lines WORD: print the rest of each line of `facts` that begins with this word.
# In triage, `explains TEXT` drops the problems that contain TEXT, because a more exact one says the same.
fact_lines() { sed -n "s/^$1 //p" <<< "$facts"; }

# triage_nodes NODE...: print the facts about these nodes, and about those that they name.
triage_nodes() {
  local queue=("$@") ids=() i node facts id kind
  local -A facts_of=() kind_of=() is_done=()
  for ((i = 0; i < ${#queue[@]}; i++)); do
    node=${queue[i]}
    [ -z "${is_done[$node]-}" ] || continue
    is_done[$node]=yes kind=server
    ((10#${node##*:} < 26379)) || kind=sentinel
    facts=$(triage_node "$node" "${kind_of[$node]-$kind}")
    # A node that has two addresses counts once, under the one that the other nodes use.
    id=$(fact_lines id)
    [ "${facts_of[${id:=$node}]-}" ] || ids+=("$id")
    facts_of[$id]=$facts
    while read -r kind node; do queue+=("$node"); kind_of[$node]=$kind; done < <(fact_lines knows)
  done
  for id in "${ids[@]}"; do echo "${facts_of[$id]}"; done
}

# triage_deployment: run the deployment's own check on the nodes in `facts`.
triage_deployment() {
  local SERVERS SENTINELS SEED_NODE S='' check='' problems
  SERVERS=$(fact_lines server | xargs) SENTINELS=$(fact_lines sentinel | xargs)
  SEED_NODE=$(fact_lines cluster | sed -n 1p)
  if [ "$SERVERS" ] && grep -qx 'needs sentinel_problems' <<< "$facts"; then
    check=sentinel_problems
    echo "checked replication and writes; the Sentinels' agreement and quorum, and the priorities"
  elif grep -qx 'needs server_problems' <<< "$facts"; then
    check=server_problems
    echo "checked replication and writes, but no Sentinel's quorum"
  fi
  [ -z "$check" ] || UNWRITABLE=$(fact_lines unwritable | xargs) "$check" ||
    problem_line "$check broke off" "Check the deployment"
  [ "$SEED_NODE" ] || return 0
  echo "checked the Cluster's nodes, slots and replicas"
  if ! problems=$(cluster_problems); then
    grep ^PROBLEM <<< "$problems" || problem_line "cluster_problems broke off" "Check the deployment"
  elif ! grep -q ^unwritable <<< "$facts"; then
    echo "checked writes to 50 slots"
    try_writes || true
  fi
} 2> /dev/null

# triage_risks: report what would break a failover of the nodes in `facts`.
triage_risks() {
  local SENTINELS nodes
  SENTINELS=$(fact_lines sentinel | xargs)
  mapfile -t nodes < <(fact_lines server; fact_lines cluster)
  failover_risks "${nodes[@]}"
  echo "checked the releases, certificates and masterauth"
}

# triage_failover: predict a failover of the healthy nodes in `facts`.
triage_failover() {
  local SERVERS SENTINELS SEED_NODE S='' nodes scope='or its host'
  SERVERS=$(fact_lines server | xargs) SENTINELS=$(fact_lines sentinel | xargs)
  SEED_NODE=$(fact_lines cluster | sed -n 1p)
  if [ "$SEED_NODE" ]; then
    predict_cluster_failover
    mapfile -t nodes < <(nodes)
  elif [ "$SERVERS" ] && grep -qx 'needs sentinel_problems' <<< "$facts"; then
    predict_sentinel_failover
    read -ra nodes <<< "$SERVERS $SENTINELS"
  else
    echo "checked no failover"
    return
  fi
  ! is_rehearsal "${nodes[@]}" || scope='but not of this host'
  echo "checked the loss of a master, $scope"
} 2> /dev/null

# triage_node NODE server|sentinel: print one node's problems, and the facts that the other steps need.
triage_node() {
  local node=$1 ask=cli reply status=0 name value
  local -A field_of=()
  [ "$2" = server ] || ask=sentinel
  reply=$("$ask" "$node" INFO 2>&1) || status=$?
  while IFS=: read -r name value; do
    [[ ! $name =~ ^[A-Za-z0-9_]+$ ]] || field_of[$name]=$value
  done <<< "${reply//$'\r'/}"
  [ -z "${field_of[run_id]-}" ] || echo "id ${field_of[run_id]}"
  if [ "${field_of[sentinel_tilt]-}" ]; then
    triage_sentinel "$node" "${field_of[sentinel_tilt]}" "$reply"
  elif [ "${field_of[role]-}" ]; then
    triage_role "$node"
    triage_writes "$node"
    triage_speed "$node"
    echo "checked the servers' saves, memory and stalls"
  else
    printf '%s\n' "node $node unknown" "$2 $node" "explains  $node is down" "explains reach the master $node."
    triage_silence "$node" "$status" "${reply%%$'\n'*}"
  fi
}

# triage_silence NODE STATUS ERROR: say why a node didn't answer INFO.
triage_silence() {
  case $2:$3 in
    *[Cc]ertificate*) problem_line "$1 has a certificate that is expired or not trusted" "Renew certificates" ;;
    *WRONGPASS* | *NOAUTH*) problem_line "$1 rejects this shell's password" "Change a password" ;;
    *BUSY*) problem_line "$1 is busy with a script" "Redis is slow" ;;
    # With TLS, a full server hangs up without a word, and redis-cli may die of SIGPIPE.
    *"max number of clients"* | *SSL_connect* | *"reset by peer"* | *closed* | 141:*)
      problem_line "$1 hangs up, because it is full, or only one side uses TLS" "Too many clients" ;;
    124:*) problem_line "$1 gave no answer in $CLI_LIMIT s. If its process is alive, see $(section "Redis is slow")" "A crash" ;;
    *)
      problem_line "$1 gives no answer ($3)" "A crash"
      ! was_oom_killed "$1" || problem_line "$1 was killed for lack of memory" "An OOM kill or a failed fork" ;;
  esac
}

# was_oom_killed NODE: the node is on this host, and the kernel killed the last process in its log.
was_oom_killed() {
  local pid
  [ "${1%:*}" = "${ME-}" ] &&
    pid=$(tail -n 100 "/var/log/redis/${1##*:}.log" 2> /dev/null | sed -n 's/^\([0-9]*\):[MSX] .*/\1/p' | tail -n 1) &&
    dmesg 2> /dev/null | grep "Killed process $pid " > /dev/null
}

# triage_sentinel NODE TILT INFO: report a Sentinel's masters. sentinel_problems judges only MASTER_NAME.
triage_sentinel() {
  local name status address watched=''
  while read -r name status address; do
    watched+=", $name is $address"
    if [ "$name" = "$MASTER_NAME" ]; then echo "knows server $address"; continue; fi
    echo "names $1 $name $address"
    [ "$status" = ok ] || problem_line "$1 reports $status for $address" "A crash"
  done < <(sed -n 's/^master[0-9]*:name=\(.*\),status=\(.*\),address=\([^,]*\),.*/\1 \2 \3/p' <<< "$3")
  printf '%s\n' "node $1 sentinel$watched" "sentinel $1"
  if [[ $watched && $watched != *", $MASTER_NAME is "* ]]; then
    [ "$2" = 0 ] || problem_line "the Sentinel $1 is in TILT mode" "TILT"
    return 0
  fi
  echo "needs sentinel_problems"
  for name in REPLICAS SENTINELS; do sentinel "$1" SENTINEL "$name" "$MASTER_NAME" 2> /dev/null; done | awk '
    last == "ip" { ip = $0 }
    last == "port" { port = $0 }
    last == "flags" && /^(slave|sentinel)$/ { print "knows", ($0 == "slave" ? "server" : $0), ip ":" port }
    { last = $0 }'
}

# triage_role NODE: report whom a server follows, or what it is the master of. Needs triage_node's `field_of`.
triage_role() {
  local master=${field_of[master_host]-}:${field_of[master_port]-}
  if [ "${field_of[role]}" = slave ]; then
    echo "node $1 replica of $master, link ${field_of[master_link_status]}"
    [ "${field_of[cluster_enabled]-}" = 1 ] || echo "knows server $master"
  else
    echo "node $1 master, replicas: ${field_of[connected_slaves]}"
    [ "${field_of[loading]}" = 0 ] || unwritable "$1" "has restarted, and is still loading" "A crash"
  fi
  [ "${field_of[cluster_enabled]-}" = 1 ] || { printf '%s\n' "server $1" "needs server_problems"; return; }
  echo "cluster $1"
  cli "$1" CLUSTER NODES 2>&1 | awk -v node="$1" '$3 ~ /myself,master/ {
    for (i = 9; i <= NF; i++) if ($i ~ /^[0-9]/) print "slots", node, $i }'
  [[ $(cli "$1" CLUSTER INFO 2>&1) != *cluster_state:fail* ]] || unwritable "$1" "answers CLUSTERDOWN" "Lost quorum"
}

# unwritable NODE WHY TITLE: report why a server takes no writes, so that triage doesn't also try one.
unwritable() { echo "unwritable $1"; problem_line "$1 $2" "$3"; }

# triage_writes NODE: report failed saves, and full memory. Needs triage_node's `field_of`.
triage_writes() {
  local used=$((field_of[used_memory] - ${field_of[mem_not_counted_for_evict]-0})) policy=${field_of[maxmemory_policy]}
  if [ "${field_of[rdb_last_bgsave_status]}${field_of[aof_last_bgrewrite_status]}${field_of[aof_last_write_status]}" != okokok ]; then
    unwritable "$1" "failed to save$(cli "$1" PING 2>&1 | sed -n 's/.*MISCONF.*/, and answers MISCONF/p')" \
      "An OOM kill or a failed fork"
  fi
  # A cache is always full, so it counts only if it has refused a write.
  if [[ ${field_of[role]} = master && ($policy = noeviction || ($policy = volatile-* && ${field_of[errorstat_OOM]-})) ]] &&
    ((field_of[maxmemory] > 0 && used * 100 >= field_of[maxmemory] * 98)); then
    unwritable "$1" "is at its maxmemory, where writes get OOM" "Rejected commands"
  fi
}

# triage_speed NODE: report stalls of at least SLOW_MS, and paused clients. Needs triage_node's `field_of`.
triage_speed() {
  local found fork_ms=$((field_of[latest_fork_usec] / 1000))
  found=$(slow_commands "$1" 2> /dev/null | sed -n 1p)
  [ -z "$found" ] || problem_line "$1 ran a slow command ($found)" "Redis is slow"
  ((fork_ms < ${SLOW_MS:-100})) || problem_line "$1 stalled for $fork_ms ms in its last fork" "Redis is slow"
  [ "${field_of[aof_delayed_fsync]-0}" = 0 ] ||
    problem_line "$1 has waited for its disk (aof_delayed_fsync:${field_of[aof_delayed_fsync]})" "Redis is slow"
  [ "${field_of[blocked_clients]}" = 0 ] || [ -z "$(paused_clients "$1" 2> /dev/null)" ] ||
    unwritable "$1" "has paused its writes" "Redis is slow"
}

# triage_together: print the second masters in `facts` that the deployment's check can't name.
triage_together() {
  local text
  awk '
    function two(text) { if (!seen[text]++) print text }
    $1 == "names" { if (($3 in named) && named[$3] != $4) two("Sentinels name both " named[$3] " and " $4); else named[$3] = $4 }
    $1 == "slots" {
      last = split($3, range, "-")
      for (slot = range[1] + 0; slot <= range[last] + 0; slot++)
        if (slot in owner) two(owner[slot] " and " $2 " claim the same slots"); else owner[slot] = $2
    }' <<< "$facts" | while read -r text; do
    problem_line "$text" "Two masters"
    echo "explains slots have no master, or two"
  done
}

# slow_commands NODE: print the commands of the last ten minutes that took at least SLOW_MS, slowest first.
slow_commands() {
  local now
  now=$(info_field "$1" server_time_usec) || return
  cli "$1" -2 --json SLOWLOG GET 128 | grep -aoE '\[[0-9]+,[0-9]+,[0-9]+,\["[^"]*"(,"[^"]{0,40})?' | tr -d '["' |
    awk -F, -v now=$((now / 1000000)) -v limit="${SLOW_MS:-100}" 'now - $2 <= 600 && $3 >= limit * 1000 {
      printf "%d ms, %d s ago: %s %s\n", $3 / 1000, now - $2, $4, $5 }' | sort -rn
}

# paused_clients NODE: print the clients that are held up in a command that normally doesn't block.
paused_clients() {
  cli "$1" CLIENT LIST | awk '/ flags=[A-Za-z]*b/ && !/ cmd=(b[lrz]|xread|wait|[a-z]*\.)/ {
    match($0, / cmd=[^ ]*/); print "paused: " $2 substr($0, RSTART, RLENGTH) }'
}

# has_saved NODE: no snapshot is running, and the last one succeeded.
has_saved() { has_field "$1" rdb_bgsave_in_progress 0 && has_field "$1" rdb_last_bgsave_status ok; }

# has_rewritten NODE: no AOF rewrite is running, and the last one succeeded.
has_rewritten() { has_no_rewrite "$1" && has_field "$1" aof_last_bgrewrite_status ok; }

# has_left_tilt SENTINEL: the Sentinel answers, and is not in TILT mode.
has_left_tilt() { ADMIN_USER='' ADMIN_PASSWORD=${SENTINEL_PASSWORD-} has_field "$1" sentinel_tilt 0; }
