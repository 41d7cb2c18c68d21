// Every route and everyday command, one call at a time, beside Nomad.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { NOMAD as NOMAD_PROGRAM, needNomad } from "../../../test/nomad-parity/systems.ts";
import { NOMAD } from "../nomad/region.ts";
import { figure, type Scenario } from "../scenario.ts";
import { OPERATIONS, STEPPE_ONLY } from "./coverage.ts";
import { install, installedIn } from "./installed.ts";
import { type Operation, type Timing, timeInTurns } from "./operation.ts";
import { type Product, Site } from "./site.ts";
import { fill, type State } from "./state.ts";
import { type Row, tablesOf } from "./tables.ts";

const JOB_COUNTS = (process.env.BENCH_JOBS ?? "10,1000,10000").split(",").map(Number);
const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
/** Projects in which Steppe is installed: the one to judge, and an earlier one to show beside it. */
const { BENCH_PROJECT, BENCH_BEFORE } = process.env;

export const everyday: Scenario = {
  name: "everyday",
  summary: "every route and everyday command of the installed package beside Nomad, with BENCH_JOBS jobs",
  async run() {
    needNomad();
    using project = mkdtempDisposableSync(join(tmpdir(), "steppe-bench-"));
    const products = [
      { ...NOMAD, program: NOMAD_PROGRAM },
      ...(BENCH_BEFORE ? [installedIn(BENCH_BEFORE, "before")] : []),
      installedIn(BENCH_PROJECT ?? install(project.path), "Steppe"),
    ];
    const rows: Row[] = [];
    for (const jobs of JOB_COUNTS) rows.push(...(await measure(products, jobs)));
    return tablesOf(
      products.map(({ name }) => name),
      rows,
    );
  },
};

/** New agents, without a warm-up. */
async function measure(products: readonly Product[], jobs: number): Promise<Row[]> {
  await using sites = new AsyncDisposableStack();
  const states: State[] = [];
  for (const product of products) {
    console.error(`${product.name}: registering ${figure(jobs)} jobs`);
    const site = sites.use(await Site.create(product));
    await site.start();
    states.push(await fill(site, jobs));
    await site.rest();
  }
  const rows: Row[] = [];
  for (const operation of OPERATIONS.filter(({ title }) => WANTED.test(title))) {
    const isShared = !STEPPE_ONLY.has(operation.covers);
    const timings = await attempt(operation, states.slice(isShared ? 0 : 1));
    const shown = timings instanceof Error ? timings.message : timings.map((it) => figure(it.medianMs)).join("; ");
    console.error(`  ${operation.title}: ${shown}`);
    rows.push({ title: operation.title, jobs, isShared, timings });
  }
  return rows;
}

/** One failure does not cost the other rows. */
async function attempt(operation: Operation, states: readonly State[]): Promise<Timing[] | Error> {
  const stuck = sleep(DEADLINE_MS, new Error(`no end within ${DEADLINE_MS} ms`), { ref: false });
  const timing = timeInTurns(states.map((state) => [operation, state]));
  const timings = await Promise.race([timing, stuck]).catch((error: Error) => error);
  await Promise.all(states.map(({ site }) => site.rest()));
  return timings;
}
