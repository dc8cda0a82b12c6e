#!/bin/sh
# Start a pod's Redis server or its Sentinel, or probe them: start.sh server|sentinel|ready|alive
#
#   PODS            the DNS names of the three pods, in the same order everywhere
#   POD             this pod's name among them
#   REDIS_PASSWORD  letters and digits, and different for every deployment
#   DATA            the volume that both containers share (default: /data)
#
# Lesson 8.3 and the README.md beside this file say what can still be lost,
# and when this script waits for an operator.
set -eu
: "${PODS:?}" "${POD:?}" "${REDIS_PASSWORD:?}"
export REDISCLI_AUTH="$REDIS_PASSWORD"
settings=$(cd "$(dirname "$0")" && pwd)
cd "${DATA:-/data}"
umask 077 # the files that we write contain the password
trap 'exit 1' TERM # process 1 would ignore it

ask() { timeout 2 redis-cli "$@" 2>&1; }

# Print "epoch master flags replicas" for each Sentinel that answers, the newest epoch first.
ask_sentinels() {
    for pod in $PODS; do
        printf 'SENTINEL MASTER mymaster\nSENTINEL GET-MASTER-ADDR-BY-NAME mymaster\n' |
            ask -h "$pod" -p 26379 | awk '
                { after[last] = $0; master = last; last = $0 }
                END { if (last == 6379) print after["config-epoch"], master, after["flags"], after["num-slaves"] }'
    done | sort -rn
}

count() { echo "$views" | grep -c "$1"; }

connected_sentinels() { ask -p "$1" CLIENT LIST | grep -o 'name=sentinel-[^ ]*-cmd' | sort -u | wc -l; }

no_server_runs() {
    for pod in $PODS; do
        ask -h "$pod" PING | grep -q 'Connection refused' || return 1
    done
}

# Set $master, and succeed if it's safe to start. Otherwise, set $reason.
may_start() {
    views=$(ask_sentinels)
    master=$(echo "$views" | awk '{ print $2; exit }')
    reason="no Sentinel answers"
    [ -n "$master" ] || return 1
    [ ! -e start-anyway ] || return 0
    if [ "$master" != "$POD" ]; then
        # Without a working master, we could be promoted however old our data is.
        reason="$master is not a working master yet"
        [ "$(count " $master master ")" -ge 2 ] && ask -h "$master" ROLE | grep -qx master
    else
        # The Sentinels name our previous life. While we stay down, they promote a replica.
        reason="the Sentinels name this pod, but another pod may have newer data"
        [ "$(count " $POD ")" -eq 3 ] && no_server_runs || return 1
        # Everything was down. Resume with our data, or start empty if no replica was ever seen.
        reason="this pod was the master and lost its data, so an operator must choose another"
        [ -d appendonlydir ] || [ "$(count ' 0$')" -eq 3 ]
    fi
}

case "${1:-}" in
server)
    rm -f start-anyway # an operator's choice only counts while we wait
    until may_start; do
        echo "Waiting: $reason"
        sleep 1
    done
    {
        cat "$settings/redis.conf"
        echo "requirepass $REDIS_PASSWORD"
        echo "masterauth $REDIS_PASSWORD"
        echo "replica-announce-ip $POD"
        [ "$master" = "$POD" ] || echo "replicaof $master 6379"
    } >running-redis.conf
    exec redis-server ./running-redis.conf
    ;;
sentinel)
    # Keep what this Sentinel knew. Otherwise ask the others, or guess with epoch 0, which loses
    # against every failover that another Sentinel remembers.
    state=$(grep -sE '^sentinel (monitor|[a-z]+-epoch|known-[a-z]+) ' running-sentinel.conf) ||
        state=$({ ask_sentinels; echo "0 $PODS"; } | awk 'NR == 1 {
            print "sentinel monitor mymaster", $2, 6379, 2
            print "sentinel config-epoch mymaster", $1
            print "sentinel current-epoch", $1 }')
    {
        echo "$state"
        cat "$settings/sentinel.conf"
        echo "requirepass $REDIS_PASSWORD"
        echo "sentinel auth-pass mymaster $REDIS_PASSWORD"
        echo "sentinel announce-ip $POD"
        echo "sentinel myid $(echo "$POD" | sha1sum | cut -c 1-40)"
    } >next-sentinel.conf
    mv next-sentinel.conf running-sentinel.conf
    exec redis-server ./running-sentinel.conf --sentinel
    ;;
ready)
    # A rolling restart may take the next pod once this one has the data and can help to fail over.
    ask INFO replication | grep -qE '^(role:master|master_link_status:up)'
    ask -p 26379 SENTINEL CKQUORUM mymaster | grep -q '^OK'
    ask -p 26379 SENTINEL REPLICAS mymaster | grep -qx name
    # The other Sentinels can go on trying this pod's old address for 15 seconds.
    views=$(ask_sentinels)
    [ "$(connected_sentinels 6379)" -ge "$(count .)" ]
    [ "$(connected_sentinels 26379)" -ge "$(($(count .) - 1))" ]
    ;;
alive)
    # A Sentinel that reached a stranger at an old address never resolves that name again. So
    # restart it if it reports a node as down that answers under its name.
    ask -p 26379 PING | grep -q PONG
    printf 'SENTINEL %s mymaster\n' MASTER REPLICAS SENTINELS | ask -p 26379 |
        awk '{ after[last] = $0 } last == "flags" && /s_down/ { print after["ip"], after["port"] } { last = $0 }' |
        while read -r host port; do
            if ask -h "$host" -p "$port" PING </dev/null | grep -q PONG; then exit 1; fi
        done
    ;;
*)
    echo "Usage: start.sh server|sentinel|ready|alive" >&2
    exit 2
    ;;
esac
