// Runs the clients of one workload, and records their operations.
//
// 1. An operation's `start` is taken before its call and its `end` after, so the real one lies within.
// 2. The operations of one client never overlap. One that timed out is `unknown`, and may still take effect.
import { setMaxListeners } from "node:events";
import { setTimeout as sleep, setImmediate as yieldTurn } from "node:timers/promises";
import type { Operation } from "@steppe/checkers";
import { messageOf } from "../errors.ts";
import { isOutOfMemory } from "../memory.ts";
import type { Workload } from "../schema/scenario.ts";
import { instanceVariables, nearest } from "../target/services.ts";
import { attemptWithin, DETAIL_MAX, within } from "./attempt.ts";
import { NotDone, type Request } from "./clients.ts";
import { COMMAND_TIMEOUT_MS } from "./command.ts";
import type { ClientContext } from "./context.ts";
import { type Caller, instanceName, type PlacedClient, Placement } from "./placement.ts";
import { Values } from "./values.ts";

/** A workload with its defaults filled in. */
export type PlannedWorkload = Workload & Required<Pick<Workload, "rate" | "timeoutMs" | "recoveryTimeoutMs">>;

export type Recorded = Operation<Request & { readonly instance?: string; readonly final?: true }>;

/** For a read of a whole set. */
const LONG_TIMEOUT_MS = 10_000;
/** Keeps a client without a rate limit from filling the history with refused connections. */
const BACKOFF_MS = 10;
/** How far a client may fall behind its rate and still catch up. Timers are too coarse to pace each fast operation. */
const BURST_MS = 20;
const FINAL_READ_PAUSE_MS = 500;
const LOG_EVERY_MS = 5_000;

export class WorkloadRunner {
  readonly workload: PlannedWorkload;
  readonly history: Recorded[] = [];
  readonly values = new Values();
  readonly placement: Placement;
  hasRunOutOfMemory = false;
  readonly #context: ClientContext;
  readonly #stopped = new AbortController();
  readonly #logged = new Map<string, { readonly isUsual: boolean; readonly atMs: number }>();
  #isSetUp: boolean;
  #loops: readonly Promise<void>[] = [];

  constructor(context: ClientContext, workload: PlannedWorkload) {
    this.#context = context;
    this.workload = workload;
    this.#isSetUp = workload.setup === undefined;
    this.placement = new Placement(context, workload);
    setMaxListeners(Infinity, this.#stopped.signal);
  }

  /** Tries `setup` on one instance after another, until it has succeeded once. Until then, it resolves with the reason. */
  async setUp(): Promise<string | undefined> {
    const { signal, programs } = this.#context;
    const { setup = "" } = this.workload;
    const errors: string[] = [];
    for (const { place, instance } of this.#isSetUp ? [] : await this.placement.readers()) {
      const { ok, detail = "" } = await attemptWithin(COMMAND_TIMEOUT_MS, signal, (it) =>
        programs.run(setup, place, instanceVariables(instance), it),
      );
      this.#isSetUp = ok;
      if (ok) return undefined;
      errors.push(detail);
    }
    return errors[0];
  }

  /** One read of each instance, which is not recorded. */
  async readAll(): Promise<Recorded[]> {
    const timeoutMs = Math.max(this.workload.timeoutMs, LONG_TIMEOUT_MS);
    return await Promise.all(
      (await this.placement.readers()).map((it) => this.#perform(it, { op: "read" }, timeoutMs)),
    );
  }

  start(): void {
    const isExclusive = this.workload.model === "exclusive";
    this.#loops = isExclusive ? [this.#askInRounds()] : this.placement.workers.map((it) => this.#work(it));
  }

  /** Resolves once the operations in progress have been recorded. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#loops);
  }

  /**
   * Reads every instance until all respond and, for a set, have every acknowledged value: a replica may need a while to
   * catch up. Only the last round is recorded.
   */
  async readFinally(): Promise<void> {
    const { now, signal } = this.#context;
    const { model, recoveryTimeoutMs } = this.workload;
    const acknowledged = this.history.flatMap(({ outcome, call }) => (outcome === "ok" && call.value) || []);
    if (acknowledged.length === 0) return;
    const problemOf = ({ client, outcome, result, error }: Recorded): string | [] => {
      if (outcome !== "ok") return `the final read of ${client} fails: ${error}`;
      const found = new Set(model === "set" ? (result as string[]) : acknowledged);
      const { length } = acknowledged.filter((it) => !found.has(it));
      return length === 0 ? [] : `the final read of ${client} misses ${length} of ${acknowledged.length} values`;
    };
    const endMs = now() + recoveryTimeoutMs;
    for (let loggedMs = -Infinity; ; await sleep(FINAL_READ_PAUSE_MS, undefined, { signal })) {
      const leftMs = endMs - now();
      const reads = await this.readAll();
      signal.throwIfAborted();
      const [problem] = reads.length === 0 ? ["no instance is registered"] : reads.flatMap(problemOf);
      if (problem === undefined || leftMs <= 0)
        return void this.history.push(...reads.map((it): Recorded => ({ ...it, call: { ...it.call, final: true } })));
      if (now() - loggedMs < LOG_EVERY_MS) continue;
      loggedMs = now();
      this.#log(`${problem}; trying for another ${Math.ceil(leftMs / 1000)}s`);
    }
  }

  async #work(worker: PlacedClient): Promise<void> {
    const { exactNow } = this.#context;
    const intervalMs = 1000 / this.workload.rate;
    let known: string | undefined;
    // Clients in step would only ever overlap, and never see each other's finished operations.
    let dueMs = exactNow() + Math.random() * Math.min(intervalMs, 200);
    for (let turn = 0; await this.#waitUntil(dueMs); turn++) {
      const instances = nearest(await this.placement.instances(), worker.region);
      const request = this.#nextRequest(known);
      const operation = await this.#perform({ ...worker, instance: instances[turn % instances.length] }, request);
      this.#record(operation);
      const isOk = operation.outcome === "ok";
      if (request.op === "write")
        this.#report(worker, isOk, `writes of ${worker.name} ${isOk ? "succeed" : `fail: ${operation.error}`}`);
      const value = isOk && (request.value ?? operation.result);
      known = this.values.isOwn(value) ? value : undefined;
      dueMs = Math.max(dueMs + intervalMs, exactNow() + (operation.outcome === "unknown" ? BACKOFF_MS : -BURST_MS));
    }
  }

  /** `known` is what the client has just read or written, so that a `cas` has a chance. */
  #nextRequest(known: string | undefined): Request {
    const { model, cas } = this.workload;
    if (model === "register" && Math.random() < 0.5) return { op: "read" };
    const value = this.values.next();
    return cas && known !== undefined && Math.random() < 0.5
      ? { op: "cas", expected: known, value }
      : { op: "write", value };
  }

