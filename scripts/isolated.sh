#!/usr/bin/env bash
# Usage: scripts/isolated.sh COMMAND [ARGUMENT…]
#
# Runs a command as root in network, mount and process namespaces of its own, with only the loopback interface. It can
# reach nothing outside, and its bridges, firewall rules, mounts and processes end with it.
set -euo pipefail
if [ "$(uname)" != Linux ] || [ "$(id -u)" != 0 ]; then
  echo "isolated: this needs root on Linux: $*" >&2
  exit 1
fi
if [ $$ != 1 ]; then
  exec unshare --net --mount --pid --mount-proc --kill-child bash "$0" "$@"
fi

ip link set lo up
# Hides the machine's Docker socket and named network namespaces.
mount -t tmpfs -o mode=755 tmpfs /run
# /sys lists the interfaces of the namespace that mounted it. The control groups below it are kept.
mkdir /run/cgroup
mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys
mount --move /run/cgroup /sys/fs/cgroup
# docker-engine.sh then starts an engine in here, whose images and containers end with it too.
unset DOCKER_HOST
export STEPPE_DOCKER_HOME=/run/steppe-docker
# These are for hosts that cannot be reached from here, and each Node process would parse them as it starts.
unset NODE_EXTRA_CA_CERTS

# Not exec: as process 1, this shell has to reap orphans.
status=0
"$@" || status=$?
# The kernel would kill the rest of this namespace too, but would not add its CPU time to that of the caller's children.
for _ in {1..50}; do
  kill -KILL -1 2>/dev/null || break
  sleep 0.02
done
exit "$status"
