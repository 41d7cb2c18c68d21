#!/usr/bin/env bash
# Installs the programs that the gate and the release tests run, where they are missing. Needs root on Debian, and
# micromamba for those that Debian does not have. Arguments name further conda-forge packages, as
# PACKAGE[=VERSION][:PROGRAM,…]. By default, the program has the package's name.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH="$PWD/node_modules/.bin:$PATH:/usr/sbin"
has() { type "$@" >/dev/null 2>&1 || [[ $1 == /* && -e $1 ]]; }

packages=()
# PROGRAM:PACKAGE, or one name for both.
for entry in nats-server chromium-headless-shell ip:iproute2 iptables busybox:busybox-static dockerd:docker.io prometheus \
  /usr/lib/cni/bridge:containernetworking-plugins java:default-jre-headless git curl patch python3 bzip2 xz:xz-utils zstd \
  lsof strace ps:procps podman runc docker-registry nginx:nginx-light redis-server /usr/share/java/h2.jar:libh2-java \
  /usr/share/java/zookeeper.jar:libzookeeper-java; do
  has "${entry%:*}" || packages+=("${entry#*:}")
done
docker compose version >/dev/null 2>&1 || has docker-compose || packages+=(docker-compose)
if [ ${#packages[@]} -gt 0 ]; then
  echo "installing Debian packages: ${packages[*]}" >&2
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
fi

conda_install() {
  has micromamba || { echo "$2: not found. Put it on the PATH, or install micromamba." >&2; exit 1; }
  echo "installing conda-forge package: $2" >&2
  micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "$2"
}

for entry in nomad=1.11.3 vault consul "$@"; do
  package="${entry%:*}"
  programs="${entry#*:}"
  programs="${programs%=*}"
  has ${programs//,/ } && continue
  prefix="${XDG_CACHE_HOME:-$HOME/.cache}/steppe/test-programs/${package/=/-}"
  [ -x "$prefix/bin/${programs%%,*}" ] || conda_install "$prefix" "$package"
  # npm puts this folder on the PATH of every script.
  for program in ${programs//,/ }; do ln -sf "$prefix/bin/$program" node_modules/.bin/; done
done

# Under another name, because Debian's docker-compose is version 1, on which deploy/compose.yaml is tested too.
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/steppe/test-programs/docker-compose-2"
if ! docker compose version >/dev/null 2>&1; then
  [ -x "$prefix/bin/docker-compose" ] || conda_install "$prefix" 'docker-compose=2'
  ln -sf "$prefix/bin/docker-compose" node_modules/.bin/docker-compose-2
fi

nats=$("${NATS_SERVER-nats-server}" --version) || { echo "nats-server does not run. Check NATS_SERVER." >&2; exit 1; }
echo "tests run on $nats" >&2
