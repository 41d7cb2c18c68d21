// Every route and everyday command, one call at a time, beside Nomad.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { NOMAD as NOMAD_PROGRAM, needNomad } from "../../../test/nomad-parity/systems.ts";
import { STUCK_MS } from "../../../test/support/leader.ts";
import { NOMAD } from "../nomad/region.ts";
import { figure, type Scenario } from "../scenario.ts";
import { OPERATIONS, STEPPE_ONLY } from "./coverage.ts";
import { install, installedIn } from "./installed.ts";
import { type Operation, type Timing, time } from "./operation.ts";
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

/** New agents, without a warm-up. Each operation is timed on each in turn, while the others are idle. */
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
    const timings: Row["timings"][number][] = [];
    for (const [n, state] of states.entries()) {
      timings.push(n === 0 && STEPPE_ONLY.has(operation.covers) ? undefined : await attempt(operation, state));
    }
    const shown = timings.map((it) => (it instanceof Error ? it.message.slice(0, 200) : it && figure(it.medianMs)));
    console.error(`  ${operation.title}: ${shown.join("; ")}`);
    rows.push({ title: operation.title, jobs, timings });
  }
  return rows;
}

/** One failure does not cost the other rows. */
async function attempt(operation: Operation, state: State): Promise<Timing | Error> {
  const stuck = sleep(STUCK_MS, new Error(`no end within ${STUCK_MS} ms`), { ref: false });
  const timing = await Promise.race([time(operation, state), stuck]).catch((error: Error) => error);
  await state.site.rest();
  return timing;
}
