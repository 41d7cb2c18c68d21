// A snapshot is the state as length-delimited records. The first is a header with the format version, and the last is
// an end record, which makes truncation detectable. `decode-snapshot.ts` reads every format up to the current one.

import {
  AllocationRecord,
  type AllocMetric,
  type Job,
  type JobRecord,
  type PlacedJob,
  SnapshotHeader,
  SnapshotRecord,
} from "@steppe/proto";
import { logSupports } from "./log-version.ts";
import type { State } from "./state.ts";
import { tableDigests } from "./table-digests.ts";
import type { AllocationState } from "./tables/allocations.ts";
import type { DeploymentEntry } from "./tables/deployments.ts";
import type { JobState } from "./tables/jobs.ts";

/** Numbers the metrics that allocations share, from 1; 0 = none. */
class MetricNumbers {
  readonly #numbers: Map<AllocMetric, number> = new Map();

  of(metrics: AllocMetric | undefined): { readonly number: number; readonly isNew: boolean } {
    if (metrics === undefined) return { number: 0, isNew: false };
    const known = this.#numbers.get(metrics);
    if (known !== undefined) return { number: known, isNew: false };
    const number = this.#numbers.size + 1;
    this.#numbers.set(metrics, number);
    return { number, isNew: true };
  }
}

/** The newest format. The one before it is written until the log version is raised, for the previous release. */
export const SNAPSHOT_FORMAT = 14;

type RecordKind = NonNullable<SnapshotRecord["Kind"]>;

/** Records are batched into chunks of up to this size. A larger record gets a chunk of its own. */
const CHUNK_BYTES = 256 * 1024;
const LENGTH_BYTES = 4;

/**
 * Yields the snapshot's length-prefixed records in chunks that end on record boundaries. One buffer per record would
 * make V8 run a full garbage collection for every 64 MiB of buffers that survive the young generation.
 */
export function* encodeSnapshot(state: State): Generator<Uint8Array> {
  let chunk = new Uint8Array(CHUNK_BYTES);
  let filled = 0;
  for (const kind of allKinds(state)) {
    const body = SnapshotRecord.encode({ Kind: kind }).finishShared();
    const size = LENGTH_BYTES + body.length;
    if (filled + size > chunk.length) {
      if (filled > 0) yield chunk.subarray(0, filled);
      chunk = new Uint8Array(Math.max(size, CHUNK_BYTES));
      filled = 0;
    }
    new DataView(chunk.buffer).setUint32(filled, body.length);
    chunk.set(body, filled + LENGTH_BYTES);
    filled += size;
  }
  yield chunk.subarray(0, filled);
}

function* allKinds(state: State): Generator<RecordKind> {
  let records = 0;
  for (const kind of snapshotKinds(state)) {
    records += 1;
    yield kind;
  }
  yield { $case: "End", value: { Records: records } };
}

function* snapshotKinds(state: State): Generator<RecordKind> {
  yield { $case: "Header", value: header(state) };
  for (const namespace of state.namespaces.changed()) yield { $case: "Namespace", value: namespace };
  for (const variable of state.variables.byKey.values()) yield { $case: "Variable", value: variable };
  for (const objects of state.acl.records()) yield { $case: "Acl", value: objects };
  for (const value of state.variables.versions.values()) yield { $case: "VariableVersion", value };
  for (const pool of state.nodePools.changed()) yield { $case: "NodePool", value: pool };
  const placed = new Map<Job, number>();
  for (const job of state.jobs.byKey.values()) yield { $case: "Job", value: jobRecord(job, placed) };
  for (const pending of state.owed.byJob.values()) yield { $case: "OwedCopies", value: pending };
  for (const pending of state.queuedWrites.values()) yield { $case: "OwedWrite", value: pending };
  for (const value of state.registrations.values()) yield { $case: "Registration", value };
  for (const value of state.regions.values()) yield { $case: "Region", value };
  for (const value of state.failovers.values()) yield { $case: "Failover", value };
  for (const value of state.votes.values()) yield { $case: "Vote", value };
  for (const value of state.singletons.values()) yield { $case: "Singleton", value };
  for (const node of state.nodes.nodes) if (node !== undefined) yield { $case: "Node", value: node };
  for (const value of state.purgedNodes.values()) yield { $case: "PurgedNode", value };
  for (const evaluation of state.evaluations.byId.values()) yield { $case: "Evaluation", value: evaluation };
  for (const entry of state.deployments.byId.values()) {
    const { deployment, decidedIndex } = entry;
    yield {
      $case: "Deployment",
      value: { Deployment: deployment, DecidedIndex: decidedIndex, AllocIDs: joined(entry) },
    };
  }
  for (const registration of state.services.byId.values()) yield { $case: "Service", value: registration };
  const numbers = new MetricNumbers();
  for (const allocation of state.allocations.byId.values()) {
    const { number, isNew } = numbers.of(allocation.Metrics);
    if (isNew) yield { $case: "Metric", value: { Number: number, Metrics: allocation.Metrics } };
    yield { $case: "Allocation", value: allocationRecord(allocation, number, placed.get(allocation.Job) ?? 0) };
  }
  for (const kept of state.pieces.entries()) yield { $case: "Piece", value: kept };
  for (const RememberLong of [undefined, true]) {
    const outcomes = RememberLong ? state.longOutcomes : state.outcomes;
    for (const [RequestID, { time, outcome }] of outcomes.entries()) {
      yield { $case: "Outcome", value: { RequestID, Time: time, Outcome: outcome, RememberLong } };
    }
  }
}

