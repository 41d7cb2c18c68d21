import type { AllocMetric, NodeScoreMeta } from "@steppe/proto";
import type { AllocationView, Ask, NodeColumns } from "@steppe/state";
import type { Candidates } from "./candidates.ts";
import type { Claimant, Taken } from "./claims/claimant.ts";
import type { DistinctRules } from "./feasible/distinct.ts";
import type { Evictions } from "./preempt/evictions.ts";
import { NodeFit } from "./preempt/node-fit.ts";
import { Preemptor } from "./preempt/preemptor.ts";
import type { NodeAffinity } from "./rank/affinity.ts";
import { AntiAffinity } from "./rank/anti-affinity.ts";
import { type Algorithm, BinPack } from "./rank/bin-pack.ts";
import { ClassRanking } from "./rank/class-ranking.ts";
import { DeviceAffinity } from "./rank/devices.ts";
import { GroupScore } from "./rank/group-score.ts";
import { PlainRanking, type Ranking } from "./rank/ranking.ts";
import { NONE, ReschedulePenalty } from "./rank/reschedule-penalty.ts";
import type { Spreads } from "./rank/spread.ts";
import type { Room } from "./room.ts";
import type { Scratch } from "./scratch.ts";

/** The state that the placers of a job's groups share, updated by each placement. */
export interface PlacementContext {
  readonly nodes: NodeColumns;
  readonly room: Room;
  /** Breaks ties between nodes with equal scores. */
  readonly seed: number;
  /** A log of changed slots, which the other placers replay: `slot` for a placement, `~slot` for a release. */
  readonly touched: number[];
  readonly scratch: Scratch;
}

/** A group that is to be placed. */
export interface PlacedGroup {
  readonly count: number;
  readonly ask: Ask;
  /** Slots of the group's running allocations. */
  readonly occupied: readonly number[];
  /** The distinct_* and volume rules of the group, which already count `occupied`. */
  readonly rules: DistinctRules;
  /** Assigns ports, devices and cores. */
  readonly claimant: Claimant;
  readonly algorithm: Algorithm;
  readonly affinity: NodeAffinity | undefined;
  /** The group's spread blocks, with empty counts. The placer adds `occupied` to them. */
  readonly spreads: Spreads | undefined;
  /** Undefined if the group may not preempt other allocations. */
  readonly evictions: Evictions | undefined;
}

export interface Place {
  readonly slot: number;
  readonly score: number;
  /** The allocations that this placement preempts. */
  readonly victims: readonly AllocationView[];
  /** Undefined if the allocation needs no ports, devices or cores. */
  readonly claims: Taken | undefined;
}

/** Number of top node scores reported in an allocation's metrics. */
const SCORES_KEPT = 5;

/** Number of slots scored in one batch, small enough for the intermediate arrays to stay in the L1 cache. */
const CHUNK = 1024;

/**
 * Places each allocation of one group on the best of all nodes. Every candidate is scored once at the start and kept in
 * a ranking. A placement changes the score of the chosen node. With spread blocks it also changes the spread term of
 * whole classes of nodes, and the ranking moves each class as a unit.
 *
 * 1. The ranking holds exactly the candidates that fit and are not parked, with up-to-date scores.
 * 2. A node is parked when it ranks best but a distinct rule forbids it. Only stopping an allocation can make the rule
 *    allow the node again, so `release` unparks all nodes.
 * 3. Several placers may take turns. Before placing, each placer rescores the slots that the others touched.
 * 4. Nodes that fit only after preemption have a separate ranking, built on first use.
 */
export class GroupPlacer {
  readonly #ask: Ask;
  readonly #candidates: Candidates;
  readonly #context: PlacementContext;
  readonly #rules: DistinctRules;
  readonly #claimant: Claimant;
  readonly #score: GroupScore;
  readonly #spreads: Spreads | undefined;
  readonly #rankings: ClassRanking[] = [];
  readonly #ranking: Ranking;
  readonly #evictions: Evictions | undefined;
  #preemptor: Preemptor | undefined = undefined;
  /** Number of entries of `context.touched` that this placer has processed. */
  #caughtUp: number;
  readonly #parked: Set<number> = new Set();
  readonly #isCandidate: Uint8Array;

