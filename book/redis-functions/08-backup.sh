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
