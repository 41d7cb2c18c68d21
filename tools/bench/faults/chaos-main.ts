// npm run chaos.
//
// Breaks a container cluster for as long as asked: scenarios in an order that the seed gives, each in a region that it
// gives, each with a report of its own. Ends with 1 when a checker finds a violation.
import { join } from "node:path";
import { parseArgs } from "node:util";
import { chooser, dealer } from "@steppe/chaos";
import type { ContainerCluster } from "@steppe/cluster";
import { buildImages, findEngine } from "../../../test/docker/engine.ts";
import {
  describeScenario,
  describeWrites,
  runScenario,
  type ScenarioResult,
} from "../../../test/docker/large/run-scenario.ts";
import { SCENARIOS, type Scenario } from "../../../test/docker/large/scenarios.ts";
import { REGIONS, startRegions } from "../../../test/docker/large/three-regions.ts";

const HELP = `Usage: npm run chaos -- [options]

Starts three regions in containers, breaks them while clients write, and checks their history.
Exits with 1 when a checker finds a violation.

Options:
  --minutes N        begin scenarios for so long (default 10)
  --seed S           order of the scenarios, and the region of each (default 1)
  --only TEXT        only scenarios whose name has this text
  --shape ha|usual   how many of each part a region has (default ha)
  --fresh            build the images again
  --out DIR          gets a report folder for each scenario (default .cache/chaos)
  --help             this text
`;

const { values } = parseArgs({
  options: {
    help: { type: "boolean", default: false },
    minutes: { type: "string", default: "10" },
    seed: { type: "string", default: "1" },
    out: { type: "string", default: ".cache/chaos" },
    only: { type: "string", default: "" },
    fresh: { type: "boolean", default: false },
    shape: { type: "string", default: "ha" },
  },
});

if (values.help) {
  process.stdout.write(HELP);
  process.exit();
}

const say = (text: string) => process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);

async function main(): Promise<void> {
  process.env.DOCKER_HOST = findEngine();
  if (fitting().length === 0) throw new Error(`no scenario of this shape has "${values.only}" in its name`);
  buildImages("dev", values.fresh);
  await using cluster = await startRegions(values.shape);
  say("all regions are ready");
  const end = performance.now() + Number(values.minutes) * 60_000;
  const outcomes: ScenarioResult[] = [];
  const choose = chooser(Number(values.seed));
  const nextScenario = dealer(fitting(), choose);
  let failures = 0;
  for (let n = 1; performance.now() < end; n++) {
    const [scenario, region] = [nextScenario(), choose(REGIONS)];
    try {
      const outcome = await runScenario(cluster, scenario, region, { report: join(values.out, String(n)) });
      outcomes.push(outcome);
      process.stdout.write(describeScenario(outcome));
    } catch (error) {
      failures += 1;
      say(
        `"${scenario.name}" in ${region} did not come to an end: ${error instanceof Error ? error.stack : String(error)}`,
      );
      await repair(cluster).catch((cause: unknown) => say(`and the cluster is not well: ${String(cause)}`));
    }
  }
  summarize(outcomes, failures);
  if (failures > 0 || outcomes.some(({ result }) => result.verdict !== "passed")) process.exitCode = 1;
}

/** Mends whatever a scenario that failed left broken. */
async function repair(cluster: ContainerCluster): Promise<void> {
  for (const { id } of cluster.faults) await cluster.undo(id);
  await Promise.all(cluster.parts.map((part) => part.start()));
  await cluster.ready();
}

/** In the usual shape a region has one NATS node, so that nobody can be cut from it or follow it. */
function fitting(): Scenario[] {
  const named = SCENARIOS.filter(({ name }) => name.includes(values.only));
  return values.shape === "ha" ? [...named] : named.filter(({ name }) => !/a NATS node|stream leader/.test(name));
}

function summarize(outcomes: readonly ScenarioResult[], failures: number): void {
  const writes = describeWrites(
    outcomes.flatMap(({ history }) => history),
    outcomes.flatMap(({ violations }) => violations),
  );
  say(`${outcomes.length} scenarios (${failures} more did not come to an end), seed ${values.seed}`);
  say(`${writes}; reports: ${values.out}`);
}

await main();
