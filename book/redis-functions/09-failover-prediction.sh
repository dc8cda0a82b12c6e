# ---- Would a failover succeed? ----
# These assume that all nodes are healthy, so a check calls them only if it has found no other problem.
# A loss is a pattern for the addresses that fail together: one node's, or HOST:* for a whole host.

# is_rehearsal NODE...: all nodes share one loopback address, so nobody expects them to survive their host.
is_rehearsal() { [[ $(printf '%s\n' "${@%:*}" | sort -u) =~ ^(127\.[0-9.]+|localhost)$ ]]; }

# losses MASTER NODE...: print the ways to lose this master.
losses() { echo "$1"; is_rehearsal "$@" || echo "${1%:*}:*"; }

# survivors LOSS NODE...: print the nodes that are left.
survivors() {
  local node
  # shellcheck disable=SC2053  # a loss is a pattern
  for node in "${@:2}"; do [[ $node = $1 ]] || echo "$node"; done
}

# loss_problem LOSS CONSEQUENCE: report what would keep a failover from succeeding.
loss_problem() {
  local lost=$1
  [[ $lost != *'*' ]] || lost="the host ${lost%:*}"
  problem_line "if $lost failed, $2" "A failover would fail"
}

# losses_survived NODE...: print what a prediction without problems has shown.
losses_survived() {
  if is_rehearsal "$@"; then
    echo "If a master's process failed, a replica would take over and accept writes. All nodes are on this host, so its loss wasn't checked."
  else
    echo "If a master or its host failed, a replica would take over and accept writes."
  fi
}

# write_obstacle NODE COUNT: print why this replica would refuse writes as a master with so many replicas.
write_obstacle() {
  local info needed reply
  reply=$(cli "$1" PING 2>&1) || true
  [ "$reply" = PONG ] || { echo "it answers ${reply%% *}"; return; }
  info=$(cli "$1" INFO | tr -d '\r')
  # This field exists only while min-replicas-to-write is in force.
  if [[ $info = *min_slaves_good_slaves:* ]]; then
    needed=$(setting "$1" min-replicas-to-write)
    [[ $needed && $needed -le $2 ]] ||
      { echo "it has min-replicas-to-write ${needed:-above 0}, and the replicas left to follow it are $2"; return; }
  fi
  # A replica ignores its maxmemory until it's promoted.
  awk -F: '{ field[$1] = $2 } /^db[0-9]+:.*,expires=[1-9]/ { has_ttl = 1 } END {
    can_evict = field["maxmemory_policy"] ~ /^allkeys/ || (field["maxmemory_policy"] ~ /^volatile/ && has_ttl)
    if (!can_evict && field["maxmemory"] > 0 && field["used_memory"] - field["mem_not_counted_for_evict"] > field["maxmemory"] + 0)
      print "it is over its maxmemory, and can evict nothing" }' <<< "$info"
}

# timeouts_note SETTING: name the voter with the longest timeout in the caller's `timeout_of`, if they differ.
timeouts_note() {
  local node
  for node in "${!timeout_of[@]}"; do echo "${timeout_of[$node]:-0} $node"; done | sort -n | awk -v name="$1" '
    NR == 1 { shortest = $1 } { longest = $1; node = $2 }
    END { if (longest != shortest) print "NOTE: " node " has " name " " longest ", and another has " shortest ". A failover may wait for the longer one." }'
}

# ---- With Sentinel ----

