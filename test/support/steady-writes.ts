// A light load that shows when a region stops and resumes its work. Times are from `performance.now()`.
import { randomUUID } from "node:crypto";
import { type FailoverClient, until, Writer } from "@steppe/cluster";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { call } from "./api.ts";
import { mockTaskJob } from "./jobs.ts";
import { cutRoutes, type Machine, type Treatment } from "./machines.ts";

/** The pause between a client's writes, and so the resolution of the measured times. */
const PAUSE_MS = 25;
/** Longer than a server takes to give up, so a write that hangs counts in full. */
const TIMEOUT_MS = 15_000;
/**
 * The client timeout if a machine hangs. Nomad keeps a write forwarded to that machine waiting long after the election.
 */
const IMPATIENT_MS = 250;
/** Benchmarks report these waits, so their pause must not grow as that of `eventually` does. */
const CLOSELY = { timeoutMs: DEADLINE_MS, pauseMs: 10 };
/** After a start or an election, servers grant no read leases for 5 s. Losing a server costs most once they do. */
export const LEASES_MS = 5500;

export interface Registration {
  readonly server: string;
  readonly jobId: string;
  readonly evalId: string;
  readonly start: number;
  readonly end: number;
}

/** Milliseconds until the slowest server had acknowledged a new write, and until it had seen that evaluated. */
export interface Resumed {
  readonly writesMs: number;
  readonly schedulingMs: number;
}

interface Pace {
  readonly timeoutMs?: number | undefined;
  readonly pauseMs?: number;
}

/** Registers distinct jobs of count 0 on each server, one at a time: a backlog would be measured as part of the outage. */
export class SteadyWrites implements AsyncDisposable {
  readonly #servers: readonly string[];
  readonly #acknowledged: Registration[];
  readonly #writers: readonly Writer[];

  /** Acknowledged writes are appended to `acknowledged`. */
  constructor(
    servers: readonly Machine[],
    acknowledged: Registration[] = [],
    { timeoutMs = TIMEOUT_MS, pauseMs = PAUSE_MS }: Pace = {},
  ) {
    this.#servers = servers.map(({ http }) => http);
    this.#acknowledged = acknowledged;
    const options = { pauseMs, timeoutMs, retryForMs: 0 };
    this.#writers = this.#servers.map(
      (server) => new Writer({ ...options, servers: [server], write: (client) => this.#write(client, server) }),
    );
  }

  /** Counts from the call, and only writes that start after it. */
  async resumed(): Promise<Resumed> {
    const from = performance.now();
    const times = await Promise.all(this.#servers.map((server) => this.#resumedOn(server, from)));
    return {
      writesMs: Math.max(...times.map(({ writesMs }) => writesMs)),
      schedulingMs: Math.max(...times.map(({ schedulingMs }) => schedulingMs)),
    };
  }

  /** The longest time since `from` in which one of the servers acknowledged nothing. */
  longestPauseMs(from: number): number {
    return Math.max(...this.#writers.map((writer) => writer.longestGap(from, performance.now())));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.stop()));
  }

  async #write(client: FailoverClient, server: string) {
    const jobId = randomUUID();
    const sent = await client.send<{ EvalID: string }>("PUT", "/v1/jobs", { Job: mockTaskJob(jobId, { count: 0 }) });
    const { answer, start, end } = sent;
    if (answer !== undefined) this.#acknowledged.push({ server, jobId, evalId: answer.body.EvalID, start, end });
    return sent;
  }

  async #resumedOn(server: string, from: number): Promise<Resumed> {
    const first = () => this.#acknowledged.find((it) => it.start >= from && it.server === server);
    const { evalId, end } = await until(`${server} acknowledges a write`, first, CLOSELY);
    // Stale, so that the read itself waits for no leader.
    const isComplete = async () =>
      (await call("GET", `${server}/v1/evaluation/${evalId}?stale`)).body.Status === "complete";
    await until(`${server} sees evaluation ${evalId} complete`, isComplete, CLOSELY);
    return { writesMs: end - from, schedulingMs: performance.now() - from };
  }
}

/** What can happen to a machine. */
export interface Loss {
  readonly clientTimeoutMs?: number;
  /** Resolves with a handle that undoes the loss, or with undefined if the machine has to be restarted. */
  inject(victim: Machine, servers: readonly Machine[]): Promise<Disposable | undefined>;
}

export const KILLED: Loss = { inject: (victim) => victim.crash().then(() => undefined) };
export const HUNG: Loss = { clientTimeoutMs: IMPATIENT_MS, inject: async (victim) => victim.hang() };

export function cutOff(how: Treatment): Loss {
  return { clientTimeoutMs: IMPATIENT_MS, inject: async (victim, servers) => cutRoutes(victim, servers, how) };
}

/** Loses one of the servers while the others take writes. `lostAt` is by the wall clock, as in logs. */
export async function loseUnderLoad(
  loss: Loss,
  servers: readonly Machine[],
  victim: Machine,
  acknowledged?: Registration[],
): Promise<Resumed & { readonly lostAt: number }> {
  const survivors = servers.filter((it) => it !== victim);
  await using writes = new SteadyWrites(survivors, acknowledged, { timeoutMs: loss.clientTimeoutMs });
  await writes.resumed();
  const lostAt = Date.now();
  const [injected, resumed] = [loss.inject(victim, servers), writes.resumed()];
  using _ = await injected;
  return { ...(await resumed), lostAt };
}
