# shellcheck shell=bash
# The Bash functions of redislab's deployment guide and runbooks.
# Install this file as /etc/redis-functions.sh, and load it with `source`, which changes nothing.
# It is generated from book/redis-functions/ by `python -m book.tools.shell_functions`.

export REDIS_FUNCTIONS_VERSION=3.0.0.dev0+b0dc6294

# ---- Reach a node ----

: "${SERVER:=redis-server}" "${CLI:=redis-cli}"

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

# server_answers NODE: the server is up, even if it is still loading.
server_answers() { CLI_LIMIT=5 info_field "$1" run_id &> /dev/null; }

# check_rdb FILE: have the installed version read a snapshot, and print its report.
check_rdb() { "${CLI%cli}check-rdb" "${1:?}" 2>&1; }

# ---- Wait, or stop ----

# refuse REASON: say why a procedure can't go on, and fail.
refuse() { echo "Stopped: $*" >&2; return 1; }

# problem_line WHAT TITLE: print one finding of a check, with the runbook that fixes it.
problem_line() { echo "PROBLEM: $1. See \"$2\"."; }

# require_address VALUE: refuse anything but one HOST:PORT.
require_address() {
  [[ ${1-} =~ ^[A-Za-z0-9_.-]+:[0-9]+$ ]] || refuse "\"${1-}\" is not an address of the form HOST:PORT. Nothing has changed."
}

# require_plain_password PASSWORD: refuse a password that a configuration file or a command line could garble.
require_plain_password() {
  [[ ${1-} =~ ^[A-Za-z0-9_+/=.-]+$ ]] || refuse "a password needs letters, digits or _ + / = . -, and nothing else. Nothing has changed."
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
accepts_writes() { cli "${1:?}" -e SET runbook:check 1 EX 60; }

# ---- Set up a host ----

# certificate NAME OPTION...: write NAME.key and NAME.crt in the current folder.
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"
}

# host_certificates ADDRESS...: sign a certificate for each host with ca.key, valid for a year.
host_certificates() {
  local host
  for host; do
    certificate "$host" -days 365 -CA ca.crt -CAkey ca.key \
      -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$host" || return
  done
}

add_node() {   # PORT [--sentinel], with more settings on standard input
  if [ -e "/etc/redis/$1.conf" ]; then echo "Node $1 already exists" >&2; return 1; fi
  install -d -m 750 -o redis -g redis "/var/lib/redis/$1"
  install -m 600 -o redis -g redis /dev/stdin "/etc/redis/$1.conf" <<EOF
bind $ME
port 0
tls-port $1
tls-cert-file /etc/redis/host.crt
tls-key-file /etc/redis/host.key
tls-ca-cert-file /etc/redis/ca.crt
tls-auth-clients no
tls-replication yes
dir /var/lib/redis/$1
logfile /var/log/redis/$1.log
$(cat)
EOF
  cat > "/etc/systemd/system/redis-$1.service" <<EOF
[Unit]
Wants=network-online.target
After=network-online.target nftables.service
[Service]
User=redis
ExecStartPre=+$(command -v nft) -f /etc/redis-firewall.nft
$([ "${2-}" ] || echo "ExecStartPre=/bin/bash /etc/redis-functions.sh --before-start /etc/redis/$1.conf")
ExecStart=$(command -v "$SERVER") /etc/redis/$1.conf ${2-}
UMask=077
LimitNOFILE=65535
TimeoutStopSec=300
Restart=on-failure
RestartSec=90
[Install]
WantedBy=multi-user.target
EOF
  systemctl enable --now "redis-$1"
}

add_server() {
  add_node "$1" <<EOF
user default on >$ADMIN_PASSWORD ~* &* +@all
user app on >$APP_PASSWORD ~* resetchannels +@all -@dangerous +info +role
user exporter on >$EXPORTER_PASSWORD -@all +info +cluster|info
masterauth $ADMIN_PASSWORD
replica-announce-ip $ME
appendonly yes
aof-timestamp-enabled yes
maxmemory 2gb
maxmemory-policy noeviction
repl-backlog-size 256mb
client-output-buffer-limit replica 512mb 0 0
$(cat)
EOF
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

# has_usable_ca: the current folder has a CA that outlives the certificates that it signs now.
has_usable_ca() {
  [ -r ca.key ] || refuse 'this folder has no ca.key. If it is lost, see "Replace the CA".' || return
  openssl x509 -in ca.crt -checkend $((365 * 86400)) > /dev/null ||
    refuse 'the CA expires within a year. See "Replace the CA".'
}

# check_certificate ADDRESS: the current folder has a valid certificate for this host, and its key.
check_certificate() {
  openssl verify -CAfile ca.crt -verify_ip "${1:?}" "$1.crt" ||
    refuse "$1.crt is missing, expired, for another host, or not signed by ca.crt." || return
  [ "$(openssl x509 -in "$1.crt" -noout -pubkey)" = "$(openssl pkey -in "$1.key" -pubout)" ] ||
    refuse "$1.key is not the key of $1.crt."
}

# reload_certificate: have this host's servers load the installed files.
reload_certificate() {
  local node
  for node in $(local_nodes); do
    if grep -q '^sentinel ' "/etc/redis/${node##*:}.conf"; then
      echo "$node is a Sentinel, and needs a restart"
    elif ! served_certificate "$node" -noout; then
      echo "$node doesn't answer. It loads the certificate when it starts."
    else
      # Its old certificate may have expired. Skipping the check is safe at our own address.
      cli "$node" --insecure -e CONFIG SET tls-cert-file /etc/redis/host.crt > /dev/null &&
        serves_installed_certificate "$node" ||
        refuse "$node has not loaded the certificate. See its log." || return
      echo "$node $(served_certificate "$node" -noout -enddate)"
    fi
  done
}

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
  facts+=$'\n'$(triage_together; triage_deployment; triage_settings; triage_risks)
  problems=$(awk '/^PROBLEM/ && !seen[$0]++' <<< "$facts" | grep -vFf <(fact_lines explains)) || true
  problems=$(redirect_if_quorum_lost <<< "$problems")
  checked=$(fact_lines checked | awk '!seen[$0]++ { printf "; %s", $0 }')
  checked="which nodes answer ($(fact_lines id | wc -l) of $(fact_lines node | wc -l))$checked."
  [ "$problems" ] || { echo "OK: found no problem. Checked $checked"; return; }
  echo "$problems"
  [[ $facts != *'gave no answer in'* ]] || echo 'NOTE: a silent node may only be cut off, and still take writes.' \
    'Run triage on its host before you repair the network. If both sides have a master, see "Two masters".'
  echo "Checked $checked"
  return 1
}

