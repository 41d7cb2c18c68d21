// What the steps did to disks, and whether a power loss reached the data under test.
//
// Once a workload's write was acknowledged, a power loss counts only if the service has written to one of its disks
// during the test. Whether that write was synced does not matter: a correct service loses nothing.
import { dataTypeOf, isRead } from "@steppe/checkers";
import { type LastWrite, OPERATIONS, type Operation, type Performed, shortName, type Uncovered } from "@steppe/cluster";
import { abbreviate } from "../abbreviate.ts";
import type { AllocationRecord, FaultRecord, Verdict } from "../schema/result.ts";
import { endsOf } from "../schema/selector.ts";
import type { RunContext } from "./context.ts";
import { notesOnFailedSyncs, notesOnPowerLoss } from "./disk-notes.ts";
import { addHits, isPowerLoss, isUnderTest } from "./hits.ts";

type OpenRecord = { -readonly [Key in keyof FaultRecord]: FaultRecord[Key] };

/** The tolerance for comparing a time of the run with a time of a disk. Both are rounded to milliseconds. */
const CLOCK_ERROR_MS = 2;
const IN_ALLOCATION = "the task's local/ or alloc/ directory, or in a host volume";
const IN_VOLUME = "a volume";

export class DiskEffects {
  readonly #context: RunContext;
  /** The steps so far, each with the regions and machines of its faults. */
  readonly #targets = new Map<FaultRecord, readonly string[]>();
  readonly #powerLosses = new Set<FaultRecord>();
  /** The power losses that found no write of a service. */
  readonly #idle: FaultRecord[] = [];

  constructor(context: RunContext) {
    this.#context = context;
  }

  /** Call for every operation, once `record` has its hits. `performed` has an entry for each of the step's targets. */
  record(record: OpenRecord, operation: Operation, performed: readonly Performed[]): void {
    const { note } = this.#context;
    const targets = performed.flatMap(({ fault }) => (fault ? endsOf(fault.operation) : []));
    this.#targets.set(record, targets);
    if (isPowerLoss(operation)) this.#powerLosses.add(record);
    if (performed.some(({ damage }) => damage !== undefined)) this.#recordDamage(record, operation, performed);
    const spared = performed.map(({ uncovered = [] }) => uncovered);
    const harmless = spared.flat().filter((it) => this.#isHarmless(it, operation));
    const gaps = mountGaps(
      record,
      spared.map((ofTarget) => ofTarget.filter((it) => !harmless.includes(it))),
    );
    const uncovered = gaps.length === 0 && record.lastWrites?.length === 0 ? this.#unwritten(record, performed) : gaps;
    if (uncovered.length > 0) addHits(record, { uncovered });
    for (const { reason } of uncovered) note(`"${record.text}" did not test the data: ${reason}.`);
    for (const { reason } of harmless) note(`"${record.text}" spared a mount: ${reason}.`);
    if (record.damage?.length === 0 && uncovered.length === 0)
      note(`"${record.text}" lost nothing: all changes on its disks were synced, or survived by the seed.`);
  }

