#!/usr/bin/env bash
# Usage: boot-systemd.sh NAME DISK CGROUP
#
# Boots a test machine into the host's systemd, which must not reach the host: its root is an overlay, it sees only CGROUP
# and harmless devices, it cannot change the kernel's settings, and it has none of the host's units.
set -euo pipefail
[ $$ = 1 ] || exit 1
disk=$2 root=$2/root checkout=$(realpath "$(dirname "$0")/../..") machines=$(dirname "$2")
mkdir -p "$root" "$disk/upper"
mount -t overlay -o "lowerdir=/,upperdir=$disk/upper,workdir=$disk/work" overlay "$root"
mkdir -p "$root$checkout" "$root$machines"
mount --bind -o ro "$checkout" "$root$checkout"
mount --bind "$machines" "$root$machines"
mount --bind "$disk/var/lib" "$root/var/lib"
mount -t proc proc "$root/proc"
mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
mount -t sysfs -o ro sysfs "$root/sys"
for folder in dev run usr/lib/systemd/system usr/lib/systemd/system-generators; do
  mkdir -p "$root/$folder"
  mount -t tmpfs -o mode=755 tmpfs "$root/$folder"
done
cp -a /dev/{null,zero,random,urandom} "$root/dev"
if [ ! -e "$disk/booted" ]; then
  rm -rf "$root"/etc/systemd/system{,-generators} "$root"/usr/local/lib/systemd "$root/var/log/journal" "$root"/etc/{hostname,machine-id}
  echo "$1" >"$root/etc/hostname"
  mkdir "$root/etc/systemd/system"
  tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
  touch "$disk/booted"
fi

units=$root/usr/lib/systemd/system
for target in sysinit basic multi-user; do
  printf '[Unit]\nDefaultDependencies=no\nWants=systemd-journald.service\nAfter=systemd-journald.service\n' >"$units/$target.target"
done
cp /usr/lib/systemd/system/systemd-journald.socket "$units"
cat >"$units/systemd-journald.service" <<UNIT
[Unit]
DefaultDependencies=no
Requires=systemd-journald.socket
After=systemd-journald.socket
[Service]
Type=notify
ExecStart=/usr/lib/systemd/systemd-journald
StandardOutput=null
UNIT

echo 1 >"$3/cgroup.procs"
cd "$root"
mkdir -p host
pivot_root . host
umount --lazy /host
exec unshare --cgroup sh -ec '
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  echo up
  exec setpriv --bounding-set -sys_module,-sys_time,-sys_boot,-sys_rawio,-mknod,-syslog,-audit_control,-audit_read,-bpf \
    env -i container=steppe-test /usr/lib/systemd/systemd --unit=multi-user.target'
