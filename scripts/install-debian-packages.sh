#!/usr/bin/env bash
# The part of install-test-programs.sh that needs no checkout to be set up, so that the gate can do both at once.
set -euo pipefail
PATH="$(dirname "$0")/../node_modules/.bin:$PATH:/usr/sbin"
has() { command -v "$1" >/dev/null || [[ $1 == /* && -e $1 ]]; }

packages=()
# PROGRAM:PACKAGE, or one name for both.
for entry in nats-server chromium ip:iproute2 iptables busybox:busybox-static dockerd:docker.io prometheus \
  /usr/lib/cni/bridge:containernetworking-plugins java:default-jre-headless git curl python3 bzip2 xz:xz-utils zstd \
  lsof ps:procps podman runc docker-registry nginx:nginx-light redis-server /usr/share/java/h2.jar:libh2-java; do
  has "${entry%:*}" || packages+=("${entry#*:}")
done
docker compose version >/dev/null 2>&1 || has docker-compose || packages+=(docker-compose)
if [ ${#packages[@]} -gt 0 ]; then
  echo "installing Debian packages: ${packages[*]}" >&2
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
fi
