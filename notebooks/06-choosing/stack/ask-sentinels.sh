#!/bin/sh
# On a proxy: ask-sentinels.sh <shard>...
# Prints "<shard> <ip> <port>" for each shard whose master a majority of the
# Sentinels agrees on. One Sentinel isn't enough: it may have missed a failover.
set -eu
file=${FILE:-/etc/nutcracker/nutcracker.yml}
# shellcheck source=sentinels.env
. "$(dirname "$file")/sentinels.env"
case $SENTINELS in *"$(printf '\r')"*)
  echo "sentinels.env has Windows line ends; convert them" >&2; exit 1 ;;
esac
case $SENTINEL_PASSWORD in *'CHANGE ME'*)
  echo "sentinels.env still has $SENTINEL_PASSWORD; put the password there" >&2; exit 1 ;;
esac
# Unlike `redis-cli -a`, this keeps the password out of `ps`.
export REDISCLI_AUTH="$SENTINEL_PASSWORD"
total=$(echo "$SENTINELS" | wc -w)

# Ask in parallel, so that dead Sentinels cost one second in all. Each answer
# becomes one line, and `uniq -c` counts the votes.
for shard in "$@"; do
  for sentinel in $SENTINELS; do
    timeout 1 redis-cli -h "${sentinel%:*}" -p "${sentinel#*:}" --user proxy \
      SENTINEL GET-MASTER-ADDR-BY-NAME "$shard" |
      awk -v line="$shard" '{ line = line " " $0 } END { print line }' &
  done
done | sort | uniq -c |
  awk -v total="$total" '$1 > total / 2 && $4 ~ /^[0-9]+$/ { print $2, $3, $4 }'
