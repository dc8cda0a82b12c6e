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
