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
