#!/bin/bash
# Stands in for systemd on a test host. It obeys only a unit's User, ExecStartPre and ExecStart.
# Like systemd, it reads a unit once, and again only for daemon-reload, enable or disable.
set -eu
shopt -s nullglob

UNITS=/etc/systemd/system
LOADED=/run/loaded-units
mkdir -p "$LOADED"

reload() {
  rm -f "$LOADED"/*
  find "$UNITS" -maxdepth 1 -name '*.service' -exec cp -t "$LOADED" {} +
}

# The process ID of a running unit. A process that has ended may stay a zombie, without a program.
main_pid() {
  local pid
  pid=$(cat "/run/$1.pid" 2>/dev/null) && grep -qs . "/proc/$pid/cmdline" && echo "$pid"
}

start() {
  local unit=$LOADED/$1.service user command
  setting() { sed -n "s/^$1//p" "$unit"; }
  [ -e "$unit" ] || cp "$UNITS/$1.service" "$unit" || { echo "Unit $1.service not found." >&2; return 5; }
  cmp -s "$UNITS/$1.service" "$unit" || echo "Warning: $1.service changed on disk. Run 'systemctl daemon-reload'." >&2
  if main_pid "$1" >/dev/null; then return; fi
  sh -c "$(setting ExecStartPre=+)"
  user=$(setting User=) command=$(setting ExecStart=) # now, because a reload may come next
  local as_user=(setpriv --reuid "$user" --regid "$(id -g "$user")" --clear-groups)
  if ! "${as_user[@]}" sh -c "$(setting ExecStartPre= | sed /^+/d)" &>>/var/log/services.log; then
    echo "Job for $1.service failed." >&2
    [ "$is_boot" ] # a boot goes on without the unit
    return
  fi
  setsid "${as_user[@]}" sh -c "exec $command" </dev/null &>>/var/log/services.log &
  echo $! >"/run/$1.pid"
}

stop() {
  local pid
  if pid=$(main_pid "$1"); then kill "$pid"; fi
  while main_pid "$1" >/dev/null; do sleep 0.1; done
}

if [ "${*:1:4}" = "show -p MainPID --value" ]; then
  main_pid "$5" || echo 0
  exit
fi
action=$1 is_boot=''
shift
if [ "${1-}" = --now ]; then
  action+=" $1"
  shift
fi
case $action in daemon-reload | enable* | disable*) reload ;; esac
if [ "$action" = default ]; then
  action=start is_boot=yes
  set -- "$UNITS"/multi-user.target.wants/*
fi
if [[ ${1-} = *[?*]* ]]; then # a pattern names the loaded units that match it
  mapfile -t units < <(compgen -G "$LOADED/$1.service")
  set -- "${units[@]}"
fi
for name in "${@##*/}"; do
  name=${name%.service}
  case $action in
    start | stop) "$action" "$name" ;;
    restart) stop "$name"; start "$name" ;;
    enable | disable) /bin/systemctl --root=/ "$action" "$name" ;;
    "enable --now") /bin/systemctl --root=/ enable "$name"; start "$name" ;;
    "disable --now") /bin/systemctl --root=/ disable "$name"; stop "$name" ;;
    *) echo "The test host has no systemctl $action" >&2; exit 1 ;;
  esac
done
