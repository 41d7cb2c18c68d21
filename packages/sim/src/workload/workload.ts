// The clients that run during the faults, and the history of their operations for the checkers.
import type { JobCall, JobResult, Operation } from "@steppe/checkers";
import type { Job, WriteOptions } from "@steppe/proto";
import type { Region, World } from "../world/world.ts";
import { Client, type Result } from "./client.ts";
import { batchJob, periodicJob, serviceJob } from "./jobs.ts";
import { setUpAccess, tryToken } from "./tokens.ts";

const JOBS = 2;
/** The pause between two operations of a client. */
const THINK_MS = [10, 500] as const;
const BATCH_MS = [500, 4000] as const;
const RUSH_JOBS = 12;
const RUSH_MS = [0, 1000] as const;

export class Workload {
  readonly history: Operation<JobCall, JobResult>[] = [];
  readonly #world: World;
  /** The highest index of an acknowledged write, by region. */
  readonly #indexes: Map<Region, number> = new Map();
  #untilMs = 0;
  #open = 0;
  #writes = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Whether all clients have finished. */
  get isDone(): boolean {
    return this.#open === 0;
  }

  /** At each of `rushesMs`, many clients submit a job at once. */
  start(untilMs: number, rushesMs: readonly number[]): void {
    this.#untilMs = untilMs;
    this.#once(this.#world.authoritative, "founder", async (client) => {
      await setUpAccess(client, this.#world);
      if (this.#world.kernel.nowMs < untilMs) this.#startClients();
      for (const atMs of rushesMs.filter((it) => it > this.#world.kernel.nowMs))
        this.#world.kernel.at(atMs, "rush", () => this.#rush(atMs));
    });
  }

  #startClients(): void {
    for (const region of this.#world.regions) {
      for (let n = 0; n < 3; n++) this.#loop(region, `client${n}`, (client) => this.#operate(client, region));
      this.#loop(region, "batches", (client) => this.#submitBatch(client, region, BATCH_MS));
      this.#loop(region, "operator", (client) => this.#operateNodes(client, region));
      this.#loop(region, "watcher", (client) => this.#watch(client, region));
      this.#loop(region, "tokens", (client) => tryToken(client, region, this.#world));
      this.#once(region, "scheduler", (client) => this.#submitPeriodic(client, region));
    }
  }

  /** The jobs arrive over a second, so that the broker gives them to different workers. */
  #rush(atMs: number): void {
    const region = this.#world.authoritative;
    for (let n = 0; n < RUSH_JOBS; n++)
      this.#once(region, `rush${atMs}.${n}`, (client) => this.#submitBatch(client, region, RUSH_MS));
  }

