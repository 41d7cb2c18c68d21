#!/bin/sh
# Builds the images without an image registry, starts the cluster in compose.yaml, and runs a test job on it.
# Arguments are passed to docker compose: `up.sh --env-file deploy/ha.env`, `up.sh -f deploy/containers.yaml`.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
cd "$root"
# A checkout can start an engine of its own.
if [ -f scripts/docker-engine.sh ] && ! docker version >/dev/null 2>&1; then
  DOCKER_HOST=$(sh scripts/docker-engine.sh)
  export DOCKER_HOST
fi
case ${DOCKER_HOST:-} in unix://*) export STEPPE_DOCKER_SOCKET="${DOCKER_HOST#unix://}" ;; esac
sh deploy/local-base/build.sh dev
compose="docker compose"
docker compose version >/dev/null 2>&1 || compose=docker-compose
$compose -p steppe -f deploy/compose.yaml "$@" up -d --no-build
again="cd '$root' && ${DOCKER_HOST:+DOCKER_HOST=$DOCKER_HOST }$compose -p steppe -f deploy/compose.yaml${*:+ $*}"

# The user's environment may name another cluster.
steppe() {
  env -u NOMAD_TOKEN -u NOMAD_NAMESPACE NOMAD_ADDR="http://${STEPPE_PUBLISH:-127.0.0.1}:4646" bin/steppe "$@"
}
deadline=$(($(date +%s) + 300))
for region in us eu ap; do
  echo "Waiting for region $region …"
  until steppe node status -region $region 2>/dev/null | grep -qw ready; do
    [ "$(date +%s)" -lt $deadline ] || { echo "Region $region has no ready node. To see why: $again logs" >&2; exit 1; }
    sleep 1
  done
done
echo "Running a job in eu, through us …"
sed 's/"hello"/"hello-compose"/' examples/hello.json | steppe job run -region eu -json -
steppe job stop -region eu -purge -detach hello-compose >/dev/null
echo "The cluster keeps running. To remove it: $again down -v"
