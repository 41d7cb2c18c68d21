#!/usr/bin/env bash
# npm run test:release: what takes too long for the gate. Needs root on Debian, and the npm registry.
set -euo pipefail
cd "$(dirname "$0")/.."
source scripts/steps.sh

export STEPPE_SEED="${STEPPE_SEED:-$((RANDOM * 32768 + RANDOM))}"
echo "To repeat this run: STEPPE_SEED=$STEPPE_SEED npm run test:release"
step scripts/install-test-programs.sh traefik=3.7.1 etcd=3.4.16:etcd,etcdctl postgresql=18:initdb,postgres,pg_basebackup,psql \
  pytest go-nocgo:go actionlint

# The run is long, so it goes on after a failure and reports them all.
failed=0
attempt() { step "$@" || failed=1; }

attempt env STEPPE_FUZZ_RUNS=20000 npm run test:unit
attempt env STEPPE_FUZZ_RUNS=200000 npm run test:unit -- test/fuzz/parsers
attempt npm run sim -- --seeds 300 --first "$STEPPE_SEED"
attempt npm run sim -- --failover --seeds 200 --first "$STEPPE_SEED"
attempt npm run sim -- --singleton --seeds 200 --first "$STEPPE_SEED"
attempt env STEPPE_JOBS=500 scripts/isolated.sh npm run test:parity -- scenarios -t generated
attempt vitest run --project release
attempt scripts/isolated.sh npm run test:slow
# What a newcomer runs, on a machine that has a network.
on_loopback() { attempt scripts/isolated.sh scripts/loopback-only.sh "$@"; }
on_loopback npm test
on_loopback npm run demo
on_loopback vitest run --project cluster --project parity --maxWorkers=1 --tags-filter=!system \
  test/guides test/cli/pages test/agent/examples examples/testing
for release in 5c748c9 cb24cca 3dc1b24a; do
  attempt scripts/isolated.sh npm run test:upgrade -- --from $release
done
exit $failed
