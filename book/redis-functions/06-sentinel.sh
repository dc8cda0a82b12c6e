# ---- Sentinel ----
# These also use SENTINELS, the addresses of all Sentinels, and S, the one to ask first.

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
    reply=$(sentinel "$node" -e SENTINEL GET-MASTER-ADDR-BY-NAME mymaster 2> /dev/null) &&
      echo "${reply/$'\n'/:}" && return
  done
  return 1
}

# require_all_nodes: refuse unless every server and Sentinel is up.
require_all_nodes() {
  local node
  for node in ${SERVERS-}; do
    server_answers "$node" || refuse "the server $node doesn't answer. Run triage." || return
  done
  for node in ${SENTINELS-}; do
    sentinel_answers "$node" || refuse "the Sentinel $node doesn't answer. Run triage." || return
  done
}

# require_plain_passwords COMMAND: refuse a command that sets a password with which a Sentinel couldn't restart.
require_plain_passwords() {
  local word previous=''
  for word; do
    [[ $word != '>'* && ! ${previous,,} =~ ^(masterauth|requirepass|auth-pass|sentinel-pass)$ ]] ||
      require_plain_password "${word#>}" || return
    previous=$word
  done
}

# servers COMMAND: send a change to every server and save it, or to none if one is down.
servers() {
  local node
  require_plain_passwords "$@" && SENTINELS='' require_all_nodes || return
  for node in ${SERVERS:?}; do cli "$node" -e "$@" && cli "$node" -e CONFIG REWRITE || return; done
}

# sentinels COMMAND: the same for every Sentinel.
sentinels() {
  local node
  require_plain_passwords "$@" && SERVERS='' require_all_nodes || return
  for node in ${SENTINELS:?}; do
    sentinel "$node" -e "$@" && sentinel "$node" -e SENTINEL FLUSHCONFIG || return
  done
}

# set_user NAME RULE...: change a user that the servers and the Sentinels both have.
set_user() { require_all_nodes && servers ACL SETUSER "$@" && sentinels ACL SETUSER "$@"; }

# remove_old_password: leave only PASSWORD to the user that got it in this shell.
# It doesn't touch the other users, because this host may have missed a change of theirs.
remove_old_password() {
  require_all_nodes || return
  [[ " $ADMIN_PASSWORD $SENTINEL_PASSWORD ${APP_PASSWORD-} ${EXPORTER_PASSWORD-} " = *" $PASSWORD "* ]] ||
    refuse "no user has got PASSWORD in this shell. Repeat step 2." || return
  [ "$ADMIN_PASSWORD" != "$PASSWORD" ] || servers ACL SETUSER default resetpass ">$PASSWORD" || return
  [ "$SENTINEL_PASSWORD" != "$PASSWORD" ] || sentinels ACL SETUSER default resetpass ">$PASSWORD" || return
  [ "${APP_PASSWORD-}" != "$PASSWORD" ] || set_user app resetpass ">$PASSWORD" || return
  [ "${EXPORTER_PASSWORD-}" != "$PASSWORD" ] || set_user exporter resetpass ">$PASSWORD"
}

# sentinel_problems: print what is wrong with the Sentinels, and then with the servers.
sentinel_problems() {
  local CLI_LIMIT=5 node info reply master='' unseen='' forgetful='' all_up=yes replicas peers
  local status='name=mymaster,status=([a-z]+),address=([^,]+),slaves=([0-9]+),sentinels=([0-9]+)'
  replicas=$(($(wc -w <<< "${SERVERS:?}") - 1)) peers=$(wc -w <<< "${SENTINELS:?}")
  for node in $SENTINELS; do
    info=$(sentinel "$node" INFO sentinel 2>&1 | tr -s '\r\n' ' ')
    if ! [[ $info =~ $status ]]; then
      [[ $info != *sentinel_masters* ]] || info="it doesn't monitor mymaster"
      problem_line "the Sentinel $node is down (${info:-no answer})" "A crash"
      all_up=''
      continue
    fi
    set -- "${BASH_REMATCH[@]:1}"
    [[ $info != *sentinel_tilt:1* ]] || problem_line "the Sentinel $node is in TILT mode" "TILT"
    [ "$1" = ok ] || problem_line "the Sentinel $node can't reach the master $2" "A crash"
    [ "${master:=$2}" = "$2" ] ||
      problem_line "the Sentinels disagree: $node names $2, and another names $master" "Two masters"
    reply=$(sentinel "$node" SENTINEL CKQUORUM mymaster 2>&1)
    case $reply in
      "OK $peers "*) (($3 >= replicas)) || unseen=$node ;;
      OK*) unseen=$node ;;
      *majority*) problem_line "the Sentinel $node reaches no majority, so no replica can be elected" "Lost quorum" ;;
      *) problem_line "the Sentinel $node reaches fewer Sentinels than its quorum" "Change a setting" ;;
    esac
    (($4 >= peers)) || forgetful=$node
    (($3 <= replicas && $4 <= peers)) ||
      problem_line "the Sentinel $node remembers dead nodes: it counts $3 replicas and $4 Sentinels" "Replace a host"
  done
  [ "$all_up" ] || [ -z "$forgetful" ] ||
    problem_line "the Sentinel $forgetful has forgotten a missing one, as after a promotion by hand" "Lost quorum"
  [ -z "$all_up" ] || [ -z "$unseen" ] ||
    problem_line "the Sentinel $unseen doesn't see every node, which is normal for 10 s after a start" "A crash"
  server_problems "$master"
  for node in $SERVERS; do
    reply=$(cli "$node" CONFIG GET replica-priority 2> /dev/null | tail -n 1)
    [[ $reply != [01] || ($reply == 0 && $node == "${NEVER_PROMOTE-}") ]] ||
      problem_line "$node has priority $reply; if that is left over, run: reset_priority $node" "Planned switchover"
  done
  # shellcheck disable=SC2086  # a list of addresses
  leftover_settings $SERVERS
}

