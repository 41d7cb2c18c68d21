// What `npm run test:search` runs. The other tiers run the same tests with fixed seeds.
import { execFileSync } from "node:child_process";
import { ROOT } from "./run-steps.ts";
import type { Target } from "./search.ts";
import { RELEASE, testSteps } from "./tiers.ts";

function simulation(name: string, flag = ""): Target {
  const sim = `npm run sim --${flag && ` ${flag}`}`;
  return {
    name,
    step: (seed) => ({ command: `${sim} --seeds 1 --first ${seed} --threads 1`, replay: `${sim} --seed ${seed}` }),
  };
}

/** A file of the release tests that reads `SEED`, or whose rounds differ by their timing alone. */
function releaseFile(name: string, path: string): Target {
  const [step] = testSteps(RELEASE, [`${path}.release.test.ts`], "");
  if (step === undefined) throw new Error(`${path} has no step`);
  const seeded = (seed: number, command: string) => `STEPPE_SEED=${seed} ${command}`;
  return {
    name,
    isAlone: step.isAlone === true,
    step: (seed) => ({ ...step, command: seeded(seed, step.command), replay: seeded(seed, step.replay) }),
  };
}

/** One of the files of `npm test` that draw random input. */
const PROPERTIES: Target = {
  name: "properties",
  step(seed) {
    const grep = ["grep", "-lwE", "fast-check|SEED", "--", "*.test.ts", ":!*.gate.test.ts", ":!*.release.test.ts"];
    const files = execFileSync("git", grep, { cwd: ROOT, encoding: "utf8" }).trim().split("\n");
    const file = files[seed % files.length];
    const command = `STEPPE_SEED=${seed} STEPPE_RUNS_FACTOR=10 npx vitest run --project unit ${file}`;
    return { command, replay: command };
  },
};

export const TARGETS: readonly Target[] = [
  simulation("sim"),
  simulation("sim-failover", "--failover"),
  simulation("sim-singleton", "--singleton"),
  PROPERTIES,
  releaseFile("generated-jobs", "test/nomad-parity/generated-jobs"),
  releaseFile("sequences", "test/nomad-parity/sequences"),
  releaseFile("generated-projects", "test/docker/compose-parity"),
  releaseFile("health", "test/servers/health-promise"),
  releaseFile("power-losses", "test/servers/majority-sync"),
  releaseFile("redis", "test/chaos/databases/redis"),
  releaseFile("etcd", "test/chaos/databases/etcd"),
  releaseFile("postgres", "test/chaos/databases/postgres"),
  releaseFile("store", "test/chaos/store/store"),
  releaseFile("containers", "test/docker/large/scenarios"),
];
