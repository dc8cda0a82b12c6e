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
