import { claimAskOf } from "@steppe/model";
import type { Evaluation, Job, TaskGroup } from "@steppe/proto";
import {
  type AllocationView,
  HoldingsOverlay,
  hasPassedOnRoom,
  type JobView,
  type StateView,
  stoppingHolders,
  wantedCount,
} from "@steppe/state";
import { Candidates } from "./candidates.ts";
import { Claimant } from "./claims/claimant.ts";
import type { SchedulerContext } from "./context.ts";
import { JobDistinct } from "./feasible/distinct.ts";
import { VerdictCache } from "./feasible/verdict-cache.ts";
import type { Verdicts } from "./feasible/verdicts.ts";
import type { PlacementContext } from "./place.ts";
import { Draft } from "./plan/draft.ts";
import { Evictions, mayPreempt } from "./preempt/evictions.ts";
import type { NodeAffinity } from "./rank/affinity.ts";
import type { Algorithm } from "./rank/bin-pack.ts";
import { JobUse } from "./rank/job-use.ts";
import { Spreads } from "./rank/spread.ts";
import { createSpreadBlock } from "./rank/spread-block.ts";
import type { SpreadValues } from "./rank/spread-values.ts";
import { Room } from "./room.ts";
import type { Scratch } from "./scratch.ts";

/** The working state of one scheduling pass: the processing of one evaluation of an existing job. */
export class Pass {
  readonly view: StateView;
  readonly evaluation: Evaluation;
  readonly context: SchedulerContext;
  readonly jobView: JobView;
  readonly job: Job;
  readonly draft: Draft;
  /** Tracks the job's allocations for its distinct_hosts and distinct_property constraints. */
  readonly distinct: JobDistinct;
  readonly #cache: VerdictCache;
  readonly #verdicts: Map<TaskGroup, Verdicts> = new Map();
  /** The slots of this pass's placements, by group name. */
  readonly #placed: Map<string, number[]> = new Map();
  /** Job-wide allocation counts, for each attribute of the job-level spread blocks. */
  readonly #jobUse: Map<string, JobUse> = new Map();
  readonly #spreadValues: Map<string, SpreadValues> = new Map();
  #resources: { readonly room: Room; readonly holdings: HoldingsOverlay } | undefined = undefined;
  #seed: number | undefined = undefined;
  readonly #touched: number[] = [];
  #evictions: Evictions | undefined = undefined;

