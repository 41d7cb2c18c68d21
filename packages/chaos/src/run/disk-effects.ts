// What the steps did to disks, and whether a power loss reached the data under test.
//
// Once a workload's write was acknowledged, a power loss counts only if the service has written to one of its disks
// during the test. Whether that write was synced does not matter: a correct service loses nothing.
import { dataTypeOf, isRead } from "@steppe/checkers";
import { type LastWrite, OPERATIONS, type Operation, type Performed, shortName, type Uncovered } from "@steppe/cluster";
import { abbreviate } from "../report/format.ts";
import type { AllocationRecord, FaultRecord } from "../schema/result.ts";
import { endsOf } from "../schema/selector.ts";
import type { RunContext } from "./context.ts";
import { addHits, isUnderTest } from "./hits.ts";

type OpenRecord = { -readonly [Key in keyof FaultRecord]: FaultRecord[Key] };

/** The times of the run and of a disk are both rounded to milliseconds. */
const CLOCK_ERROR_MS = 2;
const IN_ALLOCATION = "the task's local/ or alloc/ directory, or in a host volume";
const IN_VOLUME = "a volume";

export class DiskEffects {
  readonly #context: RunContext;
  /** The steps so far, each with the regions and machines of its faults. */
  readonly #targets = new Map<FaultRecord, readonly string[]>();
  /** The power losses that found no write of a service. */
  readonly #idle: FaultRecord[] = [];

  constructor(context: RunContext) {
    this.#context = context;
  }

  /** Call for every operation, once `record` has its hits. `performed` has an entry for each of the step's targets. */
  record(record: OpenRecord, { kind }: Operation, performed: readonly Performed[]): void {
    const { note } = this.#context;
    const targets = performed.flatMap(({ fault }) => (fault ? endsOf(fault.operation) : []));
    this.#targets.set(record, targets);
    if (performed.every(({ damage }) => damage === undefined)) return;
    record.damage = performed.flatMap(({ damage = [] }) => damage);
    // The machine is down by then, so no task is hit.
    if (OPERATIONS[kind].isDestructive)
      addHits(record, { alsoHit: record.damage.map(({ machine }) => `the disk of ${machine}`) });
    // An older daemon does not report writes.
    if (performed.every(({ lastWrites }) => lastWrites)) this.#recordWrites(record, performed);
    const gaps = mountGaps(record, performed);
    const uncovered = gaps.length === 0 && record.lastWrites?.length === 0 ? this.#unwritten(record, performed) : gaps;
    addHits(record, { uncovered });
    for (const { reason } of uncovered) note(`"${record.text}" did not test the data: ${reason}.`);
    if (record.damage.length === 0 && uncovered.length === 0)
      note(`"${record.text}" lost nothing: all changes on its disks were synced, or survived by the seed.`);
  }

  #recordWrites(record: OpenRecord, performed: readonly Performed[]): void {
    const writes = performed.flatMap(({ lastWrites = [] }) => lastWrites).filter((it) => this.#isEvidence(it));
    if (writes.length === 0) this.#idle.push(record);
    if (this.#acknowledgedAfter(0).some(({ end = Infinity }) => end < record.startMs)) record.lastWrites = writes;
  }

  #isEvidence({ machine, allocation, time }: LastWrite): boolean {
    const owners = this.#allocations.filter(({ id, node }) => (allocation ? id === allocation : node === machine));
    if (owners.length > 0 && !owners.some((it) => isUnderTest(this.#context, it))) return false;
    // A service that had written nothing may write a PID file as it starts again, which is not its data.
    const idle = this.#idle.findLast((it) => this.#covers(it, machine));
    const writtenMs = this.#context.now() - (Date.now() - Date.parse(time));
    if (idle === undefined) return writtenMs >= 0;
    const later = this.#acknowledgedAfter(idle.undoMs ?? Infinity);
    const isAfter = (ms = Infinity): boolean => writtenMs + CLOCK_ERROR_MS >= ms;
    return later.some(({ end }) => isAfter(end)) || (later.length > 0 && later.every(({ start }) => isAfter(start)));
  }

  /** Empty if no service lost power, as when the target is one of Steppe's servers. */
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

  /** Those that any step has hit, since a machine that has crashed can still lose power. */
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

/** A Compose service without a volume only crashes, which is no gap beside others that did lose power. */
function mountGaps({ allocations = [] }: FaultRecord, performed: readonly Performed[]): Uncovered[] {
  const hasDisk = performed.some(({ uncovered = [] }) => uncovered.length === 0) || allocations.length > 0;
  return performed.flatMap(({ uncovered = [] }) => uncovered).filter(({ mount }) => mount !== undefined || !hasDisk);
}
