# ---- Lost quorum ----

# fence_rules: print the addresses in the firewall rules on standard input that a fence drops.
fence_rules() { sed -n 's/.*ip saddr \([0-9.]*\) tcp .* != 22 drop.*/\1/p'; }

# fenced_hosts: print the hosts that this one fences, both now and after a reboot.
fenced_hosts() {
  [ -r /etc/redis-firewall.nft ] || return 0
  nft list table inet redis 2> /dev/null | fence_rules | grep -xFf <(fence_rules < /etc/redis-firewall.nft) | sort -u
}

# fence_warnings: report a fence in this host's firewall or in its file.
fence_warnings() {
  local hosts
  [ -r /etc/redis-firewall.nft ] || return 0
  hosts=$({ cat /etc/redis-firewall.nft; nft list table inet redis 2> /dev/null || true; } | fence_rules | sort -u | xargs)
  [ -z "$hosts" ] || warning_line "this host fences $hosts. Don't fix problems with missing hosts one by one, but rebuild those hosts" "Lost quorum"
}

# require_other_hosts HOST...: refuse anything but other hosts' addresses. A bad firewall file would keep the nodes from starting.
require_other_hosts() {
  local host byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
  for host in "${@-}"; do
    [[ $host =~ ^($byte\.){3}$byte$ ]] || refuse "\"$host\" is not an IP address without a port. Nothing has changed." || return
    [ "$host" != "${ME:?}" ] || refuse "$host is this host. Nothing has changed." || return
  done
}

# require_fenced HOST: refuse unless this host fences that one.
require_fenced() {
  grep -qxF "$1" <(fenced_hosts) || refuse "this host doesn't fence $1. Do step 2 here for it first. Nothing has changed."
}

