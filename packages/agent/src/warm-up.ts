import { Agent as Connections } from "node:http";
import { ApiClient, ignoreApiError, type JobInput, nodeTransport } from "@steppe/api-client";
import { type Clock, silentLogger } from "@steppe/model";
import { startAgent } from "./agent.ts";
import { devConfig } from "./config/index.ts";

/** Concurrent requests: enough that writes share log entries, as they do under load. */
const AT_ONCE = 32;

const JOB: JobInput = {
  Type: "service",
  TaskGroups: [{ Name: "group", Tasks: [{ Name: "task", Driver: "mock_driver", Resources: { CPU: 100 } }] }],
};

/**
 * Registers and reads jobs for `forMs` on a throwaway in-process server. Resolves with the number of jobs. V8 optimizes
 * the request path only after it has run for a while; until then a request takes about five times as long. After a
 * warm-up, clients that fail over from another server do not see that delay.
 */
export async function warmUp(forMs: number, clock: Clock): Promise<number> {
  const { config } = devConfig();
  const untilMs = clock.monotonicMs() + forMs;
  const agent = await startAgent(
    {
      ...config,
      ports: { http: 0, rpc: 0 },
      advertise: { http: { host: "127.0.0.1", port: 0 }, rpc: { host: "127.0.0.1", port: 0 } },
      client: { ...config.client, enabled: false },
    },
    silentLogger,
    () => undefined,
  );
  const connections = new Connections({ keepAlive: true, maxSockets: AT_ONCE });
  const api = new ApiClient({ transport: nodeTransport({ agent: connections }), baseUrl: `http://${agent.http}` });
  let jobs = 0;
  const client = async () => {
    while (clock.monotonicMs() < untilMs) {
      jobs += 1;
      const id = `warm-up-${jobs}`;
      await api.call("PUT /v1/job/{id}", { id, body: { Job: { ...JOB, ID: id } } }).catch(ignoreApiError);
      await api.call("GET /v1/job/{id}", { id }).catch(ignoreApiError);
    }
  };
  try {
    await Promise.all(Array.from({ length: AT_ONCE }, client));
    return jobs;
  } finally {
    connections.destroy();
    await agent.close();
  }
}
