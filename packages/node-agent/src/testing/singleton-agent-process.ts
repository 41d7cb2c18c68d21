// A node agent that a test can kill or stop, with a server double of its own. See singleton-node.ts.
import type { Job } from "@steppe/proto";
import { createClock, createRandom } from "@steppe/runtime";
import type { ClientConfig } from "../config.ts";
import { createAgent } from "../node/agent.ts";
import { assignedTo, silent } from "./fixtures.ts";
import { createRegionData } from "./region-data.ts";
import { createServerDouble } from "./server-double.ts";

export interface AgentSetup {
  readonly config: ClientConfig;
  readonly job: Job;
  readonly allocId: string;
  readonly ttlMs: number;
}

process.once("disconnect", () => process.exit(1));
process.once("message", async ({ config, job, allocId: ID, ttlMs }: AgentSetup) => {
  const server = createServerDouble();
  let isCutOff = false;
  process.on("message", (order) => {
    if (order === "cut off") isCutOff = true;
    else server.assign(job, [assignedTo(job, 0, { ID, Singleton: true, DesiredStatus: "stop" })]);
  });
  server.lease = () =>
    isCutOff ? { Status: "waiting", Reason: "no majority" } : { Status: "granted", Epoch: 41, TTL: ttlMs * 1e6 };
  server.intercept = (method) => {
    if (method === "updateAllocations") process.send?.(server.requests.at(-1)?.Updates.at(-1) ?? {});
    // Assign the allocation before the stream opens, so that the first full list includes it.
    if (method === "watchAllocations") server.assign(job, [assignedTo(job, 0, { ID, Singleton: true })]);
  };
  // Start above any index that a previous agent process has seen.
  server.index = Date.now();
  const parts = { reads: createRegionData().reads, clock: createClock(), random: createRandom(), logger: silent };
  await createAgent({ config, connect: server.connect, ...parts }).start();
});
