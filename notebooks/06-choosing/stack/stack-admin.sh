#!/bin/sh
# On the administrator's machine: the steps of the runbooks that must not wait
# for a person. Exit status: 0 done, 1 not done, 2 bad arguments.
# No step deletes keys or data files, but `servers` sends whatever you give it.
set -u
umask 077
settings=${SETTINGS:-/etc/stack-admin/admin.env}
# shellcheck source=admin.env
. "$settings"
fail() { echo "stack-admin.sh: $1" >&2; exit "${2:-1}"; }
for password in "$SERVERS_PASSWORD" "$SENTINELS_PASSWORD" "${CLIENTS_PASSWORD:-}"; do
  case $password in *'CHANGE ME'*) fail "$settings still has $password; put the password there" ;; esac
done
usage='usage: stack-admin.sh status | switchover <shard> | backup <new folder> |
  plan-restore <shard> <folder> |
  add-password | switch-password servers|sentinels <user> (the password is on stdin) |
  servers | sentinels (these two read one command from stdin)'

# server|sentinel|proxy <ip:port> <command>: prints the reply, or nothing. Commands
# go through stdin, which keeps the passwords in them out of `ps`.
send() { printf '%s\n' "$2" | timeout 5 redis-cli -h "${1%:*}" -p "${1#*:}" ${3:+--user "$3"} 2>/dev/null; }
server() { REDISCLI_AUTH=$SERVERS_PASSWORD send "$1" "$2" admin; }
sentinel() { REDISCLI_AUTH=$SENTINELS_PASSWORD send "$1" "$2" default; }
proxy() { REDISCLI_AUTH=$CLIENTS_PASSWORD send "$1" "$2"; }

role() { server "$1" ROLE | head -n 1; }
setting() { server "$1" "CONFIG GET $2" | tail -n 1; }
is_majority() { [ $((2 * $1)) -gt "$(echo "$SENTINELS" | wc -w)" ]; }
named_by() { # <sentinel> <shard>
  sentinel "$1" "SENTINEL GET-MASTER-ADDR-BY-NAME $2" | paste -sd: | grep -Ex '[0-9.]+:[0-9]+'
}
master_of() { # <shard>, according to a majority of the Sentinels
  for each in $SENTINELS; do named_by "$each" "$1"; done | sort | uniq -c |
    while read -r votes address; do is_majority "$votes" && echo "$address"; done | grep .
}
values() { sed -n "/^$1\$/{n;p;}"; } # <name>, from a Sentinel's reply on stdin
sees_down() { sentinel "$1" "SENTINEL MASTER $2" | values flags | grep -q s_down; } # <sentinel> <shard>
down_after() { sentinel "$1" "SENTINEL MASTER $2" | values down-after-milliseconds; }
within() { # <seconds> <command>...: repeats the command until it succeeds
  deadline=$(($(date +%s) + $1))
  shift
  until "$@"; do
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 0.5
  done
}

# These two write keys that expire in a second. A failure leaves its reason in $reply.
master_writes() { # <server>
  reply=$(server "$1" 'SET stack-admin:probe 1 EX 1')
  [ "$reply" = OK ]
}
proxy_writes() { # <proxy>: with 20 keys per shard, the hash misses no shard
  keys=$((20 * $(echo "$SHARDS" | wc -w)))
  replies=$(proxy "$1" "$(seq -f 'SET stack-admin:probe:%g 1 EX 1' "$keys")")
  reply=$(echo "$replies" | grep -vx -m 1 OK)
  [ "$(echo "$replies" | grep -cx OK)" = "$keys" ]
}
servers_behind() { # <proxy>: the ID of the server behind each key on stdin
  proxy "$1" "$(sed "s/^/EVAL \"return redis.call('INFO', 'server'):match('run_id:(%x+)')\" 1 /")"
}
routes() { seq -f 'stack-admin:probe:%g' $((20 * $(echo "$SHARDS" | wc -w))) | servers_behind "$1"; }
field() { tr -d '\r' | sed -n "s/^$1://p"; } # <name>, from the INFO on stdin
# A full server still accepts a write whenever a buffer has just been freed.
is_full() {
  server "$1" 'INFO memory' | awk -F: '{ info[$1] = $2 + 0 } /policy:noeviction/ { strict = 1 }
    END { used = info["used_memory"] - info["mem_not_counted_for_evict"]
          exit !(strict && info["maxmemory"] && used > 0.95 * info["maxmemory"]) }'
}
can_promote() { # <sentinel> <shard>
  for each in $(sentinel "$1" "SENTINEL REPLICAS $2" | paste - - | awk '{ field[$1] = $2 }
    $1 == "slave-priority" && $2 && field["flags"] == "slave" { print field["name"] }'); do
    # What a Sentinel knows of the priority can be ten seconds old.
    case $(setting "$each" replica-priority) in [1-9]*) return 0 ;; esac
  done
  return 1
}
# PUBLISH is replicated, which gives WAIT something to wait for.
caught_up() { # <master> <number of replicas>
  copies=$(server "$1" "$(printf '%s\n' 'PUBLISH stack-admin now' "WAIT $2 3000")" | sed -n 2p)
  [ "${copies:-0}" -ge "$2" ] 2>/dev/null
}
is_ready() { master_writes "$1" && reply='a replica has not caught up' && caught_up "$@"; }
wait_for_writes() { # <master> <number of replicas>
  until within 10 is_ready "$@"; do
    # A replica reports no offset until it has loaded its snapshot.
    if server "$1" 'INFO replication' | grep -q ,offset=0,; then
      echo "# waiting for a full sync from $1" >&2
    else
      is_ready "$@" || fail "$1 is the master, but isn't ready: ${reply:-no reply}"
    fi
  done
}

