# ---- Reach a node ----

: "${SERVER:=redis-server}" "${CLI:=redis-cli}" "${MASTER_NAME:=mymaster}"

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

# ---- Wait, or stop ----

# refuse REASON: say why a step can't go on, and fail.
refuse() { echo "Stopped: $*" >&2; return 1; }

# require_address VALUE: refuse anything but one HOST:PORT.
require_address() {
  [[ ${1-} =~ ^[A-Za-z0-9_.-]+:[0-9]+$ ]] || refuse "\"${1-}\" is not an address of the form HOST:PORT."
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

# accepts_writes NODE: a server refuses an empty SETRANGE as it would a SET, but stores nothing.
accepts_writes() { cli "${1:?}" -e SETRANGE runbook:check 0 ''; }

# ---- Report a problem ----

# problem_line WHAT TITLE: print one finding of a check, with the section of the book that explains it.
problem_line() { echo "PROBLEM: $1. See $(section "$2")."; }

# section TITLE: print a section's title, and its address on the book's website.
section() {
  local page anchor=${1,,}
  case $1 in
    'Check the deployment' | 'A failover would fail' | 'Planned switchover') page=routine-tasks ;;
    'Redis is slow' | 'A replica never finishes its sync' | 'An OOM kill or a failed fork' | 'Two masters' | TILT)
      page=runbooks-troubleshooting ;;
    'Rejected commands' | 'Too many clients') page=alerts ;;
    'Renew certificates') page=runbooks-certificates ;;
    *) page=what-can-go-wrong ;;
  esac
  echo "\"$1\" (book/$page.html#${anchor// /-})"
}

# redirect_if_quorum_lost: copy the problems on standard input. Without a quorum, none may lead to "A crash",
# because starting a missing node can then wipe the others.
redirect_if_quorum_lost() {
  local problems
  problems=$(cat)
  if [[ $problems = *'so no replica can be elected'* ]]; then
    problems=${problems//"$(section "A crash")"/"$(section "Lost quorum")"}
    problems=${problems//'can be elected.'/'can be elected. Read this before you start a missing host.'}
  fi
  echo "$problems"
}
