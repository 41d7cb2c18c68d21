// What the libraries allow by themselves, under the loads of the replicated rows: Steppe cannot be faster than this.
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { startNatsCluster } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { mockTaskJob } from "../../../test/support/jobs.ts";
import { Process } from "../../../test/support/process.ts";
import { wrk } from "../live/wrk.ts";
import { CONNECTIONS, SECONDS, WARM_UP_SECONDS } from "./cases.ts";

const STREAM = "floor";

export const FLOORS: readonly { readonly row: string; readonly path: string; readonly concurrency: number }[] = [
  { row: "floor: reads, leader", path: "/read", concurrency: CONNECTIONS },
  { row: "floor: reads, leader, one client", path: "/read", concurrency: 1 },
  { row: "floor: reads through another region", path: "/forward", concurrency: CONNECTIONS },
  { row: "floor: writes, leader", path: "/v1/jobs", concurrency: CONNECTIONS },
  { row: "floor: writes, leader, one client", path: "/v1/jobs", concurrency: 1 },
];

/** Requests a second of `bare-server.ts`, beside the leader of a stream of three replicas. */
export async function measureFloors(floors: typeof FLOORS): Promise<number[]> {
  await using cluster = await startNatsCluster(3, STREAM);
  await using directory = await mkdtempDisposable(join(tmpdir(), "steppe-floor-"));
  const args = [await createStream(cluster.urls), STREAM, join(directory.path, "journal")];
  await using other = await startBareServer(args);
  await using server = await startBareServer([...args, other.grpc]);
  const register = { prefix: STREAM, body: JSON.stringify({ Job: mockTaskJob("@", { count: 0 }) }) };
  const rates: number[] = [];
  for (const { path, concurrency } of floors) {
    const load = { url: server.http + path, concurrency, ...(path === "/v1/jobs" && { register }) };
    await wrk({ ...load, seconds: WARM_UP_SECONDS / 2 });
    rates.push((await wrk({ ...load, seconds: SECONDS })).perSecond);
  }
  return rates;
}

/** Resolves with the URL of its leader. */
async function createStream(urls: readonly string[]): Promise<string> {
  await using connection = await connect({ servers: [...urls] });
  return await eventually("the stream has a leader", async () => {
    const { streams } = await jetstreamManager(connection, { timeout: 1_000 });
    const leader = (await streams.add({ name: STREAM, num_replicas: 3 })).cluster?.leader;
    const url = urls.find((_, n) => leader === `${STREAM}-${n + 1}`);
    if (url === undefined) throw new Error("no leader yet");
    return url;
  });
}

async function startBareServer(args: readonly string[]): Promise<AsyncDisposable & { http: string; grpc: string }> {
  const server = new Process("bare server", process.execPath, [join(import.meta.dirname, "bare-server.ts"), ...args]);
  const { http, grpc } = await server.line(({ msg }) => msg === "started");
  return { http: String(http), grpc: String(grpc), [Symbol.asyncDispose]: () => server.stop() };
}
