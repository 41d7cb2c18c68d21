#!/usr/bin/env bash
# Installs the programs that the gate and the release tests run, where they are missing. Needs root on Debian, and
# micromamba for those that Debian does not have. Arguments name further conda-forge packages.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH="$PWD/node_modules/.bin:$PATH:/usr/sbin"
has() { command -v "$1" >/dev/null; }

packages=()
# PROGRAM:PACKAGE, or one name for both.
for entry in nats-server chromium ip:iproute2 iptables busybox:busybox-static dockerd:docker.io prometheus \
  /usr/lib/cni/bridge:containernetworking-plugins java:default-jre-headless git curl python3 bzip2 xz:xz-utils zstd \
  lsof ps:procps; do
  has "${entry%:*}" || packages+=("${entry#*:}")
done
docker compose version >/dev/null 2>&1 || has docker-compose || packages+=(docker-compose)
if [ ${#packages[@]} -gt 0 ]; then
  echo "installing Debian packages: ${packages[*]}" >&2
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
fi

for package in nomad=1.11.3 vault consul "$@"; do
  program="${package%=*}"
  has "$program" && continue
  prefix="${XDG_CACHE_HOME:-$HOME/.cache}/steppe/test-programs/${package/=/-}"
  if [ ! -x "$prefix/bin/$program" ]; then
    has micromamba || { echo "$program was not found. Put it on the PATH, or install micromamba." >&2; exit 1; }
    echo "installing conda-forge package: $package" >&2
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$package"
  fi
  # npm puts this folder on the PATH of every script.
  ln -sf "$prefix/bin/$program" node_modules/.bin/
done

nats=$("${NATS_SERVER-nats-server}" --version) || { echo "nats-server does not run. Check NATS_SERVER." >&2; exit 1; }
echo "tests run on $nats" >&2
