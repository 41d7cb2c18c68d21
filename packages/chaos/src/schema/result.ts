// What a chaos run observed, as plain JSON. Every `atMs`, `startMs` and `endMs` counts from `startedAt`.
import type { Dependency, Outage } from "@steppe/checkers";
import type { DiskHit, FileDamage, LastWrite, Uncovered, WriteCounts } from "@steppe/cluster";

/** The outcome of a run. `error` means that it violated nothing, but could not be carried out or checked as written. */
export type Verdict = "passed" | "violated" | "error" | "interrupted";

/** The result of a chaos run, as plain JSON. Every `atMs`, `startMs` and `endMs` in it is relative to `startedAt`. */
export interface ChaosResult {
  readonly name: string;
  readonly verdict: Verdict;
  /** Why the verdict is `error` or, if it is `violated`, what else went wrong. May have several lines. */
  readonly error?: string | undefined;
  /** When the probes first passed and the test began, in ISO 8601. If it never began, when the run was started. */
  readonly startedAt: string;
  /** The length of the test; 0 if it never began. */
  readonly durationMs: number;
  readonly seed?: number | undefined;
  /** The text of a scenario file that replays the run. */
  readonly scenario: string;
  readonly expectations: readonly ExpectationResult[];
  readonly faults: readonly FaultRecord[];
  readonly probes: readonly ProbeResult[];
  /** Absent if the run has none. Their operations are in the report's `history.jsonl`. */
  readonly workloads?: readonly WorkloadResult[] | undefined;
  /** The tasks under test, of up to 20 allocations in each region, and the Compose containers that exited or started. */
  readonly tasks?: readonly TaskTimeline[] | undefined;
  /** Every container of the Compose project. Absent if there is none, or if the test never began. */
  readonly containers?: readonly ContainerTimeline[] | undefined;
  readonly regions: readonly RegionTimeline[];
  /** The acknowledged writes to Steppe's own jobs and variables, not to your service. Absent if they were not checked. */
  readonly ledger?: WriteSummary | undefined;
  /** Remarks that are not violations, such as writes that could not be checked. */
  readonly notes: readonly string[];
  /** Those of `notes` that are about an expectation with `isIncidental`, and are left out with it. */
  readonly incidentalNotes?: readonly string[] | undefined;
  readonly logs: readonly LogFile[];
  /** The report's directory, if a report was written. */
  readonly report?: string | undefined;
}

/** What an expectation is about. `own-writes` are those to Steppe's own state; `hits` is whether the faults tested anything. */
export type ExpectationKind =
  | "workload"
  | "workload-recovery"
  | "probe"
  | "probe-recovery"
  | "check"
  | "job-recovery"
  | "compose-recovery"
  | "restarts"
  | "own-writes"
  | "hits";

/** One thing that a pass claims. */
export interface Expectation {
  readonly kind: ExpectationKind;
  /**
   * Unique within a run, and independent of its faults and limits. It begins with the kind: `workload/NAME`,
   * `workload-recovery/NAME`, `probe/NAME/OPTION`, `probe-recovery/NAME`, `check/AT/N`, `job-recovery/[REGION/]NAMESPACE/JOB`,
   * `compose-recovery`, `restarts`, `own-writes/KIND`, and `hits`, or `hits/data` if a power loss did not reach the data.
   */
  readonly id: string;
  /** For readers, such as `service:shop/health: no outage longer than 5s`. */
  readonly name: string;
}

/** The outcome of one limit or check. */
export interface ExpectationResult extends Expectation {
  /** `unchecked` means that the run did not observe enough to decide. */
  readonly status: "held" | "violated" | "unchecked";
  /** Such as `longest outage 1.2s`. */
  readonly observed: string;
  /** For a check that held: when it first passed. */
  readonly heldAtMs?: number | undefined;
  readonly violations: readonly Violation[];
  /**
   * It is about Steppe's own state in a run without jobs, and has no part in the verdict. The printed result and the HTML
   * report leave it out.
   */
  readonly isIncidental?: true | undefined;
}

/** The result as it is shown to a reader. */
export function withoutIncidentals(result: ChaosResult): ChaosResult {
  const expectations = result.expectations.filter(({ isIncidental }) => !isIncidental);
  return { ...result, expectations, notes: result.notes.filter((it) => !result.incidentalNotes?.includes(it)) };
}

/** `subject` distinguishes the expectation from the others of its kind. */
export function expectationOf(kind: ExpectationKind, subject: readonly string[], name: string): Expectation {
  return { kind, id: [kind, ...subject].join("/"), name };
}

export function unchecked(expectation: Expectation, observed: string): ExpectationResult {
  return { ...expectation, status: "unchecked", observed, violations: [] };
}

