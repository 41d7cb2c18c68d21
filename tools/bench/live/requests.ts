// Requests over kept connections; for what a load generator cannot do.
import { ApiClient, nodeTransport } from "@steppe/api-client";

export const apiAt = (baseUrl: string): ApiClient => new ApiClient({ transport: nodeTransport(), baseUrl });

export const registerJob = (http: string, Job: object) => apiAt(http).call("PUT /v1/jobs", { body: { Job } });

/** Runs `work` for 0 to `count` - 1, so many at once. */
export async function inParallel(count: number, atOnce: number, work: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const run = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, run));
}

/** A gauge of /v1/metrics; 0 when it is not there. */
export async function gauge(http: string, name: string): Promise<number> {
  const { Gauges } = await apiAt(http).call("GET /v1/metrics");
  return Gauges.find((it) => it.Name.endsWith(name))?.Value ?? 0;
}
