// `crash` and `power-loss` against the real thing: `kill -9` from another process.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { runChaos, type Step } from "@steppe/chaos";
import { Cluster, until } from "@steppe/cluster";
import { expect, test } from "vitest";
import { newFolder } from "../databases/example.ts";
import { JOB_FILE, StoreClient } from "./client.ts";

const KINDS = ["kill -9", "crash", "power-loss"] as const;
const FAULTS_PER_KIND = 30;
/** Several short runs: clients read the whole set, which would take most of their time in one long run. */
const RUNS = 10;
/** The highest probability of failing for a fault that exposes lost writes exactly as often as `kill -9`. */
const FALSE_ALARM_RATE = 0.001;

/** Resolves with the kind of each fault that lost an acknowledged value. The kinds take turns, so load affects all alike. */
async function catchesInOneRun(): Promise<string[]> {
  await using cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, lossyDisks: true, logFolder: false });
  const client = new StoreClient(cluster);
  const kinds = Array.from({ length: FAULTS_PER_KIND / RUNS }, () => KINDS).flat();
  const victims: string[] = [];
  const untilBusy = async (): Promise<void> => {
    const find = () =>
      [...client.acknowledged].find(([pid, { length }]) => !victims.includes(pid) && length > 200)?.[0];
    victims.push(await until("a new store is busy", find, { timeoutMs: 120_000 }));
  };
  // Starting a program delays the clients, so the shell lets them catch up.
  const kill = () => promisify(execFile)("sh", ["-c", `sleep 0.2; kill -9 ${victims.at(-1)}`]);
  const steps = kinds.flatMap((kind, n): Step[] => [
    { atMs: n * 400, name: "wait for writes", run: untilBusy },
    {
      atMs: n * 400 + 200,
      ...(kind === "kill -9" ? { name: kind, run: kill } : { do: `${kind} job:store`, forMs: 100 }),
    },
  ]);

  steps.push({ atMs: kinds.length * 400, name: "wait for writes", run: untilBusy });
  const workloads = [{ ...client.workload, timeoutMs: 500, recoveryTimeoutMs: 5_000 }];
  const scenario = { jobs: [JOB_FILE], workloads, steps, durationMs: kinds.length * 400 + 100 };
  const result = await runChaos(cluster, scenario, { report: newFolder() });

  expect([result.error, result.faults.filter(({ error }) => error), victims.length]).toEqual([
    undefined,
    [],
    kinds.length + 1,
  ]);
  const kept = new Set(client.lastRead);
  const written = victims.map((pid) => client.acknowledged.get(pid) ?? []);
  expect(
    written.filter(([first = ""]) => !kept.has(first)),
    "only the last writes are lost",
  ).toEqual([]);
  return kinds.filter((_, n) => written[n]?.some((value) => !kept.has(value)));
}

/** Fisher's exact test, one-sided: the chance of so few catches, if both faults are equally good. */
function chanceOfSoFew(catches: number, ofOracle: number): number {
  const choose = (n: number, k: number): number => (k === 0 ? 1 : (choose(n - 1, k - 1) * n) / k);
  const total = catches + ofOracle;
  let ways = 0;
  for (let k = 0; k <= catches; k++) ways += choose(FAULTS_PER_KIND, k) * choose(FAULTS_PER_KIND, total - k);
  return ways / choose(2 * FAULTS_PER_KIND, total);
}

const catches: string[] = [];

test.each(Array.from({ length: RUNS }, (_, n) => n + 1))("the store survives the faults of run %i", async () => {
  catches.push(...(await catchesInOneRun()));
});

test("in those runs, crash and power-loss expose a 10 ms write buffer as often as kill -9 does", () => {
  const [kill = 0, crash = 0, powerLoss = 0] = KINDS.map((kind) => catches.filter((it) => it === kind).length);
  console.log(`Of ${FAULTS_PER_KIND} faults each, these lost a value:`, { kill, crash, powerLoss });
  expect(chanceOfSoFew(0, kill), "kill -9 catches enough for a comparison").toBeLessThan(FALSE_ALARM_RATE);
  expect(chanceOfSoFew(crash, kill), "crash").toBeGreaterThan(FALSE_ALARM_RATE);
  expect(chanceOfSoFew(powerLoss, kill), "power-loss").toBeGreaterThan(FALSE_ALARM_RATE);
});
