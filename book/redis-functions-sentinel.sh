
# ---- A master and its replicas ----
# These use SERVERS, the addresses of all servers, and DIR and CONF, the paths of this host's.

# server_answers NODE: the server is up, even if it is still loading.
server_answers() { CLI_LIMIT=5 info_field "$1" run_id &> /dev/null; }

# problem_line WHAT TITLE: print one finding of a check, with the runbook that fixes it.
problem_line() { echo "PROBLEM: $1. See \"$2\"."; }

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

# check_replication: judge servers that have no Sentinels.
check_replication() {
  local problems
  problems=$(server_problems) || return
  echo "${problems:-OK: one master accepts writes, and every other server follows it}"
  [ -z "$problems" ]
}

# require_healthy CHECK: refuse unless that check passes.
require_healthy() { "$1" || refuse "fix these problems first. Nothing has changed."; }

# repoint REPLICA MASTER: make a server follow another, also after a restart.
repoint() { cli "${1:?}" -e REPLICAOF "${2%:*}" "${2##*:}" && cli "$1" -e CONFIG REWRITE; }

# swap_roles MASTER REPLICA [TIMEOUT_MS]: pause writes until the replica has caught up, and make it the master.
swap_roles() {
  cli "${1:?}" -e FAILOVER TO "${2%:*}" "${2##*:}" TIMEOUT "${3:-5000}" &&
    WAIT_INTERVAL=0.2 wait_until has_field "$1" master_failover_state no-failover &&
    { is_master "$2" || refuse "$2 didn't catch up in time, so $1 is still the master."; }
}

# spare_is_loaded FOLDER: the spare server in this folder has loaded its data.
spare_is_loaded() { "$CLI" -s "$1/socket" -e DBSIZE; }

# start_spare FOLDER OPTION...: load a folder's data into a server that has no port.
start_spare() {
  "$SERVER" --port 0 --unixsocket "${1:?}/socket" --dir "$1" --pidfile "$1/pid" \
    --logfile "$1/log" --save '' --daemonize yes "${@:2}" &&
    WAIT_INTERVAL=0.2 wait_until spare_is_loaded "$1"
}

# aof_to_snapshot FOLDER: write FOLDER/dump.rdb from the folder's AOF, if it has one.
aof_to_snapshot() {
  [ -d "${1:?}/appendonlydir" ] || { ls "$1/dump.rdb"; return; }
  start_spare "$1" --appendonly yes && "$CLI" -s "$1/socket" -e SHUTDOWN SAVE
}

# require_backup FILE: refuse unless the installed version can read this snapshot.
require_backup() {
  "${CLI%cli}check-rdb" "${1:?}" > /dev/null ||
    refuse "${CLI%cli}check-rdb rejects $1. It is missing, damaged, or from a newer version."
}

# can_restore NODE FILE: refuse unless this host's server would keep the restored data.
can_restore() {
  if CLI_LIMIT=5 is_replica "${1:?}" &> /dev/null || grep -qE '^(replicaof|slaveof) ' "${CONF:?}"; then
    refuse "$1 is a replica, or $CONF makes it one, so it would discard the backup. Restore on the master."
  else
    require_backup "$2"
  fi
}

# replace_data FILE: stop this host's server, and give it a snapshot. BEFORE gets its old files.
replace_data() {
  local target=dump.rdb
  # With an AOF, Redis ignores dump.rdb, so the snapshot has to become the AOF.
  if grep -q '^appendonly yes' "${CONF:?}"; then target=appendonly.aof; fi
  install -m 600 -o redis -g redis "${1:?}" "${DIR:?}/restoring" &&
    systemctl stop redis-6379 &&
    BEFORE=$(mktemp -d "$DIR/before-restore-XXXX") &&
    find "$DIR" -maxdepth 1 \( -name 'appendonly*' -o -name dump.rdb \) -exec mv -t "$BEFORE" {} + &&
    mv "$DIR/restoring" "$DIR/$target" &&
    echo "The old data is in BEFORE=$BEFORE"
}

# list_keys CLIENT...: print the database and name of every key that a redis-cli command reaches.
list_keys() (
  set -o pipefail
  databases=$("$@" INFO keyspace | sed -n 's/^db\([0-9]*\):.*/\1/p') || exit
  for db in $databases; do "$@" -n "$db" --scan | sed "/^runbook:check$/d; s/^/$db /" || exit; done | LC_ALL=C sort -u
)

