// Measures how an action, such as injecting or healing a fault, affects a region's clients. Each server gets its own
// loop of test writes, so that the failure of one server is not mistaken for an outage of the region.
import { ignoreApiError } from "@steppe/api-client";
import { gapsBetween, lengthOf, longest } from "@steppe/checkers";
import { OPERATIONS } from "../faults/operations.ts";
import type { ClusterProcess } from "../process.ts";
import { until } from "../until.ts";
import { directApi, fromAnyServer, RECOVERY_MS, viableServers } from "./direct.ts";
import { type SchedulingEffect, SchedulingWatch } from "./scheduling.ts";
import type { LedgerSummary } from "./summary.ts";
import type { TestWriter } from "./test-writer.ts";
import type { RegionView } from "./views.ts";

/** How an action affected a region's writes and scheduling. */
export interface Effect {
  readonly region: string;
  /** Whether the region accepted a write after the action. */
  readonly isWritable: boolean;
  /** Whether the region accepted a write before the action. */
  readonly wasWritable: boolean;
  /** The longest outage since the action began, including one that has not ended. */
  readonly longestPauseMs: number;
  /** The longest time without an acknowledged write, even if it was too short to count as an outage. */
  readonly longestGapMs: number;
  /** The number of test writes that the region acknowledged. */
  readonly acknowledged: number;
  /** The region's leader after the action. */
  readonly leader: string | undefined;
  /** The region's leader before the action. */
  readonly formerLeader: string | undefined;
  /** The error of the last failed write attempt. */
  readonly refusal: string | undefined;
  /** Access control rejected the test writes, so the fields above say nothing about the region. */
  readonly isDenied: boolean;
  /** Running servers that acknowledged no write after the action. */
  readonly silentServers: readonly string[];
  /**
   * Acknowledged writes newly found to be lost, including ones from before the action. Undefined if the region is
   * unavailable.
   */
  readonly lost: number | undefined;
  /** Undefined if the region's servers did not report on their scheduling. */
  readonly scheduling?: SchedulingEffect | undefined;
}

/** @internal */
export type ObservedRegion = RegionView & { readonly cluster: { readonly ledger: LedgerView } };

/** @internal The methods of `Ledger` that this file needs. */
interface LedgerView {
  /** @internal */
  writeTo(region: RegionView): readonly TestWriter[];
  knownLost(region: string): number;
  check(): Promise<LedgerSummary>;
}

/**
 * A gap this long between acknowledgements is an outage even if no write failed. A busy machine causes shorter gaps.
 */
export const STALL_MS = 1_000;
/** How long a region gets to acknowledge its first writes, before the action. */
const BASELINE_MS = 5_000;
/** How long to wait for a server that the active faults should keep from serving, in case it serves anyway. */
const GRACE_MS = 1_000;
const POLL_MS = 20;

/**
 * Sends test writes to each region while `action` runs, waits for the regions that can recover, and resolves with the
 * effect on each. `regions` are `Region` objects.
 */
export async function observe(regions: readonly ObservedRegion[], action: () => unknown): Promise<Effect[]> {
  const watches = regions.map((region) => new Watch(region, STALL_MS, true));
  return (await runWatches(watches, action, async () => undefined)).effects;
}

/** `inspect` runs after the regions have recovered, while the test writes continue. */
export async function runWatches<Inspected>(
  watches: readonly Watch[],
  action: () => unknown,
  inspect: () => Promise<Inspected>,
): Promise<{ effects: Effect[]; inspected: Inspected; summaries: LedgerSummary[] }> {
  const ledgers = [...new Set(watches.map(({ region }) => region.cluster.ledger))];
  let inspected: Inspected;
  let effects: Omit<Effect, "lost">[];
  let summaries: LedgerSummary[];
  try {
    await Promise.all(watches.map((it) => it.start()));
    const start = performance.now();
    await action();
    await Promise.all(watches.map((it) => it.awaitRecovery()));
    inspected = await inspect();
    const end = performance.now();
    effects = watches.map((it) => it.effect(start, end));
  } finally {
    await Promise.all(watches.map((it) => it.stop()));
    // A ledger's check also deletes the variables of the test writes, so it runs even if the action failed.
    summaries = await Promise.all(ledgers.map((ledger) => ledger.check()));
  }
  const lost = watches.map((it) => it.newlyLost(summaries[ledgers.indexOf(it.region.cluster.ledger)]));
  return { effects: effects.map((effect, n) => ({ ...effect, lost: lost[n] })), inspected, summaries };
}