problem() { echo "PROBLEM: $1. See \"${2:-A crash}\"."; } # <what is wrong> <runbook>
refuses_writes() { # <node>, with the reason in $reply
  case $reply in
    *OOM* | *MISCONF*) runbook='Rejected commands' ;;
    *NOAUTH* | *NOPERM*) runbook='Change a password' ;;
    *READONLY*) runbook='Lost quorum' ;;
    *) runbook='A crash' ;;
  esac
  reply=${reply:-no reply}
  problem "$1 refuses writes: ${reply%.}" "$runbook"
}

# A failover reaches a proxy only if its pool has the Sentinels' name for the shard.
# A proxy doesn't tell its names, but ketama puts shard-1 on the ring at the MD5 of
# "shard-1-0", "shard-1-1" and so on. With `hash: md5`, those keys go to that shard.
check_names() { # <proxy>
  ids='' right='' wrong=''
  for shard in $SHARDS; do
    id=$(server "$(echo "$masters" | sed -n "s/^$shard //p")" 'INFO server' | field run_id)
    [ -n "$id" ] || return 0 # a shard without a master has been reported
    ids="$ids $id"
    if [ "$(seq -f "$shard-%g" 0 15 | servers_behind "$1" | sort -u)" = "$id" ]; then
      right="$right $shard"
    else
      wrong="$wrong $shard"
    fi
  done
  if routes "$1" | grep -qvxF "$(echo "${ids# }" | tr ' ' '\n')"; then
    problem "proxy $1 sends keys to a server that is the master of none of $SHARDS" 'Check the stack'
  elif [ -z "$wrong" ]; then
    echo "ok proxy $1 has the Sentinels' names for its shards"
  elif [ -n "$right" ] || [ "${RING:-}" = 'md5 ketama' ]; then
    problem "proxy $1 doesn't have the Sentinels' name for$wrong" 'Check the stack'
  else
    echo "ok proxy $1: names not checked, because admin.env doesn't say RING='md5 ketama'"
  fi
}
check_passwords() { # server|sentinel <node>
  for user in $("$1" "$2" 'ACL LIST' | awk '/ #.* #/ { print $2 }'); do
    problem "$1 $2 still has two passwords for $user" 'Change a password'
  done
}
# A master doesn't use its masterauth, and a connected replica has already logged in,
# so a wrong one would only show after the next failover.
check_replication_logins() { # <server>...
  logins=$(for node; do echo "$node:$(setting "$node" masteruser):$(setting "$node" masterauth)"; done)
  echo "$logins" | cut -d: -f3- | sort -u | while IFS=: read -r user password; do
    senders=$(echo "$logins" | while IFS=: read -r ip port login; do
      [ "$login" != "$user:$password" ] || echo "$ip:$port"
    done | paste -sd' ')
    rejecting=$(for node; do
      [ "$(REDISCLI_AUTH=$password send "$node" PING "$user")" = PONG ] || echo "$node"
    done | paste -sd' ')
    [ -z "$rejecting" ] ||
      problem "the masterauth of $senders is rejected by $rejecting" 'Change a password'
  done
}

# Prints a line for each Sentinel, server and proxy, and fails unless all is well.
status() {
  masters=$(for shard in $SHARDS; do echo "$shard $(master_of "$shard")"; done)
  shard_at() { echo "$masters" | awk -v at="$1" '$2 == at { print $1 }' | grep .; }
  {
    for node in $SENTINELS; do
      view=$(for shard in $SHARDS; do echo "$shard $(named_by "$node" "$shard")"; done)
      case $view in
        *:*) line="Sentinel $node names $(echo "$view" | paste -sd' ')"
          if [ "$view" = "$masters" ]; then echo "ok $line"; else problem "$line" 'Lost quorum'; fi ;;
        *) problem "Sentinel $node is down, or refuses the password"; continue ;;
      esac
      for name in $(sentinel "$node" 'SENTINEL MASTERS' | values name); do
        echo "$masters" | cut -d' ' -f1 | grep -qxF "$name" ||
          problem "Sentinel $node monitors $name, which SHARDS in admin.env lacks" 'Check the stack'
      done
      check_passwords sentinel "$node"
      for shard in $SHARDS; do
        [ "$(down_after "$node" "$shard")" != 86400000 ] ||
          problem "Sentinel $node still has down-after-milliseconds 86400000 for $shard. Set it to 5000" 'Check the stack'
        sees_down "$node" "$shard" &&
          problem "Sentinel $node can't reach the master of $shard, or can't log in to it"
        can_promote "$node" "$shard" || problem "Sentinel $node has no replica to promote in $shard"
        quorum=$(sentinel "$node" "SENTINEL CKQUORUM $shard")
        case $quorum in OK*) ;; *) problem "Sentinel $node, $shard: ${quorum:-no reply}" 'Lost quorum' ;; esac
      done
    done
    answering=''
    for node in $SERVERS; do
      # shellcheck disable=SC2046 # for a replica: slave <ip> <port> <link state>
      set -- $(server "$node" ROLE) '' '' '' ''
      if [ "$1" = master ] && shard=$(shard_at "$node"); then
        echo "ok server $node is the master of $shard"
        master_writes "$node" || refuses_writes "server $node"
        is_full "$node" && problem "server $node has used over 95% of maxmemory" 'Add a shard to a data store'
      elif [ "$1 $4" = 'slave connected' ] && shard=$(shard_at "$2:$3"); then
        echo "ok server $node is a replica of $shard"
      elif [ "$1" = master ]; then
        problem "server $node is a master that no majority of Sentinels names"
      elif [ "$1" = slave ]; then
        problem "server $node follows $2:$3 (link: $4)"
      else
        problem "server $node is down, or refuses the password"
        continue
      fi
      needs=$(setting "$node" min-replicas-to-write)
      [ "$needs" = 1 ] || problem "server $node has min-replicas-to-write $needs" 'Planned switchover'
      [ "$(setting "$node" repl-ping-replica-period)" != 1000000000 ] ||
        problem "server $node still has repl-ping-replica-period 1000000000" 'Planned switchover'
      check_passwords server "$node"
      answering="$answering $node"
    done
    # shellcheck disable=SC2086 # one argument per server
    check_replication_logins $answering
    first=''
    for node in ${PROXIES:-}; do
      if ! proxy_writes "$node"; then
        refuses_writes "proxy $node"
        continue
      elif [ -z "$first" ]; then
        first=$node expected=$(routes "$node")
        echo "ok proxy $node accepts writes"
      elif [ "$(routes "$node")" = "$expected" ]; then
        echo "ok proxy $node accepts writes, and routes keys as $first does"
      else
        problem "proxies $first and $node send the same keys to different servers" 'Check the stack'
      fi
      check_names "$node"
    done
  } | awk '{ print } $1 != "ok" { bad = 1 } END { exit bad }'
}

