// What a region's clients notice of an action. Each server has a writer of its own, so that one server's trouble is
// not taken for the region's.
import { ignoreApiError } from "@steppe/api-client";
import { gapsBetween, longest } from "@steppe/checkers";
import { OPERATIONS } from "../faults/operations.ts";
import type { ClusterProcess } from "../process.ts";
import { until } from "../until.ts";
import { directApi, fromAnyServer, viableServers } from "./direct.ts";
import type { ProbeWriter } from "./probe-writer.ts";
import type { RegionView } from "./views.ts";

/** A region's availability for writes during an action. */
export interface Availability {
  readonly region: string;
  /** It accepted a write after the action. */
  readonly isWritable: boolean;
  /** It accepted a write before the action. */
  readonly wasWritable: boolean;
  /** The longest outage since the action began, including one that has not ended. */
  readonly longestPauseMs: number;
  /** The longest time without an acknowledged write, even if it was too short to count as an outage. */
  readonly longestGapMs: number;
  /** The number of test writes that it acknowledged. */
  readonly acknowledged: number;
  /** Its leader after the action. */
  readonly leader: string | undefined;
  /** Its leader before the action. */
  readonly formerLeader: string | undefined;
  /** The error of the last failed write attempt. */
  readonly refusal: string | undefined;
  /** Access control rejected the test writes, so the fields above say nothing about the region. */
  readonly isDenied: boolean;
  /** Running servers that acknowledged no write after the action. */
  readonly silentServers: readonly string[];
}

/** Longer than a lease lasts, or an election of NATS. */
export const RECOVERY_MS = 20_000;
const BASELINE_MS = 5_000;
/** For a server that the faults in effect should keep from serving, to show otherwise. */
const GRACE_MS = 1_000;
const POLL_MS = 20;

export class Watch {
  readonly region: RegionView;
  #writers: readonly ProbeWriter[] = [];
  /** When no server was able to serve. */
  readonly #downTimes: number[] = [];
  #sampler: NodeJS.Timeout | undefined;
  #wasWritable = false;
  #formerLeader: string | undefined;
  #leader: string | undefined;
  /** Only writes that started after this show that a server serves. */
  #since = 0;

  constructor(region: RegionView) {
    this.region = region;
  }

  /** The servers that have taken a write. */
  get serving(): readonly ClusterProcess[] {
    const served = this.#writers.filter(({ servedAt }) => servedAt > this.#since);
    return served.map(({ server }) => server).filter(({ state }) => state === "running");
  }

  get isDenied(): boolean {
    return (
      this.serving.length === 0 && this.#writers.some(({ writer }) => writer.failedAttempts.at(-1)?.status === 403)
    );
  }

  async begin(): Promise<void> {
    const { region } = this;
    await awaitKeys(region);
    this.#writers = region.cluster.ledger.writeTo(region);
    this.#sampler = setInterval(() => {
      if (viableServers(region).length === 0) this.#downTimes.push(performance.now());
    }, POLL_MS);
    this.#formerLeader = await this.#awaitService(BASELINE_MS, 0);
    this.#wasWritable = this.serving.length > 0;
  }

  /** After the action: waits until every server that can serve does, under a leader that is one of them. */
  async settle(mayRecover: boolean): Promise<void> {
    this.#since = performance.now();
    this.#leader = await this.#awaitService(this.#wasWritable || mayRecover ? RECOVERY_MS : GRACE_MS, GRACE_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#sampler);
    await Promise.all(this.#writers.map((writer) => writer.stop()));
  }

  /** A gap is an outage if the region was down, if every writer failed, or if it lasted `stallMs`. */
  result([from, to]: readonly [number, number], stallMs: number): Availability {
    const { serving, region } = this;
    const isWritable = serving.length > 0;
    const failures = this.#writers.map(({ writer }) => writer.failedAttempts);
    const acknowledged = this.#writers.flatMap(({ writer }) => writer.acknowledged);
    const gaps = gapsBetween(acknowledged, from, to);
    const outages = gaps.filter(({ startMs: start, endMs: end }) => {
      const isInside = (time: number): boolean => time > start && time < end;
      if (end - start >= stallMs || (end === to && !isWritable) || (start === from && !this.#wasWritable)) return true;
      return this.#downTimes.some(isInside) || failures.every((some) => some.some(({ time }) => isInside(time)));
    });
    const [lastFailure] = failures.flatMap((some) => some.slice(-1)).sort((a, b) => b.time - a.time);
    return {
      region: region.name,
      isWritable,
      wasWritable: this.#wasWritable,
      longestPauseMs: Math.ceil(longest(outages)),
      longestGapMs: Math.ceil(longest(gaps)),
      acknowledged: acknowledged.length,
      leader: this.#leader,
      formerLeader: this.#formerLeader,
      refusal: region.runningServers.length === 0 ? "no server is running" : lastFailure?.text,
      isDenied: this.isDenied,
      silentServers: region.runningServers.filter((server) => !serving.includes(server)).map(({ id }) => id),
    };
  }

  /** Resolves with the leader. */
  async #awaitService(timeoutMs: number, graceMs: number): Promise<string | undefined> {
    const graceEnd = performance.now() + graceMs;
    let leader: string | undefined;
    const isSettled = async (): Promise<boolean> => {
      const { serving, region } = this;
      leader = await agreedLeader(region, serving);
      const awaited = performance.now() < graceEnd ? region.runningServers : writableServers(region);
      const watched = this.#writers.map(({ server }) => server).filter((server) => awaited.includes(server));
      // With a token it is temporary: a wiped region has yet to replicate it.
      if (this.isDenied && region.token === undefined) return true;
      return watched.every((server) => serving.includes(server)) && (serving.length === 0 || leader !== undefined);
    };
    await until("the region serves", isSettled, { timeoutMs, pauseMs: POLL_MS }).catch(() => undefined);
    return leader;
  }
}

/** A full disk acknowledges nothing. */
function writableServers(region: RegionView): readonly ClusterProcess[] {
  const full = region.cluster.faults.flatMap(({ operation, parts }) =>
    OPERATIONS[operation.kind].blocksWrites ? parts : [],
  );
  if (region.nats.filter(({ id }) => full.includes(id)).length > region.nats.length / 2) return [];
  return viableServers(region).filter(({ id }) => !full.includes(id));
}

/** A leader that is cut off is still named until its lease expires, so only one that serves counts. */
async function agreedLeader(region: RegionView, serving: readonly ClusterProcess[]): Promise<string | undefined> {
  const ask = (server: ClusterProcess) => directApi(region, server).call("GET /v1/status/leader").catch(ignoreApiError);
  const named = await Promise.all(serving.map(ask));
  return serving.find(({ rpc }) => named.every((address) => address === rpc))?.id;
}

/** In a new region variables wait for the first key, which is no effect of the action. */
async function awaitKeys(region: RegionView): Promise<void> {
  const isSettled = async (): Promise<boolean> => {
    const answer = await fromAnyServer(region, (server) =>
      directApi(region, server)
        .call("GET /.well-known/jwks.json", { query: { stale: true } })
        .catch(ignoreApiError),
    );
    return answer?.keys.length !== 0;
  };
  await until("the region has keys", isSettled, { timeoutMs: RECOVERY_MS }).catch(() => undefined);
}
