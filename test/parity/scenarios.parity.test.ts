import { afterAll, beforeAll, expect, test } from "vitest";
import { compare, problemsOf } from "./compare.ts";
import { EVIDENCE } from "./differences.ts";
import { loadScenarios, play } from "./scenario.ts";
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

for (const [name, scenario] of await loadScenarios()) {
  test.concurrent(name, isRepeat(name) ? { tags: ["slow"] } : {}, async () => {
    const [steppe, nomad] = await Promise.all(systems.map((system) => play(name, scenario, system)));
    expect(nomad, "a scenario must observe something").not.toEqual({});
    const problems = problemsOf(name, compare(name, steppe, nomad), EVIDENCE);
    if (problems.length > 0) expect.fail(`\n${problems.join("\n")}`);
  });
}