# Sends the command on stdin to each node, and saves the result in its file.
change_all() { # server|sentinel <addresses> <command that saves>
  read -r command || [ -n "$command" ] || fail "$usage" 2
  result=0
  for node in $2; do
    reply=$("$1" "$node" "$command")
    [ "$reply" = OK ] && reply=$("$1" "$node" "$3")
    [ "$reply" = OK ] || { echo "$node: ${reply:-no reply}" >&2; result=1; }
  done
  [ "$result" = 0 ] || fail "not done on every $1; repair that, and repeat this step"
}

# Reads the new password into $new. Stops unless every node is up, because one
# that is down would return with the old password.
prepare_password() { # servers|sentinels <user>
  case "$1 $2" in
    'servers default' | 'servers replication' | 'servers sentinel' | 'servers admin' | 'servers exporter')
      kind=server nodes=$SERVERS save='CONFIG REWRITE' ;;
    'sentinels default' | 'sentinels proxy' | 'sentinels exporter')
      kind=sentinel nodes=$SENTINELS save='SENTINEL FLUSHCONFIG' ;;
    *) fail "the $1 have no user named '$2'" 2 ;;
  esac
  read -r new
  case $new in '' | *[!A-Za-z0-9_-]*) fail "a password needs letters, digits, - or _, and nothing else" 2 ;; esac
  down=$(for node in $SERVERS; do role "$node" | grep -qx -e master -e slave || echo "$node"; done
    for node in $SENTINELS; do [ "$(sentinel "$node" PING)" = PONG ] || echo "$node"; done)
  [ -z "$down" ] ||
    fail "no answer from $(echo "$down" | paste -sd' '); nothing has changed. See \"A crash\", and repeat this step"
}
set_user() { echo "ACL SETUSER $*" | change_all "$kind" "$nodes" "$save" || exit 1; }
on_sentinels() { echo "$1" | change_all sentinel "$SENTINELS" 'SENTINEL FLUSHCONFIG' || exit 1; }
remember() { echo "/^$1=/s/=.*/='$new'/" | sed -i -f - "$settings" || exit 1; }