/** A moment or period in which an expectation was violated. */
export interface Violation {
  /** For a workload: the kind of anomaly, such as `lost` or `G1c`. */
  readonly kind?: string | undefined;
  readonly atMs: number;
  readonly endMs?: number | undefined;
  readonly text: string;
  /** For a workload: the few operations that show the violation, in the order of time. */
  readonly witness?: readonly WitnessOperation[] | undefined;
  /** For transactions: the cycle of dependencies between those of the witness. */
  readonly cycle?: readonly Dependency[] | undefined;
}

/** An operation that is part of the proof of a violation. */
export interface WitnessOperation {
  readonly workload: string;
  /** Such as `eu#1`. */
  readonly client: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Such as `10.77.2.2:6379 in eu`. Absent if the workload names no service. */
  readonly instance?: string | undefined;
  /** What it did and what it got. */
  readonly text: string;
  /** Such as `during partition eu` or `120ms before crash eu`. Absent if no fault was within 10 s. */
  readonly fault?: string | undefined;
}

/** What the clients of one workload did. */
export interface WorkloadResult {
  readonly name: string;
  readonly model: string;
  readonly clients: readonly ClientActivity[];
  /** Absent for `exclusive`. */
  readonly effort?: Effort;
  /** The instances on which no operation succeeded, such as secondaries that refuse clients. Absent if there is none. */
  readonly unserved?: readonly UnservedInstance[];
  /** Its longest stall, if that lasted 10 s or more. */
  readonly stall?: Stall;
  /** For `exclusive`: how often the role went from one instance to another. */
  readonly holderChanges?: number;
  /** For `set`: the longest that a value was missing from a read once it was acknowledged or read. Lost values are left out. */
  readonly longestLagMs?: number;
}

/** An instance that never served a workload. */
export interface UnservedInstance {
  /** Such as `10.77.2.2:6379 in eu`, or the region if the workload names no service. */
  readonly instance: string;
  /** The error of its last operation. */
  readonly error: string;
}

/** A period without a fault, in which a workload's operations failed and no write was acknowledged. */
export interface Stall {
  readonly startMs: number;
  readonly endMs: number;
  /** The last error in that period. */
  readonly error: string;
}

/** How much a workload's history holds. A `cas` and a transaction that appends count as writes. */
export interface Effort {
  readonly operations: number;
  /** How many writes were acknowledged. */
  readonly acknowledged: number;
  /** How many of the successful operations, including reads, overlapped another of those. */
  readonly overlapping: number;
  /** For each of the run's `faults`: how many writes are known to have begun before it took hold, and had not ended. */
  readonly inFlight: readonly number[];
  /** How many writes sent a value again. Always 0 without `retry`. */
  readonly retries?: number;
}

/** The operations of one client, counted by their outcome. Those before and after the test are left out. */
export interface ClientActivity {
  /** Such as `eu#1`. */
  readonly name: string;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** Of its last operation that had one. */
  readonly error?: string | undefined;
  /** From its first operation to its last. */
  readonly startMs: number;
  readonly endMs: number;
  /** The longer periods without an acknowledgement or, for `exclusive`, without a claim to the role. */
  readonly pauses: readonly { readonly startMs: number; readonly endMs: number }[];
}

/** A step that was applied or attempted. */
export interface FaultRecord {
  /** The operation, such as `crash eu`, or the step's name. */
  readonly text: string;
  /** The region of its target, if it has one. */
  readonly region?: string | undefined;
  /** The step's `at`. Absent for a step at the `end`. */
  readonly scheduledMs?: number | undefined;
  /** When the run began to apply it. */
  readonly startMs: number;
  /**
   * For `crash`, `power-loss` and `freeze`: the instant at which all its targets stopped. For `stop` and `restart` of a
   * Compose service: when the shutdown began.
   */
  readonly stoppedMs?: number | undefined;
  /** When they began to stop. For containers this is before `stoppedMs`, by the time that Docker took. */
  readonly stoppingMs?: number | undefined;
  /** When it had taken effect. */
  readonly appliedMs?: number | undefined;
  /** When its undo began, if it is a fault that ended during the test. */
  readonly undoMs?: number | undefined;
  /** When it was undone, or when it finished if it creates no fault, like `restart`. Absent if it lasted to the end. */
  readonly endMs?: number | undefined;
  /** Why it could not be applied or undone. */
  readonly error?: string | undefined;
  /** For a step that names a job or service: the operations that it stood for, such as `crash eu/client-1`. */
  readonly operations?: readonly string[] | undefined;
  /** The running allocations whose tasks it hit. Absent if that is unknown, as for a function. */
  readonly allocations?: readonly AllocationRecord[] | undefined;
  /** What it hit under test besides tasks, such as `container db`, `probe checkout` or `the control plane of eu`. */
  readonly alsoHit?: readonly string[] | undefined;
  /** The ways round a `partition` or `degrade` that were seen while it lasted. It then counts as having hit nothing. */
  readonly leaks?: readonly string[] | undefined;
  /** For `power-loss` and `corrupt`: the files that lost something. */
  readonly damage?: readonly FileDamage[] | undefined;
  /** For a `power-loss` after acknowledged writes: where the services under test had written to its disks during the test. */
  readonly lastWrites?: readonly LastWrite[] | undefined;
  /** For a disk fault: the data of services that it could not affect. It then counts as having hit nothing. */
  readonly uncovered?: readonly Uncovered[] | undefined;
  /** For `slow-disk`, `fill-disk` and `fail-disk` on lossy disks: the calls that met it. Without any, it hit nothing. */
  readonly diskHits?: readonly DiskHit[] | undefined;
  /** Whether it hit something under test. Absent for a command or function, whose effect Steppe cannot observe. */
  readonly hasHit?: boolean | undefined;
}

