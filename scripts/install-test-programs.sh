#!/usr/bin/env bash
# Installs the programs that the gate and the release tests run, where they are missing. Needs root on Debian, and
# micromamba for those that Debian does not have. Arguments name further conda-forge packages.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH="$PWD/node_modules/.bin:$PATH:/usr/sbin"
has() { command -v "$1" >/dev/null; }

scripts/install-debian-packages.sh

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