# compare_with_backup NODE FILE: fail if the server lacks a key of the snapshot.
compare_with_backup() {
  local folder missing others
  # The server comes first, so that a key that expires meanwhile doesn't count as missing.
  folder=$(mktemp -d) && list_keys cli "${1:?}" > "$folder/server" &&
    ln -s "$(realpath "${2:?}")" "$folder/dump.rdb" && start_spare "$folder" > /dev/null || return
  list_keys "$CLI" -s "$folder/socket" > "$folder/backup" || missing=unknown
  "$CLI" -s "$folder/socket" SHUTDOWN NOSAVE
  [ -z "${missing-}" ] || return
  LC_ALL=C comm -13 "$folder/server" "$folder/backup" > "$folder/missing"
  missing=$(wc -l < "$folder/missing")
  others=$(LC_ALL=C comm -23 "$folder/server" "$folder/backup" | wc -l)
  if ((missing)); then
    problem_line "$1 lacks $missing of the backup's keys, listed in $folder/missing" "Back up and restore"
    return 1
  fi
  echo "OK: $1 has all $(wc -l < "$folder/backup") keys of the backup, and $others others"
  rm -r "$folder"
}

# has_no_fork NODE: the server is writing neither a snapshot nor a new AOF.
has_no_fork() { has_field "$1" rdb_bgsave_in_progress 0 && has_no_rewrite "$1"; }

# save_for_rollback NODE: keep a snapshot of this host's server, and the files that an upgrade changes.
save_for_rollback() {
  local saved=${DIR:?}-before-upgrade file kept_files=("${CONF:?}")
  [ ! -e "$saved" ] || refuse "$saved exists. If it is from an earlier upgrade, move it away." || return
  for file in /etc/redis/26379.conf /etc/redis-admin.sh /etc/systemd/system/redis-{,2}6379.service; do
    [ ! -e "$file" ] || kept_files+=("$file")
  done
  wait_until has_no_fork "${1:?}" && cli "$1" -e BGSAVE &&
    wait_until has_no_fork "$1" && has_field "$1" rdb_last_bgsave_status ok &&
    install -d -m 700 "$saved" && cp "$DIR/dump.rdb" "$saved" && tar -cPf "$saved/files.tar" "${kept_files[@]}"
}

# can_upgrade NODE: refuse unless there is a way back, and the others can do without this server.
can_upgrade() {
  local CLI_LIMIT=5 node
  [ -e "${DIR:?}-before-upgrade/files.tar" ] || refuse "run step 1 on this host first." || return
  type -P "$SERVER" "$CLI" > /dev/null || refuse "install $SERVER and $CLI first." || return
  [ "${SERVERS:?}" != "${1:?}" ] || return 0
  is_replica "$1" || refuse "$1 must be a running replica. Upgrade the master after the switchover." || return
  for node in $SERVERS; do
    [ "$node" = "$1" ] || is_master "$node" > /dev/null || has_field "$node" master_link_status up ||
      refuse "the server $node must be up and in sync first." || return
  done
}

# upgrade_server NODE: name SERVER and CLI in this host's files, and restart its server.
upgrade_server() {
  local file
  can_upgrade "$1" || return
  for file in /etc/systemd/system/redis-{,2}6379.service; do
    [ ! -e "$file" ] || sed -i "s|^ExecStart=[^ ]*|ExecStart=$(type -P "$SERVER")|" "$file" || return
  done
  file=/etc/redis-admin.sh
  [ ! -e "$file" ] || sed -i "s|^SERVER=.*|SERVER=$SERVER CLI=$CLI|" "$file" || return
  systemctl daemon-reload && wait_until has_no_rewrite "$1" && cli "$1" -e SHUTDOWN SAVE &&
    systemctl restart redis-6379 && wait_until is_loaded "$1" &&
    { [ "$SERVERS" = "$1" ] || wait_until is_synced "$1"; } &&
    cli "$1" INFO server | grep -E '^(redis|valkey)_version'
}

# roll_back: put back what save_for_rollback kept on this host.
roll_back() {
  local saved=${DIR:?}-before-upgrade node
  [ -e "$saved/files.tar" ] || refuse "$saved has no files from before the upgrade." || return
  require_backup "$saved/dump.rdb" || return
  for node in ${SERVERS:?}; do
    ! server_answers "$node" || refuse "stop the server $node first." || return
  done
  for node in ${SENTINELS-}; do
    ! sentinel_answers "$node" || refuse "stop the Sentinel $node first." || return
  done
  tar -xPf "$saved/files.tar" && systemctl daemon-reload && replace_data "$saved/dump.rdb"
}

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
    server_answers "$node" || refuse "the server $node doesn't answer. Start it first." || return
  done
  for node in ${SENTINELS-}; do
    sentinel_answers "$node" || refuse "the Sentinel $node doesn't answer. Start it first." || return
  done
}

