#!/bin/sh
# Usage: scripts/lib/unpack-docker.sh FOLDER
#
# Puts a current Docker into FOLDER/bin: engine, client and buildx from Debian's testing suite, Compose from conda-forge.
# The engine uses the containerd image store, as new installations do, and the system's runc.
set -eu
mkdir -p "$1"
folder=$(cd "$1" && pwd)
[ ! -x "$folder/bin/docker" ] || exit 0
command -v micromamba >/dev/null || { echo "micromamba was not found. It is needed to install Compose." >&2; exit 1; }

echo "unpacking a current Docker into $folder" >&2
"$(dirname "$0")/unpack-debian.sh" "$folder" docker.io docker-cli docker-buildx containerd
micromamba create --quiet --yes --prefix "$folder/compose" --override-channels --channel conda-forge 'docker-compose>=2' >&2

cd "$folder"
mkdir -p bin config/cli-plugins
ln -sf "$folder/usr/libexec/docker/cli-plugins/docker-buildx" "$folder/compose/bin/docker-compose" config/cli-plugins
cat >bin/dockerd <<FILE
#!/bin/sh
PATH="$folder/usr/sbin:$folder/usr/bin:\$PATH" exec "$folder/usr/sbin/dockerd" --feature containerd-snapshotter "\$@"
FILE
# The client finds its plugins in DOCKER_CONFIG. buildx would write there too, which only the folder's owner may.
cat >bin/docker <<FILE
#!/bin/sh
DOCKER_CONFIG="$folder/config" BUILDX_CONFIG="\$HOME/.cache/steppe/buildx" exec "$folder/usr/bin/docker" "\$@"
FILE
chmod +x bin/dockerd bin/docker
