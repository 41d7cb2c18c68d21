// A region is cut off from the others: what local writes elsewhere, and in itself, notice of it.
//
// Two regions of two servers, a worker and a NATS node each; all that they say to each other passes proxies that fall
// silent: nobody is told, as with a network that drops everything. Local writes go on at a light, steady rate, and users ask
// for the other region the whole time.
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, until, type Writer } from "@steppe/cluster";
import { call } from "../../test/support/api.ts";
import { variableWriter } from "../../test/support/writers.ts";
import { cpuMs } from "./live/processes.ts";
import { percentile, ROUNDS } from "./live/rounds.ts";
import { figure, median, type Scenario } from "./scenario.ts";

const NAMES = ["us", "eu"] as const;
const WRITES_PER_SECOND = 40;
const ASKED_EVERY_MS = 500;
const WARM_UP_MS = 15_000;
const PHASE_MS = Number(process.env.BENCH_SECONDS ?? 60) * 1000;
/** Other work on the machine disturbs some windows. The median over all is of an undisturbed one. */
const WINDOW_MS = Math.min(5_000, PHASE_MS);
const PHASES = ["before", "cut", "after"] as const;

interface Period {
  readonly phase: (typeof PHASES)[number];
  readonly from: number;
  /** Of all servers. */
  readonly cpuMs: number;
}

export const neighbourCut: Scenario = {
  name: "neighbour-cut",
  summary: "two regions: local writes before, while and after they are cut off from each other",
  async run() {
    await using cluster = await Cluster.start({ regions: NAMES, servers: 2, workers: 1, clients: 0 });
    const urls = NAMES.map((name) => cluster.region(name).servers.map(({ directHttp }) => directHttp));
    const pids = cluster.regions.flatMap(({ servers }) => servers.map(({ pid }) => Number(pid)));
    await using asking = askAcross(urls);
    await using inUs = variableWriter(urls[0] as string[], WRITES_PER_SECOND);
    await using inEu = variableWriter(urls[1] as string[], WRITES_PER_SECOND);
    const writers = [inUs, inEu];
    await sleep(WARM_UP_MS);
    const periods: Period[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await until("the regions reach each other", () => !asking.failing());
      for (const phase of PHASES) {
        if (phase === "cut") await cluster.cut("us", { from: "eu" });
        if (phase === "after") await cluster.heal();
        const [from, cpuBeforeMs] = [performance.now(), cpuMs(pids)];
        await sleep(PHASE_MS);
        periods.push({ phase, from, cpuMs: cpuMs(pids) - cpuBeforeMs });
      }
    }
    await Promise.all(writers.map((it) => it.stop()));
    const rows = PHASES.map((phase) => {
      const own = periods.filter((it) => it.phase === phase);
      const windows = own.flatMap(({ from }) => writers.flatMap((writer) => windowsOf(writer, from)));
      const latencies = [0.5, 0.99, 1].map((share) => median(windows.map((took) => percentile(took, share))));
      return [phase, ...latencies, median(own.map((it) => it.cpuMs / (PHASE_MS / 1000)))];
    });
    const failed = writers.flatMap(({ failedAttempts }) => failedAttempts).length;
    const title = `Local writes in windows of ${figure(WINDOW_MS / 1000)} s; ${figure(failed)} failed`;
    return [{ title, columns: ["phase", "p50 ms", "p99 ms", "longest ms", "CPU of the servers, ms/s"], rows }];
  },
};

/** The latencies of each window of the phase that began at `from`. */
function windowsOf(writer: Writer, from: number): number[][] {
  return Array.from({ length: Math.floor(PHASE_MS / WINDOW_MS) }, (_, n) =>
    writer.tookBetween(from + n * WINDOW_MS, from + (n + 1) * WINDOW_MS),
  );
}

/** A user of each region asks for the other one, again and again. */
function askAcross(urls: readonly (readonly string[])[]): AsyncDisposable & { failing(): boolean } {
  const stop = new AbortController();
  const failing = NAMES.map(() => true);
  const loops = NAMES.map(async (_, i) => {
    while (!stop.signal.aborted) {
      const to = NAMES[1 - i];
      const answer = await call("GET", `${urls[i]?.[0]}/v1/jobs?region=${to}&prefix=none`).catch(() => undefined);
      failing[i] = answer?.status !== 200;
      await sleep(ASKED_EVERY_MS);
    }
  });
  return {
    failing: () => failing.some((it) => it),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all(loops);
    },
  };
}
