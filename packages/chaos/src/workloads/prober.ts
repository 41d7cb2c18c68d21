import type { Operation } from "@steppe/checkers";
import type { JobSpec } from "@steppe/cluster";
import type { InstanceCounts } from "../schema/result.ts";
import { type AttemptResult, attemptWithin } from "./attempt.ts";
import type { ClientContext } from "./context.ts";
import type { PlannedProbe, ProbeClient } from "./probe-kind.ts";
import { kindOf } from "./probe-kinds.ts";

/** Requests overlap, so that one that hangs does not hide a recovery. The limit spares the server's connections. */
const OVERLAP_MAX = 20;

/** Repeats a probe. From `start` on, it records each attempt as an operation whose key is the probe's name. */
export class Prober {
  readonly probe: PlannedProbe;
  readonly history: Operation[] = [];
  readonly #context: ClientContext;
  readonly #client: ProbeClient;
  readonly #overlapMax: number;
  /** The attempts in progress, by client number. In a history, the operations of one client never overlap. */
  readonly #pending = new Map<number, Promise<unknown>>();
  #latest = { start: 0, ok: true };
  #timer: NodeJS.Timeout | undefined;

  constructor(context: ClientContext, probe: PlannedProbe, jobs: readonly JobSpec[]) {
    this.probe = probe;
    this.#context = context;
    this.#client = kindOf(probe).createClient(probe, context, jobs);
    this.#overlapMax = kindOf(probe).runsUserCode ? 1 : OVERLAP_MAX;
  }

  get isPassing(): boolean {
    return this.#latest.ok;
  }

  get instances(): InstanceCounts | undefined {
    return this.#client.instances?.();
  }

  start(): void {
    const tick = (): void => {
      if (this.#pending.size < this.#overlapMax) void this.attempt();
    };
    this.#timer = setInterval(tick, this.probe.intervalMs);
    tick();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending.values());
  }

  async attempt(): Promise<AttemptResult> {
    while (this.#pending.size >= this.#overlapMax) await Promise.race(this.#pending.values());
    let client = 1;
    while (this.#pending.has(client)) client++;
    const result = this.#attemptAs(client).finally(() => this.#pending.delete(client));
    this.#pending.set(client, result);
    return await result;
  }

  /** Stricter than the probe, for which one instance of a service is enough. It is not recorded. */
  attemptAll(): Promise<AttemptResult> {
    return attemptWithin(this.probe.timeoutMs, this.#context.signal, async (it) => await this.#client.attemptAll?.(it));
  }

  async #attemptAs(client: number): Promise<AttemptResult> {
    const { now, signal, log } = this.#context;
    const { name, timeoutMs } = this.probe;
    const start = now();
    const result = await attemptWithin(timeoutMs, signal, this.#client.attempt);
    const { ok, detail } = result;
    if (this.#timer === undefined || signal.aborted) return result;
    const call = { client: `${name}#${client}`, key: name, call: { op: "probe" }, start, end: now() };
    // A probe changes nothing under its key, so even a timeout is `failed` rather than `unknown`.
    this.history.push(
      ok ? { ...call, outcome: "ok", result: detail ?? null } : { ...call, outcome: "failed", error: detail },
    );
    if (start >= this.#latest.start) {
      if (ok !== this.isPassing) log(`${name} ${ok ? "passes again" : `fails: ${detail}`}`);
      this.#latest = { start, ok };
    }
    return result;
  }
}