# servers COMMAND: send a change to every server and save it, or to none if one is down.
servers() {
  local node
  SENTINELS='' require_all_nodes || return
  for node in ${SERVERS:?}; do cli "$node" -e "$@" && cli "$node" -e CONFIG REWRITE || return; done
}

# sentinels COMMAND: the same for every Sentinel.
sentinels() {
  local node
  SERVERS='' require_all_nodes || return
  for node in ${SENTINELS:?}; do
    sentinel "$node" -e "$@" && sentinel "$node" -e SENTINEL FLUSHCONFIG || return
  done
}

# set_user NAME RULE...: change a user that the servers and the Sentinels both have.
set_user() { require_all_nodes && servers ACL SETUSER "$@" && sentinels ACL SETUSER "$@"; }

# sentinel_problems: print what is wrong with the Sentinels, and then with the servers.
sentinel_problems() {
  local CLI_LIMIT=5 node info reply master='' unseen='' all_up=yes replicas peers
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
      *majority*) problem_line "the Sentinel $node reaches no majority" "Lost quorum" ;;
      *) problem_line "the Sentinel $node reaches fewer Sentinels than its quorum" "Change a setting" ;;
    esac
    (($3 <= replicas && $4 <= peers)) ||
      problem_line "the Sentinel $node remembers dead nodes: it counts $3 replicas and $4 Sentinels" "Replace a host"
  done
  [ -z "$all_up" ] || [ -z "$unseen" ] ||
    problem_line "the Sentinel $unseen doesn't see every node, which is normal for 10 s after a start" "A crash"
  server_problems "$master"
  for node in $SERVERS; do
    reply=$(cli "$node" CONFIG GET replica-priority 2> /dev/null | tail -n 1)
    [[ $reply != [01] || ($reply == 0 && $node == "${NEVER_PROMOTE-}") ]] ||
      problem_line "$node has priority $reply; if that is left over, run: reset_priority $node" "Planned switchover"
  done
}

# check_sentinel: judge the Sentinels and their servers.
check_sentinel() {
  local problems
  problems=$(sentinel_problems) || return
  echo "${problems:-OK: all nodes are up and agree, and the master $(master) accepts writes}"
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

# master_accepts_writes: the Sentinels agree on a master, and a write to it succeeds.
master_accepts_writes() { master_is_up && accepts_writes "$(master)"; }

# master_is_not NODE: the Sentinel S names another master.
master_is_not() { local node; node=$(master) && [ "$node" != "$1" ]; }

# require_other_master NODE: refuse unless another server is the working master.
require_other_master() {
  { master_is_not "${1:?}" && master_is_up; } ||
    refuse "no server other than $1 is a working master. Wait for the failover, or see \"Lost quorum\"."
}

# require_lost_master: refuse unless the Sentinel S sees the master as down.
require_lost_master() {
  CLI_LIMIT=5 sentinel "${S:?}" INFO sentinel | grep 'status=[so]down' ||
    refuse "the Sentinel $S doesn't report the master as down."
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
  cli "$1" -e CONFIG SET replica-priority 1 && wait_until sentinels_prefer "$1"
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
reset_priority() { cli "${1:?}" -e CONFIG SET replica-priority 100 && cli "$1" -e CONFIG REWRITE; }

# sees_every_node SENTINEL: it counts exactly the nodes in SERVERS and SENTINELS.
sees_every_node() {
  sentinel "$1" INFO sentinel | tr -d '\r' |
    grep "slaves=$(($(wc -w <<< "$SERVERS") - 1)),sentinels=$(wc -w <<< "$SENTINELS")$"
}

# forget_dead_nodes: reset one Sentinel at a time. It finds only the replicas that follow the master.
forget_dead_nodes() {
  local node
  require_all_nodes && require_healthy check_replication || return
  for node in $SENTINELS; do
    sentinel "$node" -e SENTINEL RESET mymaster && wait_until sees_every_node "$node" || return
  done
}

# require_master NODE: refuse unless the Sentinels agree that this server is the master.
require_master() {
  sentinels_name "${1:?}" || refuse "$1 is not the Sentinels' working master. They name $(master)."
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
  can_upgrade "$1" && require_all_nodes && upgrade_server "$1" && systemctl restart redis-26379
}
