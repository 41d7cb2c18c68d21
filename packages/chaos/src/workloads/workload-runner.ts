// Runs the clients of one workload, and records their operations.
//
// 1. An operation's `start` is taken before its call and its `end` after, so the real one lies within.
// 2. The operations of one client never overlap. One that timed out is `unknown`, and may still take effect.
// 3. A write to a register destroys the evidence of a lost value. So after a step or an error, a client reads until a
//    read succeeds. Only behind a network fault is one attempt enough: a minority that refuses reads may accept writes.
// 4. With `retry`, a client writes no new value until its last one is acknowledged. Each attempt is an operation.
//
// A register's clients read half of the time, and otherwise write or swap. A set's clients write, and usually read twice
// a second. For `exclusive`, all instances are asked at the same moments, including those that are no longer
// registered.
import { dataTypeOf, isRead, type Operation } from "@steppe/checkers";
import { OPERATIONS } from "@steppe/cluster";
import { messageOf } from "@steppe/model/text";
import { MemoryGuard } from "../memory.ts";
import type { Workload } from "../schema/scenario.ts";
import { abridge, UnreadableReply } from "../target/output.ts";
import { nearest } from "../target/services.ts";
import { within } from "./attempt.ts";
import { NotDone, type Request } from "./clients.ts";
import type { ClientContext } from "./context.ts";
import { Pacer, READ_PAUSE_MS } from "./pacer.ts";
import { type Caller, instanceName, type PlacedClient, Placement } from "./placement.ts";
import { Transactions } from "./transactions.ts";
import { Values, valuesOf } from "./values.ts";

/** A workload with its defaults filled in. */
export type PlannedWorkload = Workload & Required<Pick<Workload, "timeoutMs" | "recoveryTimeoutMs">>;

export type Recorded = Operation<Request & { readonly instance?: string; readonly final?: true }>;

/** The least timeout of the reads before and after the test, which return all data. */
const LONG_TIMEOUT_MS = 10_000;
/** A read of all lists may take this many times its estimate. */
const READ_ALL_MARGIN = 10;
/** Keeps a client without a rate limit from filling the history with refused connections. */
const BACKOFF_MS = 10;
/** How far a client may fall behind its rate and still catch up. Timers are too coarse to pace each fast operation. */
const BURST_MS = 20;
/** Each read of a set returns all of it, so reads become rarer as it grows, and leave a client time to write. */
const READ_VALUES_PER_MS = 2;
const READ_SHARE_OF_TIME = 0.25;
const LOG_EVERY_MS = 5_000;

export class WorkloadRunner {
  readonly workload: PlannedWorkload;
  readonly history: Recorded[] = [];
  /** The operations in progress, as `unknown`: a read may already have seen their effect. */
  readonly pending = new Set<Recorded>();
  readonly values = new Values();
  readonly placement: Placement;
  readonly pacer: Pacer;
  /** What each failed operation threw. Once the test has begun, only unreadable replies are kept. */
  readonly causes = new Map<Recorded, unknown>();
  /** With `retry`: the latest attempt of each client that has a value to send again, by the client's name. */
  readonly unacknowledged = new Map<string, Recorded>();
  /** How many instances must answer a final read. Set before the test, and lowered after it if fewer remain. */
  minInstances = 1;
  hasRunOutOfMemory = false;
  /** For `exclusive`: the reader whose instance has claimed the role last. */
  holder: Caller | undefined;
  readonly #context: ClientContext;
  /** Undefined unless the model is `list-append`. */
  readonly #transactions: Transactions | undefined;
  readonly #memory = new MemoryGuard();
  readonly #logged = new Map<string, { readonly isUsual: boolean; readonly atMs: number }>();
  /** The clients that have had a write acknowledged since the latest step. */
  readonly #writers = new Set<PlacedClient>();
  /** The latest operation of each client. */
  readonly #latest = new Map<PlacedClient, Promise<Recorded>>();
  #paused: Promise<void> | undefined;
  #isWriting = true;
  #lastStepMs = 0;
  #loops: readonly Promise<void>[] = [];

  constructor(context: ClientContext, workload: PlannedWorkload) {
    this.#context = context;
    this.workload = workload;
    this.placement = new Placement(context, workload);
    this.#transactions = dataTypeOf(workload.model) === "lists" ? new Transactions(this.values) : undefined;
    this.pacer = new Pacer(workload, context.exactNow);
  }

  /** Writes one new value. */
  newWrite(): Request {
    return this.#transactions?.append() ?? { op: "write", value: this.values.next() };
  }

  /** One of each form of request besides `newWrite` and `readAll`. `written` is the value of the latest write. */
  otherForms(written: string): Request[] {
    if (this.workload.cas) return [{ op: "cas", expected: written, value: this.values.next() }];
    return this.#transactions?.mixedForms() ?? [];
  }

