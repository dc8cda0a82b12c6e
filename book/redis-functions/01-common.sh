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
