// npm run bench [-- scenario …]: measures, prints tables and writes .cache/bench/<scenario>.json.
import { mkdirSync, writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { join } from "node:path";
import { access } from "./access.ts";
import { blocking } from "./blocking.ts";
import { checkers } from "./checkers.ts";
import { cluster } from "./cluster.ts";
import { compose } from "./compose.ts";
import { containerTimes } from "./containers.ts";
import { disks } from "./disks.ts";
import { evaluation } from "./evaluation.ts";
import { everyday } from "./everyday/everyday.ts";
import { interfaces } from "./everyday/interfaces.ts";
import { failover } from "./failover.ts";
import { faults } from "./faults.ts";
import { growth } from "./growth.ts";
import { c1m } from "./million.ts";
import { farExec } from "./nomad/exec.ts";
import { nomad } from "./nomad/nomad.ts";
import { oneToThree } from "./one-to-three.ts";
import { outages } from "./outages.ts";
import { overload } from "./overload.ts";
import { packing } from "./packing.ts";
import { packingServer } from "./packing-server.ts";
import { pauses } from "./pauses.ts";
import { poorLinks } from "./poor-links.ts";
import { powerLosses } from "./power-losses.ts";
import { report } from "./report.ts";
import { reset } from "./reset.ts";
import { markdown, type Scenario, type Table } from "./scenario.ts";
import { scheduler } from "./scheduler.ts";
import { search } from "./search.ts";
import { singleton } from "./singleton.ts";
import { sizing } from "./sizing.ts";
import { slowDisks } from "./slow-disks.ts";
import { compactions } from "./soak/compactions.ts";
import { soak } from "./soak/soak.ts";
import { start } from "./start.ts";
import { timeLimits } from "./time-limits.ts";
import { tracing } from "./tracing.ts";
import { trackRecord } from "./track-record.ts";
import { watch } from "./watch.ts";
import { workload } from "./workload.ts";

const ROOT = join(import.meta.dirname, "../..");
const RESULTS = join(ROOT, ".cache/bench");
const SCENARIOS: readonly Scenario[] = [
  blocking,
  evaluation,
  c1m,
  start,
  cluster,
  reset,
  compose,
  search,
  trackRecord,
  report,
  soak,
  compactions,
  growth,
  oneToThree,
  scheduler,
  packing,
  packingServer,
  sizing,
  pauses,
  access,
  checkers,
  failover,
  singleton,
  timeLimits,
  workload,
  disks,
  containerTimes,
  watch,
  outages,
  slowDisks,
  poorLinks,
  overload,
  tracing,
  faults,
  powerLosses,
  everyday,
  interfaces,
  nomad,
  farExec,
];

async function main(args: readonly string[]): Promise<number> {
  if (args.includes("--help") || args.includes("-h")) {
    console.log(help());
    return 0;
  }
  const unknown = args.find((name) => !SCENARIOS.some((it) => it.name === name));
  if (unknown !== undefined) {
    console.error(`no scenario ${unknown}\n\n${help()}`);
    return 1;
  }
  console.log(`Node ${process.version}, ${machine()}; medians with [least–most]`);
  const chosen = SCENARIOS.filter(({ name }) => args.length === 0 || args.includes(name));
  const tables: Table[] = [];
  for (const scenario of chosen) tables.push(...(await run(scenario)));
  const failed = tables.filter(({ hasFailed }) => hasFailed);
  for (const { title } of failed) console.error(`failed: ${title}`);
  return failed.length === 0 ? 0 : 1;
}

async function run(scenario: Scenario): Promise<Table[]> {
  const tables = await scenario.run();
  for (const table of tables) console.log(`\n${markdown(table)}`);
  mkdirSync(RESULTS, { recursive: true });
  const record = { scenario: scenario.name, node: process.version, machine: machine(), tables };
  writeFileSync(join(RESULTS, `${scenario.name}.json`), `${JSON.stringify(record, null, 2)}\n`);
  return tables;
}

function machine(): string {
  return `${cpus().length} × ${cpus()[0]?.model ?? "CPU"}, ${Math.round(totalmem() / 2 ** 30)} GiB`;
}

function help(): string {
  const list = SCENARIOS.map(({ name, summary }) => `  ${name.padEnd(15)} ${summary}`);
  return ["npm run bench [-- scenario …]   without one: all of them", "", ...list].join("\n");
}

process.exitCode = await main(process.argv.slice(2));
