// Clients in all regions that write, read and dispatch jobs, and record one history.
import { setTimeout as sleep } from "node:timers/promises";
import type { JobCall, JobResult, Operation } from "@steppe/checkers";
import {
  FailoverClient,
  type HttpResponse,
  type Region,
  Writer,
  type WriterOptions,
  type Written,
} from "@steppe/cluster";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import { mockTaskJob } from "../../support/jobs.ts";

type Call =
  | JobCall
  | { readonly op: "dispatch"; readonly value: string }
  /** A registration that lasts until its evaluation is complete. */
  | { readonly op: "schedule" }
  /** Fails if the steady job lacks a task. */
  | { readonly op: "count-tasks" }
  /** A read of the region that is the operation's key. */
  | { readonly op: "forward" };

export type History = readonly (Operation<Call> & Written)[];
export type JobOperation = Operation<JobCall, JobResult>;

/** What a client adds to the fields that its `Writer` records. */
type Performed = Pick<Operation<Call, JobResult>, "key" | "call" | "outcome" | "result" | "error">;

/** The tasks of the steady job, which must all run again after every fault. */
const STEADY_TASKS = 4;
const OPERATION_TIMEOUT_MS = 15_000;
const NO_RETRIES = { retryForMs: 0, timeoutMs: 12_000, isFinal: ({ status }: HttpResponse<unknown>) => status === 200 };

export function select(history: History, ...ops: Call["op"][]): History {
  return history.filter(({ call }) => ops.includes(call.op));
}

/** The operations on jobs as registers. A read without a result proves nothing, and would slow down the search. */
export function jobOperations(history: History): JobOperation[] {
  const reads = select(history, "read").filter(({ outcome }) => outcome === "ok");
  return [...select(history, "register", "cas"), ...reads] as JobOperation[];
}

export class Load {
  readonly #regions: readonly Region[];
  readonly #prefix: string;
  readonly #writers: Writer[] = [];
  /** The last modify index seen of each register. */
  readonly #indexes = new Map<string, number>();
  #isStopping = false;
  #writes = 0;

  /** The IDs of the load's jobs start with `prefix`. */
  constructor(regions: readonly Region[], prefix: string) {
    this.#regions = regions;
    this.#prefix = prefix;
  }

  /** Times are from `performance.now()`. Each client's operations are in order. */
  get history(): History {
    return this.#writers.flatMap(({ history }) => history) as History;
  }

  async start(): Promise<void> {
    const job = { ParameterizedJob: { Payload: "optional", MetaRequired: ["value"] } };
    const steady = mockTaskJob(`${this.#prefix}-steady`, { count: STEADY_TASKS, config: { run_for: "24h" } });
    const parameterized = mockTaskJob(`${this.#prefix}-par`, { type: "batch", config: { run_for: "10ms" }, job });
    for (const region of this.#regions) {
      for (const Job of [steady, parameterized]) await ask(region, "PUT", "/v1/jobs", { Job });
    }
    for (const region of this.#regions) {
      for (const first of [0, 1]) this.#loop(region, { first, pauseMs: 25 }, (it) => this.#operate(it, region.name));
      this.#loop(region, { first: 2, pauseMs: 250 }, (it) => this.#schedule(it));
      this.#loop(region, { first: 1, pauseMs: 500 }, (it) => this.#countTasks(it));
      for (const { name } of this.#regions.filter((other) => other !== region)) {
        this.#loop(region, { first: 1, pauseMs: 400, ...NO_RETRIES }, (it) => forward(it, name));
      }
    }
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#writers.map((writer) => writer.stop(OPERATION_TIMEOUT_MS)));
  }

  /** The values of all dispatched jobs that exist. */
  async effects(): Promise<string[]> {
    const path = `/v1/jobs?prefix=${this.#prefix}-par/&meta=true&consistent`;
    const jobs = await Promise.all(this.#regions.map((region) => ask(region, "GET", path)));
    return jobs.flat().map((job) => job.Meta?.value);
  }

  async purgeJobs(): Promise<void> {
    for (const region of this.#regions) {
      for (const { ID } of await ask(region, "GET", `/v1/jobs?prefix=${this.#prefix}-`)) {
        await ask(region, "DELETE", `/v1/job/${encodeURIComponent(ID)}?purge=true`);
      }
    }
  }

  #loop(
    region: Region,
    options: Partial<WriterOptions>,
    perform: (client: FailoverClient) => Promise<Performed>,
  ): void {
    const identity = { client: `client-${this.#writers.length}`, region: region.name };
    const write = async (client: FailoverClient) => {
      const { outcome, ...operation } = await perform(client);
      return { outcome, operation: { ...identity, ...operation } };
    };
    this.#writers.push(new Writer({ ...clientOptions(region), ...options, write }));
  }