# Moves the nodes and this script to the new password, and removes the old one.
switch_password() {
  for node in $nodes; do
    [ "$("$kind" "$node" "AUTH $2 $new")" = OK ] || fail "$node lacks this password; add it first"
  done
  case "$1 $2" in
    'servers default')
      CLIENTS_PASSWORD=$new
      for node in ${PROXIES:-}; do
        [ "$(proxy "$node" PING)" = PONG ] || fail "proxy $node doesn't accept this password yet"
      done
      remember CLIENTS_PASSWORD ;;
    'servers replication') echo "CONFIG SET masterauth $new" | change_all server "$nodes" "$save" || exit 1 ;;
    'servers sentinel') for shard in $SHARDS; do on_sentinels "SENTINEL SET $shard auth-pass $new"; done ;;
    'servers admin') remember SERVERS_PASSWORD; SERVERS_PASSWORD=$new ;;
    'sentinels default')
      on_sentinels "SENTINEL CONFIG SET sentinel-pass $new"
      remember SENTINELS_PASSWORD; SENTINELS_PASSWORD=$new ;;
  esac
  set_user "$2" resetpass ">$new"
}

switchover() {
  exec 9<"$settings"
  flock -n 9 || fail "another switchover is running"
  old=$(master_of "$1") || fail "no majority of Sentinels names a master"
  [ "$(role "$old")" = master ] || fail "$old doesn't answer as a master"
  configure() {
    [ "$(server "$old" "CONFIG SET min-replicas-to-write $1 repl-ping-replica-period $2")" = OK ]
  }
  resume() { server "$old" 'CLIENT UNPAUSE' >/dev/null; configure 1 10; }
  give_up() { resume; fail "$1; no failover was started"; }

  # No master has 99 replicas, so this stops all writes. Unlike CLIENT PAUSE, it
  # never expires, and it doesn't hold up the Sentinels' own commands.
  configure 99 1000000000 || give_up "$old didn't stop its writes"
  # Sentinel may pick either replica, so both need every write.
  caught_up "$old" 2 || give_up "fewer than two replicas have caught up"
  for node in $SENTINELS; do
    [ "$(named_by "$node" "$1")" = "$old" ] || continue
    # A master also replicates PINGs, expirations and the Sentinels' messages.
    # A server that has one more of them than the promoted replica needs a full
    # sync. The long period above stops the PINGs, and the pause stops the rest.
    # It ends before down-after-milliseconds.
    server "$old" 'CLIENT PAUSE 4500 WRITE' >/dev/null
    reply=$(sentinel "$node" "SENTINEL FAILOVER $1")
    case $reply in NOGOODSLAVE*) give_up "$reply" ;; esac
    break
  done

  # Until it is a replica, the old master would accept writes and then lose them.
  # Sentinel would demote it only after the pause has ended.
  # shellcheck disable=SC2317 # called by `within`
  demote() {
    new=$(master_of "$1") && [ "$new" != "$old" ] &&
      server "$old" "REPLICAOF ${new%:*} ${new#*:}" | grep -q ^OK
  }
  within 90 demote "$1" || fail "$old is not a replica yet, and still refuses writes"
  { resume && [ "$(server "$old" 'CONFIG REWRITE')" = OK ]; } ||
    fail "$old may still have min-replicas-to-write 99"
  wait_for_writes "$new" 2
  for node in ${PROXIES:-}; do
    within 30 proxy_writes "$node" ||
      fail "$1 has moved to $new, but proxy $node refuses writes: ${reply:-no reply}"
  done
  echo "$1 has moved from $old to $new, and accepts writes"
}