  /** All on one beat, so that a quick handover does not look like two holders. One that is still busy skips a round. */
  async #askInRounds(): Promise<void> {
    const { exactNow } = this.#context;
    // An instance that is no longer registered may still run, and is the likeliest second holder.
    const readers = new Map<string, Caller>();
    const busy = new Map<string, Promise<void>>();
    const ask = async (reader: Caller): Promise<void> => {
      const operation = await this.#perform(reader, { op: "read" });
      this.#record(operation);
      busy.delete(reader.name);
      const holds = operation.result === true;
      this.#report(reader, !holds, `${instanceName(reader)} ${holds ? "claims" : "no longer claims"} the role`);
    };
    for (
      let dueMs = 0;
      await this.#waitUntil(dueMs);
      dueMs = exactNow() + Math.max(1000 / this.workload.rate, BACKOFF_MS)
    ) {
      for (const it of await this.placement.readers()) readers.set(it.name, it);
      for (const [name, reader] of readers) if (!busy.has(name)) busy.set(name, ask(reader));
    }
    await Promise.all(busy.values());
  }

  #record(operation: Recorded): void {
    if (!isOutOfMemory(this.history.push(operation))) return;
    this.hasRunOutOfMemory = true;
    this.#stopped.abort();
    this.#log("the history no longer fits in memory, so the clients stop");
  }

  /** Resolves with false if the workload is over. */
  async #waitUntil(dueMs: number): Promise<boolean> {
    const waitMs = dueMs - this.#context.exactNow();
    const { signal } = this.#stopped;
    await (waitMs > 0 ? sleep(waitMs, undefined, { signal }).catch(() => undefined) : yieldTurn());
    return !signal.aborted && !this.#context.signal.aborted;
  }

  async #perform(caller: Caller, request: Request, timeoutMs = this.workload.timeoutMs): Promise<Recorded> {
    const { exactNow, signal } = this.#context;
    const { name: key, model, service } = this.workload;
    const { name, region, client, instance } = caller;
    const call =
      model === "exclusive" || instance !== undefined ? { ...request, instance: instanceName(caller) } : request;
    const head = { client: name, region, key, call, start: exactNow() };
    try {
      if (service !== undefined && instance === undefined) throw new NotDone(`no instance of ${service} is registered`);
      const limitMs = timeoutMs + (client.startupMs ?? 0);
      const returned = await within(limitMs, signal, (it) => client.call(request, instance, it));
      const done = { ...head, end: exactNow(), outcome: "ok" } as const;
      return request.op === "read"
        ? { ...done, result: this.values.resultOf(model, returned) }
        : { ...done, result: null };
    } catch (error) {
      const outcome = error instanceof NotDone ? "failed" : "unknown";
      return {
        ...head,
        end: exactNow(),
        outcome,
        error: messageOf(error).slice(0, DETAIL_MAX).replace(/\s+/g, " ").trim(),
      };
    }
  }

  /** Logs when the results of a client change, but not each turn of one that alternates. It begins as `isUsual`. */
  #report({ name }: PlacedClient, isUsual: boolean, text: string): void {
    const { now, signal } = this.#context;
    const logged = this.#logged.get(name) ?? { isUsual: true, atMs: -Infinity };
    if (isUsual === logged.isUsual || now() - logged.atMs < LOG_EVERY_MS || signal.aborted) return;
    this.#logged.set(name, { isUsual, atMs: now() });
    this.#log(text);
  }

  #log(text: string): void {
    this.#context.log(`${this.workload.name}: ${text}`);
  }
}