  #operate(client: FailoverClient, region: string): Promise<Performed> {
    const draw = Math.random();
    const job = `${this.#prefix}-reg-${Math.floor(Math.random() * 3)}`;
    if (draw < 0.25) return read(client, `${region}/${job}`, job);
    if (draw < 0.35) return this.#dispatch(client);
    return this.#register(client, `${region}/${job}`, job, draw > 0.8);
  }

  async #register(client: FailoverClient, key: string, job: string, isCas: boolean): Promise<Performed> {
    const value = `v${++this.#writes}`;
    const index = this.#indexes.get(key) ?? 0;
    const call: JobCall = isCas ? { op: "cas", value, index } : { op: "register", value };
    const { outcome, answer: response } = await client.send<Json>("PUT", "/v1/jobs", {
      Job: mockTaskJob(job, { count: 0, job: { Meta: { value } } }),
      ...(isCas && { EnforceIndex: true, JobModifyIndex: index }),
    });
    if (response === undefined) return { key, call, outcome };
    if (response.status !== 200) return { key, call, outcome, result: { applied: false, index: 0 } };
    this.#indexes.set(key, response.body.JobModifyIndex);
    return { key, call, outcome, result: { applied: true, index: response.body.JobModifyIndex } };
  }

  async #dispatch(client: FailoverClient): Promise<Performed> {
    const [key, value] = [`${this.#prefix}-par`, `v${++this.#writes}`];
    const { outcome } = await client.send("PUT", `/v1/job/${key}/dispatch`, { Meta: { value } });
    return { key, call: { op: "dispatch", value }, outcome };
  }

  async #schedule(client: FailoverClient): Promise<Performed> {
    const key = `${this.#prefix}-scheduled`;
    const Job = mockTaskJob(key, { count: 0, job: { Meta: { value: `v${++this.#writes}` } } });
    const { answer: registered } = await client.send<Json>("PUT", "/v1/jobs", { Job });
    while (registered !== undefined && !this.#isStopping) {
      const { answer: response } = await client.send<Json>("GET", `/v1/evaluation/${registered.body.EvalID}?stale`);
      if (["complete", "canceled"].includes(response?.body.Status))
        return { key, call: { op: "schedule" }, outcome: "ok" };
      await sleep(50);
    }
    return { key, call: { op: "schedule" }, outcome: "unknown" };
  }

  async #countTasks(client: FailoverClient): Promise<Performed> {
    const invocation = { key: `${this.#prefix}-steady`, call: { op: "count-tasks" } } as const;
    const { answer: response } = await client.send<Json[]>("GET", `/v1/job/${invocation.key}/allocations?stale`);
    if (response?.status !== 200) return { ...invocation, outcome: "unknown" };
    const { length } = response.body.filter((it) => it.DesiredStatus === "run" && it.ClientStatus === "running");
    if (length >= STEADY_TASKS) return { ...invocation, outcome: "ok" };
    return { ...invocation, outcome: "failed", error: `${length} of ${STEADY_TASKS} tasks run` };
  }
}

async function read(client: FailoverClient, key: string, job: string): Promise<Performed> {
  const { outcome, answer: response } = await client.send<Json>("GET", `/v1/job/${job}?consistent`);
  const found = response?.status === 200 ? response.body : {};
  const result = { value: found.Meta?.value ?? null, index: found.JobModifyIndex ?? 0, stopped: found.Stop === true };
  return { key, call: { op: "read" }, outcome, ...(outcome === "ok" && { result }) };
}

async function forward(client: FailoverClient, region: string): Promise<Performed> {
  const { outcome } = await client.send("GET", `/v1/jobs?region=${region}&prefix=none`);
  return { key: region, call: { op: "forward" }, outcome };
}

/** Resolves with the body of a 200 from any server of the region. */
export async function ask(region: Region, method: string, path: string, body?: object): Promise<Json> {
  const client = new FailoverClient({ ...clientOptions(region), retryForMs: DEADLINE_MS });
  const { answer: response } = await client.send(method, path, body);
  if (response?.status === 200) return response.body;
  throw new Error(`${method} ${path} in ${region.name}: ${(response ?? client.failedAttempts.at(-1))?.text}`);
}

export function clientOptions({ servers, token }: Region): Omit<WriterOptions, "write"> {
  return {
    servers: () => servers.map(({ directHttp }) => directHttp),
    token,
    retryForMs: OPERATION_TIMEOUT_MS,
    isFinal,
  };
}

/** A missing job and a rejected compare-and-set are results too. */
function isFinal({ status, text, headers }: HttpResponse<unknown>, method: string): boolean {
  if (headers["steppe-outcome"] === "unknown") return false;
  if (status === 200 || (status === 404 && method === "GET")) return true;
  return status === 500 && text.includes("Enforcing job modify index");
}
