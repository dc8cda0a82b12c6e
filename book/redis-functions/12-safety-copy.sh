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
