#!/bin/sh
# Builds the images for compose.yaml without an image registry. The base images are built FROM scratch, from this
# machine's node, nats-server and busybox and their shared libraries.
#
#   deploy/local-base/build.sh [TAG]      steppe:TAG and steppe-nats:TAG (default: dev)
#
# BASES=keep reuses existing base images.
# Works in a checkout and in the installed package. Needs nats-server and busybox.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
tag="${1:-dev}"
fail() { echo "build.sh: $*" >&2; exit 1; }
[ "$(uname)" = Linux ] || fail "Linux is required, because this script copies the host's binaries into the images"
docker version >/dev/null || fail "cannot reach a Docker engine. Start one, or set DOCKER_HOST."
# Sets up a fresh checkout.
[ ! -d "$root/packages" ] || "$root/bin/steppe" version >/dev/null
node=$(PATH="$root/node_modules/.bin:$PATH" sh "$root/bin/find-node.sh")
# A version manager may put a script on the PATH.
node=$("$node" -p process.execPath)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/steppe/nats
# The tested version first.
folders="$cache/2.15.1:$root/node_modules/.bin:$PATH:$(printf '%s:' "$cache"/*)/usr/local/sbin:/usr/sbin"
nats=$(PATH="$folders" command -v "${NATS_SERVER:-nats-server}") ||
  fail "nats-server was not found. Install it, set NATS_SERVER, or let \`steppe demo\` download it."
busybox=$(command -v busybox) || fail "busybox was not found: apt-get install busybox-static"
# A node agent needs these to run a task as another user.
tools="/usr/bin/setpriv /usr/bin/getent"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# What this script's tags point at now.
replaced=$(for name in "steppe:$tag" "steppe-nats:$tag" 'steppe-local/*'; do docker images -q "$name"; done)

mkdir "$work/applets"
for applet in $("$busybox" --list | grep -vx busybox); do ln -s /bin/busybox "$work/applets/$applet"; done

# A root file system with a shell, and a program with its libraries.
rootfs() {
  fs="$work/$1"
  mkdir -p "$fs/bin" "$fs/usr/bin" "$fs/usr/local/bin" "$fs/etc/ssl/certs" "$fs/tmp" "$fs/root"
  chmod 1777 "$fs/tmp"
  cp "$busybox" "$fs/bin/busybox"
  cp -P "$work/applets"/* "$fs/bin"
  cp "$2" "$fs/usr/local/bin/$3"
  cp $tools "$fs/usr/bin"
  { ldd "$busybox" || true; ldd "$2" $tools | grep '^[[:space:]]'; } 2>/dev/null | grep -o '/[^ )]*' | while read -r library; do
    mkdir -p "$fs$(dirname "$library")"
    cp -L "$library" "$fs$library"
  done
  printf 'root:x:0:0:root:/root:/bin/sh\nnode:x:1000:1000::/tmp:/bin/sh\nnobody:x:65534:65534::/tmp:/bin/sh\n' >"$fs/etc/passwd"
  printf 'root:x:0:\nnode:x:1000:\nnogroup:x:65534:\n' >"$fs/etc/group"
  printf 'hosts: files dns\n' >"$fs/etc/nsswitch.conf"
  [ ! -f /etc/ssl/certs/ca-certificates.crt ] || cp /etc/ssl/certs/ca-certificates.crt "$fs/etc/ssl/certs/"
}

# Imports a root file system, with any further Dockerfile instructions. `docker build` would copy it four times.
base() {
  fs="$work/$1" image="steppe-local/$1"
  shift
  # An import always makes a new image, on which nothing could be reused from earlier builds.
  sum=$({ echo "$@"; cd "$fs"; find . -type f | sort | xargs cksum; } | cksum | tr ' ' -)
  [ "$(docker image inspect -f '{{index .Config.Labels "steppe.base"}}' "$image" 2>/dev/null)" != "$sum" ] || return 0
  tar -C "$fs" --owner=0 --group=0 -cf - . |
    docker import -c "LABEL steppe.base=$sum" -c 'ENV PATH=/usr/local/bin:/usr/bin:/bin' "$@" - "$image"
}

kept() { [ "${BASES:-}" = keep ] && docker image inspect "$1" >/dev/null 2>&1; }

if ! kept steppe-local/node; then
  rootfs node "$node" node
  base node -c 'CMD ["/bin/sh"]'
fi

if ! kept steppe-local/nats; then
  rootfs nats "$nats" nats-server
  base nats -c 'CMD ["/bin/sh"]'
fi
docker build -q -t "steppe-nats:$tag" --build-arg NATS_IMAGE=steppe-local/nats "$root/deploy/nats"

# For the monitoring profile, where Debian's prometheus is installed: PROMETHEUS_IMAGE=steppe-local/prometheus.
if prometheus=$(command -v prometheus) && ! kept steppe-local/prometheus; then
  rootfs prometheus "$prometheus" prometheus
  # A new volume takes its mode from here.
  mkdir -m 777 "$work/prometheus/prometheus"
  base prometheus -c 'USER 1000:1000' -c 'VOLUME /prometheus' \
    -c 'ENTRYPOINT ["prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]'
fi

cd "$root"
dist=dist
# A checkout keeps a bundle of its current sources for its clusters.
[ ! -d packages ] ||
  dist=$("$node" --no-warnings -e 'import("@steppe/cluster/command").then((it) => it.bundleFolder()).then(console.log)')
context="$work/context"
mkdir -p "$context/deploy"
cp -R bin package.json "$context"
cp -RL "$dist" "$context/dist"
cp deploy/entrypoint.sh deploy/healthcheck.js "$context/deploy"
# The first stage gets a tag too, so that the next run finds it.
docker build -q -t steppe-local/build --target build -f deploy/Dockerfile --build-arg NODE_IMAGE=steppe-local/node "$context"
docker build -q -t "steppe:$tag" -f deploy/Dockerfile --build-arg NODE_IMAGE=steppe-local/node "$context"
# Not `prune` by a label: a user's images that are built on these would inherit it. The engine keeps what is in use.
for image in $replaced; do
  [ "$(docker image inspect -f '{{len .RepoTags}}' "$image" 2>/dev/null)" != 0 ] || docker rmi "$image" >/dev/null 2>&1 || true
done