# predict_sentinel_failover: print why the Sentinels couldn't replace the master, and a note for each replica that they pass over.
predict_sentinel_failover() {
  local CLI_LIMIT=5 master node watcher loss found='' replicas watchers
  local -A priority=() passed_over=() refusal=() abstention=() timeout_of=()
  master=$(master) || { problem_line "no Sentinel names a master" "A crash"; return; }
  read -ra watchers <<< "$SENTINELS"
  # shellcheck disable=SC2086  # a list of addresses
  mapfile -t replicas < <(survivors "$master" $SERVERS)
  for node in "${replicas[@]}"; do
    # The server's own value counts, because the Sentinels read it again before they choose.
    priority[$node]=$(info_field "$node" slave_priority) || priority[$node]=0
    refusal[$node]=$(promotion_obstacle "$node")
    for watcher in "${watchers[@]}"; do passed_over[$watcher $node]=$(selection_obstacle "$watcher" "$node"); done
  done
  for watcher in "${watchers[@]}"; do
    ((${#watchers[@]} == 1)) || abstention[$watcher]=$(denied_to_sentinels sentinel "$watcher" 'SENTINEL IS-MASTER-DOWN-BY-ADDR 0 0 0 0')
    timeout_of[$watcher]=$(master_field "$watcher" down-after-milliseconds)
  done
  while [ -z "$found" ] && read -r loss; do
    found=$(sentinel_loss_problems "$loss" | awk '!seen[$0]++')
  done <<< "$(losses "$master" "${replicas[@]}" "${watchers[@]}")"
  [ -z "$found" ] || { echo "$found"; return; }
  for node in "${replicas[@]}"; do
    for watcher in "${watchers[@]}"; do
      found=${passed_over[$watcher $node]:-${refusal[$node]}}
      [ -z "$found" ] || { echo "NOTE: $node couldn't take over or follow a new master, because $found."; break; }
    done
  done
  timeouts_note down-after-milliseconds
}

# sentinel_loss_problems LOSS: judge the election, and then each possible leader's choice. Needs the caller's variables.
sentinel_loss_problems() {
  local voters count watcher other quorum votes silent has_leader='' why=''
  mapfile -t voters < <(survivors "$1" "${watchers[@]}")
  count=${#voters[@]}
  # A rehearsal stands for several hosts, where one Sentinel fails together with the master.
  if ((count > 1)) && is_rehearsal "$master" "${replicas[@]}" "${watchers[@]}"; then count=$((count - 1)); fi
  ((count * 2 > ${#watchers[@]})) ||
    { loss_problem "$1" "only $count of ${#watchers[@]} Sentinels could be counted on, which is no majority"; return; }
  for watcher in "${voters[@]}"; do
    quorum=$(master_field "$watcher" quorum)
    # It takes down-after-milliseconds to flag a Sentinel that rejects the others' password.
    mapfile -t silent < <(sentinel "$watcher" SENTINEL SENTINELS "$MASTER_NAME" | paste - - | awk '{ field[$1] = $2 }
      $1 == "last-ok-ping-reply" && $2 > 5000 { print field["ip"] ":" field["port"] }')
    votes=$((count - $(survivors "$1" "${silent[@]}" | wc -l)))
    ((votes == count)) || why="the Sentinels that are left get no valid reply from each other, so they couldn't elect a leader"
    for other in "${voters[@]}"; do
      [[ $other != "$watcher" && ${abstention[$other]-} && " ${silent[*]} " != *" $other "* ]] || continue
      votes=$((votes - 1)) why="the vote of the Sentinel $other couldn't be counted on, because ${abstention[$other]}"
    done
    ((votes >= ${quorum:-votes + 1} && votes * 2 > ${#watchers[@]})) || continue
    has_leader=yes
    choice_problems "$1" "$watcher"
  done
  [ "$has_leader" ] ||
    loss_problem "$1" "${why:-only $count of ${#watchers[@]} Sentinels could be counted on, which is less than their quorum}"
}

# choice_problems LOSS SENTINEL: judge the replicas that this Sentinel may choose. Needs the caller's variables.
choice_problems() {
  local node why reasons='' best=0 chosen=() followers=0
  for node in $(survivors "$1" "${replicas[@]}"); do
    why=${passed_over[$2 $node]}
    [[ $why || ${refusal[$node]} ]] || followers=$((followers + 1))
    [ "${priority[$node]}" != 0 ] || why='it has replica-priority 0'
    if [ "$why" ]; then
      reasons+="; not $node, because $why"
    elif ((best == 0 || priority[$node] < best)); then
      best=${priority[$node]} chosen=("$node")
    elif ((priority[$node] == best)); then
      chosen+=("$node")   # The offset decides a tie, so either may win.
    fi
  done
  ((best > 0)) || loss_problem "$1" "no replica could be promoted${reasons:-, because none would be left}"
  for node in "${chosen[@]}"; do
    [ -z "${refusal[$node]}" ] ||
      { loss_problem "$1" "the Sentinels could choose $node, and may fail to promote it, because ${refusal[$node]}"; continue; }
    why=$(write_obstacle "$node" $((followers - 1)))
    [ -z "$why" ] || loss_problem "$1" "$node could take over and refuse writes, because $why"
  done
}

# selection_obstacle SENTINEL NODE: print why this Sentinel passes over a replica. The limits are those of sentinelSelectSlave in sentinel.c.
selection_obstacle() {
  local id
  # The Sentinels hide such a replica from us, but not from themselves, so promotion_obstacle reports it.
  ! has_field "$2" replica_announced 0 > /dev/null || return 0
  id=$(info_field "$2" run_id) || id=unknown
  sentinel "$1" SENTINEL REPLICAS "$MASTER_NAME" | paste - - | awk -v node="$2" -v id="$id" '
    BEGIN { why = "a Sentinel does not reach it at the address that it announces" }
    { field[$1] = $2 }
    $1 != "slave-priority" || (field["runid"] != id && field["name"] != node) { next }
    field["flags"] != "slave" { why = "a Sentinel flags it " field["flags"]; next }
    field["last-ok-ping-reply"] > 5000 { why = "a Sentinel gets no valid reply to PING"; next }
    field["runid"] != id || field["info-refresh"] > 30000 { why = "a Sentinel gets no reply to INFO"; next }
    { why = ""; exit }
    END { if (why) print why }'
}

# promotion_obstacle NODE: print why the Sentinels' commands would fail on this replica.
promotion_obstacle() {
  ! has_field "$1" replica_announced 0 > /dev/null || { echo "replica-announced no hides what they know about it"; return; }
  # The last five are one transaction, which fails as a whole.
  denied_to_sentinels cli "$1" PING INFO MULTI 'SLAVEOF NO ONE' 'CONFIG REWRITE' 'CLIENT KILL TYPE normal' EXEC
}

# denied_to_sentinels cli|sentinel NODE COMMAND...: print why the Sentinels that are connected to a node may be unable to run these.
denied_to_sentinels() {
  local client=$1 node=$2 clients users user command
  local blind="this shell's user needs +client|list +acl|dryrun there to see what the Sentinels may do"
  clients=$("$client" "$node" CLIENT LIST 2>&1) || true
  [[ $clients != NOPERM* ]] || { echo "$blind"; return; }
  users=$(sed -n 's/.* name=sentinel-[0-9a-f]*-cmd .* user=\([^ ]*\).*/\1/p' <<< "$clients" | sort -u)
  [ "$users" ] || { echo "its CLIENT LIST shows no Sentinel; check their password, and that they may run CLIENT SETNAME"; return; }
  for user in $users; do
    for command in "${@:3}"; do
      # shellcheck disable=SC2086  # the words of a command
      case $("$client" "$node" ACL DRYRUN "$user" $command 2>&1) in
        NOPERM*) echo "$blind"; return ;;
        *'no permissions'* | *'not found'*) echo "the Sentinels' user $user can't run ${command%% 0*} there"; return ;;
      esac
    done
  done
}

# ---- With Cluster ----

# predict_cluster_failover: print why a master with slots couldn't be replaced.
predict_cluster_failover() {
  local CLI_LIMIT=5 id address flags master ranges other link loss found slot_masters=()
  local -A id_at=() replicas_of=() seen_as=() flags_of=() is_judged=() timeout_of=()
  while read -r id address _ master _ ranges; do
    id_at[$address]=$id replicas_of[$master]+=" $address"
    [[ $ranges != [0-9]* ]] || { slot_masters+=("$address"); timeout_of[$address]=$(setting "$address" cluster-node-timeout); }
    # Each node's own view counts, because a vote is asked for and given over the bus.
    while read -r other _ flags master _ _ _ link _; do
      [[ $flags != myself* ]] || flags_of[$address]=$flags
      [[ $flags = *,fail* || $link != connected ]] || seen_as[$id $other]=$master
    done <<< "$(cli "$address" CLUSTER NODES)"
  done <<< "$(cluster_members)"
  ((${#slot_masters[@]})) || { problem_line "$SEED_NODE lists no master with slots" "A crash"; return; }
  for address in "${slot_masters[@]}"; do
    found=''
    while [ -z "$found" ] && read -r loss; do
      found=$(cluster_loss_problems "$loss" "$address")
    done <<< "$(losses "$address" "${!id_at[@]}")"
    [[ -z $found || ${is_judged[$found]-} ]] || { echo "$found"; is_judged[$found]=yes; }
  done
  ((${#is_judged[@]})) || timeouts_note cluster-node-timeout
}

# cluster_loss_problems LOSS MASTER: judge as clusterHandleSlaveFailover does in Redis's source. Needs the caller's variables.
cluster_loss_problems() {
  local id=${id_at[$2]} voters left node voter votes delay why reasons='' has_successor=''
  mapfile -t voters < <(survivors "$1" "${slot_masters[@]}")
  ((${#voters[@]} * 2 > ${#slot_masters[@]})) ||
    { loss_problem "$1" "only ${#voters[@]} of ${#slot_masters[@]} masters would be left to vote, which is no majority"; return; }
  # The master counts as failed when the last voter that a majority needs has timed out.
  delay=$(for voter in "${voters[@]}"; do echo "${timeout_of[$voter]:-0}"; done | sort -n | sed -n "$((${#slot_masters[@]} / 2 + 1))p")
  # shellcheck disable=SC2086  # a list of addresses
  mapfile -t left < <(survivors "$1" ${replicas_of[$id]-})
  for node in "${left[@]}"; do
    votes=0
    for voter in "${voters[@]}"; do
      [[ ${seen_as[${id_at[$voter]} ${id_at[$node]}]-} != "$id" || -z ${seen_as[${id_at[$node]} ${id_at[$voter]}]-} ]] ||
        votes=$((votes + 1))
    done
    if [[ ${flags_of[$node]-} = *nofailover* ]]; then
      reasons+="; not $node, because it has cluster-replica-no-failover yes"
    elif ((votes * 2 <= ${#slot_masters[@]})); then
      reasons+="; not $node, because only $votes of the voting masters know and reach it"
    elif is_too_stale "$node" "$delay"; then
      reasons+="; not $node, because its data would be too old after a voter's cluster-node-timeout of $delay ms"
    else
      has_successor=yes why=$(write_obstacle "$node" $((${#left[@]} - 1)))
      [ -z "$why" ] || loss_problem "$1" "$node could take over and refuse writes, because $why"
    fi
  done
  [ "$has_successor" ] || loss_problem "$1" "no replica could replace $2${reasons:-, because none would be left}"
}

# is_too_stale NODE DELAY: this replica would give up if the masters took so many milliseconds to flag its own.
is_too_stale() {
  local timeout factor period
  timeout=$(setting "$1" cluster-node-timeout) factor=$(setting "$1" cluster-replica-validity-factor)
  period=$(setting "$1" repl-ping-replica-period)
  # A voter's timeout starts with its next PING, up to half a timeout after the loss.
  ((factor > 0 && $2 * 3 / 2 - timeout > period * 1000 + timeout * factor))
}