  /** One read of each instance, which the caller has to record. */
  async readAll(): Promise<Recorded[]> {
    const timeoutMs = Math.max(
      this.workload.timeoutMs,
      LONG_TIMEOUT_MS,
      Math.ceil(READ_ALL_MARGIN * (this.#transactions?.readAllMs ?? 0)),
    );
    const request = this.#transactions?.readAll() ?? { op: "read" };
    return await Promise.all((await this.placement.callers()).map((it) => this.perform(it, request, timeoutMs)));
  }

  /** After `stop`: sends each unacknowledged value again, to one instance after another until one acknowledges it. */
  async retryAll(): Promise<void> {
    const retry = async (worker: PlacedClient): Promise<void> => {
      const instances = nearest(await this.placement.instances(), worker.region);
      for (const instance of instances.length > 0 ? instances : [undefined]) {
        const request = this.#retryOf(worker);
        if (request !== undefined) this.#recordOf(worker, await this.perform({ ...worker, instance }, request));
      }
    };
    await Promise.all(this.placement.workers.filter(({ name }) => this.unacknowledged.has(name)).map(retry));
  }

  start(): void {
    this.causes.clear();
    const isExclusive = dataTypeOf(this.workload.model) === "role";
    this.#loops = isExclusive ? [this.#askInRounds()] : this.placement.workers.map((it) => this.#work(it));
  }

  /** A step or its undo may have changed the service's data. See rule 3. */
  noticeStep(): void {
    this.#lastStepMs = this.#context.exactNow();
    this.#writers.clear();
  }

  /** Resolves once no operation is in flight, with the function that lets the clients go on after a step. */
  async pause(): Promise<() => void> {
    let resume = (): void => {};
    this.#paused = new Promise((resolve) => {
      resume = resolve;
    });
    await Promise.all(this.#latest.values());
    return () => {
      this.noticeStep();
      resume();
    };
  }

  /** The clients go on reading. A write to a register would hide a value that the service loses as it comes back. */
  stopWriting(): void {
    this.#isWriting = false;
  }

  /** Resolves once the operations in progress have been recorded. */
  async stop(): Promise<void> {
    this.pacer.stop();
    await Promise.all(this.#loops);
  }

  /** Once the history is full, it takes only what a verdict on the rest needs: writes and final reads. */
  record(operation: Recorded): void {
    if (this.hasRunOutOfMemory && isRead(operation.call) && !operation.call.final) return;
    this.history.push(operation);
    const bytes = valuesOf(operation).reduce((sum, { length }) => sum + length, 0);
    if (this.hasRunOutOfMemory || !this.#memory.isFullWith(bytes)) return;
    this.hasRunOutOfMemory = true;
    this.pacer.stop();
    this.log("the history no longer fits in memory, so the clients stop");
  }

  /** Never rejects, and records nothing. */
  async perform(caller: Caller, request: Request, timeoutMs = this.workload.timeoutMs): Promise<Recorded> {
    const { exactNow, signal } = this.#context;
    const { name: key, model, service } = this.workload;
    const { name, region, client, instance } = caller;
    const call =
      dataTypeOf(model) === "role" || instance !== undefined ? { ...request, instance: instanceName(caller) } : request;
    const head = { client: name, region, key, call, start: exactNow() };
    const unfinished: Recorded = { ...head, outcome: "unknown" };
    this.pending.add(unfinished);
    try {
      if (service !== undefined && instance === undefined) throw new NotDone(this.#context.services.absenceOf(service));
      const limitMs = timeoutMs + (client.startupMs ?? 0);
      const returned = await within(limitMs, signal, (it) => client.call(request, instance, it));
      return { ...head, end: exactNow(), outcome: "ok", result: this.values.resultOf(model, request, returned) };
    } catch (error) {
      const outcome = error instanceof NotDone ? "failed" : "unknown";
      const message = abridge(messageOf(error)).replace(/\s+/g, " ").trim();
      const operation: Recorded = { ...head, end: exactNow(), outcome, error: message };
      if (this.#loops.length === 0 || error instanceof UnreadableReply) this.causes.set(operation, error);
      return operation;
    } finally {
      this.pending.delete(unfinished);
    }
  }

  log(text: string): void {
    this.#context.log(`${this.workload.name}: ${text}`);
  }

  async #work(worker: PlacedClient): Promise<void> {
    const { exactNow } = this.#context;
    const { model } = this.workload;
    // Each kind of operation takes its own turns among the instances.
    // Otherwise a client that alternates would read one instance and write to another.
    const turns = { read: 0, write: 0, cas: 0, transaction: 0 };
    let known: string | undefined;
    /** The start of the latest read that allows this client to overwrite. */
    let checkedMs = -Infinity;
    let dueMs = this.pacer.firstDue();
    let readDueMs = dueMs + this.#readPauseMs();
    while (await this.#waitUntil(this.#isWriting ? dueMs : Math.max(dueMs, readDueMs))) {
      const instances = nearest(await this.placement.instances(), worker.region);
      await this.#paused;
      const isReadDue =
        dataTypeOf(model) === "set"
          ? exactNow() >= readDueMs && turns.read < turns.write
          : checkedMs < this.#lastStepMs || Math.random() < 0.5;
      const request: Request =
        this.#transactions?.next(this.#isWriting && !this.#isObserver(worker)) ??
        (isReadDue || !this.#isWriting ? { op: "read" } : (this.#retryOf(worker) ?? this.#nextWrite(known)));
      const instance = instances[turns[request.op]++ % instances.length];
      const performed = this.perform({ ...worker, instance }, request);
      this.#latest.set(worker, performed);
      const operation = await performed;
      this.#recordOf(worker, operation);
      const isOk = operation.outcome === "ok";
      if (isOk && !isRead(request)) this.#writers.add(worker);
      if (isOk) this.#transactions?.countCommitted(request, exactNow() - operation.start);
      if (isRead(request) && (isOk || this.#hasOnlyNetworkFaults())) checkedMs = operation.start;
      else if (!isOk) checkedMs = -Infinity;
      if (isRead(request)) readDueMs = exactNow() + Math.max(this.#readPauseMs(), pauseAfter(operation));
      // A healthy service also aborts transactions and refuses a `cas`, so those are not logged.
      else if (request.op === "write" || (request.op === "transaction" && operation.outcome !== "failed"))
        this.#report(worker, isOk, `writes of ${worker.name} ${isOk ? "succeed" : `fail: ${operation.error}`}`);
      const value = isOk && (request.value ?? operation.result);
      known = this.values.isOwn(value) ? value : undefined;
      const earliestMs = exactNow() + (operation.outcome === "unknown" ? BACKOFF_MS : -BURST_MS);
      dueMs = Math.max(this.pacer.dueAfter(dueMs), earliestMs);
    }
  }

  /** Records the operation, and remembers whether the client has to send its value again. See rule 4. */
  #recordOf({ name }: PlacedClient, operation: Recorded): void {
    this.record(operation);
    if (!this.workload.retry || isRead(operation.call)) return;
    if (operation.outcome === "ok") this.unacknowledged.delete(name);
    else this.unacknowledged.set(name, operation);
  }

  #retryOf({ name }: PlacedClient): Request | undefined {
    const value = this.unacknowledged.get(name)?.call.value;
    return value === undefined ? undefined : { op: "write", value };
  }

  /** Once the writing is over, reads need not follow writes closely. */
  #readPauseMs(): number {
    return this.#isWriting ? this.pacer.readPauseMs : READ_PAUSE_MS;
  }

  /** In a surge, one client only reads. If all were waiting for commits, none would see a value that the fault then loses. */
  #isObserver(worker: PlacedClient): boolean {
    const [first, second] = this.#writers;
    return this.pacer.isSurging && worker === first && second !== undefined;
  }

  #hasOnlyNetworkFaults(): boolean {
    const { faults } = this.#context.target;
    return faults.length > 0 && faults.every(({ operation }) => OPERATIONS[operation.kind].scope === "links");
  }

  /** `known` is what the client has just read or written, so that a `cas` has a chance. */
  #nextWrite(known: string | undefined): Request {
    const value = this.values.next();
    return this.workload.cas && known !== undefined && Math.random() < 0.5
      ? { op: "cas", expected: known, value }
      : { op: "write", value };
  }

  /** Asks all instances at once, so that a quick handover does not look like two holders. A busy one skips a round. */
  async #askInRounds(): Promise<void> {
    const { exactNow } = this.#context;
    // An instance that is no longer registered may still run, and is the likeliest second holder.
    const readers = new Map<string, Caller>();
    const busy = new Map<string, Promise<void>>();
    const ask = async (reader: Caller): Promise<void> => {
      const operation = await this.perform(reader, { op: "read" });
      this.record(operation);
      busy.delete(reader.name);
      const holds = operation.result === true;
      if (holds) this.holder = reader;
      this.#report(reader, !holds, `${instanceName(reader)} ${holds ? "claims" : "no longer claims"} the role`);
    };
    for (
      let dueMs = 0;
      await this.#waitUntil(dueMs);
      dueMs = exactNow() + Math.max(this.pacer.usualIntervalMs, BACKOFF_MS)
    ) {
      for (const it of await this.placement.readers()) readers.set(it.name, it);
      for (const [name, reader] of readers) if (!busy.has(name)) busy.set(name, ask(reader));
    }
    await Promise.all(busy.values());
  }

  /** Resolves with false if the workload is over. */
  async #waitUntil(dueMs: number): Promise<boolean> {
    return (await this.pacer.waitUntil(dueMs)) && !this.#context.signal.aborted;
  }

  /** Logs when a client's results turn from usual to unusual or back, at most once in `LOG_EVERY_MS`. */
  #report({ name }: PlacedClient, isUsual: boolean, text: string): void {
    const { now, signal } = this.#context;
    const logged = this.#logged.get(name) ?? { isUsual: true, atMs: -Infinity };
    if (isUsual === logged.isUsual || now() - logged.atMs < LOG_EVERY_MS || signal.aborted) return;
    this.#logged.set(name, { isUsual, atMs: now() });
    this.log(text);
  }
}

/** The pause that the size and the duration of a read call for. */
function pauseAfter(read: Recorded): number {
  const { start, end = start } = read;
  const byTime = (end - start) * (1 / READ_SHARE_OF_TIME - 1);
  return Math.max(valuesOf(read).length / READ_VALUES_PER_MS, byTime);
}
