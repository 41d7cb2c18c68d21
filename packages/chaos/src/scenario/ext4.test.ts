import { expect, test } from "vitest";
import { planTrials } from "../search/trials.ts";
import { fitPlan, newLayout } from "./fit.ts";
import { planScenario } from "./plan.ts";
import { nameOf } from "./steps.ts";

async function stepsOfSearch(ext4: boolean): Promise<string[]> {
  const job = { ID: "db", TaskGroups: [{ Name: "group", Tasks: [{ Name: "task", Driver: "raw_exec" }] }] };
  const scenario = await planScenario({ jobs: [{ job }], probes: [{ run: () => true }], ext4 });
  const trials = [0, 1, 2, 3].map(planTrials(scenario, 1, ["power-loss", "crash"]));
  return trials.flatMap((it) => fitPlan(it, newLayout(it)).steps.map(nameOf));
}

test("the option ext4 reaches every power loss of a search, and changes nothing else", async () => {
  const strict = await stepsOfSearch(false);
  expect(strict.join()).toContain("power-loss");
  expect(await stepsOfSearch(true)).toEqual(strict.map((it) => (it.startsWith("power-loss") ? `${it} -ext4` : it)));
});
