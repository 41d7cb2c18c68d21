#!/usr/bin/env bash
# Usage: npm run test:release [-- --resume]
#
# What takes too long for the gate. Needs root on Debian, and the npm registry. With --resume, runs the parts that the last
# run has not passed, with its seed.
set -euo pipefail
cd "$(dirname "$0")/.."

results=.cache/release
case "$*" in
  "")
    rm -rf $results
    mkdir -p $results
    echo "${STEPPE_SEED:-$((RANDOM * 32768 + RANDOM))}" >$results/seed
    ;;
  --resume) [ -f $results/seed ] || { echo "There is no run to resume in $results." >&2; exit 2; } ;;
  *) echo "Usage: npm run test:release [-- --resume]" >&2; exit 2 ;;
esac
export STEPPE_SEED=$(<$results/seed)
echo "To repeat this run: STEPPE_SEED=$STEPPE_SEED npm run test:release"
source scripts/parts.sh

# Isolated parts have no network, so what they need is installed first.
scripts/install-test-programs.sh traefik=3.7.1 etcd=3.4.16:etcd,etcdctl postgresql=18:initdb,postgres,pg_basebackup,psql \
  pytest go-nocgo:go actionlint
node -e 'import("./test/upgrade/releases.ts").then((it) => it.RELEASES.map(it.releaseCommand))'
# The guides are followed with the package. Outside the checkout, it cannot use anything that was not packed.
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
(cd "$project" && npm pack --silent "$OLDPWD" && npm install --silent --prefix . ./steppe-*.tgz)
export STEPPE_PACKAGE=$project/node_modules/steppe

slow_files=$(scripts/test-tagged.sh slow --list)
slow=(scripts/isolated.sh vitest run --tags-filter=slow)
# On a machine that has a network.
on_loopback=(scripts/isolated.sh test/support/loopback-only.sh)

# batches SEEDS SIZE
#
# Prints the first seed of each batch. A batch is a part, so a failure or an interruption costs minutes, not an hour.
batches() { seq "$STEPPE_SEED" "$2" $((STEPPE_SEED + $1 - 1)); }

# Virtual time has no timeouts, so these take what the others leave.
simulations() {
  for seed in $(batches 200 20); do part nice -19 npm run sim -- --failover --seeds 20 --first "$seed"; done
  for seed in $(batches 200 20); do part nice -19 npm run sim -- --singleton --seeds 20 --first "$seed"; done
  for seed in $(batches 300 50); do part nice -19 npm run sim -- --seeds 50 --first "$seed"; done
}

scenarios=test/docker/large/scenarios.release.test.ts
elections=test/servers/elections.gate.test.ts
alone() {
  # An early election has to beat NATS's own timeout.
  part "${slow[@]}" $elections
  # The guides show what an idle machine prints, such as "us accepted writes throughout".
  part "${on_loopback[@]}" vitest run --project cluster --project parity --maxWorkers=1 --tags-filter=!system \
    test/manual test/cli/pages test/servers/examples examples/testing
  # Dozens of containers need every processor. Beside other parts, their regions lose leaders without any fault.
  # That includes the simulations, because `nice` does not yield to other control groups.
  part "${slow[@]}" $scenarios
  for release in 5c748c9 cb24cca 3dc1b24a 5872c5fc; do part scripts/isolated.sh npm run test:upgrade -- --from $release; done
}

# One at a time, because each builds its images from dist/.
containers() {
  for file in $(grep '\.docker\.' <<<"$slow_files" | grep -vxF $scenarios); do part "${slow[@]}" "$file"; done
}

# The long repetitions come last, so that most failures show early.
processes() {
  local long='^test/(systems|agent)/' health=test/servers/health-promise.release.test.ts
  # These download, and isolate what they start themselves. Beside the many servers of test/servers, their builds starve.
  for file in test/install/*.release.test.ts; do part_when_idle vitest run "$file"; done
  for file in $(grep -vE "\.docker\.|^test/manual/|$long" <<<"$slow_files"); do part_when_idle "${slow[@]}" "$file"; done
  part_when_idle "${on_loopback[@]}" npm run demo
  part_when_idle env STEPPE_FUZZ_RUNS=20000 "${on_loopback[@]}" npm test
  part_when_idle env STEPPE_FUZZ_RUNS=200000 npm run test:unit -- test/fuzz/parsers
  for seed in $(batches 500 100); do
    part_when_idle env STEPPE_SEED="$seed" STEPPE_JOBS=100 scripts/isolated.sh npm run test:parity -- scenarios -t generated
  done
  for file in $(git ls-files '*.release.test.ts' ':!test/install'); do part_when_idle scripts/isolated.sh vitest run "$file"; done
  for file in $(grep -E "$long" <<<"$slow_files" | grep -vxF -e $health -e $elections); do part_when_idle "${slow[@]}" "$file"; done
  for seed in $(batches 100 10); do part_when_idle env STEPPE_SEED="$seed" STEPPE_SEQUENCES=10 "${slow[@]}" $health; done
  wait_for_parts
}

# Ctrl-C does not reach a script's background jobs. Each lane gets a process group, which can be ended as a whole.
set -m
lanes=()
trap 'kill -- "${lanes[@]/#/-}" 2>/dev/null || true; exit 130' INT TERM HUP
start() {
  "$1" &
  lanes+=($!)
}
start simulations
start containers
start processes
for lane in "${lanes[@]}"; do wait "$lane"; done
# Last, because these parts keep all others waiting for up to an hour.
start alone
wait $!
summarize
