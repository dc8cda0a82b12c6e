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
