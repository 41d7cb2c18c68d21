// How long a singleton does not run when its region crashes, and when it is handed over. The tasks record their own times.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { JobInput } from "@steppe/api-client";
import { Cluster, until } from "@steppe/cluster";
import { apiAt } from "@steppe/cluster/api";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { ROUNDS, rounds } from "./live/rounds.ts";
import type { Scenario } from "./scenario.ts";

const REGIONS = ["us", "eu", "ap"];
/** Far above the targets, so that a miss still gives a figure. */
const WAIT = { timeoutMs: 120_000, pauseMs: 200 };
/** A crashed task cannot record its end, so each also records that it is alive, every 50 ms. */
const SCRIPT = `
  mark() { echo "$STEPPE_EPOCH $NOMAD_REGION $EPOCHREALTIME" >> "$1"; }
  trap 'mark "$0"; exit' INT TERM
  while mark "$0"; do sleep 0.05 & wait; done`;

/** The tasks of one epoch. In Unix seconds. */
interface Tenure {
  readonly region: string;
  readonly start: number;
  readonly end: number;
}

export const singleton: Scenario = {
  name: "singleton",
  summary: "from the crash of a singleton's region, and from a handover, until its successor runs",
  async run() {
    const { handover, handoverGap, crash, crashGap } = await rounds(ROUNDS, oneRound);
    const columns = ["what", "s until the successor runs", "s from the old task's end", "target"];
    const rows = [
      ["crash of the holder's region", crash, crashGap, "20"],
      ["handover", handover, handoverGap, "3"],
    ];
    return [{ title: 'A singleton with steppe_failover_after = "15s"', columns, rows }];
  },
};

async function oneRound(): Promise<Record<"handover" | "handoverGap" | "crash" | "crashGap", number>> {
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 2, logFolder: false });
  const file = join(cluster.folder, "marks");
  // In neither the holder nor its successor, so that the request is forwarded.
  const api = apiAt(cluster.region("ap").http, undefined, WAIT.timeoutMs);
  const Job = mockTaskJob("one", {
    driver: "raw_exec",
    config: { command: "bash", args: ["-c", SCRIPT, file] },
    group: { Update: { MinHealthyTime: 1e9 } },
    job: {
      Meta: { steppe_singleton: "true", steppe_failover_after: "15s" },
      Multiregion: { Regions: REGIONS.map((Name) => ({ Name })) },
    },
  });
  await until(
    "the job is registered",
    () => api.call("PUT /v1/jobs", { body: { Job: Job as JobInput } }).then(() => true),
    WAIT,
  );
  const measure = async (act: (holder: string) => Promise<unknown>): Promise<[total: number, gap: number]> => {
    const isHealthy = async () => (await api.call("GET /v1/job/{id}/regions", { id: "one" })).Healthy === 1;
    await until("the holder's task is healthy", isHealthy, WAIT);
    // The result depends on how long ago the lease was renewed, which happens every second.
    await sleep(Math.random() * 1_000);
    const before = await tenuresIn(file);
    const began = Date.now() / 1000;
    await act(before.at(-1)?.region ?? "");
    await until("the successor runs", async () => (await tenuresIn(file)).length > before.length, WAIT);
    const [old, next] = (await tenuresIn(file)).slice(-2) as [Tenure, Tenure];
    if (next.start <= old.end) throw new Error(`the task in ${next.region} started before that in ${old.region} ended`);
    return [next.start - began, next.start - old.end];
  };
  const [handover, handoverGap] = await measure(() => api.call("PUT /v1/job/{id}/handover", { id: "one" }));
  const [crash, crashGap] = await measure((target) => cluster.apply({ kind: "crash", target }));
  return { handover, handoverGap, crash, crashGap };
}

/** Oldest first. */
async function tenuresIn(file: string): Promise<Tenure[]> {
  const lines = (await readFile(file, "utf8")).split("\n").slice(0, -1);
  const marks = lines.map((line) => line.split(" "));
  return [...Map.groupBy(marks, ([epoch]) => epoch).values()].map((own) => ({
    region: own[0]?.[1] ?? "",
    start: Number(own[0]?.[2]),
    end: Number(own.at(-1)?.[2]),
  }));
}