  constructor(group: PlacedGroup, candidates: Candidates, context: PlacementContext) {
    this.#ask = group.ask;
    this.#candidates = candidates;
    this.#context = context;
    this.#caughtUp = context.touched.length;
    this.#rules = group.rules;
    this.#claimant = group.claimant;
    this.#spreads = group.spreads;
    this.#evictions = group.evictions;
    const antiAffinity = new AntiAffinity(context.nodes.length, group.count, context.scratch);
    const packing = new BinPack(context.room, group.ask, group.algorithm);
    const devices = group.claimant.hasPreference ? new DeviceAffinity(group.claimant) : undefined;
    this.#score = new GroupScore(packing, antiAffinity, new ReschedulePenalty(), group.affinity, devices);
    for (const slot of group.occupied) {
      antiAffinity.add(slot);
      this.#spreads?.add(slot);
    }
    this.#isCandidate = context.scratch.bytes(context.nodes.length);
    this.#ranking = this.#createRanking();
    this.#fill();
  }

  /** Metrics that explain the next placement, or why it would fail. */
  metric(): AllocMetric {
    this.#catchUp();
    const allFit = this.#rules.allowsAll && this.#ranking.size === this.#candidates.slots.length;
    const metric = allFit
      ? this.#candidates.overview()
      : this.#candidates.metric(this.#ask, this.#context.room, this.#rules, this.#claimant);
    metric.ScoreMetaData = this.#scores();
    return metric;
  }

  /**
   * Places the next allocation, or returns undefined if no node fits. Slots in `penalised` get the reschedule penalty.
   * If `among` is given, only those slots are considered, and nothing is preempted.
   */
  place(penalised: readonly number[] = NONE, among?: readonly number[]): Place | undefined {
    this.#catchUp();
    if (penalised.length > 0) this.#penalise(penalised);
    const slot = among === undefined ? this.#best() : this.#bestAmong(among);
    const score = slot === -1 ? 0 : this.#ranking.scoreOf(slot);
    if (penalised.length > 0) this.#penalise(NONE);
    if (slot === -1) return among === undefined ? this.#preempt() : undefined;
    const claims = this.#claimant.take(slot);
    this.#occupy(slot, this.#ask);
    return { slot, score, victims: NO_VICTIMS, claims };
  }

  /** Frees the resources of an allocation of this group that the plan is about to stop. */
  release(slot: number, { Ask: ask, Claims }: Pick<AllocationView, "Ask" | "Claims">): void {
    if (slot < 0) return;
    this.#catchUp();
    this.#context.room.free(slot, ask);
    this.#claimant.free(slot, Claims);
    this.#rules.remove(slot);
    this.#score.antiAffinity.remove(slot);
    this.#changed(this.#spreads?.remove(slot));
    this.#refresh(slot);
    this.#unpark();
    this.#touch(~slot);
  }

  /** Undoes `release`, for an allocation that keeps running after all. */
  restore(slot: number, { Ask: ask, Claims }: Pick<AllocationView, "Ask" | "Claims">): void {
    if (slot < 0) return;
    this.#claimant.restore(slot, Claims);
    this.#occupy(slot, ask);
  }