# redirect_if_quorum_lost: copy the problems on standard input. Without a quorum, none may lead to "A crash",
# which starts the missing node, because that can wipe the others.
redirect_if_quorum_lost() {
  local problems
  problems=$(cat)
  if [[ $problems = *'so no replica can be elected'* || $problems = *'a promotion by hand'* ]]; then
    problems=${problems//'See "A crash"'/'See "Lost quorum"'}
    problems=${problems//'can be elected.'/'can be elected. Keep the missing hosts off or unreachable.'}
    problems=${problems//'by hand.'/'by hand. Keep the missing hosts off or unreachable.'}
  fi
  echo "$problems"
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
  local SERVERS SENTINELS SEED_NODE S='' check='' replies
  SERVERS=$(fact_lines server | xargs) SENTINELS=$(fact_lines sentinel | xargs)
  SEED_NODE=$(fact_lines cluster | sed -n 1p)
  if [ "$SERVERS" ] && grep -qx 'needs sentinel_problems' <<< "$facts"; then
    check=sentinel_problems
    echo "checked replication and writes; the Sentinels' agreement and quorum, and the priorities"
  elif grep -qx 'needs server_problems' <<< "$facts"; then
    check=server_problems
    echo "checked replication and writes, but no Sentinel's quorum"
  fi
  [ -z "$check" ] || (
    # The check's test write becomes an empty SETRANGE, which a server refuses like a SET, but which stores nothing.
    # shellcheck disable=SC2317,SC2329
    accepts_writes() { grep -qxF "unwritable $1" <<< "$facts" || cli "$1" -e SETRANGE runbook:check 0 ''; }
    "$check"
  ) || problem_line "$check broke off" "Check the deployment"
  [ "$SEED_NODE" ] || return 0
  echo "checked the Cluster's nodes, slots and replicas"
  if ! replies=$(cluster_problems); then
    grep ^PROBLEM <<< "$replies" || problem_line "cluster_problems broke off" "Check the deployment"
  elif ! grep -q ^unwritable <<< "$facts"; then
    echo "checked writes to 50 slots"
    replies=$(printf 'SETRANGE runbook:%s 0 ""\n' {1..50} | cli "$SEED_NODE" -c 2>&1 || echo 'no answer')
    replies=$(grep -vE '^[0-9]*$|Redirected' <<< "$replies" | sed -n 1p)
    [ -z "$replies" ] || problem_line "a write to the Cluster failed ($replies)" "Rejected commands"
  fi
} 2> /dev/null

# triage_settings: report temporary settings of the nodes in `facts`. triage drops the lines that it has already.
triage_settings() {
  local nodes
  mapfile -t nodes < <(fact_lines node | awk '$2 ~ /^(master|replica)/ { print $1 }')
  leftover_settings "${nodes[@]}"
  ((${#nodes[@]} == 0)) || echo "checked the settings that runbooks change temporarily"
}

# triage_risks: report what would break a failover of the nodes in `facts`.
triage_risks() {
  local SENTINELS nodes
  SENTINELS=$(fact_lines sentinel | xargs)
  mapfile -t nodes < <(fact_lines server; fact_lines cluster)
  failover_risks "${nodes[@]}"
  echo "checked the releases, certificates and masterauth"
}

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
    124:*) problem_line "$1 gave no answer in $CLI_LIMIT s. If its process is alive, see \"Redis is slow\"" "A crash" ;;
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

# triage_sentinel NODE TILT INFO: report a Sentinel's masters. sentinel_problems judges only mymaster.
triage_sentinel() {
  local name status address watched=''
  while read -r name status address; do
    watched+=", $name is $address"
    if [ "$name" = mymaster ]; then echo "knows server $address"; continue; fi
    echo "names $1 $name $address"
    [ "$status" = ok ] || problem_line "$1 reports $status for $address" "A crash"
  done < <(sed -n 's/^master[0-9]*:name=\(.*\),status=\(.*\),address=\([^,]*\),.*/\1 \2 \3/p' <<< "$3")
  printf '%s\n' "node $1 sentinel$watched" "sentinel $1"
  if [[ $watched && $watched != *', mymaster is '* ]]; then
    [ "$2" = 0 ] || problem_line "the Sentinel $1 is in TILT mode" "TILT"
    return 0
  fi
  echo "needs sentinel_problems"
  for name in REPLICAS SENTINELS; do sentinel "$1" SENTINEL "$name" mymaster 2> /dev/null; done | awk '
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

# save_setting NODE NAME VALUE...: change a server's settings, now and in its file.
save_setting() { cli "${1:?}" -e CONFIG SET "${@:2}" && cli "$1" -e CONFIG REWRITE; }

# limit_memory NODE SIZE: set and save maxmemory, unless the server would evict keys to get below it.
limit_memory() {
  local bytes used policy
  require_address "${1-}" || return
  [[ ${2-} =~ ^([1-9][0-9]*)([mg])b$ ]] || refuse "give the limit in mb or gb, as in 2gb. Nothing has changed." || return
  bytes=$((BASH_REMATCH[1] << 20))
  [ "${BASH_REMATCH[2]}" = m ] || bytes=$((bytes << 10))
  used=$(info_field "$1" used_memory) && policy=$(info_field "$1" maxmemory_policy) || return
  ((used < bytes)) || [ "$policy" = noeviction ] ||
    refuse "$1 holds $((used >> 20)) MB, so $policy would evict keys to fit into $2. Nothing has changed." || return
  save_setting "$1" maxmemory "$2" > /dev/null && has_field "$1" maxmemory "$bytes" &&
    echo "OK: $1 has a maxmemory of $2, and holds $((used >> 20)) MB."
}

# has_saved NODE: no snapshot is running, and the last one succeeded.
has_saved() { has_field "$1" rdb_bgsave_in_progress 0 && has_field "$1" rdb_last_bgsave_status ok; }

# has_rewritten NODE: no AOF rewrite is running, and the last one succeeded.
has_rewritten() { has_no_rewrite "$1" && has_field "$1" aof_last_bgrewrite_status ok; }

# has_left_tilt SENTINEL: the Sentinel answers, and is not in TILT mode.
has_left_tilt() { ADMIN_PASSWORD=${SENTINEL_PASSWORD-} has_field "$1" sentinel_tilt 0; }

# ---- Two masters ----

# require_loser LOSER WINNER PORT: LOSER is a second master, and the service of PORT on this host.
require_loser() {
  require_address "$1" && require_address "$2" || return
  [ "$1" = "${ME-}:$3" ] || refuse "$1 is not ME:PORT, ${ME-}:$3. Go to the loser's host." || return
  [ "$1" != "$2" ] || refuse "$1 can't be both the loser and the winner." || return
  is_master "$1" || refuse "$1 is no master, so it has no writes of its own to keep."
}

# loser_facts LOSER: print what later steps must know about a master once it has stopped.
loser_facts() {
  echo "address $1"
  echo "dir $(cli "$1" CONFIG GET dir | tail -n 1)"
  echo "snapshot $(cli "$1" CONFIG GET dbfilename | tail -n 1)"
  cli "$1" INFO | tr -d '\r' | sed -nE 's/^(run_id|config_file):/\1 /p; s/^master_replid2?:(.*[^0].*)/history \1/p
    s/^db[0-9]+:keys=([0-9]+).*/keys \1/p'
  cli "$1" CLUSTER INFO | tr -d '\r' | sed -n 's/^cluster_my_epoch:/epoch /p'
  claimed_by "$1" | sed 's/^/slot /'
  cli "$1" --no-raw SCAN 0 COUNT 1000 | sed -n '2,$s/^[^"]*"/sample "/p'
}

# require_winner WINNER: it's another master of the same data as the loser in `facts`.
require_winner() {
  local epoch
  CLI_LIMIT=5 is_master "$1" || refuse "this host must reach $1, and that must be a master." || return
  [ "$(info_field "$1" run_id)" != "$(fact_lines run_id)" ] || refuse "$1 is the loser itself." || return
  if [ "$(fact_lines epoch)" ]; then
    claimed_by "$1" | grep -xFf <(fact_lines slot) > /dev/null || refuse "$1 claims none of the loser's slots." || return
    epoch=$(cli "$1" CLUSTER INFO | tr -d '\r' | sed -n 's/^cluster_my_epoch://p')
    ((epoch > $(fact_lines epoch))) || refuse "$1 doesn't have the higher epoch, so the Cluster would discard its writes."
  else
    # A restart can erase the replication IDs, so a common key counts too.
    cli "$1" INFO replication | grep -Ff <(fact_lines history) > /dev/null || [ -z "$(fact_lines keys)" ] ||
      fact_lines sample | sed 's/^/EXISTS /' | cli "$1" | grep -x 1 > /dev/null ||
      refuse "$1 has no replication ID of the loser, and none of a sample of its keys. Is it empty, or another shard?"
  fi
}

# shares_history NODE OTHER: both have the same replication ID, which a master may change at a full sync.
shares_history() { has_field "$1" master_replid "$(info_field "$2" master_replid || echo none)"; }

# own_sentinel_names NODE: this host has the guide's Sentinel, and its file names this master.
own_sentinel_names() { grep -qsF "sentinel monitor mymaster ${1%:*} ${1##*:} " /etc/redis/26379.conf; }

# repoint_own_sentinel MASTER: restart this host's Sentinel with this master and epoch 0, so that it can't overrule the others.
repoint_own_sentinel() {
  systemctl stop redis-26379 &&
    sed -i -E "s/^(sentinel monitor mymaster) [^ ]+ [^ ]+/\1 ${1%:*} ${1##*:}/
      /^sentinel (config-epoch|known-replica|known-slave) mymaster /d" /etc/redis/26379.conf &&
    systemctl start redis-26379
}

# stop_loser LOSER WINNER: stop this host's second master, copy its folder, and set LOSER_COPY to the copy.
# A Sentinel on this host that names the loser stops too, because it may have the highest epoch.
stop_loser() {
  local facts dir copy node votes=0 voters=${SENTINELS-}
  require_loser "${1-}" "${2-}" "${1##*:}" || return
  [ "$voters" ] || [ ! -e /etc/redis/26379.conf ] || voters="${HOST1-}:26379 ${HOST2-}:26379 ${HOST3-}:26379"
  for node in $voters; do [ "$(master "$node")" != "$1" ] || votes=$((votes + 1)); done
  ((votes * 2 <= $(wc -w <<< "$voters"))) || refuse "most Sentinels name $1, so it is the winner. Run this on the other master's host." || return
  facts=$(loser_facts "$1") dir=$(fact_lines dir)
  [[ -d $dir && $(fact_lines snapshot) = dump.rdb && -f $(fact_lines config_file) ]] ||
    refuse "$1 must have its folder and its configuration file on this host, and save to dump.rdb." || return
  ! server_answers "$2" || require_winner "$2" || return
  copy=$dir-loser-$(date -u +%FT%H%M%SZ)
  if own_sentinel_names "$1"; then
    echo "Stopping this host's Sentinel, which names $1."
    systemctl stop redis-26379 || return
  fi
  echo "Stopping $1, and copying $dir."
  cli "$1" -e SHUTDOWN SAVE && systemctl stop "redis-${1##*:}" && cp -aT "$dir" "$copy" &&
    { report_copy "$1" "$copy/dump.rdb" || refuse "$copy/dump.rdb can't be read."; } &&
    echo "$facts" > "$copy/loser.txt" || return
  # shellcheck disable=SC2034  # the runbook's next blocks use it
  LOSER_COPY=$copy
  echo "OK: $1 has stopped, and a readable snapshot of its keys is in $copy"
}

# rejoin_loser LOSER WINNER COPY [winner-is-copied]: start the stopped loser as a replica of the winner.
# Without the last word, it first takes a safety copy of the winner over the network.
# Destroys: all keys of LOSER, and of its replicas. The way back is COPY, which must equal LOSER's folder.
rejoin_loser() {
  local facts dir keys
  require_address "${1-}" && require_address "${2-}" || return
  facts=$(cat "${3-}/loser.txt" 2> /dev/null) && [ "$(fact_lines address)" = "$1" ] && [ "${1%:*}" = "${ME-}" ] ||
    refuse "\"${3-}\" is not a copy that step 2 made of $1 on this host." || return
  ! server_answers "$1" || refuse "$1 is running. If it's a master, repeat step 2." || return
  dir=$(fact_lines dir) keys=$(fact_lines keys | awk '{ sum += $1 } END { print sum + 0 }')
  [ -f "$3/dump.rdb" ] && ! { diff -rq "$dir" "$3" 2>&1 || true; } | grep -vF "Only in $3" ||
    refuse "$3 differs from $dir, so it may lack writes. Start $1 while it's cut off, and repeat step 2." || return
  require_winner "$2" || return
  # The loser's Sentinels may still elect one of its replicas, which would replace the winner's keys too.
  [ "${4-}" = winner-is-copied ] || safety_copy "$2" || return
  ! own_sentinel_names "$1" || repoint_own_sentinel "$2" || return
  echo "Replacing the $keys keys of $1 with those of $2. The old ones stay in $3."
  [ "$(fact_lines epoch)" ] || printf '\nreplicaof %s %s\n' "${2%:*}" "${2##*:}" >> "$(fact_lines config_file)" || return
  systemctl start "redis-${1##*:}" && wait_until is_synced "$1" &&
    wait_until shares_history "$1" "$2" && cli "$2" -e CONFIG REWRITE > /dev/null &&
    echo "OK: $1 is in sync with $2, and has $(cli "$1" DBSIZE) keys in database 0."
}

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

# ---- Back up ----

# back_up NODE FILE: download a server's snapshot to a new file, which gets its name only when it has been verified.
back_up() (
  require_address "${1-}" || exit
  [ "${2-}" ] || refuse "set BACKUP_FILE to the path of a new file." || exit
  [[ ! -e $2 && ! -L $2 ]] || refuse "$2 exists, and a backup never replaces a file. Choose a new name." || exit
  part=$(mktemp -- "$2.part-XXXX") || exit
  trap 'rm -f -- "$part"' EXIT
  # --rdb comes first, because only it has the options of a cli that you have defined yourself.
  log=$(cli "$1" --rdb "$part" 2>&1 || sync_from_valkey "$1" 2>&1 > "$part") ||
    refuse "$1 gave no snapshot: $(tail -n 1 <<< "$log")" || exit
  check_rdb "$part" > /dev/null || refuse "${CLI%cli}check-rdb rejects the snapshot of $1. It is incomplete, or from a newer version." || exit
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
  printf 'SYNC\r\n' >&4
  while read -rt 60 reply <&3 && [ -z "$reply" ]; do :; done   # the server sends newlines until the snapshot begins
  case $reply in
    \$EOF:*) timeout --foreground "${CLI_LIMIT:-0}" head -c -40 <&3 ;;   # an end mark follows the snapshot
    \$*) timeout --foreground "${CLI_LIMIT:-0}" head -c "${reply//[^0-9]/}" <&3 ;;
    *) echo "${reply%$'\r'}" >&2; exit 1 ;;
  esac
)

# ---- A master and its replicas: restore and upgrade ----

# with_spare FOLDER SETTINGS COMMAND...: load a folder's data into a server that has no port and these lines of
# configuration, and run a command. It waits by itself, in a subshell, so that the server ends with it whatever happens.
with_spare() (
  limit=${WAIT_LIMIT:-180} began=$SECONDS
  # shellcheck disable=SC2094 # it only appends to the log, and errors in the settings come before it opens that
  "$SERVER" - --port 0 --unixsocket "${1:?}/socket" --dir "$1" --logfile "$1/log" --save '' <<< "$2" >> "$1/log" &
  pid=$!
  trap '{ kill -9 "$pid"; wait "$pid"; } 2> /dev/null || true' EXIT
  trap 'exit 1' HUP INT TERM
  while ! timeout 1 "$CLI" -s "$1/socket" -e DBSIZE &> /dev/null; do
    kill -0 "$pid" 2> /dev/null || refuse "$SERVER can't load the data. See $1/log." || exit
    ((SECONDS - began < limit)) ||
      refuse "the data didn't load in $limit s. To wait longer, set WAIT_LIMIT=$((limit * 2 + 60))" || exit
    sleep 0.2
  done
  "${@:3}"
)

# enough_databases: read database numbers, and print the setting with which a spare server has them all.
enough_databases() { awk '$1 >= count { count = $1 + 1 } END { print "databases", (count > 16 ? count : 16) }'; }

# snapshot_settings FILE: print what a spare server needs to load this snapshot.
snapshot_settings() { check_rdb "$1" | sed -n 's/.*Selecting DB ID //p' | enough_databases; }

# aof_settings CONFIG: the same for the AOF of the server that has this configuration file.
aof_settings() {
  config_lines "$1" | sed -nE 's/^(cluster-)?databases //p' | enough_databases
  config_lines "$1" | sed -nE '/^append(dir|file)name /p'
  echo 'appendonly yes'
}

# save_spare FOLDER: have the spare server write its snapshot, and print its number of keys.
save_spare() { "$CLI" -s "$1/socket" -e DBSIZE && "$CLI" -s "$1/socket" -e SAVE > /dev/null; }

# aof_to_snapshot FOLDER: write FOLDER/dump.rdb from the folder's AOF, if it has one.
aof_to_snapshot() {
  [ ! "${1:?}" -ef "${DIR-}" ] || refuse "$1 is the server's own folder. Use a copy." || return
  [ -d "$1/$(config_value "${CONF:-/dev/null}" appenddirname || echo appendonlydir)" ] || { ls "$1/dump.rdb"; return; }
  with_spare "$1" "$(aof_settings "${CONF:-/dev/null}")" save_spare "$1"
}

# require_backup_file FILE: refuse unless this host has the file.
require_backup_file() {
  [ "${1-}" ] || refuse "set BACKUP_FILE to the backup's path on this host." || return
  [ -f "$1" ] || refuse "there is no backup \"$1\" on this host. Check the path, or copy the file here."
}

# require_backup FILE: refuse unless the installed version can read this snapshot.
require_backup() {
  require_backup_file "${1-}" || return
  check_rdb "$1" > /dev/null || refuse "${CLI%cli}check-rdb rejects $1. It is damaged, or from a newer version."
}

# require_no_replica NODE: refuse unless this host's server would keep restored data.
require_no_replica() {
  if CLI_LIMIT=5 is_replica "${1:?}" &> /dev/null || grep -qE '^(replicaof|slaveof) ' "${CONF:?}"; then
    refuse "$1 is a replica, or $CONF makes it one, so it would discard the backup. Restore on the master."
  fi
}

# can_restore NODE FILE: refuse unless this host's server would keep the restored data, and replace_data has room.
can_restore() {
  local bytes backup
  require_no_replica "${1:?}" && require_backup "${2-}" || return
  [ -d "${DIR-}" ] || refuse "set DIR to the folder of this host's server." || return
  bytes=$(CLI_LIMIT=5 info_field "$1" used_memory 2> /dev/null) || bytes=0
  backup=$(size_of "$2")
  can_copy_for_restore "$1" "$bytes" "$2" || return
  [ "${SKIP_SAFETY_COPY-}" = yes ] || has_room "$DIR" "$backup" ||
    refuse "there is no room for the backup's $((backup / 1048576 + 1)) MB in $DIR. Free some." || return
  # This is only a warning, because a snapshot is often much smaller than the data in memory.
  has_room "$DIR" $((backup + bytes)) ||
    echo "Warning: $DIR may need $(((backup + bytes) / 1048576 + 1)) MB for the backup and the server's last snapshot. Free some first."
}

# can_copy_for_restore NODE MEMORY FILE: refuse unless the safety copy fits, even on a disk that also gets the backup.
can_copy_for_restore() { can_copy "$1" $((3 * ($2 + $(size_of "$DIR"/appendonly*)) + $(size_of "$3"))); }

# describe_backup FILE: print a snapshot's number of keys, and when it was taken.
describe_backup() {
  local report
  report=$(check_rdb "$1") || return
  echo "$(sed -n 's/^\[info\] \([0-9]*\) keys read$/\1/p' <<< "$report") keys of $1," \
    "from $(date -d "@$(sed -n "s/.*AUX FIELD ctime = '\([0-9]*\)'/\1/p" <<< "$report")" '+%F %T %Z')"
}

# warn_of_other_history NODE FILE: a snapshot's replication ID is the only hint of where it is from.
warn_of_other_history() {
  local history
  history=$(check_rdb "$2" | sed -n "s/.*AUX FIELD repl-id = '\(.*\)'/\1/p")
  [[ $(cli "$1" INFO replication) = *"$history"* ]] ||
    echo "Warning: $2 is from another deployment, or $1 has changed its replication ID since, as at a restart."
}

# replace_data FILE: stop this host's server, and give it a snapshot.
# Destroys: this server's data, and its replicas' when it starts. It takes a safety copy, which choose_undo finds.
replace_data() {
  local node other sum snapshot aof aof_folder target old='the files of the stopped server' is_running='' bytes=0 also_replaced=()
  node=$(own_server) && require_own_files && require_backup "${1-}" || return
  if server_answers "$node"; then
    require_no_replica "$node" && old="the $(count_keys "$node") keys of" is_running=yes || return
    warn_of_other_history "$node" "$1"
    bytes=$(info_field "$node" used_memory)
  fi
  if [ "${SENTINELS-}" ] && [ "$(live_sentinels)" ]; then
    require_master "$node" && require_stopped_replicas "$node" || return
  fi
  for other in $SERVERS; do
    [ "$other" = "$node" ] || ! server_answers "$other" || has_writes_of "$node" "$other" 2> /dev/null || also_replaced+=("$other")
  done
  # The copy comes after the stop, so that it has the last write. A lack of room should show before.
  can_copy_for_restore "$node" "$bytes" "$1" || return
  echo "Replacing $old $node with the $(describe_backup "$1")."
  # With an AOF, Redis ignores dump.rdb, so the snapshot has to become the AOF.
  { read -r snapshot; read -r aof; read -r aof_folder; } < <(data_names "$CONF")
  if has_aof "$CONF"; then target=$aof; else target=$snapshot; fi
  install -m 600 -o redis -g redis "$1" "$DIR/restoring" && sum=$(short_sum "$DIR/restoring") &&
    { [ -z "$is_running" ] || cli "$node" -e SHUTDOWN SAVE; } && systemctl stop redis-6379 || return
  safety_copy "$node" "${also_replaced[@]}" || refuse "$node is stopped, and still has its data. Repeat this step, or start it." || return
  echo "$(date +%s) $sum ${SAFETY_COPY:+$SAFETY_COPY/${node/:/-}}" >> "$DIR/restores.log" && BEFORE=$(copy_to_undo) &&
    rm -rf "${DIR:?}"/{appendonly*,"${snapshot:?}","${aof:?}","${aof_folder:?}"} && mv "$DIR/restoring" "$DIR/$target" &&
    echo "$node is stopped, and has the snapshot.${BEFORE:+ The old data is in BEFORE=$BEFORE}"
}

# short_sum FILE: print the checksum by which restores.log knows a snapshot.
short_sum() { sha256sum < "$1" | cut -c 1-16; }

# copy_to_undo: print the folder of the copy from before the last restore. If that only repeated
# a restore of the same day, its copy holds the backup, so this is the copy from before the first.
copy_to_undo() {
  awk '$2 "" != sum || $1 > began + 86400 { began = $1; sum = $2 ""; sub(/^[^ ]* [^ ]* /, ""); folder = $0 }
    END { print folder }' "$DIR/restores.log"
}

# choose_undo: list the copies that restores have taken on this host, and set BACKUP_FILE to the one that undoes the last.
# If the last restore was an undo, it chooses the same copy again.
choose_undo() {
  local folder file sum last undo=''
  BACKUP_FILE=''   # so that the next step can't restore the backup once more
  [ -s "${DIR:?}/restores.log" ] || refuse "this host has restored nothing. Run this where you replaced the data." || return
  last=$(tail -n 1 "$DIR/restores.log" | cut -d' ' -f2)
  while read -r _ sum folder; do
    for file in ${folder:+"${folder%/*}"/*/dump.rdb}; do
      [ -e "$file" ] || continue
      echo "Kept: $(describe_backup "$file")"
      [[ $sum = "$last" || $(short_sum "$file") != "$last" ]] || undo=$file
    done
  done < "$DIR/restores.log"
  folder=$(copy_to_undo)
  file=${undo:-$folder/dump.rdb}
  [ -z "$undo" ] || echo "Warning: the last restore was already an undo. If it finished, stop here, because this only repeats it." \
    "${folder:+To reverse it instead, set BACKUP_FILE=$folder/dump.rdb}"
  [ "$undo$folder" ] || refuse "the last restore took no safety copy." || return
  [ -e "$file" ] || refuse "$folder has no snapshot. Look at its files, or set BACKUP_FILE to another copy." || return
  require_backup "$file" && BACKUP_FILE=$file &&
    echo "The undo will restore the $(describe_backup "$BACKUP_FILE"). For another copy, set BACKUP_FILE."
}

# repair_aof: cut the newest AOF file of this host's server at its first damage.
# Destroys: every command after the damage. BEFORE is a safety copy of its files.
repair_aof() {
  local node other keys file bytes
  node=$(own_server) && require_own_files || return
  ! server_answers "$node" || refuse "$node is running, so its AOF needs no repair." || return
  for other in $SERVERS; do
    keys=$(count_keys "$other" 2> /dev/null) || continue
    ((keys == 0)) || refuse "$other has $keys keys, so $node doesn't have the only copy. See \"A crash\"." || return
  done
  file=$(printf '%s\n' "$DIR"/appendonlydir/*.incr.aof | sort -V | tail -n 1)
  [ -f "$file" ] || refuse "$DIR has no AOF." || return
  systemctl stop redis-6379 && safety_copy "$node" && BEFORE=${SAFETY_COPY:+$SAFETY_COPY/${node/:/-}/files} &&
    echo "Repairing $file of $node.${BEFORE:+ The damaged AOF is in BEFORE=$BEFORE}" &&
    bytes=$(wc -c < "$file") && "${CLI%cli}check-aof" --fix "$file" && echo "Kept $(wc -c < "$file") of $bytes bytes."
}

# digest_script: print a read-only script that scans for 50 ms from the cursor ARGV[1]. It returns the next cursor,
# and "SLOT NAME DIGEST" for each key. It takes only the size of a huge key, because reading that would block the server.
digest_script() {
  tr '\n' ' ' << 'EOF'
local call, sha = redis.call, redis.sha1hex
local function slot(key)
  local tag, crc = key:match('^[^{]*{([^}]+)}') or key, 0
  for i = 1, #tag do
    crc = bit.bxor(crc, tag:byte(i) * 256)
    for _ = 1, 8 do crc = crc < 32768 and crc * 2 or bit.bxor(crc * 2, 0x11021) end
  end
  return crc % 16384
end
local function unordered(items, step)
  local sum = 0
  for i = 1, #items, step do
    sum = (sum + tonumber(sha(sha(items[i]) .. items[i + step - 1]):sub(1, 12), 16)) % 2^48
  end
  return string.format('%.0f', sum)
end
local sizes = {string = 'STRLEN', list = 'LLEN', set = 'SCARD', hash = 'HLEN', zset = 'ZCARD', stream = 'XLEN'}
local function digest(key, kind)
  if not sizes[kind] then return sha(call('DUMP', key)) end
  local size = call(sizes[kind], key)
  if size > (kind == 'string' and 1e8 or 1e5) then return 'size=' .. size end
  if kind == 'string' then return sha(call('GET', key)) end
  if kind == 'list' then return sha(cjson.encode(call('LRANGE', key, 0, -1))) end
  if kind == 'set' then return unordered(call('SMEMBERS', key), 1) end
  if kind == 'hash' then
    local items = call('HGETALL', key)
    for i = 1, #items, 2 do
      local ttl = redis.pcall('HPTTL', key, 'FIELDS', 1, items[i])[1]
      if not ttl then break elseif ttl >= 0 then items[i] = items[i] .. ',ttl' end
    end
    return unordered(items, 2)
  end
  if kind == 'zset' then
    local items = call('ZRANGE', key, 0, -1, 'WITHSCORES')
    for i = 2, #items, 2 do items[i] = string.format('%.17g', tonumber(items[i]) + 0) end
    return unordered(items, 2)
  end
  local items = call('XRANGE', key, '-', '+')
  for _, group in ipairs(call('XINFO', 'GROUPS', key)) do items[#items + 1] = {group[2], group[6], group[8]} end
  return sha(cjson.encode(items))
end
local function escape(byte) return string.format('%%%02X', byte:byte()) end
local function now() local time = call('TIME') return time[1] + time[2] / 1e6 end
local lines, deadline = {ARGV[1]}, now() + 0.05
while true do
  local page = call('SCAN', lines[1], 'COUNT', 5)
  lines[1] = page[1]
  for _, key in ipairs(page[2]) do
    local kind = redis.pcall('TYPE', key)
    if kind.err and not kind.err:find('non local key') then return kind end
    if kind.ok and kind.ok ~= 'none' and key ~= 'runbook:check' then
      lines[#lines + 1] = (ARGV[2] == '' and 0 or slot(key)) .. ' "' .. key:gsub('[^!#$&-~]', escape) .. '" ' ..
        kind.ok .. (call('PTTL', key) < 0 and ',' or ',ttl,') .. digest(key, kind.ok)
    end
  end
  if lines[1] == '0' or now() > deadline then return lines end
end
EOF
}

# list_values SLOTS_FILE CLIENT...: print the database, name and digest of every key that a redis-cli command reaches.
# Names are percent-encoded. With '' for SLOTS_FILE, it prints the keys of all slots.
list_values() (
  set -o pipefail
  script=$(digest_script) && databases=$("${@:2}" -e INFO keyspace | sed -n 's/^db\([0-9]*\):.*/\1/p') || exit
  for db in $databases; do
    cursor=''
    while [ "$cursor" != 0 ]; do
      page=$("${@:2}" -e -n "$db" EVAL_RO "$script" 0 "${cursor:-0}" "${1:+slots}") || { echo "$page" >&2; exit 1; }
      cursor=${page%%$'\n'*}
      printf 'db %s\n%s\n' "$db" "$page"
    done
  done | awk -v file="$1" '
    BEGIN { while (file != "" && (getline < file) > 0) for (i = 1; i <= NF; i++) wanted[$i] }
    $1 == "db" { db = $2 }
    NF == 3 && (file == "" || $1 in wanted) { print db ":" $2, $3 }' | LC_ALL=C sort -u -k1,1
)

# compare_with_backup NODE FILE [SLOTS_FILE]: fail unless the server has every key of the snapshot, with its value.
# On a Cluster master, a file of slot numbers limits that to the keys of those slots.
compare_with_backup() {
  local folder missing different others huge
  require_address "${1-}" && require_backup_file "${2-}" || return
  (($# < 3)) || { grep -qs '[0-9]' "$3" && ! grep -q '[^0-9[:space:]]' "$3"; } ||
    refuse "\"$3\" is not a file of slot numbers." || return
  # The server comes first, so that a key that expires meanwhile doesn't count as missing.
  folder=$(mktemp -d) && list_values "${3-}" cli "$1" > "$folder/server" &&
    ln -s "$(realpath "$2")" "$folder/dump.rdb" &&
    with_spare "$folder" "$(snapshot_settings "$2")" list_values "${3-}" "$CLI" -s "$folder/socket" > "$folder/backup" ||
    refuse "$1 has not been compared with $2." || return
  LC_ALL=C join -v 2 "$folder/server" "$folder/backup" | cut -d' ' -f1 > "$folder/missing"
  LC_ALL=C join "$folder/server" "$folder/backup" | awk '$2 != $3 { print $1 }' > "$folder/different"
  missing=$(wc -l < "$folder/missing") different=$(wc -l < "$folder/different")
  others=$(LC_ALL=C join -v 1 "$folder/server" "$folder/backup" | wc -l)
  huge=$(awk '$2 ~ /size=/' "$folder/backup" | wc -l)
  ((missing == 0)) || problem_line "$1 lacks $missing of the backup's keys, listed in $folder/missing" "Back up and restore"
  ((different == 0)) ||
    problem_line "$1 differs in the value or TTL of $different of the backup's keys, listed in $folder/different" "Back up and restore"
  ((missing + different == 0)) || return
  echo "OK: $1 has all $(wc -l < "$folder/backup") keys of the backup${3:+ in its slots}, and $others others." \
    "Their values are the same, and so is whether they have a TTL."
  ((huge == 0)) || echo "Of $huge keys with over 100,000 elements or 100 MB, only the size was compared."
  rm -r "$folder"
}

# installed_version: print the product and version of the program SERVER, as in "redis 7.0.15".
installed_version() { "$SERVER" --version | sed -n 's/^Redis server v=\([^ ]*\).*/redis \1/p; s/.*erver v=\([^ ]*\).*/valkey \1/p' | grep .; }

# running_version NODE: the same for a running server or Sentinel. Valkey reports a redis_version too, before its own.
running_version() {
  local CLI_LIMIT=5 client=cli
  [[ " ${SENTINELS-} " != *" $1 "* ]] || client=sentinel
  "$client" "$1" INFO server | tr -d '\r' | sed -nE 's/^(redis|valkey)_version:/\1 /p' | tail -n 1 | grep .
}

# old_version: the same for the server that wrote the snapshot of save_for_rollback.
old_version() {
  check_rdb "${DIR:?}-before-upgrade/dump.rdb" | sed -nE "s/.*AUX FIELD (redis|valkey)-ver = '(.*)'/\1 \2/p" | tail -n 1 | grep .
}

# check_new_version NODE: fail unless a server or Sentinel runs the installed version.
check_new_version() {
  local running installed
  running=$(running_version "${1:?}") && installed=$(installed_version) && [ "$running" = "$installed" ] ||
    refuse "$1 runs ${running:-nothing}, but $SERVER is ${installed:-unknown}. Check ExecStart in its service." || return
  echo "OK: $1 runs $running, the installed version. Before the upgrade, this host ran $(old_version)."
}

# check_old_version NODE: fail unless it runs the release from before the upgrade, at any patch level.
check_old_version() {
  local running old
  running=$(running_version "${1:?}") && old=$(old_version) && [ "${running%.*}" = "${old%.*}" ] ||
    refuse "$1 runs ${running:-nothing}, but ran ${old:-an unknown version} before the upgrade. Repeat \"Going back\"." || return
  echo "OK: $1 runs $running, and ran $old before the upgrade."
}

# has_no_fork NODE: the server is writing neither a snapshot nor a new AOF.
has_no_fork() { has_field "$1" rdb_bgsave_in_progress 0 && has_no_rewrite "$1"; }

# save_for_rollback NODE: keep a snapshot of this host's server, and the files that an upgrade changes.
save_for_rollback() {
  local saved=${DIR:?}-before-upgrade file kept_files=("${CONF:?}")
  require_own_server "${1-}" || return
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
  require_own_server "${1-}" || return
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
    check_new_version "$1"
}

# roll_back: put back what save_for_rollback kept on this host.
# Destroys: this host's writes and settings since the upgrade. The data gets a safety copy; the settings have no way back.
roll_back() {
  local saved=${DIR:?}-before-upgrade node old installed
  require_own_files || return
  [ -e "$saved/files.tar" ] || refuse "$saved has no files from before the upgrade." || return
  require_backup "$saved/dump.rdb" || return
  old=$(old_version) && installed=$(installed_version) && [ "${installed%.*}" = "${old%.*}" ] ||
    refuse "$SERVER is ${installed:-unknown}. Install ${old:-the old version} first, and set SERVER and CLI." || return
  for node in $SERVERS; do
    ! server_answers "$node" || refuse "stop the server $node first." || return
  done
  for node in ${SENTINELS-}; do
    require_address "$node" || return
    ! sentinel_answers "$node" || refuse "stop the Sentinel $node first." || return
  done
  can_copy "$(own_server)" $((3 * $(size_of "$DIR"/{appendonly*,dump.rdb}))) || return
  echo "Putting back, for $old: $(tar -tPf "$saved/files.tar" | paste -sd' ')"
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

# claimed_by NODE: print the slots that a node claims.
claimed_by() { own_line "$1" | cut -d' ' -f9- | each_slot; }

# covers_each_slot_once: the slot map on standard input has no gap and no overlap.
covers_each_slot_once() { [ "$(each_slot | sort | uniq -c | grep -c '^ *1 ')" = 16384 ]; }

# keys_in_slot NODE SLOT [COUNT]: print up to COUNT keys, or 100, quoted as redis-cli reads them.
keys_in_slot() { cli "$1" --no-raw CLUSTER GETKEYSINSLOT "$2" "${3:-100}" | grep -o '".*"'; }

# version_of NODE: print the product and its version, such as redis-7.0.15 or valkey-9.1.0.
version_of() { running_version "${1:?}" | tr ' ' - | grep .; }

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
  for node in "${SEED_NODE:?}" $(nodes); do has_state_ok "$node" || { echo "$node is not ok"; return 1; }; done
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
    migrations | awk '$3 !~ /^(completed|success|cancell?ed|failed)$/ { print $1 }'
    for node in $(nodes master); do   # Redis retries an import that has failed
      cli "$node" CLUSTER INFO | grep -q 'slot_migration_active_tasks:[1-9]' && echo "$node"
    done
  )
  [ "$running" ] || return 0
  problem_line "an atomic migration is running on $(sort -u <<< "$running" | xargs)" "Atomic migrations"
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

# no_stray_keys: no master has keys of another's slot, as an abandoned migration leaves them.
no_stray_keys() {
  local node used slot status=0
  seed_answers || return
  for node in $(nodes master); do
    [ "$(cli "$node" DBSIZE)" != 0 ] || continue
    # Redis 8.8 counts no keys in another master's slot, but DBSIZE includes them.
    used=$(cli "$node" EVAL_RO "local used, left = {}, redis.call('DBSIZE') for slot = 0, 16383 do \
      local keys = redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) left = left - keys \
      if keys > 0 then used[#used + 1] = slot end end if left > 0 then used[#used + 1] = 'unknown' end return used" 0)
    ! grep '[A-Z]' <<< "$used" || return
    for slot in $(grep -vxFf <(claimed_by "$node") <<< "$used" | xargs); do
      problem_line "$node has stray keys in slot $slot" "Close an open slot"
      status=1
    done
  done
  return $status
}

# masters_have_replicas: every replica is connected, and every master with slots has one.
masters_have_replicas() {
  local CLI_LIMIT=5 node id flags master ranges followed='' idle='' status=0
  local -A masters=()
  for node in $(nodes); do
    read -r id _ flags master _ _ _ _ ranges <<< "$(own_line "$node" 2> /dev/null)"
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

# cluster_is_whole: run the checks that an upgrade depends on, and print every problem.
cluster_is_whole() {
  local status=0
  seed_answers || return
  all_up || status=1
  slots_are_stable || status=1
  masters_have_replicas || status=1
  return $status
}

# try_writes: write 50 keys, which spread over the masters and expire after a minute.
try_writes() {
  local replies
  seed_answers || return
  replies=$(printf 'SET runbook:%s 1 EX 60\n' {1..50} | CLI_LIMIT=30 cli "${SEED_NODE:?}" -c 2>&1 | grep -v Redirected | sort -u)
  echo "writes: $replies"
  [ "$replies" = OK ]
}

# cluster_problems: print what is wrong with the nodes, slots and replicas, and fail if anything is.
cluster_problems() {
  if cluster_is_whole; then nodes_agree; return; fi
  masters_have_quorum || true
  shards_have_nodes || true
  return 1
}

# check_cluster: print each problem with the runbook that helps, or else what was checked.
check_cluster() {
  local status=0 up problems
  seed_answers || return
  problems=$(cluster_problems) || status=1
  mapfile -t up < <(CLI_LIMIT=5 nodes)
  problems+=$'\n'$(SENTINELS='' failover_risks "${up[@]}"; leftover_settings "${up[@]}")
  ! redirect_if_quorum_lost <<< "$problems" | grep . && ((status == 0)) || return 1
  try_writes || { problem_line "writes fail with the error above" "Rejected commands"; return 1; }
  echo "OK: all $(nodes | wc -l) nodes answer and agree, each slot has one master and isn't moving," \
    "each master has a connected replica, no temporary setting is left, and 50 writes succeeded. Your keys and the placement weren't checked."
}

# check_version VERSION: every node is up, and runs this version, as version_of prints it.
check_version() {
  local CLI_LIMIT=5 node version status=0
  [[ ${1-} =~ ^(redis|valkey)-[0-9] ]] || refuse "name a version, as in: check_version redis-7.0.15" || return
  all_up || return
  for node in $(nodes); do
    version=$(version_of "$node")
    [ "$version" = "$1" ] ||
      { problem_line "$node runs $version, not $1. Correct its ExecStart, and run systemctl daemon-reload" "Rolling upgrade"; status=1; }
  done
  ((status == 0)) && echo "OK: all $(nodes | wc -l) nodes run $1: $(nodes | xargs)"
}

# ---- Cluster: nodes ----

# on_all COMMAND: send a command to every node, or to none if one is down.
on_all() {
  local node members subcommand=${2-}
  [[ ! ${subcommand^^} =~ ^SET(USER)?$ ]] || require_plain_passwords "$@" || return
  members=$(nodes)
  { all_up && [ "$members" = "$(nodes)" ]; } || refuse "a node would miss this. Bring it back, or have the others forget it." || return
  for node in $members; do cli "$node" -e "$@" || return; done
}

# forget_node ID: have the nodes that are up forget a dead one.
forget_node() {
  local node
  seed_answers || return
  node=$(cluster_members | awk -v id="${1:?}" '$1 == id { print $2 }')
  # A dead replica's line of CLUSTER NODES also has the ID of its master.
  [ -z "$node" ] || ! answers_as "$1" "$node" ||
    refuse "that is the ID of $node, which is running. check_cluster prints the dead node's. Nothing has changed." || return
  for node in $(nodes); do CLI_LIMIT=5 cli "$node" CLUSTER FORGET "${1:?}"; done
}

# require_replaced NODE: refuse while a dead master has a running replica, which would copy whatever that master loads.
require_replaced() {
  local id
  seed_answers || return
  id=$(dead_masters | awk -v node="$1" '$2 == node { print $1 }')
  [[ -z $id || -z $(live_replicas "$id") ]] || refuse "no replica has replaced $1 yet. Go back to step 1. Nothing has changed."
}

# is_back NODE: it has synced as a replica, or it still has its slots because nobody has replaced it.
is_back() { is_ready_replica "$1" || { cluster_members | grep -E " $1 [a-z,]+ - [0-9]+ [0-9]" > /dev/null && all_see_as master "$1"; }; }

# is_on_this_host NODE: refuse to touch the files of another host's node.
is_on_this_host() {
  require_address "${1-}" || return
  [ "${1%:*}" = "${ME-}" ] || refuse "$1 is not on this host, ${ME-}."
}

# require_forgotten NODE: refuse unless the cluster has forgotten this node, and serves every slot without it.
require_forgotten() {
  local CLI_LIMIT=5 seed=${SEED_NODE:?} members
  members=$(cli "$seed" CLUSTER NODES | awk 'NF >= 8 { sub(/@.*/, "", $2); print $2 }' | grep .) ||
    refuse "$seed doesn't list its cluster. Nothing has changed." || return
  ! grep -qxF "$1" <<< "$members" ||
    refuse "$1 is still in the cluster of $seed. Check the address, and have the others forget it first. Nothing has changed." || return
  [ -z "$(claimed_by "$1" 2> /dev/null)" ] || refuse "$1 is running as a master with slots. Nothing has changed." || return
  slots | covers_each_slot_once || refuse "some slots have no master, so $1 may have the last copy of their keys. Nothing has changed."
}

# empty_node NODE [FOLDER]: on its host, stop a node, and take away its data and identity. Its cluster must
# have forgotten it, unless FOLDER has a complete backup.
# Destroys: all of the node's files. They move to /var/lib/redis/old-*, from where you can move them back.
empty_node() {
  local node=${1-} folder=${2-} data reason held='is not running' old
  is_on_this_host "$node" || return
  data=/var/lib/redis/${node##*:}
  if server_answers "$node"; then
    has_field "$node" cluster_enabled 1 > /dev/null || refuse "$node is not a Cluster node. Nothing has changed." || return
    wait_until has_no_rewrite "$node"
    held="is a $(info_field "$node" role | sed s/slave/replica/) with $(cli "$node" DBSIZE) keys"
  fi
  if [ -z "$folder" ]; then
    require_forgotten "$node" || return
    reason='the cluster has forgotten it, and serves every slot'
  else
    check_backup "$folder" || return
    if ! server_answers "$node"; then
      :   # It has nothing but its files, which are kept below.
    elif has_field "$node" aof_enabled 1 > /dev/null && [ "$(running_version "$node")" != "$(installed_version)" ]; then
      # After going back from an upgrade, the installed version couldn't verify a snapshot.
      echo "$node runs another version than $SERVER, so its AOF, which is kept below, serves as its copy."
    else
      safety_copy "$node" || return
    fi
    reason="$folder is a complete backup"
  fi
  echo "Emptying $node, which $held, because $reason."
  systemctl stop "redis-${node##*:}" && mkdir -p "$data" && old=$(mktemp -d "/var/lib/redis/old-$(date +%F-%H%M%S)-XXXX") &&
    mv "$data" "$old" && install -d -m 750 -o redis -g redis "$data" && rm -f "/etc/redis/${node##*:}.conf.started" &&
    echo "$node is stopped and empty. To undo that before it starts: mv -T $old/${node##*:} $data"
}

# ---- Cluster: move slots ----

# claim_slots NODE SLOTS: give a restored node those of its slots, one per line, that it lacks because they have no keys.
claim_slots() {
  local missing
  mapfile -t missing < <(grep -vxFf <(claimed_by "$1") <<< "${2:?}")
  ((${#missing[@]} == 0)) || cli "$1" -e CLUSTER ADDSLOTS "${missing[@]}" > /dev/null || return
  echo "$1 now has $(cli "$1" DBSIZE) keys and $(claimed_by "$1" | wc -l) slots."
}

# rebalance MASTER WEIGHT: give a master its share of the slots. Other empty masters stay empty.
rebalance() {
  local seed=${SEED_NODE:?} id donor
  require_address "${1-}" || return
  { all_up && slots_are_stable && no_stray_keys && nodes_agree; } || refuse "solve that first. No slot has moved." || return
  { id=$(id_of "$1") && sees_as master "$1" "$seed"; } || refuse "$1 is not a master of this cluster." || return
  [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || refuse "the weight must be a number, such as 1." || return
  # With --cluster-use-empty-masters, even a master of weight 0 can get the slots left by rounding.
  # So an empty master gets one slot first, which makes it count without that option.
  if [[ $2 = *[1-9]* && -z $(claimed_by "$1") ]]; then
    donor=$(for donor in $(nodes master); do echo "$(claimed_by "$donor" | wc -l) $donor"; done | sort -n | tail -n 1)
    cli "$seed" --cluster reshard "$seed" --cluster-from "$(id_of "${donor#* }")" --cluster-to "$id" \
      --cluster-slots 1 --cluster-yes > /dev/null || return
    wait_until nodes_agree
  fi
  cli "$seed" --cluster rebalance "$seed" --cluster-weight "$id=$2"
}

# batch_size NODE SLOT: print how many of a slot's keys one MIGRATE may take, or refuse if a key is too big.
# MIGRATE blocks both nodes, and one that is blocked for cluster-node-timeout fails over.
batch_size() {
  local limit=$((${BIG_KEY_MB:-20} * 1000000)) keys sizes largest
  keys=$(keys_in_slot "$1" "$2" "$(cli "$1" CLUSTER COUNTKEYSINSLOT "$2")") || { echo 100; return; }
  sizes=$(awk '{ print "MEMORY USAGE", $0, "SAMPLES 100" }' <<< "$keys" | cli "$1" --no-raw | grep '^([a-z]') &&
    ! grep '^(error)' <<< "$sizes" | grep -v -m 1 ' ASK ' >&2 || refuse "$1 doesn't report the sizes of its keys." || return
  sizes=$(paste -d' ' <(awk '{ print $2 + 0 }' <<< "$sizes") <(echo "$keys") | sort -rn)
  largest=${sizes%% *}
  if ((largest > limit)); then
    awk -v limit="$limit" '$1 > limit && NR <= 10 { sub(/^[0-9]+/, int($1 / 1e6) " MB:"); print }' <<< "$sizes" >&2
    refuse "these keys of slot $2 could block $1 until it fails over. Nothing has changed. See \"Close an open slot\"."
  else
    echo $((largest * 100 > limit ? limit / largest : 100))
  fi
}

# move_slot SLOT TARGET: move a slot's keys and then the slot, or finish such a move.
move_slot() {
  local slot=${1:?} target=${2:?} map source target_id batch keys reply db
  require_address "$target" && seed_answers || return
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
    wait_until has_state_ok "$source"
    batch=$(batch_size "$source" "$slot") || return
    echo "Moving slot $slot from $source to $target"
    # The first command corrects a target that has missed a failover.
    cli "$target" -e CLUSTER SETSLOT "$slot" NODE "$(id_of "$source")" && wait_until has_state_ok "$target" &&
      cli "$target" -e CLUSTER SETSLOT "$slot" IMPORTING "$(id_of "$source")" &&
      cli "$source" -e CLUSTER SETSLOT "$slot" MIGRATING "$target_id" || return
    while keys=$(keys_in_slot "$source" "$slot" "$batch"); do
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
  cli "$source" -e CLUSTER SETSLOT "$slot" NODE "$target_id" || is_replica "$source" || return
  grep -qxF "$slot" <(claimed_by "$target") || refuse "$target doesn't claim slot $slot. Run check_cluster." || return
  echo "OK: $target owns slot $slot, with $(cli "$target" CLUSTER COUNTKEYSINSLOT "$slot") keys, and $source had none left."
}

# asking NODE LINE [OPTION...]: run a command on a node's own copy of a key in an open slot.
asking() { require_address "${1-}" && printf 'ASKING\n%s\n' "${2:?}" | cli "$1" "${@:3}" | tail -n +2; }

# drop_stale_copy NODE KEY: delete one copy of a key that both ends of an open slot have. KEY has its quotes.
# Destroys: NODE's copy of the key. A file /var/lib/redis/old-key-* gets the command that recreates it, without a TTL.
drop_stale_copy() {
  local node=${1-} key=${2-} one_key='^"([^"\\]|\\.)*"$' slot ends other value file
  require_address "$node" && seed_answers || return
  [[ $key =~ $one_key ]] || refuse "name one key with its quotes, as move_slot prints it. Nothing has changed." || return
  slot=$(cli "${SEED_NODE:?}" <<< "CLUSTER KEYSLOT $key")
  ends=$(slots | grep -F "[$slot-" | cut -d' ' -f1)
  { grep -qxF "$node" <<< "$ends" && other=$(grep -vxF "$node" <<< "$ends"); } ||
    refuse "slot $slot isn't open between $node and another master. Nothing has changed." || return
  { value=$(asking "$node" "DUMP $key" --no-raw | grep '^"') && [ "$(asking "$other" "EXISTS $key")" = 1 ]; } ||
    refuse "$node and $other don't both have $key. Nothing has changed." || return
  echo "Deleting $key on $node, because $other has it too."
  file=$(mktemp /var/lib/redis/old-key-XXXXXX) && printf 'RESTORE %s 0 %s REPLACE\n' "$key" "$value" > "$file" &&
    [ "$(asking "$node" "UNLINK $key")" = 1 ] &&
    echo "Deleted 1 key. To get that value back once the slot has moved: cli $node -c < $file"
}

# ---- Cluster: back up and restore ----

# slot_history: print what changes whenever a slot starts to move, even if it ends up where it was.
slot_history() {
  local CLI_LIMIT=5 node
  for node in $(nodes master); do own_line "$node" | cut -d' ' -f1,7,9- | grep ' .* '; done
  migrations | cut -d' ' -f1,2
}

# require_checksums FOLDER: refuse if a snapshot isn't the one that was saved under its name. Early backups have none.
require_checksums() {
  [ ! -e "$1/checksums" ] || (cd "$1" && sha256sum --check --quiet checksums >&2) ||
    refuse "a snapshot in $1 is not the one that was saved under its name. Copy the backup again."
}

# saved_slots FOLDER SAVED: print the slots that the master at this address had, one per line.
saved_slots() { awk -v saved="$2" '$1 == saved' "$1/slots" | each_slot | grep .; }

# check_backup FOLDER: the backup is complete, and the installed version can read it.
check_backup() {
  local saved
  { [ -f "${1-}/slots" ] && covers_each_slot_once < "$1/slots"; } ||
    refuse "\"${1-}\" is missing on this host, or has no complete slot map. Check BACKUP_FOLDER, or use another backup." || return
  while read -r saved _; do
    check_rdb "$1/$saved.rdb" > /dev/null || refuse "this version can't read $1/$saved.rdb. Use another backup." || return
    echo "$saved: $(describe_backup "$1/$saved.rdb")"
  done < "$1/slots"
  require_checksums "$1" || return
  echo 'backup complete'
}

# back_up_cluster FOLDER: save each master's snapshot, and last the slot map, unless a slot has moved.
back_up_cluster() {
  local history map node
  [ "${1-}" ] || refuse "set BACKUP_FOLDER to the path of a new folder." || return
  seed_answers || return
  history=$(slot_history)
  slots_are_stable || refuse "a backup would miss keys. Solve that first." || return
  no_stray_keys || echo 'The backup goes on, but a restore drops stray keys. Solve that, and take another.'
  map=$(CLI_LIMIT=5 slots | grep ' [0-9]')
  mkdir -m 700 "${1:?}" || return
  for node in $(cut -d' ' -f1 <<< "$map" | xargs); do back_up "$node" "$1/$node.rdb" || return; done
  [ "$(slot_history)" = "$history" ] || refuse "a migration or failover began during the backup. Delete $1, and repeat it." || return
  (cd "$1" && sha256sum -- *.rdb > checksums) && version_of "${map%% *}" > "$1/version" &&
    echo "$map" > "$1/slots" && check_backup "$1"
}

# drop_stray_slots NODE SLOT...: give up the slots that the backup in FOLDER gives to other masters than SAVED.
# Destroys: a restored node's keys in those slots. The backup's snapshot still has them.
drop_stray_slots() {
  local saved coverage slot keys
  require_address "${1-}" || return
  saved=$(saved_slots "${FOLDER-}" "${SAVED-}") || refuse "FOLDER has no backup of SAVED. Nothing has changed." || return
  [ "$(cli "$1" CLUSTER NODES | grep -c connected)" = 1 ] || refuse "$1 is down, or already in a cluster. Nothing has changed." || return
  { [ "${2-}" ] && [ "$(claimed_by "$1" | grep -vxFf <(echo "$saved"))" = "$(printf '%s\n' "${@:2}" | sort -n)" ]; } ||
    refuse "those aren't the slots that $1 claims beyond those of $SAVED. Nothing has changed." || return
  coverage=$(cli "$1" CONFIG GET cluster-require-full-coverage | tail -n 1)
  cli "$1" -e CONFIG SET cluster-require-full-coverage no > /dev/null && wait_until has_state_ok "$1" || return
  for slot in "${@:2}"; do
    echo "Dropping stray keys in slot $slot: $(cli "$1" CLUSTER COUNTKEYSINSLOT "$slot")"
    while keys=$(keys_in_slot "$1" "$slot"); do
      ! awk '{ print "UNLINK", $0 }' <<< "$keys" | cli "$1" | grep '[A-Z]' || return
    done
  done
  cli "$1" -e CONFIG SET cluster-require-full-coverage "$coverage" > /dev/null &&
    cli "$1" -e CLUSTER DELSLOTS "${@:2}" > /dev/null &&
    echo "$1 has dropped the stray keys of $(($# - 1)) slots. They are still in $FOLDER/$SAVED.rdb."
}

# restore_master NODE FOLDER SAVED: on its host, give an emptied node the keys and slots that SAVED had.
# Destroys: the stray keys that the node loads, and no file. The backup's snapshot still has them.
restore_master() {
  local FOLDER=${2-} SAVED=${3-} data saved backup stray
  is_on_this_host "${1-}" && require_address "$SAVED" || return
  data=/var/lib/redis/${1##*:}
  { [ -f "$FOLDER/$SAVED.rdb" ] && saved=$(saved_slots "$FOLDER" "$SAVED"); } || refuse "\"$FOLDER\" has no backup of $SAVED." || return
  { [[ -d $data && -z $(ls -A "$data") ]] && ! server_answers "$1"; } || refuse "$1 has files, or is running. Run empty_node first." || return
  require_checksums "$FOLDER" && backup=$(describe_backup "$FOLDER/$SAVED.rdb") ||
    refuse "$FOLDER/$SAVED.rdb can't be restored. Run check_backup." || return
  echo "Giving $1, which is empty, the $(wc -l <<< "$saved") slots that $SAVED had, and the $backup."
  # A server reads only one of the two names, and with an AOF it moves that file into appendonlydir.
  install -m 600 -o redis -g redis "$FOLDER/$SAVED.rdb" "$data/appendonly.aof" && ln "$data/appendonly.aof" "$data/dump.rdb" &&
    systemctl start "redis-${1##*:}" && wait_until is_loaded "$1" && rm -f "$data/appendonly.aof" || return
  # The node has claimed every slot in which it found a key. If it kept another master's, that one could lose its keys.
  mapfile -t stray < <(claimed_by "$1" | grep -vxFf <(echo "$saved"))
  ((${#stray[@]} == 0)) || drop_stray_slots "$1" "${stray[@]}" || return
  claim_slots "$1" "$saved"
}

# saved_as NODE FOLDER: print the address that has exactly this node's slots in the saved map.
saved_as() {
  awk -v own="$(own_line "$1" | cut -d' ' -f9-)" '$0 == $1 " " own { print $1 }' "$2/slots" | grep .
}

# join_restored FOLDER MASTER...: introduce masters that match the saved map, and compare their values with the backup's.
join_restored() {
  local node other map='' own status=0 pause_ms=$((${WAIT_LIMIT:-180} * 1000))
  local -A files=()
  for node in "${@:2}"; do
    require_address "$node" || return
    files[$node]=$1/$(saved_as "$node" "$1").rdb || refuse "the slots of $node aren't those of the saved map. Empty and restore it again." || return
    map+=" $(own_line "$node" | cut -d' ' -f9-)"
  done
  covers_each_slot_once <<< "$map" || refuse "each snapshot needs exactly one master." || return
  # This comes first, because Ctrl-C, a lost connection and a wait that gives up all skip the end of the function.
  echo "Pausing writes. If this is interrupted, they stay paused for up to $((pause_ms / 1000)) s. Repeat it, or resume them with:"
  echo "  for node in ${*:2}; do cli \$node CLIENT UNPAUSE; done"
  for node in "${@:2}"; do cli "$node" -e CLIENT PAUSE "$pause_ms" WRITE || return; done > /dev/null   # a write would look like a loss
  for node in "${@:3}"; do cli "$2" -e CLUSTER MEET "${node%:*}" "${node##*:}" || return; done > /dev/null
  for node in "${@:2}"; do wait_until has_state_ok "$node"; done
  own=$(mktemp) || return
  for node in "${@:2}"; do
    for other in "${@:2}"; do cli "$other" CLIENT PAUSE "$pause_ms" WRITE; done > /dev/null
    claimed_by "$node" > "$own" && compare_with_backup "$node" "${files[$node]}" "$own" || status=1
  done
  for node in "${@:2}"; do cli "$node" CLIENT UNPAUSE; done > /dev/null
  echo 'Writes have resumed.'
  rm "$own"
  return $status
}

# ---- The proxy stack ----

# stack_has_master SHARD [NODE]: the shard has a master, or this one, and no Sentinel thinks it's down.
stack_has_master() {
  local report
  report=$(stack-admin.sh status)
  ! grep "reach the master of ${1:?}," <<< "$report" &&
    grep -x "ok server ${2:-.*} is the master of $1" <<< "$report" && return
  grep -v '^ok' <<< "$report"
  return 1
}

# stack_address: print the address of this host's server.
stack_address() {
  awk '$1 == "bind" { host = $2 } $1 == "port" { port = $2 }
    END { print host ":" (port ? port : 6379) }' /etc/redis/redis.conf
}

# stack_is_here NODE: this host runs that server.
stack_is_here() { [ "$(stack_address)" = "${1-}" ]; }

# stack_has_stopped: this host's server has stopped. If it hasn't, ask it again.
stack_has_stopped() {
  case $(systemctl is-active redis-server) in inactive | failed) return 0 ;; esac
  systemctl kill --kill-who=main redis-server
  echo "redis-server is still running. Its log says why."
  return 1
}

# stack_stop_server: stop this host's server. During its first AOF rewrite, a replica ignores
# the only signal that systemd sends, and a plain `systemctl stop` would wait forever.
stack_stop_server() { systemctl stop redis-server --no-block && wait_until stack_has_stopped; }

# stack_copy_server: take a safety copy of this host's server. If it runs, that needs CLIENTS_PASSWORD.
stack_copy_server() {
  local node ADMIN_USER='' ADMIN_PASSWORD=${CLIENTS_PASSWORD:-${ADMIN_PASSWORD-}}
  node=$(stack_address)
  [[ ${SKIP_SAFETY_COPY-} = yes || $(CLI_LIMIT=5 cli "$node" PING 2>&1) != *NOAUTH* ]] ||
    refuse "$node is running. To copy it, set CLIENTS_PASSWORD to the pool's redis_auth." || return
  safety_copy "$node"
}

# stack_stop_replica MASTER: stop and copy this host's server, unless it's that master, or not among REPLICAS.
stack_stop_replica() {
  local node is_listed=''
  require_address "${1-}" || return
  ! stack_is_here "$1" || refuse "this host is the master. Run this on its replicas." || return
  for node in ${REPLICAS-}; do ! stack_is_here "$node" || is_listed=yes; done
  [[ -z ${REPLICAS-} || $is_listed ]] || refuse "this host is none of $1's replicas, $REPLICAS." || return
  stack_stop_server && stack_copy_server
}

# stack_can_restore FILE MASTER REPLICAS SUM: refuse unless this is the shard's master, alone, with its own data.
stack_can_restore() {
  local node replicas folder CLI_LIMIT=5
  require_address "$2" || return
  stack_is_here "$2" && ! grep -q '^replicaof ' /etc/redis/redis.conf ||
    refuse "this host isn't the master. Step 1 names it." || return
  for node in $3; do
    require_address "$node" || return
    ! cli "$node" PING &> /dev/null ||
      refuse "$node is still running, and would be promoted with its old data. Stop it first." || return
  done
  replicas=$(info_field "$2" connected_slaves 2> /dev/null) ||
    echo "Not checked: whether $2 has other replicas than $3, because it is down or CLIENTS_PASSWORD is missing."
  [ "${replicas:-0}" = 0 ] || refuse "$2 still has $replicas replicas. Stop them first." || return
  if [ -d "$1" ]; then
    folder=$(realpath "$1")
    [[ -e $1/appendonly.aof.manifest &&
      ($folder = */"${2/:/-}"/files/appendonlydir || $folder = "$(realpath /var/lib/redis)"/before-restore-*) ]] ||
      refuse "$1 isn't a folder that a restore has kept on this host."
  elif ! check_rdb "$1" > /dev/null; then
    refuse "$1 is missing or damaged. Copy it again."
  else
    [ "$(sha256sum < "$1" | cut -c 1-16)" = "$4" ] ||
      refuse "$1 isn't the snapshot that step 1 checked. It may be another shard's."
  fi
}

# stack_data_date FILE: print when a snapshot was saved, or when an AOF's folder was last written.
stack_data_date() {
  local seconds
  if [ -d "$1" ]; then
    seconds=$(stat -c %Y "$1"/* | sort -n | tail -n 1)
  else
    seconds=$(check_rdb "$1" | sed -n "s/.*AUX FIELD ctime = '\([0-9]*\)'.*/\1/p")
  fi
  date -u -d "@$seconds" '+%F %T UTC'
}

# stack_restore FILE MASTER REPLICAS SUM: replace this master's data with a snapshot, or with an AOF's folder.
# Destroys: all keys of this host's server. It takes a safety copy first, which this can restore too.
stack_restore() {
  local file=${1:?} aof=/var/lib/redis/appendonlydir old copy ADMIN_USER='' ADMIN_PASSWORD=${CLIENTS_PASSWORD:-${ADMIN_PASSWORD-}}
  old=/var/lib/redis/before-restore-$(date +%s%N)
  [ "${4-}" ] || refuse "SNAPSHOT_SUM is empty. Paste the line from step 1." || return
  stack_can_restore "$file" "${2-}" "${3:?}" "$4" || return
  echo "Replacing all keys of $2 ($(CLI_LIMIT=5 info_field "$2" db0 2> /dev/null || echo none counted)) with $file," \
    "from $(stack_data_date "$file")"
  stack_stop_server && stack_copy_server || return
  if [ -e "$aof" ]; then
    # With SKIP_SAFETY_COPY, the AOF is moved aside, which needs no room.
    copy=$SAFETY_COPY/${2/:/-}/files/appendonlydir
    if [[ $SAFETY_COPY && -d $copy ]]; then old=$copy && rm -r "$aof"; else mv "$aof" "$old"; fi &&
      echo "The old data is in $old" || return
  fi
  if [ -d "$file" ]; then
    cp -a "$file" "$aof"
  else
    # With an AOF, Redis ignores dump.rdb. It moves this file into a new appendonlydir.
    install -m 640 -o redis -g redis "$file" /var/lib/redis/appendonly.aof
  fi && systemctl start redis-server && wait_until cli "$2" PING > /dev/null || return
  if [ -d "$file" ]; then
    echo "Not checked: the values on $2, because $file is not a snapshot."
  elif server_answers "$2"; then
    # Without a replica, the master refuses writes, so nothing can have changed yet.
    wait_until is_loaded "$2" && compare_with_backup "$2" "$file"
  else
    echo "Not checked: the values on $2, because CLIENTS_PASSWORD is missing or wrong."
  fi
}

# ---- Any twemproxy pool ----

# pool_server NODE COMMAND: run a command on a server, as ADMIN_USER if that is set, or else as a client.
pool_server() {
  ADMIN_PASSWORD=${ADMIN_PASSWORD:-${CLIENTS_PASSWORD-}} cli "${1:?}" "${@:2}"
}

# pool_proxy [HOST:]PORT COMMAND: run a command through a proxy, by default one on this host.
pool_proxy() {
  local proxy=${1:?}
  [[ $proxy = *:* ]] || proxy=127.0.0.1:$proxy
  ADMIN_USER='' ADMIN_PASSWORD=${CLIENTS_PASSWORD-} cli "$proxy" "${@:2}"
}

# pool_proxies: print this host's proxy, and those that PROXIES lists.
pool_proxies() { echo "127.0.0.1:22121 ${PROXIES-}" | xargs -n 1 | sort -u; }

# pool_ok WHAT: end a step by saying what it checked, and with which proxies.
pool_ok() {
  echo "OK: $1. Proxies asked: $(pool_proxies | xargs)"
  [ "$(pool_proxies | wc -l)" != 1 ] || echo "Not checked: any proxy on another host. If there is one, list all in PROXIES."
}

# pool_accepts_writes: 100 writes succeed through this host's proxy, which is enough to reach every shard.
pool_accepts_writes() {
  local replies
  replies=$(seq -f 'SET %g:runbook-probe 1 EX 1' 100 | pool_proxy 22121 2>&1)
  [ "$(grep -cx OK <<< "$replies")" = 100 ] || { grep -vx -m 1 OK <<< "$replies"; return 1; }
  echo ok
}

# pool_never_ejects: the proxy doesn't send a missing shard's writes to other shards.
pool_never_ejects() {
  ! grep -q '^ *auto_eject_hosts:.*true' /etc/nutcracker/nutcracker.yml ||
    refuse "ejection would send writes to the wrong shard. Set auto_eject_hosts to false first."
}

# ---- Look at a pool's keys. A list has one key on each line, quoted as redis-cli does. ----

# pool_select PROXY from|not-from NODE: list the keys on stdin that a proxy reads, or doesn't read, from a server.
pool_select() {
  local - id test='~='
  set -o pipefail
  [ "$2" = from ] || test='=='
  id=$(CLI_LIMIT=5 pool_server "$3" INFO server | grep -o '^run_id:[0-9a-f]*') &&
    [ "$(CLI_LIMIT=5 pool_proxy "$1" PING)" = PONG ] &&
    sed "/./!d; s/^/EVAL \"if redis.call('INFO', 'server'):find('$id') $test nil then return KEYS[1] end\" 1 /" |
    pool_proxy "$1" --csv 2>&1 | awk '/^"/ { print; next } $0 != "NULL" { print > "/dev/stderr"; exit 1 }' && return
  refuse "can't look up keys of $3 through the proxy $1. Both must be up, and reachable from here."
}

# ---- Let a cache server rejoin ----

# pool_flush NODES: empty cache servers. Unless the pool uses modula, no proxy may be reading from them.
# Destroys: every key on these servers. There is no way back.
pool_flush() (
  set -o pipefail
  proxies=$(grep -q '^ *distribution:.*modula' /etc/nutcracker/nutcracker.yml || pool_proxies)
  for node in ${1:?list the servers to flush}; do
    require_address "$node" || exit
    for proxy in $proxies; do
      used=$(seq -f '"%g:runbook-probe"' 1000 | pool_select "$proxy" from "$node") || exit
      [ -z "$used" ] || refuse "the proxy $proxy reads from $node, so it isn't out of the pool. Nothing has changed." || exit
    done
  done
  for node in $1; do
    echo "Flushing $(pool_server "$node" DBSIZE) keys from $node, with no way back"
    pool_server "$node" -e FLUSHALL ASYNC > /dev/null || exit
  done
  [ "$proxies" ] || { echo "OK: flushed $1. With modula, no proxy was asked."; exit; }
  pool_ok "flushed $1, which no proxy reads from"
)

# ---- Settings that a runbook has left changed ----
# To accept a value that you chose, add the setting's name to KEEP_SETTINGS in /etc/redis-admin.sh.

# leftover_settings NODE...: print a problem for each temporary setting that these servers still have.
# Name all servers of one deployment, because they show each other's usual values. Silent ones are skipped.
leftover_settings() {
  local CLI_LIMIT=5 node name value running usual default title settings=''
  # Each row has a setting, the value that a runbook gives it, its default, and that runbook.
  # sentinel_problems reports replica-priority.
  local temporary='min-replicas-to-write 0 0 Lost quorum
    min-replicas-to-write 99 1 Planned switchover
    repl-ping-replica-period 1000000000 10 Planned switchover
    auto-aof-rewrite-percentage 0 100 Undo an accident
    cluster-replica-no-failover yes no Rolling upgrade
    cluster-require-full-coverage no yes Back up and restore
    cluster-node-timeout higher 15000 Close an open slot' names
  mapfile -t names < <(awk '!seen[$1]++ { print $1 }' <<< "$temporary")
  for node; do
    settings+=$(cli "$node" CONFIG GET "${names[@]}" 2> /dev/null | paste - - | sed "s/^/$node /" || true)$'\n'
  done
  while read -r name value default title; do
    [[ " ${KEEP_SETTINGS-} " != *" $name "* ]] || continue
    for node; do
      running=$(running_value "$node" "$name")
      [[ $running && ($value = "$running" || $value = higher) ]] || continue
      usual=$(usual_value "$node" "$name" "$default" 2> /dev/null < /dev/null) || continue
      problem_line "$node has $name $running; if that is left over, run: save_setting $node $name $usual" "$title"
    done
  done <<< "$temporary"
}

# running_value NODE NAME: print a server's value in `settings`.
running_value() { awk -v node="$1" -v name="$2" '$1 == node && $2 == name { print $3 }' <<< "$settings"; }

# usual_value NODE NAME DEFAULT: print the value that a server in `settings` should have, or fail if it may be right as it is.
usual_value() {
  local value usual='' node
  value=$(running_value "$1" "$2")
  case $2:$value in
    # These would stop all writes, or break an idle link, so nobody chooses them.
    min-replicas-to-write:99 | repl-ping-replica-period:1000000000)
      usual=$(value_of_others "$1" "$2") && [ "$usual" != "$value" ] || usual=$3 ;;
    # A Sentinel saves the settings of each server that it reconfigures, so a saved 0 proves nothing.
    min-replicas-to-write:0) usual=$(value_of_others "$1" "$2" || saved_value "$1" "$2" "$3") ;;
    # A runbook changes these on all nodes, so any file on this host knows better than the others.
    cluster-node-timeout:* | cluster-require-full-coverage:*)
      for node in "$1" $(cut -d' ' -f1 <<< "$settings" | uniq); do ! usual=$(saved_value "$node" "$2" "$3") || break; done
      [ "$usual" ] || usual=$(value_of_others "$1" "$2") || return
      { [ "$value" = no ] || ((value > usual)); } && was_reconfigured "$1" || return ;;
    # No runbook saves the others, so a value from the server's file was chosen.
    *) [[ $2 != cluster-replica-no-failover || $1 != "${NEVER_PROMOTE-}" ]] &&
      was_reconfigured "$1" && usual=$(saved_value "$1" "$2" "$3" || value_of_others "$1" "$2") ;;
  esac
  [[ $usual && $usual != "$value" ]] && echo "$usual"
}

# value_of_others NODE NAME: print the value that most other servers in `settings` have.
# A lone replica may differ from its master on purpose.
value_of_others() {
  local count value
  read -r count value < <(awk -v node="$1" -v name="$2" '$1 != node && $2 == name { others++; votes[$3]++ }
    END { for (value in votes) if (votes[value] * 2 > others) print others, value }' <<< "$settings") &&
    { ((count > 1)) || is_master "$1" > /dev/null; } && echo "$value"
}

# saved_value NODE NAME DEFAULT: print the value in a server's file, if that is on this host.
saved_value() {
  local file
  [ "${1%:*}" = "${ME-}" ] && file=$(info_field "$1" config_file) && [ -r "$file" ] &&
    awk -v name="$2" -v value="$3" '$1 == name { value = $2 } $1 == "include" { value = "" }
      END { print value }' "$file" | tr -d '"\r' | grep .
}

# was_reconfigured NODE: the server may have had a CONFIG SET since it started.
was_reconfigured() { cli "$1" INFO commandstats | grep -E '^cmdstat_config\|(set|resetstat):' > /dev/null; }

# ---- Safety copies ----

# safety_copy NODE...: copy each server into a new dated folder under SAFETY_DIR, and set SAFETY_COPY to that folder.
# A server's snapshot is $SAFETY_COPY/HOST-PORT/dump.rdb. A stopped server must be on this host, and its files go into files/ there.
safety_copy() {
  local node folder CLI_LIMIT=5
  SAFETY_COPY=''
  for node in "${@-}"; do require_address "$node" || return; done
  if [ "${SKIP_SAFETY_COPY-}" = yes ]; then echo "No safety copy of $*, because SKIP_SAFETY_COPY=yes."; return; fi
  can_copy "$*" 0 && folder=$(mktemp -d "$(realpath "$(safety_dir)")/$(date -u +%FT%H%M%SZ)-XXXX") || return
  for node; do
    mkdir "$folder/${node/:/-}" 2> /dev/null || [ ! -d "$folder/${node/:/-}" ] || continue   # named twice
    if server_answers "$node"; then
      copy_running "$node" "$folder/${node/:/-}"
    else
      copy_stopped "$node" "$folder/${node/:/-}"
    fi || { rm -rf "${folder:?}/${node/:/-}"; rmdir "$folder" 2> /dev/null; return 1; }
  done
  find "$folder" -exec sync {} + && SAFETY_COPY=$folder || cannot_copy "$*" "$folder can't be written to disk" || return
  echo "The safety copy is in SAFETY_COPY=$SAFETY_COPY"
}

# read_copy FILE [COMMAND]: open redis-cli on a snapshot, in a server that has no port. The file doesn't change.
read_copy() (
  require_backup "${1:?}" && folder=$(mktemp -d) && ln -s "$(realpath "$1")" "$folder/dump.rdb" &&
    with_spare "$folder" "$(snapshot_settings "$1")" "$CLI" -s "$folder/socket" "${@:2}" && rm -r "$folder"
)

# put_back FILE NODE: add the keys and function libraries of a snapshot that NODE lacks, with the expiry times. It overwrites nothing.
# NODE is a master, or any node of a Cluster.
put_back() (
  CLI_LIMIT=5
  require_address "${2-}" || exit
  [ -f "$1" ] || refuse "\"$1\" is not a file. Name a copy's dump.rdb. Nothing has changed." || exit
  reply=$(cli "$2" -e PING 2>&1) || refuse "$2 can't take keys (${reply:-no answer}). Nothing has changed." || exit
  { is_master "$2" || has_field "$2" cluster_enabled 1; } > /dev/null ||
    refuse "$2 is a replica. Name its master. Nothing has changed." || exit
  require_backup "$1" && folder=$(mktemp -d) && ln -s "$(realpath "$1")" "$folder/dump.rdb" || exit
  counts=$(with_spare "$folder" "$(snapshot_settings "$1")" copy_data "$folder/socket" "$2") || {
    [ -z "$counts" ] || refuse "only ${counts%% *} keys are known to be back. Remove the cause, and repeat this."
    exit 1
  }
  rm -r "$folder"
  { read -r added existed; libraries=$(sort -u | paste -sd' '); } <<< "$counts"
  echo "OK: put back $added keys. Another $existed existed already, and were not changed."
  [ -z "$libraries" ] || echo "Also put back these function libraries: $libraries"
)

cannot_copy() { refuse "no safety copy of $1: $2. To go on without a copy, set SKIP_SAFETY_COPY=yes."; }

# report_copy NODE FILE: verify a snapshot, and print its number of keys and how to read it.
report_copy() {
  local description
  description=$(describe_backup "$2") && echo "Copied $1: $description." && echo "  To read them: read_copy $(printf %q "$2")"
}

# has_room FOLDER BYTES: the folder's disk has that much free space.
has_room() { (($(df -Pk "$1" | awk 'NR == 2 { print $4 }') * 1024 > $2)); }

safety_dir() { echo "${SAFETY_DIR:-/var/backups/redis}"; }

# size_of PATH...: print the bytes that those of these files and folders take which exist.
size_of() { echo $((1024 * $({ du -ckL "$@" 2> /dev/null || true; } | awk 'END { print $1 + 0 }'))); }

# can_copy NODE BYTES: refuse unless there is room for a safety copy, or it will be skipped.
can_copy() {
  [ "${SKIP_SAFETY_COPY-}" != yes ] || return 0
  mkdir -p "$(safety_dir)" && [ -w "$(safety_dir)" ] || cannot_copy "$1" "$(safety_dir) is not writable. Set SAFETY_DIR" || return
  has_room "$(safety_dir)" "$2" ||
    cannot_copy "$1" "there is no room for $(($2 / 1048576 + 1)) MB in $(safety_dir). Free some, or set SAFETY_DIR"
}

# is_local_address NODE: its address is one of this host's.
is_local_address() { [[ $1 = 127.* || " localhost ${ME-} $(hostname -I 2> /dev/null) " = *" ${1%:*} "* ]]; }

# copy_running NODE FOLDER: write FOLDER/dump.rdb in the first of three ways that the server allows.
copy_running() {
  local bytes
  wait_until is_loaded "$1" && bytes=$(info_field "$1" used_memory) || cannot_copy "$1" "it has stopped answering" || return
  # The server's own snapshot may need the same disk.
  can_copy "$1" $((2 * bytes)) || return
  copy_by_bgsave "$1" "$2" "$bytes" || { rm -f "$2/dump.rdb"; copy_by_sync "$1" "$2" || copy_by_dump "$1" "$2"; } ||
    cannot_copy "$1" "it gave no snapshot. Run this on its host" || return
  report_copy "$1" "$2/dump.rdb" || cannot_copy "$1" "${CLI%cli}check-rdb rejects its snapshot"
}

# copy_by_bgsave NODE FOLDER BYTES: on the server's host, this works in any role and state.
copy_by_bgsave() {
  local data file
  is_local_address "$1" && data=$(cli "$1" -e CONFIG GET dir | tail -n 1) && [[ -d $data && -r $data ]] && has_room "$data" "$3" &&
    file=$data/$(cli "$1" -e CONFIG GET dbfilename | tail -n 1) && wait_until has_no_fork "$1" || return
  # A server that has come back empty may have its only data in the snapshot that BGSAVE replaces.
  [ ! -e "$file" ] || ln "$file" "$2/earlier.rdb" 2> /dev/null || cp -p "$file" "$2/earlier.rdb" || return
  cli "$1" -e BGSAVE > /dev/null && WAIT_INTERVAL=0.2 wait_until has_field "$1" rdb_bgsave_in_progress 0 &&
    has_field "$1" rdb_last_bgsave_status ok || return
  # Behind a tunnel or in a container, the server has written another file than the one at this path.
  [[ -e $file && ! $file -ef $2/earlier.rdb ]] && { [ ! -e "$2/earlier.rdb" ] || [ "$file" -nt "$2/earlier.rdb" ]; } &&
    cp "$file" "$2/dump.rdb" || return
  find "$data" -maxdepth 1 -name 'nodes*.conf' -exec cp -t "$2" {} +
  # A server that keeps no snapshots must not find this one at its next start.
  [[ -e $2/earlier.rdb || $(cli "$1" -e CONFIG GET save | tr -d '\n') != save ]] || rm "$file"
}

# copy_by_sync NODE FOLDER: a replica refuses this while its link is down, and a master's Sentinels would count us as a replica.
copy_by_sync() {
  { has_field "$1" master_link_status up || { has_field "$1" cluster_enabled 1 && is_master "$1"; }; } > /dev/null &&
    CLI_LIMIT=${WAIT_LIMIT:-180} back_up "$1" "$2/dump.rdb" 2> /dev/null
}

# copy_by_dump NODE FOLDER: copy key after key into a spare server. A Cluster node would hide some.
copy_by_dump() (
  has_field "$1" cluster_enabled 0 && cd "$2" &&
    with_spare . "$(used_databases "$1" | enough_databases)" fill_spare "$1" && rm -f log socket
) > /dev/null
fill_spare() { copy_data "$1" ./socket && save_spare .; }

# any_cli SERVER COMMAND: run cli, and follow redirects. SERVER may also be the path of a spare server's socket.
any_cli() { if [[ $1 = */* ]]; then env -u REDISCLI_AUTH -u VALKEYCLI_AUTH "$CLI" -s "$@"; else cli "$1" -c "${@:2}"; fi; }

# used_databases SERVER: print the numbers of the databases that have keys.
used_databases() { any_cli "$1" -e INFO keyspace | sed -n 's/^db\([0-9]*\):.*/\1/p'; }

# copy_data FROM TO: copy all that a snapshot would hold.
copy_data() { copy_keys "$@" && copy_libraries "$@"; }

# copy_libraries FROM TO: load the function libraries that TO lacks, and print their names. In a Cluster, each master needs them.
copy_libraries() (
  set -o pipefail
  CLI_LIMIT=${WAIT_LIMIT:-180} receivers=$2
  commands=$(any_cli "$1" -e --no-raw FUNCTION LIST WITHCODE | sed -n '/^ *7) "library_code"$/ { n; s/^ *8) /FUNCTION LOAD /p }') || exit
  [ "$commands" ] || exit 0
  if [[ $2 != */* ]] && has_field "$2" cluster_enabled 1 > /dev/null; then
    receivers=$(cli "$2" -e CLUSTER NODES | awk -v own="$2" '$3 ~ /master/ && ($3 !~ /fail|noaddr/ || NF > 8) {
      sub(/@.*/, "", $2); print ($3 ~ /myself/ ? own : $2) }') || exit
  fi
  while read -r master; do
    replies=$(any_cli "$master" --no-raw <<< "$commands" | only_replies) || true
    [ "$(grep -cE '^"|Library .* already exists' <<< "$replies")" = "$(wc -l <<< "$commands")" ] ||
      refuse "a function library was not copied to $master: $(grep -m 1 -vE '^"|^$|Library .* already exists' <<< "$replies" || echo 'no answer')" || exit
    sed -n 's/^"\(.*\)"$/\1/p' <<< "$replies"
  done <<< "$receivers"
)

# copy_keys FROM TO: copy the keys that TO lacks. Print how many it added, and how many existed, even after an error.
# Each command handles one key, so other clients get their turn in between.
copy_keys() (
  set -o pipefail
  CLI_LIMIT=${WAIT_LIMIT:-180} added=0 existed=0
  databases=$(used_databases "$1") || exit
  # With -n, redis-cli would fall back to database 0.
  for db in $databases; do
    any_cli "$2" -e SELECT "$db" > /dev/null || refuse "$2 has no database $db. Nothing has changed." || exit
  done
  trap 'echo "$added $existed"' EXIT
  for db in $databases; do
    cursor=''
    while [ "$cursor" != 0 ]; do
      page=$(any_cli "$1" -e -n "$db" --no-raw SCAN "${cursor:-0}" COUNT 200) || exit
      cursor=$(sed -n '1s/^1) "\(.*\)"$/\1/p' <<< "$page") keys=$(sed -n '2,$s/^[^"]*"/"/p' <<< "$page")
      [ "$cursor" ] || exit
      [ "$keys" ] || continue
      replies=$(restore_commands "$1" "$db" "$keys" | any_cli "$2" -n "$db" --no-raw | only_replies) || true
      read -r new old gone < <(awk '/^OK$/ { new++ } /BUSYKEY/ { old++ } /^PONG$/ { gone++ }
        END { print new + 0, old + 0, gone + 0 }' <<< "$replies")
      added=$((added + new)) existed=$((existed + old))
      ((new + old + gone == $(wc -l <<< "$keys"))) ||
        refuse "a key was not copied to $2: $(grep -m 1 -vE '^(OK|PONG|)$|BUSYKEY' <<< "$replies" || echo 'a server gave no answer, or WAIT_LIMIT is too short')" || exit
    done
  done
)

# restore_commands SERVER DB KEYS: print a RESTORE for each line of KEYS, or a PING if that key has gone.
# With --no-raw, redis-cli quotes binary strings in the form that it also reads.
restore_commands() {
  awk '{ print "PEXPIRETIME " $0; print "DUMP " $0 }' <<< "$3" | any_cli "$1" -n "$2" --no-raw | only_replies |
    paste <(printf '%s\n' "$3") - - | awk -F '\t' '
      !sub(/^\(integer\) /, "", $2) || $3 !~ /^("|\(nil\))/ { print "Could not read " $1 ": " substr($2 " " $3, 1, 200) > "/dev/stderr"; exit 1 }
      $2 == "-2" || $3 == "(nil)" { print "PING"; next }
      { print "RESTORE", $1, ($2 == "-1" ? 0 : $2), $3, "ABSTTL" }'
}

# only_replies: drop the notes that redis-cli prints after a redirect or a slow reply.
only_replies() { LC_ALL=C grep -avE '^(-> Redirected|\([0-9.]+s\)$)'; }

# config_lines FILE: print a configuration file and those that it includes, with one spelling for each setting's name.
config_lines() {
  local name value file
  while IFS=$' \t' read -r name value; do
    [ "${name,,}" = include ] || { echo "${name,,} $value"; continue; }
    while read -r file; do config_lines "$file"; done < <(compgen -G "${value//[\"\']/}" | sort)
  done < <(tr -d '\r' < "$1"; echo)
}

# config_value FILE NAME: print a setting of a configuration file.
config_value() { config_lines "$1" | sed -nE "s/^$2 (\"(.*)\"|'(.*)'|(.*))\$/\2\3\4/p" | tail -n 1 | grep .; }

# data_names CONFIG: print the names of a server's snapshot, AOF, AOF folder and Cluster configuration, one per line.
data_names() {
  local setting
  for setting in dbfilename=dump.rdb appendfilename=appendonly.aof appenddirname=appendonlydir cluster-config-file=nodes.conf; do
    config_value "$1" "${setting%=*}" || echo "${setting#*=}"
  done
}

has_aof() { config_value "$1" appendonly | grep -qix yes; }

# config_of NODE: print the path of a server's configuration file on this host: CONF, the guide's, or the stack's.
config_of() {
  local file=/etc/redis/${1##*:}.conf
  if [[ $1 = "$(own_server)" && -f ${CONF-} ]]; then echo "$CONF"; return; fi
  if is_local_address "$1" && [ -f "$file" ]; then echo "$file"; return; fi
  file=/etc/redis/redis.conf
  [ -f "$file" ] && { is_local_address "$1" || stack_is_here "$1"; } &&
    [ "$(config_value "$file" port || echo 6379)" = "${1##*:}" ] && echo "$file"
}

# copy_stopped NODE FOLDER: copy its files as they are, and make a snapshot of them if they load.
copy_stopped() {
  local config data file reply snapshot aof aof_folder nodes_file data_files=()
  reply=$(cli "$1" -e PING 2>&1) || true
  [[ ! $reply =~ PONG|NOAUTH|WRONGPASS|NOPERM|BUSY ]] || cannot_copy "$1" "it runs, but refuses INFO (${reply//$'\n'/ })" || return
  config=$(config_of "$1") || cannot_copy "$1" "it doesn't answer, and isn't on this host. Run this on its host" || return
  data=$(config_value "$config" dir | grep ^/) || data=${DIR-}
  if [[ $data = /var/lib/redis/* && ! -e $data ]]; then echo "Copied $1: 0 keys, because $data has been moved away."; return; fi
  [[ -d $data && -r $data ]] || cannot_copy "$1" "its folder \"$data\" can't be read" || return
  { read -r snapshot; read -r aof; read -r aof_folder; read -r nodes_file; } < <(data_names "$config")
  while read -r file; do [ ! -e "$file" ] || data_files+=("$file"); done < <(
    printf '%s\n' "$data"/{appendonly*,nodes*.conf,dump.rdb,"$snapshot","$aof","$aof_folder","$nodes_file"} | sort -u)
  if ((${#data_files[@]} == 0)); then echo "Copied $1: 0 keys, because $data has no data files."; return; fi
  # Loading can cut an AOF short, so it gets a second copy, and the snapshot is the third.
  can_copy "$1" $((3 * $(size_of "${data_files[@]}"))) || return
  mkdir "$2/files" && cp -RLp "${data_files[@]}" "$2/files" || cannot_copy "$1" "its files can't be copied" || return
  if has_aof "$config" && [[ -e $2/files/$aof || -e $2/files/$aof_folder/$aof.manifest ]]; then
    (settings=$(aof_settings "$config") && mkdir "$2/spare" && cd "$2/spare" &&
      for file in "../files/$aof" "../files/$aof_folder"; do [ ! -e "$file" ] || cp -R "$file" . || exit; done &&
      with_spare . "$settings" save_spare . && mv dump.rdb ..) &> /dev/null || mv "$2/spare/log" "$2" 2> /dev/null || true
    rm -rf "$2/spare"
  elif [ -e "$2/files/$snapshot" ]; then
    cp "$2/files/$snapshot" "$2/dump.rdb" || rm -f "$2/dump.rdb"
  fi
  report_copy "$1" "$2/dump.rdb" ||
    echo "Copied $1: its files, to $2/files. Their keys were not counted, because $SERVER didn't load them."
}

# ---- What works now, but would break a failover ----

# failover_risks [--upgrading] SERVER...: print such problems of these servers and SENTINELS. Silent nodes are skipped.
# With --upgrading, the nodes may run different releases.
failover_risks() {
  local CLI_LIMIT=2 node client info version versions='' upgrade=Upgrade answering=() is_upgrading=''
  [ "${1-}" != --upgrading ] || { is_upgrading=yes; shift; }
  for node in "$@" ${SENTINELS-}; do
    if [[ " $* " = *" $node "* ]]; then client=cli; else client=sentinel; fi
    # Only a timeout skips the certificate, because a node with an expired one gives no INFO either.
    info=$("$client" "$node" INFO server 2> /dev/null) || (($? != 124)) || continue
    certificate_problem "$node"
    # The patches of one release share their file formats.
    version=$(sed -nE 's/^(redis|valkey)_version:([0-9]+\.[0-9]+).*/\1 \2/p' <<< "$info" | tail -n 1)
    [ "$version" ] || continue
    versions+="$version $node"$'\n'
    [[ $info != *_mode:cluster* ]] || upgrade='Rolling upgrade'
    [ "$client" = sentinel ] || answering+=("$node")
  done
  versions=$(printf %s "$versions" | sort -V | awk '
    $1 $2 != last { printf "%s%s %s on", (NR > 1 ? "; " : ""), $1, $2; last = $1 $2 } { printf " %s", $3 }')
  [[ $is_upgrading || $versions != *';'* ]] ||
    problem_line "the nodes run different releases ($versions). Finish the upgrade, because an older server may not load a newer one's data" "$upgrade"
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
  local node other settings user masterauth hash fix
  local -A users_of=()
  (($# > 1)) || return 0
  for node; do users_of[$node]=$(cli "$node" ACL LIST 2> /dev/null | grep '^user ') || true; done
  for node; do
    settings=$(cli "$node" CONFIG GET masteruser masterauth 2> /dev/null | paste - - | grep ^master) || continue
    user=$(sed -n 's/^masteruser\t//p' <<< "$settings") masterauth=$(sed -n 's/^masterauth\t//p' <<< "$settings")
    hash=${masterauth:+$(printf %s "$masterauth" | sha256sum | cut -c 1-64)}
    for other; do
      [[ $other != "$node" && ${users_of[$other]} ]] || continue
      if [[ $(cli "$other" ACL DRYRUN "${user:-default}" PSYNC '?' -1 2>&1) = *'no permissions'* ]]; then
        problem_line "$other doesn't allow the user ${user:-default} to run PSYNC, so $node can't sync from it. Give that user +psync +replconf +ping" "Change a password"
        break
      fi
      ! accepts_login "$user" "$hash" <<< "${users_of[$other]}" || continue
      fix="run: save_setting $node masterauth \"\$ADMIN_PASSWORD\""
      [ "${user:-default}" = default ] || fix="check the user $user there, and give its password to: save_setting $node masterauth"
      problem_line "$other would reject the masterauth of $node, so $node can't sync from it. To fix that, $fix" "Change a password"
      break
    done
  done
}

# require_masterauth SERVER...: refuse unless each of these that answers could sync from each of the others.
require_masterauth() {
  ! CLI_LIMIT=2 masterauth_problems "$@" | grep . || refuse "a replica couldn't sync after the switchover. Nothing has changed."
}

# accepts_login MASTERUSER HASH: the ACL LIST on standard input lets in a replica whose masterauth has this SHA-256 hash.
accepts_login() {
  local user=${1:-default} rules
  [ "$2" ] || user=default   # Without a masterauth, a replica doesn't log in.
  rules=$(grep -F "user $user on ") || return
  # A user with nopass takes any password, but AUTH without a user's name is then an error.
  if [[ $rules = *' nopass '* ]]; then [[ $1 || -z $2 ]]; else [[ $2 && $rules = *" #$2 "* ]]; fi
}

# ---- Before a server starts ----
# A service runs this, as the user redis: bash /etc/redis-functions.sh --before-start CONFIG
if [[ ${BASH_SOURCE[0]-} = "$0" && ${1-} = --before-start ]]; then
  set -eu
  shopt -s nullglob
  config=$2
  data=$(config_value "$config" dir)
  cd "$data" || refuse "$data is missing. See \"A crash\"." || exit
  { read -r snapshot; read -r aof; read -r aof_folder; read -r nodes; } < <(data_names "$config")
  if has_aof "$config"; then loaded=$aof_folder/$aof.manifest; else loaded=$snapshot aof=$snapshot; fi
  if [[ ! -s $loaded && ! -e $aof ]] && ! config_value "$config" '(replica|slave)of' > /dev/null; then
    # A Cluster node's role is lost with its folder, so each counts. Only a lone cache may restart empty.
    lines=$(config_lines "$config")
    if [[ -e $config.started && ($lines != *'save ""'* || $lines =~ (appendonly|cluster-enabled)\ yes|min-replicas-to-write\ [1-9]) ]]; then
      refuse "$data has lost its data, and replicas would copy an empty master. See \"A crash\", and look in $data/kept." \
        "To start empty anyway, delete $config.started." || exit
    fi
    ! has_aof "$config" || touch "$aof"   # so that a failed first start can be repeated
  fi
  role=master was=$(cat "$config.started" 2> /dev/null || true)
  if config_value "$config" '(replica|slave)of' > /dev/null || grep -qs myself,slave "$nodes"; then role=replica; fi
  echo $role > "$config.started" && sync "${config%/*}"
  [[ -s $snapshot || -s $aof || -d $aof_folder ]] || exit 0

  # A sync replaces files without changing them, so hard links keep the data.
  copies=(kept/2*Z) new=kept/$(date -u +%FT%T.%3NZ) minutes=9999
  ((${#copies[@]} == 0)) || minutes=$((($(date +%s) - $(date -d "${copies[-1]#*/}" +%s)) / 60))
  rm -rf kept/new && mkdir -p kept/new
  for file in "$snapshot" "$aof" "$aof_folder"; do [[ ! -e $file || -e kept/new/$file ]] || cp -al "$file" kept/new; done
  [[ $role$was = replicareplica ]] || touch kept/new/was-master
  ((minutes < 10)) || touch kept/new/ran-long
  mv -T kept/new "$new"
  find "$new" kept -maxdepth 1 -type d -exec sync . {} +
  # A crash loop expires nothing, and a replica's quick restarts get neither mark.
  ((minutes < 24 * 60)) || find kept -maxdepth 1 -name '2*Z' -mtime +6 -exec rm -r {} +
  marked=$(for mark in was-master ran-long; do printf '%s\n' kept/2*Z/$mark | tail -n 2; done)
  for copy in "${copies[@]}"; do [[ $marked = *"$copy/"* ]] || rm -rf "$copy"; done
fi