/** Measures one region's availability with test writes during one action, such as a fault. */
export class Watch {
  readonly region: ObservedRegion;
  readonly #stallMs: number;
  readonly #mayRecover: boolean;
  readonly #lostBefore: number;
  readonly #scheduling: SchedulingWatch;
  #writers: readonly TestWriter[] = [];
  /** The sample times at which no server was able to serve. */
  readonly #downTimes: number[] = [];
  #sampler: NodeJS.Timeout | undefined;
  #wasWritable = false;
  #formerLeader: string | undefined;
  #leader: string | undefined;
  /** When the action ended; 0 until then. Only writes that started after this time prove that a server is serving. */
  #since = 0;

  /** `mayRecover`: the action can bring back a region that accepted no writes before it. */
  constructor(region: ObservedRegion, stallMs: number, mayRecover: boolean) {
    this.region = region;
    this.#stallMs = stallMs;
    this.#mayRecover = mayRecover;
    this.#lostBefore = region.cluster.ledger.knownLost(region.name);
    this.#scheduling = new SchedulingWatch(region);
  }

  /** The running servers that have acknowledged a write that started after `#since`. */
  get serving(): readonly ClusterProcess[] {
    const served = this.#writers.filter(({ servedAt }) => servedAt > this.#since);
    return served.map(({ server }) => server).filter(({ state }) => state === "running");
  }

  get isDenied(): boolean {
    return (
      this.serving.length === 0 && this.#writers.some(({ writer }) => writer.failedAttempts.at(-1)?.status === 403)
    );
  }

