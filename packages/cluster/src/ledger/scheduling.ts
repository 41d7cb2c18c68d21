// Measures how an action affects a region's scheduling. Test evaluations would stay among the user's own, so this polls
// each server's /v1/status/scheduling instead: a region can schedule while it accepts writes, and a worker is in contact
// with its leader.
import { setTimeout as sleep } from "node:timers/promises";
import type { StatusSchedulingResponse } from "@steppe/api-client";
import { gapsBetween, lengthOf, longest } from "@steppe/checkers";
import type { ClusterProcess } from "../process.ts";
import { until } from "../until.ts";
import { directApi, reachingLog } from "./direct.ts";
import type { RegionView } from "./views.ts";

/** How an action affected a region's scheduling. */
export interface SchedulingEffect {
  /** Whether the region could schedule after the action. */
  readonly isScheduling: boolean;
  /** Whether the region could schedule before the action. */
  readonly wasScheduling: boolean;
  /** The longest pause since the action began, including one that has not ended. */
  readonly longestPauseMs: number;
  /** Why the region cannot schedule. */
  readonly problem: string | undefined;
  /** What to do about the problem, as a sentence. */
  readonly remedy: string | undefined;
}

/** The part of `Effect` that scheduling depends on, because a plan is a write. */
interface Writes {
  readonly isWritable: boolean;
  readonly wasWritable: boolean;
  readonly longestPauseMs: number;
}

interface Sample {
  readonly startMs: number;
  readonly status: StatusSchedulingResponse;
}

const POLL_MS = 50;
/** A server responds within 0.5 s, whatever its leader does. */
const TIMEOUT_MS = 5_000;

export class SchedulingWatch {
  readonly #region: RegionView;
  readonly #stopping = new AbortController();
  readonly #latest = new Map<ClusterProcess, Sample>();
  /** When the leader heard a worker, as operations that ended at those times. */
  readonly #contacts: { readonly start: number; readonly outcome: "ok" }[] = [];
  /** The leader has certainly heard a worker at this time or later. */
  #heardMs = Number.NEGATIVE_INFINITY;
  #loops: Promise<void>[] = [];
  /** Only samples that started after this time describe the present. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** Undefined if the servers gave no verdict. */
  #wasScheduling: boolean | undefined;

  constructor(region: RegionView) {
    this.#region = region;
  }

  /** Starts polling, and waits up to `timeoutMs` to learn whether the region can schedule. */
  async start(timeoutMs: number): Promise<void> {
    this.#loops = this.#region.servers.map((server) => this.#poll(server));
    await this.#until(() => this.#hasContact || this.#obstacle !== undefined, timeoutMs);
    this.#wasScheduling = this.#obstacle === undefined ? this.#hasContact || undefined : false;
  }

  /** After the action: waits until a worker has contacted the leader, or the servers say why none can. */
  async awaitRecovery(timeoutMs: number): Promise<void> {
    if (this.#wasScheduling === undefined) return;
    this.#sinceMs = performance.now();
    // A worker that has just returned needs time to reconnect, while its leader still reports it missing.
    const workers = this.#region.workers.filter(({ state }) => state === "running");
    const isWorkerDue = reachingLog(this.#region, workers).length > 0;
    await this.#until(() => this.#hasContact || (this.#obstacle !== undefined && !isWorkerDue), timeoutMs);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
  }

  /** A gap between a worker's contacts is a pause if it lasted `stallMs`, or if the region could not schedule in it. */
  effect(from: number, to: number, stallMs: number, writes: Writes): SchedulingEffect | undefined {
    if (this.#wasScheduling === undefined) return undefined;
    const obstacle = this.#obstacle;
    const isScheduling = writes.isWritable && this.#hasContact && obstacle === undefined;
    const wasScheduling = writes.wasWritable && this.#wasScheduling;
    const pauses = gapsBetween(this.#contacts, from, to).filter(
      (gap) =>
        lengthOf(gap) >= stallMs || (gap.startMs === from && !wasScheduling) || (gap.endMs === to && !isScheduling),
    );
    const { Problem = writes.isWritable ? "no worker was seen" : "it accepts no writes", Remedy } = obstacle ?? {};
    return {
      isScheduling,
      wasScheduling,
      longestPauseMs: Math.max(Math.ceil(longest(pauses)), writes.longestPauseMs),
      problem: isScheduling ? undefined : Problem,
      remedy: isScheduling ? undefined : (recoveryAdvice(this.#region, writes) ?? Remedy),
    };
  }

  /** The current samples of the running servers. */
  get #samples(): Sample[] {
    return this.#region.runningServers.flatMap((server) => {
      const sample = this.#latest.get(server);
      return sample !== undefined && sample.startMs > this.#sinceMs ? sample : [];
    });
  }

  get #hasContact(): boolean {
    return this.#heardMs > this.#sinceMs;
  }

  /** A server that is cut off from the log sees no leader, so its word counts only if no other server sees one. */
  get #obstacle(): Partial<Pick<StatusSchedulingResponse, "Problem" | "Remedy">> | undefined {
    const { runningServers } = this.#region;
    if (runningServers.length === 0) return { Problem: "no server is running" };
    const statuses = this.#samples.map(({ status }) => status);
    const isUnanimous = statuses.length === runningServers.length && statuses.every(({ Problem }) => Problem !== "");
    const ofLeader = statuses.find(({ WorkerSilence }) => WorkerSilence !== null);
    const status = ofLeader ?? (isUnanimous ? statuses[0] : undefined);
    return status?.Problem ? status : undefined;
  }

  async #poll(server: ClusterProcess): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const startMs = performance.now();
      const api = server.state === "running" ? directApi(this.#region, server, TIMEOUT_MS) : undefined;
      const status = await api?.call("GET /v1/status/scheduling", { signal }).catch(() => undefined);
      if (status !== undefined) this.#record(server, { startMs, status });
      await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  #record(server: ClusterProcess, sample: Sample): void {
    this.#latest.set(server, sample);
    const { Problem, WorkerSilence } = sample.status;
    if (WorkerSilence === null) return;
    const silenceMs = WorkerSilence / 1e6;
    this.#heardMs = Math.max(this.#heardMs, sample.startMs - silenceMs);
    if (Problem === "") this.#contacts.push({ start: performance.now() - silenceMs, outcome: "ok" });
  }

  async #until(isKnown: () => boolean, timeoutMs: number): Promise<void> {
    await until("the region's scheduling is known", isKnown, { timeoutMs, pauseMs: 10 }).catch(() => undefined);
  }
}

/** The command that brings back what scheduling needs: the log and a server if writes fail, and otherwise a worker. */
function recoveryAdvice(region: RegionView, { isWritable }: Writes): string | undefined {
  const needed = isWritable ? region.workers : [...region.nats, ...region.servers];
  const [first, second] = needed.filter(({ state }) => state !== "running");
  if (first !== undefined)
    return `Run \`steppe cluster restart ${isWritable || second === undefined ? first.id : region.name}\`.`;
  const isCutOff = needed.length > 0 && reachingLog(region, isWritable ? needed : region.servers).length === 0;
  return isCutOff ? "Run `steppe cluster heal`." : undefined;
}