# check_sentinel [--upgrading]: judge the Sentinels and their servers.
check_sentinel() {
  local problems
  # shellcheck disable=SC2086  # a list of addresses
  problems=$(sentinel_problems && failover_risks "$@" $SERVERS) || return
  problems=$(redirect_if_quorum_lost <<< "$problems")
  echo "${problems:-OK: the Sentinels $SENTINELS have a quorum, see every node, and agree on the master $(master). It accepted a write, the other servers follow it with their links up, and no temporary setting is left over. Their data was not compared.}"
  [ -z "$problems" ]
}

# sentinels_name NODE: every Sentinel that is up has this master, and none is replacing it.
sentinels_name() {
  local CLI_LIMIT=5 node found=''
  for node in $(live_sentinels); do
    found="$(master "$node") $(sentinel "$node" SENTINEL MASTER mymaster | grep -A1 -x flags | tail -n 1)"
    [ "$found" = "$1 master" ] || { echo "The Sentinel $node has $found"; return 1; }
  done
  [ "$found" ]
}

# master_is_up: the Sentinels agree on a master, and it answers as one.
master_is_up() {
  local CLI_LIMIT=5 node
  node=$(master) && sentinels_name "$node" && is_master "$node"
}

# require_other_master NODE: refuse unless another server is the working master.
require_other_master() {
  { [ "$(master)" != "${1:?}" ] && master_is_up; } ||
    refuse "no server other than $1 is a working master. Wait for the failover, or see \"Lost quorum\"."
}

# preferred SENTINEL: print the healthy replicas that have priority 1 in this Sentinel's view.
preferred() {
  sentinel "$1" SENTINEL REPLICAS mymaster | paste - - | awk '{ field[$1] = $2 }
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

# prefer NODE: make this replica the Sentinels' first choice.
prefer() {
  local CLI_LIMIT=5 node
  has_field "${1:?}" master_link_status up || refuse "$1 must be a replica whose link is up." || return
  for node in ${SERVERS:?}; do
    [ "$node" = "$1" ] || ! has_field "$node" slave_priority 1 &> /dev/null ||
      refuse "$node has priority 1 too. Run: reset_priority $node" || return
  done
  # shellcheck disable=SC2086  # a list of addresses
  require_masterauth $SERVERS && cli "$1" -e CONFIG SET replica-priority 1 && wait_until sentinels_prefer "$1"
}

# sentinels_adopted NODE: every Sentinel that is up sends clients to this server.
sentinels_adopted() {
  local node
  for node in $(live_sentinels); do [ "$(master "$node")" = "$1" ] || return; done
}

# hand_over MASTER REPLICA: swap their roles, and move the Sentinels and the clients along.
hand_over() {
  { sentinel_answers "${S:?}" && sentinels_prefer "${2:?}"; } ||
    refuse "$S must be up, and the Sentinels must prefer $2. Run: prefer $2" || return
  # The pause must stay well below down-after-milliseconds.
  swap_roles "$1" "$2" 3000 && sentinel "$S" -e SENTINEL FAILOVER mymaster &&
    WAIT_INTERVAL=0.2 wait_until sentinels_adopted "$2" &&
    cli "$1" -e CONFIG REWRITE && cli "$1" -e CLIENT KILL TYPE normal
}

# reset_priority NODE: give a server the default priority again, and save that.
reset_priority() { save_setting "${1:?}" replica-priority 100; }

# sees_every_node SENTINEL: it counts exactly the nodes in SERVERS and SENTINELS.
sees_every_node() {
  sentinel "$1" INFO sentinel | tr -d '\r' |
    grep "slaves=$(($(wc -w <<< "$SERVERS") - 1)),sentinels=$(wc -w <<< "$SENTINELS")$"
}

# forget_dead_nodes: reset one Sentinel at a time. It finds only the replicas that follow the master.
forget_dead_nodes() {
  local node
  require_all_nodes && require_healthy replication_works || return
  for node in $SENTINELS; do
    sentinel "$node" -e SENTINEL RESET mymaster && wait_until sees_every_node "$node" || return
  done
}

# require_master NODE: refuse unless the Sentinels agree that this server is the master.
# It may be stopped, as after an interrupted restore, if they have no other server to promote.
require_master() {
  local named
  sentinels_name "${1:?}" > /dev/null && return
  named=$(master) || refuse "no Sentinel answers." || return
  [ "$named" = "$1" ] || refuse "$1 is not the Sentinels' working master. They name $named." || return
  sentinels_adopted "$1" || refuse "the Sentinels disagree about the master. Wait, and try again." || return
  require_stopped_replicas "$1" 2> /dev/null ||
    refuse "the Sentinels can't reach their master $1, or are replacing it. See \"A crash\"."
}

# require_stopped_replicas MASTER: refuse while the Sentinels have another server to promote.
require_stopped_replicas() {
  local node
  for node in ${SERVERS:?}; do
    [ "$node" = "$1" ] || ! server_answers "$node" || refuse "stop the replica $node first." || return
  done
}

# upgrade_host NODE: upgrade this host's replica, and then its Sentinel.
upgrade_host() {
  can_upgrade "$1" && require_all_nodes && upgrade_server "$1" && systemctl restart redis-26379 || return
  local node
  for node in ${SENTINELS:?}; do
    [ "$node" != "${1%:*}:26379" ] || { wait_until sentinel_answers "$node" && check_new_version "$node"; } || return
  done
}
