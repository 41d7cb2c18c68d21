#!/usr/bin/env bash
# Usage: scripts/docker-engine.sh --current test/install/first-start.sh COMMAND [ARGUMENT…]
#
# Runs a command as an ordinary member of the socket's group, in that user's copy of the current folder, on an engine
# that has stand-ins for the base images and no image of Steppe. Fails if it leaves anything that the user cannot remove.
set -euo pipefail
docker info --format '{{.DriverStatus}}' | grep -q io.containerd.snapshotter
node_modules/steppe/deploy/local-base/build.sh >&2
docker tag steppe-local/node node:26-slim
docker tag steppe-local/nats nats:2.15-alpine
docker rmi steppe:dev steppe-nats:dev steppe-local/build >&2
docker builder prune --all --force >/dev/null

home=$(mktemp -d /run/user-XXXXXX)
cp -a . "$home/project"
cp -a "$XDG_CACHE_HOME" "$home/.cache"
chown -R nobody:nogroup "$home"
as_user() {
  setpriv --reuid nobody --regid nogroup --groups "$(stat -c %g "${DOCKER_HOST#unix://}")" \
    env -i -C "$home/project" HOME="$home" PATH="$PATH" DOCKER_HOST="$DOCKER_HOST" "$@"
}

as_user "$@"

as_user find "$home" -mindepth 1 -delete
left=$(docker ps --all --quiet && docker volume ls --quiet && docker network ls --quiet --filter type=custom)
[ -z "$left" ] || { echo "left in the engine: $left" >&2; exit 1; }
