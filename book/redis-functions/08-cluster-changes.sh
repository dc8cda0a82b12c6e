# ---- Cluster: nodes ----

# on_all COMMAND: send a command to every node, or to none if one is down.
on_all() {
  local node members subcommand=${2-}
  [[ ! ${subcommand^^} =~ ^SET(USER)?$ ]] || require_plain_passwords "$@" || return
  members=$(nodes)
  { all_up && [ "$members" = "$(nodes)" ]; } || refuse "a node would miss this. Bring it back, or have the others forget it." || return
  for node in $members; do cli "$node" -e "$@" || return; done
}

# forget_node ID: have the nodes that are up forget a dead one.
forget_node() {
  local node
  seed_answers || return
  node=$(cluster_members | awk -v id="${1:?}" '$1 == id { print $2 }')
  # A dead replica's line of CLUSTER NODES also has the ID of its master.
  [ -z "$node" ] || ! answers_as "$1" "$node" ||
    refuse "that is the ID of $node, which is running. check_cluster prints the dead node's. Nothing has changed." || return
  for node in $(nodes); do CLI_LIMIT=5 cli "$node" CLUSTER FORGET "${1:?}"; done
}

# require_replaced NODE: refuse while a dead master has a running replica, which would copy whatever that master loads.
require_replaced() {
  local id
  seed_answers || return
  id=$(dead_masters | awk -v node="$1" '$2 == node { print $1 }')
  [[ -z $id || -z $(live_replicas "$id") ]] || refuse "no replica has replaced $1 yet. Go back to step 1. Nothing has changed."
}

# is_back NODE: it has synced as a replica, or it still has its slots because nobody has replaced it.
is_back() { is_ready_replica "$1" || { cluster_members | grep -E " $1 [a-z,]+ - [0-9]+ [0-9]" > /dev/null && all_see_as master "$1"; }; }

# is_on_this_host NODE: refuse to touch the files of another host's node.
is_on_this_host() {
  require_address "${1-}" || return
  [ "${1%:*}" = "${ME-}" ] || refuse "$1 is not on this host, ${ME-}."
}

# require_forgotten NODE: refuse unless the cluster has forgotten this node, and serves every slot without it.
require_forgotten() {
  local CLI_LIMIT=5 seed=${SEED_NODE:?} members
  members=$(cli "$seed" CLUSTER NODES | awk 'NF >= 8 { sub(/@.*/, "", $2); print $2 }' | grep .) ||
    refuse "$seed doesn't list its cluster. Nothing has changed." || return
  ! grep -qxF "$1" <<< "$members" ||
    refuse "$1 is still in the cluster of $seed. Check the address, and have the others forget it first. Nothing has changed." || return
  [ -z "$(claimed_by "$1" 2> /dev/null)" ] || refuse "$1 is running as a master with slots. Nothing has changed." || return
  slots | covers_each_slot_once || refuse "some slots have no master, so $1 may have the last copy of their keys. Nothing has changed."
}

