// Records the starts, exits and replacements of the tasks under test, for the report.
import { setTimeout as sleep } from "node:timers/promises";
import type { AllocListStub, Int64 } from "@steppe/api-client";
import { OPERATIONS } from "@steppe/cluster";
import { agentOf, readRegion } from "@steppe/cluster/jobs";
import type { PlannedStep } from "../scenario/steps.ts";
import type { FaultRecord, TaskChange, TaskTimeline } from "../schema/result.ts";
import { LogClock } from "../target/log-clock.ts";
import type { RunContext } from "./context.ts";
import { isUnderTest } from "./hits.ts";

/** Task events carry their own times, and the servers keep the last ten. */
const POLL_MS = 2_000;
const PAUSE_PER_ALLOCATION_MS = 5;
/** Per region. More would not fit on a page. */
const ALLOCATIONS_MAX = 20;
/** The logs of more allocations in a region are sampled less often. */
const ALLOCATIONS_AT_FULL_PACE = 3;
const KINDS = new Map<string, TaskChange["kind"]>([
  ["Started", "start"],
  ["Terminated", "exit"],
  ["Killed", "exit"],
  ["Driver Failure", "exit"],
]);

export class TaskWatcher {
  readonly logClock: LogClock;
  readonly #context: RunContext;
  readonly #startEpochMs: number;
  /** By region, and then by ID. */
  readonly #allocations: ReadonlyMap<string, Map<string, AllocListStub>>;
  readonly #timelines = new Map<string, Omit<TaskTimeline, "changes"> & { readonly changes: TaskChange[] }>();

  /** Watches from the beginning of the test until the signal aborts. */
  constructor(context: RunContext, signal: AbortSignal) {
    const { target, regions, now } = context;
    this.#context = context;
    this.#startEpochMs = Date.now() - now();
    this.#allocations = new Map(regions.map((it) => [it, new Map()]));
    this.logClock = new LogClock(target, now);
    // The loops reject when the signal aborts. Any other error only costs the report some rows.
    for (const region of regions) this.#watch(region, signal).catch(() => undefined);
  }

  /** Reads the allocations and samples their logs once more, at the end of the run. */
  async refresh(): Promise<void> {
    await Promise.all(this.#context.regions.map((it) => this.#list(it).then(() => this.#sampleLogs(it))));
  }

  /** A crashed node reports no exit until it is back, so the exits of its tasks are derived from the steps. */
  timelines(applied: readonly (readonly [PlannedStep, FaultRecord])[]): TaskTimeline[] {
    const crashes = applied.flatMap(([step, record]) =>
      step.do && OPERATIONS[step.do.kind].outage === "crashed" && !record.error ? record : [],
    );
    const all = [...this.#timelines.values()].map((timeline) => {
      const kills = crashes
        .filter(({ allocations }) =>
          allocations?.some(({ id, tasks }) => id === timeline.allocation && tasks.includes(timeline.task)),
        )
        .map(
          ({ text, startMs, appliedMs = startMs, stoppedMs: atMs = appliedMs }): TaskChange => ({
            kind: "exit",
            atMs,
            text: `killed by ${text}`,
          }),
        );
      return { ...timeline, changes: [...timeline.changes, ...kills].sort((a, b) => a.atMs - b.atMs) };
    });
    return all.sort((a, b) =>
      `${a.machine} ${a.task}`.localeCompare(`${b.machine} ${b.task}`, "en", { numeric: true }),
    );
  }

  async #watch(region: string, signal: AbortSignal): Promise<void> {
    const repeat = async (pauseMs: number, step: () => Promise<number>): Promise<void> => {
      for (let nextMs = pauseMs; ; nextMs = await step()) await sleep(nextMs, undefined, { signal });
    };
    const pauseMs = await this.#list(region);
    await Promise.all([repeat(pauseMs, () => this.#list(region)), repeat(0, () => this.#sampleLogs(region))]);
  }

  /** Resolves with the pause before the next call. */
  async #list(region: string): Promise<number> {
    const query = { namespace: "*", stale: true };
    const stubs = await readRegion(this.#context.target, region, "GET /v1/allocations", { query }).catch(() => []);
    const known = this.#allocations.get(region) ?? new Map<string, AllocListStub>();
    for (const stub of stubs) {
      const { ID, JobID: job, Namespace: namespace, TaskStates, ModifyTime } = stub;
      const isCurrent = TaskStates && (!hasEnded(stub) || this.#sinceStart(ModifyTime) > 0);
      const isWanted = isCurrent && known.size < ALLOCATIONS_MAX && isUnderTest(this.#context, { job, namespace });
      if (isWanted || known.has(ID)) known.set(ID, stub);
    }
    for (const stub of known.values()) this.#record(stub, stubs);
    return Math.max(POLL_MS, this.#context.pace.regionPollMs, stubs.length * PAUSE_PER_ALLOCATION_MS);
  }

  #record({ ID, Name, NodeName, TaskStates, NextAllocation }: AllocListStub, all: readonly AllocListStub[]): void {
    const next = all.find((it) => it.ID === NextAllocation);
    for (const [task, { Events }] of Object.entries(TaskStates ?? {})) {
      const head = { task, name: Name, allocation: ID, machine: this.#machineOf(NodeName) };
      for (const { Type, Time, DisplayMessage } of Events ?? []) {
        const kind = KINDS.get(Type);
        const text = kind === "start" ? "started" : `exited: ${DisplayMessage}`;
        if (kind !== undefined) this.#add(head, { kind, atMs: this.#sinceStart(Time), text });
      }
      if (next === undefined) continue;
      const text = `replaced by ${next.ID.slice(0, 8)} on ${this.#machineOf(next.NodeName)}`;
      this.#add(head, { kind: "replacement", atMs: this.#sinceStart(next.CreateTime), text });
    }
  }

  /** Resolves with the pause before the next call. */
  async #sampleLogs(region: string): Promise<number> {
    const { target, pace } = this.#context;
    const stubs = [...(this.#allocations.get(region)?.values() ?? [])];
    const samples = stubs.flatMap(({ ID, NodeName }) => {
      const agent = target.parts.find(({ id }) => id === this.#machineOf(NodeName));
      return agent?.state === "running" ? this.logClock.sample(agent, ID) : [];
    });
    await Promise.all(samples);
    return (pace.logPollMs ?? POLL_MS) * Math.max(1, samples.length / ALLOCATIONS_AT_FULL_PACE);
  }

  #add(head: Omit<TaskTimeline, "changes">, change: TaskChange): void {
    const key = `${head.allocation} ${head.task}`;
    const timeline = this.#timelines.get(key) ?? { ...head, changes: [] };
    this.#timelines.set(key, timeline);
    if (!timeline.changes.some((it) => it.kind === change.kind && it.atMs === change.atMs))
      timeline.changes.push(change);
  }

  #machineOf(nodeName: string): string {
    return agentOf(this.#context.target, nodeName)?.id ?? nodeName;
  }

  #sinceStart(epochNanos: Int64): number {
    return Math.round(Number(epochNanos) / 1e6 - this.#startEpochMs);
  }
}

function hasEnded({ ClientStatus }: AllocListStub): boolean {
  return ["complete", "failed", "lost"].includes(ClientStatus);
}
