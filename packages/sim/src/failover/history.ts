// The samples taken so far of each region's true state (`Facts`), and the queries that the checks run on them.
import type { Facts } from "./facts.ts";
import type { Model } from "./model.ts";
import { BEGIN_MS, type Scenario } from "./plan.ts";

export const SAMPLE_MS = 100;
/** How long a region may take to notice a change: one call timeout, and one round of the leader's loop. */
export const NOTICE_MS = 5000;
/**
 * Enough time to elect a leader, mark dead nodes down, and pass on to other regions the instances that a region should
 * take over but has no capacity for.
 */
export const RECOVER_MS = 15_000;
/** The tolerance for the sampling interval and for messages in flight. */
export const SLACK_MS = 500;

type Holds = (region: Facts) => boolean;

export class History {
  readonly scenario: Scenario;
  readonly model: Model;
  /** The time since the last change that the regions must react to, or since a rollout last made progress. */
  stableForMs = 0;
  readonly #samples: (readonly Facts[])[] = [];
  #conditions = "";

  constructor(scenario: Scenario, model: Model) {
    this.scenario = scenario;
    this.model = model;
  }

  get majority(): number {
    return Math.floor(this.now.filter(({ isRemoved }) => !isRemoved).length / 2) + 1;
  }

  get now(): readonly Facts[] {
    return this.#samples.at(-1) ?? [];
  }

  /** Each region's facts in the previous sample and in the newest sample. */
  get steps(): (readonly [before: Facts, now: Facts])[] {
    return this.now.map((region, n) => [this.#samples.at(-2)?.[n] ?? region, region]);
  }

  add(all: readonly Facts[]): void {
    this.#samples.push(all);
    const conditions = JSON.stringify(
      all.map((it) => [
        it.reaches,
        it.room,
        it.isAble,
        it.isDraining,
        it.isFailed,
        it.asked,
        it.awaitsTurn,
        it.hasFailedDeployment,
        outdated(it),
      ]),
    );
    this.stableForMs = conditions === this.#conditions ? this.stableForMs + SAMPLE_MS : 0;
    this.#conditions = conditions;
  }

  /** A region's samples of the last `forMs`, oldest first. By default, since just before the first fault. */
  of(name: string, forMs: number = this.#samples.length * SAMPLE_MS - BEGIN_MS + NOTICE_MS): Facts[] {
    const n = this.now.findIndex((it) => it.name === name);
    return this.#samples.slice(-1 - Math.ceil(forMs / SAMPLE_MS)).map((all) => all[n] as Facts);
  }

  /** Like `of`, but time counts only while the region has a leader and all its processes. */
  whileIntact(name: string, forMs: number): Facts[] {
    const all = this.of(name);
    const intact = all.flatMap(({ isIntact }, n) => (isIntact ? n : []));
    return all.slice(intact.at(-1 - Math.ceil(forMs / SAMPLE_MS)) ?? 0);
  }

  /**
   * Whether `holds` has been true of the region for `forMs`. Gaps of up to `NOTICE_MS` are ignored, even at the end,
   * because no other region need have noticed them.
   */
  hasLasted(name: string, forMs: number, holds: Holds): boolean {
    let brokenMs = 0;
    for (const [n, region] of this.of(name).reverse().entries()) {
      brokenMs = holds(region) ? 0 : brokenMs + SAMPLE_MS;
      if (brokenMs > NOTICE_MS) return false;
      if (brokenMs === 0 && n * SAMPLE_MS >= forMs - SLACK_MS) return true;
    }
    return false;
  }

  /**
   * Whether a majority of the regions cannot reach the region, or the region has no capacity at all. With `judge`, the
   * answer is from that region's point of view: the regions that it considers removed have no vote, and a voter counts
   * as reaching no region if `judge`, or a region that `judge` may reach, has marked that voter failed.
   */
  isLost({ reaches, room }: Facts, judge?: Facts): boolean {
    const voters = this.now.filter(({ name, isRemoved }) => !(judge?.removed.includes(name) ?? isRemoved));
    const reachable = this.now.filter(({ name }) => judge?.mayReach.includes(name));
    const failed = [judge, ...reachable].flatMap((it) => it?.failed ?? []);
    const against = voters.filter(({ name }) => failed.includes(name) || !reaches.includes(name));
    return against.length > voters.length / 2 || room === 0;
  }

  /**
   * Every set of regions that all reach each other and form a majority. A region that some member has marked failed
   * (`region fail`) also counts towards that majority.
   */
  majorities(): Facts[][] {
    const found: Facts[][] = [[]];
    for (const region of this.now) {
      const joinable = found.filter((members) => members.every(({ name }) => region.reaches.includes(name)));
      found.push(...joinable.map((members) => [...members, region]));
    }
    const failedFor = (members: readonly Facts[]) =>
      this.now.filter((it) => !it.isRemoved && members.some(({ failed }) => failed.includes(it.name))).length;
    return found.filter((members) => members.length > 0 && members.length + failedFor(members) >= this.majority);
  }
}

/** Counts the region's instances that do not run the task revision that the operator has requested. */
export function outdated({ placed, asked }: Facts): number {
  return placed.filter(({ revision }) => revision !== asked.spec.revision).length;
}