# last_write FOLDER: print the Unix time of the last write in a server's AOF.
# Deletions don't count, because a key that expires logs one too. Neither do the checks' test writes.
last_write() {
  local files
  mapfile -t files < <(compgen -G "$1/appendonlydir/*.incr.aof" | sort -V)
  ((${#files[@]})) && LC_ALL=C awk -v at="$(stat -c %Y "${files[-1]}")" '
    /^#TS:[0-9]+\r$/ { at = substr($0, 5) + 0 }
    /^\*[0-9]+\r$/ { line = 0 }
    ++line == 3 { name = tolower($0) }
    line == 5 && name !~ /^(select|del|unlink)\r/ && !/^runbook:/ { last = at }
    END { if (last) print last; else exit 1 }' "${files[@]}"
}

# require_idle_host TIME: show this host's last writes. Refuse if one is later than TIME, or if this host is a survivor.
require_idle_host() {
  local CLI_LIMIT=5 since node last role is_busy=''
  { [ "${1-}" ] && since=$(date -d "$1" +%s 2> /dev/null) && ((since <= $(date +%s))); } ||
    refuse "set SINCE to the time of step 1's copy, with its zone, as in SINCE='2027-01-04 19:30:00 UTC'." || return
  for node in $(local_nodes); do
    [ "${node##*:}" != 26379 ] || continue
    [ -d "/var/lib/redis/${node##*:}" ] || refuse "the files of $node are already in /var/lib/redis/old-*. Go on with step 4b." || return
    role=$(info_field "$node" role 2> /dev/null) || role='stopped server'
    if last=$(last_write "/var/lib/redis/${node##*:}"); then
      echo "$node is a ${role/slave/replica}. Its last write was at $(date -d "@$last" '+%F %T %Z')."
      ((last <= since)) || is_busy=yes
    else
      echo "$node is a ${role/slave/replica}. Its AOF shows no recent write."
    fi
    [ "$role" = 'stopped server' ] || wait_until has_no_rewrite "$node"
  done
  [ -z "$(fenced_hosts)" ] || refuse "this host fences $(fenced_hosts | xargs), as a survivor does. Go to the returning host." \
    "If this is that host, and has taken no write since $1, leave out the block's first line." || return
  [ -z "$is_busy" ] || refuse "this side has taken writes since $1. Nothing has changed. See \"Two masters\"."
}

# require_moved_aside PORT: refuse while a node of this host has its folder.
require_moved_aside() {
  [ ! -e "/var/lib/redis/$1" ] || refuse "/var/lib/redis/$1 exists: it hasn't been moved aside, or is already rebuilt. Nothing has changed."
}

# ---- Lost quorum: Sentinel ----

# can_promote: refuse unless this host fences all others, and its server has synced at least once.
can_promote() {
  local node
  require_own_server "${ME:?}:6379" || return
  for node in $SERVERS; do [ "$node" = "$ME:6379" ] || require_fenced "${node%:*}" || return; done
  CLI_LIMIT=5 is_loaded "$ME:6379" || refuse "start $ME:6379, and let it load its data. Nothing has changed." || return
  require_replica_data "$ME:6379"
}

# can_rejoin HOST: refuse unless the master is on HOST, and every host that this one can hear agrees.
can_rejoin() {
  local CLI_LIMIT=5 node
  require_other_hosts "${1-}" && require_moved_aside 6379 || return
  { is_master "$1:6379" && [ "$(master "$1:26379")" = "$1:6379" ]; } ||
    refuse "$1 doesn't answer as the master. Check the address, and lift the fence there. Nothing has changed." || return
  # Not SERVERS, which may leave out a host that stays away.
  for node in {"$HOST1","$HOST2","$HOST3"}:6379; do
    [[ $node = "$ME:6379" || $node = "$1:6379" ]] || grep -qxF "${node%:*}" <(fenced_hosts) ||
      cli "$1:6379" INFO replication | grep -F "ip=${node%:*},port=6379," > /dev/null || require_fenced "${node%:*}" || return
  done
}

# ---- Lost quorum: Cluster ----

# require_absent_hosts_fenced: refuse unless this host fences every host on which no node of SEED_NODE's cluster answers.
require_absent_hosts_fenced() {
  local members id address host present
  members=$(cluster_members) present=" ${ME-} $(fenced_hosts | xargs) "
  [ "$members" ] || refuse "${NODE:-$SEED_NODE} doesn't answer. Set SEED_NODE to a surviving node, and lift the fence there." || return
  while read -r id address _; do
    [[ $present = *" ${address%:*} "* ]] || ! answers_as "$id" "$address" || present+="${address%:*} "
  done <<< "$members"
  for host in ${HOST1-} ${HOST2-} ${HOST3-} $(awk '$2 !~ /^:/ { sub(/:.*/, "", $2); print $2 }' <<< "$members"); do
    [[ $present = *" $host "* ]] || require_fenced "$host" || return
  done
}

# list_candidates: print each dead master, and how much data each of its running replicas has.
list_candidates() {
  local id address node replicas
  while read -r id address && [ "$id" ]; do
    replicas=$(live_replicas "$id")
    echo "The master $address is down${replicas:+. Its replicas:}"
    [ "$replicas" ] || echo "  Its shard has no node left."
    for node in $replicas; do echo "  $(describe_server "$node")"; done
  done <<< "$(dead_masters)"
}

# can_take_over REPLICA: refuse unless its master is out of reach for good, and it has synced at least once.
can_take_over() {
  local CLI_LIMIT=5 NODE=${1-} flags master address
  require_address "$NODE" || return
  read -r _ _ flags master _ <<< "$(own_line "$1")"
  [[ $flags != *master* ]] || refuse "$1 is already a master. Go on with the next replica." || return
  { [ "$flags" ] && is_loaded "$1"; } || refuse "$1 is down, or still loading. Nothing has changed." || return
  address=$(cluster_members | awk -v id="$master" '$1 == id { print $2 }')
  ! answers_as "$master" "$address" || refuse "its master $address is running. See \"Planned switchover\". Nothing has changed." || return
  require_absent_hosts_fenced && require_replica_data "$1"
}

# forget_fenced_nodes: have the surviving nodes forget those on fenced hosts. Fail if that leaves slots without a master.
forget_fenced_nodes() {
  local CLI_LIMIT=5 gone id node
  require_absent_hosts_fenced || return
  # A node has no address once another one has answered at its old one.
  gone=$(cluster_members | awk -v hosts=" $(fenced_hosts | xargs) " '{ sub(/:.*/, "", $2) } !$2 || index(hosts, " " $2 " ") { print $1 }')
  for node in $(nodes slave); do
    ! grep -qxF "$(own_line "$node" | cut -d' ' -f4 | grep . || echo -)" <<< "$gone" || refuse "$node still follows a missing master, so promote it first." \
      "If it never synced, stop it instead, and run: forget_node $(id_of "$node")" || return
  done
  for node in $(nodes); do for id in $gone; do cli "$node" CLUSTER FORGET "$id" > /dev/null || break; done; done
  slots | covers_each_slot_once || refuse "the missing nodes are forgotten, but a shard has no node left. Go on with step 4."
}

# can_rejoin_cluster NODE: refuse unless its files are moved aside, the survivors have forgotten it, and absent hosts are fenced.
can_rejoin_cluster() {
  is_on_this_host "${1-}" && require_moved_aside "${1##*:}" && require_absent_hosts_fenced || return
  ! grep -qF " $1 " <(cluster_members) ||
    refuse "${NODE:-$SEED_NODE} still knows $1. Set SEED_NODE to a surviving node, and finish step 3. Nothing has changed."
}

# lost_slots FOLDER: print the slots of a node's shard, by the nodes.conf in its old folder, that the cluster doesn't serve.
lost_slots() {
  local id master
  read -r id _ _ master _ < <(grep -s myself "$1/nodes.conf") || refuse "$1 has no nodes.conf. Set OLD to the /var/lib/redis/old-* of step 4a, or use another node." || return
  [ "$master" = - ] || id=$master
  grep "^$id " "$1/nodes.conf" | cut -d' ' -f9- | each_slot | grep -vxFf <(cluster_members | cut -d' ' -f6- | each_slot) ||
    refuse "the cluster serves this node's slots, so start it empty. Nothing has changed."
}

# claim_slots NODE SLOTS: give a node that is in no cluster exactly these slots, one per line.
# At its start, it has claimed each slot in which it has a key. If it kept another master's, that one could lose its keys.
claim_slots() {
  local claimed stray missing
  [ "$(cli "$1" CLUSTER NODES | grep -c connected)" = 1 ] || refuse "$1 is down, or already in a cluster." || return
  claimed=$(claimed_by "$1")
  mapfile -t stray < <(grep -vxFf <(echo "${2:?}") <<< "$claimed" | grep .)
  mapfile -t missing < <(grep -vxFf <(echo "$claimed") <<< "$2")
  ((${#stray[@]} == 0)) || cli "$1" -e CLUSTER DELSLOTS "${stray[@]}" > /dev/null || return
  ((${#missing[@]} == 0)) || cli "$1" -e CLUSTER ADDSLOTS "${missing[@]}" > /dev/null || return
  echo "$1 now has $(cli "$1" DBSIZE) keys and $(claimed_by "$1" | wc -l) slots."
}