  /** Call once the run has its verdict. */
  notes(verdict: Verdict): string[] {
    const records = [...this.#targets.keys()];
    const ofFailedSyncs = records.flatMap((record, n) => {
      const followsFailure = (later: FaultRecord): boolean =>
        this.#powerLosses.has(later) &&
        (record.diskHits ?? []).some((it) => it.syncsWithData && !it.isOfSteppe && this.#covers(later, it.machine));
      const later = records.slice(n + 1).filter(followsFailure);
      return notesOnFailedSyncs(record, this.#powerLosses.size === 0 ? undefined : later);
    });
    return [...(verdict === "violated" ? [] : ofFailedSyncs), ...notesOnPowerLoss(records, verdict)];
  }

  #recordDamage(record: OpenRecord, { kind }: Operation, performed: readonly Performed[]): void {
    record.damage = performed.flatMap(({ damage = [] }) => damage);
    // The machine is down by then, so no task is hit.
    addHits(record, {
      alsoHit: OPERATIONS[kind].isDestructive ? record.damage.map(({ machine }) => `the disk of ${machine}`) : [],
    });
    // Only a power loss reports writes, and not on a target that has only `apply`.
    if (performed.every(({ lastWrites }) => lastWrites)) this.#recordWrites(record, performed);
  }

  /**
   * Whether a mount that the fault spared is beside the point: it was not written during the test, or the user has
   * named the files that matter. A fault that finds none of those files is no hit anyway, nor is a slow, full or
   * failing disk that no call meets.
   */
  #isHarmless({ lastWrites }: Uncovered, operation: Operation): boolean {
    if (OPERATIONS[operation.kind].impairsDisks || ("files" in operation && operation.files !== undefined)) return true;
    return lastWrites?.every(({ time }) => this.#runMsOf(time) < 0) ?? false;
  }

  /** Converts a time in ISO 8601 to the time since the start of the test. */
  #runMsOf(time: string): number {
    return this.#context.now() - (Date.now() - Date.parse(time));
  }

  #recordWrites(record: OpenRecord, performed: readonly Performed[]): void {
    const writes = performed.flatMap(({ lastWrites = [] }) => lastWrites).filter((it) => this.#isEvidence(it));
    if (writes.length === 0) this.#idle.push(record);
    if (this.#acknowledgedAfter(0).some(({ end = Infinity }) => end < record.startMs)) record.lastWrites = writes;
  }

  /** Whether a service under test made this write during the test, so that the write may be the workload's data. */
  #isEvidence({ machine, allocation, time }: LastWrite): boolean {
    const owners = this.#allocations.filter(({ id, node }) => (allocation ? id === allocation : node === machine));
    if (owners.length > 0 && !owners.some((it) => isUnderTest(this.#context, it))) return false;
    // After a power loss that found no write, the restarted service may write just a PID file. So a write then counts
    // only if it came with or after a write that the workload had acknowledged since that restart.
    const idle = this.#idle.findLast((it) => this.#covers(it, machine));
    const writtenMs = this.#runMsOf(time);
    if (idle === undefined) return writtenMs >= 0;
    const later = this.#acknowledgedAfter(idle.undoMs ?? Infinity);
    const isAfter = (ms = Infinity): boolean => writtenMs + CLOCK_ERROR_MS >= ms;
    return later.some(({ end }) => isAfter(end)) || (later.length > 0 && later.every(({ start }) => isAfter(start)));
  }

  /**
   * The reasons for a power loss whose services wrote nothing to its disks. Empty if no service lost power, as when the
   * target is one of Steppe's servers.
   */
  #unwritten(record: FaultRecord, performed: readonly Performed[]): Uncovered[] {
    const tasks = this.#allocations
      .filter((it) => isUnderTest(this.#context, it) && this.#covers(record, it.node))
      .map(({ name }) => name);
    const containers = performed.flatMap(({ fault }) => fault?.containers ?? []).map(shortName);
    const gap = (names: readonly string[], place: string): Uncovered[] => {
      const reason = `writes were acknowledged, but ${abbreviate(names)} wrote nothing to a disk that can lose power: keep the data in ${place}, or use crash`;
      return names.length === 0 ? [] : [{ reason }];
    };
    return [...gap(tasks, IN_ALLOCATION), ...gap(containers, IN_VOLUME)];
  }

  /** The allocations that any step has hit. Earlier steps count, because a crashed machine can still lose power. */
  get #allocations(): AllocationRecord[] {
    return [...this.#targets.keys()].flatMap(({ allocations = [] }) => allocations);
  }

  #covers(record: FaultRecord, machine: string): boolean {
    return this.#targets.get(record)?.some((it) => `${machine}/`.startsWith(`${it}/`)) ?? false;
  }

  /** The workloads' acknowledged writes that began after `afterMs`. */
  #acknowledgedAfter(afterMs: number): { readonly start: number; readonly end?: number | undefined }[] {
    return this.#context.workloads
      .flatMap(({ workload, history }) => (dataTypeOf(workload.model) === "role" ? [] : history))
      .filter(({ call, outcome, start }) => outcome === "ok" && start > afterMs && !isRead(call));
  }
}

/**
 * Drops the complaint that a Compose service has no volume if another target of the step did lose power. `spared` has a
 * list for each target.
 */
function mountGaps({ allocations = [] }: FaultRecord, spared: readonly (readonly Uncovered[])[]): Uncovered[] {
  const hasDisk = spared.some(({ length }) => length === 0) || allocations.length > 0;
  return spared.flat().filter(({ mount }) => mount !== undefined || !hasDisk);
}
