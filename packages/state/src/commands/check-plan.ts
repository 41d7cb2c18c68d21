import { formatId } from "@steppe/model";
import type { Claims, Job, Node, Placements, Plan, TaskGroup } from "@steppe/proto";
import type { State } from "../state.ts";
import { hasPassedOnRoom, stoppingHolders } from "../stopping.ts";
import { type AllocationState, type Ask, askOf, groupOf } from "../tables/allocations.ts";
import { type VolumeUser, volumeUserOf, writersConflict } from "../tables/host-volumes.ts";
import type { JobState } from "../tables/jobs.ts";
import type { AllocationView } from "../view.ts";
import { ClaimCheck } from "./check-claims.ts";

/** An accepted placement: one row of the plan's columnar `Placements`. */
export interface Row {
  readonly id: string;
  /** The job version that the allocation will run. */
  readonly version: Job;
  readonly group: TaskGroup;
  readonly placements: Placements;
  readonly row: number;
  readonly isCanary: boolean;
  readonly nameIndex: number;
  readonly slot: number;
  /** The node table's instance of the ID string, so that allocations do not retain each plan's duplicate. */
  readonly nodeId: string;
  readonly claims: Claims | undefined;
  /** The allocations that this placement preempts. */
  readonly victims: readonly AllocationState[];
}

export interface CheckedPlan {
  readonly rows: readonly Row[];
  readonly rejectedNodes: ReadonlySet<string>;
}

/**
 * Decides which placements of a plan take effect, against the state at this point of the log. A placement needs:
 * - a usable node that has room, after the plan's stops and the placement's own preemptions. Allocations that were
 *   stopped earlier take room until they have ended;
 * - its ports, devices and single-writer volumes to be free on that node;
 * - a free allocation name and a new allocation ID.
 *
 * This check, not the worker, is what prevents over-committed nodes and duplicate allocation names.
 *
 * A plan's stops take effect even if its placements are rejected. A preemption must not, or its victim would be stopped
 * for nothing, so it is accepted or rejected together with its placement.
 */
export function checkPlan(
  state: State,
  job: JobState,
  plan: Plan,
  stopped: ReadonlySet<AllocationState>,
  disconnected: ReadonlySet<AllocationState>,
): CheckedPlan {
  if (plan.Placements.length === 0) return { rows: [], rejectedNodes: new Set() };
  const gone = new Set([...stopped, ...reusable(state, job, plan)]);
  const room = new Room(state, gone);
  const claiming = new ClaimCheck(state, gone);
  const names = new Names(state, job, stopped, disconnected);
  const rows: Row[] = [];
  const rejectedNodes = new Set<string>();
  for (const placements of plan.Placements) {
    const version = placements.JobVersion === undefined ? job.job : job.version(placements.JobVersion);
    const group = version && groupOf(version, placements.TaskGroup);
    if (version === undefined || group === undefined) continue;
    const ask = askOf(group);
    const canaries = new Set(placements.Canaries);
    for (let row = 0; row < placements.NameIndexes.length; row++) {
      const nodeId = placements.NodeIDs[placements.Nodes[row] ?? -1] ?? "";
      const nameIndex = placements.NameIndexes[row] as number;
      const isCanary = canaries.has(row);
      const id = formatId(placements.AllocIDs, 16 * row);
      const slot = state.nodes.slot(nodeId);
      const victims = victimsOf(state, placements, row, nodeId, gone);
      room.free(slot, victims);
      claiming.free(slot, victims);
      const fits =
        slot >= 0 &&
        state.nodes.usable[slot] === 1 &&
        room.fits(slot, ask) &&
        !hasOtherWriter(state, slot, { group, nameIndex }, rows, gone);
      const claimed = fits ? claiming.read(group, placements, row, slot) : "refused";
      if (
        claimed !== "refused" &&
        state.allocations.get(id) === undefined &&
        names.take(group.Name, nameIndex, slot, isCanary)
      ) {
        room.take(slot, ask);
        claiming.take(slot, claimed.claims);
        for (const victim of victims) gone.add(victim);
        const node = (state.nodes.nodes[slot] as Node).ID;
        const { claims } = claimed;
        rows.push({ id, version, group, placements, row, isCanary, nameIndex, slot, nodeId: node, claims, victims });
      } else {
        room.restore(slot, victims);
        claiming.restore(slot, victims);
        rejectedNodes.add(nodeId);
      }
    }
  }
  return { rows, rejectedNodes };
}