  async start(): Promise<void> {
    const { region } = this;
    await awaitKeys(region);
    this.#writers = region.cluster.ledger.writeTo(region);
    this.#sampler = setInterval(() => {
      if (viableServers(region).length === 0) this.#downTimes.push(performance.now());
    }, POLL_MS);
    [this.#formerLeader] = await Promise.all([this.#awaitService(BASELINE_MS, 0), this.#scheduling.start(BASELINE_MS)]);
    this.#wasWritable = this.serving.length > 0;
  }

  /**
   * After the action: waits until every server that the active faults allow to serve acknowledges writes, and all agree
   * on one of them as leader. Then waits until the region schedules, or says why it cannot.
   */
  async awaitRecovery(): Promise<void> {
    this.#since = performance.now();
    this.#leader = await this.#awaitService(this.#wasWritable || this.#mayRecover ? RECOVERY_MS : GRACE_MS, GRACE_MS);
    await this.#scheduling.awaitRecovery(RECOVERY_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#sampler);
    await Promise.all([...this.#writers, this.#scheduling].map((it) => it.stop()));
  }

  /**
   * A gap between acknowledged writes is an outage if the region was down, if every writer failed, or if it lasted
   * `stallMs`.
   */
  effect(from: number, to: number): Omit<Effect, "lost"> {
    const { serving, region } = this;
    const isWritable = serving.length > 0;
    const failures = this.#writers.map(({ writer }) => writer.failedAttempts);
    const acknowledged = this.#writers.flatMap(({ writer }) => writer.acknowledged);
    const gaps = gapsBetween(acknowledged, from, to);
    const outages = gaps.filter((gap) => {
      const isInside = (time: number): boolean => time > gap.startMs && time < gap.endMs;
      const wasDown = (gap.startMs === from && !this.#wasWritable) || (gap.endMs === to && !isWritable);
      const allFailed = failures.every((some) => some.some(({ time }) => isInside(time)));
      return wasDown || this.#downTimes.some(isInside) || allFailed || lengthOf(gap) >= this.#stallMs;
    });
    const [lastFailure] = failures.flatMap((some) => some.slice(-1)).sort((a, b) => b.time - a.time);
    const writes = { isWritable, wasWritable: this.#wasWritable, longestPauseMs: Math.ceil(longest(outages)) };
    return {
      region: region.name,
      ...writes,
      longestGapMs: Math.ceil(longest(gaps)),
      acknowledged: acknowledged.length,
      leader: this.#leader,
      formerLeader: this.#formerLeader,
      refusal: region.runningServers.length === 0 ? "no server is running" : lastFailure?.text,
      isDenied: this.isDenied,
      silentServers: region.runningServers.filter((server) => !serving.includes(server)).map(({ id }) => id),
      scheduling: this.isDenied ? undefined : this.#scheduling.effect(from, to, this.#stallMs, writes),
    };
  }

  newlyLost(summary: LedgerSummary | undefined): number | undefined {
    const counts = summary?.regions.find(({ region }) => region === this.region.name);
    return counts?.wasAsked ? Math.max(0, counts.lost - this.#lostBefore) : undefined;
  }

  /** Waits until the servers acknowledge writes, or the timeout passes. Resolves with the leader's ID, if any. */
  async #awaitService(timeoutMs: number, graceMs: number): Promise<string | undefined> {
    const graceEnd = performance.now() + graceMs;
    let leader: string | undefined;
    const isServing = async (): Promise<boolean> => {
      const { serving, region } = this;
      const awaited = performance.now() < graceEnd ? region.runningServers : writableServers(region);
      const watched = this.#writers.map(({ server }) => server).filter((server) => awaited.includes(server));
      // Give up on a 403 only if there is no token. With a token it is temporary: a wiped region has yet to replicate
      // the token.
      if (this.isDenied && region.token === undefined) return true;
      if (!watched.every((server) => serving.includes(server))) return false;
      leader = await agreedLeader(region, serving);
      return serving.length === 0 || leader !== undefined;
    };
    await until("the region serves", isServing, { timeoutMs, pauseMs: POLL_MS }).catch(async () => {
      leader = await agreedLeader(this.region, this.serving);
    });
    return leader;
  }
}

/** The servers that can serve under the active faults, except those whose writes a full or failing disk blocks. */
function writableServers(region: RegionView): readonly ClusterProcess[] {
  const full = region.cluster.faults.flatMap(({ operation, parts }) =>
    OPERATIONS[operation.kind].blocksWrites ? parts : [],
  );
  if (region.nats.filter(({ id }) => full.includes(id)).length > region.nats.length / 2) return [];
  return viableServers(region).filter(({ id }) => !full.includes(id));
}

/**
 * The leader that all `serving` servers report. It must be serving too, because a partitioned leader is still reported
 * until its lease expires.
 */
async function agreedLeader(region: RegionView, serving: readonly ClusterProcess[]): Promise<string | undefined> {
  const readLeader = (server: ClusterProcess) =>
    directApi(region, server).call("GET /v1/status/leader").catch(ignoreApiError);
  const named = await Promise.all(serving.map(readLeader));
  return serving.find(({ rpc }) => named.every((address) => address === rpc))?.id;
}

/**
 * A new region rejects the test writes, which store variables, until it has an encryption key. That delay must not
 * count as an outage.
 */
async function awaitKeys(region: RegionView): Promise<void> {
  const hasKeys = async (): Promise<boolean> => {
    const response = await fromAnyServer(region, (server) =>
      directApi(region, server)
        .call("GET /.well-known/jwks.json", { query: { stale: true } })
        .catch(ignoreApiError),
    );
    return response?.keys.length !== 0;
  };
  await until("the region has keys", hasKeys, { timeoutMs: RECOVERY_MS }).catch(() => undefined);
}
