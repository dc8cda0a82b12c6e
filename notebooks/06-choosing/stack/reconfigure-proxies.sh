#!/bin/sh
# Sentinel's client-reconfig-script: makes every proxy run sync-shards.sh.
#
# Sentinel passes the new master's address, but we ignore it. Three Sentinels
# call this script and retry it for hours, so calls arrive twice, late and out
# of order. "Look again" is the one message that is never out of date.

# Call all proxies at once, so that a dead one doesn't delay the others. The
# timeout is below the 60 seconds after which Sentinel kills a script.
pids=
for proxy in ${PROXIES:-192.168.200.11 192.168.200.12}; do
  timeout 50 ssh -o BatchMode=yes -o ConnectTimeout=2 -o User=failover \
    -o IdentityFile=/etc/redis/failover_key -o StrictHostKeyChecking=yes \
    "$proxy" /usr/local/bin/sync-shards.sh </dev/null &
  pids="$pids $!"
done

# Sentinel retries after exit status 1 (first in 30 seconds), but not after 2
# or more, such as ssh's 255.
status=0
for pid in $pids; do
  wait "$pid" || status=1
done
exit "$status"