  /** Ends all drains and makes all nodes eligible again, so that jobs can reach their counts. */
  restoreNodes(): void {
    for (const region of this.#world.regions) {
      this.#once(region, "restorer", async (client) => {
        for (const { nodeId } of region.nodes) {
          const request = {
            Write: client.write(region),
            NodeID: nodeId,
            DrainSpec: undefined,
            MarkEligible: true,
            Meta: {},
          };
          await client.call("nodes", "drain", request, { tries: 10 });
        }
      });
    }
  }

  #once(region: Region, name: string, act: (client: Client) => Promise<void>): void {
    const client = new Client(this.#world, `${region.name}-${name}`);
    client.life.post(this.#world.kernel.nowMs, "begins", () => {
      this.#open += 1;
      void act(client).finally(() => this.#open--);
    });
  }

  #loop(region: Region, name: string, act: (client: Client) => Promise<void>): void {
    this.#once(region, name, async (client) => {
      while (this.#world.kernel.nowMs < this.#untilMs) {
        await client.life.clock.after(client.random.between(...THINK_MS));
        await act(client);
      }
    });
  }

  #uniqueValue(client: Client): string {
    return `${client.life.name}/${++this.#writes}`;
  }

  /** Makes one random read or write of a job, which the checkers treat as a register with a single value. */
  async #operate(client: Client, region: Region): Promise<void> {
    const id = `web-${client.random.below(JOBS)}`;
    const draw = client.random.fraction();
    if (draw < 0.35) await this.#read(client, region, id);
    else if (draw < 0.6) await this.#register(client, region, id);
    else if (draw < 0.9) await this.#compareAndSet(client, region, id);
    else await this.#deregister(client, region, id);
  }

  /** Resolves with the job's modify index, or 0 if the job is absent or the read failed. */
  async #read(client: Client, region: Region, id: string): Promise<number> {
    const Query = client.query(region, { Consistent: client.random.chance(0.6) });
    const response = client.call("jobs", "get", { Query, JobID: id });
    const result = await this.#record(client, region, id, { op: "read" }, response, ({ Job }) =>
      Job === undefined
        ? { value: null, index: 0, stopped: false }
        : { value: Job.Meta.mark ?? "", index: Job.JobModifyIndex, stopped: Job.Stop },
    );
    return result?.index ?? 0;
  }

  /** Registers a job, as a compare-and-set if `index` is given. The new index must exceed all acknowledged indexes. */
  async #register(client: Client, region: Region, id: string, index?: number): Promise<void> {
    const value = this.#uniqueValue(client);
    const call: JobCall = index === undefined ? { op: "register", value } : { op: "cas", value, index };
    const before = this.#indexes.get(region) ?? 0;
    const result = await this.#submit(client, region, serviceJob(region.name, id, value, client.random), call);
    if (result === undefined || !("applied" in result) || !result.applied) return;
    if (result.index <= before)
      this.#world.fail("index", `${id} of ${region.name} was acknowledged at ${result.index} after ${before}`);
    this.#indexes.set(region, Math.max(result.index, this.#indexes.get(region) ?? 0));
  }

  /** Usually expects the index that it has just read, as real tools do. Sometimes expects that the job is absent. */
  async #compareAndSet(client: Client, region: Region, id: string): Promise<void> {
    await this.#register(client, region, id, client.random.chance(0.2) ? 0 : await this.#read(client, region, id));
  }

  async #deregister(client: Client, region: Region, id: string): Promise<void> {
    const purge = client.random.chance(0.5);
    const request = { ...NO_DEREGISTER, Write: client.write(region), JobID: id, Purge: purge };
    const response = client.call("jobs", "deregister", request);
    await this.#record(client, region, id, { op: "deregister", purge }, response, applied);
  }

  async #submitBatch(client: Client, region: Region, waitMs: readonly [number, number]): Promise<void> {
    await client.life.clock.after(client.random.between(...waitMs));
    const value = this.#uniqueValue(client);
    const Job = batchJob(region.name, `batch-${this.#writes}`, value, client.random);
    await this.#submit(client, region, Job, { op: "register", value }, client.patientWrite(region));
  }

  async #submitPeriodic(client: Client, region: Region): Promise<void> {
    for (let n = 0; n < 10; n++) {
      const value = this.#uniqueValue(client);
      if (await this.#submit(client, region, periodicJob(region.name, "cron", value), { op: "register", value }))
        return;
      await client.life.clock.after(500);
    }
  }

  #submit(client: Client, region: Region, Job: Job, call: JobCall, Write: WriteOptions = client.write(region)) {
    const guard = call.op === "cas" && { EnforceIndex: true, JobModifyIndex: call.index };
    const response = client.call("jobs", "register", { ...BLANK, ...guard, Write, Job });
    return this.#record(client, region, Job.ID, call, response, applied);
  }

  /** Drains a node for a while, or takes it out of scheduling. */
  async #operateNodes(client: Client, region: Region): Promise<void> {
    await client.life.clock.after(client.random.between(2000, 9000));
    const { nodeId } = client.random.pick(region.nodes);
    const drain = client.random.chance(0.6);
    const Deadline = client.random.between(500, 4000) * 1e6;
    const spec = drain ? { Deadline: Math.round(Deadline), IgnoreSystemJobs: false } : undefined;
    const request = { Write: client.write(region), NodeID: nodeId, DrainSpec: spec, MarkEligible: true, Meta: {} };
    if (client.random.chance(0.7)) {
      await client.call("nodes", "drain", request);
      await client.life.clock.after(client.random.between(1000, 5000));
      const back = { ...request, Write: client.write(region), DrainSpec: undefined };
      await client.call("nodes", "drain", back);
      return;
    }
    const eligibility = (Eligibility: string) => ({ Write: client.write(region), NodeID: nodeId, Eligibility });
    await client.call("nodes", "eligibility", eligibility("ineligible"));
    await client.life.clock.after(client.random.between(500, 3000));
    await client.call("nodes", "eligibility", eligibility("eligible"));
  }

  /** Follows one job by blocking queries at one server, until that server is gone. */
  async #watch(client: Client, region: Region): Promise<void> {
    const id = `web-${client.random.below(JOBS)}`;
    const { address } = client.random.pick(region.servers);
    let index = 1;
    let created = 0;
    for (let n = 0; n < 10 && this.#world.kernel.nowMs < this.#untilMs; n++) {
      const Query = client.query(region, { AllowStale: true, MinQueryIndex: index, MaxQueryTime: 3e9 });
      const got = await client.call("jobs", "get", { Query, JobID: id }, { address, tries: 1 });
      if (got.kind !== "ok") return;
      const { Meta, Job } = got.value;
      const next = Meta?.Index ?? 0;
      const isSame = Job !== undefined && Job.CreateIndex === created;
      if (isSame && next < index) this.#world.fail("blocking", `${address} told ${id} at ${next} after ${index}`);
      created = Job?.CreateIndex ?? 0;
      index = Math.max(1, next);
    }
  }

  /** Adds a call that has just been sent to the history. Resolves with its result, if the outcome is `ok`. */
  async #record<Response>(
    { life }: Client,
    region: Region,
    id: string,
    call: JobCall,
    pending: Promise<Result<Response>>,
    resultOf: (response: Response) => JobResult,
  ): Promise<JobResult | undefined> {
    const world = this.#world;
    const invocation = { client: life.name, region: region.name, key: `${region.name}/${id}`, call };
    const start = world.kernel.nowMs;
    const response = await pending;
    if (response.kind === "refused" && call.op === "register") {
      world.fail("workload", `${id} was refused: ${response.error.message}`);
    }
    const completion = completionOf(call, response, resultOf);
    this.history.push({ ...invocation, start, end: world.kernel.nowMs, ...completion });
    world.addTrace(`${life.name} ${JSON.stringify(call)} on ${id}: ${JSON.stringify(completion)}`);
    return completion.result;
  }
}

function completionOf<Response>(
  call: JobCall,
  response: Result<Response>,
  resultOf: (response: Response) => JobResult,
): Pick<Operation<JobCall, JobResult>, "outcome" | "result" | "error"> {
  if (response.kind === "ok") return { outcome: "ok", result: resultOf(response.value) };
  if (response.kind === "refused" && call.op === "cas") return { outcome: "ok", result: { applied: false, index: 0 } };
  return { outcome: response.kind === "unknown" ? "unknown" : "failed", error: response.error.message };
}

/** `response` is undefined if the write was queued for later delivery to an unreachable region. */
function applied(response: { readonly JobModifyIndex: number } | undefined): JobResult {
  return { applied: true, index: response?.JobModifyIndex ?? 0 };
}

const BLANK = {
  EnforceIndex: false,
  JobModifyIndex: 0,
  EvalPriority: 0,
  PreserveCounts: false,
  PreserveResources: false,
  Submission: undefined,
};
const NO_DEREGISTER = { EvalPriority: 0, NoShutdownDelay: false, Global: false, Regions: [] };
