import { afterAll, beforeAll, expect, test } from "vitest";
import { compare, problemsOf } from "./compare.ts";
import { EVIDENCE } from "./differences.ts";
import { drawJob } from "./generator/draw-job.ts";
import { jobText } from "./generator/job-text.ts";
import { Player } from "./generator/player.ts";
import { loadScenarios, play, type Scenario } from "./scenario.ts";
import { type System, startNomad, startSteppe } from "./systems.ts";

let starting: Promise<System>[] = [];
let systems: System[];

beforeAll(async () => {
  starting = [startSteppe(), startNomad()];
  systems = await Promise.all(starting);
});

afterAll(async () => {
  const results = await Promise.allSettled(starting);
  await Promise.all(results.map((it) => it.status === "fulfilled" && it.value.close()));
});

/** Each type of job also runs through the other region. Forwarding is the same for all, so the gate takes one. */
const isRepeat = (name: string) => name.endsWith("-job-forwarded") && name !== "service-job-forwarded";

async function problemsIn(name: string, scenario: Scenario): Promise<string[]> {
  const [steppe, nomad] = await Promise.all(systems.map((system) => play(name, scenario, system)));
  expect(nomad, "a scenario must observe something").not.toEqual({});
  return problemsOf(name, compare(name, steppe, nomad), EVIDENCE);
}

const FIRST_SEED = Number(process.env.STEPPE_SEED ?? 1);
const JOBS = Number(process.env.STEPPE_JOBS ?? 4);

for (let seed = FIRST_SEED; seed < FIRST_SEED + JOBS; seed++) {
  test.concurrent(`generated job ${seed}`, async () => {
    const job = drawJob(seed);
    // No dash before the number, which could be taken for a port.
    const problems = await problemsIn(`seed${seed}`, (s) => new Player(s, job).play()).catch((error) => [`${error}`]);
    if (problems.length === 0) return;
    const files = job.releases.map((release) => jobText(job, release, "/tmp/records"));
    const dispatch = job.dispatch ? [`Dispatched with ${JSON.stringify(job.dispatch)}`] : [];
    const replay = `To replay: STEPPE_SEED=${seed} STEPPE_JOBS=1 npm run test:parity -- scenarios -t generated`;
    expect.fail(["", ...problems, "", ...files, ...dispatch, replay].join("\n"));
  });
}

for (const [name, scenario] of await loadScenarios()) {
  test.concurrent(name, isRepeat(name) ? { tags: ["slow"] } : {}, async () => {
    const problems = await problemsIn(name, scenario);
    if (problems.length > 0) expect.fail(`\n${problems.join("\n")}`);
  });
}
