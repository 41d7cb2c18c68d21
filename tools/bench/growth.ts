// Does cost grow no faster than the work? The same figures at several numbers of jobs, and of regions.
import { measureJobs } from "./growth-jobs.ts";
import { measureRegions } from "./growth-regions.ts";
import { figure, type Scenario, type Table } from "./scenario.ts";

/** Sizes with commas between them; empty leaves that table out. */
const JOBS = process.env.BENCH_JOBS ?? "10000,100000";
const REGIONS = process.env.BENCH_REGIONS ?? "3,10,30";

export const growth: Scenario = {
  name: "growth",
  summary: "CPU time and memory at BENCH_JOBS=10000,100000 and at BENCH_REGIONS=3,10,30, and their ratios",
  async run() {
    return [
      ...(await compare("Jobs of count 0 on three servers; CPU time of all their processes", JOBS, measureJobs)),
      ...(await compare("Regions of one server; means of the servers", REGIONS, measureRegions)),
    ];
  },
};

async function compare(
  title: string,
  sizes: string,
  measure: (size: number) => Promise<Record<string, number>>,
): Promise<Table[]> {
  const counts = sizes.split(",").filter(Boolean).map(Number);
  const results: Record<string, number>[] = [];
  for (const count of counts) results.push(await measure(count));
  if (results[0] === undefined) return [];
  const ratio = (values: readonly number[]) => figure((values.at(-1) ?? Number.NaN) / (values[0] ?? Number.NaN));
  const rows = Object.keys(results[0]).map((name) => {
    const values = results.map((it) => it[name] ?? Number.NaN);
    return [name, ...values.map(figure), ratio(values)];
  });
  return [{ title, columns: ["", ...counts.map(figure), `ratio (sizes: ${ratio(counts)})`], rows }];
}
