// The promises of docs/failover.md, checked against each sample of the facts.
import type { World } from "../world/world.ts";
import { describeFacts, type Facts } from "./facts.ts";
import type { Scenario } from "./plan.ts";
import { Streaks } from "./streaks.ts";

/** A change may go unnoticed for so long: a call's timeout or a heartbeat, and a round of the leader. */
const NOTICE_MS = 5000;
/** Enough to elect a leader, mark dead nodes down, and pass on what a region has no room for. */
const RECOVER_MS = 15_000;
/** For sampling, and messages in flight. */
const SLACK_MS = 500;

export class FailoverJudge {
  readonly #world: World;
  readonly #scenario: Scenario;
  readonly #majority: number;
  readonly #lost = new Streaks(NOTICE_MS);
  readonly #draining = new Streaks(NOTICE_MS);
  /** By observer and region. */
  readonly #healthy = new Streaks(NOTICE_MS);
  readonly #alone = new Streaks();
  readonly #disturbed = new Streaks(RECOVER_MS);
  #before: readonly Facts[] = [];
  #conditions = { text: "", sinceMs: 0 };

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.#scenario = scenario;
    this.#majority = Math.floor(world.regions.length / 2) + 1;
  }

  judge(all: readonly Facts[]): void {
    if (describeFacts(all) !== describeFacts(this.#before)) this.#world.tell(describeFacts(all));
    this.#note(all);
    for (const [n, region] of all.entries()) {
      const before = this.#before[n] ?? region;
      this.#checkCovers(before, region);
      if (region.version >= region.revision) this.#world.fail("version", `${region.name} made a job version`);
      if (this.#disturbed.hasHeld(region.name)) continue;
      this.#checkAlone(before, region);
      this.#checkRestarts(before, region);
      if (region.placed.length < before.placed.length) this.#checkStop(region, all);
    }
    this.#checkTotal(all);
    this.#before = all;
  }

  #note(all: readonly Facts[]): void {
    const { nowMs } = this.#world.kernel;
    for (const { name, own, room, reaches, placed, isDraining, isIntact } of all) {
      this.#lost.note(nowMs, name, all.length - reaches.length >= this.#majority || room === 0);
      this.#draining.note(nowMs, name, isDraining);
      this.#alone.note(nowMs, name, reaches.length < this.#majority);
      this.#disturbed.note(nowMs, name, !isIntact);
      for (const observer of all) {
        const current = placed.filter((it) => it.runs && it.revision >= observer.revision).length;
        this.#healthy.note(nowMs, `${observer.name} ${name}`, current >= own && reaches.includes(observer.name));
      }
    }
    const text = JSON.stringify(all.map((it) => [it.reaches, it.room, it.isDraining, it.revision]));
    if (text !== this.#conditions.text) this.#conditions = { text, sinceMs: nowMs };
  }

  /** One bad link or a short cut moves nothing, and a region that flaps or is unhealthy gets nothing back. */
  #checkCovers(before: Facts, { name, covers, placed, own }: Facts): void {
    const { afterMs, failbackMs } = this.#scenario;
    for (const other of covers.filter((it) => !before.covers.includes(it))) {
      if (!this.#lost.hasHeld(other, afterMs - SLACK_MS) && !this.#draining.hasHeld(other))
        this.#world.fail("takeover", `${name} covers ${other}, which has not been lost for ${afterMs} ms`);
    }
    if (covers.length + before.covers.length === 0 && placed.length > Math.max(own, before.placed.length))
      this.#world.fail("takeover", `${name} starts extra instances, and covers no region`);
    for (const other of before.covers.filter((it) => it !== name && !covers.includes(it))) {
      if (!this.#healthy.hasHeld(`${name} ${other}`, failbackMs - SLACK_MS))
        this.#world.fail("failback", `${name} fails back to ${other}, which has not been healthy for ${failbackMs} ms`);
    }
  }

  /** It may end its own drain, and so return to its own count. */
  #checkAlone({ placed: before }: Facts, { name, own, placed }: Facts): void {
    const hasChanged = placed.length < before.length || placed.length > Math.max(own, before.length);
    if (hasChanged && this.#alone.hasHeld(name, NOTICE_MS))
      this.#world.fail("alone", `${name} went from ${before.length} to ${placed.length} instances without a majority`);
  }

  /** An up-to-date instance stops only to lower the count. */
  #checkRestarts(before: Facts, { name, placed, revision }: Facts): void {
    const kept = new Set(placed.map(({ id }) => id));
    const stopped = before.placed.filter((it) => it.runs && it.revision === revision && !kept.has(it.id));
    if (stopped.length > Math.max(0, before.placed.length - placed.length))
      this.#world.fail("restart", `${name} replaced a healthy allocation`);
  }

  /** A drain or failback leaves the total, without what runs in regions that are still taken for lost. */
  #checkStop({ name, covers }: Facts, all: readonly Facts[]): void {
    const counted = all.filter((it) => this.#draining.hasHeld(it.name) || !covers.includes(it.name));
    // Instances may have died without this region knowing yet, and an update replaces them one by one.
    const isExcused = (it: Facts) => this.#disturbed.hasHeld(it.name);
    const isUpdating = all.some((it) => it.placed.some(({ revision }) => revision < it.revision));
    const left = sum(counted, (it) => (isUpdating ? it.placed.length : it.running));
    const total = sum(all, (it) => it.own);
    if (left < total && !counted.some(isExcused))
      this.#world.fail("stop", `${name} stopped instances, which leaves ${left} of ${total}`);
  }

  /** A majority whose members all reach each other, with the regions that any of them reaches. */
  #checkTotal(all: readonly Facts[]): void {
    if (this.#world.kernel.nowMs - this.#conditions.sinceMs < this.#scenario.afterMs + RECOVER_MS) return;
    const total = sum(all, (it) => it.own);
    for (const members of cliques(all).filter(({ length }) => length >= this.#majority)) {
      const reached = all.filter(({ name }) => members.some(({ reaches }) => reaches.includes(name)));
      const room = sum(members, (it) => (it.isDraining ? Math.min(it.own, it.room) : it.room));
      const running = sum(reached, (it) => it.running);
      if (running < Math.min(total, room))
        this.#world.fail("total", `${reached.map((it) => it.name)} run ${running} of ${total}, with room for ${room}`);
    }
  }
}

/** Every set of regions that all reach each other. */
function cliques(all: readonly Facts[]): Facts[][] {
  const found: Facts[][] = [[]];
  for (const region of all) {
    const joinable = found.filter((members) => members.every(({ name }) => region.reaches.includes(name)));
    found.push(...joinable.map((members) => [...members, region]));
  }
  return found;
}

function sum(regions: readonly Facts[], of: (region: Facts) => number): number {
  return regions.reduce((total, region) => total + of(region), 0);
}
