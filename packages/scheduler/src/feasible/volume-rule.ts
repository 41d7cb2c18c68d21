import type { Job, Node, TaskGroup, VolumeRequest } from "@steppe/proto";
import {
  type AllocationView,
  dynamicVolume,
  isSingleWriter,
  type StateView,
  sourceOf,
  volumeUserOf,
  writersConflict,
} from "@steppe/state";
import type { DistinctRule } from "./distinct.ts";
import { hasVolume, MISSING_VOLUMES } from "./volume.ts";

/** What host volumes ask beyond being on the node: one for each allocation, a single writer, and the same one again. */
export class VolumeRule implements DistinctRule {
  readonly reason = MISSING_VOLUMES;
  readonly allowsAll = false;
  readonly group: string;
  /** Of the allocation that is to be placed next. */
  nameIndex = 0;
  readonly #job: Job;
  readonly #group: TaskGroup;
  readonly #requests: readonly VolumeRequest[];
  readonly #view: StateView;
  readonly #slots: Int32Array;
  /** By slot, the group's own allocations as the plan has them. */
  readonly #own = new Map<number, number>();
  /** By name index, the node that has its sticky volumes. */
  readonly #homes = new Map<number, string>();

  /** Undefined where the nodes' verdicts say it all. `slots`: the feasible ones. */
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
    return this.#requests.every(isThere) && (node.DynamicVolumes.length === 0 || !this.#hasOtherWriter(slot, node));
  }

  /** Where the next one may go. */
  get slots(): readonly number[] {
    return [...this.#slots].filter((slot) => this.allows(slot));
  }

  add(slot: number): void {
    this.#own.set(slot, (this.#own.get(slot) ?? 0) + 1);
  }

  remove(slot: number): void {
    this.#own.set(slot, (this.#own.get(slot) ?? 0) - 1);
  }

  #hasOtherWriter(slot: number, node: Node): boolean {
    const isAlone = (it: VolumeRequest) =>
      isSingleWriter(it) && !it.PerAlloc && !it.ReadOnly && dynamicVolume(node, it.Source);
    if ((this.#own.get(slot) ?? 0) > 0 && this.#requests.some(isAlone)) return true;
    const { ID, Namespace } = this.#job;
    const isOwn = (it: AllocationView) => it.JobID === ID && it.Namespace === Namespace && it.TaskGroup === this.group;
    const next = { group: this.#group, nameIndex: this.nameIndex };
    const others = [...this.#view.nodes.allocationsOf(node.ID)].filter((it) => !it.terminal && !isOwn(it));
    return others.some((it) => writersConflict(node, next, volumeUserOf(it)));
  }
}
