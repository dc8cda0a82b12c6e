#!/bin/sh
# On a proxy: points every shard at the master that the Sentinels name now.
# They run it over SSH after a failover, and sync-shards.timer runs it in case
# this host missed their call. Exits with 1 if a shard may still be wrong.
set -eu
umask 077
file=${FILE:-/etc/nutcracker/nutcracker.yml}
bin=$(dirname "$0")

# Lock before asking, so that an older answer can't overwrite a newer one.
exec 8>"$file.sync-lock"
flock -w 30 8 || { echo "another sync is still running" >&2; exit 1; }

# YAML allows quotes and Windows line ends; neither is part of a name.
shards=$(tr -d "\"'\r" <"$file" | awk '$1 == "-" { print $3 }')
[ -n "$shards" ] || { echo "found no shard in $file" >&2; exit 1; }
# shellcheck disable=SC2086 # one argument per shard
masters=$("$bin/ask-sentinels.sh" $shards) || exit 1

status=0
for shard in $shards; do
  master=$(echo "$masters" | awk -v name="$shard" '$1 "" == name { print $2, $3 }')
  if [ -z "$master" ]; then
    echo "$shard: no majority of Sentinels names a master" >&2
    status=1
  else
    "$bin/move-shard.sh" "$shard" "${master% *}" "${master#* }" 8>&- || status=1
  fi
done
exit "$status"
