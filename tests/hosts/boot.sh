#!/bin/bash
# Process 1 of a test host, which ends with its standard input. Usage: boot.sh DISK SERVER_PREFIX [CGROUP]
# With the name of a new cgroup, it becomes the real systemd instead, which ends when it is killed.
# It hides every part of the real machine that the guide writes to.
set -eu
[ $$ = 1 ] # only in new namespaces
cd "$1"
mkdir -p etc work redis units var/{lib,log,tmp,home,server,bin}
[ "${3-}" ] || install "${0%/*}/systemctl.sh" var/bin/systemctl
mount -t tmpfs tmpfs /run
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work /etc
mkdir -p /etc/redis /etc/systemd/system /etc/sysctl.d
mount --bind redis /etc/redis
mount --bind units /etc/systemd/system
mount --bind -o ro "$2" var/server # where the user redis can reach it
mount --rbind var /var
[ -z "${3-}" ] || mount --bind -o ro /proc/sys /proc/sys # systemd would raise the machine's limits
mount -t tmpfs tmpfs /proc/sys/vm
echo 0 >/proc/sys/vm/overcommit_memory
if [ -z "${3-}" ]; then
  echo ready
  read -r
  exit
fi

# systemd gets none of the machine's units or generators, which would clean its /tmp, for example.
mkdir -p /run/units/service.d
for target in sysinit basic network-online multi-user; do
  printf '[Unit]\nDescription=%s\nAllowIsolate=yes\n' $target >/run/units/$target.target
done
ln -s multi-user.target /run/units/default.target
cat >/run/units/service.d/tests.conf <<'EOF'
[Service]
StandardOutput=append:/var/log/services.log
EOF
[ ! -e /dev/console ] || mount --bind /dev/null /dev/console
mount -t cgroup2 cgroup2 /sys/fs/cgroup
echo $$ >"/sys/fs/cgroup/$3/cgroup.procs"
umount /sys/fs/cgroup
exec unshare --cgroup --uts --ipc sh -ec '
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount -o remount,bind,ro /sys
  echo ready
  exec env -i container=1 SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/units SYSTEMD_GENERATOR_PATH=/run/none \
    SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/none /lib/systemd/systemd --log-target=null >/dev/null'
