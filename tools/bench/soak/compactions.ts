// Steady writes to a state of constant size, with the default snapshot limits: do the data directories stay bounded?
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { ApiClient } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { type Machine, Machines } from "../../../test/support/machines.ts";
import { simulateNodesAt } from "../../../test/support/simulate-nodes.ts";
import { folderMb } from "../live/footprint.ts";
import { apiAt } from "../live/requests.ts";
import { figure, type Scenario, type Table } from "../scenario.ts";
import { every } from "./every.ts";
import { rpcAddress } from "./site.ts";

/** A server keeps the journal since its older snapshot, so the level is reached with the second. */
const COMPACTIONS = 4;
/** Together just below a burst, which would postpone snapshots. They fill the log's 64 MiB in six minutes. */
const [JOB_BYTES, VARIABLE_BYTES] = [130_000, 50_000];
/** How many jobs and variables exist at a time. */
const KEPT = 10;
/** A region that takes this long for one compaction does not compact. */
const COMPACTION_TIMEOUT_MS = 20 * 60_000;
const SAMPLE_EVERY_MS = 5_000;
/** Files are deleted whole: a journal's segments of 16 MiB, and the blocks of 8 MB of NATS's stream and of its Raft log. */
const NOISE_MB = 32;
/** "Disk" in docs/operating/operations.md, for snapshots below 64 MiB. */
const ALLOWED_MB = { withNats: 13 * 64, embedded: 8 * 64 };
const SETTINGS = `
  server {
    job_gc_interval = "30s"
    ${["job", "eval", "deployment"].map((kind) => `${kind}_gc_threshold = "1m"`).join("\n")}
  }`;

/** In MB. `log` is the journal or the embedded log. */
type Sizes = Readonly<Record<"log" | "snapshots" | "nats" | "all", number>>;

interface Compaction {
  readonly minute: number;
  /** For each server. */
  readonly after: readonly Sizes[];
  /** For each server, the largest size of its directory since the compaction before. */
  readonly peakMb: readonly number[];
}

export const compactions: Scenario = {
  name: "compactions",
  summary: `25 minutes of writes through ${COMPACTIONS} compactions, on NATS and embedded: fails if a data directory grows`,
  async run() {
    await using machines = new Machines();
    const three = await machines.three("replicated", SETTINGS);
    const single = await machines.add("embedded");
    single.configure("embedded", 1, [], SETTINGS);
    return await Promise.all([
      soakRegion("Three servers with their own NATS", three, ALLOWED_MB.withNats),
      soakRegion("One server with an embedded log", [single], ALLOWED_MB.embedded),
    ]);
  },
};

async function soakRegion(title: string, servers: readonly Machine[], allowedMb: number): Promise<Table> {
  await Promise.all(servers.map((it) => it.start()));
  const apis = servers.map(({ http }) => apiAt(http));
  for (const api of apis) await eventually("a leader", () => api.call("GET /v1/status/leader"));
  const nodes = await simulateNodesAt(servers.map(rpcAddress), 3);
  const rounds = { done: 0, failed: 0 };
  const stop = new AbortController();
  void every(1000, stop.signal, (n) => {
    writeRound(apis[n % apis.length] as ApiClient, n).then(
      () => rounds.done++,
      (error: unknown) => {
        rounds.failed++;
        console.error(`${title}: round ${n} failed: ${error}`);
      },
    );
  });
  try {
    const found = await watchCompactions(servers);
    return judge(
      `${title}: ${figure(rounds.done)} rounds of writes, ${rounds.failed} failed`,
      servers,
      found,
      allowedMb,
    );
  } finally {
    stop.abort();
    await nodes.stop();
  }
}

/** Random contents, so that nothing compresses or shares them. */
async function writeRound(api: ApiClient, n: number): Promise<void> {
  const text = (bytes: number) => randomBytes(bytes / 2).toString("hex");
  const task = { Templates: [{ DestPath: "local/large", EmbeddedTmpl: text(JOB_BYTES) }] };
  const Job: object = mockTaskJob(`job-${n}`, { task });
  await api.call("PUT /v1/jobs", { body: { Job } });
  await api.call("PUT /v1/var/{id}", { id: `value-${n % KEPT}`, body: { Items: { text: text(VARIABLE_BYTES) } } });
  if (n >= KEPT) await api.call("DELETE /v1/job/{id}", { id: `job-${n - KEPT}`, query: { purge: true } });
}

/** A region has compacted when each of its servers has saved another snapshot: one of them truncates the shared log. */
async function watchCompactions(servers: readonly Machine[]): Promise<Compaction[]> {
  const found: Compaction[] = [];
  const fromMs = performance.now();
  const saved = servers.map(() => new Set<unknown>());
  for (let count = 1; count <= COMPACTIONS; count++) {
    const deadlineMs = performance.now() + COMPACTION_TIMEOUT_MS;
    let peakMb = servers.map(() => 0);
    while (saved.some((it) => it.size < count)) {
      if (performance.now() > deadlineMs) return found;
      for (const [n, { process }] of servers.entries()) {
        for (const { msg, index } of process.lines) if (msg === "saved snapshot") saved[n]?.add(index);
      }
      peakMb = servers.map(({ dataDir }, n) => Math.max(peakMb[n] ?? 0, folderMb(dataDir)));
      // After the last look too: NATS's followers delete their files a moment after its leader.
      await setTimeout(SAMPLE_EVERY_MS);
    }
    const compaction = { minute: (performance.now() - fromMs) / 60_000, after: servers.map(sizesOf), peakMb };
    console.error(`compaction ${count} of ${servers.map(({ name }) => name)}: ${JSON.stringify(compaction)}`);
    found.push(compaction);
  }
  return found;
}

function sizesOf({ dataDir }: Machine): Sizes {
  const [all = 0, snapshots = 0, nats = 0] = ["", "server/snapshots", "server/nats"].map((it) =>
    folderMb(join(dataDir, it)),
  );
  return { log: all - snapshots - nats, snapshots, nats, all };
}

function judge(title: string, servers: readonly Machine[], found: readonly Compaction[], allowedMb: number): Table {
  const rows = servers.flatMap(({ name }, n) =>
    found.map(({ minute, after, peakMb }, i) => {
      const [{ log, snapshots, nats, all }, peak] = [after[n] as Sizes, peakMb[n] as number];
      const level = found[1]?.after[n]?.all ?? Number.NaN;
      const isBounded = peak <= allowedMb && (i < 2 || all <= level + NOISE_MB);
      return [name, ...[i + 1, minute, log, snapshots, nats, all, peak].map(figure), isBounded ? "yes" : "NO"];
    }),
  );
  return {
    title: `${title}. MB after each of ${found.length} compactions`,
    columns: ["server", "compaction", "minute", "journal or log", "snapshots", "NATS", "all", "peak before", "bounded"],
    rows,
    hasFailed: found.length < COMPACTIONS || rows.some((row) => row.at(-1) === "NO"),
  };
}
