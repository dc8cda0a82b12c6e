# ---- What works now, but would break a failover ----

# failover_risks [--upgrading] SERVER...: print such problems of these servers and SENTINELS. Silent nodes are skipped.
# With --upgrading, the nodes may run different releases.
failover_risks() {
  local CLI_LIMIT=2 node client info version versions='' answering=() is_upgrading=''
  while [[ ${1-} = -* ]]; do
    [[ $1 =~ ^--(upgrading|switching)$ ]] || { refuse "the options are --upgrading and --switching, not $1."; return; }
    [ "$1" != --upgrading ] || is_upgrading=yes
    shift
  done
  for node in "$@" ${SENTINELS-}; do
    if [[ " $* " = *" $node "* ]]; then client=cli; else client=sentinel; fi
    # Only a timeout skips the certificate, because a node with an expired one gives no INFO either.
    info=$("$client" "$node" INFO server 2> /dev/null) || (($? != 124)) || continue
    certificate_problem "$node"
    # The patches of one release share their file formats.
    version=$(sed -nE 's/^(redis|valkey)_version:([0-9]+\.[0-9]+).*/\1 \2/p' <<< "$info" | tail -n 1)
    [ "$version" ] || continue
    versions+="$version $node"$'\n'
    [ "$client" = sentinel ] || answering+=("$node")
  done
  versions=$(printf %s "$versions" | sort -V | awk '
    $1 $2 != last { printf "%s%s %s on", (NR > 1 ? "; " : ""), $1, $2; last = $1 $2 } { printf " %s", $3 }')
  [[ $is_upgrading || $versions != *';'* ]] ||
    problem_line "the nodes run different releases ($versions). Finish the upgrade, because an older server may not load a newer one's data" "Upgrade"
  masterauth_problems "${answering[@]}"
  return 0
}

# certificate_problem NODE: print a problem if this host uses TLS, and the node's certificate expires within 30 days.
certificate_problem() {
  local report
  [ -e /etc/redis/ca.crt ] || return 0
  report=$(served_certificate "$1" -noout -enddate -checkend $((30 * 86400))) || true
  [[ $report = *'will expire'* ]] || return 0
  problem_line "the certificate of $1 is valid only until $(sed -n 's/^notAfter=//p' <<< "$report"). Renew it" "Renew certificates"
}

# masterauth_problems SERVER...: print each server that couldn't log in to one of the others, since a failover can swap any roles.
masterauth_problems() {
  local node other settings user masterauth hash reply
  local -A users_of=()
  (($# > 1)) || return 0
  for node; do users_of[$node]=$(cli "$node" ACL LIST 2> /dev/null | grep '^user ') || true; done
  for node; do
    settings=$(cli "$node" CONFIG GET masteruser masterauth 2> /dev/null | paste - - | grep ^master) || continue
    user=$(sed -n 's/^masteruser\t//p' <<< "$settings") masterauth=$(sed -n 's/^masterauth\t//p' <<< "$settings")
    hash=${masterauth:+$(printf %s "$masterauth" | sha256sum | cut -c 1-64)}
    for other; do
      [[ $other != "$node" && ${users_of[$other]} ]] || continue
      reply=$(cli "$other" ACL DRYRUN "${user:-default}" PSYNC '?' -1 2>&1) || true
      if [[ $reply = NOPERM* ]]; then
        problem_line "this shell's user needs +acl|dryrun on $other to see whether $node could sync from it" "Check the deployment"
        break
      elif [[ $reply = *'no permissions'* ]]; then
        problem_line "$other doesn't allow the user ${user:-default} to run PSYNC, so $node can't sync from it. Give that user +psync +replconf +ping" "Change a password"
        break
      fi
      ! accepts_login "$user" "$hash" <<< "${users_of[$other]}" || continue
      problem_line "$other would reject the masterauth of $node for the user ${user:-default}, so $node can't sync from it" "Change a password"
      break
    done
  done
}

# accepts_login MASTERUSER HASH: the ACL LIST on standard input lets in a replica whose masterauth has this SHA-256 hash.
accepts_login() {
  local user=${1:-default} rules
  [ "$2" ] || user=default   # Without a masterauth, a replica doesn't log in.
  rules=$(grep -F "user $user on ") || return
  # A user with nopass takes any password, but AUTH without a user's name is then an error.
  if [[ $rules = *' nopass '* ]]; then [[ $1 || -z $2 ]]; else [[ $2 && $rules = *" #$2 "* ]]; fi
}
