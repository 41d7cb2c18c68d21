import type { Job, TaskGroup, VolumeRequest } from "@steppe/proto";
import {
  type AllocationView,
  dynamicVolume,
  hasPassedOnRoom,
  isSingleWriter,
  type StateView,
  sourceOf,
  volumeUserOf,
  writersConflict,
} from "@steppe/state";
import type { DistinctRule } from "./distinct.ts";
import { hasVolume, MISSING_VOLUMES } from "./volume.ts";

/** Enforces the host volume rules that depend on the allocation: `per_alloc`, single-writer access and `sticky`. */
export class VolumeRule implements DistinctRule {
  readonly reason = MISSING_VOLUMES;
  readonly allowsAll = false;
  readonly group: string;
  /** The name index of the next allocation to place. The caller sets it before each placement. */
  nameIndex = 0;
  readonly #job: Job;
  readonly #group: TaskGroup;
  readonly #requests: readonly VolumeRequest[];
  readonly #view: StateView;
  readonly #slots: Int32Array;
  /** By slot: the number of the group's allocations, including the changes of this plan. */
  readonly #own = new Map<number, number>();
  /** By name index: the ID of the node that holds the allocation's sticky volumes. */
  readonly #homes = new Map<number, string>();

  /** Returns undefined if the feasibility checks already cover the group's volumes. `slots` are the feasible nodes. */
  static of(job: Job, group: TaskGroup, slots: Int32Array, view: StateView): VolumeRule | undefined {
    const requests = Object.values(group.Volumes).filter(({ Type }) => Type === "host");
    const isDynamic = (slot: number) => (view.nodes.nodes[slot]?.DynamicVolumes.length ?? 0) > 0;
    const isNeeded = requests.some(({ PerAlloc }) => PerAlloc) || (requests.length > 0 && slots.some(isDynamic));
    return isNeeded || requests.some(({ Sticky }) => Sticky) ? new VolumeRule(job, group, slots, view) : undefined;
  }

  private constructor(job: Job, group: TaskGroup, slots: Int32Array, view: StateView) {
    this.group = group.Name;
    this.#job = job;
    this.#group = group;
    this.#requests = Object.values(group.Volumes).filter(({ Type }) => Type === "host");
    this.#slots = slots;
    this.#view = view;
    const sticky = this.#requests.filter(({ Sticky }) => Sticky);
    const earlier = sticky.length === 0 ? [] : [...(view.jobs.get(job.Namespace, job.ID)?.allocations ?? [])];
    for (const { TaskGroup, NameIndex, NodeID } of earlier.sort((a, b) => a.CreateIndex - b.CreateIndex)) {
      const node = TaskGroup === group.Name ? view.nodes.get(NodeID) : undefined;
      if (node && sticky.some((it) => dynamicVolume(node, sourceOf(it, NameIndex)))) this.#homes.set(NameIndex, NodeID);
    }
  }

  allows(slot: number): boolean {
    const node = this.#view.nodes.nodes[slot];
    if (node === undefined || (this.#homes.get(this.nameIndex) ?? node.ID) !== node.ID) return false;
    const isThere = (it: VolumeRequest) => hasVolume(it, sourceOf(it, this.nameIndex), node, this.#job.Namespace);
    return this.#requests.every(isThere) && !this.hasOtherWriter(slot);
  }

  /** The feasible slots that this rule allows for the next allocation. */
  get slots(): readonly number[] {
    return [...this.#slots].filter((slot) => this.allows(slot));
  }

  add(slot: number): void {
    this.#own.set(slot, (this.#own.get(slot) ?? 0) + 1);
  }

  remove(slot: number): void {
    this.#own.set(slot, (this.#own.get(slot) ?? 0) - 1);
  }

  /** Whether the next allocation would conflict with another on the node over a single-writer volume. */
  hasOtherWriter(slot: number): boolean {
    const node = this.#view.nodes.nodes[slot];
    if (node === undefined || node.DynamicVolumes.length === 0) return false;
    const isAlone = (it: VolumeRequest) =>
      isSingleWriter(it) && !it.PerAlloc && !it.ReadOnly && dynamicVolume(node, it.Source);
    if ((this.#own.get(slot) ?? 0) > 0 && this.#requests.some(isAlone)) return true;
    const { ID, Namespace } = this.#job;
    const isOfJob = (it: AllocationView) => it.JobID === ID && it.Namespace === Namespace;
    // `#own` counts the group's live allocations.
    const isAccountedFor = (it: AllocationView) =>
      isOfJob(it) && (it.isStopping ? hasPassedOnRoom(this.#view, it) : it.TaskGroup === this.group);
    const next = { group: this.#group, nameIndex: this.nameIndex };
    const { nodes } = this.#view;
    const others = [...nodes.allocationsOf(node.ID)].filter((it) => nodes.isHolder(it) && !isAccountedFor(it));
    return others.some((it) => writersConflict(node, next, volumeUserOf(it)));
  }
}
