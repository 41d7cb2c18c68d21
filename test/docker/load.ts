// Clients of all regions, who write, read, dispatch and look, and write down what they did and were told.
import { setTimeout as sleep } from "node:timers/promises";
import type { JobCall, JobResult, Operation } from "@steppe/checkers";
import { type Answer, FailoverClient, type Region, type Sent, Writer, type WriterOptions } from "@steppe/cluster";
import type { Json } from "../kit/api.ts";
import { mockTaskJob } from "../kit/jobs.ts";

export type Step = Operation<JobCall, JobResult>;

/** One operation of a client, tries on several servers included. Times are of `performance.now()`. */
export interface Done {
  readonly region: string;
  readonly client: string;
  readonly kind: "write" | "read" | "dispatch" | "schedule" | "forward";
  readonly start: number;
  readonly end: number;
  readonly outcome: "ok" | "failed" | "unknown";
  /** Of a dispatch. */
  readonly mark?: string;
  /** Of a forwarded read: where to, and what came. */
  readonly to?: string;
  readonly text?: string;
}

export interface Steadiness {
  readonly region: string;
  readonly at: number;
  readonly running: number;
}

/** Tasks of the job that must be running again after every fault. */
export const STEADY = 4;

const OPERATION_TIMEOUT_MS = 15_000;
const PAUSE_MS = 25;
const FORWARD_TIMEOUT_MS = 12_000;

/** One of the load's clients. */
interface Actor {
  readonly region: string;
  readonly name: string;
  readonly client: FailoverClient;
}

export class Load {
  readonly done: Done[] = [];
  readonly history: Step[] = [];
  readonly steadiness: Steadiness[] = [];
  readonly #regions: readonly Region[];
  readonly #run: string;
  readonly #dispatches: boolean;
  readonly #writers: Writer[] = [];
  /** Modify index of each register, as last told. */
  readonly #indexes = new Map<string, number>();
  #isStopping = false;
  #count = 0;

  /** `run` makes the names of jobs this run's own. `dispatches` false: for versions without. */
  constructor(regions: readonly Region[], run: string, dispatches = true) {
    this.#regions = regions;
    this.#run = run;
    this.#dispatches = dispatches;
  }

