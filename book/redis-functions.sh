# shellcheck shell=bash
# redislab's Bash functions, which check a deployment and back it up. They only read.
# Install this file as /etc/redis-functions.sh, and load it with `source`, which changes nothing.
# It is generated from book/redis-functions/ by `python -m book.tools.shell_functions`.

export REDIS_FUNCTIONS_VERSION=3.1.0+b40a039e

# ---- Reach a node ----

: "${SERVER:=redis-server}" "${CLI:=redis-cli}" "${MASTER_NAME:=mymaster}"

# cli HOST:PORT COMMAND: run redis-cli, with the guide's password and TLS if this host has them.
# ADMIN_USER names another user than the default one.
# CLI_LIMIT is the most seconds that it may take, because connecting to a dead host takes minutes.
cli() (
  [ -z "${ADMIN_PASSWORD-}" ] || export REDISCLI_AUTH=$ADMIN_PASSWORD
  options=(-h "${1%:*}" -p "${1##*:}" ${ADMIN_USER:+--user "$ADMIN_USER"})
  [ ! -e /etc/redis/ca.crt ] || options+=(--tls --cacert /etc/redis/ca.crt)
  exec timeout --foreground "${CLI_LIMIT:-0}" "$CLI" "${options[@]}" "${@:2}"
)

# sentinel HOST:PORT COMMAND: the same for a Sentinel, which has a password of its own.
sentinel() { ADMIN_USER='' ADMIN_PASSWORD=${SENTINEL_PASSWORD-} cli "$@"; }

# info_field NODE NAME: print one field of INFO.
info_field() { cli "${1:?}" INFO | tr -d '\r' | sed -n "s/^${2:?}://p" | grep .; }

# ---- Wait, or stop ----

# refuse REASON: say why a step can't go on, and fail.
refuse() { echo "Stopped: $*" >&2; return 1; }

# require_address VALUE: refuse anything but one HOST:PORT.
require_address() {
  [[ ${1-} =~ ^[A-Za-z0-9_.-]+:[0-9]+$ ]] || refuse "\"${1-}\" is not an address of the form HOST:PORT."
}

# wait_until COMMAND: repeat a command until it succeeds, for at most WAIT_LIMIT seconds.
# Giving up ends a script, and returns an interactive shell to its prompt, even from a loop.
wait_until() {
  local limit=${WAIT_LIMIT:-180} began=$SECONDS CLI_LIMIT=5 output is_announced='' stopped=''
  until output=$("$@" 2>&1); do
    if ((SECONDS - began >= limit)); then
      [ -z "$output" ] || tail -n 10 <<< "$output" >&2
      : "${stopped:?gave up after $limit s on \"$*\". To wait longer, set WAIT_LIMIT=$((limit * 2 + 60))}"
    fi
    [ "$is_announced" ] || echo "Waiting up to $limit s until: $*" >&2
    is_announced=yes
    sleep "${WAIT_INTERVAL:-1}"
  done
  [ -z "$output" ] || echo "$output"
}

# Conditions to wait for. One that doesn't hold prints what it found instead.

# has_field NODE NAME VALUE: a field of INFO has this value.
has_field() {
  local value
  value=$(info_field "$1" "$2")
  [ "$value" = "$3" ] || { echo "$1 has $2:${value:-(no answer, or no such field)}"; return 1; }
}
is_loaded() { has_field "$1" loading 0; }
is_master() { has_field "$1" role master; }
is_replica() { has_field "$1" role slave; }
# After a full sync, a replica refuses to stop until it has rewritten its AOF.
has_no_rewrite() { has_field "$1" aof_rewrite_scheduled 0 && has_field "$1" aof_rewrite_in_progress 0; }
is_synced() { has_field "$1" master_link_status up && has_no_rewrite "$1"; }

# accepts_writes NODE: a server refuses an empty SETRANGE as it would a SET, but stores nothing.
accepts_writes() { cli "${1:?}" -e SETRANGE runbook:check 0 ''; }

# ---- Report a problem ----

# problem_line WHAT TITLE: print one finding of a check, with the section of the book that explains it.
problem_line() { echo "PROBLEM: $1. See $(section "$2")."; }

# section TITLE: print a section's title, and its address on the book's website.
section() {
  local page anchor=${1,,}
  case $1 in
    'Check the deployment' | 'A failover would fail' | 'Planned switchover') page=routine-tasks ;;
    'Redis is slow' | 'A replica never finishes its sync' | 'An OOM kill or a failed fork' | 'Two masters' | TILT)
      page=runbooks-troubleshooting ;;
    'Rejected commands' | 'Too many clients') page=alerts ;;
    'Renew certificates') page=runbooks-certificates ;;
    *) page=what-can-go-wrong ;;
  esac
  echo "\"$1\" (book/$page.html#${anchor// /-})"
}