/**
 * The job's stopping allocations whose room the plan may use: those that have passed it on, and those stopped since the
 * plan was made. A plan that is too large for one entry has its stops in its first parts, and needs the room in later ones.
 */
function reusable(state: State, job: JobState, plan: Plan): AllocationView[] {
  return stoppingHolders(state, job).filter(
    (it) => hasPassedOnRoom(state, it) || (it.DesiredStatus === "stop" && it.AllocModifyIndex > plan.SnapshotIndex),
  );
}

/** Whether `next` conflicts over a single-writer volume with a holder, or with the `rows` accepted so far. */
function hasOtherWriter(
  { nodes }: State,
  slot: number,
  next: VolumeUser,
  rows: readonly Row[],
  gone: ReadonlySet<AllocationView>,
): boolean {
  const node = nodes.nodes[slot];
  if (node === undefined || node.DynamicVolumes.length === 0 || Object.keys(next.group.Volumes).length === 0)
    return false;
  const staying = [...nodes.allocationsOf(node.ID)].filter((it) => nodes.isHolder(it) && !gone.has(it));
  return [...staying.map(volumeUserOf), ...rows.filter((it) => it.slot === slot)].some((it) =>
    writersConflict(node, next, it),
  );
}

/** The allocations that a placement preempts, omitting any that no longer hold resources on its node. */
function victimsOf(
  state: State,
  { Evictions }: Placements,
  row: number,
  nodeId: string,
  gone: ReadonlySet<AllocationView>,
): readonly AllocationState[] {
  const evicted = Evictions[row];
  if (evicted === undefined) return NO_VICTIMS;
  return evicted.AllocIDs.map((id) => state.allocations.get(id)).filter(
    (it) => it !== undefined && state.nodes.isHolder(it) && it.NodeID === nodeId && !gone.has(it),
  ) as AllocationState[];
}

const NO_VICTIMS: readonly AllocationState[] = [];

/** Tracks each node's free CPU, memory and disk while a plan is checked. */
class Room {
  readonly #state: State;
  /** By node slot: the resources that the plan has taken so far. Negative if the plan frees more than it takes. */
  readonly #taken: Map<number, Use> = new Map();

  constructor(state: State, stopped: ReadonlySet<AllocationView>) {
    this.#state = state;
    for (const { NodeID, Ask } of stopped) {
      const slot = state.nodes.slot(NodeID);
      if (slot >= 0) this.#add(slot, Ask, -1);
    }
  }

  fits(slot: number, ask: Ask): boolean {
    const { nodes } = this.#state;
    const { cpu, memory, disk } = this.#taken.get(slot) ?? NOTHING;
    return (
      (nodes.usedCpu[slot] as number) + cpu + nodes.cpuOf(slot, ask) <= (nodes.cpu[slot] as number) &&
      (nodes.usedMemory[slot] as number) + memory + ask.memoryMb <= (nodes.memory[slot] as number) &&
      (nodes.usedDisk[slot] as number) + disk + ask.diskMb <= (nodes.disk[slot] as number)
    );
  }

  take(slot: number, ask: Ask): void {
    this.#add(slot, ask, 1);
  }

  free(slot: number, victims: readonly AllocationState[]): void {
    for (const { Ask } of victims) this.#add(slot, Ask, -1);
  }

  restore(slot: number, victims: readonly AllocationState[]): void {
    for (const { Ask } of victims) this.#add(slot, Ask, 1);
  }

  #add(slot: number, ask: Ask, times: 1 | -1): void {
    let use = this.#taken.get(slot);
    if (use === undefined) {
      use = { ...NOTHING };
      this.#taken.set(slot, use);
    }
    use.cpu += times * this.#state.nodes.cpuOf(slot, ask);
    use.memory += times * ask.memoryMb;
    use.disk += times * ask.diskMb;
  }
}

/** CPU in MHz, memory and disk in MB. */
interface Use {
  cpu: number;
  memory: number;
  disk: number;
}

const NOTHING: Readonly<Use> = { cpu: 0, memory: 0, disk: 0 };

/**
 * Tracks the allocation names in use. Service and batch jobs have one allocation per name, plus at most one canary.
 * System jobs have one allocation per node and group, and all of a group's allocations have the same name.
 */
