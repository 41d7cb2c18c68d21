import type { Steps } from "@steppe/model";
import type { AllocMetric, Job } from "@steppe/proto";
import { askOf, groupNameIn, groupOf } from "@steppe/state";
import type { Candidates } from "./candidates.ts";
import { VolumeRule } from "./feasible/volume-rule.ts";
import type { Pass } from "./pass.ts";
import { GroupPlacer } from "./place.ts";
import type { Rows } from "./plan/rows.ts";
import { NONE } from "./rank/reschedule-penalty.ts";
import { bringsRoom, type GroupChanges, replacedBy, type Wanted } from "./reconcile/changes.ts";

/**
 * Maximum number of groups whose placements are interleaved. Each of them holds arrays over all nodes, which comes to
 * about 10 MB with 10,000 nodes.
 */
const SIDE_BY_SIDE_MAX = 32;

/**
 * Places the groups' wanted allocations, and records the failed placements in the draft. Groups take turns, so that
 * each node gets a mix: a single group would exhaust one resource of a node and leave the others unused. Allocations of
 * older job versions are placed last.
 */
export function* placeGroups(pass: Pass, changes: readonly GroupChanges[]): Steps<void> {
  const versions = changes.flatMap((it) => versionsOf(pass.job, it));
  const current = versions.filter(({ version }) => version === undefined);
  for (let from = 0; from < current.length; from += SIDE_BY_SIDE_MAX) {
    pass.beginGroups();
    const turns = current.slice(from, from + SIDE_BY_SIDE_MAX).map((it) => new GroupTurns(pass, it));
    takeTurns(turns);
    for (const it of turns) it.finish();
    yield;
  }
  for (const older of versions.filter(({ version }) => version !== undefined)) {
    pass.beginGroups();
    const turns = new GroupTurns(pass, older);
    takeTurns([turns]);
    turns.finish();
  }
}

/** A group's wanted allocations of one job version. `version` is undefined for the current version. */
interface VersionOfGroup extends Pick<GroupChanges, "group" | "wanted" | "staying"> {
  readonly version: Job | undefined;
  /** The group's name in the current job version. It differs from `group.Name` if the group was renamed. */
  readonly name: string;
}

/** Splits a group's wanted allocations by job version, newest first. */
function versionsOf(job: Job, { group, wanted, staying }: GroupChanges): VersionOfGroup[] {
  const name = group.Name;
  if (wanted.length === 0) return [];
  if (wanted.every((it) => it.version === undefined)) return [{ group, name, version: undefined, wanted, staying }];
  const versions = new Set(wanted.map(({ version }) => version));
  const ordered = [...versions].sort((a, b) => (b?.Version ?? Infinity) - (a?.Version ?? Infinity));
  return ordered.flatMap((version) => {
    const own = version === undefined ? group : groupOf(version, groupNameIn(version, { Job: job, TaskGroup: name }));
    return own === undefined
      ? []
      : [{ group: own, name, version, wanted: wanted.filter((it) => it.version === version), staying }];
  });
}

/** Always advances the group with the largest fraction left to place. Ties go to the first group. */
function takeTurns(turns: readonly GroupTurns[]): void {
  for (;;) {
    let next = turns[0] as GroupTurns;
    for (let i = 1; i < turns.length; i++) {
      const other = turns[i] as GroupTurns;
      if (other.left > next.left) next = other;
    }
    if (next.left === 0) return;
    next.step();
  }
}

/** Places one group's wanted allocations, one for each call of `step`. */
class GroupTurns {
  readonly #pass: Pass;
  readonly #of: VersionOfGroup;
  readonly #placer: GroupPlacer;
  readonly #rows: Rows;
  readonly #volumes: VolumeRule | undefined;
  readonly #stopwatch: () => number;
  /** The initial metrics if no node is feasible, in which case they explain every failed placement. */
  readonly #infeasibleMetric: AllocMetric | undefined;
  #done = 0;
  #waiting = 0;
  #full = false;

