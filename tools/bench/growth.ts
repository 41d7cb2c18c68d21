// Does cost grow no faster than the work? The same figures at two numbers of jobs, and at two numbers of regions.
import { measureJobs } from "./growth-jobs.ts";
import { measureRegions } from "./growth-regions.ts";
import { figure, type Scenario, type Table } from "./scenario.ts";

/** Two sizes with a comma between them; empty leaves that table out. */
const JOBS = process.env.BENCH_JOBS ?? "10000,100000";
const REGIONS = process.env.BENCH_REGIONS ?? "3,10";

export const growth: Scenario = {
  name: "growth",
  summary: "CPU time and memory at BENCH_JOBS=10000,100000 and at BENCH_REGIONS=3,10, and their ratios",
  async run() {
    return [
      ...(await compare("Jobs of count 0 on three servers; CPU time of all their processes", JOBS, measureJobs)),
      ...(await compare("Regions of one server, with copies; means of the servers", REGIONS, measureRegions)),
    ];
  },
};

async function compare(
  title: string,
  sizes: string,
  measure: (size: number) => Promise<Record<string, number>>,
): Promise<Table[]> {
  const [few, many] = sizes.split(",").map(Number);
  if (few === undefined || many === undefined) return [];
  const [small, large] = [await measure(few), await measure(many)];
  const rows = Object.entries(small).map(([name, before]) => {
    const after = large[name] ?? Number.NaN;
    return [name, ...[before, after, after / before].map(figure)];
  });
  return [{ title, columns: ["", figure(few), figure(many), `ratio (sizes: ${figure(many / few)})`], rows }];
}
