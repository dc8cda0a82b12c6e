# ---- Settings that a runbook has left changed ----
# To accept a value that you chose, add the setting's name to KEEP_SETTINGS in /etc/redis-admin.sh.

# leftover_settings NODE...: print a problem for each temporary setting that these servers still have.
# Name all servers of one deployment, because they show each other's usual values. Silent ones are skipped.
leftover_settings() {
  local CLI_LIMIT=5 node name value running usual default title settings=''
  # Each row has a setting, the value that a runbook gives it, its default, and that runbook.
  # sentinel_problems reports replica-priority.
  local temporary='min-replicas-to-write 0 0 Lost quorum
    min-replicas-to-write 99 1 Planned switchover
    repl-ping-replica-period 1000000000 10 Planned switchover
    auto-aof-rewrite-percentage 0 100 Undo an accident
    cluster-replica-no-failover yes no Rolling upgrade
    cluster-require-full-coverage no yes Back up and restore
    cluster-node-timeout higher 15000 Close an open slot' names
  mapfile -t names < <(awk '!seen[$1]++ { print $1 }' <<< "$temporary")
  for node; do
    settings+=$(cli "$node" CONFIG GET "${names[@]}" 2> /dev/null | paste - - | sed "s/^/$node /" || true)$'\n'
  done
  while read -r name value default title; do
    [[ " ${KEEP_SETTINGS-} " != *" $name "* ]] || continue
    for node; do
      running=$(running_value "$node" "$name")
      [[ $running && ($value = "$running" || $value = higher) ]] || continue
      usual=$(usual_value "$node" "$name" "$default" 2> /dev/null < /dev/null) || continue
      problem_line "$node has $name $running; if that is left over, run: save_setting $node $name $usual" "$title"
    done
  done <<< "$temporary"
}

# running_value NODE NAME: print a server's value in `settings`.
running_value() { awk -v node="$1" -v name="$2" '$1 == node && $2 == name { print $3 }' <<< "$settings"; }

# usual_value NODE NAME DEFAULT: print the value that a server in `settings` should have, or fail if it may be right as it is.
usual_value() {
  local value usual='' node
  value=$(running_value "$1" "$2")
  case $2:$value in
    # These would stop all writes, or break an idle link, so nobody chooses them.
    min-replicas-to-write:99 | repl-ping-replica-period:1000000000)
      usual=$(value_of_others "$1" "$2") && [ "$usual" != "$value" ] || usual=$3 ;;
    # A Sentinel saves the settings of each server that it reconfigures, so a saved 0 proves nothing.
    min-replicas-to-write:0) usual=$(value_of_others "$1" "$2" || saved_value "$1" "$2" "$3") ;;
    # A runbook changes these on all nodes, so any file on this host knows better than the others.
    cluster-node-timeout:* | cluster-require-full-coverage:*)
      for node in "$1" $(cut -d' ' -f1 <<< "$settings" | uniq); do ! usual=$(saved_value "$node" "$2" "$3") || break; done
      [ "$usual" ] || usual=$(value_of_others "$1" "$2") || return
      { [ "$value" = no ] || ((value > usual)); } && was_reconfigured "$1" || return ;;
    # No runbook saves the others, so a value from the server's file was chosen.
    *) [[ $2 != cluster-replica-no-failover || $1 != "${NEVER_PROMOTE-}" ]] &&
      was_reconfigured "$1" && usual=$(saved_value "$1" "$2" "$3" || value_of_others "$1" "$2") ;;
  esac
  [[ $usual && $usual != "$value" ]] && echo "$usual"
}

# value_of_others NODE NAME: print the value that most other servers in `settings` have.
# A lone replica may differ from its master on purpose.
value_of_others() {
  local count value
  read -r count value < <(awk -v node="$1" -v name="$2" '$1 != node && $2 == name { others++; votes[$3]++ }
    END { for (value in votes) if (votes[value] * 2 > others) print others, value }' <<< "$settings") &&
    { ((count > 1)) || is_master "$1" > /dev/null; } && echo "$value"
}

# saved_value NODE NAME DEFAULT: print the value in a server's file, if that is on this host.
saved_value() {
  local file
  [ "${1%:*}" = "${ME-}" ] && file=$(info_field "$1" config_file) && [ -r "$file" ] &&
    awk -v name="$2" -v value="$3" '$1 == name { value = $2 } $1 == "include" { value = "" }
      END { print value }' "$file" | tr -d '"\r' | grep .
}

# was_reconfigured NODE: the server may have had a CONFIG SET since it started.
was_reconfigured() { cli "$1" INFO commandstats | grep -E '^cmdstat_config\|(set|resetstat):' > /dev/null; }
