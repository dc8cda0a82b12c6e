# ---- Sentinel ----
# These also use SENTINELS, the addresses of all Sentinels, S, the one to ask first, and MASTER_NAME.

# sentinel_answers SENTINEL: the Sentinel is up.
sentinel_answers() { CLI_LIMIT=5 sentinel "$1" -e PING &> /dev/null; }

# live_sentinels: print the Sentinels that are up.
live_sentinels() {
  local node
  for node in ${SENTINELS:?}; do ! sentinel_answers "$node" || echo "$node"; done
}

# master [SENTINEL]: print the master's address, according to the first Sentinel that answers.
master() {
  local CLI_LIMIT=5 node reply
  for node in ${1:-${S-} $SENTINELS}; do
    reply=$(sentinel "$node" -e SENTINEL GET-MASTER-ADDR-BY-NAME "$MASTER_NAME" 2> /dev/null) &&
      echo "${reply/$'\n'/:}" && return
  done
  return 1
}

# master_field SENTINEL NAME: print one field of SENTINEL MASTER.
master_field() { sentinel "$1" SENTINEL MASTER "$MASTER_NAME" | paste - - | awk -v name="$2" '$1 == name { print $2 }'; }

# setting NODE NAME: print one of a server's settings, or nothing if it doesn't answer.
setting() { cli "$1" CONFIG GET "$2" 2> /dev/null | sed -n 2p || true; }

# sentinel_problems: print what is wrong with the Sentinels, and then with the servers.
sentinel_problems() {
  local CLI_LIMIT=5 node info reply master='' unseen='' all_up=yes priorities='' replicas peers
  local status=',status=([a-z]+),address=([^,]+),slaves=([0-9]+),sentinels=([0-9]+)'
  replicas=$(($(wc -w <<< "${SERVERS:?}") - 1)) peers=$(wc -w <<< "${SENTINELS:?}")
  for node in $SENTINELS; do
    info=$(sentinel "$node" INFO sentinel 2>&1 | tr -s '\r\n' ' ')
    if ! [[ $info =~ :name="$MASTER_NAME"$status ]]; then
      [[ $info != *sentinel_masters* ]] || info="it doesn't monitor $MASTER_NAME; set MASTER_NAME if yours has another name"
      problem_line "the Sentinel $node is down (${info:-no answer})" "A crash"
      all_up=''
      continue
    fi
    set -- "${BASH_REMATCH[@]:1}"
    [[ $info != *sentinel_tilt:1* ]] || problem_line "the Sentinel $node is in TILT mode" "TILT"
    [ "$1" = ok ] || problem_line "the Sentinel $node can't reach the master $2" "A crash"
    [ "${master:=$2}" = "$2" ] ||
      problem_line "the Sentinels disagree: $node names $2, and another names $master" "Two masters"
    reply=$(sentinel "$node" SENTINEL CKQUORUM "$MASTER_NAME" 2>&1)
    case $reply in
      "OK $peers "*) (($3 >= replicas)) || unseen=$node ;;
      OK*) unseen=$node ;;
      *majority*) problem_line "the Sentinel $node reaches no majority, so no replica can be elected" "Lost quorum" ;;
      *) problem_line "the Sentinel $node reaches fewer Sentinels than its quorum" "Change a setting" ;;
    esac
    (($3 <= replicas && $4 <= peers)) ||
      problem_line "the Sentinel $node remembers dead nodes: it counts $3 replicas and $4 Sentinels" "Replace a host"
  done
  [ -z "$all_up" ] || [ -z "$unseen" ] ||
    problem_line "the Sentinel $unseen doesn't see every node, which is normal for 10 s after a start" "A crash"
  server_problems "$master"
  for node in $SERVERS; do
    reply=$(setting "$node" replica-priority)
    [ "$reply" != 1 ] || problem_line "$node has replica-priority 1, as during a switchover" "Planned switchover"
    [ "$node" = "$master" ] || priorities+=$reply
    # The master's own value shows in the test write.
    reply=$(setting "$node" min-replicas-to-write)
    [[ $node = "$master" || ! $reply =~ ^[0-9]+$ ]] || ((reply <= replicas)) ||
      problem_line "$node has min-replicas-to-write $reply, so as the master it would refuse every write" "Change a setting"
  done
  [[ ! $priorities =~ ^0+$ ]] ||
    problem_line "every replica that answers has replica-priority 0, so none can be promoted" "Change a setting"
}

# check_sentinel [--upgrading] [--switching]: judge the Sentinels and their servers, and whether a failover would succeed.
check_sentinel() {
  local problems prediction='' verdict="A failover wasn't checked."
  # shellcheck disable=SC2086  # a list of addresses
  problems=$(sentinel_problems && failover_risks "$@" $SERVERS) || return
  [ -z "$problems" ] || { redirect_if_quorum_lost <<< "$problems"; return 1; }
  if [[ $* != *--switching* ]]; then
    prediction=$(predict_sentinel_failover) || return
    # shellcheck disable=SC2086  # lists of addresses
    verdict=$(losses_survived $SERVERS $SENTINELS)
  fi
  [ -z "$prediction" ] || echo "$prediction"
  [[ $prediction != PROBLEM* ]] || return 1
  echo "OK: the Sentinels $SENTINELS have a quorum, and agree on the master $(master). It accepts writes," \
    "and the other servers follow it with their links up. $verdict The data was not compared."
}

# sentinels_name NODE: every Sentinel that is up has this master, and none is replacing it.
sentinels_name() {
  local CLI_LIMIT=5 node found=''
  for node in $(live_sentinels); do
    found="$(master "$node") $(master_field "$node" flags)"
    [ "$found" = "$1 master" ] || { echo "The Sentinel $node has $found"; return 1; }
  done
  [ "$found" ]
}

# master_is_up: the Sentinels agree on a master, and it answers as one.
master_is_up() {
  local CLI_LIMIT=5 node
  node=$(master) && sentinels_name "$node" && is_master "$node"
}

# preferred SENTINEL: print the healthy replicas that have priority 1 in this Sentinel's view.
preferred() {
  sentinel "$1" SENTINEL REPLICAS "$MASTER_NAME" | paste - - | awk '{ field[$1] = $2 }
    $1 == "slave-priority" && $2 == 1 && field["flags"] == "slave" { print field["name"] }'
}

# sentinels_prefer NODE: every Sentinel that is up would promote this replica.
sentinels_prefer() {
  local CLI_LIMIT=5 node found=''
  for node in $(live_sentinels); do
    found=$(preferred "$node")
    [ "$found" = "$1" ] || { echo "The Sentinel $node prefers: ${found:-no replica}"; return 1; }
  done
  [ "$found" ]
}