  #occupy(slot: number, ask: Ask): void {
    this.#context.room.take(slot, ask);
    this.#rules.add(slot);
    this.#score.antiAffinity.add(slot);
    this.#changed(this.#spreads?.add(slot));
    this.#refresh(slot);
    this.#touch(slot);
  }

  /** Logs a change for the other placers. This placer must be caught up already, and skips its own entry. */
  #touch(slot: number): void {
    this.#context.touched.push(slot);
    this.#caughtUp = this.#context.touched.length;
  }

  #catchUp(): void {
    if (this.#spreads !== undefined) this.#changed(this.#spreads.catchUp());
    const { touched } = this.#context;
    let last = Number.NaN;
    for (; this.#caughtUp < touched.length; this.#caughtUp++) {
      const slot = touched[this.#caughtUp] as number;
      if (slot === last) continue;
      last = slot;
      if (slot >= 0) {
        this.#refresh(slot);
      } else {
        this.#refresh(~slot);
        this.#unpark();
      }
    }
  }

  #unpark(): void {
    for (const parked of this.#parked) {
      this.#parked.delete(parked);
      this.#refresh(parked);
    }
  }

  #createRanking(): Ranking {
    const { nodes, seed, scratch } = this.#context;
    if (this.#spreads === undefined) return new PlainRanking(nodes.length, seed, scratch);
    const ranking = new ClassRanking(nodes.length, seed, this.#spreads, scratch);
    this.#rankings.push(ranking);
    return ranking;
  }

  #fill(): void {
    const { room, scratch } = this.#context;
    const { slots } = this.#candidates;
    for (let i = 0; i < slots.length; i++) this.#isCandidate[slots[i] as number] = 1;
    const claimed = this.#claimant.fitting(slots, scratch);
    const fitting = scratch.ints(CHUNK);
    const free = { cpu: scratch.floats(CHUNK), memory: scratch.floats(CHUNK) };
    const [sums, counts] = [scratch.floats(CHUNK), scratch.bytes(CHUNK)];
    for (let from = 0; from < claimed.length; from += CHUNK) {
      const count = room.fitting(claimed.subarray(from, from + CHUNK), this.#ask, fitting, free);
      this.#score.measureAll(fitting, count, free, sums, counts);
      this.#ranking.append(fitting, count, sums, counts);
    }
    this.#ranking.order();
  }

  #best(): number {
    for (;;) {
      const slot = this.#ranking.best;
      if (slot === -1 || this.#rules.isEmpty || this.#rules.allows(slot)) return slot;
      this.#ranking.remove(slot);
      this.#parked.add(slot);
    }
  }

  #bestAmong(slots: readonly number[]): number {
    let best = -1;
    for (const slot of slots) {
      if (!this.#ranking.has(slot) || !this.#rules.allows(slot)) continue;
      if (best === -1 || this.#ranking.scoreOf(slot) > this.#ranking.scoreOf(best)) best = slot;
    }
    return best;
  }

  #fits(slot: number): boolean {
    return this.#context.room.fits(slot, this.#ask) && this.#claimant.fits(slot);
  }

  #preempt(): Place | undefined {
    if (this.#evictions === undefined) return undefined;
    this.#preemptor ??= this.#createPreemptor(this.#evictions);
    const found = this.#preemptor.best((slot) => this.#isAllowed(slot));
    if (found === undefined) return undefined;
    this.#evictions.evict(found.slot, found.victims);
    const claims = this.#claimant.take(found.slot);
    this.#occupy(found.slot, this.#ask);
    return { ...found, claims };
  }

  /** Preemption cannot change this result: distinct rules count this job's allocations, which are never victims. */
  #isAllowed(slot: number): boolean {
    return this.#rules.isEmpty || this.#rules.allows(slot);
  }

  #createPreemptor(evictions: Evictions): Preemptor {
    const nodeFit = new NodeFit(this.#context.room, this.#ask, this.#claimant);
    const preemptor = new Preemptor(nodeFit, this.#score, evictions, this.#createRanking());
    for (const slot of this.#candidates.slots) preemptor.consider(slot);
    return preemptor;
  }

  #penalise(slots: readonly number[]): void {
    const touched = slots.length > 0 ? slots : this.#score.penalty.slots;
    this.#score.penalty.slots = slots;
    for (const slot of touched) this.#refresh(slot);
  }

  #changed(classes: readonly number[] | undefined): void {
    if (classes !== undefined) for (const ranking of this.#rankings) ranking.refresh(classes);
  }

  #refresh(slot: number): void {
    if (this.#isCandidate[slot] === 0) return;
    this.#preemptor?.consider(slot);
    if (this.#parked.has(slot)) return;
    if (!this.#fits(slot)) {
      this.#ranking.remove(slot);
      return;
    }
    this.#score.measure(slot);
    this.#ranking.set(slot, this.#score.sum, this.#score.count);
  }

  #scores(): NodeScoreMeta[] {
    const slots = this.#ranking.top(SCORES_KEPT).filter((slot) => this.#rules.isEmpty || this.#rules.allows(slot));
    return slots.map((slot) => ({
      NodeID: this.#context.nodes.nodes[slot]?.ID ?? "",
      Scores: this.#named(slot),
      NormScore: this.#ranking.scoreOf(slot),
    }));
  }

  #named(slot: number): Record<string, number> {
    const named = this.#score.named(slot);
    const spreads = this.#spreads;
    if (spreads !== undefined) named[spreads.name] = shownBoost(spreads.term(spreads.classOf(slot)));
    return named;
  }
}

/** A spread target that is exactly met scores `Number.MIN_VALUE` so that it counts in the mean. Metrics show 0. */
const shownBoost = (boost: number): number => (Math.abs(boost) < Number.EPSILON ? 0 : boost);

const NO_VICTIMS: readonly AllocationView[] = [];
