# ---- Before a server starts ----
# A service runs this, as the user redis: bash /etc/redis-functions.sh --before-start CONFIG
if [[ ${BASH_SOURCE[0]-} = "$0" && ${1-} = --before-start ]]; then
  set -eu
  shopt -s nullglob
  config=$2
  data=$(config_value "$config" dir)
  cd "$data" || refuse "$data is missing. See \"A crash\"." || exit
  { read -r snapshot; read -r aof; read -r aof_folder; read -r nodes; } < <(data_names "$config")
  if has_aof "$config"; then loaded=$aof_folder/$aof.manifest; else loaded=$snapshot aof=$snapshot; fi
  if [[ ! -s $loaded && ! -e $aof ]] && ! config_value "$config" '(replica|slave)of' > /dev/null; then
    # A Cluster node's role is lost with its folder, so each counts. Only a lone cache may restart empty.
    lines=$(config_lines "$config")
    if [[ -e $config.started && ($lines != *'save ""'* || $lines =~ (appendonly|cluster-enabled)\ yes|min-replicas-to-write\ [1-9]) ]]; then
      refuse "$data has lost its data, and replicas would copy an empty master. See \"A crash\", and look in $data/kept." \
        "To start empty anyway, delete $config.started." || exit
    fi
    ! has_aof "$config" || touch "$aof"   # so that a failed first start can be repeated
  fi
  role=master was=$(cat "$config.started" 2> /dev/null || true)
  if config_value "$config" '(replica|slave)of' > /dev/null || grep -qs myself,slave "$nodes"; then role=replica; fi
  echo $role > "$config.started" && sync "${config%/*}"
  [[ -s $snapshot || -s $aof || -d $aof_folder ]] || exit 0

  # A sync replaces files without changing them, so hard links keep the data.
  copies=(kept/2*Z) new=kept/$(date -u +%FT%T.%3NZ) minutes=9999
  ((${#copies[@]} == 0)) || minutes=$((($(date +%s) - $(date -d "${copies[-1]#*/}" +%s)) / 60))
  rm -rf kept/new && mkdir -p kept/new
  for file in "$snapshot" "$aof" "$aof_folder"; do [[ ! -e $file || -e kept/new/$file ]] || cp -al "$file" kept/new; done
  [[ $role$was = replicareplica ]] || touch kept/new/was-master
  ((minutes < 10)) || touch kept/new/ran-long
  mv -T kept/new "$new"
  find "$new" kept -maxdepth 1 -type d -exec sync . {} +
  # A crash loop expires nothing, and a replica's quick restarts get neither mark.
  ((minutes < 24 * 60)) || find kept -maxdepth 1 -name '2*Z' -mtime +6 -exec rm -r {} +
  marked=$(for mark in was-master ran-long; do printf '%s\n' kept/2*Z/$mark | tail -n 2; done)
  for copy in "${copies[@]}"; do [[ $marked = *"$copy/"* ]] || rm -rf "$copy"; done
fi