function header(state: State): SnapshotHeader {
  return {
    ...SnapshotHeader.create(),
    Format: logSupports(state.logVersion, "purgedNodes") ? SNAPSHOT_FORMAT : SNAPSHOT_FORMAT - 1,
    LogVersion: state.logVersion,
    TableDigests: tableDigests(state),
    Index: state.index,
    Time: state.time,
    TimeStep: state.timeStep,
    Digest: state.digest.value,
    Lease: state.lease,
    SchedulerConfiguration: state.schedulerConfiguration,
    AutopilotConfiguration: state.autopilotConfiguration,
    TableIndexes: Object.fromEntries(state.indexes.last),
    DeleteIndexes: Object.fromEntries(state.indexes.deleted),
    SystemJobs: [...state.jobs.system].map(({ key }) => key),
    AclBootstrapIndex: state.acl.bootstrapIndex,
    Keys: [...state.rootKeys.byId.values()],
    RebuildSources: state.rebuildSources,
  };
}

/**
 * The deployment's allocation IDs in the order of joining, or none if that is their order of creation. The orders can
 * differ only if an allocation older than the deployment joined by an in-place update.
 */
function joined({ deployment, allocations }: DeploymentEntry): string[] {
  const all = [...allocations];
  const asPlaced = all.every(({ CreateIndex }) => CreateIndex >= deployment.CreateIndex);
  return asPlaced ? [] : all.map(({ ID }) => ID);
}

/**
 * Encodes a job, including pruned versions that allocations still run. An allocation may hold an outdated copy of its
 * version: each such copy goes into `Placed`, and `placed` maps it to its 1-based position there.
 */
function jobRecord(job: JobState, placed: Map<Job, number>): JobRecord {
  const versions = new Map<number, Job>();
  for (const { Job } of job.allocations) versions.set(Job.Version, Job);
  for (const version of job.versions) versions.set(version.Version, version);
  const Placed: PlacedJob[] = [];
  for (const { Job } of job.allocations) {
    if (placed.has(Job) || versions.get(Job.Version) === Job) continue;
    const { Version, Status, Stable, ModifyIndex, VersionTag, Rollout } = Job;
    placed.set(Job, Placed.push({ Version, Status, Stable, ModifyIndex, VersionTag, Rollout }));
  }
  return {
    Placed,
    // Tracked versions go last. Sorting by age would not do: a tagged version may be older than a pruned one.
    Versions: [...[...versions.values()].filter((it) => !job.versions.includes(it)), ...job.versions],
    AllocationsIndex: job.allocationsIndex,
    LastLaunch: job.lastLaunch,
    Summary: job.summary,
    Submission: job.submissions.at(-1),
    TrackedVersions: job.versions.length,
    OlderSubmissions: job.submissions.slice(0, -1),
    ScalingEvents: Object.fromEntries([...job.scalingEvents].map(([group, Events]) => [group, { Events }])),
    ScalingIndex: job.scalingIndex,
    Rollout: job.rollout,
    RolloutVersion: job.rolloutVersion,
  };
}

function allocationRecord(allocation: AllocationState, metric: number, placedJob: number): AllocationRecord {
  return {
    ...AllocationRecord.create(),
    ID: allocation.ID,
    Namespace: allocation.Namespace,
    JobID: allocation.JobID,
    JobVersion: allocation.Job.Version,
    TaskGroup: allocation.TaskGroup,
    NameIndex: allocation.NameIndex,
    NodeID: allocation.NodeID,
    EvalID: allocation.EvalID,
    DesiredStatus: allocation.DesiredStatus,
    DesiredDescription: allocation.DesiredDescription,
    ClientStatus: allocation.ClientStatus,
    ClientDescription: allocation.ClientDescription,
    TaskStates: allocation.TaskStates,
    DeploymentStatus: allocation.DeploymentStatus,
    NetworkStatus: allocation.NetworkStatus,
    FailingChecks: allocation.FailingChecks,
    Services: [...allocation.Services],
    PreviousAllocation: allocation.PreviousAllocation,
    NextAllocation: allocation.NextAllocation,
    FollowupEvalID: allocation.FollowupEvalID,
    RescheduleTracker: allocation.RescheduleTracker,
    ForceReschedule: allocation.ForceReschedule,
    Migrate: allocation.Migrate,
    NoShutdownDelay: allocation.NoShutdownDelay,
    UnknownSince: allocation.UnknownSince,
    Score: allocation.Score,
    Metric: metric,
    PlacedJob: placedJob,
    CreateIndex: allocation.CreateIndex,
    ModifyIndex: allocation.ModifyIndex,
    AllocModifyIndex: allocation.AllocModifyIndex,
    CreateTime: allocation.CreateTime,
    ModifyTime: allocation.ModifyTime,
    JobCreateIndex: allocation.Job.CreateIndex,
    DeploymentID: allocation.DeploymentID,
    Reschedule: allocation.Reschedule,
    Claims: allocation.Claims,
    PreemptedAllocations: [...allocation.PreemptedAllocations],
    PreemptedByAllocation: allocation.PreemptedByAllocation,
  };
}
