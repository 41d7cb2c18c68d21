// Steppe and Nomad, started once for a file, and the tests that play on both. The tests mostly wait, so they are
// concurrent: five at a time, which is vitest's default.
import { SEED } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, type TestContext, test } from "vitest";
import { compare, problemsOf } from "./compare.ts";
import { EVIDENCE } from "./differences.ts";
import { drawJob, drawJobWithAgentRestarts } from "./generator/draw-job.ts";
import { jobText } from "./generator/job-text.ts";
import type { JobPlan } from "./generator/plan.ts";
import { Player } from "./generator/player.ts";
import { play, type Scenario } from "./scenario.ts";
import { type System, startNomad, startSteppe } from "./systems.ts";

let systems: System[];

export function useBothSystems(): void {
  let starting: Promise<System>[] = [];
  beforeAll(async () => {
    starting = [startSteppe(), startNomad()];
    systems = await Promise.all(starting);
  });

  afterAll(async () => {
    const results = await Promise.allSettled(starting);
    await Promise.all(results.map((it) => it.status === "fulfilled" && it.value.close()));
  });
}

export function testScenario(name: string, scenario: Scenario): void {
  test.concurrent(name, async () => {
    const problems = await problemsIn(name, scenario);
    if (problems.length > 0) expect.fail(`\n${problems.join("\n")}`);
  });
}

export function testGeneratedJob(seed: number): void {
  // No dash before the number, which could be taken for a port.
  test.concurrent(`generated job ${seed}`, ({ task }) => playJob(drawJob(seed), `seed${seed}`, task));
}

/** Not concurrent, because all jobs share the node agents. */
export function testAgentRestarts(seed: number): void {
  test(`agent restarts ${seed}`, ({ task }) => playJob(drawJobWithAgentRestarts(seed), `restarts${seed}`, task));
}

async function playJob(job: JobPlan, name: string, task: TestContext["task"]): Promise<void> {
  const problems = await problemsIn(name, (s) => new Player(s, job).play()).catch((error) => [`${error}`]);
  if (problems.length === 0) return;
  const files = job.releases.map((release) => jobText(job, release, "/tmp/records"));
  const dispatch = job.dispatch ? [`Dispatched with ${JSON.stringify(job.dispatch)}`] : [];
  const restarts = job.agentRestarts ? [`Agent restarts: ${JSON.stringify(job.agentRestarts)}`] : [];
  const replay = `To replay: STEPPE_SEED=${SEED} scripts/isolated.sh npx vitest run ${task.file.name} -t '${task.name}$'`;
  expect.fail(["", ...problems, "", ...files, ...dispatch, ...restarts, replay].join("\n"));
}

async function problemsIn(name: string, scenario: Scenario): Promise<string[]> {
  const [steppe, nomad] = await Promise.all(systems.map((system) => play(name, scenario, system)));
  expect(nomad, "a scenario must observe something").not.toEqual({});
  return problemsOf(name, compare(name, steppe, nomad), EVIDENCE);
}
