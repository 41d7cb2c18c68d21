#!/usr/bin/env bash
# Usage: boot.sh NAME DISK
#
# The first process of a test machine. It prints a line once the machine is up, and ends it when standard input closes.
set -euo pipefail
[ $$ = 1 ] || exit 1
echo "$1" >/proc/sys/kernel/hostname
mount -t overlay -o "lowerdir=/etc,upperdir=$2/etc,workdir=$2/work" overlay /etc
mount --bind "$2/var/lib" /var/lib
mount -t tmpfs -o mode=755 tmpfs /run
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
# As in scripts/isolated.sh: /sys must list this machine's interfaces, and keep the control groups.
mkdir /run/cgroup
mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys
mount --move /run/cgroup /sys/fs/cgroup
echo up

read -r || true
# Reaping them here adds their CPU time to the test's.
for _ in {1..50}; do
  kill -KILL -1 2>/dev/null || break
  sleep 0.02
done
