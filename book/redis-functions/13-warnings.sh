# ---- Warnings ----
# A warning is about something that works today, and will fail later. It never makes a check fail.

# warning_line WHAT TITLE: print one warning, with the runbook that helps.
warning_line() { echo "WARNING: $1. See \"$2\"."; }

# deployment_warnings SERVER...: print the warnings about these servers and SENTINELS. Silent nodes are skipped.
deployment_warnings() {
  local CLI_LIMIT=2 node client info version versions='' upgrade=Upgrade answering=()
  for node in "$@" ${SENTINELS-}; do
    if [[ " $* " = *" $node "* ]]; then client=cli; else client=sentinel; fi
    # Only a timeout skips the certificate, because a node with an expired one gives no INFO either.
    info=$("$client" "$node" INFO server 2> /dev/null) || (($? != 124)) || continue
    certificate_warning "$node"
    version=$(sed -nE 's/^(redis|valkey)_version:([0-9.]+).*/\1 \2/p' <<< "$info" | tail -n 1)
    [ "$version" ] || continue
    versions+="$version $node"$'\n'
    [[ $info != *_mode:cluster* ]] || upgrade='Rolling upgrade'
    [ "$client" = sentinel ] || answering+=("$node")
  done
  versions=$(printf %s "$versions" | sort -V | awk '
    $1 $2 != last { printf "%s%s %s on", (NR > 1 ? "; " : ""), $1, $2; last = $1 $2 } { printf " %s", $3 }')
  [[ $versions != *';'* ]] ||
    warning_line "the nodes run different versions ($versions). Finish the upgrade, because an older server may not load a newer one's data" "$upgrade"
  masterauth_warnings "${answering[@]}"
  return 0
}

# certificate_warning NODE: warn if this host uses TLS, and the node's certificate expires within 30 days.
certificate_warning() {
  local report
  [ -e /etc/redis/ca.crt ] || return 0
  report=$(served_certificate "$1" -noout -enddate -checkend $((30 * 86400))) || true
  [[ $report = *'will expire'* ]] || return 0
  warning_line "the certificate of $1 is valid only until $(sed -n 's/^notAfter=//p' <<< "$report"). Renew it" "Renew certificates"
}

# masterauth_warnings SERVER...: warn of each server that couldn't log in to one of the others, since a failover can swap any roles.
masterauth_warnings() {
  local node other settings user masterauth hash fix
  local -A users_of=()
  (($# > 1)) || return 0
  for node; do users_of[$node]=$(cli "$node" ACL LIST 2> /dev/null | grep '^user ') || true; done
  for node; do
    settings=$(cli "$node" CONFIG GET masteruser masterauth 2> /dev/null | paste - - | grep ^master) || continue
    user=$(sed -n 's/^masteruser\t//p' <<< "$settings") masterauth=$(sed -n 's/^masterauth\t//p' <<< "$settings")
    hash=${masterauth:+$(printf %s "$masterauth" | sha256sum | cut -c 1-64)}
    for other; do
      [[ $other != "$node" && ${users_of[$other]} ]] || continue
      ! accepts_login "$user" "$hash" <<< "${users_of[$other]}" || continue
      fix="run: save_setting $node masterauth \"\$ADMIN_PASSWORD\""
      [ "${user:-default}" = default ] || fix="check the user $user there, and give its password to: save_setting $node masterauth"
      warning_line "$other would reject the masterauth of $node, so $node can't sync from it. To fix that, $fix" "Change a password"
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
