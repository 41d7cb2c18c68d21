// The loads that tests and measurements put on a cluster under faults.
import { setTimeout as sleep } from "node:timers/promises";
import { type FailoverClient, type Sent, Writer, type WriterOptions } from "@steppe/cluster";
import { mockTaskJob } from "./jobs.ts";

const POLL_MS = 50;
/** Enough that no write waits for an earlier one to the same variable. */
const VARIABLES = 64;

/** Registers a job over and over. */
export function jobWriter(job: string, servers: readonly string[], options: Partial<WriterOptions> = {}): Writer {
  return new Writer({ servers, write: (client) => register(client, job), ...options });
}

/** Like `jobWriter`, but a write lasts until a worker has processed its evaluation. */
export function evaluationWriter(job: string, servers: readonly string[]): Writer {
  const write = async (client: FailoverClient): Promise<Sent> => {
    const registered = await register(client, job);
    if (registered.answer === undefined) return registered;
    for (;;) {
      const read = await client.send<{ Status: string }>("GET", `/v1/evaluation/${registered.answer.body.EvalID}`);
      if (read.answer === undefined || ["complete", "canceled"].includes(read.answer.body.Status)) return read;
      await sleep(POLL_MS);
    }
  };
  return new Writer({ servers, write, pauseMs: POLL_MS });
}

/** Writes variables at a fixed rate to the servers in turn, without retries. */
export function variableWriter(servers: readonly string[], perSecond: number): Writer {
  return new Writer({
    servers,
    perSecond,
    startAt: "next",
    timeoutMs: 30_000,
    retryForMs: 0,
    write: (client, n) => client.send("PUT", `/v1/var/paced/${n % VARIABLES}`, { Items: { n: String(n) } }),
  });
}

function register(client: FailoverClient, job: string): Promise<Sent<{ EvalID: string }>> {
  return client.send("PUT", `/v1/job/${job}`, { Job: mockTaskJob(job, { count: 0 }) });
}
