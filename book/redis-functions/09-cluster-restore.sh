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