/** When a fault had taken effect. A step that leaves nothing to undo, like `restart`, acts from its start. */
export function effectMsOf({ startMs, stoppedMs, appliedMs = startMs, undoMs, endMs }: FaultRecord): number {
  return stoppedMs ?? (endMs !== undefined && undoMs === undefined ? startMs : appliedMs);
}

/** An allocation that a step hit. */
export interface AllocationRecord {
  readonly id: string;
  /** Such as `shop.web[0]`. */
  readonly name: string;
  readonly job: string;
  readonly namespace: string;
  /** Such as `eu/client-1`. */
  readonly node: string;
  /** The names of its main tasks and sidecars. */
  readonly tasks: readonly string[];
}

/** The attempts and outages of one probe. */
export interface ProbeResult {
  readonly name: string;
  /** Ordered by start time. They may overlap. */
  readonly samples: readonly ProbeSample[];
  readonly outages: readonly Outage[];
  /** The fraction of the run without an outage, 0 to 1. */
  readonly availability: number;
  /** For a service probe. */
  readonly instances?: InstanceCounts | undefined;
}

/** How many of a service's instances responded to one attempt. */
export interface InstanceCounts {
  readonly atStart: number;
  readonly fewest: number;
}

/** One attempt of a probe. */
export interface ProbeSample {
  /** When the attempt began. */
  readonly atMs: number;
  readonly latencyMs: number;
  readonly ok: boolean;
  /** Why it failed, or which instance responded. */
  readonly detail?: string | undefined;
}

/** The life of one task, or of one Compose container. */
export interface TaskTimeline {
  /** Such as `web`, or `db-1` for a container. */
  readonly task: string;
  /** Of its allocation, such as `shop.web[0]`, or of its Compose service. */
  readonly name: string;
  /** The allocation's ID. */
  readonly allocation?: string | undefined;
  /** Such as `eu/client-1`, or `compose`. */
  readonly machine: string;
  /** In the order of time. Those before the test have negative times. */
  readonly changes: readonly TaskChange[];
}

/** A start or an exit of a task, or the replacement of its allocation. */
export interface TaskChange {
  readonly kind: "start" | "exit" | "replacement";
  readonly atMs: number;
  readonly text: string;
}

/** The states and restarts of one Compose container, from the start of the test until the services have recovered. */
export interface ContainerTimeline {
  /** Such as `db-1`. */
  readonly name: string;
  readonly service: string;
  /** Absent if it is outside all faults. */
  readonly region?: string | undefined;
  /** Changes only: each sample holds until the next, and the last one to the end. */
  readonly samples: readonly ContainerSample[];
  /** When its restart policy started it again. The end of a `crash` is not such a restart. */
  readonly restartsAtMs: readonly number[];
}

/** A container's state at one moment. */
export interface ContainerSample {
  readonly atMs: number;
  /** `starting` and `unhealthy` are by its health check. `unknown` means that Docker stopped reporting. */
  readonly state: "up" | "starting" | "unhealthy" | "paused" | "down" | "unknown";
  /** For `down`, if it is known. */
  readonly exitCode?: number | undefined;
}

/** A region's leader and allocation count over the run. */
export interface RegionTimeline {
  readonly name: string;
  /** Changes only: each sample holds until the next, and the last one to the end. */
  readonly samples: readonly RegionSample[];
}

/** A region's state at one moment. */
export interface RegionSample {
  readonly atMs: number;
  /** Such as `eu/server-1`; `none` if the servers report no leader; `unknown` if none of them responded. */
  readonly leader: string;
  /** How many allocations its servers list as running; `unknown` if none of them responded. */
  readonly allocations: number | "unknown";
}

/** The acknowledged writes to Steppe's own state during a run, in total and by region. */
export interface WriteSummary extends WriteCounts {
  readonly regions: readonly (WriteCounts & { readonly region: string })[];
  /** As in `Finding`. */
  readonly findings: readonly {
    readonly kind: string;
    readonly region: string;
    readonly time: string;
    readonly text: string;
  }[];
}

/** A log in a report. */
export interface LogFile {
  /** Such as `eu/server-1`. */
  readonly name: string;
  /** Relative to the report's directory, with forward slashes: `logs/eu/server-1.log`. */
  readonly path: string;
}