# redirect_if_quorum_lost: copy the problems on standard input. Without a quorum, none may lead to "A crash",
# because starting a missing node can then wipe the others.
redirect_if_quorum_lost() {
  local problems
  problems=$(cat)
  if [[ $problems = *'so no replica can be elected'* ]]; then
    problems=${problems//"$(section "A crash")"/"$(section "Lost quorum")"}
    problems=${problems//'can be elected.'/'can be elected. Read this before you start a missing host.'}
  fi
  echo "$problems"
}

# ---- Certificates ----

# local_nodes: the addresses of this host's servers and Sentinels.
local_nodes() {
  local file
  for file in /etc/redis/[0-9]*.conf; do [ ! -e "$file" ] || echo "${ME:?}:$(basename "$file" .conf)"; done
}

# served_certificate NODE [OPTION...]: print the certificate that a node presents, valid or not.
served_certificate() {
  timeout 5 openssl s_client -connect "${1:?}" < /dev/null 2> /dev/null | openssl x509 "${@:2}" 2> /dev/null
}
serves_installed_certificate() { [ "$(served_certificate "$1")" = "$(openssl x509 -in /etc/redis/host.crt)" ]; }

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

# ---- What works now, but would break a failover ----

# failover_risks [--upgrading] SERVER...: print such problems of these servers and SENTINELS. Silent nodes are skipped.
# With --upgrading, the nodes may run different releases.
failover_risks() {
  local CLI_LIMIT=2 node client info version versions='' answering=() is_upgrading=''
  while [[ ${1-} = -* ]]; do
    [[ $1 =~ ^--(upgrading|switching)$ ]] || { refuse "the options are --upgrading and --switching, not $1."; return; }
    [ "$1" != --upgrading ] || is_upgrading=yes
    shift
  done
  for node in "$@" ${SENTINELS-}; do
    if [[ " $* " = *" $node "* ]]; then client=cli; else client=sentinel; fi
    # Only a timeout skips the certificate, because a node with an expired one gives no INFO either.
    info=$("$client" "$node" INFO server 2> /dev/null) || (($? != 124)) || continue
    certificate_problem "$node"
    # The patches of one release share their file formats.
    version=$(sed -nE 's/^(redis|valkey)_version:([0-9]+\.[0-9]+).*/\1 \2/p' <<< "$info" | tail -n 1)
    [ "$version" ] || continue
    versions+="$version $node"$'\n'
    [ "$client" = sentinel ] || answering+=("$node")
  done
  versions=$(printf %s "$versions" | sort -V | awk '
    $1 $2 != last { printf "%s%s %s on", (NR > 1 ? "; " : ""), $1, $2; last = $1 $2 } { printf " %s", $3 }')
  [[ $is_upgrading || $versions != *';'* ]] ||
    problem_line "the nodes run different releases ($versions). Finish the upgrade, because an older server may not load a newer one's data" "Upgrade"
  masterauth_problems "${answering[@]}"
  return 0
}

# certificate_problem NODE: print a problem if this host uses TLS, and the node's certificate expires within 30 days.
certificate_problem() {
  local report
  [ -e /etc/redis/ca.crt ] || return 0
  report=$(served_certificate "$1" -noout -enddate -checkend $((30 * 86400))) || true
  [[ $report = *'will expire'* ]] || return 0
  problem_line "the certificate of $1 is valid only until $(sed -n 's/^notAfter=//p' <<< "$report"). Renew it" "Renew certificates"
}

# masterauth_problems SERVER...: print each server that couldn't log in to one of the others, since a failover can swap any roles.
masterauth_problems() {
  local node other settings user masterauth hash reply
  local -A users_of=()
  (($# > 1)) || return 0
  for node; do users_of[$node]=$(cli "$node" ACL LIST 2> /dev/null | grep '^user ') || true; done
  for node; do
    settings=$(cli "$node" CONFIG GET masteruser masterauth 2> /dev/null | paste - - | grep ^master) || continue
    user=$(sed -n 's/^masteruser\t//p' <<< "$settings") masterauth=$(sed -n 's/^masterauth\t//p' <<< "$settings")
    hash=${masterauth:+$(printf %s "$masterauth" | sha256sum | cut -c 1-64)}
    for other; do
      [[ $other != "$node" && ${users_of[$other]} ]] || continue
      reply=$(cli "$other" ACL DRYRUN "${user:-default}" PSYNC '?' -1 2>&1) || true
      if [[ $reply = NOPERM* ]]; then
        problem_line "this shell's user needs +acl|dryrun on $other to see whether $node could sync from it" "Check the deployment"
        break
      elif [[ $reply = *'no permissions'* ]]; then
        problem_line "$other doesn't allow the user ${user:-default} to run PSYNC, so $node can't sync from it. Give that user +psync +replconf +ping" "Change a password"
        break
      fi
      ! accepts_login "$user" "$hash" <<< "${users_of[$other]}" || continue
      problem_line "$other would reject the masterauth of $node for the user ${user:-default}, so $node can't sync from it" "Change a password"
      break
    done
  done
}

# accepts_login MASTERUSER HASH: the ACL LIST on standard input lets in a replica whose masterauth has this SHA-256 hash.
accepts_login() {
  local user=${1:-default} rules
  [ "$2" ] || user=default   # Without a masterauth, a replica doesn't log in.
  rules=$(grep -F "user $user on ") || return
  # A user with nopass takes any password, but AUTH without a user's name is then an error.
  if [[ $rules = *' nopass '* ]]; then [[ $1 || -z $2 ]]; else [[ $2 && $rules = *" #$2 "* ]]; fi
}

# ---- Back up ----

# rdb_report FILE: have the installed version read a snapshot, and print its report.
rdb_report() { "${CLI%cli}check-rdb" "${1:?}" 2>&1; }

# require_diskless NODE: refuse unless the server would stream a download. It does so only with repl-diskless-sync,
# and after REPLCONF capa eof, whose failure --rdb ignores. Otherwise it first saves over its own snapshot.
require_diskless() {
  local reply why fix file
  # The capability lasts only for this connection. -e also stops a redis-cli that is too old to announce it.
  if reply=$(cli "$1" -e REPLCONF capa eof 2>&1 && cli "$1" -e CONFIG GET repl-diskless-sync 2>&1); then
    [[ $reply != *repl-diskless-sync[[:space:]]yes* ]] || return 0
    why="has repl-diskless-sync no" fix="run \"cli $1 CONFIG SET repl-diskless-sync yes\""
  else
    why=$(grep -m 1 -E 'NOPERM|unknown (sub)?command' <<< "$reply") ||
      refuse "$1 gave no snapshot: $(tail -n 1 <<< "$reply")" || return
    why="rejects a test for diskless sync ($why)" fix="allow this user +replconf +config|get"
  fi
  file=$({ cli "$1" -e CONFIG GET dir && cli "$1" -e CONFIG GET dbfilename; } 2> /dev/null |
    sed -E 's/^(dir|dbfilename)( |$)//; /^$/d' | paste -sd /)
  [[ $file = /* ]] || file="the dump.rdb in its data folder"
  refuse "$1 $why, so a backup could make it overwrite its own snapshot.
First copy $file to a safe place, on that server's host.
Then $fix, and repeat the backup.
If you can't, send BGSAVE, and copy the new snapshot when it is saved."
}

# back_up NODE FILE: download a server's snapshot to a new file, which gets its name only when it has been verified.
back_up() (
  require_address "${1-}" || exit
  [ "${2-}" ] || refuse "set BACKUP_FILE to the path of a new file." || exit
  [[ ! -e $2 && ! -L $2 ]] || refuse "$2 exists, and a backup never replaces a file. Choose a new name." || exit
  require_diskless "$1" || exit
  part=$(mktemp -- "$2.part-XXXX") || exit
  trap 'rm -f -- "$part"' EXIT
  # --rdb comes first, because only it has the options of a cli that you have defined yourself.
  log=$(cli "$1" --rdb "$part" 2>&1 || sync_from_valkey "$1" 2>&1 > "$part") ||
    refuse "$1 gave no snapshot: $(tail -n 1 <<< "$log")" || exit
  rdb_report "$part" > /dev/null || refuse "${CLI%cli}check-rdb rejects the snapshot of $1. It is incomplete, or from a newer version." || exit
  sync -- "$part" && mv -nT -- "$part" "$2" && [ ! -e "$part" ] || refuse "the snapshot can't be saved as $2." || exit
  sync -- "$(dirname -- "$2")"
)

# sync_from_valkey NODE: print a snapshot in the server's own format. valkey-cli --rdb announces no version,
# so Valkey 9 sends it the format of Redis 7.2, and gives up at the first hash that has a field with a TTL.
sync_from_valkey() (
  LC_ALL=C secret=${ADMIN_PASSWORD:-$(printenv VALKEYCLI_AUTH || printenv REDISCLI_AUTH || true)}
  version=$(CLI_LIMIT=5 info_field "$1" valkey_version 2> /dev/null) || exit
  if [ -e /etc/redis/ca.crt ]; then
    coproc { exec openssl s_client -quiet -verify_quiet -verify_return_error -CAfile /etc/redis/ca.crt -connect "$1"; }
    tunnel=$!
    trap 'kill "$tunnel" 2> /dev/null || true' EXIT
    exec 3<&"${COPROC[0]}" 4>&"${COPROC[1]}"
  else
    exec 3<> "/dev/tcp/${1%:*}/${1##*:}" 4>&3
  fi
  words=(AUTH ${ADMIN_USER:+"$ADMIN_USER"} "$secret")
  login=$(printf '*%d' ${#words[@]}; for word in "${words[@]}"; do printf '\r\n$%d\r\n%s' ${#word} "$word"; done)
  # PING keeps the password from a port that expects TLS, and SYNC is refused while a reply is pending.
  for request in PING ${secret:+"$login"} "REPLCONF capa eof rdb-only 1 version $version"; do
    printf '%s\r\n' "$request" >&4 && read -rt 5 reply <&3 && [[ $reply = [+-]* ]] || exit
  done
  [[ $reply = +OK* ]] || { echo "${reply%$'\r'}" >&2; exit 1; }   # without capa eof, SYNC overwrites the server's snapshot
  printf 'SYNC\r\n' >&4
  while read -rt 60 reply <&3 && [ -z "$reply" ]; do :; done   # the server sends newlines until the snapshot begins
  case $reply in
    \$EOF:*) timeout --foreground "${CLI_LIMIT:-0}" head -c -40 <&3 ;;   # an end mark follows the snapshot
    \$*) timeout --foreground "${CLI_LIMIT:-0}" head -c "${reply//[^0-9]/}" <&3 ;;
    *) echo "${reply%$'\r'}" >&2; exit 1 ;;
  esac
)

# back_up_cluster FOLDER: save each master's snapshot in a new folder, and last the slot map, unless a slot has moved.
back_up_cluster() {
  local history map masters node status=0
  [ "${1-}" ] || refuse "set BACKUP_FOLDER to the path of a new folder." || return
  seed_answers || return
  history=$(slot_history)
  slots_are_stable || refuse "a backup would miss keys. Solve that first." || return
  map=$(CLI_LIMIT=5 slots | grep ' [0-9]')
  masters=$(cut -d' ' -f1 <<< "$map")
  for node in $masters; do require_diskless "$node" || status=1; done
  ((status == 0)) && mkdir -m 700 -- "$1" || return
  for node in $masters; do back_up "$node" "$1/$node.rdb" || return; done
  [ "$(slot_history)" = "$history" ] || refuse "a migration or failover began during the backup. Delete $1, and repeat it." || return
  (cd -- "$1" && sha256sum -- *.rdb > checksums) && echo "$map" > "$1/slots" && check_backup "$1"
}

# slot_history: print what changes whenever a slot starts to move, even if it ends up where it was.
slot_history() {
  local CLI_LIMIT=5 node
  for node in $(nodes master); do
    own_line "$node" | cut -d' ' -f1,7,9- | grep ' .* '
    # These list the recent atomic migrations. A server knows at most one of the two commands.
    { cli "$node" CLUSTER MIGRATION STATUS ALL; cli "$node" CLUSTER GETSLOTMIGRATIONS; } |
      awk 'last ~ /^(id|name)$/ { print } { last = $0 }'
  done
}

# ---- Verify a backup ----

# check_backup FILE|FOLDER: the backup is complete, and the installed version can read it. A Cluster's is a folder.
check_backup() {
  local saved
  [ -e "${1-}" ] || refuse "there is no backup \"${1-}\" on this host. Check the path." || return
  if [ -d "$1" ]; then
    { [ -f "$1/slots" ] && covers_each_slot_once < "$1/slots"; } ||
      refuse "$1 has no complete slot map. Use another backup." || return
    while read -r saved _; do describe_backup "$1/$saved.rdb" || return; done < "$1/slots"
    # Early backups have no checksums.
    [ ! -e "$1/checksums" ] || (cd -- "$1" && sha256sum --check --quiet checksums >&2) ||
      refuse "a snapshot in $1 is not the one that was saved under its name. Copy the backup again." || return
  else
    describe_backup "$1" || return
  fi
  echo 'backup complete'
}

# describe_backup FILE: print a snapshot's number of keys, and when it was taken.
describe_backup() {
  local report
  report=$(rdb_report "$1") || refuse "${CLI%cli}check-rdb rejects $1. It is missing, damaged, or from a newer version." || return
  echo "$(sed -n 's/^\[info\] \([0-9]*\) keys read$/\1/p' <<< "$report") keys of $1," \
    "from $(date -d "@$(sed -n "s/.*AUX FIELD ctime = '\([0-9]*\)'/\1/p" <<< "$report")" '+%F %T %Z')"
}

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
