// What a lossy disk costs PostgreSQL. Two clusters that differ only in that take turns.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Cluster } from "@steppe/library";
import { ROUNDS, rounds, SECONDS } from "./live/rounds.ts";
import type { Scenario, Table } from "./scenario.ts";

const JOB = join(import.meta.dirname, "../../examples/postgres/single.nomad.hcl");
const SHAPE = { regions: ["us"], natsNodes: 0, network: true } as const;

export const disks: Scenario = {
  name: "disks",
  summary: "PostgreSQL's commits per second on an ordinary disk, and on one that can lose power",
  async run() {
    await using ordinary = await Cluster.start(SHAPE);
    await using lossy = await Cluster.start({ ...SHAPE, lossyDisks: true });
    const [onOrdinary, onLossy] = [await startPostgres(ordinary), await startPostgres(lossy)];
    const rows: Table["rows"] = [];
    for (const clients of [1, 8]) {
      const rates = await rounds(ROUNDS, async () => {
        const [before, after] = [onOrdinary(clients), onLossy(clients)];
        return { before, after, ratio: after / before };
      });
      rows.push([String(clients), rates.before, rates.after, rates.ratio]);
    }
    return [
      { title: "pgbench: commits per second", columns: ["clients", "ordinary disk", "lossy disk", "ratio"], rows },
    ];
  },
};

/** Resolves with a function that measures the commits per second. */
async function startPostgres(cluster: Cluster): Promise<(clients: number) => number> {
  await cluster.run(JOB);
  const [instance] = await cluster.service("postgres");
  const [launcher = "", ...first] = await cluster.commandIn("us");
  const inRegion = (...args: string[]): string =>
    execFileSync(launcher, [...first, ...args, `postgres://postgres@${instance?.address}`], {
      encoding: "utf8",
      stdio: "pipe",
    });
  inRegion("sh", "-c", 'until pg_isready -d "$0"; do sleep 0.2; done; pgbench --initialize --scale=8 "$0"');
  return (clients) => Number(/^tps = (\S+)/m.exec(inRegion("pgbench", `-c${clients}`, `-T${SECONDS}`))?.[1]);
}