# empty_node NODE [FOLDER]: on its host, stop a node, and take away its data and identity. Its cluster must
# have forgotten it, unless FOLDER has a complete backup.
# Destroys: all of the node's files. They move to /var/lib/redis/old-*, from where you can move them back.
empty_node() {
  local node=${1-} folder=${2-} data reason held='is not running' old
  is_on_this_host "$node" || return
  data=/var/lib/redis/${node##*:}
  if server_answers "$node"; then
    has_field "$node" cluster_enabled 1 > /dev/null || refuse "$node is not a Cluster node. Nothing has changed." || return
    wait_until has_no_rewrite "$node"
    held="is a $(info_field "$node" role | sed s/slave/replica/) with $(cli "$node" DBSIZE) keys"
  fi
  if [ -z "$folder" ]; then
    require_forgotten "$node" || return
    reason='the cluster has forgotten it, and serves every slot'
  else
    check_backup "$folder" || return
    if ! server_answers "$node"; then
      :   # It has nothing but its files, which are kept below.
    elif has_field "$node" aof_enabled 1 > /dev/null && [ "$(running_version "$node")" != "$(installed_version)" ]; then
      # After going back from an upgrade, the installed version couldn't verify a snapshot.
      echo "$node runs another version than $SERVER, so its AOF, which is kept below, serves as its copy."
    else
      safety_copy "$node" || return
    fi
    reason="$folder is a complete backup"
  fi
  echo "Emptying $node, which $held, because $reason."
  systemctl stop "redis-${node##*:}" && mkdir -p "$data" && old=$(mktemp -d "/var/lib/redis/old-$(date +%F-%H%M%S)-XXXX") &&
    mv "$data" "$old" && install -d -m 750 -o redis -g redis "$data" && rm -f "/etc/redis/${node##*:}.conf.started" &&
    echo "$node is stopped and empty. To undo that before it starts: mv -T $old/${node##*:} $data"
}

# ---- Cluster: move slots ----

# claim_slots NODE SLOTS: give a restored node those of its slots, one per line, that it lacks because they have no keys.
claim_slots() {
  local missing
  mapfile -t missing < <(grep -vxFf <(claimed_by "$1") <<< "${2:?}")
  ((${#missing[@]} == 0)) || cli "$1" -e CLUSTER ADDSLOTS "${missing[@]}" > /dev/null || return
  echo "$1 now has $(cli "$1" DBSIZE) keys and $(claimed_by "$1" | wc -l) slots."
}

# rebalance MASTER WEIGHT: give a master its share of the slots. Other empty masters stay empty.
rebalance() {
  local seed=${SEED_NODE:?} id donor
  require_address "${1-}" || return
  { all_up && slots_are_stable && no_stray_keys && nodes_agree; } || refuse "solve that first. No slot has moved." || return
  { id=$(id_of "$1") && sees_as master "$1" "$seed"; } || refuse "$1 is not a master of this cluster." || return
  [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || refuse "the weight must be a number, such as 1." || return
  # With --cluster-use-empty-masters, even a master of weight 0 can get the slots left by rounding.
  # So an empty master gets one slot first, which makes it count without that option.
  if [[ $2 = *[1-9]* && -z $(claimed_by "$1") ]]; then
    donor=$(for donor in $(nodes master); do echo "$(claimed_by "$donor" | wc -l) $donor"; done | sort -n | tail -n 1)
    cli "$seed" --cluster reshard "$seed" --cluster-from "$(id_of "${donor#* }")" --cluster-to "$id" \
      --cluster-slots 1 --cluster-yes > /dev/null || return
    wait_until nodes_agree
  fi
  cli "$seed" --cluster rebalance "$seed" --cluster-weight "$id=$2"
}

# batch_size NODE SLOT: print how many of a slot's keys one MIGRATE may take, or refuse if a key is too big.
# MIGRATE blocks both nodes, and one that is blocked for cluster-node-timeout fails over.
batch_size() {
  local limit=$((${BIG_KEY_MB:-20} * 1000000)) keys sizes largest
  keys=$(keys_in_slot "$1" "$2" "$(cli "$1" CLUSTER COUNTKEYSINSLOT "$2")") || { echo 100; return; }
  sizes=$(awk '{ print "MEMORY USAGE", $0, "SAMPLES 100" }' <<< "$keys" | cli "$1" --no-raw | grep '^([a-z]') &&
    ! grep '^(error)' <<< "$sizes" | grep -v -m 1 ' ASK ' >&2 || refuse "$1 doesn't report the sizes of its keys." || return
  sizes=$(paste -d' ' <(awk '{ print $2 + 0 }' <<< "$sizes") <(echo "$keys") | sort -rn)
  largest=${sizes%% *}
  if ((largest > limit)); then
    awk -v limit="$limit" '$1 > limit && NR <= 10 { sub(/^[0-9]+/, int($1 / 1e6) " MB:"); print }' <<< "$sizes" >&2
    refuse "these keys of slot $2 could block $1 until it fails over. Nothing has changed. See \"Close an open slot\"."
  else
    echo $((largest * 100 > limit ? limit / largest : 100))
  fi
}

# move_slot SLOT TARGET: move a slot's keys and then the slot, or finish such a move.
move_slot() {
  local slot=${1:?} target=${2:?} map source target_id batch keys reply db
  require_address "$target" && seed_answers || return
  no_migration_runs || refuse "let it finish, or cancel it." || return
  { target_id=$(id_of "$target") && is_master "$target"; } || refuse "$target is not a master." || return
  map=$(slots)
  ! grep -F "[$slot-<-" <<< "$map" | grep -v "^$target " || refuse "that node is importing the slot, so it must be the target." || return
  source=$(awk -v slot="$slot" '{
    for (i = 2; i <= NF; i++) { n = split($i, r, "-"); if (n < 3 && r[1] <= slot && slot <= r[n]) print $1 } }' <<< "$map")
  [ "$(wc -w <<< "$source")" = 1 ] || refuse "slot $slot has no master, or two. Run check_cluster." || return
  if [ "$source" = "$target" ]; then   # a move may have missed only its last command
    source=$(grep -F "[$slot->-$target_id]" <<< "$map" | cut -d' ' -f1 | grep .) || refuse "$target already owns slot $slot." || return
  else
    wait_until has_state_ok "$source"
    batch=$(batch_size "$source" "$slot") || return
    echo "Moving slot $slot from $source to $target"
    # The first command corrects a target that has missed a failover.
    cli "$target" -e CLUSTER SETSLOT "$slot" NODE "$(id_of "$source")" && wait_until has_state_ok "$target" &&
      cli "$target" -e CLUSTER SETSLOT "$slot" IMPORTING "$(id_of "$source")" &&
      cli "$source" -e CLUSTER SETSLOT "$slot" MIGRATING "$target_id" || return
    while keys=$(keys_in_slot "$source" "$slot" "$batch"); do
      reply=$(cli "$source" <<< "MIGRATE ${target/:/ } '' 0 60000 AUTH2 default '${ADMIN_PASSWORD-}' KEYS ${keys//$'\n'/ }")
      [[ $reply = OK || $reply = NOKEY ]] || { echo "$reply"; break; }
    done
  fi
  # The source deletes whatever it still has when it loses the slot. Valkey can have several databases.
  for db in 0 $(cli "$source" INFO keyspace | sed -n 's/^db\([1-9][0-9]*\):.*/\1/p'); do
    [ "$(cli "$source" -n "$db" CLUSTER COUNTKEYSINSLOT "$slot")" = 0 ] && continue
    keys_in_slot "$source" "$slot" | head
    refuse "slot $slot stays open, because $source still has keys in database $db. See \"Close an open slot\"."
    return
  done
  cli "$target" -e CLUSTER SETSLOT "$slot" NODE "$target_id" || return
  # A source that gave away its last slot may already be a replica.
  cli "$source" -e CLUSTER SETSLOT "$slot" NODE "$target_id" || is_replica "$source" || return
  grep -qxF "$slot" <(claimed_by "$target") || refuse "$target doesn't claim slot $slot. Run check_cluster." || return
  echo "OK: $target owns slot $slot, with $(cli "$target" CLUSTER COUNTKEYSINSLOT "$slot") keys, and $source had none left."
}

# asking NODE LINE [OPTION...]: run a command on a node's own copy of a key in an open slot.
asking() { require_address "${1-}" && printf 'ASKING\n%s\n' "${2:?}" | cli "$1" "${@:3}" | tail -n +2; }

# drop_stale_copy NODE KEY: delete one copy of a key that both ends of an open slot have. KEY has its quotes.
# Destroys: NODE's copy of the key. A file /var/lib/redis/old-key-* gets the command that recreates it, without a TTL.
drop_stale_copy() {
  local node=${1-} key=${2-} one_key='^"([^"\\]|\\.)*"$' slot ends other value file
  require_address "$node" && seed_answers || return
  [[ $key =~ $one_key ]] || refuse "name one key with its quotes, as move_slot prints it. Nothing has changed." || return
  slot=$(cli "${SEED_NODE:?}" <<< "CLUSTER KEYSLOT $key")
  ends=$(slots | grep -F "[$slot-" | cut -d' ' -f1)
  { grep -qxF "$node" <<< "$ends" && other=$(grep -vxF "$node" <<< "$ends"); } ||
    refuse "slot $slot isn't open between $node and another master. Nothing has changed." || return
  { value=$(asking "$node" "DUMP $key" --no-raw | grep '^"') && [ "$(asking "$other" "EXISTS $key")" = 1 ]; } ||
    refuse "$node and $other don't both have $key. Nothing has changed." || return
  echo "Deleting $key on $node, because $other has it too."
  file=$(mktemp /var/lib/redis/old-key-XXXXXX) && printf 'RESTORE %s 0 %s REPLACE\n' "$key" "$value" > "$file" &&
    [ "$(asking "$node" "UNLINK $key")" = 1 ] &&
    echo "Deleted 1 key. To get that value back once the slot has moved: cli $node -c < $file"
}
