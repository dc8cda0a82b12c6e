# ---- Before a server starts ----
# A service runs this, as the user redis: bash /etc/redis-functions.sh --before-start CONFIG
if [[ ${BASH_SOURCE[0]-} = "$0" && ${1-} = --before-start ]]; then
  set -eu
  shopt -s nullglob
  config=$2
  data=$(config_value "$config" dir)
  cd "$data" || refuse "$data is missing. See \"A crash\"." || exit
  { read -r snapshot; read -r aof; read -r aof_folder; read -r _; } < <(data_names "$config")
  if has_aof "$config"; then loaded=$aof_folder/$aof.manifest; else loaded=$snapshot aof=$snapshot; fi
  if [[ ! -s $loaded && ! -e $aof ]] && ! config_value "$config" '(replica|slave)of' > /dev/null; then
    # A Cluster node's role is lost with its folder, so each counts. Only a lone cache may restart empty.
    lines=$(config_lines "$config")
    if [[ -e $config.started && ($lines != *'save ""'* || $lines =~ (appendonly|cluster-enabled)\ yes|min-replicas-to-write\ [1-9]) ]]; then
      refuse "$data has lost its data, and replicas would copy an empty master. See \"A crash\"." \
        "To start empty anyway, delete $config.started." || exit
    fi
    ! has_aof "$config" || touch "$aof"   # so that a failed first start can be repeated
  fi
  touch "$config.started" && sync "${config%/*}"
  [[ -s $snapshot || -s $aof || -d $aof_folder ]] || exit 0

  # A sync replaces files without changing them, so hard links keep the data.
  copies=(kept/2*Z) new=kept/$(date -u +%FT%T.%3NZ) hours=9999
  ((${#copies[@]} == 0)) || hours=$((($(date +%s) - $(date -d "${copies[-1]#*/}" +%s)) / 3600))
  rm -rf kept/new && mkdir -p kept/new
  for file in "$snapshot" "$aof" "$aof_folder"; do [[ ! -e $file || -e kept/new/$file ]] || cp -al "$file" kept/new; done
  echo "$hours" > kept/new/hours-since-last-start
  mv -T kept/new "$new"
  find "$new" kept -maxdepth 1 -type d -exec sync . {} +
  # A crash loop expires nothing. The two oldest copies stay, and the two that ended the longest quiet, or else the earlier.
  ((hours < 24)) || find kept -maxdepth 1 -name '2*Z' -mtime +6 -exec rm -r {} +
  for copy in "${copies[@]}"; do [ ! -d "$copy" ] || echo "$(cat "$copy/hours-since-last-start") $copy"; done |
    tail -n +3 | sort -k1,1nr -k2 | awk 'NR > 2 { print $NF }' | xargs -r rm -r
fi