backup() {
  mkdir "$1" || exit 1 # never overwrite an earlier backup
  echo "$SHARDS" >"$1/SHARDS" || exit 1
  for shard in $SHARDS; do
    master=$(master_of "$shard") || fail "$shard: no majority of Sentinels names a master"
    # The runbooks' back_up verifies the snapshot, and can also get one that `--rdb` can't.
    ADMIN_USER=admin ADMIN_PASSWORD=$SERVERS_PASSWORD CLI_LIMIT=3600 \
      bash -c '. /etc/redis-functions.sh && back_up "$@"' back_up "$master" "$1/$shard.rdb" ||
      fail "$shard has no backup, so $1 is incomplete"
    (cd "$1" && sha256sum "$shard.rdb" >>SHA256SUMS) || exit 1
    echo "$1/$shard.rdb"
  done
}

shards_of_backup() { # <folder>; older backups have no file SHARDS
  cat "$1/SHARDS" 2>/dev/null || (cd "$1" && { cut -d' ' -f3 SHA256SUMS 2>/dev/null; ls -- *.rdb; }) |
    sed 's/\.rdb$//' | sort -u
}

# Checks a snapshot, and prints the shard's servers in today's roles. Changes nothing.
plan_restore() { # <shard> <folder>
  log=$(redis-check-rdb "$2/$1.rdb" 2>&1) || fail "$2/$1.rdb is missing or damaged: $log"
  saved=$(echo "$log" | sed -n "s/.*AUX FIELD ctime = '\([0-9]*\)'.*/\1/p")
  echo "# $2/$1.rdb was saved on $(date -u -d "@$saved" '+%F %T UTC')" >&2
  # With other shards, the proxies would look for some of its keys elsewhere.
  shards=$(shards_of_backup "$2" | xargs -n 1 | sort | xargs)
  [ "$shards" = "$(echo "$SHARDS" | xargs -n 1 | sort | xargs)" ] ||
    fail "$2 is a backup of $shards, but the stack has $SHARDS. Restore it into a stack with the same shards.
  If the folder is only incomplete, list all shards of that day in $2/SHARDS"
  sum=$(sha256sum <"$2/$1.rdb" | cut -d' ' -f1)
  if [ -e "$2/SHA256SUMS" ]; then
    grep -qxF "$sum  $1.rdb" "$2/SHA256SUMS" || fail "$2/$1.rdb isn't the file that the backup saved for $1"
  else
    echo "# Not checked: whether $2/$1.rdb was saved from $1, because the folder has no SHA256SUMS" >&2
  fi
  master=$(master_of "$1") || fail 'no majority of Sentinels names a master. See "Lost quorum"'
  # A Sentinel also lists the replicas that are down, and sometimes a backup's connection.
  known=$(for node in $SENTINELS; do sentinel "$node" "SENTINEL REPLICAS $1"; done)
  replicas=$(for node in $SERVERS; do
    [ "$node" != "$master" ] && echo "$known" | grep -xF -m 1 "$node"
  done | paste -sd' ')
  if [ "$(role "$master")" != master ]; then
    for node in $replicas; do
      [ -z "$(role "$node")" ] || fail "$master is down, and $node may replace it. See \"A crash\""
    done
  fi
  echo "SHARD=$1 MASTER=$master REPLICAS='$replicas' SNAPSHOT_SUM=$(echo "$sum" | cut -c 1-16)"
}

check_shard() {
  for each in $SHARDS; do [ "$each" = "$1" ] && return; done
  fail "no shard named '$1'; there are: $SHARDS" 2
}
case "$# ${1:-}" in
  '1 status') status ;;
  '1 servers') change_all server "$SERVERS" 'CONFIG REWRITE' ;;
  '1 sentinels') change_all sentinel "$SENTINELS" 'SENTINEL FLUSHCONFIG' ;;
  '2 switchover') check_shard "$2"; switchover "$2" ;;
  '3 add-password') prepare_password "$2" "$3"; set_user "$3" ">$new" ;;
  '3 switch-password') prepare_password "$2" "$3"; switch_password "$2" "$3" ;;
  '3 plan-restore') check_shard "$2"; plan_restore "$2" "$3" ;;
  '2 backup') backup "$2" ;;
  *) fail "$usage" 2 ;;
esac
