// What clients notice of a fault: each region is written to while something is done to the cluster, until all that can
// take writes do again.
import { randomUUID } from "node:crypto";
import { request } from "./http.ts";
import type { Region } from "./region.ts";
import { until } from "./until.ts";

export interface Effect {
  readonly region: string;
  /** It takes writes now. */
  readonly isWritable: boolean;
  /** Longest time from one acknowledged write to the next with a failure between them, milliseconds. */
  readonly longestPauseMs: number;
  readonly acknowledged: number;
  /** Acknowledged writes that are not there afterwards; undefined: nobody can be asked. */
  readonly lost: number | undefined;
  /** The part that leads the region now, and that led it before. */
  readonly leader: string | undefined;
  readonly formerLeader: string | undefined;
  /** What the last write was told that was not taken. */
  readonly refusal: string | undefined;
}

const WRITE_EVERY_MS = 20;
/** A server that gives no answer for so long is left for the next one. */
const TRY_TIMEOUT_MS = 2_000;
const BASELINE_MS = 1_000;
/** Longer than a lease lasts that nobody renews. */
const RECOVERY_MS = 20_000;
const PREFIX = "steppe-cluster";

/** Runs `action`, and resolves with what it did to each region once these write again, or plainly do not. */
export async function observe(regions: readonly Region[], action: () => Promise<void> | void): Promise<Effect[]> {
  const watches = regions.map((region) => new Watch(region));
  await Promise.all(watches.map((watch) => watch.begin()));
  try {
    await action();
  } finally {
    for (const watch of watches) watch.actionIsOver();
  }
  return await Promise.all(watches.map((watch) => watch.end()));
}

export interface Unreachable {
  readonly from: string;
  readonly to: string;
  readonly answer: string;
}

/** Asks each region for something of each other one. */
export async function findUnreachable(regions: readonly Region[]): Promise<Unreachable[]> {
  const asking = regions.filter(({ runningServers }) => runningServers.length > 0);
  const pairs = asking.flatMap((from) => regions.filter((to) => to !== from).map((to) => ({ from, to })));
  const found = await Promise.all(
    pairs.map(async ({ from, to }) => {
      const asked = from.request("GET", `/v1/jobs?region=${to.name}&prefix=none`);
      const { status, text } = await asked.catch((error: Error) => ({ status: 0, text: error.message }));
      return status === 200 ? [] : [{ from: from.name, to: to.name, answer: text }];
    }),
  );
  return found.flat();
}

/** How many allocations a region ran before something was done, and after it; undefined: nobody could be asked. */
export interface Running {
  readonly region: string;
  readonly before: number | undefined;
  readonly after: number | undefined;
}

/** Of each region, in their order, as its own servers know it. */
export async function countRunning(regions: readonly Region[]): Promise<(number | undefined)[]> {
  return await Promise.all(
    regions.map(async (region) => {
      if (region.runningServers.length === 0) return undefined;
      const asked = region.request<{ Allocations: { running?: number } }>("GET", "/v1/status/summary");
      const answer = await asked.catch(() => undefined);
      return answer?.status === 200 ? (answer.body.Allocations.running ?? 0) : undefined;
    }),
  );
}

class Watch {
  readonly #region: Region;
  readonly #path = `${PREFIX}/${randomUUID()}`;
  readonly #acknowledged: number[] = [];
  /** When the last one was; at first when writing began. */
  #lastMs = 0;
  #longestPauseMs = 0;
  #formerLeader: string | undefined;
  #refusal: string | undefined;
  #overMs = 0;
  #stopped = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(region: Region) {
    this.#region = region;
  }

  /** In a new region variables wait for the first key, which is no effect of the action. */
  async #awaitKeys(): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const asked = this.#region.request<{ keys: unknown[] }>("GET", "/.well-known/jwks.json?stale");
      const answer = await asked.catch(() => undefined);
      return answer?.status !== 200 || answer.body.keys.length > 0;
    };
    await until("it has keys", isSettled, { timeoutMs: RECOVERY_MS }).catch(() => undefined);
  }

  async begin(): Promise<void> {
    this.#formerLeader = await this.#region.leader();
    if (this.#formerLeader !== undefined) await this.#awaitKeys();
    this.#lastMs = performance.now();
    this.#writing = this.#write();
    await until("it takes writes", () => this.#acknowledged.length > 0, { timeoutMs: BASELINE_MS }).catch(
      () => undefined,
    );
  }

  actionIsOver(): void {
    this.#overMs = performance.now();
  }

  async end(): Promise<Effect> {
    const region = this.#region;
    const recovered = async () => {
      // What does not run takes no writes, however long one waits.
      if (region.runningServers.length === 0) return true;
      return this.#acknowledged.length > 0 && this.#lastMs > this.#overMs && (await region.leader()) !== undefined;
    };
    const isBack = await until("it is back", recovered, { timeoutMs: RECOVERY_MS }).catch(() => false);
    this.#stopped = true;
    await this.#writing;
    const isWritable = isBack && region.runningServers.length > 0;
    return {
      region: region.name,
      isWritable,
      longestPauseMs: Math.round(this.#longestPauseMs),
      acknowledged: this.#acknowledged.length,
      lost: isWritable ? await this.#countLost() : undefined,
      leader: isWritable ? await region.leader() : undefined,
      formerLeader: this.#formerLeader,
      refusal: this.#refusal,
    };
  }

  /** A client that stays with a server until that fails it, then tries the next. */
  async #write(): Promise<void> {
    let server = 0;
    let failed = false;
    for (let n = 0; !this.#stopped; ) {
      const servers = this.#region.servers;
      const Path = `${this.#path}/${n}`;
      const url = `${servers[server % servers.length]?.http}/v1/var/${Path}`;
      try {
        const body = { Path, Items: { n: String(n) } };
        const { status, text } = await request("PUT", url, body, { timeoutMs: TRY_TIMEOUT_MS });
        if (status !== 200) throw new Error(text);
        const now = performance.now();
        if (failed) this.#longestPauseMs = Math.max(this.#longestPauseMs, now - this.#lastMs);
        failed = false;
        this.#lastMs = now;
        this.#acknowledged.push(n++);
      } catch (error) {
        this.#refusal = (error as Error).message;
        failed = true;
        server += 1;
      }
      await new Promise((resolve) => setTimeout(resolve, WRITE_EVERY_MS));
    }
  }

  async #countLost(): Promise<number | undefined> {
    const { status, body } = await this.#region.request<{ Path: string }[]>("GET", `/v1/vars?prefix=${this.#path}/`);
    if (status !== 200) return undefined;
    const there = new Set(body.map(({ Path }) => Path));
    await Promise.all([...there].map((path) => this.#region.request("DELETE", `/v1/var/${path}`)));
    return this.#acknowledged.filter((n) => !there.has(`${this.#path}/${n}`)).length;
  }
}