class Names {
  readonly #job: JobState;
  readonly #state: State;
  readonly #stopped: ReadonlySet<AllocationState>;
  readonly #perNode: boolean;
  /** By allocation name: the number of its holders that the plan stops or disconnects. */
  readonly #freed: Map<string, number> = new Map();
  readonly #canaries: Set<string>;
  /** By group: the name indexes that the plan has taken, or the node slots for a system or sysbatch job. */
  readonly #taken: Map<string, Set<number>> = new Map();

  /** Disconnected allocations, like stopped ones, free their names for replacements. */
  constructor(
    state: State,
    job: JobState,
    stopped: ReadonlySet<AllocationState>,
    disconnected: ReadonlySet<AllocationState>,
  ) {
    this.#state = state;
    this.#job = job;
    this.#stopped = stopped;
    this.#perNode = job.job.Type === "system" || job.job.Type === "sysbatch";
    const leaving = new Set([...stopped, ...disconnected]);
    this.#canaries = canaryNames(state, job, leaving);
    for (const allocation of leaving) {
      if (!allocation.holdsName) continue;
      if (allocation.JobID === job.job.ID && allocation.Namespace === job.job.Namespace) {
        const name = nameOf(allocation);
        this.#freed.set(name, (this.#freed.get(name) ?? 0) + 1);
      }
    }
  }

  take(group: string, nameIndex: number, slot: number, isCanary: boolean): boolean {
    if (isCanary && !this.#perNode) return this.#takeCanary(`${group}[${nameIndex}]`);
    const held = this.#perNode ? this.#heldOnNode(group, slot) : this.#held(group, nameIndex);
    const taken = this.#takenOf(group);
    const place = this.#perNode ? slot : nameIndex;
    if (held || taken.has(place)) return false;
    taken.add(place);
    return true;
  }

  #takenOf(group: string): Set<number> {
    let taken = this.#taken.get(group);
    if (taken === undefined) {
      taken = new Set();
      this.#taken.set(group, taken);
    }
    return taken;
  }

  #held(group: string, nameIndex: number): boolean {
    const holders = this.#job.names.get(group)?.get(nameIndex) ?? 0;
    if (holders === 0) return false;
    const name = `${group}[${nameIndex}]`;
    const canary = Number(this.#canaries.has(name));
    return holders - canary > (this.#freed.get(name) ?? 0);
  }

  /** A canary shares its name with the allocation it is to replace, but with no other canary. */
  #takeCanary(name: string): boolean {
    if (this.#canaries.has(name)) return false;
    this.#canaries.add(name);
    return true;
  }

  #heldOnNode(group: string, slot: number): boolean {
    for (const allocation of this.#state.nodes.allocations[slot] ?? []) {
      if (allocation.terminal || this.#stopped.has(allocation) || allocation.TaskGroup !== group) continue;
      if (allocation.JobID === this.#job.job.ID && allocation.Namespace === this.#job.job.Namespace) return true;
    }
    return false;
  }
}

/**
 * Returns a predicate for whether a reconnecting allocation's name is taken. A canary and a non-canary may share a
 * name. The predicate stays valid only while reconnects are the sole changes to the state.
 */
export function nameCheck(state: State, job: JobState): (allocation: AllocationState) => boolean {
  const canaries = Map.groupBy(canariesOf(state, job), nameOf);
  return (allocation) => {
    const holders = job.names.get(allocation.TaskGroup)?.get(allocation.NameIndex) ?? 0;
    if (holders === 0) return false;
    const hasCanary = canaries.get(nameOf(allocation))?.some((it) => it.holdsName) === true;
    return allocation.isCanary ? hasCanary : holders > Number(hasCanary);
  };
}

/** The names held by the job's canaries, except those in `leaving`. */
function canaryNames(state: State, job: JobState, leaving: ReadonlySet<AllocationState>): Set<string> {
  const staying = canariesOf(state, job).filter((it) => it.holdsName && !leaving.has(it));
  return new Set(staying.map(nameOf));
}

const nameOf = ({ TaskGroup, NameIndex }: AllocationState): string => `${TaskGroup}[${NameIndex}]`;

function canariesOf(state: State, { job }: JobState): AllocationState[] {
  const entries = [...(state.deployments.ofJob(job.Namespace, job.ID)?.entries ?? [])];
  const groups = entries.flatMap(({ deployment }) => Object.values(deployment.TaskGroups));
  const placed = groups.flatMap(({ PlacedCanaries }) => PlacedCanaries).map((id) => state.allocations.get(id));
  return placed.filter((it) => it?.isCanary === true) as AllocationState[];
}
