#!/bin/sh
# On a proxy: move-shard.sh <shard> <ip> <port>
# Gives a shard a new address and restarts the proxy, unless it already runs
# with that address. Exit status: 0 done, 1 try again, 2 bad arguments.
set -eu
umask 077
file=${FILE:-/etc/nutcracker/nutcracker.yml}
fail() { echo "move-shard.sh: $2" >&2; exit "$1"; }

[ $# = 3 ] || fail 2 "usage: move-shard.sh <shard> <ip> <port>"
case $1$2$3 in *[!A-Za-z0-9._-]*) fail 2 "invalid character in: $*" ;; esac
byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
echo "$2:$3" | grep -Eqx "($byte\.){3}$byte:[1-9][0-9]{0,4}" ||
  fail 2 "not an IPv4 address and a port: $2 $3"
[ "$3" -le 65535 ] || fail 2 "not a port: $3"

# One move at a time, or two of them would overwrite each other's edit.
exec 9>"$file.lock"
flock -w 30 9 || fail 1 "another move is still running"

# Edit a copy with the same owner and mode, so the file is never half written.
trap 'rm -f "$file.new"' EXIT
cp -p "$file" "$file.new"
edited=$(awk -v name="$1" -v address="$2:$3:" '
  { shard = $3; sub(/["\047\r].*/, "", shard) } # up to a quote or a Windows line end
  # Compare as text, or 1 would equal 01. The old address may be a Unix socket.
  $1 == "-" && shard "" == name "" { found += sub(/[^ \t"\047]+:/, address) }
  { print }
  END { exit !found }' "$file") || fail 2 "no shard named $1 in $file"

if [ "$edited" != "$(cat "$file")" ]; then
  printf '%s\n' "$edited" >"$file.new" || fail 1 "can't write $file.new"
  # Don't stop a working proxy for a file that it can't start with.
  if [ -x /usr/sbin/nutcracker ]; then
    /usr/sbin/nutcracker -t -c "$file.new" -o /dev/null || exit 1
  fi
  # This marker stays until a restart succeeds. Without it, the retry after a
  # failed restart would find the new address in the file and do nothing.
  touch "$file.pending"
  sync "$file.new" "$file.pending"
  mv "$file.new" "$file"
fi
[ -e "$file.pending" ] || exit 0

# nutcracker reads its file only when it starts. (`redislab proxy` also reads it
# on SIGHUP, and keeps its clients.) 9>&- keeps the lock from being inherited.
# shellcheck disable=SC2086 # RELOAD is a command with arguments
timeout -k 1 "${RELOAD_TIMEOUT:-10}" ${RELOAD:-systemctl restart nutcracker} \
  9>&- || fail 1 "the proxy did not restart"
rm "$file.pending"
echo "$1 is now at $2:$3"