  constructor(view: StateView, evaluation: Evaluation, jobView: JobView, context: SchedulerContext) {
    this.view = view;
    this.evaluation = evaluation;
    this.context = context;
    this.jobView = jobView;
    this.job = jobView.job;
    this.#cache = context.cache ?? new VerdictCache();
    this.scratch.reuse();
    this.draft = new Draft(view, evaluation, jobView.job, context, this.#cache.groupScratch);
    this.distinct = new JobDistinct(jobView.job, view.nodes, this.scratch);
  }

  get scratch(): Scratch {
    return this.#cache.scratch;
  }

  /** Starts a new batch of groups, recycling the scratch buffers of the previous batch. */
  beginGroups(): void {
    this.#cache.groupScratch.reuse();
  }

  get room(): Room {
    return this.#open().room;
  }

  get holdings(): HoldingsOverlay {
    return this.#open().holdings;
  }

  countOf(group: TaskGroup): number {
    return wantedCount(this.view, this.job, group);
  }

  /** Chooses ports and devices for the group's allocations. */
  claimant(group: TaskGroup): Claimant {
    // Draw a seed only for dynamic ports, so that plans without them keep the same random sequence.
    const seed = claimAskOf(group).dynamicPorts > 0 ? this.#drawSeed() : 0;
    return new Claimant(group, this.view.nodes, this.holdings, seed);
  }

  get placementContext(): PlacementContext {
    this.#seed ??= this.#drawSeed();
    const { groupScratch: scratch } = this.#cache;
    return { nodes: this.view.nodes, room: this.room, seed: this.#seed, touched: this.#touched, scratch };
  }

  /** Starts a timer, and returns a function that reads the elapsed nanoseconds. */
  stopwatch(): () => number {
    const { stopwatch } = this.context;
    if (stopwatch === undefined) return () => 0;
    const start = stopwatch();
    return () => Math.max(0, Math.round(stopwatch() - start));
  }

  /** The group's feasibility verdicts. Pass `version` if the group belongs to an older version of the job. */
  verdicts(group: TaskGroup, version: Job = this.job): Verdicts {
    let verdicts = this.#verdicts.get(group);
    if (verdicts === undefined) {
      verdicts = this.#cache.of(version, group, this.view.nodes);
      this.#verdicts.set(group, verdicts);
    }
    return verdicts;
  }

  /** The distinct_* rules of an older job version, counting the allocations that this plan keeps or has placed. */
  distinctOf(version: Job): JobDistinct {
    const distinct = new JobDistinct(version, this.view.nodes, this.scratch);
    const stopped = new Set(this.draft.stopped);
    const counted = [...this.jobView.allocations].filter((it) => !it.terminal && !stopped.has(it));
    for (const { TaskGroup, NodeID } of counted) distinct.add(TaskGroup, this.view.nodes.slot(NodeID));
    for (const [group, slots] of this.#placed) for (const slot of slots) distinct.add(group, slot);
    return distinct;
  }

  /** Records a placement. A placement of an older `version` also counts in the current version's distinct_* rules. */
  placed(group: string, slot: number, version: Job | undefined): void {
    const slots = this.#placed.get(group);
    if (slots === undefined) this.#placed.set(group, [slot]);
    else slots.push(slot);
    if (version !== undefined) this.distinct.add(group, slot);
    for (const use of this.#jobUse.values()) use.add(slot);
  }

  hasPlaced({ Name }: TaskGroup): boolean {
    return this.#placed.has(Name);
  }

  /** The algorithm of the job's node pool overrides the region's scheduler configuration. */
  get algorithm(): Algorithm {
    const ofPool = this.view.nodePools.get(this.job.NodePool)?.SchedulerConfiguration?.SchedulerAlgorithm;
    const name = ofPool || this.view.schedulerConfiguration.SchedulerAlgorithm;
    return name === "spread" ? "spread" : "binpack";
  }

  affinity(group: TaskGroup, version: Job = this.job): NodeAffinity | undefined {
    return this.#cache.affinity(version, group, this.view.nodes);
  }

  /** Returns undefined if neither the group nor the job has spread blocks. `slots` are the group's feasible nodes. */
  spreads(group: TaskGroup, slots: Int32Array, version: Job = this.job): Spreads | undefined {
    const blocks = [...group.Spreads, ...version.Spreads];
    if (blocks.length === 0) return undefined;
    const isShared = version.TaskGroups.length > 1;
    const total = blocks.reduce((sum, { Weight }) => sum + (Weight ?? SPREAD_WEIGHT), 0);
    const made = blocks.map((block, i) => {
      const share = total === 0 ? 0 : (block.Weight ?? SPREAD_WEIGHT) / total;
      const use = isShared && i >= group.Spreads.length ? this.#useOf(block.Attribute) : undefined;
      const values = this.#valuesOf(block.Attribute);
      return createSpreadBlock(block, values, this.countOf(group), share, slots, use);
    });
    return new Spreads(made, this.view.nodes);
  }

  /** Pins the numbering of an attribute's values for the whole pass, because the cache may evict it. */
  #valuesOf(attribute: string): SpreadValues {
    const values = this.#spreadValues.get(attribute) ?? this.#cache.spreadValues(attribute, this.view.nodes);
    this.#spreadValues.set(attribute, values);
    return values;
  }

  /** Counts the job's allocations by attribute value. The reconciler's stops are all drafted before the first call. */
  #useOf(attribute: string): JobUse {
    let use = this.#jobUse.get(attribute);
    if (use === undefined) {
      const values = this.#valuesOf(attribute);
      values.facts.refresh(this.view.nodes);
      const stopped = new Set(this.draft.stopped);
      const running = [...this.jobView.allocations].filter((it) => !it.terminal && !stopped.has(it));
      use = new JobUse(
        values,
        running.map(({ NodeID }) => this.view.nodes.slot(NodeID)),
      );
      this.#jobUse.set(attribute, use);
    }
    return use;
  }

  /** The plan's evictions. Undefined if preemption is disabled for the job's type. */
  get evictions(): Evictions | undefined {
    if (!mayPreempt(this.view.schedulerConfiguration, this.job.Type)) return undefined;
    this.#evictions ??= new Evictions(this.view.nodes, this.job, this.room, this.holdings, this.#passedOn);
    return this.#evictions;
  }

  candidates(group: TaskGroup, version: Job = this.job): Candidates {
    return new Candidates(this.view.nodes, this.verdicts(group, version), version.NodePool);
  }

  /**
   * The nodes' resources and claims after the stops drafted so far. Built lazily, because a pass that only stops
   * allocations does not need them.
   */
  #open(): { readonly room: Room; readonly holdings: HoldingsOverlay } {
    if (this.#resources === undefined) {
      const room = new Room(this.view.nodes, this.scratch);
      this.context.underway?.takeFrom(room, this.view.nodes);
      const holdings = new HoldingsOverlay(this.view.nodes, (length) => this.scratch.ints(length));
      for (const { NodeID, Ask, Claims } of [...this.draft.stopped, ...this.#passedOn]) {
        const slot = this.view.nodes.slot(NodeID);
        room.free(slot, Ask);
        holdings.free(slot, Claims);
      }
      this.#resources = { room, holdings };
    }
    return this.#resources;
  }

  /** The job's stopping allocations that this pass does not count. */
  get #passedOn(): AllocationView[] {
    return stoppingHolders(this.view, this.jobView).filter((it) => hasPassedOnRoom(this.view, it));
  }

  #drawSeed(): number {
    return Math.floor(this.context.random.fraction() * 0x1_0000_0000);
  }

  /** Whether the node is feasible for the group, even if the node accepts no new placements. */
  isFeasible(group: TaskGroup, nodeId: string): boolean {
    const slot = this.view.nodes.slot(nodeId);
    return slot >= 0 && this.verdicts(group).allowsStaying(slot);
  }
}

/** The default weight of a spread block. */
const SPREAD_WEIGHT = 50;