  constructor(pass: Pass, of: VersionOfGroup) {
    this.#pass = pass;
    this.#of = of;
    this.#stopwatch = pass.stopwatch();
    const candidates = pass.candidates(of.group, of.version);
    this.#volumes = VolumeRule.of(of.version ?? pass.job, of.group, candidates.slots, pass.view);
    this.#placer = createPlacer(pass, of, candidates, this.#volumes);
    this.#rows = pass.draft.rows(of.group, of.version);
    const metric = this.#explain();
    this.#rows.explain(metric);
    this.#infeasibleMetric = candidates.slots.length === 0 ? metric : undefined;
  }

  /** The fraction of the wanted allocations that has not been tried yet. */
  get left(): number {
    return 1 - this.#done / this.#of.wanted.length;
  }

  step(): void {
    const it = this.#of.wanted[this.#done++] as Wanted;
    // After one placement fails, the next fails too, unless it frees resources by replacing a running allocation.
    const slot =
      this.#full && !bringsRoom(it) ? NOWHERE : place(this.#pass, this.#placer, this.#rows, it, this.#volumes);
    const placed = slot !== NOWHERE;
    if (placed) this.#pass.placed(this.#of.group.Name, slot, this.#of.version);
    // With a volume rule, the allowed nodes can differ by allocation, so the next placement may still succeed.
    this.#full ||= !placed && !bringsRoom(it) && this.#volumes === undefined;
    if (!placed) this.#waiting += 1;
  }

  finish(): void {
    const { group, name, version } = this.#of;
    if (this.#waiting === 0) return;
    const metric = this.#infeasibleMetric ?? this.#explain();
    this.#pass.draft.recordUnplaced(name, this.#waiting, metric, this.#pass.verdicts(group, version));
  }

  #explain(): AllocMetric {
    return { ...this.#placer.metric(), AllocationTime: this.#stopwatch() };
  }
}

function createPlacer(
  pass: Pass,
  { group, version, wanted, staying }: VersionOfGroup,
  candidates: Candidates,
  volumes: VolumeRule | undefined,
): GroupPlacer {
  // An allocation that is due for replacement occupies its node until the replacement is placed.
  const slots = [...staying, ...replacedBy(wanted)].map(({ NodeID }) => pass.view.nodes.slot(NodeID));
  const occupied = slots.filter((slot) => slot >= 0);
  for (const slot of occupied) volumes?.add(slot);
  const distinct = version === undefined ? pass.distinct.of(group.Name) : pass.distinctOf(version).of(group.Name);
  const rules = volumes === undefined ? distinct : distinct.and(volumes);
  return new GroupPlacer(
    {
      count: pass.countOf(group),
      ask: askOf(group),
      occupied,
      rules,
      claimant: pass.claimant(group),
      algorithm: pass.algorithm,
      affinity: pass.affinity(group, version),
      spreads: pass.spreads(group, candidates.slots, version),
      evictions: pass.evictions,
    },
    candidates,
    pass.placementContext,
  );
}

const NOWHERE = -1;

/** Places one allocation and adds it to `rows`. Returns the chosen slot, or `NOWHERE`. */
function place(pass: Pass, placer: GroupPlacer, rows: Rows, wanted: Wanted, volumes: VolumeRule | undefined): number {
  const { nameIndex, previous, tracker, stop, canary } = wanted;
  const before = bringsRoom(wanted) ? stop?.allocation : undefined;
  const slot = before === undefined ? -1 : pass.view.nodes.slot(before.NodeID);
  if (before !== undefined) placer.release(slot, before);
  if (volumes !== undefined) volumes.nameIndex = nameIndex;
  const found = placer.place(penalised(pass, wanted), volumes?.slots);
  if (found === undefined) {
    if (before !== undefined) placer.restore(slot, before);
    return NOWHERE;
  }
  if (stop !== undefined) pass.draft.stop(stop.allocation, stop.reason);
  const { slot: chosen, score, victims, claims } = found;
  rows.add(nameIndex, chosen, score, { previousId: previous?.ID, tracker, canary, victims, claims });
  return chosen;
}

function penalised({ view }: Pass, { penalisedNodeIds }: Wanted): readonly number[] {
  if (penalisedNodeIds === undefined) return NONE;
  return [...new Set(penalisedNodeIds.map((id) => view.nodes.slot(id)))].filter((slot) => slot >= 0);
}