  /** Registers the jobs that dispatches and steadiness are about, then starts all clients. */
  async start(): Promise<void> {
    for (const region of this.#regions) await this.#prepare(region);
    for (const region of this.#regions) {
      const loop = (name: string, options: Partial<WriterOptions>, act: (actor: Actor) => Promise<Sent>): void => {
        const write = (client: FailoverClient) => act({ region: region.name, name, client });
        this.#writers.push(new Writer({ ...clientOptions(region), ...options, write }));
      };
      for (const first of [0, 1])
        loop(`${region.name}-w${first}`, { first, pauseMs: PAUSE_MS }, (it) => this.#operate(it));
      loop("prober", { first: 2, pauseMs: 250 }, (it) => this.#schedule(it));
      loop("watcher", { first: 1, pauseMs: 500 }, (it) => this.#look(it));
      const once = { first: 1, pauseMs: 400, retryForMs: 0, timeoutMs: FORWARD_TIMEOUT_MS, isFinal: () => true };
      for (const to of this.#regions) if (to !== region) loop("crosser", once, (it) => this.#forward(it, to.name));
    }
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#writers.map((writer) => writer.stop(OPERATION_TIMEOUT_MS)));
  }

  /** Marks of all dispatched jobs that are there. */
  async effects(): Promise<string[]> {
    if (!this.#dispatches) return [];
    const path = `/v1/jobs?prefix=${this.#run}-par/&meta=true&consistent`;
    const jobs = await Promise.all(this.#regions.map((region) => ask(region, "GET", path)));
    return jobs.flat().map((job) => job.Meta?.mark);
  }

  /** Purges all jobs of this run. */
  async cleanUp(): Promise<void> {
    for (const region of this.#regions) {
      for (const { ID } of await ask(region, "GET", `/v1/jobs?prefix=${this.#run}-`)) {
        await ask(region, "DELETE", `/v1/job/${encodeURIComponent(ID)}?purge=true`);
      }
    }
  }

  async #prepare(region: Region): Promise<void> {
    const jobs: object[] = [mockTaskJob(`${this.#run}-steady`, { count: STEADY, config: { run_for: "24h" } })];
    if (this.#dispatches) {
      const job = { ParameterizedJob: { Payload: "optional", MetaRequired: ["mark"] } };
      jobs.push(mockTaskJob(`${this.#run}-par`, { type: "batch", config: { run_for: "10ms" }, job }));
    }
    for (const job of jobs) await ask(region, "PUT", "/v1/jobs", { Job: job });
  }

  #operate(actor: Actor): Promise<Sent> {
    const dice = Math.random();
    const job = `${this.#run}-reg-${Math.floor(Math.random() * 3)}`;
    if (dice < 0.25) return this.#read(actor, job);
    if (dice < 0.35 && this.#dispatches) return this.#dispatch(actor);
    return this.#register(actor, job, dice > 0.8);
  }

  async #register(actor: Actor, job: string, cas: boolean): Promise<Sent> {
    const key = `${actor.region}/${job}`;
    const mark = `${actor.name}-${++this.#count}`;
    const index = this.#indexes.get(key) ?? 0;
    const body = {
      Job: mockTaskJob(job, { count: 0, job: { Meta: { mark } } }),
      ...(cas && { EnforceIndex: true, JobModifyIndex: index }),
    };
    const call: JobCall = cas ? { op: "cas", mark, index } : { op: "register", mark };
    const sent = await actor.client.send<Json>("PUT", "/v1/jobs", body);
    const { start, end, outcome, answer } = sent;
    const applied = answer?.status === 200;
    if (applied) this.#indexes.set(key, answer.body.JobModifyIndex);
    const result = { applied, index: applied ? answer.body.JobModifyIndex : 0 };
    this.history.push({ client: actor.name, key, call, start, end, outcome, ...(outcome === "ok" && { result }) });
    return this.#note(actor, "write", sent);
  }

  async #read(actor: Actor, job: string): Promise<Sent> {
    const key = `${actor.region}/${job}`;
    const sent = await actor.client.send<Json>("GET", `/v1/job/${job}?consistent`);
    const { start, end, outcome, answer } = sent;
    const found = answer?.status === 200 ? answer.body : {};
    const result = { mark: found.Meta?.mark ?? null, index: found.JobModifyIndex ?? 0, stopped: found.Stop === true };
    if (outcome === "ok")
      this.history.push({ client: actor.name, key, call: { op: "read" }, start, end, outcome, result });
    return this.#note(actor, "read", sent);
  }

  async #dispatch(actor: Actor): Promise<Sent> {
    const mark = `${actor.name}-${++this.#count}`;
    const sent = await actor.client.send("PUT", `/v1/job/${this.#run}-par/dispatch`, { Meta: { mark } });
    return this.#note(actor, "dispatch", sent, { mark });
  }

  /** Registers, and waits until a worker has dealt with it. */
  async #schedule(actor: Actor): Promise<Sent> {
    const job = mockTaskJob(`${this.#run}-probe`, { count: 0, job: { Meta: { mark: `probe-${++this.#count}` } } });
    const sent = await actor.client.send<Json>("PUT", "/v1/jobs", { Job: job });
    while (sent.answer?.status === 200 && !this.#isStopping) {
      const { answer, end } = await actor.client.send<Json>("GET", `/v1/evaluation/${sent.answer.body.EvalID}?stale`);
      if (["complete", "canceled"].includes(answer?.body.Status)) return this.#note(actor, "schedule", sent, { end });
      await sleep(50);
    }
    return sent;
  }

  async #look({ region, client }: Actor): Promise<Sent> {
    const sent = await client.send<Json[]>("GET", `/v1/job/${this.#run}-steady/allocations?stale`);
    if (sent.answer?.status !== 200) return sent;
    const running = sent.answer.body.filter((it) => it.DesiredStatus === "run" && it.ClientStatus === "running").length;
    this.steadiness.push({ region, at: sent.end, running });
    return sent;
  }

  /** Into another region; not tried again. */
  async #forward(actor: Actor, to: string): Promise<Sent> {
    const sent = await actor.client.send("GET", `/v1/jobs?region=${to}&prefix=none`);
    if (sent.answer !== undefined) {
      const { status, text } = sent.answer;
      return this.#note(actor, "forward", sent, {
        to,
        outcome: status === 200 ? "ok" : "failed",
        text: text.slice(0, 80),
      });
    }
    // What a broken server of the own region does to this is not what is measured.
    const text = actor.client.failedAttempts.at(-1)?.text ?? "";
    return text.startsWith("no response") ? this.#note(actor, "forward", sent, { to, text }) : sent;
  }

  #note({ region, name }: Actor, kind: Done["kind"], sent: Sent, more: Partial<Done> = {}): Sent {
    const { start, end, outcome } = sent;
    this.done.push({ region, client: name, kind, start, end, outcome, ...more });
    return sent;
  }
}

/** Resolves with the body of a 200 from any server of the region. */
export async function ask(region: Region, method: string, path: string, body?: object): Promise<Json> {
  const client = new FailoverClient(clientOptions(region));
  const { answer } = await client.send(method, path, body);
  if (answer?.status === 200) return answer.body;
  throw new Error(`${method} ${path} in ${region.name}: ${(answer ?? client.failedAttempts.at(-1))?.text}`);
}

export function clientOptions({ servers, token }: Region): Omit<WriterOptions, "write"> {
  return {
    servers: () => servers.map(({ directHttp }) => directHttp),
    token,
    retryForMs: OPERATION_TIMEOUT_MS,
    isFinal,
  };
}

/** Be it yes or no. */
function isFinal({ status, text, headers }: Answer<unknown>, method: string): boolean {
  if (headers["steppe-outcome"] === "unknown") return false;
  if (status === 200 || (status === 404 && method === "GET")) return true;
  return status === 500 && text.includes("Enforcing job modify index");
}
